//! What a cell shows about the type and the format of its column.

use super::number::Number;
use crate::json::syntax;
use crate::options::Decimal;
use std::ops::{BitOr, BitOrAssign};

/// The words that databases, spreadsheets, pandas and R write for a missing value.
const MISSING_WORDS: [&str; 9] = ["NA", "N/A", "n/a", "#N/A", "NULL", "\\N", "NaN", "nan", "None"];
/// An integer with a plus sign and this many digits is a phone number.
const PHONE_DIGITS_MIN: usize = 7;

/// A set of properties, of one cell or of any cell of a column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Class(u32);

impl Class {
    pub(super) const NONE: Class = Class(0);

    pub(super) const TEXT: Class = Class(1);
    pub(super) const BOOLEAN: Class = Class(1 << 1);
    pub(super) const NESTED: Class = Class(1 << 2);
    pub(super) const NUMBER: Class = Class(1 << 3);
    /// A number that may as well be a code: `+49`, `0E8`, `555 123 456` or `192.168.100.200`.
    pub(super) const NUMBER_OR_CODE: Class = Class(1 << 4);
    /// A number that is a code unless a schema says otherwise: `007` or `+4930123`.
    pub(super) const CODE: Class = Class(1 << 5);
    pub(super) const MISSING: Class = Class(1 << 6);

    /// With a decimal point, the text is a number in JSON's notation.
    pub(super) const JSON: Class = Class(1 << 7);
    /// A number only with a decimal point: `1.5` or `1,234,567`.
    pub(super) const POINT: Class = Class(1 << 8);
    /// A number only with a decimal comma.
    pub(super) const COMMA: Class = Class(1 << 9);
    /// `1.234`.
    pub(super) const AMBIGUOUS_POINT: Class = Class(1 << 10);
    /// `1,234`.
    pub(super) const AMBIGUOUS_COMMA: Class = Class(1 << 11);
    /// A [`Class::POINT`] or [`Class::COMMA`] number that may be a list or a version: `1,2`, `100,200,300` or
    /// `1.100.204`.
    pub(super) const LIST: Class = Class(1 << 12);
    /// Any other [`Class::POINT`] or [`Class::COMMA`] number.
    pub(super) const PROOF: Class = Class(1 << 13);

    pub(super) const DAY_FIRST: Class = Class(1 << 14);
    pub(super) const MONTH_FIRST: Class = Class(1 << 15);
    /// `01/02/2024`.
    pub(super) const AMBIGUOUS_DATE: Class = Class(1 << 16);
    /// `01.02.2024`, which no country writes with the month first.
    pub(super) const DOTTED_DATE: Class = Class(1 << 17);

    /// The cell is not the number of its row, counted from 0.
    pub(super) const NOT_FROM_0: Class = Class(1 << 18);
    pub(super) const NOT_FROM_1: Class = Class(1 << 19);

    /// A [`Class::NUMBER_OR_CODE`] that is not in JSON's notation, as `1E5` is.
    pub(super) const SPELLED: Class = Class(1 << 20);
    /// A [`Class::COMMA`] number that has the comma: `2,50`, but not `1.100.204`, which may be a code.
    pub(super) const COMMA_FRACTION: Class = Class(1 << 21);

    pub(super) const NUMERIC: Class = Class(Class::NUMBER.0 | Class::NUMBER_OR_CODE.0 | Class::CODE.0);
    pub(super) const AMBIGUOUS: Class = Class(Class::AMBIGUOUS_POINT.0 | Class::AMBIGUOUS_COMMA.0);

    /// Whether the sets have a property in common.
    #[inline]
    pub(super) fn has(self, any: Class) -> bool {
        self.0 & any.0 != 0
    }

    /// This set if `condition` holds, and else the empty one.
    #[inline]
    pub(super) fn when(self, condition: bool) -> Class {
        if condition { self } else { Class::NONE }
    }

    /// The class of a cell that is not empty. With a `declared` separator, the other one makes a cell text.
    #[inline]
    pub(super) fn of(text: &str, declared: Option<Decimal>) -> Class {
        match of_plain_number(text.as_bytes()) {
            Some(class) if declared != Some(Decimal::Comma) || !text.contains('.') => class,
            _ => of_other(text.trim(), declared),
        }
    }
}

