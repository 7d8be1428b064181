//! Reads a record from a line by a format string.
//!
//! A field ends at the first occurrence of the text that follows its placeholder. The last field takes the
//! rest of the line, so only that one may contain its separator.

use super::{Encoding, FormatString, Part};
use crate::times;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::producer::Record;

/// A format string that describes one line, and in which text separates the placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinePattern(Vec<Part>);

impl LinePattern {
    /// Parses a format string. A final `\n` is optional.
    pub fn parse(text: &str) -> Result<LinePattern, String> {
        let FormatString(mut parts) = FormatString::parse(text)?;
        if let Some(Part::Literal(last)) = parts.last_mut() {
            last.pop_if(|byte| *byte == b'\n');
        }
        parts.retain(|part| *part != Part::Literal(Vec::new()));
        let is_field = |part: &Part| !matches!(part, Part::Literal(_));
        if !parts.iter().any(|part| matches!(part, Part::Key(_) | Part::Value(_))) {
            return Err("the format string needs a key (%k) or a value (%s)".to_owned());
        }
        if parts.windows(2).any(|pair| pair.iter().all(is_field)) {
            return Err("put a separator between two placeholders".to_owned());
        }
        let reason = |part: &Part| match part {
            Part::Literal(bytes) if bytes.contains(&b'\n') => Some("a record must be on one line"),
            Part::KeyLength | Part::ValueLength | Part::BinaryValueLength => {
                Some("lengths apply only to consume: read binary data with %s{hex} or %s{base64}")
            }
            Part::Key(Encoding::Json) | Part::Value(Encoding::Json) => {
                Some("{json} applies only to consume: convert JSON with --format json")
            }
            _ => None,
        };
        match parts.iter().find_map(reason) {
            Some(why) => Err(why.to_owned()),
            None => Ok(LinePattern(parts)),
        }
    }

    /// Sets the fields of `record` that the line has. The topic and the offset are skipped.
    pub fn read(&self, line: &Bytes, null_marker: Option<&str>, record: &mut Record) -> Result<(), String> {
        let mut rest = line.clone();
        let missing =
            |text: &[u8]| format!("the line lacks \"{}\" of the format string", text.escape_ascii());
        for (index, part) in self.0.iter().enumerate() {
            let length = match (part, &self.0[index + 1..]) {
                (Part::Literal(text), _) => {
                    rest.starts_with(text).then_some(text.len()).ok_or_else(|| missing(text))?
                }
                (_, [Part::Literal(end)]) => rest.strip_suffix(&end[..]).ok_or_else(|| missing(end))?.len(),
                (_, [Part::Literal(next), ..]) => {
                    rest.windows(next.len()).position(|window| window == next).ok_or_else(|| missing(next))?
                }
                _ => rest.len(),
            };
            set_field(part, rest.split_to(length), null_marker, record)?;
        }
        Ok(())
    }
}

fn set_field(
    part: &Part,
    field: Bytes,
    null_marker: Option<&str>,
    record: &mut Record,
) -> Result<(), String> {
    let nullable = |bytes: Bytes| Some(bytes).filter(|bytes| null_marker.is_none_or(|null| bytes != null));
    let text = || str::from_utf8(field.trim_ascii()).ok();
    let decoded = |encoding, name: &str| {
        let Some(bytes) = nullable(field.clone()) else { return Ok(None) };
        let (decoded, expected) = match encoding {
            Encoding::Hex => (from_hex(bytes.trim_ascii()), "hexadecimal"),
            Encoding::Base64 => (STANDARD.decode(bytes.trim_ascii()).ok(), "base64"),
            Encoding::Raw | Encoding::Json => return Ok(Some(bytes)),
        };
        decoded.map(|bytes| Some(bytes.into())).ok_or_else(|| format!("the {name} is not {expected}"))
    };
    match part {
        Part::Key(encoding) => record.key = decoded(*encoding, "key")?,
        Part::Value(encoding) => record.value = decoded(*encoding, "value")?,
        Part::Partition => {
            let partition = text().and_then(|text| text.parse().ok()).filter(|index| *index >= 0);
            record.partition = Some(partition.ok_or("the partition is not a number from 0 on")?);
        }
        Part::Timestamp { .. } => {
            let why = "the timestamp is neither milliseconds since the epoch nor like 2025-01-31T12:00:00Z";
            record.timestamp_ms = Some(text().and_then(times::absolute).ok_or(why)?);
        }
        Part::Headers => {
            for header in field.split(|byte| *byte == b',').filter(|header| !header.is_empty()) {
                let at = header.iter().position(|byte| *byte == b'=').ok_or("a header is not NAME=VALUE")?;
                let name = str::from_utf8(&header[..at]).map_err(|_| "a header's name is not UTF-8")?;
                record.headers.push((name.to_owned(), nullable(field.slice_ref(&header[at + 1..]))));
            }
        }
        Part::Header(name) => record.headers.push((name.clone(), nullable(field))),
        Part::Literal(_) | Part::Topic | Part::Offset => {}
        Part::KeyLength | Part::ValueLength | Part::BinaryValueLength => {
            unreachable!("`parse` rejects these")
        }
    }
    Ok(())
}

fn from_hex(digits: &[u8]) -> Option<Vec<u8>> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16);
    digits.chunks(2).map(|pair| Some((digit(&pair[0])? << 4 | digit(pair.get(1)?)?) as u8)).collect()
}
