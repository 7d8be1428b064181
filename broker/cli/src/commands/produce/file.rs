//! `tidemark produce --format`: reads standard input as CSV or JSON, and converts it to the topic's schemas.
//!
//! Values are written as JSON only if the registry responds that the topic has no schema, or with
//! `--no-schema`. If the lookup fails, nothing is written.

use super::stdin_lines::{self, LINES_MAX, Reservation};
use crate::commands::bootstrap::Target;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::registry::{Registry, RegistryError};
use crate::separator::Separator;
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use formats::{Cause, Decimal, ReadError, ReadOptions, Reader, Record, Registered};
use runtime_tokio::TokioRuntime;
use std::io::{self, IsTerminal, Read};
use tokio::sync::mpsc;

/// The size of one read. Later rows in the same piece can resolve an ambiguous CSV cell.
const PIECE_BYTES: usize = 1 << 20;
/// The text of a record may always be this long, because the converted record can be much smaller.
const TEXT_BYTES_MIN: usize = 16 << 20;

/// The values of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FileFormat {
    /// A header row, and one row for each record.
    Csv,
    /// JSON Lines. `produce` also reads an array of records, and values that span lines.
    Json,
    /// JSON Lines only, so that an array is one record.
    #[value(alias = "ndjson")]
    Jsonl,
}

/// The values of `--decimal`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum DecimalSeparator {
    /// 1,234.5
    #[value(alias = ".")]
    Point,
    /// 1.234,5
    #[value(alias = ",")]
    Comma,
}

/// The options of `tidemark produce` for CSV and JSON.
#[derive(Debug, Args)]
#[command(next_help_heading = "CSV and JSON")]
pub struct FileOptions {
    /// Read standard input in this format, and convert each record to the latest schemas of the subjects
    /// TOPIC-value and TOPIC-key. Without a schema, values are written as JSON.
    #[arg(long, value_enum, ignore_case = true, conflicts_with_all = ["key_separator", "keep_bytes"])]
    pub format: Option<FileFormat>,

    /// Use this field or column as the key too.
    #[arg(long, value_name = "NAME", requires = "format")]
    pub key_field: Option<String>,

    /// Read JSON objects with "key", "value" and "headers", as `consume --format json --print-key` prints
    /// them.
    #[arg(long, requires = "format")]
    pub envelope: bool,

    /// The CSV delimiter, such as ';' or '\t'. By default it is taken from the header.
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter, requires = "format")]
    pub delimiter: Option<u8>,

    /// The decimal separator of numbers in CSV. By default a number with two readings is an error.
    #[arg(long, value_enum, value_name = "SEPARATOR", requires = "format")]
    pub decimal: Option<DecimalSeparator>,

    /// The line of the CSV header. The lines above it are skipped.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), requires = "format")]
    pub header_line: Option<u64>,

    /// Read this CSV column as text, if no schema gives it a type. May be repeated.
    #[arg(long, value_name = "NAME", requires = "format")]
    pub text_column: Vec<String>,

    /// Do not send the first N records, for example because an earlier run has delivered them.
    #[arg(long, value_name = "N", default_value_t = 0, requires = "format")]
    pub skip_records: u64,

    /// Read and convert all input, but write nothing.
    #[arg(long, requires = "format")]
    pub dry_run: bool,

    /// Take the schema of the values from this subject, which must exist.
    #[arg(long, value_name = "SUBJECT", value_parser = NonEmptyStringValueParser::new(), requires = "format")]
    pub subject: Option<String>,

    /// The schema registry. Defaults to schema.registry.url in --command-config, or else to the brokers.
    #[arg(long, value_name = "URL", requires = "format")]
    pub schema_registry: Option<String>,

    /// Do not look up schemas, and write values as JSON.
    #[arg(long, requires = "format", conflicts_with_all = ["subject", "schema_registry"])]
    pub no_schema: bool,
}

/// How to read the file.
#[derive(Clone)]
pub struct File {
    format: formats::Format,
    options: ReadOptions,
    skip_records: u64,
}

/// The records of a file. The stream ends after the first error.
pub type Records = mpsc::Receiver<Result<(Record, Reservation), String>>;

impl FileOptions {
    /// Rejects the options of another format.
    pub fn check(&self) -> Result<(), String> {
        let has_csv_options = self.delimiter.is_some()
            || self.decimal.is_some()
            || self.header_line.is_some()
            || !self.text_column.is_empty();
        match self.format == Some(FileFormat::Csv) {
            true if self.envelope => {
                Err("--envelope applies only to JSON: CSV has the column kafka.key".to_owned())
            }
            false if has_csv_options => {
                Err("--delimiter, --decimal, --header-line and --text-column apply only to --format csv"
                    .to_owned())
            }
            _ => Ok(()),
        }
    }

