//! A record as a page shows it: each part decoded by its schema, or else as JSON, text or hex.

use super::decode::{Schemas, Side, bytes_of};
use super::search::{Hit, Outcome};
use crate::json_text;
use crate::prelude::*;
use crate::schemas::format_name;
use schema::wire::SchemaKey;
use std::fmt::Write;

/// The size of the one line that a table shows of a key or value.
const PREVIEW_BYTES: usize = 200;
const HEX_LINE_BYTES: usize = 16;

/// How much of a record a page shows.
#[derive(Clone, Copy)]
pub(super) struct Extent {
    /// The size of the text of the key, and of the value.
    pub text_bytes: usize,
    /// The size up to which they can be copied.
    pub copied_bytes: usize,
    pub headers: usize,
    pub header_bytes: usize,
}

impl Extent {
    pub const ROW: Extent =
        Extent { text_bytes: 4 << 10, copied_bytes: 0, headers: 20, header_bytes: PREVIEW_BYTES };
    pub const PAGE: Extent =
        Extent { text_bytes: 1 << 20, copied_bytes: 1 << 20, headers: 500, header_bytes: 2 << 10 };
}

pub(super) struct ShownRecord {
    pub partition: i32,
    pub offset: i64,
    pub timestamp: Option<i64>,
    /// The text and the color of a badge for the record's transaction.
    pub transaction: Option<(&'static str, &'static str)>,
    pub key: Option<Content>,
    pub value: Option<Content>,
    pub headers: Vec<(String, Option<String>)>,
    pub headers_omitted: usize,
    pub url: String,
}

/// A key or value that is not null.
#[derive(Debug, Default)]
pub(super) struct Content {
    /// Such as `Avro` or `Text`.
    pub encoding: &'static str,
    pub bytes: usize,
    pub schema_id: Option<i32>,
    pub preview: String,
    pub text: String,
    pub is_truncated: bool,
    /// The text for the clipboard, without added white space or escapes. Only whole text has one.
    pub exact: Option<String>,
    /// Why the bytes do not match the schema that they name.
    pub problem: Option<String>,
}

impl ShownRecord {
    /// `schemas` should have the schemas that the record names.
    pub fn new(
        topic: &str,
        Hit { partition, record, outcome }: &Hit,
        schemas: &Schemas,
        extent: Extent,
    ) -> ShownRecord {
        let content = |side| {
            let bytes = bytes_of(record, side)?;
            let Ok(Some(decoded)) = schemas.decode(record, side) else {
                let exact = str::from_utf8(bytes).ok().filter(|_| bytes.len() <= extent.copied_bytes);
                let exact = exact.map(str::to_owned);
                return Some(Content { exact, ..Content::without_schema(bytes, extent.text_bytes) });
            };
            let schema_id = if let SchemaKey::Id(id) = decoded.key { Some(id) } else { None };
            Some(match decoded.json {
                Ok(json) => {
                    let encoding = format_name(decoded.schema.format());
                    Content {
                        encoding,
                        bytes: bytes.len(),
                        schema_id,
                        exact: (json.len() <= extent.copied_bytes).then(|| json.clone()),
                        ..Content::json(&json, extent.text_bytes)
                    }
                }
                Err(why) => Content {
                    problem: Some(format!("The bytes do not match the schema with {}: {why}", decoded.key)),
                    ..Content::without_schema(bytes, extent.text_bytes)
                },
            })
        };
        let line = |bytes: &[u8]| one_line(bytes, extent.header_bytes);
        let headers = record.headers.iter().take(extent.headers);
        ShownRecord {
            partition: *partition,
            offset: record.offset.0,
            timestamp: Some(record.timestamp.0).filter(|ms| *ms >= 0),
            transaction: match outcome {
                Outcome::Committed => None,
                Outcome::Aborted => Some(("Aborted", "bad")),
                Outcome::Unstable => Some(("Not stable", "warn")),
            },
            key: content(Side::Key),
            value: content(Side::Value),
            headers: headers.map(|header| (line(&header.key), header.value.as_deref().map(line))).collect(),
            headers_omitted: record.headers.len().saturating_sub(extent.headers),
            url: record_url(topic, *partition, record.offset.0),
        }
    }
}

pub(super) fn record_url(topic: &str, partition: i32, offset: i64) -> String {
    format!("{}/record?partition={partition}&offset={offset}", url::topic(topic))
}

impl Content {
    fn without_schema(bytes: &[u8], bytes_max: usize) -> Content {
        let content = match as_text(bytes) {
            Some(text) if text.trim_start().starts_with(['{', '[']) && json_text::check(text).is_ok() => {
                Content::json(text, bytes_max)
            }
            Some(text) => Content::limited("Text", text, bytes_max),
            None => Content::limited("Binary", &hex_dump(bytes, bytes_max + 1), bytes_max),
        };
        Content { bytes: bytes.len(), preview: one_line(bytes, PREVIEW_BYTES), ..content }
    }

    fn json(json: &str, bytes_max: usize) -> Content {
        let content = Content::limited("JSON", &json_text::indent(json, bytes_max + 1), bytes_max);
        Content { preview: shorten(json, PREVIEW_BYTES), ..content }
    }

    fn limited(encoding: &'static str, text: &str, bytes_max: usize) -> Content {
        Content {
            encoding,
            text: shorten(text, bytes_max),
            is_truncated: text.len() > bytes_max,
            ..Content::default()
        }
    }
}

/// UTF-8 without control characters, other than white space and the escape of terminal colors.
fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |byte: &u8| *byte < b' ' && !b"\t\n\r\x1b".contains(byte);
    str::from_utf8(bytes).ok().filter(|_| !bytes.iter().any(is_binary))
}

fn shorten(text: &str, bytes_max: usize) -> String {
    match text.len() > bytes_max {
        true => format!("{}…", &text[..text.floor_char_boundary(bytes_max)]),
        false => text.to_owned(),
    }
}

fn one_line(bytes: &[u8], bytes_max: usize) -> String {
    let Some(text) = as_text(bytes) else {
        let hex: Vec<String> = bytes.iter().take(bytes_max).map(|byte| format!("{byte:02x}")).collect();
        return shorten(&hex.join(" "), bytes_max);
    };
    shorten(text, bytes_max)
}

/// The position, the bytes and their ASCII characters, as `hexdump -C` shows them.
fn hex_dump(bytes: &[u8], bytes_max: usize) -> String {
    let mut out = String::new();
    for (index, line) in bytes.chunks(HEX_LINE_BYTES).enumerate() {
        if out.len() >= bytes_max {
            break;
        }
        let hex: String = line.iter().map(|byte| format!("{byte:02x} ")).collect();
        let character = |byte: &u8| if (b' '..=b'~').contains(byte) { char::from(*byte) } else { '.' };
        let ascii: String = line.iter().map(character).collect();
        // Writing to a string cannot fail.
        let _ = writeln!(out, "{:08x}  {hex:48} {ascii}", index * HEX_LINE_BYTES);
    }
    out
}

#[cfg(test)]
#[path = "content_test.rs"]
mod tests;
