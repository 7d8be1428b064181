//! The file formats, and the options of writers.

use schema::Schema;

/// A file format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// A header row, then one row for each record.
    Csv,
    /// A reader accepts one value, an array with one element for each record, or several objects in sequence.
    /// A writer writes an array.
    Json,
    /// One JSON value for each record, each on its own line. An array is one record.
    JsonLines,
}

/// A schema with its id in the registry.
#[derive(Clone, Debug)]
pub struct Registered {
    /// The id, which is written before each payload.
    pub id: i32,
    /// The parsed schema.
    pub schema: Schema,
}

/// The character between the integer and the fraction of a number in CSV.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decimal {
    /// `1234.5` or `1,234.5`.
    Point,
    /// `1234,5` or `1.234,5`.
    Comma,
}

/// What a writer writes besides the value. With any of these, a JSON record is an object that has the value
/// under `value`, and a CSV row starts with the columns `kafka.partition`, `kafka.offset` and so on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// The partition.
    pub partition: bool,
    /// The offset.
    pub offset: bool,
    /// The timestamp, in milliseconds since the epoch.
    pub timestamp: bool,
    /// The key.
    pub key: bool,
    /// The headers.
    pub headers: bool,
}

impl Metadata {
    /// Everything.
    pub const ALL: Metadata =
        Metadata { partition: true, offset: true, timestamp: true, key: true, headers: true };
}

/// Options of a [`Writer`](crate::Writer).
#[derive(Clone, Debug, Default)]
pub struct WriteOptions {
    /// What to write besides the value.
    pub metadata: Metadata,
    /// CSV only: the fields to write. By default they are the fields of `latest_schema`, followed by the
    /// other fields of the [previewed](crate::Writer::preview) records and of the first record.
    pub columns: Option<Vec<String>>,
    /// CSV only: the topic's latest value schema, so that the header has the fields of later records too.
    pub latest_schema: Option<Schema>,
    /// CSV only: start with a byte order mark, without which Excel does not read the file as UTF-8.
    pub bom: bool,
    /// CSV only: write text without the apostrophe that keeps a spreadsheet from changing or evaluating it.
    pub is_plain: bool,
}
