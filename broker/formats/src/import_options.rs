//! The options of an import, and the limits of its topic.

use crate::csv::date;
use crate::error::Cause;
use crate::options::{Decimal, Format, Registered};
use bytes::Bytes;
use std::str::FromStr;

/// The size of a batch with one record, apart from its key, value and headers, at most.
const BATCH_OVERHEAD_BYTES: usize = 61 + 21;
/// The size of a header in a batch, apart from its name and value, at most.
const HEADER_OVERHEAD_BYTES: usize = 10;

/// Options of an [`Importer`](crate::Importer).
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The schema of the values. Without one, values are JSON text.
    pub value_schema: Option<Registered>,
    /// The schema of the keys. Without one, a key is the text of a string, or the JSON of any other value.
    pub key_schema: Option<Registered>,
    /// The top-level field or column that is also the record's key.
    pub key_field: Option<String>,
    /// JSON only: each element is an object with `value` and optionally its metadata, as a writer with
    /// [`Metadata`](crate::Metadata) writes it.
    pub envelope: bool,
    /// CSV only: the delimiter, an ASCII character. By default the importer takes it from the header.
    pub delimiter: Option<u8>,
    /// CSV only: the decimal separator. By default a number that has two readings, like `1,234`, is text or
    /// an error.
    pub decimal: Option<Decimal>,
    /// CSV only: the line of the header, from 1. The importer skips the lines above it.
    pub header_line: Option<u64>,
    /// CSV only: columns that are text whatever their cells look like. A schema's field types take
    /// precedence.
    pub text_columns: Vec<String>,
    /// The maximum size of one record's text, which bounds the importer's memory. By default it is 1 MiB.
    pub record_bytes_max: Option<usize>,
    /// The encoding of a file without a byte order mark. By default it is UTF-8.
    pub encoding: Option<Encoding>,
    /// CSV only: the order of day, month and year. By default each column's cells decide.
    pub date_order: Option<DateOrder>,
    /// CSV only: the zone of timestamps that have none.
    pub time_zone: Option<UtcOffset>,
    /// Whether digits in a date or time field are always the number that the schema stores.
    pub numeric_dates: bool,
    /// CSV only: the names of the columns of a file without a header.
    pub column_names: Option<Vec<String>>,
    /// CSV only: the columns that are left out.
    pub skipped_columns: Vec<String>,
    /// CSV only: a cell with this text and without quotes is empty.
    pub null_marker: Option<String>,
    /// CSV only: the cells that a row omits at its end are empty. By default such a row is an error, because
    /// the file may be truncated.
    pub allows_short_rows: bool,
    /// Whether the input is complete and can be read again, as a regular file can and a pipe cannot.
    pub can_restart: bool,
    /// Whether input that ends inside a line is an error, because it may be truncated.
    pub needs_line_end: bool,
    /// Whether the partitions of exported records are left out.
    pub ignores_partitions: bool,
    /// Whether the timestamps of exported records are left out.
    pub ignores_timestamps: bool,
    /// The number of the topic's partitions, if it is known. A record of another partition is an error.
    pub partition_count: Option<usize>,
}

impl ImportOptions {
    /// Whether records may have keys, so that the caller has to look up the key schema.
    pub fn may_have_keys(&self, format: Format) -> bool {
        format == Format::Csv || self.envelope || self.key_field.is_some()
    }

    pub(crate) fn record_bytes_max(&self) -> usize {
        self.record_bytes_max.unwrap_or(1 << 20)
    }
}

/// A character encoding of the WHATWG Encoding Standard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(pub(crate) &'static encoding_rs::Encoding);

impl Encoding {
    /// The name of the encoding whose byte order mark starts `bytes`, and the length of that mark.
    pub fn marked(bytes: &[u8]) -> Option<(&'static str, usize)> {
        encoding_rs::Encoding::for_bom(bytes).map(|(encoding, length)| (encoding.name(), length))
    }

    /// Whether this is UTF-8.
    pub fn is_utf8(self) -> bool {
        self.0 == encoding_rs::UTF_8
    }
}

impl FromStr for Encoding {
    type Err = &'static str;

    fn from_str(label: &str) -> Result<Encoding, &'static str> {
        let label = match label.to_ascii_lowercase().as_str() {
            "latin-1" => "latin1",
            "macroman" | "mac-roman" => "macintosh",
            _ => label,
        };
        let found = encoding_rs::Encoding::for_label_no_replacement(label.as_bytes());
        found.map(Encoding).ok_or("expected an encoding such as utf-8, windows-1250 or shift_jis")
    }
}

/// The order of the parts of a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    /// `31/01/2024`.
    DayFirst,
    /// `01/31/2024`.
    MonthFirst,
    /// `2024/01/31`.
    YearFirst,
}

impl FromStr for DateOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<DateOrder, &'static str> {
        match text.to_ascii_lowercase().as_str() {
            "dmy" => Ok(DateOrder::DayFirst),
            "mdy" => Ok(DateOrder::MonthFirst),
            "ymd" => Ok(DateOrder::YearFirst),
            _ => Err("expected dmy, mdy or ymd"),
        }
    }
}

/// The minutes by which a zone is ahead of UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UtcOffset(pub(crate) i32);

impl FromStr for UtcOffset {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<UtcOffset, &'static str> {
        date::parse_zone(text).ok_or("expected UTC or an offset such as +01:00")
    }
}

/// What a topic requires of each record.
#[derive(Clone, Copy, Debug, Default)]
pub struct TopicLimits {
    /// `max.message.bytes`, if it is known and the records are not compressed.
    pub message_bytes_max: Option<usize>,
    /// Whether the topic is compacted.
    pub needs_key: bool,
}

impl TopicLimits {
    /// Finds a record that the broker would reject after it has accepted earlier ones.
    pub fn check(
        &self,
        key: &Option<Bytes>,
        value: &Option<Bytes>,
        headers: &[(String, Option<Bytes>)],
    ) -> Result<(), Cause> {
        let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers = headers.iter().map(|(name, value)| HEADER_OVERHEAD_BYTES + name.len() + length(value));
        let bytes = BATCH_OVERHEAD_BYTES + length(key) + length(value) + headers.sum::<usize>();
        match self.message_bytes_max {
            Some(bytes_max) if bytes > bytes_max => Err(Cause::ExceedsTopicLimit { bytes, bytes_max }),
            _ if self.needs_key && key.is_none() => Err(Cause::NeedsKey),
            _ => Ok(()),
        }
    }
}
