//! Prints the records of `tidemark consume`: as they are, by a format string, or decoded by their schemas.

use super::{Consume, ConsumeFailure};
use crate::commands::bootstrap::Target;
use crate::commands::produce::file::FileFormat;
use crate::exit::Exit;
use crate::format_string::{Decoded, FormatString, Style};
use crate::output::{eprintln_escaped, escape_document};
use crate::registry::Registry;
use crate::separator::Separator;
use bytes::Bytes;
use clap::{Args, ValueEnum};
use client::consumer::Consumed;
use formats::{Exported, Field, Metadata, WriteError, WriteOptions, Writer};
use runtime_tokio::TokioRuntime;
use schema::Schema;
use schema::wire::{self, KEY_SCHEMA_HEADER, SchemaKey, VALUE_SCHEMA_HEADER};
use std::collections::BTreeMap;
use std::io::{self, BufWriter, IsTerminal, StdoutLock, Write};

/// The number of cached lookups at which the cache is emptied.
const CACHED_SCHEMAS_MAX: usize = 1_000;

/// The options that a format string replaces.
const PRINT_OPTIONS: [&str; 7] = [
    "print_topic",
    "print_partition",
    "print_offset",
    "print_timestamp",
    "print_headers",
    "print_key",
    "key_separator",
];

/// The values of `--output`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Output {
    #[default]
    Text,
    Json,
}

/// The options of `tidemark consume` that say how to print a record.
#[derive(Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct OutputOptions {
    /// Print the topic at the start of each line.
    #[arg(long)]
    pub print_topic: bool,

    /// Print the partition before the record.
    #[arg(long)]
    pub print_partition: bool,

    /// Print the offset before the record.
    #[arg(long)]
    pub print_offset: bool,

    /// Print the timestamp, in milliseconds since the epoch.
    #[arg(long)]
    pub print_timestamp: bool,

    /// Print the headers.
    #[arg(long)]
    pub print_headers: bool,

    /// Print the key before the value.
    #[arg(long)]
    pub print_key: bool,

    /// Separator between the printed fields. Escapes: \t, \n, \r, \0, \\, \xHH and \uHHHH.
    #[arg(short = 'K', long, value_name = "TEXT", default_value = "\\t", value_parser = Separator::parse)]
    pub key_separator: Separator,

    /// Print this for a null key, value or header value. The default is `null`, or nothing in a format
    /// string.
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["format", "output"])]
    pub null_marker: Option<String>,

    /// Print each record by a format string like kcat's, such as '%t[%p]@%o %k: %s\n'.
    ///
    /// %t topic, %p partition, %o offset, %T timestamp, %k key, %s value, %K and %S their lengths, %h all
    /// headers, %h{NAME} one header, %% a percent sign. %T takes the modifier {iso}. %k and %s take {hex},
    /// {base64}, and {json}, which decodes by the schema.
    #[arg(short = 'f', long, value_name = "FORMAT", value_parser = FormatString::parse, group = "layout", conflicts_with_all = PRINT_OPTIONS)]
    pub format_string: Option<FormatString>,

    /// With `json`, print each record as an object with all its metadata, like --format json with every
    /// --print option.
    #[arg(long, value_enum, value_name = "FORMAT", group = "layout")]
    pub output: Option<Output>,

    /// Print each record as a line of JSON or a row of CSV, decoded by its schema. With any --print option,
    /// a line of JSON is an object that has the record's value under "value".
    #[arg(long, value_enum, ignore_case = true, group = "layout", conflicts_with = "key_separator")]
    pub format: Option<FileFormat>,

    /// The fields to print as CSV. By default they are those of the topic's latest schema and of the first
    /// records, and a later record with another field is an error.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', requires = "format")]
    pub columns: Option<Vec<String>>,

    /// Start the CSV with a byte order mark, without which Excel does not read it as UTF-8.
    #[arg(long, requires = "format")]
    pub bom: bool,

    /// Write the CSV's text unchanged, for a database or a script. By default, text that a spreadsheet would
    /// take for a formula, a number or a date gets a leading apostrophe.
    #[arg(long, requires = "format")]
    pub plain: bool,

    /// The schema registry. Defaults to schema.registry.url in --command-config, or else to the brokers.
    #[arg(long, value_name = "URL", requires = "layout")]
    pub schema_registry: Option<String>,

    /// Do not look up schemas, and print binary keys and values as base64.
    #[arg(long, requires = "layout", conflicts_with = "schema_registry")]
    pub no_schema: bool,
}

impl OutputOptions {
    /// Rejects the options of another format.
    pub fn check(&self) -> Result<(), String> {
        match self.format == Some(FileFormat::Csv) {
            true if self.print_topic => Err("--print-topic does not apply to --format csv".to_owned()),
            false if self.columns.is_some() || self.bom || self.plain => {
                Err("--columns, --bom and --plain apply only to --format csv".to_owned())
            }
            _ => Ok(()),
        }
    }

    /// Whether each record is a line of JSON or a row of CSV.
    fn converts(&self) -> bool {
        self.format.is_some() || self.output == Some(Output::Json)
    }

