//! The JSON of a schema's text.
//!
//! Confluent's canonical string keeps the order of keys and the digits of numbers, and Java's Avro parser
//! accepts comments. `serde_json::Value` does none of the three, so `jsonc-parser` reads the text.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};

use jsonc_parser::errors::ParseErrorKind;
use jsonc_parser::{CollectOptions, ParseOptions, ast, parse_to_ast};
use serde_json::{Number, Value};

use crate::ParseError;
use crate::limits::MAX_SCHEMA_DEPTH;

/// The error for a schema that is nested too deeply.
pub(crate) const TOO_DEEP: ParseError =
    ParseError::Limit { what: "levels of nesting", limit: MAX_SCHEMA_DEPTH };

/// A JSON value.
#[derive(Clone, Debug)]
pub(crate) enum Tree {
    Null,
    Boolean(bool),
    /// The value and the text.
    Number(Number, String),
    Text(String),
    Array(Vec<Tree>),
    /// Each member with its position.
    Object(BTreeMap<String, (usize, Tree)>),
}

/// How [`Tree::write`] writes.
#[derive(Clone, Copy)]
pub(crate) struct Style {
    pub(crate) sort_keys: bool,
    /// Whether a number with a fraction or an exponent is written as Java writes a `double`.
    pub(crate) java_doubles: bool,
}

