//! A minimal JSON parser for Kafka's `quorum-state` file: one object of integers and strings. Other values
//! are skipped.
//!
//! It uses no library, which keeps serialization frameworks out of the cores. The grammar is small, and its
//! limits are visible here: bounded depth, no floating point, and allocation proportional to the input.

use std::fmt;

/// The text is not a JSON object that this parser supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JsonError {
    /// The byte position at which parsing failed.
    pub at: usize,
}

impl fmt::Display for JsonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "malformed JSON at byte {}", self.at)
    }
}

/// The value of a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    Integer(i64),
    Text(String),
    /// Any other value, which is validated and discarded.
    Other,
}

/// Maximum nesting depth.
const DEPTH_MAX: usize = 8;

/// Parses `text` as an object, and returns its fields in order.
pub(crate) fn object(text: &str) -> Result<Vec<(String, Value)>, JsonError> {
    let mut parser = Parser { text: text.as_bytes(), at: 0 };
    let mut fields = Vec::new();
    parser.skip_whitespace();
    parser.members(DEPTH_MAX, &mut |name, value| fields.push((name, value)))?;
    parser.skip_whitespace();
    if parser.at < parser.text.len() { Err(parser.error()) } else { Ok(fields) }
}

struct Parser<'a> {
    text: &'a [u8],
    at: usize,
}

impl Parser<'_> {
    fn error(&self) -> JsonError {
        JsonError { at: self.at }
    }

    fn peek(&self) -> Option<u8> {
        self.text.get(self.at).copied()
    }

    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.at += 1;
        }
    }

    fn expect_byte(&mut self, byte: u8) -> Result<(), JsonError> {
        if self.peek() != Some(byte) {
            return Err(self.error());
        }
        self.at += 1;
        Ok(())
    }

    /// Parses an object, including its braces.
    fn members(&mut self, depth: usize, on_field: &mut dyn FnMut(String, Value)) -> Result<(), JsonError> {
        self.expect_byte(b'{')?;
        self.list(b'}', &mut |parser| {
            let name = parser.string()?;
            parser.skip_whitespace();
            parser.expect_byte(b':')?;
            parser.skip_whitespace();
            let value = parser.value(depth)?;
            on_field(name, value);
            Ok(())
        })
    }

    /// Parses comma-separated elements, up to and including `close`.
    fn list(
        &mut self,
        close: u8,
        element: &mut dyn FnMut(&mut Self) -> Result<(), JsonError>,
    ) -> Result<(), JsonError> {
        self.skip_whitespace();
        if self.peek() == Some(close) {
            self.at += 1;
            return Ok(());
        }
        loop {
            self.skip_whitespace();
            element(self)?;
            self.skip_whitespace();
            if self.peek() != Some(b',') {
                return self.expect_byte(close);
            }
            self.at += 1;
        }
    }

    fn value(&mut self, depth: usize) -> Result<Value, JsonError> {
        let depth = depth.checked_sub(1).ok_or(self.error())?;
        match self.peek() {
            Some(b'"') => self.string().map(Value::Text),
            Some(b'-' | b'0'..=b'9') => self.integer().map(Value::Integer),
            Some(b'{') => self.members(depth, &mut |_, _| {}).map(|()| Value::Other),
            Some(b'[') => {
                self.at += 1;
                self.list(b']', &mut |parser| parser.value(depth).map(|_| ())).map(|()| Value::Other)
            }
            _ => self.literal().map(|()| Value::Other),
        }
    }

    fn literal(&mut self) -> Result<(), JsonError> {
        for word in ["null", "true", "false"] {
            if self.text[self.at..].starts_with(word.as_bytes()) {
                self.at += word.len();
                return Ok(());
            }
        }
        Err(self.error())
    }

    fn integer(&mut self) -> Result<i64, JsonError> {
        let start = self.at;
        while matches!(self.peek(), Some(b'-' | b'0'..=b'9')) {
            self.at += 1;
        }
        let digits = std::str::from_utf8(&self.text[start..self.at]).expect("ASCII");
        digits.parse().map_err(|_| JsonError { at: start })
    }

    /// Parses a string. Supports only the escapes that a name or an ID could need.
    fn string(&mut self) -> Result<String, JsonError> {
        self.expect_byte(b'"')?;
        let mut bytes = Vec::new();
        loop {
            let byte = self.peek().ok_or(self.error())?;
            let start = self.at;
            self.at += 1;
            match byte {
                b'"' => return String::from_utf8(bytes).map_err(|_| JsonError { at: start }),
                b'\\' => {
                    let escaped = self.peek().ok_or(self.error())?;
                    if !matches!(escaped, b'"' | b'\\' | b'/') {
                        return Err(self.error());
                    }
                    bytes.push(escaped);
                    self.at += 1;
                }
                0..0x20 => return Err(JsonError { at: start }),
                _ => bytes.push(byte),
            }
        }
    }
}
