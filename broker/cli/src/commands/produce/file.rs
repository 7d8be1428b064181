//! `tidemark produce --format`: reads standard input as CSV or JSON, and converts it to the topic's schemas.
//!
//! Values are written as JSON only if the registry responds that the topic has no schema, or with
//! `--no-schema`. If the lookup fails, nothing is written.

use super::Produce;
use super::file_input::FileInput;
use crate::commands::bootstrap::Target;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::registry::{Registry, RegistryError};
use crate::separator::Separator;
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use formats::{DateOrder, Decimal, Encoding, ImportOptions, Registered, UtcOffset};
use runtime_tokio::TokioRuntime;
use std::io::{self, IsTerminal};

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

    /// Read JSON objects with "value", and optionally "key", "headers", "partition" and "timestamp", as
    /// `consume --output json` prints them.
    #[arg(long, requires = "format")]
    pub envelope: bool,

    /// Let the key select the partition of an exported record. By default the record keeps its partition.
    #[arg(long, requires = "format")]
    pub ignore_partitions: bool,

    /// Give an exported record the time of sending. By default the record keeps its timestamp.
    #[arg(long, requires = "format")]
    pub ignore_timestamps: bool,

    /// The CSV delimiter, such as ';' or '\t'. By default it is taken from the header.
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter, requires = "format")]
    pub delimiter: Option<u8>,

    /// The decimal separator of numbers in CSV. By default a number with two readings stays text, or is an
    /// error if a schema requires a number.
    #[arg(long, value_enum, value_name = "SEPARATOR", requires = "format")]
    pub decimal: Option<DecimalSeparator>,

    /// The order of day, month and year in CSV dates: dmy, mdy or ymd. By default a date with two readings is
    /// an error.
    #[arg(long, value_name = "ORDER", requires = "format")]
    pub date_order: Option<DateOrder>,

    /// The zone of CSV timestamps that have none: UTC, or an offset such as +01:00.
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true, requires = "format")]
    pub time_zone: Option<UtcOffset>,

    /// Read digits in a date or time field as the number that Avro stores, such as the days since 1970.
    #[arg(long, requires = "format")]
    pub numeric_dates: bool,

    /// The encoding of input without a byte order mark, such as windows-1250 or shift_jis. By default it is
    /// UTF-8.
    #[arg(long, value_name = "NAME", requires = "format")]
    pub encoding: Option<Encoding>,

    /// The names of the columns of a CSV file without a header.
    #[arg(
        long,
        value_name = "A,B",
        value_delimiter = ',',
        requires = "format",
        conflicts_with = "header_line"
    )]
    pub columns: Option<Vec<String>>,

    /// Leave out this CSV column. May be repeated.
    #[arg(long, value_name = "NAME", requires = "format")]
    pub skip_column: Vec<String>,

    /// Read the cells that a CSV row omits at its end as empty. By default such a row is an error.
    #[arg(long, requires = "format")]
    pub allow_short_rows: bool,

    /// The line of the CSV header. By default it is the first line that is not a title.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), requires = "format")]
    pub header_line: Option<u64>,

    /// Read this CSV column as text, if no schema gives it a type. May be repeated.
    #[arg(long, value_name = "NAME", requires = "format")]
    pub text_column: Vec<String>,

    /// Do not send the first N records, for example because an earlier run has delivered them.
    #[arg(long, value_name = "N", default_value_t = 0, requires = "format")]
    pub skip_records: u64,

    /// Read and convert all input, and show how CSV columns are read, but write nothing.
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

    /// A path that was given by mistake, for the error message.
    #[arg(hide = true)]
    pub path: Option<String>,
}

/// How to read the file.
pub struct File {
    format: formats::Format,
    options: ImportOptions,
    skip_records: u64,
}

impl File {
    /// Standard input, for a topic that may accept records of `bytes_max` bytes and has this many partitions.
    pub fn open(mut self, bytes_max: usize, partition_count: Option<usize>) -> FileInput {
        self.options.partition_count = partition_count;
        self.options.record_bytes_max = Some(bytes_max.max(TEXT_BYTES_MIN));
        FileInput::new(self.format, self.options, self.skip_records)
    }
}

impl FileOptions {
    /// Rejects a path, and the options of another format.
    pub fn check(&self, null_marker: Option<&str>) -> Result<(), String> {
        if let Some(path) = &self.path {
            return Err(format!(
                "unexpected argument {path:?}: produce reads standard input, so write `< {path}`"
            ));
        }
        let csv_options = [
            ("--delimiter", self.delimiter.is_some()),
            ("--decimal", self.decimal.is_some()),
            ("--date-order", self.date_order.is_some()),
            ("--time-zone", self.time_zone.is_some()),
            ("--columns", self.columns.is_some()),
            ("--skip-column", !self.skip_column.is_empty()),
            ("--allow-short-rows", self.allow_short_rows),
            ("--header-line", self.header_line.is_some()),
            ("--text-column", !self.text_column.is_empty()),
            ("--null-marker", null_marker.is_some() && self.format.is_some()),
        ];
        match (self.format == Some(FileFormat::Csv), csv_options.iter().find(|(_, is_given)| *is_given)) {
            (true, _) if self.envelope => {
                Err("--envelope applies only to JSON: CSV has the column kafka.key".to_owned())
            }
            (false, Some((name, _))) => Err(format!("{name} applies only to --format csv")),
            _ => Ok(()),
        }
    }

    /// Looks up the schemas, and reports what the records are converted to. Returns `None` without
    /// `--format`.
    pub async fn prepare(
        &self,
        rt: &TokioRuntime,
        target: &Target,
        produce: &Produce,
    ) -> Result<Option<File>, Exit> {
        let format = match self.format {
            None => return Ok(None),
            Some(FileFormat::Csv) => formats::Format::Csv,
            Some(FileFormat::Json) => formats::Format::Json,
            Some(FileFormat::Jsonl) => formats::Format::JsonLines,
        };
        let mut options = ImportOptions {
            key_field: self.key_field.clone(),
            envelope: self.envelope,
            delimiter: self.delimiter,
            decimal: self.decimal.map(|decimal| match decimal {
                DecimalSeparator::Point => Decimal::Point,
                DecimalSeparator::Comma => Decimal::Comma,
            }),
            header_line: self.header_line,
            text_columns: self.text_column.clone(),
            encoding: self.encoding,
            date_order: self.date_order,
            time_zone: self.time_zone,
            numeric_dates: self.numeric_dates,
            column_names: self.columns.clone(),
            skipped_columns: self.skip_column.clone(),
            null_marker: produce.record.null_marker.clone(),
            allows_short_rows: self.allow_short_rows,
            needs_line_end: produce.needs_line_end(),
            ignores_partitions: self.ignore_partitions || produce.partition.is_some(),
            ignores_timestamps: self.ignore_timestamps || produce.record.timestamp.is_some(),
            ..ImportOptions::default()
        };
        if !self.no_schema {
            let topic = &produce.topic;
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
            if options.may_have_keys(format) {
                options.key_schema = latest(&mut registry, &format!("{topic}-key"), "keys").await?;
            }
        }
        if io::stdin().is_terminal() {
            eprintln_escaped!("reading records from the terminal; press Ctrl-D to finish");
        }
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

fn parse_delimiter(text: &str) -> Result<u8, String> {
    let Ok(Separator(bytes)) = Separator::parse(if text == "tab" { "\t" } else { text });
    match bytes[..] {
        [byte] if byte.is_ascii() && !b"\"\r\n\0".contains(&byte) => Ok(byte),
        _ => Err("expected one ASCII character other than a quote or a line ending".to_owned()),
    }
}
