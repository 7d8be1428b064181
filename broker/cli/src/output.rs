//! Escapes output that may quote a client or a broker: every message on standard error, and documents on a
//! terminal.

use model::text::{escape, needs_escape};

/// Like `eprintln!`, but prints exactly one line, with control characters escaped.
macro_rules! eprintln_escaped {
    ($($argument:tt)*) => {
        eprintln!("{}", model::text::escape(&format!($($argument)*)))
    };
}

pub(crate) use eprintln_escaped;

/// `text` with its lines and tabs, and with all other control characters escaped.
pub fn escape_document(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match needs_escape(c) && !matches!(c, '\n' | '\t') {
            true => escaped.push_str(&escape(c.encode_utf8(&mut [0; 4]))),
            false => escaped.push(c),
        }
    }
    escaped
}
