//! CSV, JSON and JSON Lines as records, converted to and from a schema.
//!
//! An [`Importer`] takes the bytes of a file in pieces of any size and returns records. A [`Writer`] takes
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
mod text;
mod writer;

pub use error::{Cause, ImportError, Position, WriteError};
pub use import::{ColumnReport, HeaderReport, Importer, Record, Step};
pub use import_options::{DateOrder, Encoding, ImportOptions, TopicLimits, UtcOffset};
pub use json::syntax::tokens as json_tokens;
pub use options::{Decimal, Format, Metadata, Registered, WriteOptions};
pub use text::decode;
pub use writer::{Exported, Field, Writer};
