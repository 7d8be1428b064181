//! Logical types, which plain JSON writes as text.

mod calendar;
pub(super) mod decimal;

use serde_json::Value;

use super::types::Kind;
use crate::Temporal;
use crate::error::shorten;
use crate::limits::MAX_AVRO_DECIMAL_DIGITS;
use crate::tree::Tree;
use crate::wire::Guid;

/// A logical type. `digits` is the number of decimal places of a second: 3, 6 or 9.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Logical {
    Date,
    Time { digits: u32 },
    Timestamp { digits: u32, is_local: bool },
    Decimal { precision: usize, scale: usize },
    Uuid,
}

impl Logical {
    /// The logical type that `tree` gives to `kind`. The specification says to ignore an invalid one.
    pub(super) fn read(kind: &Kind, tree: &Tree) -> Option<Logical> {
        Some(match (tree.text_at("logicalType")?, kind) {
            ("date", Kind::Int) => Logical::Date,
            ("time-millis", Kind::Int) => Logical::Time { digits: 3 },
            ("time-micros", Kind::Long) => Logical::Time { digits: 6 },
            ("uuid", Kind::String | Kind::Fixed(16)) => Logical::Uuid,
            ("decimal", Kind::Bytes | Kind::Fixed(_)) => {
                let number = |tree: &Tree| usize::try_from(tree.as_integer()?).ok();
                let precision = number(tree.get("precision")?)?;
                let scale = tree.get("scale").map_or(Some(0), number)?;
                let fits = match *kind {
                    Kind::Fixed(size) => size <= decimal::MAX_BYTES && precision <= decimal::digits_in(size),
                    _ => precision <= MAX_AVRO_DECIMAL_DIGITS,
                };
                (fits && precision > 0 && scale <= precision)
                    .then_some(Logical::Decimal { precision, scale })?
            }
            (name, Kind::Long) => {
                let utc_name = name.strip_prefix("local-").unwrap_or(name);
                let digits = match utc_name {
                    "timestamp-millis" => 3,
                    "timestamp-micros" => 6,
                    "timestamp-nanos" => 9,
                    _ => return None,
                };
                Logical::Timestamp { digits, is_local: utc_name != name }
            }
            _ => return None,
        })
    }

    pub(super) fn temporal(self) -> Option<Temporal> {
        match self {
            Logical::Date => Some(Temporal::Date),
            Logical::Time { .. } => Some(Temporal::Time),
            Logical::Timestamp { digits, is_local } => Some(Temporal::Timestamp { digits, is_local }),
            Logical::Decimal { .. } | Logical::Uuid => None,
        }
    }

    /// The text of a date or time, if it has one.
    pub(super) fn integer_to_text(self, value: i64) -> Option<String> {
        match self {
            Logical::Date => calendar::format_date(value),
            Logical::Time { digits } => calendar::format_time(value, digits),
            Logical::Timestamp { digits, is_local } => calendar::format_timestamp(value, digits, is_local),
            Logical::Decimal { .. } | Logical::Uuid => None,
        }
    }

    /// Reads a date or time. Digits alone, such as `20240131` or `45365`, seldom are the underlying number,
    /// so only those of a [usual timestamp](Temporal::is_usual_timestamp) are accepted.
    pub(super) fn text_to_integer(self, text: &str) -> Result<i64, String> {
        let (value, example) = match self {
            Logical::Time { digits } => (calendar::parse_time(text, digits), "a time such as 13:45:00.250"),
            Logical::Timestamp { digits, is_local: true } => (
                calendar::parse_timestamp(text, digits, true),
                "a local timestamp such as 2024-01-31T13:45:00.250",
            ),
            Logical::Timestamp { digits, is_local: false } => (
                calendar::parse_timestamp(text, digits, false),
                "a timestamp with a zone, such as 2024-01-31T13:45:00.250Z",
            ),
            _ => (calendar::parse_date(text), "a date such as 2024-01-31"),
        };
        let is_usual = |number: &i64| self.temporal().is_some_and(|kind| kind.is_usual_timestamp(*number));
        value.or_else(|| text.parse().ok().filter(is_usual)).ok_or_else(|| {
            let places = match self {
                Logical::Time { digits } | Logical::Timestamp { digits, .. } => {
                    format!(" (at most {digits} decimal places)")
                }
                _ => String::new(),
            };
            format!("expected {example}{places}, found {:?}", shorten(text))
        })
    }

    /// The text of a decimal or a UUID.
    pub(super) fn bytes_to_text(self, bytes: &[u8]) -> Result<String, String> {
        match self {
            Logical::Decimal { scale, .. } => decimal::format(bytes, scale),
            _ => bytes
                .try_into()
                .map(|uuid| Guid(uuid).to_string())
                .map_err(|_| "a UUID has 16 bytes".to_owned()),
        }
    }

    /// The bytes of a decimal or a UUID, or `None` if `value` has the wrong JSON type.
    pub(super) fn value_to_bytes(
        self,
        value: &Value,
        size: Option<usize>,
    ) -> Option<Result<Vec<u8>, String>> {
        Some(match (self, value) {
            (Logical::Decimal { precision, scale }, Value::String(text)) => {
                decimal::parse(text, precision, scale, size)
            }
            (Logical::Decimal { precision, scale }, Value::Number(number)) => {
                decimal::exact_text(number).and_then(|text| decimal::parse(&text, precision, scale, size))
            }
            (Logical::Uuid, Value::String(text)) => match text.parse() {
                Ok(Guid(bytes)) => Ok(bytes.to_vec()),
                Err(_) => Err(format!("expected a UUID, found {:?}", shorten(text))),
            },
            _ => return None,
        })
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
