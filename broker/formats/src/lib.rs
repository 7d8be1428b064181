//! CSV, JSON and JSON Lines as records, converted to and from a schema.
//!
//! A [`Reader`] takes the bytes of a file in pieces of any size and returns records. A [`Writer`] takes
//! records and returns the bytes of a file. Neither performs I/O: the caller looks up the schemas.
//!
//! ```text
//! bytes ─ text ─┬─ csv/reader ──┬─ convert ─ Record        Exported ─ content ─┬─ csv/writer ─┬─ bytes
//!               └─ json/reader ─┘                                              └─ json/writer ┘
//! ```
//!
//! Values pass between these steps as compact JSON text, which keeps the order of fields and every digit. The
//! usual cells of a CSV row are encoded as Avro directly.

mod content;
mod convert;
mod csv;
mod error;
#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
mod import;
mod import_options;
mod json;
mod options;
mod problem;
mod reader;
mod text;
mod writer;

pub use error::{Cause, Position, ReadError, WriteError};
#[doc(hidden)]
pub use import::{ColumnReport, HeaderReport, Importer, Step};
#[doc(hidden)]
pub use import_options::{DateOrder, Encoding, ImportOptions, TopicLimits, UtcOffset};
pub use options::{Decimal, Format, Metadata, ReadOptions, Registered, WriteOptions};
#[doc(hidden)]
pub use problem::{ImportError, Problem};
pub use reader::{Reader, Record};
pub use text::decode;
pub use writer::{Exported, Field, Writer, schema_id};
