//! The text format of Java's `Properties`, as far as `meta.properties` needs it.

use model::config::properties::parse_lenient;
use std::collections::BTreeMap;

/// Writes one `key=value` line per entry, in the given order, with the escapes that Java's loader needs.
pub(crate) fn encode(entries: &[(&str, String)]) -> String {
    let mut text = String::new();
    for (key, value) in entries {
        escape(key, true, &mut text);
        text.push('=');
        escape(value, false, &mut text);
        text.push('\n');
    }
    text
}

fn escape(text: &str, key: bool, out: &mut String) {
    for (index, c) in text.chars().enumerate() {
        match c {
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\u{c}' => out.push_str("\\f"),
            '\\' | '=' | ':' | '#' | '!' => out.extend(['\\', c]),
            ' ' if key || index == 0 => out.push_str("\\ "),
            _ => out.push(c),
        }
    }
}

/// Reads the entries. As in Java, the last value of a repeated key takes precedence. Every input is valid.
pub(crate) fn decode(text: &str) -> BTreeMap<String, String> {
    parse_lenient(text).into_iter().collect()
}

#[cfg(test)]
#[path = "properties_test.rs"]
mod tests;
