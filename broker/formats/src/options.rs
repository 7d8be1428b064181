//! The options of readers and writers.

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

/// Options of a [`Reader`](crate::Reader).
#[derive(Clone, Debug)]
pub struct ReadOptions {
    /// The schema of the values. Without one, values are JSON text.
    pub value_schema: Option<Registered>,
    /// The schema of the keys. Without one, a key is the text of a string, or the JSON of any other value.
    pub key_schema: Option<Registered>,
    /// The top-level field or column that is also the record's key.
    pub key_field: Option<String>,
    /// JSON only: each element is an object with `value` and optionally its metadata, as a writer with
    /// [`Metadata`] writes it.
    pub envelope: bool,
    /// CSV only: the delimiter, an ASCII character. By default the reader takes it from the header.
    pub delimiter: Option<u8>,
    /// CSV only: the decimal separator. By default a number that has two readings, like `1,234`, is text or
    /// an error.
    pub decimal: Option<Decimal>,
    /// CSV only: the line of the header, from 1. The reader skips the lines above it.
    pub header_line: Option<u64>,
    /// CSV only: columns that are text whatever their cells look like. A schema's field types take
    /// precedence.
    pub text_columns: Vec<String>,
    /// The maximum size of one record's text, which bounds the reader's memory.
    pub record_bytes_max: usize,
}

impl Default for ReadOptions {
    fn default() -> ReadOptions {
        ReadOptions {
            value_schema: None,
            key_schema: None,
            key_field: None,
            envelope: false,
            delimiter: None,
            decimal: None,
            header_line: None,
            text_columns: Vec::new(),
            record_bytes_max: 1 << 20,
        }
    }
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
}