    fn metadata(&self) -> Metadata {
        let all = self.output == Some(Output::Json);
        Metadata {
            partition: all || self.print_partition,
            offset: all || self.print_offset,
            timestamp: all || self.print_timestamp,
            key: all || self.print_key,
            headers: all || self.print_headers,
        }
    }

    fn decodes_key(&self) -> bool {
        self.format_string.as_ref().map_or(self.converts() && self.metadata().key, FormatString::decodes_key)
    }

    fn decodes_value(&self) -> bool {
        self.format_string.as_ref().map_or(self.converts(), FormatString::decodes_value)
    }
}

/// Standard output, and the state of the conversion.
pub struct Printer<'a> {
    options: &'a OutputOptions,
    /// The first topic, which is the only one of a CSV file.
    topic: &'a str,
    out: BufWriter<StdoutLock<'static>>,
    is_terminal: bool,
    /// `None` if nothing is decoded, or with `--no-schema`.
    registry: Option<Registry>,
    /// The result of each lookup, by key and subject. `None` if the registry has no such schema.
    schemas: BTreeMap<(SchemaKey, String), Option<Schema>>,
    /// Created for the first records.
    writer: Option<Writer>,
    has_warned: bool,
    printed: u64,
    /// The length of the text of each record that the last call has printed.
    pub lengths: Vec<usize>,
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
        let (topic, options) = (&options.topics[0], &options.output);
        let mut registry = None;
        if (options.decodes_key() || options.decodes_value()) && !options.no_schema {
            registry = Some(Registry::new(rt, target, options.schema_registry.as_deref()).await?);
        }
        let (out, is_terminal) = (BufWriter::new(io::stdout().lock()), io::stdout().is_terminal());
        Ok(Printer {
            options,
            topic,
            out,
            is_terminal,
            registry,
            schemas: BTreeMap::new(),
            writer: None,
            has_warned: false,
            printed: 0,
            lengths: Vec::new(),
        })
    }

    /// Prints records up to the first that fails, and returns how many are printed and flushed. If the future
    /// is dropped, it has printed nothing.
    pub async fn print(&mut self, records: &[Consumed]) -> (usize, Result<(), ConsumeFailure>) {
        self.lengths.clear();
        let (count, result) = self.print_buffered(records).await;
        match (result, self.out.flush()) {
            (Err(ConsumeFailure::Output(why)), _) | (_, Err(why)) => (0, Err(ConsumeFailure::Output(why))),
            (result, Ok(())) => (count, result),
        }
    }

    /// Prints the header of a CSV file without records.
    pub async fn finish(&mut self) -> Result<(), ConsumeFailure> {
        if self.options.format != Some(FileFormat::Csv) || self.writer.is_some() {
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

    async fn print_buffered(&mut self, records: &[Consumed]) -> (usize, Result<(), ConsumeFailure>) {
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
        if self.options.converts() && self.writer.is_none() && !resolved.is_empty() {
            let mut writer =
                self.new_writer(resolved.iter().any(|record| record.value_schema.is_some())).await;
            resolved.iter().for_each(|record| record.export(|record| writer.preview(record)));
            self.writer = Some(writer);
        }
        let (mut count, mut text) = (0, Vec::new());
        for record in &resolved {
            if let Err(error) = self.render(record, &mut text) {
                let hint = if error.needs_columns() { " (list the columns with --columns)" } else { "" };
                failed = Some(format!("{error}{hint}"));
                break;
            }
            if let Err(why) = self.write(&text) {
                return (count, Err(ConsumeFailure::Output(why)));
            }
            self.lengths.push(text.len());
            text.clear();
            count += 1;
        }
        self.printed += count as u64;
        let failure = failed.map(|why| {
            let (Consumed { topic, partition, offset, .. }, printed) = (&records[count], self.printed);
            ConsumeFailure::Other(format!(
                "topic {topic}, partition {partition}, offset {offset}: {why}; {printed} records were printed"
            ))
        });
        (count, failure.map_or(Ok(()), Err))
    }

    /// Appends the record's text to `text`, which is empty.
    fn render(&mut self, resolved: &Resolved<'_>, text: &mut Vec<u8>) -> Result<(), WriteError> {
        let options = self.options;
        let style = Style { null_marker: options.null_marker.as_deref(), escapes: self.is_terminal };
        if let Some(writer) = &mut self.writer {
            resolved.export(|record| writer.write(record, text))?;
            if options.print_topic || options.output == Some(Output::Json) {
                add_topic(&resolved.record.topic, options.metadata(), text);
            }
        } else if let Some(format) = &options.format_string {
            format.write(resolved.record, &resolved.decode(format)?, style, text);
        } else {
            write_plain(options, resolved.record, style, text);
        }
        Ok(())
    }

    fn write(&mut self, text: &[u8]) -> io::Result<()> {
        // The other layouts escape only a record's fields, and leave the user's separators.
        match self.is_terminal && self.options.converts() {
            true => self.out.write_all(escape_document(&String::from_utf8_lossy(text)).as_bytes()),
            false => self.out.write_all(text),
        }
    }

    async fn new_writer(&mut self, may_have_schema: bool) -> Writer {
        let (topic, output, metadata) = (self.topic, self.options, self.options.metadata());
        let mut options = WriteOptions {
            metadata,
            columns: output.columns.clone(),
            bom: output.bom,
            is_plain: output.plain,
            latest_schema: None,
        };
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
        if let Some(name) =
            named_schema(record, &record.value, VALUE_SCHEMA_HEADER).filter(|_| self.options.decodes_value())
        {
            let unknown = || {
                format!(
                    "the registry has no schema with {name} (use --no-schema to print the value as base64)"
                )
            };
            resolved.value_schema =
                Some(self.schema(name, format!("{}-value", record.topic)).await?.ok_or_else(unknown)?);
        }
        if let Some(name) =
            named_schema(record, &record.key, KEY_SCHEMA_HEADER).filter(|_| self.options.decodes_key())
        {
            resolved.key_schema = self.schema(name, format!("{}-key", record.topic)).await?;
            // A key that is a big-endian number also starts with a zero byte.
            if resolved.key_schema.is_none() && !std::mem::replace(&mut self.has_warned, true) {
                eprintln_escaped!(
                    "the registry has no schema with {name}: keys with an unknown schema are printed as base64"
                );
            }
        }
        Ok(resolved)
    }

    async fn schema(&mut self, name: SchemaKey, subject: String) -> Result<Option<Schema>, String> {
        let named = (name, subject);
        let (None, Some(registry)) = (self.schemas.get(&named), &mut self.registry) else {
            return Ok(self.schemas.get(&named).cloned().flatten());
        };
        let schema = registry.schema(name, &named.1).await.map_err(|error| {
            let hint = if error.is_unavailable() { ", or --no-schema to print base64" } else { "" };
            format!("cannot look up the schema with {name}: {error}{hint}")
        })?;
        if self.schemas.len() == CACHED_SCHEMAS_MAX {
            self.schemas.clear();
        }
        self.schemas.insert(named, schema.clone());
        Ok(schema)
    }
}

/// The schema that a header or the prefix of a key or value names. Ids start at 1.
fn named_schema(record: &Consumed, bytes: &Option<Bytes>, header: &str) -> Option<SchemaKey> {
    let bytes = bytes.as_deref()?;
    match record.headers.iter().rfind(|(key, _)| key == header.as_bytes()) {
        Some((_, Some(value))) => wire::split(value).ok().map(|(name, _)| name),
        _ => wire::split(bytes).ok().map(|(name, _)| name).filter(|name| matches!(name, SchemaKey::Id(1..))),
    }
}

impl Resolved<'_> {
    /// The key and the value as JSON, if the format string needs them.
    fn decode(&self, format: &FormatString) -> Result<Decoded, WriteError> {
        let json = |is_needed: bool, is_key: bool| {
            let mut line = Vec::new();
            if is_needed {
                let mut writer = Writer::new(formats::Format::JsonLines, WriteOptions::default());
                self.export(|record| {
                    let value = if is_key { record.key } else { record.value };
                    let headers = if is_key { &[] } else { record.headers };
                    writer.write(&Exported { value, headers, ..*record }, &mut line)
                })?;
                line.pop();
            }
            Ok(line)
        };
        Ok(Decoded { key: json(format.decodes_key(), true)?, value: json(format.decodes_value(), false)? })
    }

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

/// Makes the topic the first member of a line of JSON. A line without metadata is only the value.
fn add_topic(topic: &str, metadata: Metadata, line: &mut Vec<u8>) {
    let topic = serde_json::Value::from(topic);
    if metadata == Metadata::default() {
        line.splice(..0, format!("{{\"topic\":{topic},\"value\":").bytes());
        line.insert(line.len() - 1, b'}');
    } else {
        line.splice(1..1, format!("\"topic\":{topic},").bytes());
    }
}

/// Appends a record's bytes with the fields that the options select, as Kafka's console consumer does.
fn write_plain(options: &OutputOptions, record: &Consumed, style: Style<'_>, out: &mut Vec<u8>) {
    let style = Style { null_marker: style.null_marker.or(Some("null")), ..style };
    let separator = &options.key_separator.0;
    let labelled: [(bool, &str, &dyn std::fmt::Display); 4] = [
        (options.print_topic, "Topic", &record.topic),
        (options.print_timestamp, "Timestamp", &record.timestamp_ms),
        (options.print_partition, "Partition", &record.partition),
        (options.print_offset, "Offset", &record.offset),
    ];
    for (_, label, value) in labelled.iter().filter(|(is_wanted, ..)| *is_wanted) {
        style.write(Some(format!("{label}:{value}").as_bytes()), out);
        out.extend(separator);
    }
    if options.print_headers {
        match record.headers.is_empty() {
            true => out.extend(b"NO_HEADERS"),
            false => style.write_headers(record, b':', out),
        }
        out.extend(separator);
    }
    if options.print_key {
        style.write(record.key.as_deref(), out);
        out.extend(separator);
    }
    style.write(record.value.as_deref(), out);
    out.push(b'\n');
}