impl Tree {
    pub(crate) fn parse(text: &str, allow_comments: bool) -> Result<Tree, ParseError> {
        let options = ParseOptions {
            allow_comments,
            allow_loose_object_property_names: false,
            allow_trailing_commas: false,
            allow_missing_commas: false,
            allow_single_quoted_strings: false,
            allow_hexadecimal_numbers: false,
            allow_unary_plus_numbers: false,
            allow_bare_decimal_point_numbers: false,
            allow_non_finite_numbers: false,
            allow_extended_string_escapes: false,
        };
        let parsed =
            parse_to_ast(text, &CollectOptions::default(), &options).map_err(|error| match error.kind() {
                ParseErrorKind::NestingDepthExceeded => TOO_DEEP,
                kind => invalid(text, error.range().start, kind),
            })?;
        convert(parsed.value.ok_or_else(|| invalid(text, text.len(), "expected a value"))?, text, 0)
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Tree> {
        let Tree::Object(members) = self else { return None };
        members.get(key).map(|(_, value)| value)
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Tree::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn text_at(&self, key: &str) -> Option<&str> {
        self.get(key)?.as_text()
    }

    pub(crate) fn as_integer(&self) -> Option<i64> {
        if let Tree::Number(number, _) = self { number.as_i64() } else { None }
    }

    pub(crate) fn as_array(&self) -> Option<&[Tree]> {
        if let Tree::Array(items) = self { Some(items) } else { None }
    }

    /// An object's members in the order of the text.
    pub(crate) fn members(&self) -> Vec<(&str, &Tree)> {
        let Tree::Object(members) = self else { return Vec::new() };
        let mut ordered = vec![("", self); members.len()];
        for (key, (position, value)) in members {
            ordered[*position] = (key, value);
        }
        ordered
    }

    pub(crate) fn to_value(&self) -> Value {
        match self {
            Tree::Null => Value::Null,
            Tree::Boolean(value) => Value::Bool(*value),
            Tree::Number(number, _) => Value::Number(number.clone()),
            Tree::Text(text) => Value::String(text.clone()),
            Tree::Array(items) => items.iter().map(Tree::to_value).collect(),
            Tree::Object(members) => {
                members.iter().map(|(key, (_, value))| (key, value.to_value())).collect()
            }
        }
    }

    /// Appends the value without white space.
    pub(crate) fn write(&self, style: Style, out: &mut String) {
        match self {
            Tree::Null => out.push_str("null"),
            Tree::Boolean(value) => out.push_str(if *value { "true" } else { "false" }),
            Tree::Number(number, text) => match number.as_f64() {
                Some(value) if style.java_doubles && text.contains(['.', 'e', 'E']) => {
                    out.push_str(&java_double(value));
                }
                _ => out.push_str(text),
            },
            Tree::Text(text) => quote(text, out),
            Tree::Array(items) => {
                out.push('[');
                for item in items {
                    separate(out);
                    item.write(style, out);
                }
                out.push(']');
            }
            Tree::Object(_) => {
                let mut members = self.members();
                if style.sort_keys {
                    members.sort_by_key(|(key, _)| *key);
                }
                out.push('{');
                for (key, value) in members {
                    write_key(key, out);
                    value.write(style, out);
                }
                out.push('}');
            }
        }
    }
}

/// Appends a comma, unless an array or an object has just been opened.
pub(crate) fn separate(out: &mut String) {
    if !out.ends_with(['[', '{']) {
        out.push(',');
    }
}

/// Appends an object's next key and its colon.
pub(crate) fn write_key(key: &str, out: &mut String) {
    separate(out);
    quote(key, out);
    out.push(':');
}

/// Appends a JSON string with the escapes that Jackson writes.
pub(crate) fn quote(text: &str, out: &mut String) {
    out.push('"');
    let mut start = 0;
    for (index, byte) in text.bytes().enumerate().filter(|(_, byte)| matches!(byte, 0..0x20 | b'"' | b'\\')) {
        out.push_str(&text[start..index]);
        start = index + 1;
        match byte {
            b'"' => out.push_str("\\\""),
            b'\\' => out.push_str("\\\\"),
            b'\n' => out.push_str("\\n"),
            b'\r' => out.push_str("\\r"),
            b'\t' => out.push_str("\\t"),
            0x08 => out.push_str("\\b"),
            0x0c => out.push_str("\\f"),
            _ => _ = write!(out, "\\u{byte:04X}"),
        }
    }
    out.push_str(&text[start..]);
    out.push('"');
}

/// A finite number as Java's `Double.toString` writes it.
pub(crate) fn java_double(value: f64) -> String {
    if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
        return format!("{value:?}");
    }
    let text = format!("{value:E}");
    if text.contains('.') { text } else { text.replace('E', ".0E") }
}

/// Converts a value that has `depth` arrays and objects around it in `text`.
fn convert(value: ast::Value<'_>, text: &str, depth: usize) -> Result<Tree, ParseError> {
    Ok(match value {
        ast::Value::Array(_) | ast::Value::Object(_) if depth == MAX_SCHEMA_DEPTH => return Err(TOO_DEEP),
        ast::Value::NullKeyword(_) => Tree::Null,
        ast::Value::BooleanLit(literal) => Tree::Boolean(literal.value),
        ast::Value::StringLit(literal) => Tree::Text(literal.value.into_owned()),
        ast::Value::NumberLit(ast::NumberLit { value, range }) => {
            let number =
                value.parse().map_err(|_| invalid(text, range.start, "the number is out of range"))?;
            Tree::Number(number, value.to_owned())
        }
        ast::Value::Array(array) => {
            let items = array.elements.into_iter().map(|item| convert(item, text, depth + 1));
            Tree::Array(items.collect::<Result<_, _>>()?)
        }
        ast::Value::Object(object) => {
            let mut members = BTreeMap::new();
            for ast::ObjectProp { name, value, .. } in object.properties {
                // A repeated key keeps its first position and takes its last value.
                let position = members.len();
                members.entry(name.into_string()).or_insert((position, Tree::Null)).1 =
                    convert(value, text, depth + 1)?;
            }
            Tree::Object(members)
        }
    })
}

fn invalid(text: &str, offset: usize, cause: impl Display) -> ParseError {
    let before = &text[..text.floor_char_boundary(offset)];
    let line = before.split('\n').count();
    let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
    ParseError::Invalid(format!("invalid JSON at line {line}, column {column}: {cause}"))
}

#[cfg(test)]
#[path = "tree_test.rs"]
mod tests;
