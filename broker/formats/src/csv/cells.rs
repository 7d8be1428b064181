//! Converts the text of a cell to JSON.
//!
//! Some cells have two readings: `1,234` depends on the decimal separator, and `12345` is text in a column
//! that also has `01234`. [`Cells::observe`] collects what other cells show, also from rows that follow. If a
//! later cell contradicts a reading that was already returned, that cell is an error.

use super::header::{CellType, Empty};
use super::number::{NotInteger, Number};
use super::text_mark::unmark;
use crate::error::{Cause, shorten};
use crate::json::syntax::{self, quote};
use crate::options::Decimal;
use schema::FieldType;

/// What a text is as a number.
enum Reading<'a> {
    None,
    /// The same number with either decimal separator.
    Either(Number<'a>),
    Only(Decimal, Number<'a>),
    Both {
        point: Number<'a>,
        comma: Number<'a>,
    },
}

/// What is known about a column without a type.
#[derive(Clone, Copy, Default)]
struct Untyped {
    has_leading_zeros: bool,
    has_returned_number: bool,
}

pub(super) struct Cells {
    declared: Option<Decimal>,
    delimiter: char,
    has_point: bool,
    has_comma: bool,
    /// The decimal separator with which an ambiguous number was read.
    assumed: Option<Decimal>,
    columns: Vec<Untyped>,
}

impl Cells {
    pub(super) fn new(columns: usize, delimiter: char, declared: Option<Decimal>) -> Cells {
        let columns = vec![Untyped::default(); columns];
        Cells { declared, delimiter, has_point: false, has_comma: false, assumed: None, columns }
    }

    /// Records what a cell shows about the file's numbers.
    pub(super) fn observe(&mut self, column: usize, kind: FieldType, text: &str) {
        if !matches!(kind, FieldType::Any | FieldType::Integer | FieldType::Number | FieldType::Decimal) {
            return;
        }
        match self.read(text.trim(), kind) {
            Reading::Either(number) => self.columns[column].has_leading_zeros |= number.has_leading_zeros(),
            Reading::Only(_, number) if number.has_leading_zeros() => {}
            Reading::Only(Decimal::Point, _) => self.has_point = true,
            Reading::Only(Decimal::Comma, _) => self.has_comma = true,
            Reading::None | Reading::Both { .. } => {}
        }
    }

    /// The JSON of a cell, or `None` if the field is omitted.
    pub(super) fn json(
        &mut self,
        column: usize,
        cell_type: CellType,
        cell: &str,
    ) -> Result<Option<String>, Cause> {
        let CellType { kind, nullable, empty } = cell_type;
        let marked = unmark(cell);
        let is_textual = matches!(kind, FieldType::Text | FieldType::Any);
        if let (Some(text), true) = (marked, is_textual) {
            return Ok(Some(quote(text)));
        }
        let text = marked.unwrap_or(cell).trim();
        if cell.is_empty() || (text.is_empty() && !is_textual) {
            return match empty {
                Empty::Omitted => Ok(None),
                Empty::Null => Ok(Some("null".to_owned())),
                Empty::Text => Ok(Some(quote(""))),
                Empty::Invalid => Err(Cause::EmptyCell),
            };
        }
        Ok(Some(match kind {
            _ if nullable && cell == "null" => cell.to_owned(),
            FieldType::Text => quote(cell),
            FieldType::Any => self.untyped(column, text)?.unwrap_or_else(|| quote(cell)),
            FieldType::Nested => syntax::compact(text).map_err(|(_, cause)| cause)?,
            FieldType::Boolean => match text.to_ascii_lowercase().as_str() {
                "true" | "yes" | "1" => "true".to_owned(),
                "false" | "no" | "0" => "false".to_owned(),
                _ => return Err(Cause::wrong_type(text, "true or false")),
            },
            FieldType::Number if ["NaN", "Infinity", "-Infinity"].contains(&text) => quote(text),
            FieldType::Integer | FieldType::Number | FieldType::Decimal => self.typed_number(kind, text)?,
        }))
    }

    fn typed_number(&mut self, kind: FieldType, text: &str) -> Result<String, Cause> {
        let wrong_type =
            || Cause::wrong_type(text, if kind == FieldType::Integer { "an integer" } else { "a number" });
        let number = self.resolve(self.read(text, kind), text)?.ok_or_else(wrong_type)?;
        if number.has_leading_zeros() {
            return Err(Cause::LeadingZeros(shorten(text)));
        }
        match kind {
            FieldType::Integer => number.as_integer().map_err(|why| match why {
                NotInteger::Fraction => wrong_type(),
                NotInteger::Rounded => Cause::RoundedInteger(shorten(text)),
            }),
            FieldType::Decimal => number.expanded().map(|digits| quote(&digits)).ok_or_else(wrong_type),
            _ => Ok(number.json()),
        }
    }

    /// The JSON of a cell without a type, or `None` if it is text.
    fn untyped(&mut self, column: usize, text: &str) -> Result<Option<String>, Cause> {
        if let Some(word) = ["true", "false"].into_iter().find(|word| text.eq_ignore_ascii_case(word)) {
            return Ok(Some(word.to_owned()));
        }
        if text.starts_with(['{', '[']) {
            return Ok(syntax::compact(text).ok());
        }
        let (reading, known) = (self.read(text, FieldType::Any), self.columns[column]);
        match &reading {
            Reading::Either(number) if number.has_leading_zeros() && known.has_returned_number => {
                return Err(Cause::LeadingZerosAfterNumbers(shorten(text)));
            }
            _ if known.has_leading_zeros && !known.has_returned_number => return Ok(None),
            Reading::Only(_, number) if number.has_leading_zeros() => return Ok(None),
            // Where commas separate cells, "1,2" is as likely a list.
            Reading::Only(Decimal::Comma, number)
                if self.delimiter == ',' && self.declared.is_none() && !number.is_grouped =>
            {
                return Err(Cause::CommaInNumber(shorten(text)));
            }
            _ => {}
        }
        let number = self.resolve(reading, text)?;
        self.columns[column].has_returned_number |= number.is_some();
        Ok(number.map(|number| number.json()))
    }

    fn read<'a>(&self, text: &'a str, kind: FieldType) -> Reading<'a> {
        let parse = |decimal: Decimal| {
            let number = Number::parse(text, decimal)
                .filter(|_| self.declared.is_none_or(|declared| declared == decimal))?;
            // Without a type, `192.168.100.200` and `555 123 456` are text.
            let is_identifier = number.is_grouped
                && number.fraction.is_empty()
                && text
                    .chars()
                    .filter(|c| !c.is_ascii_digit() && *c != '-')
                    .ne(text.chars().find(|c| matches!(c, '.' | ',')));
            (kind != FieldType::Any || !(number.is_unusual() || is_identifier)).then_some(number)
        };
        match (parse(Decimal::Point), parse(Decimal::Comma)) {
            (None, None) => Reading::None,
            (Some(point), Some(comma)) if point != comma => Reading::Both { point, comma },
            (Some(number), _) | (_, Some(number)) if !text.contains(['.', ',']) => Reading::Either(number),
            (Some(number), _) => Reading::Only(Decimal::Point, number),
            (_, Some(number)) => Reading::Only(Decimal::Comma, number),
        }
    }

    fn resolve<'a>(&mut self, reading: Reading<'a>, text: &str) -> Result<Option<Number<'a>>, Cause> {
        match reading {
            Reading::None => Ok(None),
            Reading::Only(decimal, _) if self.assumed.is_some_and(|assumed| assumed != decimal) => {
                Err(Cause::MixedDecimals(shorten(text)))
            }
            Reading::Either(number) | Reading::Only(_, number) => Ok(Some(number)),
            Reading::Both { point, comma } => {
                let decimal = match (self.assumed, self.has_point, self.has_comma) {
                    (Some(assumed), ..) => assumed,
                    (None, true, false) => Decimal::Point,
                    (None, false, true) => Decimal::Comma,
                    // Semicolons are the delimiter where the comma is the decimal separator.
                    (None, false, false) if text.contains('.') && self.delimiter != ';' => Decimal::Point,
                    _ => return Err(Cause::AmbiguousNumber(shorten(text))),
                };
                self.assumed = Some(decimal);
                Ok(Some(if decimal == Decimal::Point { point } else { comma }))
            }
        }
    }
}
