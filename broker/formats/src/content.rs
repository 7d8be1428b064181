//! Decodes the key or the value of a record for a writer.

use crate::error::WriteError;
use crate::json::syntax;
use crate::writer::{Exported, Field};
use schema::JsonForm;
use schema::wire::{self, KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};

/// What a key or a value holds.
pub(crate) enum Content<'a> {
    Null,
    /// Compact JSON.
    Json(String),
    Text(&'a str),
    Binary(&'a [u8]),
}

impl<'a> Content<'a> {
    /// A key without a schema is never parsed, because its exact bytes select the partition.
    pub(crate) fn key(record: &Exported<'a>) -> Result<Content<'a>, WriteError> {
        Content::decode(record, &record.key, "key", KEY_SCHEMA_HEADER)
    }

    pub(crate) fn value(record: &Exported<'a>) -> Result<Content<'a>, WriteError> {
        Ok(match Content::decode(record, &record.value, "value", VALUE_SCHEMA_HEADER)? {
            // As JSON, the text `null` would be read back as a tombstone.
            Content::Text(text) => match syntax::compact(text) {
                Ok(json) if json != "null" => Content::Json(json),
                _ => Content::Text(text),
            },
            other => other,
        })
    }

    pub(crate) fn raw(bytes: Option<&'a [u8]>) -> Content<'a> {
        let Some(bytes) = bytes else { return Content::Null };
        match str::from_utf8(bytes) {
            Ok(text) if !text.contains('\0') => Content::Text(text),
            _ => Content::Binary(bytes),
        }
    }

    fn decode(
        record: &Exported<'a>,
        field: &Field<'a>,
        part: &'static str,
        header: &str,
    ) -> Result<Content<'a>, WriteError> {
        let (Some(bytes), Some(schema)) = (field.bytes, field.schema) else {
            return Ok(Content::raw(field.bytes));
        };
        let failed = |why: &dyn std::fmt::Display| WriteError::Schema { part, message: why.to_string() };
        let header = record.headers.iter().rfind(|(key, _)| *key == header).and_then(|(_, value)| *value);
        let (_, payload) = wire::unframe(header, bytes).map_err(|error| failed(&error))?;
        let json = schema.decode(&payload, JsonForm::Plain).map_err(|error| failed(&error))?;
        syntax::compact(&json).map(Content::Json).map_err(|(_, cause)| failed(&cause))
    }
}
