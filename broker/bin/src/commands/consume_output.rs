//! Prints the records of `tidemark consume`: as they are, or with `--format` decoded by their schemas.

use super::bootstrap::Target;
use super::consume::{Consume, ConsumeFailure};
use super::produce_file::FileFormat;
use crate::exit::Exit;
use crate::output::{eprintln_escaped, escape_document};
use crate::registry::Registry;
use bytes::Bytes;
use clap::Args;
use client::consumer::Consumed;
use formats::{Exported, Field, Metadata, WriteOptions, Writer};
use runtime_tokio::TokioRuntime;
use schema::Schema;
use schema::wire::{self, KEY_SCHEMA_HEADER, SchemaKey, VALUE_SCHEMA_HEADER};
use std::collections::BTreeMap;
use std::io::{self, BufWriter, IsTerminal, StdoutLock, Write};

/// The number of cached lookups at which the cache is emptied.
const CACHED_SCHEMAS_MAX: usize = 1_000;

/// The options of `tidemark consume` for CSV and JSON.
#[derive(Debug, Args)]
#[command(next_help_heading = "CSV and JSON")]
pub struct OutputOptions {
    /// Print each record as a line of JSON or a row of CSV, decoded by its schema. With any --print option,
    /// a line of JSON is an object that has the record's value under "value".
    #[arg(long, value_enum, ignore_case = true, conflicts_with = "key_separator")]
    pub format: Option<FileFormat>,

    /// Print the timestamp, in milliseconds since the epoch.
    #[arg(long, requires = "format")]
    pub print_timestamp: bool,

    /// Print the headers.
    #[arg(long, requires = "format")]
    pub print_headers: bool,

    /// The fields to print as CSV. By default they are those of the topic's latest schema and of the first
    /// records, and a later record with another field is an error.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', requires = "format")]
    pub columns: Option<Vec<String>>,

    /// Start the CSV with a byte order mark, without which Excel does not read it as UTF-8.
    #[arg(long, requires = "format")]
    pub bom: bool,

    /// The schema registry. Defaults to schema.registry.url in --command-config, or else to the brokers.
    #[arg(long, value_name = "URL", requires = "format")]
    pub schema_registry: Option<String>,

    /// Do not look up schemas, and print binary keys and values as base64.
    #[arg(long, requires = "format", conflicts_with = "schema_registry")]
    pub no_schema: bool,
}

impl OutputOptions {
    /// Rejects the options of another format.
    pub fn check(&self) -> Result<(), String> {
        match self.format != Some(FileFormat::Csv) && (self.columns.is_some() || self.bom) {
            true => Err("--columns and --bom apply only to --format csv".to_owned()),
            false => Ok(()),
        }
    }
}

/// Standard output, and the state of the conversion.
pub struct Printer<'a> {
    options: &'a Consume,
    out: BufWriter<StdoutLock<'static>>,
    is_terminal: bool,
    /// `None` without `--format`, or with `--no-schema`.
    registry: Option<Registry>,
    /// The result of each lookup. `None` if the registry has no such schema.
    schemas: BTreeMap<SchemaKey, Option<Schema>>,
    /// Created for the first records.
    writer: Option<Writer>,
    has_warned: bool,
    printed: u64,
}

/// A record with the schemas of its key and value.
struct Resolved<'a> {
    record: &'a Consumed,
    key_schema: Option<Schema>,
    value_schema: Option<Schema>,
}

