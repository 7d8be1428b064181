//! Reads and writes CSV, and names the columns that hold record metadata.
//!
//! ```text
//! layout ─ first_row ─ header                once: the header's line, the delimiter, the columns' fields
//! rows ─ class ─ readings ─ cells ─ table    for each row: its cells, what they show, their values, the record
//! ```

mod cells;
mod class;
pub(crate) mod date;
mod first_row;
mod header;
mod layout;
pub(crate) mod notices;
mod number;
pub(crate) mod reader;
mod readings;
mod report;
mod rows;
mod table;
mod text_mark;
pub(crate) mod writer;

/// The most cells in a row. It is also Excel's limit.
const COLUMNS_MAX: usize = 16_384;

/// The columns that hold something other than a field. No Avro or Protobuf field has a dot in its name.
mod reserved {
    pub(super) const PARTITION: &str = "kafka.partition";
    pub(super) const OFFSET: &str = "kafka.offset";
    pub(super) const TIMESTAMP: &str = "kafka.timestamp";
    pub(super) const HEADERS: &str = "kafka.headers";
    pub(super) const KEY: &str = "kafka.key";
    pub(super) const KEY_BASE64: &str = "kafka.key.base64";
    /// A value that has no fields.
    pub(super) const VALUE: &str = "kafka.value";
    pub(super) const VALUE_BASE64: &str = "kafka.value.base64";
    pub(super) const ALL: [&str; 8] =
        [PARTITION, OFFSET, TIMESTAMP, HEADERS, KEY, KEY_BASE64, VALUE, VALUE_BASE64];
}