impl BitOr for Class {
    type Output = Class;

    #[inline]
    fn bitor(self, other: Class) -> Class {
        Class(self.0 | other.0)
    }
}

impl BitOrAssign for Class {
    #[inline]
    fn bitor_assign(&mut self, other: Class) {
        self.0 |= other.0;
    }
}

pub(super) fn is_missing_word(text: &str) -> bool {
    text.len() <= 4 && MISSING_WORDS.contains(&text)
}

/// The class of `12` or `-1.5`. This is a shortcut for the most frequent cells.
#[inline]
pub(super) fn of_plain_number(bytes: &[u8]) -> Option<Class> {
    let unsigned = bytes.strip_prefix(b"-").unwrap_or(bytes);
    let (integer, rest) = unsigned.split_at(unsigned.iter().take_while(|byte| byte.is_ascii_digit()).count());
    let format = match (integer, rest) {
        ([] | [b'0', _, ..], _) => return None,
        (_, []) => Class::NONE,
        (_, [b'.', fraction @ ..]) if !fraction.is_empty() && fraction.iter().all(u8::is_ascii_digit) => {
            match fraction.len() == 3 && integer.len() <= 3 && integer != b"0" {
                true => Class::AMBIGUOUS_POINT,
                false => Class::POINT | Class::PROOF,
            }
        }
        _ => return None,
    };
    Some(Class::NUMBER | Class::JSON | format)
}

fn of_other(text: &str, declared: Option<Decimal>) -> Class {
    match text.as_bytes().first() {
        Some(b'{' | b'[') if syntax::compact(text).is_ok() => Class::NESTED,
        Some(b'0'..=b'9' | b'-' | b'+' | b'.' | b',' | 0xe2) => {
            of_number(text, declared).unwrap_or(Class::TEXT)
        }
        _ if text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false") => Class::BOOLEAN,
        _ if text == "null" => Class::NONE,
        _ if text.is_empty() || is_missing_word(text) => Class::MISSING,
        _ => Class::TEXT,
    }
}

fn of_number(text: &str, declared: Option<Decimal>) -> Option<Class> {
    let parse = |decimal| declared.is_none_or(|it| it == decimal).then(|| Number::parse(text, decimal))?;
    let (point, comma) = (parse(Decimal::Point), parse(Decimal::Comma));
    let number = point.or(comma)?;
    let proof = if is_list(text) { Class::LIST } else { Class::PROOF };
    let format = match (point, comma) {
        _ if !text.contains(['.', ',']) => Class::NONE,
        (Some(_), Some(_)) if text.contains('.') => Class::AMBIGUOUS_POINT,
        (Some(_), Some(_)) => Class::AMBIGUOUS_COMMA,
        (Some(_), None) => Class::POINT | proof,
        (None, _) => Class::COMMA | proof | Class::COMMA_FRACTION.when(!number.fraction.is_empty()),
    };
    let is_whole = number.fraction.is_empty();
    let is_phone = number.has_plus && is_whole && number.integer.len() >= PHONE_DIGITS_MIN;
    let may_be_code = is_whole
        && (number.has_plus
            || (number.exponent.starts_with('E') && !number.exponent.contains(['+', '-']))
            || (number.is_grouped && (text.contains(' ') || text.matches('.').count() == 3)));
    let kind = match (number.has_leading_zeros() || is_phone, may_be_code) {
        (true, _) => Class::CODE,
        (false, true) => Class::NUMBER_OR_CODE | Class::SPELLED.when(number.has_plus || number.is_grouped),
        (false, false) => Class::NUMBER,
    };
    Some(kind | format)
}

/// Whether the parts of a number may be integers of their own. `1.5` and `1,234,567` are always numbers.
fn is_list(text: &str) -> bool {
    let is_integer = |part: &str| match part.as_bytes() {
        [] | [b'0', _, ..] => false,
        digits => digits.iter().all(u8::is_ascii_digit),
    };
    match (text.matches('.').count(), text.matches(',').count()) {
        (2.., 0) => text.split('.').all(is_integer),
        (0, commas) => (commas == 1 || text.find(',') == Some(3)) && text.split(',').all(is_integer),
        _ => false,
    }
}

#[cfg(test)]
#[path = "class_prop.rs"]
mod properties;
