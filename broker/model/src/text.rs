//! Escaping of text that comes from clients, before a terminal or a log shows it.
//!
//! A group id or a config value may contain any character. Printed raw, a newline forges a log line and an
//! ANSI escape sequence controls the operator's terminal.

use std::borrow::Cow;

/// Whether `c` must not be printed raw: a control character, a line or paragraph separator, or an invisible
/// character that hides or reorders the text around it.
pub fn needs_escape(c: char) -> bool {
    c.is_control()
        || matches!(
            c,
            '\u{61c}'
                | '\u{200b}'
                | '\u{200e}'..='\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{2069}'
                | '\u{feff}'
        )
}

/// `text` as one printable line, with `\n`, `\r`, `\t` and `\u{1b}` in place of the characters that
/// [`needs_escape`] names. Backslashes stay as they are, so escaping twice changes nothing.
pub fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains(needs_escape) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if needs_escape(c) {
            escaped.extend(c.escape_default());
        } else {
            escaped.push(c);
        }
    }
    Cow::Owned(escaped)
}

/// Whether `name` starts or ends with white space or an invisible character, as a pasted name often does.
pub fn is_padded(name: &str) -> bool {
    name.trim_matches(|c: char| c.is_whitespace() || needs_escape(c)) != name
}

/// `name`, in quotes if it [is padded](is_padded).
pub fn show_padding(name: &str) -> Cow<'_, str> {
    if is_padded(name) { format!("\"{name}\"").into() } else { name.into() }
}

#[cfg(test)]
#[path = "text_test.rs"]
mod tests;
