//! The schema formats, and the two ways to write a value as JSON.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A schema language. It is written as Confluent's `schemaType`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Format {
    /// Apache Avro, which a request without `schemaType` means.
    #[default]
    Avro,
    /// JSON Schema.
    Json,
    /// Protocol Buffers.
    Protobuf,
}

impl Format {
    /// All formats.
    pub const ALL: [Format; 3] = [Format::Avro, Format::Json, Format::Protobuf];

    /// `AVRO`, `JSON` or `PROTOBUF`.
    pub fn name(self) -> &'static str {
        match self {
            Format::Avro => "AVRO",
            Format::Json => "JSON",
            Format::Protobuf => "PROTOBUF",
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A text that names no [`Format`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown schema type {0:?}: expected AVRO, JSON or PROTOBUF")]
pub struct UnknownFormat(pub String);

impl FromStr for Format {
    type Err = UnknownFormat;

    /// Ignores case.
    fn from_str(text: &str) -> Result<Format, UnknownFormat> {
        let found = Format::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(text));
        found.ok_or_else(|| UnknownFormat(crate::error::shorten(text)))
    }
}

/// How a value is written as JSON. The two forms are the same for JSON Schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JsonForm {
    /// The format's own JSON encoding, which Confluent's REST proxy uses. Avro wraps a union's value in an
    /// object that names the branch, and writes bytes as one character each.
    Standard,
    /// JSON as people write it: unions without wrappers, bytes as base64, and dates, times and decimals as
    /// text.
    Plain,
}
