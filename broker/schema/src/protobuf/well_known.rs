//! The types of `google/protobuf` that have a JSON form of their own.
//!
//! `DynamicMessage` turns a `DoubleValue` that is NaN or infinite into null, and rejects an empty `Any`.

use prost::Message;
use prost_reflect::prost_types::{Duration, FieldMask, Timestamp};
use prost_reflect::{Kind, MessageDescriptor};

use super::built_in::STANDARD_DIRECTORY;
use super::names::camel_case;
use crate::error::shorten;
use crate::{DataError, FieldType};

/// The seconds of the years 1 to 9999.
const TIMESTAMP_SECONDS: std::ops::RangeInclusive<i64> = -62_135_596_800..=253_402_300_799;

/// 10,000 years.
const MAX_DURATION_SECONDS: u64 = 315_576_000_000;

const NANOS_PER_SECOND: u32 = 1_000_000_000;

/// The JSON form of a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// An object of its fields, as for every message of a user.
    Object,
    /// The value of its only field: the wrappers, `Struct` and `ListValue`.
    OnlyField,
    /// Any JSON value.
    Value,
    /// The packed message, with its type under `@type`.
    Any,
    Text(Text),
}

/// The types that are written as a string.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Text {
    Timestamp,
    Duration,
    FieldMask,
}

pub(super) fn form(message: &MessageDescriptor) -> Form {
    // A user's file can declare a type with one of these names and other fields.
    let Some(name) = message.full_name().strip_prefix("google.protobuf.") else { return Form::Object };
    match (message.parent_file().name().strip_prefix(STANDARD_DIRECTORY), name) {
        (Some("wrappers.proto"), _) | (Some("struct.proto"), "Struct" | "ListValue") => Form::OnlyField,
        (Some("struct.proto"), "Value") => Form::Value,
        (Some("any.proto"), _) => Form::Any,
        (Some("timestamp.proto"), _) => Form::Text(Text::Timestamp),
        (Some("duration.proto"), _) => Form::Text(Text::Duration),
        (Some("field_mask.proto"), _) => Form::Text(Text::FieldMask),
        _ => Form::Object,
    }
}

/// Whether JSON's null is a value of this type, and does not mean that the field is absent.
pub(super) fn holds_null(kind: &Kind) -> bool {
    match kind {
        Kind::Message(message) => form(message) == Form::Value,
        Kind::Enum(declared) => declared.full_name() == "google.protobuf.NullValue",
        _ => false,
    }
}

/// The JSON that one value of this type takes.
pub(super) fn field_type(kind: &Kind) -> FieldType {
    match kind {
        Kind::Bool => FieldType::Boolean,
        Kind::Double | Kind::Float => FieldType::Number,
        Kind::String | Kind::Bytes | Kind::Enum(_) => FieldType::Text,
        Kind::Message(message) => match (form(message), message.get_field_by_name("value")) {
            (Form::OnlyField, Some(wrapped)) => field_type(&wrapped.kind()),
            (Form::Text(_), _) => FieldType::Text,
            (Form::Value, _) => FieldType::Any,
            _ => FieldType::Nested,
        },
        _ => FieldType::Integer,
    }
}

/// The message that an `Any` with this type URL holds.
pub(super) fn packed_type(any: &MessageDescriptor, url: &str) -> Result<MessageDescriptor, DataError> {
    let found = url.rsplit_once('/').and_then(|(_, name)| any.parent_pool().get_message_by_name(name));
    found.ok_or_else(|| DataError::new(format!("the schema has no message for the type {:?}", shorten(url))))
}

impl Text {
    /// The text of an encoded message.
    pub(super) fn format(self, bytes: &[u8]) -> Result<String, DataError> {
        let text = match self {
            Text::Timestamp => {
                Timestamp::decode(bytes).ok().filter(is_timestamp).map(|time| time.to_string())
            }
            Text::Duration => Duration::decode(bytes).ok().filter(is_duration).map(|span| span.to_string()),
            Text::FieldMask => FieldMask::decode(bytes).ok().map(|mask| camel_case(&mask.paths.join(","))),
        };
        text.ok_or_else(|| DataError::new(format!("the value is not {}", self.description())))
    }

    /// The encoded message of a text.
    pub(super) fn parse(self, text: &str) -> Result<Vec<u8>, DataError> {
        let bytes = match self {
            _ if !text.is_ascii() => None,
            // RFC 3339 has years of four digits. prost accepts longer ones, which can overflow.
            Text::Timestamp if text.find('-') != Some(4) || text.starts_with('+') => None,
            Text::Timestamp => text.parse().ok().filter(is_timestamp).map(|time| time.encode_to_vec()),
            Text::Duration => text.parse().ok().filter(is_duration).map(|span| span.encode_to_vec()),
            Text::FieldMask => {
                let paths = text.split(',').filter(|path| !path.is_empty()).map(snake_case).collect();
                Some(FieldMask { paths }.encode_to_vec())
            }
        };
        bytes.ok_or_else(|| DataError::new(format!("{:?} is not {}", shorten(text), self.description())))
    }

    pub(super) fn description(self) -> &'static str {
        match self {
            Text::Timestamp => "a timestamp in the years 1 to 9999, such as \"2024-05-17T09:30:00Z\"",
            Text::Duration => "a duration of at most 10,000 years, such as \"1.5s\"",
            Text::FieldMask => "a field mask, such as \"name,address.zipCode\"",
        }
    }
}

fn is_timestamp(time: &Timestamp) -> bool {
    TIMESTAMP_SECONDS.contains(&time.seconds) && (0..NANOS_PER_SECOND as i32).contains(&time.nanos)
}

fn is_duration(span: &Duration) -> bool {
    span.seconds.unsigned_abs() <= MAX_DURATION_SECONDS
        && span.nanos.unsigned_abs() < NANOS_PER_SECOND
        && span.seconds.signum() * i64::from(span.nanos.signum()) >= 0
}

fn snake_case(path: &str) -> String {
    let letters =
        path.chars().flat_map(|c| [c.is_ascii_uppercase().then_some('_'), Some(c.to_ascii_lowercase())]);
    letters.flatten().collect()
}
