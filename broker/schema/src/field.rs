//! The top-level fields of a schema, which are the columns of a CSV file.

/// One top-level field of a record, message or object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// The field's key in [plain JSON](crate::JsonForm::Plain).
    pub name: String,
    /// The JSON that the field takes, apart from null.
    pub kind: FieldType,
    /// Whether the field accepts null.
    pub nullable: bool,
    /// Whether a value may omit the field.
    pub optional: bool,
}

/// What a field holds in [plain JSON](crate::JsonForm::Plain).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// `true` or `false`.
    Boolean,
    /// A whole number.
    Integer,
    /// A floating-point number.
    Number,
    /// An exact decimal number, written as a string such as `"12.50"`.
    Decimal,
    /// A string. Enum symbols, UUIDs, dates, times and base64 bytes are strings too.
    Text,
    /// An array or an object.
    Nested,
    /// Values of several types.
    Any,
}

/// A kind of date or time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Temporal {
    /// A day.
    Date,
    /// A time of day.
    Time,
    /// A day and a time.
    Timestamp {
        /// The number of decimal places of a second that the field holds.
        digits: u32,
        /// Whether the timestamp has no zone.
        is_local: bool,
    },
}

impl Temporal {
    /// Whether `number` can only be a timestamp in this field's unit. It is then neither a date without
    /// separators, nor a timestamp between 1980 and 2200 in another unit.
    pub fn is_usual_timestamp(self, number: i64) -> bool {
        let Temporal::Timestamp { digits, .. } = self else { return false };
        let seconds = number / 10i64.pow(digits);
        let may_be_date = || {
            let text = number.to_string();
            let has_year = |at: usize| matches!(&text[at..at + 2], "19" | "20");
            matches!(text.len(), 12 | 14 | 17) && (has_year(0) || has_year(4))
        };
        number == 0
            || (315_532_800..7_258_118_400).contains(&seconds)
            || ((10_000_000..253_402_300_800).contains(&seconds.abs()) && !may_be_date())
    }
}

/// The value of one field in [plain JSON](crate::JsonForm::Plain), borrowed from a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldValue<'a> {
    /// No value, so the field takes its default.
    Omitted,
    /// `null`.
    Null,
    /// `true` or `false`.
    Boolean(bool),
    /// A number in JSON's notation.
    Number(&'a str),
    /// A string, without quotes or escapes.
    Text(&'a str),
    /// An array or an object as compact JSON.
    Nested(&'a str),
}
