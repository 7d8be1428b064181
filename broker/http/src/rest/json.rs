//! Reads JSON without building a tree, so that a record's value reaches the producer as a slice of the body.
//!
//! serde_json validates and parses each value. Its feature `raw_value` is not used: it lets a client reset
//! the nesting limit of every `Value` that the broker parses.

use super::error;
use crate::error::ApiError;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};
use std::borrow::Cow;
use std::fmt::Display;
use std::str::FromStr;

/// Maximum size of a body that holds no records.
const CONTROL_BODY_BYTES_MAX: usize = 1 << 20;

/// Parses a body that holds no records. An empty body and `null` are `None`.
pub(super) fn optional_body<T: DeserializeOwned>(body: &[u8]) -> Result<Option<T>, ApiError> {
    if body.len() > CONTROL_BODY_BYTES_MAX {
        return Err(error::too_large(CONTROL_BODY_BYTES_MAX, "bytes in the body of this request"));
    }
    if body.trim_ascii().is_empty() {
        return Ok(None);
    }
    serde_json::from_slice(body).map_err(|cause| {
        let message = error::excerpt(&cause.to_string());
        let is_field = message.starts_with("unknown field") || message.starts_with("missing field");
        ApiError::coded(if is_field { 422 } else { 400 }, message)
    })
}

/// Like [`optional_body`], for a request that needs a body.
pub(super) fn body<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    optional_body(body)?.ok_or_else(error::empty_body)
}

pub(super) fn unknown_field(name: &str) -> ApiError {
    ApiError::coded(422, format!("Unrecognized field: {}", error::excerpt(name)))
}

/// A number, boolean or string that may be written with or without quotes, as Confluent's parser allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Scalar<T>(pub T);

impl<'de, T: FromStr<Err: Display>> Deserialize<'de> for Scalar<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Scalar<T>, D::Error> {
        let text = deserializer.deserialize_any(ScalarText)?;
        let invalid = |cause| format!("invalid value {:?}: {cause}", error::excerpt(&text));
        text.parse().map(Scalar).map_err(|cause| serde::de::Error::custom(invalid(cause)))
    }
}

struct ScalarText;

impl serde::de::Visitor<'_> for ScalarText {
    type Value = String;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a string, a number or a boolean")
    }

    fn visit_str<E>(self, value: &str) -> Result<String, E> {
        Ok(value.to_owned())
    }

    fn visit_bool<E>(self, value: bool) -> Result<String, E> {
        Ok(value.to_string())
    }

    fn visit_i64<E>(self, value: i64) -> Result<String, E> {
        Ok(value.to_string())
    }

    fn visit_u64<E>(self, value: u64) -> Result<String, E> {
        Ok(value.to_string())
    }

    fn visit_f64<E>(self, value: f64) -> Result<String, E> {
        Ok(value.to_string())
    }
}

/// A position in a JSON text. The caller enters the objects and arrays that it expects, and takes each other
/// value whole.
pub(super) struct Cursor<'a> {
    text: &'a str,
    at: usize,
    /// Whether the innermost open object or array has had no item yet.
    is_first: bool,
}

impl<'a> Cursor<'a> {
    pub fn new(bytes: &'a [u8]) -> Result<Cursor<'a>, ApiError> {
        let text =
            str::from_utf8(bytes).map_err(|cause| error::bad_request(format!("the body has {cause}")))?;
        Ok(Cursor { text, at: 0, is_first: false })
    }

    /// Enters an object (`{`) or an array (`[`). Returns false if the value is `null`.
    pub fn enter(&mut self, bracket: u8) -> Result<bool, ApiError> {
        if self.peek() == Some(b'n') {
            return self.parse::<()>().map(|()| false);
        }
        self.expect(bracket)?;
        self.is_first = true;
        Ok(true)
    }

    /// Moves to the value of the object's next member and returns its name, or leaves the object.
    pub fn next_member(&mut self) -> Result<Option<String>, ApiError> {
        if !self.next_item(b'}')? {
            return Ok(None);
        }
        let name = self.parse()?;
        self.expect(b':')?;
        Ok(Some(name))
    }

    /// Moves to the array's next element, or leaves the array and returns false.
    pub fn next_element(&mut self) -> Result<bool, ApiError> {
        self.next_item(b']')
    }

    /// The text of the next value, or `None` for `null`.
    pub fn raw(&mut self) -> Result<Option<&'a str>, ApiError> {
        self.peek();
        let start = self.at;
        self.parse::<IgnoredAny>()?;
        Ok(Some(&self.text[start..self.at]).filter(|raw| *raw != "null"))
    }

