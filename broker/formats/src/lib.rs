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
//! Values pass between these steps as compact JSON text, which keeps the order of fields and every digit.

mod content;
mod convert;
mod csv;
mod error;
#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
mod json;
mod options;
mod reader;
mod text;
mod writer;

pub use error::{Cause, Position, ReadError, WriteError};
pub use options::{Decimal, Format, Metadata, ReadOptions, Registered, WriteOptions};
pub use reader::{Reader, Record};
pub use writer::{Exported, Field, Writer, schema_id};
