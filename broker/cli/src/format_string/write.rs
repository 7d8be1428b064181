//! Prints a record by a format string.

use super::{Encoding, FormatString, Part};
use crate::output::escape_document;
use crate::times;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::consumer::Consumed;

/// How the bytes of a record are printed.
#[derive(Clone, Copy, Debug, Default)]
pub struct Style<'a> {
    /// The text for null. Without it, null is empty, and `NULL` in `%h`, as in kcat.
    pub null_marker: Option<&'a str>,
    /// Escape control characters, for a terminal.
    pub escapes: bool,
}

/// A record's key and value as JSON, if the format string needs them.
#[derive(Debug, Default)]
pub struct Decoded {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
}

impl Style<'_> {
    /// Appends a key, a value or a part of a header.
    pub fn write(self, bytes: Option<&[u8]>, out: &mut Vec<u8>) {
        match bytes {
            None => out.extend(self.null_marker.unwrap_or_default().as_bytes()),
            Some(bytes) if self.escapes => {
                out.extend(escape_document(&String::from_utf8_lossy(bytes)).as_bytes());
            }
            Some(bytes) => out.extend(bytes),
        }
    }

    /// Appends the headers, separated by commas, with `separator` between a name and its value.
    pub fn write_headers(self, record: &Consumed, separator: u8, out: &mut Vec<u8>) {
        let style = Style { null_marker: self.null_marker.or(Some("NULL")), ..self };
        for (index, (name, value)) in record.headers.iter().enumerate() {
            out.extend((index > 0).then_some(b','));
            style.write(Some(name), out);
            out.push(separator);
            style.write(value.as_deref(), out);
        }
    }

    fn write_encoded(self, bytes: Option<&[u8]>, encoding: Encoding, json: &[u8], out: &mut Vec<u8>) {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let hex = |byte: &u8| [DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]];
        match (encoding, bytes) {
            (Encoding::Json, _) => out.extend(json),
            (Encoding::Hex, Some(bytes)) => out.extend(bytes.iter().flat_map(hex)),
            (Encoding::Base64, Some(bytes)) => out.extend(STANDARD.encode(bytes).as_bytes()),
            (Encoding::Raw, _) | (_, None) => self.write(bytes, out),
        }
    }
}

impl FormatString {
    /// Appends the record's text.
    pub fn write(&self, record: &Consumed, decoded: &Decoded, style: Style<'_>, out: &mut Vec<u8>) {
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        let length = |bytes: Option<&[u8]>| bytes.map_or(-1, |bytes| bytes.len() as i32);
        for part in &self.0 {
            match part {
                Part::Literal(bytes) => out.extend(bytes),
                Part::Topic => style.write(Some(record.topic.as_bytes()), out),
                Part::Partition => out.extend(record.partition.to_string().as_bytes()),
                Part::Offset => out.extend(record.offset.to_string().as_bytes()),
                Part::Timestamp { iso: false } => out.extend(record.timestamp_ms.to_string().as_bytes()),
                Part::Timestamp { iso: true } => out.extend(times::format(record.timestamp_ms).as_bytes()),
                Part::Key(encoding) => style.write_encoded(key, *encoding, &decoded.key, out),
                Part::Value(encoding) => style.write_encoded(value, *encoding, &decoded.value, out),
                Part::KeyLength => out.extend(length(key).to_string().as_bytes()),
                Part::ValueLength => out.extend(length(value).to_string().as_bytes()),
                Part::BinaryValueLength => out.extend(length(value).to_be_bytes()),
                Part::Headers => style.write_headers(record, b'=', out),
                Part::Header(wanted) => {
                    let header = record.headers.iter().rfind(|(name, _)| name == wanted.as_bytes());
                    style.write(header.and_then(|(_, value)| value.as_deref()), out);
                }
            }
        }
    }
}