    /// The next value as a [`Scalar`], or `None` for `null`.
    pub fn scalar<T: FromStr<Err: Display>>(&mut self) -> Result<Option<T>, ApiError> {
        Ok(self.parse::<Option<Scalar<T>>>()?.map(|scalar| scalar.0))
    }

    pub fn parse<T: DeserializeOwned>(&mut self) -> Result<T, ApiError> {
        let mut values = serde_json::Deserializer::from_str(&self.text[self.at..]).into_iter();
        let value = values.next().ok_or_else(|| self.invalid("the text ends before a value"))?;
        let value = value.map_err(|cause| self.invalid(error::excerpt(&cause.to_string())))?;
        self.at += values.byte_offset();
        Ok(value)
    }

    /// Checks that only whitespace remains.
    pub fn finish(&mut self) -> Result<(), ApiError> {
        self.peek().map_or(Ok(()), |_| Err(self.invalid("text follows the value")))
    }

    fn next_item(&mut self, close: u8) -> Result<bool, ApiError> {
        let is_first = std::mem::take(&mut self.is_first);
        if self.peek() == Some(close) {
            self.at += 1;
            return Ok(false);
        }
        if !is_first {
            self.expect(b',')?;
        }
        Ok(true)
    }

    fn expect(&mut self, byte: u8) -> Result<(), ApiError> {
        if self.peek() != Some(byte) {
            return Err(self.invalid(format!("expected `{}`", char::from(byte))));
        }
        self.at += 1;
        Ok(())
    }

    /// Skips whitespace and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        let bytes = self.text.as_bytes();
        self.at += bytes[self.at..].iter().take_while(|byte| is_whitespace(**byte)).count();
        bytes.get(self.at).copied()
    }

    fn invalid(&self, cause: impl Display) -> ApiError {
        error::bad_request(format!("invalid JSON from byte {}: {cause}", self.at))
    }
}

pub(super) fn is_whitespace(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r')
}

/// Valid JSON without whitespace and needless escapes, as Confluent writes it. So a key has the same bytes,
/// and the same partition, whichever library formatted the request. Numbers keep their digits.
pub(super) fn compact(json: &str) -> Cow<'_, str> {
    // Without an early exit, the compiler vectorizes this scan.
    if !json.bytes().fold(false, |found, byte| found | (byte <= b' ') | (byte == b'\\')) {
        return Cow::Borrowed(json);
    }
    let (mut out, mut rest) = (String::with_capacity(json.len()), json);
    loop {
        let (outside, from_quote) = rest.split_at(rest.find('"').unwrap_or(rest.len()));
        out.extend(outside.split_ascii_whitespace());
        if from_quote.is_empty() {
            return Cow::Owned(out);
        }
        let string;
        (string, rest) = from_quote.split_at(string_len(from_quote));
        // A string with a lone surrogate does not parse, and stays as it is.
        match string.contains('\\').then(|| serde_json::from_str::<String>(string)) {
            Some(Ok(text)) => out.push_str(&quoted(&text)),
            _ => out.push_str(string),
        }
    }
}

/// The length of the string literal at the start of `json`, with both quotes.
fn string_len(json: &str) -> usize {
    let is_closing =
        |at: &usize| json[..*at].bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 0;
    json.match_indices('"').skip(1).map(|(at, _)| at).find(is_closing).map_or(json.len(), |at| at + 1)
}

/// `text` as a JSON string.
pub(super) fn quoted(text: &str) -> String {
    serde_json::to_string(text).expect("a string serializes to JSON")
}

#[cfg(test)]
#[path = "json_prop.rs"]
mod properties;
