//! Converts the text of a cell to a value, by the reading of its column.

use super::class::{Class, is_missing_word};
use super::date::{self, Conventions};
use super::header::{Column, Empty};
use super::number::{NotInteger, Number};
use super::readings::{Kind, Readings};
use super::rows::Cell;
use super::text_mark::unmark;
use crate::error::{Cause, shorten};
use crate::import_options::ImportOptions;
use crate::json::syntax;
use crate::options::Decimal;
use schema::{FieldType, FieldValue, Temporal};

/// The words of a boolean field. They include those of Excel in German, French and Spanish.
const TRUE_WORDS: [&str; 9] = ["true", "t", "1", "yes", "y", "on", "wahr", "vrai", "verdadero"];
const FALSE_WORDS: [&str; 9] = ["false", "f", "0", "no", "n", "off", "falsch", "faux", "falso"];

/// Reads the cells of one column.
pub(super) struct CellReader<'a> {
    pub(super) index: usize,
    pub(super) column: &'a Column,
    pub(super) readings: &'a Readings,
    pub(super) options: &'a ImportOptions,
    /// Whether the file quotes all text, so that `NA` without quotes is not text.
    pub(super) quotes_text: bool,
}

impl CellReader<'_> {
    /// The value of `cell`, which has this text. A value that is spelled differently is written to `scratch`.
    #[inline]
    pub(super) fn value<'a>(
        &self,
        cell: &Cell,
        text: &'a str,
        scratch: &'a mut String,
    ) -> Result<FieldValue<'a>, Cause> {
        let (cell_type, reading) = (self.column.cell_type, self.readings.current[self.index]);
        if text.is_empty() {
            return self.empty();
        }
        if cell_type.nullable && text == "null" {
            return Ok(FieldValue::Null);
        }
        scratch.clear();
        let class = cell.class;
        match (reading.kind, cell_type.kind) {
            (Kind::RowNumbers, _) => Ok(FieldValue::Omitted),
            (Kind::Declared, FieldType::Text) if self.column.temporal.is_none() => self.text(cell, text),
            (Kind::Declared, _) => self.declared(class, text, scratch),
            (Kind::Text, _) => self.text(cell, text),
            _ if class.has(Class::NUMERIC) => self.number(class, text, scratch),
            _ if class.has(Class::BOOLEAN) => {
                Ok(FieldValue::Boolean(text.trim().eq_ignore_ascii_case("true")))
            }
            _ if class.has(Class::NESTED) => nested(text, scratch),
            (Kind::Mixed, _) => self.text(cell, text),
            _ => self.empty(),
        }
    }

    fn empty(&self) -> Result<FieldValue<'static>, Cause> {
        match self.column.cell_type.empty {
            Empty::Omitted => Ok(FieldValue::Omitted),
            Empty::Null => Ok(FieldValue::Null),
            Empty::Text if self.column.temporal.is_none() => Ok(FieldValue::Text("")),
            Empty::Text | Empty::Invalid => Err(Cause::EmptyCell),
        }
    }

    #[inline]
    fn text<'a>(&self, cell: &Cell, text: &'a str) -> Result<FieldValue<'a>, Cause> {
        let is_missing = text == "\\N" || (self.quotes_text && text == "NA");
        match is_missing && !cell.is_quoted && self.column.may_be_missing {
            true => self.empty(),
            false => Ok(FieldValue::Text(unmark(text).unwrap_or(text))),
        }
    }

    /// The value for a field whose type is not text.
    #[inline]
    fn declared<'a>(
        &self,
        class: Class,
        text: &'a str,
        scratch: &'a mut String,
    ) -> Result<FieldValue<'a>, Cause> {
        if class.has(Class::JSON) && !text.starts_with('\'') {
            return self.number(class, text, scratch);
        }
        let (text, kind) = (unmark(text).unwrap_or(text).trim(), self.column.cell_type.kind);
        let is_one_of = |words: &[&str]| words.iter().any(|word| text.eq_ignore_ascii_case(word));
        match kind {
            _ if class.has(Class::NUMERIC) => self.number(class, text, scratch),
            FieldType::Number if is_one_of(&["NaN"]) => Ok(FieldValue::Text("NaN")),
            FieldType::Number if is_one_of(&["Infinity", "Inf"]) => Ok(FieldValue::Text("Infinity")),
            FieldType::Number if is_one_of(&["-Infinity", "-Inf"]) => Ok(FieldValue::Text("-Infinity")),
            _ if text.is_empty() || (self.column.may_be_missing && is_missing_word(text)) => self.empty(),
            FieldType::Boolean if is_one_of(&TRUE_WORDS) => Ok(FieldValue::Boolean(true)),
            FieldType::Boolean if is_one_of(&FALSE_WORDS) => Ok(FieldValue::Boolean(false)),
            FieldType::Boolean => Err(Cause::wrong_type(text, "true or false")),
            FieldType::Nested => nested(text, scratch),
            _ => match self.column.temporal {
                Some(temporal) => self.temporal(temporal, class, text, scratch),
                None => Err(self.not_a_number(text)),
            },
        }
    }

    #[inline]
    fn number<'a>(
        &self,
        class: Class,
        text: &'a str,
        scratch: &'a mut String,
    ) -> Result<FieldValue<'a>, Cause> {
        let kind = self.column.cell_type.kind;
        let decimal = self.decimal(class, text)?;
        if class.has(Class::JSON) && decimal == Decimal::Point {
            match kind {
                FieldType::Decimal => return Ok(FieldValue::Text(text)),
                FieldType::Integer if class.has(Class::POINT | Class::AMBIGUOUS) || text == "-0" => {}
                _ => return Ok(FieldValue::Number(text)),
            }
        }
        self.respelled_number(text.trim(), decimal, scratch)
    }

    fn respelled_number<'a>(
        &self,
        text: &str,
        decimal: Decimal,
        scratch: &'a mut String,
    ) -> Result<FieldValue<'a>, Cause> {
        let number = Number::parse(text, decimal).ok_or_else(|| self.not_a_number(text))?;
        let may_be_list = self.readings.may_be_lists(self.readings.evidence[self.index].seen);
        match self.column.cell_type.kind {
            FieldType::Any if may_be_list => return Err(Cause::NumberOrList(shorten(text))),
            FieldType::Integer => number.write_integer(scratch).map_err(|why| match why {
                NotInteger::Fraction => self.not_a_number(text),
                NotInteger::Rounded => Cause::RoundedInteger(shorten(text)),
            })?,
            FieldType::Decimal => {
                number.write_expanded(scratch).ok_or_else(|| self.not_a_number(text))?;
                return Ok(FieldValue::Text(scratch));
            }
            _ => number.write_json(scratch),
        }
        Ok(FieldValue::Number(scratch))
    }

    /// The decimal separator of one number.
    #[inline]
    fn decimal(&self, class: Class, text: &str) -> Result<Decimal, Cause> {
        let first = self.readings.evidence[self.index].first_format;
        if class.has(Class::AMBIGUOUS) {
            self.readings.current[self.index].decimal.ok_or_else(|| Cause::AmbiguousNumber(shorten(text)))
        } else if !class.has(Class::POINT | Class::COMMA) {
            Ok(Decimal::Point)
        } else if class.has(Class::POINT) != first.has(Class::POINT) {
            Err(Cause::MixedDecimals(shorten(text)))
        } else {
            Ok(if class.has(Class::POINT) { Decimal::Point } else { Decimal::Comma })
        }
    }

    fn temporal<'a>(
        &self,
        kind: Temporal,
        class: Class,
        text: &'a str,
        scratch: &'a mut String,
    ) -> Result<FieldValue<'a>, Cause> {
        let ImportOptions { date_order, time_zone, numeric_dates, .. } = *self.options;
        let number = text.parse::<i64>().ok();
        if let Some(number) = number.filter(|number| numeric_dates || kind.is_usual_timestamp(*number)) {
            *scratch = number.to_string();
            return Ok(FieldValue::Number(scratch));
        }
        let first = self.readings.evidence[self.index].first_format;
        if date_order.is_none()
            && class.has(Class::DAY_FIRST | Class::MONTH_FIRST)
            && class.has(Class::DAY_FIRST) != first.has(Class::DAY_FIRST)
        {
            return Err(Cause::MixedDateOrders(shorten(text)));
        }
        let order = self.readings.current[self.index].order;
        let conventions = Conventions { order, allows_short_years: date_order.is_some(), zone: time_zone };
        match date::write_iso(text, kind, conventions, scratch) {
            Ok(()) => Ok(FieldValue::Text(scratch)),
            Err(Cause::WrongType { .. }) if number.is_some() => Err(Cause::NumericDate(shorten(text))),
            Err(cause) => Err(cause),
        }
    }

    fn not_a_number(&self, text: &str) -> Cause {
        let is_integer = self.column.cell_type.kind == FieldType::Integer;
        Cause::wrong_type(text, if is_integer { "an integer" } else { "a number" })
    }
}

fn nested<'a>(text: &str, scratch: &'a mut String) -> Result<FieldValue<'a>, Cause> {
    *scratch = syntax::compact(text.trim()).map_err(|(_, cause)| cause)?;
    Ok(FieldValue::Nested(scratch))
}

/// Appends a value as JSON. An omitted one is null.
#[inline]
pub(super) fn write_json(value: FieldValue<'_>, out: &mut String) {
    match value {
        FieldValue::Omitted | FieldValue::Null => out.push_str("null"),
        FieldValue::Boolean(value) => out.push_str(if value { "true" } else { "false" }),
        FieldValue::Number(json) | FieldValue::Nested(json) => out.push_str(json),
        FieldValue::Text(text) => syntax::write_string(text, out),
    }
}
