//! Confluent's embedded formats: how a key or a value is written inside a JSON request or response.

use super::schemas::{SchemaCache, Side, WriterSchema};
use super::{error, json, media};
use crate::error::ApiError;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use bytes::Bytes;
use client::consumer::Consumed;
use schema::JsonForm;
use serde::de::IgnoredAny;

/// Maximum size of the JSON text of one key or value that is converted. Conversion builds a tree, which takes
/// many times that memory, and does not yield.
pub(super) const CONVERTED_TEXT_BYTES_MAX: usize = 1 << 20;

const ANY_PADDING: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Embedded {
    /// A string in base64.
    Binary,
    Json,
    /// A string that is stored as UTF-8. Only v3 has it.
    String,
    Schema(schema::Format),
}

/// Each format with its name and its media type in v2.
const FORMATS: [(Embedded, &str, &str); 6] = [
    (Embedded::Binary, "BINARY", media::V2_BINARY),
    (Embedded::Json, "JSON", media::V2_JSON),
    (Embedded::Schema(schema::Format::Avro), "AVRO", media::V2_AVRO),
    (Embedded::Schema(schema::Format::Protobuf), "PROTOBUF", media::V2_PROTOBUF),
    (Embedded::Schema(schema::Format::Json), "JSONSCHEMA", media::V2_JSON_SCHEMA),
    (Embedded::String, "STRING", media::V2),
];

impl Embedded {
    pub fn from_name(name: &str) -> Option<Embedded> {
        FORMATS.iter().find(|entry| entry.1.eq_ignore_ascii_case(name)).map(|entry| entry.0)
    }

    /// The format of a v2 media type. The type that names no format means binary.
    pub fn from_media_type(media_type: &str) -> Option<Embedded> {
        let media_type = if media_type == media::V2 { media::V2_BINARY } else { media_type };
        FORMATS.iter().find(|entry| entry.2 == media_type).map(|entry| entry.0)
    }

    pub fn name(self) -> &'static str {
        self.entry().1
    }

    pub fn media_type(self) -> &'static str {
        self.entry().2
    }

    fn entry(self) -> &'static (Embedded, &'static str, &'static str) {
        FORMATS.iter().find(|entry| entry.0 == self).expect("the table has every format")
    }

    /// Converts `raw`, a JSON value inside `body`, to the bytes of a key or value.
    pub fn encode(
        self,
        body: &Bytes,
        raw: &str,
        side: Side,
        writer: Option<&WriterSchema>,
    ) -> Result<Bytes, ApiError> {
        let is_not = |what| error::bad_request(format!("data={} is not a {what}.", error::excerpt(raw)));
        let text = |what| serde_json::from_str::<String>(raw).map_err(|_| is_not(what));
        match (self, writer) {
            (Embedded::Binary, _) => {
                decode_base64(&text("base64 string")?).ok_or_else(|| is_not("valid base64 string"))
            }
            (Embedded::String, _) => text("string").map(Bytes::from),
            (Embedded::Json, _) => Ok(match json::compact(raw) {
                std::borrow::Cow::Borrowed(raw) => body.slice_ref(raw.as_bytes()),
                std::borrow::Cow::Owned(compact) => compact.into(),
            }),
            (Embedded::Schema(_), None) => {
                let (code, side) = (if side == Side::Key { 42201 } else { 42202 }, side.name());
                Err(ApiError::coded(
                    code,
                    format!("Request includes {side}s but does not include {side} schema"),
                ))
            }
            (Embedded::Schema(_), Some(writer)) => {
                if raw.len() > CONVERTED_TEXT_BYTES_MAX {
                    return Err(error::too_large(CONVERTED_TEXT_BYTES_MAX, "bytes in a value with a schema"));
                }
                let value = serde_json::from_str(raw).map_err(error::bad_request)?;
                let payload = writer.schema.encode(&value, JsonForm::Standard).map_err(error::bad_request)?;
                Ok(schema::wire::frame(writer.id, &payload).into())
            }
        }
    }

    /// The JSON text of a record's key or value.
    pub async fn decode(
        self,
        record: &Consumed,
        side: Side,
        schemas: &mut SchemaCache,
    ) -> Result<String, ApiError> {
        let Some(bytes) = side.of(record) else { return Ok("null".to_owned()) };
        let undecodable = |cause: &dyn std::fmt::Display| {
            let Consumed { topic, partition, offset, .. } = record;
            let at = format!("{} for partition {topic}-{partition} at offset {offset}", side.name());
            ApiError::coded(
                40801,
                format!("Error deserializing {at}: {cause}. Seek past the record to continue."),
            )
        };
        let text = || str::from_utf8(bytes).map_err(|cause| undecodable(&cause));
        match self {
            Embedded::Binary => Ok(format!("\"{}\"", STANDARD.encode(bytes))),
            Embedded::String => text().map(json::quoted),
            Embedded::Json => {
                let text = text()?;
                serde_json::from_str::<IgnoredAny>(text).map_err(|cause| undecodable(&cause))?;
                Ok(text.to_owned())
            }
            Embedded::Schema(format) => match schemas.unframe(record, side).await? {
                Some(framed) if framed.schema.format() == format => framed
                    .schema
                    .decode(&framed.payload, JsonForm::Standard)
                    .map_err(|cause| undecodable(&cause)),
                Some(framed) => {
                    Err(undecodable(&format!("its schema is of type {}", framed.schema.format())))
                }
                None => Err(undecodable(&"it does not begin with the id of a registered schema")),
            },
        }
    }
}

pub(super) fn decode_base64(text: &str) -> Option<Bytes> {
    ANY_PADDING.decode(text).ok().map(Bytes::from)
}
