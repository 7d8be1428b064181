//! Numbers as people and spreadsheets write them: `1234.5`, `1.234,5`, `1 234,5` and `1.2E+03`.

use crate::options::Decimal;

/// Thousands separators that are never decimal separators.
const GROUP_SEPARATORS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];
/// The largest exponent that is applied to the digits of an integer or a decimal.
const EXPONENT_MAX: usize = 100;
/// A spreadsheet shows an integer with this many digits in exponent notation, and saves what it shows.
const ROUNDED_DIGITS_MIN: usize = 12;

/// A text that is a number with one particular decimal separator.
#[derive(Clone, Copy, Debug)]
pub(super) struct Number<'a> {
    is_negative: bool,
    pub(super) has_plus: bool,
    /// The digits before the decimal separator, with their thousands separators.
    pub(super) integer: &'a str,
    pub(super) is_grouped: bool,
    pub(super) fraction: &'a str,
    /// Empty, or the exponent with its `e`.
    pub(super) exponent: &'a str,
}

/// Why a number is not an integer.
pub(super) enum NotInteger {
    Fraction,
    Rounded,
}

/// Whether `text` is a number with either decimal separator.
pub(super) fn looks_numeric(text: &str) -> bool {
    Number::parse(text, Decimal::Point).is_some() || Number::parse(text, Decimal::Comma).is_some()
}

impl<'a> Number<'a> {
    pub(super) fn parse(text: &'a str, decimal: Decimal) -> Option<Number<'a>> {
        let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let (point, thousands) = if decimal == Decimal::Point { ('.', ',') } else { (',', '.') };
        let unsigned = text.strip_prefix(['-', '\u{2212}', '+']).unwrap_or(text);
        if !unsigned.ends_with(|c: char| c.is_ascii_digit()) {
            return None;
        }
        let (mantissa, exponent) = unsigned.split_at(unsigned.find(['e', 'E']).unwrap_or(unsigned.len()));
        if exponent.get(1..).is_some_and(|power| !is_digits(power.strip_prefix(['+', '-']).unwrap_or(power)))
        {
            return None;
        }
        let (integer, fraction) = match mantissa.split_once(point) {
            Some((integer, fraction)) if is_digits(fraction) => (integer, fraction),
            None if !mantissa.is_empty() => (mantissa, ""),
            _ => return None,
        };
        let separator = integer.chars().find(|c| !c.is_ascii_digit());
        if let Some(separator) = separator {
            let (first, others) = integer.split_once(separator)?;
            let is_valid = (separator == thousands || GROUP_SEPARATORS.contains(&separator))
                && exponent.is_empty()
                && (1..=3).contains(&first.len())
                && !first.starts_with('0')
                && others.split(separator).all(|group| group.len() == 3 && is_digits(group));
            if !is_valid {
                return None;
            }
        }
        let has_plus = text.starts_with('+');
        Some(Number {
            is_negative: unsigned.len() < text.len() && !has_plus,
            has_plus,
            integer,
            is_grouped: separator.is_some(),
            fraction,
            exponent,
        })
    }

    pub(super) fn has_leading_zeros(&self) -> bool {
        self.integer.len() > 1 && self.integer.starts_with('0')
    }

    /// Appends the number in JSON's notation, with the same digits apart from leading zeros.
    pub(super) fn write_json(&self, out: &mut String) {
        out.push_str(self.sign());
        let start = out.len();
        out.extend(self.integer.trim_start_matches('0').chars().filter(char::is_ascii_digit));
        if out.len() == start {
            out.push('0');
        }
        if !self.fraction.is_empty() {
            out.push('.');
        }
        out.push_str(self.fraction);
        out.push_str(self.exponent);
    }

    /// Appends the number without an exponent. Returns `None` if the exponent is too large.
    pub(super) fn write_expanded(&self, out: &mut String) -> Option<()> {
        if self.exponent.is_empty() {
            self.write_json(out);
        } else {
            let (integer, fraction) = self.shifted()?;
            out.extend([self.sign(), &integer, if fraction.is_empty() { "" } else { "." }, &fraction]);
        }
        Some(())
    }

    /// Appends the digits of an integer, which may be written as `12.0` or `1.2e3`.
    pub(super) fn write_integer(&self, out: &mut String) -> Result<(), NotInteger> {
        if self.exponent.is_empty() && self.fraction.bytes().all(|digit| digit == b'0') {
            let is_negative = self.is_negative && self.integer.bytes().any(|digit| digit != b'0');
            Number { is_negative, fraction: "", ..*self }.write_json(out);
            return Ok(());
        }
        let (integer, fraction) = self.shifted().ok_or(NotInteger::Fraction)?;
        if fraction.bytes().any(|digit| digit != b'0') {
            return Err(NotInteger::Fraction);
        }
        if integer.len() >= ROUNDED_DIGITS_MIN && integer.len() > self.integer.len() + self.fraction.len() {
            return Err(NotInteger::Rounded);
        }
        out.extend([if integer == "0" { "" } else { self.sign() }, &integer]);
        Ok(())
    }

    /// The digits before and after the decimal separator, once the exponent is applied.
    fn shifted(&self) -> Option<(String, String)> {
        let power: isize = self.exponent.get(1..).map_or(Some(0), |power| power.parse().ok())?;
        let shift = Some(power.unsigned_abs()).filter(|shift| *shift <= EXPONENT_MAX)?;
        let (mut digits, mut point) = ([self.integer, self.fraction].concat(), self.integer.len());
        if power < 0 {
            digits.insert_str(0, &"0".repeat(shift));
        } else {
            point += shift;
            digits.push_str(&"0".repeat(shift.saturating_sub(self.fraction.len())));
        }
        let (integer, fraction) = digits.split_at(point);
        let integer = integer.trim_start_matches('0');
        Some((if integer.is_empty() { "0" } else { integer }.to_owned(), fraction.to_owned()))
    }

    fn sign(&self) -> &'static str {
        if self.is_negative { "-" } else { "" }
    }
}
