//! The JSON of a schema's text.
//!
//! Confluent's canonical string keeps the order of keys and the digits of numbers, and Java's Avro parser
//! accepts comments. `serde_json::Value` does none of the three.

use std::collections::BTreeMap;
use std::fmt::Write;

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
        let mut parser = Parser { text, rest: text, allow_comments };
        let tree = parser.value(0)?;
        parser.skip_space();
        if parser.rest.is_empty() { Ok(tree) } else { Err(parser.expected("the end of the text")) }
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

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
    allow_comments: bool,
}

impl Parser<'_> {
    fn value(&mut self, depth: usize) -> Result<Tree, ParseError> {
        self.skip_space();
        if depth == MAX_SCHEMA_DEPTH && self.rest.starts_with(['[', '{']) {
            return Err(TOO_DEEP);
        }
        if self.accept("[") {
            let mut items = Vec::new();
            while self.has_next(items.is_empty(), "]")? {
                items.push(self.value(depth + 1)?);
            }
            Ok(Tree::Array(items))
        } else if self.accept("{") {
            let mut members = BTreeMap::new();
            while self.has_next(members.is_empty(), "}")? {
                let key = self.string()?;
                if !self.accept(":") {
                    return Err(self.expected("a colon"));
                }
                // A repeated key keeps its first position and takes its last value.
                let position = members.len();
                members.entry(key).or_insert((position, Tree::Null)).1 = self.value(depth + 1)?;
            }
            Ok(Tree::Object(members))
        } else {
            self.scalar()
        }
    }

    fn has_next(&mut self, is_first: bool, close: &str) -> Result<bool, ParseError> {
        if self.accept(close) {
            Ok(false)
        } else if is_first || self.accept(",") {
            Ok(true)
        } else {
            Err(self.expected(&format!("a comma or {close}")))
        }
    }

    fn scalar(&mut self) -> Result<Tree, ParseError> {
        if self.rest.starts_with('"') {
            return self.string().map(Tree::Text);
        }
        let after = self.rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "+-.".contains(c));
        let tree = match &self.rest[..self.rest.len() - after.len()] {
            "null" => Tree::Null,
            "true" => Tree::Boolean(true),
            "false" => Tree::Boolean(false),
            word => Tree::Number(word.parse().map_err(|_| self.expected("a value"))?, word.to_owned()),
        };
        self.rest = after;
        Ok(tree)
    }

    fn string(&mut self) -> Result<String, ParseError> {
        self.skip_space();
        let mut strings = serde_json::Deserializer::from_str(self.rest).into_iter::<String>();
        let Some(Ok(text)) = strings.next() else { return Err(self.expected("a valid string")) };
        self.rest = &self.rest[strings.byte_offset()..];
        Ok(text)
    }

    fn accept(&mut self, token: &str) -> bool {
        self.skip_space();
        self.rest.strip_prefix(token).map(|rest| self.rest = rest).is_some()
    }

    fn skip_space(&mut self) {
        loop {
            self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r']);
            let after_comment = match self.rest.split_at_checked(2) {
                Some(("//", rest)) => Some(rest.trim_start_matches(|c| c != '\n' && c != '\r')),
                Some(("/*", rest)) => rest.split_once("*/").map(|(_, after)| after),
                _ => None,
            };
            match after_comment {
                Some(rest) if self.allow_comments => self.rest = rest,
                _ => return,
            }
        }
    }

    fn expected(&self, what: &str) -> ParseError {
        let before = &self.text[..self.text.len() - self.rest.len()];
        let line = before.split('\n').count();
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        ParseError::Invalid(format!("invalid JSON at line {line}, column {column}: expected {what}"))
    }
}

#[cfg(test)]
#[path = "tree_test.rs"]
mod tests;
