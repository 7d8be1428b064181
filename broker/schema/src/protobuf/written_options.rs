//! Prints an option that is not linked with a declaration, in the same layout as those that are.

use std::iter::Peekable;
use std::vec::IntoIter;

use prost_reflect::Value;

use super::descriptor::Node;
use super::guard;
use super::options::{enclosed, float, quoted};
use super::tolerant::LIST_KEY;

/// The name and the value of an `UninterpretedOption`.
pub(super) fn assignment(option: Node<'_>) -> (String, String) {
    let part = |part: Node<'_>| match part.text("name_part") {
        // A default that is not valid is parsed as a custom option.
        name if name == "default" || !part.flag("is_extension") => name.to_owned(),
        // Confluent's libraries look their own options up by this spelling.
        name if name.starts_with(".confluent.") => format!("({})", &name[1..]),
        name => format!("({name})"),
    };
    let name = option.children("name").into_iter().map(part).collect::<Vec<_>>().join(".");
    let scalars =
        ["positive_int_value", "negative_int_value", "double_value", "string_value", "identifier_value"];
    let value = match scalars.into_iter().find_map(|field| option.get(field)) {
        Some(Value::U64(number)) => number.to_string(),
        Some(Value::I64(number)) => number.to_string(),
        Some(Value::F64(number)) => float(&format!("{number:?}")).replace("inf", "1e999"),
        Some(Value::Bytes(bytes)) => literal(bytes),
        Some(Value::String(identifier)) => identifier.clone(),
        _ => aggregate(option.text("aggregate_value")),
    };
    (name, value)
}

fn literal(bytes: &[u8]) -> String {
    str::from_utf8(bytes).map_or_else(|_| format!("\"{}\"", bytes.escape_ascii()), quoted)
}

/// Printed for a value that is not in text format, so that the text cannot be parsed again.
const MALFORMED: &str = "?";

/// protox gives the contents of the braces as tokens with one space between them.
fn aggregate(text: &str) -> String {
    let pieces = guard::tokens(text);
    let mut words: Vec<String> = pieces.split(|piece| *piece == " ").map(<[&str]>::concat).collect();
    words.retain(|word| !word.is_empty());
    words.push("}".to_owned());
    let mut parser = Parser(words.into_iter().peekable());
    let printed = if parser.accept(LIST_KEY) && parser.accept(":") {
        parser.value(0).filter(|_| parser.accept("}"))
    } else {
        parser.message("}", 0)
    };
    printed.filter(|_| parser.0.next().is_none()).unwrap_or_else(|| MALFORMED.to_owned())
}

struct Parser(Peekable<IntoIter<String>>);

impl Parser {
    fn accept(&mut self, token: &str) -> bool {
        self.0.next_if(|next| next == token).is_some()
    }

    fn message(&mut self, close: &str, depth: usize) -> Option<String> {
        let mut entries = Vec::new();
        while !self.accept(close) {
            let key = self.key()?;
            self.accept(":");
            entries.push(format!("{key}: {}", self.value(depth + 1)?));
            let _ = self.accept(",") || self.accept(";");
        }
        Some(enclosed('{', &entries, '}'))
    }

    /// The name of a field, or in brackets that of an extension or the URL of a type.
    fn key(&mut self) -> Option<String> {
        let is_bracketed = self.accept("[");
        let mut key = self.identifier()?;
        while is_bracketed && !self.accept("]") {
            key += &self.0.next_if(|next| next == "." || next == "/")?;
            key += &self.identifier()?;
        }
        Some(if is_bracketed { format!("[{key}]") } else { key })
    }

    fn identifier(&mut self) -> Option<String> {
        self.0.next_if(|next| next.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_'))
    }

    fn value(&mut self, depth: usize) -> Option<String> {
        let token = self.0.next().filter(|_| depth <= guard::MAX_NESTING)?;
        match token.as_str() {
            "{" => self.message("}", depth),
            "<" => self.message(">", depth),
            "[" => {
                let mut items = Vec::new();
                while !self.accept("]") {
                    items.push(self.value(depth + 1)?);
                    self.accept(",");
                }
                Some(enclosed('[', &items, ']'))
            }
            "-" => Some(format!("-{}", self.0.next().filter(|next| is_word(next))?)),
            _ if token.starts_with('"') => {
                let mut bytes = unescape(&token)?;
                while let Some(next) = self.0.next_if(|next| next.starts_with('"')) {
                    bytes.extend(unescape(&next)?);
                }
                Some(literal(&bytes))
            }
            _ => is_word(&token).then_some(token),
        }
    }
}

fn is_word(token: &str) -> bool {
    token.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
}

/// The bytes of a string literal with the escapes of `std::ascii::escape_default`.
fn unescape(literal: &str) -> Option<Vec<u8>> {
    let mut rest = literal.strip_prefix('"')?.strip_suffix('"')?.bytes();
    let mut bytes = Vec::new();
    while let Some(byte) = rest.next() {
        bytes.push(match (byte, if byte == b'\\' { rest.next()? } else { byte }) {
            (b'\\', b'n') => b'\n',
            (b'\\', b'r') => b'\r',
            (b'\\', b't') => b'\t',
            (b'\\', b'x') => {
                u8::from_str_radix(str::from_utf8(&[rest.next()?, rest.next()?]).ok()?, 16).ok()?
            }
            (_, other) => other,
        });
    }
    Some(bytes)
}
