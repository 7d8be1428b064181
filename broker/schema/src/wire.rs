//! How a record names its schema, as Confluent's serializers write it.
//!
//! A key or value starts with the byte 0 and the schema's id. Alternatively a record header holds the byte
//! 1 and the schema's GUID, and the key or value has no prefix. Protobuf's message indexes follow the id or
//! the GUID, and [`Schema`](crate::Schema) treats them as the start of the payload.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

/// The header that names the schema of a record's key.
pub const KEY_SCHEMA_HEADER: &str = "__key_schema_id";

/// The header that names the schema of a record's value.
pub const VALUE_SCHEMA_HEADER: &str = "__value_schema_id";

/// The length of the magic byte and the id.
pub(crate) const PREFIX_BYTES: usize = 5;

const MAGIC_ID: u8 = 0;
const MAGIC_GUID: u8 = 1;

/// A schema's identifier that is the same in every registry. It is written as a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Guid(pub [u8; 16]);

/// The schema that a record names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SchemaKey {
    /// The id in this cluster's registry.
    Id(i32),
    /// The GUID.
    Guid(Guid),
}

/// Why bytes or a text do not name a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The bytes end before the id or the GUID does.
    #[error("{0} bytes are too few for a magic byte and a schema id")]
    TooShort(usize),
    /// The first byte is neither 0 nor 1.
    #[error("unknown magic byte {0}: the data was not written by a schema registry serializer")]
    UnknownMagic(u8),
    /// A text is not a UUID.
    #[error("a schema GUID has the form 01234567-89ab-cdef-0123-456789abcdef")]
    InvalidGuid,
}

/// Splits a key, a value or a header's value into the schema that it names and the remaining bytes.
pub fn split(bytes: &[u8]) -> Result<(SchemaKey, &[u8]), WireError> {
    let parts = match bytes.split_first() {
        None => None,
        Some((&MAGIC_ID, rest)) => {
            rest.split_first_chunk().map(|(id, rest)| (SchemaKey::Id(i32::from_be_bytes(*id)), rest))
        }
        Some((&MAGIC_GUID, rest)) => {
            rest.split_first_chunk().map(|(guid, rest)| (SchemaKey::Guid(Guid(*guid)), rest))
        }
        Some((&magic, _)) => return Err(WireError::UnknownMagic(magic)),
    };
    parts.ok_or(WireError::TooShort(bytes.len()))
}

/// The schema and the payload of a key or value. `header` is the value of the record's last
/// [`KEY_SCHEMA_HEADER`] or [`VALUE_SCHEMA_HEADER`], which takes precedence over a prefix. The payload is
/// copied only if the header holds Protobuf's message indexes.
pub fn unframe<'a>(header: Option<&[u8]>, data: &'a [u8]) -> Result<(SchemaKey, Cow<'a, [u8]>), WireError> {
    match header.map(split).transpose()? {
        None => split(data).map(|(key, payload)| (key, Cow::Borrowed(payload))),
        Some((key, [])) => Ok((key, Cow::Borrowed(data))),
        Some((key, indexes)) => Ok((key, Cow::Owned([indexes, data].concat()))),
    }
}

/// The key or value that holds `payload` under the schema `id`.
pub fn frame(id: i32, payload: &[u8]) -> Vec<u8> {
    [&[MAGIC_ID][..], &id.to_be_bytes(), payload].concat()
}

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, byte) in self.0.iter().enumerate() {
            let separator = if matches!(index, 4 | 6 | 8 | 10) { "-" } else { "" };
            write!(f, "{separator}{byte:02x}")?;
        }
        Ok(())
    }
}

impl FromStr for Guid {
    type Err = WireError;

    fn from_str(text: &str) -> Result<Guid, WireError> {
        if !text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) {
            return Err(WireError::InvalidGuid);
        }
        let mut digits = text.chars().filter(|&c| c != '-').map(|c| c.to_digit(16));
        let value = digits.try_fold(0u128, |value, digit| Some(value << 4 | u128::from(digit?)));
        value.map(|value| Guid(value.to_be_bytes())).ok_or(WireError::InvalidGuid)
    }
}

impl fmt::Display for SchemaKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaKey::Id(id) => write!(f, "id {id}"),
            SchemaKey::Guid(guid) => write!(f, "GUID {guid}"),
        }
    }
}

#[cfg(test)]
#[path = "wire_test.rs"]
mod tests;