impl<'a> Printer<'a> {
    /// Locks standard output. The registry is not contacted until a record names a schema.
    pub async fn new(rt: &TokioRuntime, target: &Target, options: &'a Consume) -> Result<Printer<'a>, Exit> {
        let OutputOptions { format, schema_registry, no_schema, .. } = &options.output;
        let mut registry = None;
        if format.is_some() && !no_schema {
            registry = Some(Registry::new(rt, target, schema_registry.as_deref()).await?);
        }
        let (out, is_terminal) = (BufWriter::new(io::stdout().lock()), io::stdout().is_terminal());
        Ok(Printer {
            options,
            out,
            is_terminal,
            registry,
            schemas: BTreeMap::new(),
            writer: None,
            has_warned: false,
            printed: 0,
        })
    }

    /// Prints records up to the first that fails, and returns how many are printed and flushed. If the future
    /// is dropped, it has printed nothing.
    pub async fn print(&mut self, records: &[Consumed]) -> (usize, Result<(), ConsumeFailure>) {
        let (count, result) = match self.options.output.format {
            Some(_) => self.print_converted(records).await,
            None => {
                let written =
                    records.iter().try_for_each(|record| print_plain(self.options, record, &mut self.out));
                (records.len(), written.map_err(ConsumeFailure::Output))
            }
        };
        match (result, self.out.flush()) {
            (Err(ConsumeFailure::Output(why)), _) | (_, Err(why)) => (0, Err(ConsumeFailure::Output(why))),
            (result, Ok(())) => (count, result),
        }
    }

    /// Prints the header of a CSV file without records.
    pub async fn finish(&mut self) -> Result<(), ConsumeFailure> {
        if self.options.output.format != Some(FileFormat::Csv) || self.writer.is_some() {
            return Ok(());
        }
        let mut text = Vec::new();
        self.new_writer(true).await.finish(&mut text);
        self.write(&text).and_then(|()| self.out.flush()).map_err(ConsumeFailure::Output)
    }

    /// Drops the buffered output instead of flushing it.
    pub fn discard(self) {
        let _ = self.out.into_parts();
    }

    async fn print_converted(&mut self, records: &[Consumed]) -> (usize, Result<(), ConsumeFailure>) {
        let (mut resolved, mut failed) = (Vec::new(), None);
        for record in records {
            match self.resolve(record).await {
                Ok(record) => resolved.push(record),
                Err(why) => {
                    failed = Some(why);
                    break;
                }
            }
        }
        if self.writer.is_none() && !resolved.is_empty() {
            let mut writer =
                self.new_writer(resolved.iter().any(|record| record.value_schema.is_some())).await;
            resolved.iter().for_each(|record| record.export(|record| writer.preview(record)));
            self.writer = Some(writer);
        }
        let (mut count, mut text) = (0, Vec::new());
        for record in &resolved {
            let writer = self.writer.as_mut().expect("the writer was created for the first record");
            if let Err(error) = record.export(|record| writer.write(record, &mut text)) {
                let hint = if error.needs_columns() { " (list the columns with --columns)" } else { "" };
                failed = Some(format!("{error}{hint}"));
                break;
            }
            if let Err(why) = self.write(&text) {
                return (count, Err(ConsumeFailure::Output(why)));
            }
            text.clear();
            count += 1;
        }
        self.printed += count as u64;
        let failure = failed.map(|why| {
            let (Consumed { partition, offset, .. }, printed) = (&records[count], self.printed);
            ConsumeFailure::Conversion(format!(
                "partition {partition}, offset {offset}: {why}; {printed} records were printed"
            ))
        });
        (count, failure.map_or(Ok(()), Err))
    }

    fn write(&mut self, text: &[u8]) -> io::Result<()> {
        match self.is_terminal {
            true => self.out.write_all(escape_document(&String::from_utf8_lossy(text)).as_bytes()),
            false => self.out.write_all(text),
        }
    }

    async fn new_writer(&mut self, may_have_schema: bool) -> Writer {
        let Consume { topic, print_partition, print_offset, print_key, output, .. } = self.options;
        let metadata = Metadata {
            partition: *print_partition,
            offset: *print_offset,
            timestamp: output.print_timestamp,
            key: *print_key,
            headers: output.print_headers,
        };
        let mut options =
            WriteOptions { metadata, columns: output.columns.clone(), bom: output.bom, latest_schema: None };
        if output.format != Some(FileFormat::Csv) {
            return Writer::new(formats::Format::JsonLines, options);
        }
        if let Some(registry) = self.registry.as_mut().filter(|_| may_have_schema && output.columns.is_none())
        {
            match registry.latest(&format!("{topic}-value")).await {
                Ok(latest) => options.latest_schema = latest.map(|(_, schema)| schema),
                // No field is lost: a record that needs another column is an error.
                Err(error) => eprintln_escaped!("the header lacks the fields of the latest schema: {error}"),
            }
        }
        Writer::new(formats::Format::Csv, options)
    }

    async fn resolve<'r>(&mut self, record: &'r Consumed) -> Result<Resolved<'r>, String> {
        let mut resolved = Resolved { record, key_schema: None, value_schema: None };
        if self.registry.is_none() {
            return Ok(resolved);
        }
        if let Some(name) = named_schema(record, &record.value, VALUE_SCHEMA_HEADER) {
            let unknown = || {
                format!(
                    "the registry has no schema with {name} (use --no-schema to print the value as base64)"
                )
            };
            resolved.value_schema = Some(self.schema(name).await?.ok_or_else(unknown)?);
        }
        if let Some(name) =
            named_schema(record, &record.key, KEY_SCHEMA_HEADER).filter(|_| self.options.print_key)
        {
            resolved.key_schema = self.schema(name).await?;
            // A key that is a big-endian number also starts with a zero byte.
            if resolved.key_schema.is_none() && !std::mem::replace(&mut self.has_warned, true) {
                eprintln_escaped!(
                    "the registry has no schema with {name}: keys with an unknown schema are printed as base64"
                );
            }
        }
        Ok(resolved)
    }

    async fn schema(&mut self, name: SchemaKey) -> Result<Option<Schema>, String> {
        let (None, Some(registry)) = (self.schemas.get(&name), &mut self.registry) else {
            return Ok(self.schemas.get(&name).cloned().flatten());
        };
        let schema = registry.schema(name).await.map_err(|error| {
            let hint = if error.is_unavailable() { ", or --no-schema to print base64" } else { "" };
            format!("cannot look up the schema with {name}: {error}{hint}")
        })?;
        if self.schemas.len() == CACHED_SCHEMAS_MAX {
            self.schemas.clear();
        }
        self.schemas.insert(name, schema.clone());
        Ok(schema)
    }
}

