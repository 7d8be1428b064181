//! Prints items one per line as they are read: as `type name=value …`, or as the elements of one JSON array.

use crate::commands::admin::report::escape_json;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use std::io::{self, Write};

/// The fields of an item, in the order in which they are printed.
pub type Fields = Vec<(&'static str, Value)>;

pub struct Stream<W> {
    out: W,
    is_json: bool,
    is_empty: bool,
}

impl<W: Write> Stream<W> {
    pub fn new(out: W, is_json: bool) -> Stream<W> {
        Stream { out, is_json, is_empty: true }
    }

    /// Prints an item. In text, `depth` indents it below the item that contains it.
    pub fn item(&mut self, depth: usize, kind: &str, fields: Fields) -> io::Result<()> {
        let is_first = std::mem::take(&mut self.is_empty);
        let mut line = match self.is_json {
            true => format!("{}\n{{\"type\":\"{kind}\"", if is_first { '[' } else { ',' }),
            false => format!("{}{kind}", "  ".repeat(depth)),
        };
        for (name, value) in fields {
            line += &match value {
                value if self.is_json => format!(",\"{name}\":{value}"),
                Value::String(word) if !matches!(name, "key" | "value") && is_word(&word) => {
                    format!(" {name}={word}")
                }
                value => format!(" {name}={value}"),
            };
        }
        line.push(if self.is_json { '}' } else { '\n' });
        self.out.write_all(escape_json(&line).as_bytes())
    }

    pub fn finish(&mut self) -> io::Result<()> {
        if self.is_json {
            self.out.write_all(if self.is_empty { b"[]\n" } else { b"\n]\n" })?;
        }
        self.out.flush()
    }
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:+".contains(&byte))
}

/// A client's bytes as a string if they are UTF-8, and otherwise as `{"base64": …}`.
pub fn bytes_json(bytes: Option<&[u8]>) -> Value {
    match bytes.map(|bytes| (bytes, str::from_utf8(bytes))) {
        None => Value::Null,
        Some((_, Ok(text))) => json!(text),
        Some((bytes, Err(_))) => json!({"base64": STANDARD.encode(bytes)}),
    }
}

#[cfg(test)]
#[path = "stream_test.rs"]
mod tests;
