//! Why an import stopped, and the options that may resolve it.

use crate::error::{Cause, Position, ReadError, shorten};
use std::fmt;

/// Why an importer stopped. It has returned all records before this position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[doc(hidden)]
pub struct ImportError {
    pub position: Position,
    /// The name of the column or field, if the problem is in one.
    pub field: Option<String>,
    pub problem: Problem,
}

/// What is wrong with a file. Texts from the file are shortened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[doc(hidden)]
pub enum Problem {
    #[error(transparent)]
    Basic(#[from] Cause),
    /// An error in JSON Lines whose first line starts an array or a longer object.
    #[error(transparent)]
    NotJsonLines(Cause),
    #[error("the first row must name the columns, but it has values like the rows below it, such as {0:?}")]
    RecordAsHeader(String),
    #[error("the first row may be a record: nothing shows that {0:?} is the name of a column")]
    UnprovenHeader(String),
    #[error("{0:?} is ambiguous: the day or the month may come first")]
    AmbiguousDate(String),
    #[error("{0:?} has day and month in another order than the dates before it")]
    MixedDateOrders(String),
    #[error("{0:?} is ambiguous: its year has two digits")]
    ShortYear(String),
    #[error("{0:?} is ambiguous: it has no time zone")]
    MissingZone(String),
    #[error(
        "{0:?} is ambiguous: it may count from 1900, as in a spreadsheet, or from 1970, in several units"
    )]
    NumericDate(String),
    #[error("{0:?} changes the type of this column, but earlier records were already read")]
    ChangedType(String),
    #[error("{0:?} changes what the separators of numbers mean, but earlier records were already read")]
    ChangedSeparator(String),
    #[error("the record needs {bytes} bytes, but max.message.bytes is {bytes_max}")]
    ExceedsTopicLimit { bytes: usize, bytes_max: usize },
    #[error("a record of a compacted topic needs a key")]
    NeedsKey,
}

impl Problem {
    /// The options that may resolve the problem, each with a value. `COLUMN` stands for the column's name.
    pub fn options(&self) -> &'static [(&'static str, &'static str)] {
        match self {
            Problem::NotJsonLines(_) | Problem::Basic(Cause::JsonAsCsv) => &[("format", "json")],
            Problem::AmbiguousDate(_) | Problem::MixedDateOrders(_) => {
                &[("date-order", "dmy"), ("date-order", "mdy")]
            }
            Problem::ShortYear(_) => &[("date-order", "dmy"), ("date-order", "mdy"), ("date-order", "ymd")],
            Problem::MissingZone(_) => &[("time-zone", "UTC"), ("time-zone", "+HH:MM")],
            Problem::RecordAsHeader(_) | Problem::UnprovenHeader(_) => {
                &[("columns", "A,B"), ("header-line", "N")]
            }
            Problem::NumericDate(_) => &[("numeric-dates", "")],
            Problem::ChangedType(_) => &[("text-column", "COLUMN")],
            Problem::Basic(Cause::Encoding(_) | Cause::Nul) => &[("encoding", "NAME")],
            Problem::Basic(Cause::AmbiguousDelimiter(..)) => &[("delimiter", "CHARACTER")],
            Problem::Basic(Cause::UnendedLine) => &[("allow-unended-line", "")],
            Problem::Basic(Cause::NoPartition { .. }) => &[("ignore-partitions", "")],
            Problem::Basic(Cause::NumberOrList(_)) | Problem::ChangedSeparator(_) => {
                &[("decimal", "point"), ("decimal", "comma"), ("text-column", "COLUMN")]
            }
            Problem::Basic(Cause::AmbiguousNumber(_) | Cause::MixedDecimals(_)) => {
                &[("decimal", "point"), ("decimal", "comma")]
            }
            Problem::Basic(Cause::NumberInHeader(_) | Cause::NoKnownColumn(_)) => {
                &[("header-line", "N"), ("columns", "A,B")]
            }
            Problem::Basic(Cause::DelimiterNotInHeader { .. }) => &[("header-line", "N")],
            Problem::Basic(Cause::UnnamedColumn { .. }) => &[("header-line", "N"), ("skip-column", "COLUMN")],
            Problem::Basic(Cause::ShortRow { .. }) => &[("allow-short-rows", "")],
            Problem::Basic(Cause::UnknownColumn(_)) => &[("skip-column", "COLUMN")],
            Problem::Basic(_) | Problem::ExceedsTopicLimit { .. } | Problem::NeedsKey => &[],
        }
    }

    /// Whether the cells of other rows can resolve the problem.
    pub fn depends_on_other_rows(&self) -> bool {
        use Cause::{AmbiguousNumber, MixedDecimals, NumberOrList};
        matches!(
            self,
            Problem::AmbiguousDate(_)
                | Problem::MixedDateOrders(_)
                | Problem::ChangedType(_)
                | Problem::ChangedSeparator(_)
                | Problem::Basic(AmbiguousNumber(_) | NumberOrList(_) | MixedDecimals(_))
        )
    }

    pub(crate) fn at(self, position: Position) -> ImportError {
        ImportError { position, field: None, problem: self }
    }
}

impl ImportError {
    /// The message with the options that may resolve it. `spell` writes an option's name and its value.
    pub fn explain(&self, spell: impl Fn(&str, &str) -> String) -> String {
        let column = self.field.as_deref().map(shorten);
        let option = |(name, value): &(&str, &str)| match *value {
            "COLUMN" => Some(spell(name, column.as_deref()?)),
            _ => Some(spell(name, value)),
        };
        let options: Vec<String> = self.problem.options().iter().filter_map(option).collect();
        match (&self.problem, options.join(" or ")) {
            (_, options) if options.is_empty() => self.to_string(),
            (Problem::NumericDate(_), option) => {
                format!("{self} (write it in ISO 8601, or use {option} if it is the number that Avro stores)")
            }
            (Problem::Basic(Cause::ShortRow { .. }), option) => {
                format!("{self} (use {option} if the missing cells are empty)")
            }
            (_, options) => format!("{self} (use {options})"),
        }
    }
}

impl fmt::Display for ImportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}", self.position.line, self.position.column)?;
        if let Some(field) = &self.field {
            write!(f, " ({:?})", shorten(field))?;
        }
        write!(f, ": {}", self.problem)
    }
}

impl From<ReadError> for ImportError {
    fn from(ReadError { position, field, cause }: ReadError) -> ImportError {
        ImportError { position, field, problem: cause.into() }
    }
}