    /// Looks up the schemas, and reports what the records are converted to. Returns `None` without
    /// `--format`.
    pub async fn prepare(
        &self,
        rt: &TokioRuntime,
        target: &Target,
        topic: &str,
    ) -> Result<Option<File>, Exit> {
        let Some(format) = self.format else { return Ok(None) };
        let mut options = ReadOptions {
            key_field: self.key_field.clone(),
            envelope: self.envelope,
            delimiter: self.delimiter,
            decimal: self.decimal.map(|decimal| match decimal {
                DecimalSeparator::Point => Decimal::Point,
                DecimalSeparator::Comma => Decimal::Comma,
            }),
            header_line: self.header_line,
            text_columns: self.text_column.clone(),
            ..ReadOptions::default()
        };
        if !self.no_schema {
            let mut registry = Registry::new(rt, target, self.schema_registry.as_deref()).await?;
            let subject = self.subject.clone().unwrap_or_else(|| format!("{topic}-value"));
            options.value_schema = latest(&mut registry, &subject, "values").await?;
            if options.value_schema.is_none() {
                if self.subject.is_some() {
                    return Err(Exit::Client(format!(
                        "subject {subject:?} does not exist; no records were written"
                    )));
                }
                eprintln_escaped!("subject {subject} has no schema: values are written as JSON");
            }
            if format == FileFormat::Csv || self.envelope || self.key_field.is_some() {
                options.key_schema = latest(&mut registry, &format!("{topic}-key"), "keys").await?;
            }
        }
        if io::stdin().is_terminal() {
            eprintln_escaped!("reading records from the terminal; press Ctrl-D to finish");
        }
        let format = match format {
            FileFormat::Csv => formats::Format::Csv,
            FileFormat::Json => formats::Format::Json,
            FileFormat::Jsonl => formats::Format::JsonLines,
        };
        Ok(Some(File { format, options, skip_records: self.skip_records }))
    }
}

async fn latest(registry: &mut Registry, subject: &str, parts: &str) -> Result<Option<Registered>, Exit> {
    let failed = |error: RegistryError| {
        let hint =
            if error.is_unavailable() { ", or --no-schema to write JSON without a schema" } else { "" };
        Exit::Client(format!("cannot look up subject {subject}: {error}{hint}; no records were written"))
    };
    let Some((stored, schema)) = registry.latest(subject).await.map_err(failed)? else { return Ok(None) };
    let (format, id, version) = (schema.format(), stored.id, stored.version);
    eprintln_escaped!("{parts} are written as {format} with schema {id} (version {version} of {subject})");
    Ok(Some(Registered { id, schema }))
}

/// Reads the whole file and reports the number of its records.
pub async fn dry_run(file: File) -> Result<(), Exit> {
    let (mut records, mut count) = (read(file, 0), 0_u64);
    while let Some(record) = records.recv().await {
        record.map_err(|why| {
            Exit::Client(format!("{why}; the {count} records before it are valid; none were written"))
        })?;
        count += 1;
    }
    eprintln_escaped!("{count} records are valid; none were written");
    Ok(())
}

/// Starts a thread that reads and converts standard input.
pub fn read(File { format, options, mut skip_records }: File, bytes_max: usize) -> Records {
    let (sender, records) = mpsc::channel(LINES_MAX);
    std::thread::spawn(move || {
        let options = ReadOptions { record_bytes_max: bytes_max.max(TEXT_BYTES_MIN), ..options };
        let reserve = stdin_lines::budget();
        let converted = convert(io::stdin().lock(), Reader::new(format, options), |record| {
            if skip_records > 0 {
                skip_records -= 1;
                return true;
            }
            let reservation = reserve(memory(&record));
            sender.blocking_send(Ok((record, reservation))).is_ok()
        });
        if let Err(why) = converted {
            // The send fails only if the command has already stopped.
            let _ = sender.blocking_send(Err(why));
        }
    });
    records
}

/// Passes each record of `input` to `accept`, until that returns false.
fn convert(
    mut input: impl Read,
    mut reader: Reader,
    mut accept: impl FnMut(Record) -> bool,
) -> Result<(), String> {
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        let length = match input.read(&mut piece) {
            Ok(length) => length,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(format!("cannot read standard input: {error}")),
        };
        match length {
            0 => reader.finish(),
            _ => reader.push(&piece[..length]),
        }
        while let Some(record) = reader.next_record().map_err(|error| explain(&error))? {
            if !accept(record) {
                return Ok(());
            }
        }
        if length == 0 {
            return Ok(());
        }
    }
}

fn memory(Record { key, value, headers, .. }: &Record) -> usize {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, |bytes| bytes.len());
    let headers = headers.iter().map(|header| size_of_val(header) + header.0.len() + length(&header.1));
    length(key) + length(value) + headers.sum::<usize>()
}

/// The message for `error`, with the option that resolves it.
fn explain(error: &ReadError) -> String {
    let remedy = match (&error.cause, error.cause.option()) {
        (Cause::JsonAsCsv, _) => "use --format json",
        (Cause::CommaInNumber(_), _) => "use --decimal comma, or --text-column NAME",
        (_, Some("decimal")) => "use --decimal point or --decimal comma",
        (_, Some("delimiter")) => "use --delimiter",
        (_, Some("header-line")) => "if the header is another line, use --header-line",
        (_, Some("text-column")) => "use --text-column NAME",
        _ => return error.to_string(),
    };
    format!("{error} ({remedy})")
}

fn parse_delimiter(text: &str) -> Result<u8, String> {
    let Ok(Separator(bytes)) = Separator::parse(if text == "tab" { "\t" } else { text });
    match bytes[..] {
        [byte] if byte.is_ascii() && !b"\"\r\n\0".contains(&byte) => Ok(byte),
        _ => Err("expected one ASCII character other than a quote or a line ending".to_owned()),
    }
}
