//! Escapes the values in templates. `askama.toml` makes [`Visible`] the default.

use askama::filters::{Escaper, Html};
use std::fmt::{self, Write};

/// Escapes HTML, and writes the characters that could hide or reorder text as `\u{202e}`.
#[derive(Clone, Copy)]
pub(crate) struct Visible;

impl Escaper for Visible {
    fn write_escaped_str<W: Write>(&self, mut out: W, text: &str) -> fmt::Result {
        let mut start = 0;
        for (at, hidden) in text.char_indices().filter(|(_, character)| is_hidden(*character)) {
            Html.write_escaped_str(&mut out, &text[start..at])?;
            write!(out, "{}", hidden.escape_unicode())?;
            start = at + hidden.len_utf8();
        }
        Html.write_escaped_str(out, &text[start..])
    }
}

/// Control characters except newline and tab, bidirectional controls, and characters without a width. The
/// joiners U+200C and U+200D stay, because emoji and several scripts need them.
fn is_hidden(character: char) -> bool {
    match character {
        '\n' | '\t' => false,
        '\u{ad}' | '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}' => true,
        '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' => true,
        other => other.is_control(),
    }
}

#[cfg(test)]
#[path = "escape_test.rs"]
mod tests;