/// The schema that a header or the prefix of a key or value names. Ids start at 1.
fn named_schema(record: &Consumed, bytes: &Option<Bytes>, header: &str) -> Option<SchemaKey> {
    let bytes = bytes.as_deref()?;
    match record.headers.iter().rfind(|(key, _)| key == header.as_bytes()) {
        Some((_, Some(value))) => wire::split(value).ok().map(|(name, _)| name),
        _ => formats::schema_id(bytes).filter(|id| *id > 0).map(SchemaKey::Id),
    }
}

impl Resolved<'_> {
    fn export<T>(&self, write: impl FnOnce(&Exported<'_>) -> T) -> T {
        let Resolved { record, key_schema, value_schema } = self;
        let keys: Vec<_> = record.headers.iter().map(|(key, _)| String::from_utf8_lossy(key)).collect();
        let headers: Vec<_> =
            keys.iter().zip(&record.headers).map(|(key, (_, value))| (&**key, value.as_deref())).collect();
        write(&Exported {
            partition: record.partition,
            offset: record.offset,
            timestamp: record.timestamp_ms,
            key: Field { bytes: record.key.as_deref(), schema: key_schema.as_ref() },
            value: Field { bytes: record.value.as_deref(), schema: value_schema.as_ref() },
            headers: &headers,
        })
    }
}

/// Prints a record's bytes with the fields that the options select.
fn print_plain(options: &Consume, record: &Consumed, out: &mut impl Write) -> io::Result<()> {
    let separator = &options.key_separator.0;
    if options.print_partition {
        write!(out, "Partition:{}", record.partition)?;
        out.write_all(separator)?;
    }
    if options.print_offset {
        write!(out, "Offset:{}", record.offset)?;
        out.write_all(separator)?;
    }
    if options.print_key {
        out.write_all(record.key.as_deref().unwrap_or(b"null"))?;
        out.write_all(separator)?;
    }
    // Kafka's console consumer also prints `null` for a null value.
    out.write_all(record.value.as_deref().unwrap_or(b"null"))?;
    out.write_all(b"\n")
}
