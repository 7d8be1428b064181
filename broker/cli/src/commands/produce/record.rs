//! Builds a record of `tidemark produce` from a line and from the options that apply to every record.

use super::Produce;
use crate::format_string::LinePattern;
use crate::separator::Separator;
use crate::times;
use bytes::Bytes;
use clap::Args;
use client::producer::Record;

/// An upper bound on the bytes that a header takes in a batch besides its name and value.
const HEADER_OVERHEAD: usize = 10;

/// The options of `tidemark produce` that set the fields of records.
#[derive(Debug, Args)]
#[command(next_help_heading = "Records")]
pub struct RecordOptions {
    /// The key of every record for which the input gives none.
    #[arg(short, long, value_name = "KEY", conflicts_with_all = ["key_separator", "format"])]
    pub key: Option<String>,

    /// Add this header to every record. NAME alone has a null value. May be repeated.
    #[arg(short = 'H', long, value_name = "NAME=VALUE", value_parser = parse_header)]
    pub header: Vec<(String, Option<Bytes>)>,

    /// The timestamp of every record: 2025-01-31T12:00:00Z, -1h30m, or milliseconds since the epoch. The
    /// default is the time of sending.
    #[arg(long, value_name = "TIME", value_parser = times::parse, allow_hyphen_values = true)]
    pub timestamp: Option<i64>,

    /// Send an empty value as null, which deletes its key from a compacted topic.
    #[arg(short = 'Z', long, conflicts_with = "format")]
    pub tombstones: bool,

    /// Send a key, value or header value of the input as null if it is exactly this text. In CSV, a
    /// cell with this text and without quotes is empty.
    #[arg(long, value_name = "TEXT")]
    pub null_marker: Option<String>,

    /// Read each line by a format string, such as '%T %k %s', and skip empty lines.
    ///
    /// %k key, %s value, %p partition, %T timestamp, %h headers as NAME=VALUE,…, %h{NAME} one header. %k and
    /// %s take the modifiers {hex} and {base64}. %t and %o are skipped. Only the last field may contain the
    /// separator.
    #[arg(short = 'f', long, value_name = "FORMAT", value_parser = LinePattern::parse, conflicts_with_all = ["key_separator", "format"])]
    pub format_string: Option<LinePattern>,

    /// Send all of standard input, unchanged, as the value of one record.
    #[arg(long, conflicts_with_all = ["key_separator", "format", "format_string"])]
    pub one_record: bool,
}

impl RecordOptions {
    /// An upper bound on the bytes that these options add to a record.
    pub fn bytes_max(&self) -> usize {
        let header = |(name, value): &(String, Option<Bytes>)| {
            name.len() + value.as_ref().map_or(0, Bytes::len) + HEADER_OVERHEAD
        };
        self.key.as_ref().map_or(0, String::len) + self.header.iter().map(header).sum::<usize>()
    }
}

/// Whether a line has several fields, so that an empty line is not a record.
pub fn has_fields(options: &Produce) -> bool {
    options.key_separator.is_some() || options.record.format_string.is_some()
}

/// A record with only the fields that the options give.
pub fn blank(options: &Produce) -> Record {
    Record {
        topic: options.topic.clone(),
        partition: options.partition,
        key: options.record.key.clone().map(Bytes::from),
        value: None,
        headers: options.record.header.clone(),
        timestamp_ms: options.record.timestamp,
    }
}

/// Parses a line into a record for a topic with this many partitions.
pub fn from_line(options: &Produce, line: Bytes, partitions: usize) -> Result<Record, String> {
    let (mut record, null_marker) = (blank(options), options.record.null_marker.as_deref());
    let nullable = |bytes: Bytes| Some(bytes).filter(|bytes| null_marker.is_none_or(|null| bytes != null));
    if let Some(pattern) = &options.record.format_string {
        pattern.read(&line, null_marker, &mut record)?;
    } else if let Some(Separator(separator)) = &options.key_separator {
        let at = line.windows(separator.len()).position(|window| window == separator);
        let at = at.ok_or("the key separator is missing")?;
        (record.key, record.value) =
            (nullable(line.slice(..at)), nullable(line.slice(at + separator.len()..)));
    } else {
        record.value = nullable(line);
    }
    record.value.take_if(|value| options.record.tombstones && value.is_empty());
    match record.partition.filter(|index| *index as usize >= partitions) {
        Some(index) => {
            Err(format!("the topic has {partitions} partitions: partition {index} does not exist"))
        }
        None => Ok(record),
    }
}

fn parse_header(text: &str) -> Result<(String, Option<Bytes>), String> {
    match text.split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), Some(value.to_owned().into()))),
        // This is rpk's and curl's form, and would become a name with a null value.
        None if text.contains(':') => Err("expected NAME=VALUE, with = instead of a colon".to_owned()),
        None => Ok((text.to_owned(), None)),
    }
}
