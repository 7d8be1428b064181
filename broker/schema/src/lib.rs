//! Avro, Protobuf and JSON Schema: parsing, compatibility, validation and conversion.
//!
//! [`Schema`] is the one type for all three formats. The crate is pure, and [`limits`] bounds the time,
//! memory and stack that any schema or payload can take.

mod avro;
mod budget;
mod error;
mod field;
mod format;
mod incompatibility;
mod json;
pub mod limits;
mod origin;
mod protobuf;
mod schema;
mod tree;
mod verdict;
pub mod wire;

pub use budget::BatchBudget;
pub use error::{DataError, ParseError};
pub use field::{Field, FieldType, FieldValue, Temporal};
pub use format::{Format, JsonForm, UnknownFormat};
pub use incompatibility::Incompatibility;
pub use schema::{Dependency, Schema, incompatibilities, inline_avro_references, lenient_incompatibilities};
pub use verdict::readable_faults;
