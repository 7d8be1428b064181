//! The options of an import, and the limits of its topic.

use crate::csv::date;
use crate::options::{Format, ReadOptions};
use crate::problem::Problem;
use bytes::Bytes;
use std::str::FromStr;

/// The size of a batch with one record, apart from its key, value and headers, at most.
const BATCH_OVERHEAD_BYTES: usize = 61 + 21;
/// The size of a header in a batch, apart from its name and value, at most.
const HEADER_OVERHEAD_BYTES: usize = 10;

/// Options of an [`Importer`](crate::Importer).
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct ImportOptions {
    pub read: ReadOptions,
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
    /// CSV only: a repeated name in the header is an error. By default it gets a number, and a notice.
    pub rejects_repeated_names: bool,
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
        format == Format::Csv || self.read.envelope || self.read.key_field.is_some()
    }
}

/// A character encoding of the WHATWG Encoding Standard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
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
#[doc(hidden)]
pub enum DateOrder {
    DayFirst,
    MonthFirst,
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
#[doc(hidden)]
pub struct UtcOffset(pub(crate) i32);

impl FromStr for UtcOffset {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<UtcOffset, &'static str> {
        date::parse_zone(text).ok_or("expected UTC or an offset such as +01:00")
    }
}

/// What a topic requires of each record.
#[derive(Clone, Copy, Debug, Default)]
#[doc(hidden)]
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
    ) -> Result<(), Problem> {
        let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers = headers.iter().map(|(name, value)| HEADER_OVERHEAD_BYTES + name.len() + length(value));
        let bytes = BATCH_OVERHEAD_BYTES + length(key) + length(value) + headers.sum::<usize>();
        match self.message_bytes_max {
            Some(bytes_max) if bytes > bytes_max => Err(Problem::ExceedsTopicLimit { bytes, bytes_max }),
            _ if self.needs_key && key.is_none() => Err(Problem::NeedsKey),
            _ => Ok(()),
        }
    }
}
