//! Writes one record as one line of JSON.

use super::syntax::quote;
use crate::content::Content;
use crate::error::WriteError;
use crate::options::Metadata;
use crate::writer::Exported;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::text::needs_escape;

/// The record's JSON, without a line end. It contains no character that a terminal would act on.
pub(crate) fn record(record: &Exported<'_>, metadata: Metadata) -> Result<String, WriteError> {
    let value = Content::value(record)?;
    if metadata == Metadata::default() {
        return Ok(printable(json(value)));
    }
    let mut line = String::from("{");
    let mut member = |name: &str, json: &str| line.extend(["\"", name, "\":", json, ","]);
    for (is_wanted, name, number) in [
        (metadata.partition, "partition", i64::from(record.partition)),
        (metadata.offset, "offset", record.offset),
        (metadata.timestamp, "timestamp", record.timestamp),
    ] {
        if is_wanted {
            member(name, &number.to_string());
        }
    }
    if metadata.key {
        member("key", &json(Content::key(record)?));
    }
    if metadata.headers {
        member("headers", &headers(record));
    }
    match value {
        Content::Text(_) => member("encoding", "\"text\""),
        Content::Binary(_) => member("encoding", "\"base64\""),
        Content::Null | Content::Json(_) => {}
    }
    line.extend(["\"value\":", &json(value), "}"]);
    Ok(printable(line))
}

/// The record's headers as an array, because their keys may repeat.
pub(crate) fn headers(record: &Exported<'_>) -> String {
    let header = |(key, value): &(&str, Option<&[u8]>)| {
        format!("{{\"key\":{},\"value\":{}}}", quote(key), json(Content::raw(*value)))
    };
    format!("[{}]", record.headers.iter().map(header).collect::<Vec<_>>().join(","))
}

fn json(content: Content<'_>) -> String {
    match content {
        Content::Null => "null".to_owned(),
        Content::Json(json) => json,
        Content::Text(text) => quote(text),
        Content::Binary(bytes) => format!("{{\"base64\":\"{}\"}}", STANDARD.encode(bytes)),
    }
}

/// Escapes the control and invisible characters that JSON allows in strings. All are below U+10000.
fn printable(json: String) -> String {
    // Without an early exit, the compiler vectorizes this loop.
    let is_plain = json.bytes().fold(true, |is_plain, byte| is_plain & matches!(byte, b' '..=b'~'));
    if is_plain || !json.contains(needs_escape) {
        return json;
    }
    let mut escaped = String::with_capacity(json.len() + 8);
    for c in json.chars() {
        match needs_escape(c) {
            true => escaped.push_str(&format!("\\u{:04x}", u32::from(c))),
            false => escaped.push(c),
        }
    }
    escaped
}
