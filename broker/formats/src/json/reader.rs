//! Finds the records in JSON or JSON Lines, without waiting for the end of the input.

use super::envelope;
use super::syntax::{self, SyntaxError};
use crate::convert::{Converter, Draft, Part};
use crate::error::{Cause, ImportError};
use crate::import::Record;
use crate::import_options::ImportOptions;
use crate::options::Format;
use crate::text::{Cursor, Text};

/// What the reader expects next, apart from white space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expect {
    Line,
    ArrayOrValue,
    Value,
    ElementOrClose,
    Element,
    CommaOrClose,
    End,
}

/// The progress through a value that is not complete yet, so that no byte is scanned twice.
#[derive(Default)]
struct Scan {
    length: usize,
    depth: usize,
    in_string: bool,
    escaped: bool,
}

pub(crate) struct JsonReader {
    expect: Expect,
    /// The position of the first unconsumed character.
    cursor: Cursor,
    scan: Scan,
    envelope: bool,
    bytes_max: usize,
}

impl JsonReader {
    pub(crate) fn new(format: Format, options: &ImportOptions) -> JsonReader {
        JsonReader {
            expect: if format == Format::JsonLines { Expect::Line } else { Expect::ArrayOrValue },
            cursor: Cursor::START,
            scan: Scan::default(),
            envelope: options.envelope,
            bytes_max: options.record_bytes_max(),
        }
    }

    pub(crate) fn next(
        &mut self,
        text: &mut Text,
        converter: &Converter,
    ) -> Result<Option<Record>, ImportError> {
        if !self.skip_to_value(text).map_err(|cause| cause.at(self.cursor.position))? {
            return Ok(None);
        }
        let Some(length) = self.value_length(text).map_err(|error| self.locate(text.rest(), error))? else {
            return Ok(None);
        };
        let record = self.record(&text.rest()[..length], converter)?;
        self.consume(text, length);
        self.scan = Scan::default();
        self.expect = match self.expect {
            Expect::ElementOrClose | Expect::Element => Expect::CommaOrClose,
            Expect::ArrayOrValue => Expect::Value,
            other => other,
        };
        Ok(Some(record))
    }

    /// Consumes white space and the punctuation of the outer array. Returns whether a value starts.
    fn skip_to_value(&mut self, text: &mut Text) -> Result<bool, Cause> {
        let invalid = |why: &str| Err(Cause::Json(why.to_owned()));
        loop {
            // Concatenated files have a byte order mark between two values.
            let blank =
                text.rest().len() - text.rest().trim_start_matches([' ', '\t', '\r', '\n', '\u{feff}']).len();
            self.consume(text, blank);
            let Some(first) = text.rest().bytes().next() else {
                let in_array =
                    matches!(self.expect, Expect::ElementOrClose | Expect::Element | Expect::CommaOrClose);
                return if text.has_ended()? && in_array {
                    invalid("the text ends inside the array")
                } else {
                    Ok(false)
                };
            };
            self.expect = match (self.expect, first) {
                (_, 0) => return Err(Cause::Nul),
                (Expect::ArrayOrValue, b'[') => Expect::ElementOrClose,
                (Expect::ElementOrClose | Expect::CommaOrClose, b']') => Expect::End,
                (Expect::CommaOrClose, b',') => Expect::Element,
                (Expect::CommaOrClose, _) => return invalid("expected `,` or `]`"),
                (Expect::Element, b']') => return invalid("trailing comma"),
                (Expect::End, _) => return invalid("text follows the array of records"),
                (_, b',' | b']' | b'}') => return invalid("expected a value"),
                _ => return Ok(true),
            };
            self.consume(text, 1);
        }
    }

    /// The length of the value at the start of the text, once it is complete.
    fn value_length(&mut self, text: &Text) -> Result<Option<usize>, SyntaxError> {
        let rest = text.rest();
        let is_complete = self.scan.advance(rest.as_bytes(), self.expect == Expect::Line);
        let length = self.scan.length;
        if length > self.bytes_max {
            // After a missing bracket the value seems to go on, and the syntax error is the real cause.
            let start = &rest[..rest.floor_char_boundary(self.bytes_max)];
            return Err(
                syntax::error_in_prefix(start).unwrap_or((0, Cause::TooLarge { bytes_max: self.bytes_max }))
            );
        }
        Ok((is_complete || text.has_ended().map_err(|cause| (length, cause))?).then_some(length))
    }

    fn record(&self, source: &str, converter: &Converter) -> Result<Record, ImportError> {
        let json = syntax::compact_envelope(source, self.envelope.into());
        let json = json.map_err(|error| self.locate(source, error))?;
        let line = self.cursor.position.line;
        let draft = match self.envelope {
            true => envelope::parse(line, &json).map_err(|cause| cause.at(self.cursor.position))?,
            false => Draft { line, value: Part::from_json(json), ..Draft::default() },
        };
        converter.record(draft).map_err(|(field, cause)| {
            let path = self.envelope.then_some("value").into_iter().chain(field.as_deref());
            let (mut offset, mut json) = (0, source);
            for name in path {
                let Some(member) = syntax::each_member(json).find(|member| member.name == name) else {
                    break;
                };
                (offset, json) = (offset + member.offset, member.json);
            }
            ImportError { field, ..self.locate(source, (offset, cause)) }
        })
    }

    fn locate(&self, source: &str, (offset, cause): SyntaxError) -> ImportError {
        cause.at(self.cursor.after(&source.as_bytes()[..offset]).position)
    }

    fn consume(&mut self, text: &mut Text, bytes: usize) {
        self.cursor = self.cursor.after(&text.rest().as_bytes()[..bytes]);
        text.consume(bytes);
    }
}

impl Scan {
    /// Continues through `bytes`, and returns whether the value or the line has ended. The value may be
    /// invalid.
    fn advance(&mut self, bytes: &[u8], whole_line: bool) -> bool {
        let is_scalar = !matches!(bytes.first(), Some(b'{' | b'[' | b'"'));
        loop {
            let rest = &bytes[self.length..];
            // Skip the bytes that cannot change the state.
            self.length += match () {
                () if whole_line => memchr::memchr2(b'\n', b'\r', rest).unwrap_or(rest.len()),
                () if self.in_string && !self.escaped => {
                    let is_special = |byte: &u8| matches!(byte, b'"' | b'\\' | b'\n' | b'\r');
                    rest.iter().position(is_special).unwrap_or(rest.len())
                }
                () => 0,
            };
            let Some(&byte) = bytes.get(self.length) else { return false };
            let is_line_end = matches!(byte, b'\n' | b'\r');
            if (is_line_end && (whole_line || self.in_string))
                || (is_scalar && !whole_line && syntax::ends_scalar(byte))
            {
                return true;
            }
            self.length += 1;
            if is_scalar || std::mem::take(&mut self.escaped) {
                continue;
            }
            match (byte, self.in_string) {
                (b'"', _) => self.in_string = !self.in_string,
                (b'\\', true) => self.escaped = true,
                (b'{' | b'[', false) => self.depth += 1,
                (b'}' | b']', false) => self.depth -= 1,
                _ => {}
            }
            if self.depth == 0 && !self.in_string {
                return true;
            }
        }
    }
}

#[cfg(test)]
#[path = "reader_test.rs"]
mod tests;
