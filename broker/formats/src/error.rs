//! Why a file cannot be read, or a record cannot be written.

use std::fmt;

/// The most characters of a cell or a name that a message repeats.
const QUOTED_CHARS_MAX: usize = 60;

/// A place in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The line, from 1. LF, CRLF and CR each end a line.
    pub line: u64,
    /// The column, from 1. It counts cells in CSV and characters in JSON.
    pub column: u64,
}

/// Why an importer stopped. It has returned all records before this position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ImportError {
    /// Where the problem is.
    pub position: Position,
    /// The name of the column or field, if the problem is in one.
    pub field: Option<String>,
    /// The problem.
    pub cause: Cause,
}

impl ImportError {
    /// The message with the options that may resolve it. `spell` writes an option's name and its value.
    pub fn explain(&self, spell: impl Fn(&str, &str) -> String) -> String {
        let column = self.field.as_deref().map(shorten);
        let option = |(name, value): &(&str, &str)| match *value {
            "COLUMN" => Some(spell(name, column.as_deref()?)),
            _ => Some(spell(name, value)),
        };
        let options: Vec<String> = self.cause.options().iter().filter_map(option).collect();
        match (&self.cause, options.join(" or ")) {
            (_, options) if options.is_empty() => self.to_string(),
            (Cause::NumericDate(_), option) => {
                format!("{self} (write it in ISO 8601, or use {option} if it is the number that Avro stores)")
            }
            (Cause::ShortRow { .. }, option) => {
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
        write!(f, ": {}", self.cause)
    }
}

/// What is wrong with a file. Texts from the file are shortened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each variant's message documents it")]
pub enum Cause {
    #[error("the text is not valid {0}: save the file as UTF-8")]
    Encoding(&'static str),
    #[error("the file is {0}, not text: save it as UTF-8 CSV or JSON")]
    NotText(&'static str),
    #[error(
        "found a NUL character, as in binary data or UTF-16 without a byte order mark: save the file as UTF-8"
    )]
    Nul,
    #[error("the input ends inside this line, and may be truncated")]
    UnendedLine,
    #[error("the record is longer than {bytes_max} bytes")]
    TooLarge { bytes_max: usize },
    #[error("the row has more than {0} cells")]
    TooManyColumns(usize),
    #[error("the value has more than {0} levels of nesting")]
    TooDeep(usize),

    #[error("the quote that opens this cell is never closed")]
    UnclosedQuote,
    #[error("text follows the closing quote: write a quote inside a quoted cell twice")]
    TextAfterQuote,
    #[error("the delimiter is ambiguous: the header contains both {0:?} and {1:?}")]
    AmbiguousDelimiter(char, char),
    #[error("{0:?} cannot be the delimiter")]
    InvalidDelimiter(char),
    #[error("the row contains {found:?}, but the header on line {header_line} has only one column")]
    DelimiterNotInHeader { found: char, header_line: u64 },
    #[error("the first row must name the columns, but it contains the number {0:?}")]
    NumberInHeader(String),
    #[error("the file is JSON, not CSV")]
    JsonAsCsv,
    #[error("the file ends before line {0}, where the header was expected")]
    NoHeader(u64),
    #[error("column {0} has the same name")]
    DuplicateColumn(u64),
    #[error("the row repeats the header, as if two files were concatenated")]
    RepeatedHeader,
    #[error("the cell has a value, but the header on line {header_line} has no name for its column")]
    UnnamedColumn { header_line: u64 },
    #[error(
        "the row ends after {cells} of the {columns} columns that the header on line {header_line} names"
    )]
    ShortRow { cells: usize, columns: usize, header_line: u64 },
    #[error("the schema has no such field; its fields are {0}")]
    UnknownColumn(String),
    #[error("no name in the header is a field of the schema; its fields are {0}")]
    NoKnownColumn(String),
    #[error("the header has no column {0:?}")]
    MissingColumn(String),
    #[error("the row has both fields and a whole value, or two keys")]
    ConflictingCells,
    #[error("the cell is empty, but the schema requires a value")]
    EmptyCell,
    #[error("{text:?} is not {expected}")]
    WrongType { text: String, expected: &'static str },
    #[error("{0:?} is ambiguous: its separator may be a decimal separator or a thousands separator")]
    AmbiguousNumber(String),
    #[error("{0:?} is ambiguous: it may be a number, a list or a code")]
    NumberOrList(String),
    #[error("{0:?} has a different decimal separator than the numbers before it")]
    MixedDecimals(String),
    #[error("{0:?} has leading zeros, which the schema's number would lose")]
    LeadingZeros(String),
    #[error("{0:?} may have lost digits in a spreadsheet: write the integer in full")]
    RoundedInteger(String),
    #[error("the integer {0} would lose digits as a floating-point number")]
    InexactInteger(String),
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

    #[error("invalid JSON: {0}")]
    Json(String),
    /// An error in JSON Lines whose first line starts an array or a longer object.
    #[error("{0}")]
    NotJsonLines(Box<Cause>),
    #[error("the object has the key {0} twice")]
    DuplicateKey(String),
    #[error("{0}")]
    Envelope(&'static str),
    #[error("the record is from partition {partition}, but the topic has {count} partitions")]
    NoPartition { partition: i32, count: usize },
    #[error("the key field is missing or null")]
    MissingKey,
    #[error("the {part} does not fit schema {id}: {message}")]
    Schema { part: &'static str, id: i32, message: String },
    #[error("the record needs {bytes} bytes, but max.message.bytes is {bytes_max}")]
    ExceedsTopicLimit { bytes: usize, bytes_max: usize },
    #[error("a record of a compacted topic needs a key")]
    NeedsKey,
}

impl Cause {
    /// The options that may resolve the problem, each with a value. `COLUMN` stands for the column's name.
    pub fn options(&self) -> &'static [(&'static str, &'static str)] {
        match self {
            Cause::NotJsonLines(_) | Cause::JsonAsCsv => &[("format", "json")],
            Cause::AmbiguousDate(_) | Cause::MixedDateOrders(_) => {
                &[("date-order", "dmy"), ("date-order", "mdy")]
            }
            Cause::ShortYear(_) => &[("date-order", "dmy"), ("date-order", "mdy"), ("date-order", "ymd")],
            Cause::MissingZone(_) => &[("time-zone", "UTC"), ("time-zone", "+HH:MM")],
            Cause::RecordAsHeader(_) | Cause::UnprovenHeader(_) => {
                &[("columns", "A,B"), ("header-line", "N")]
            }
            Cause::NumericDate(_) => &[("numeric-dates", "")],
            Cause::ChangedType(_) => &[("text-column", "COLUMN")],
            Cause::Encoding(_) | Cause::Nul => &[("encoding", "NAME")],
            Cause::AmbiguousDelimiter(..) => &[("delimiter", "CHARACTER")],
            Cause::UnendedLine => &[("allow-unended-line", "")],
            Cause::NoPartition { .. } => &[("ignore-partitions", "")],
            Cause::NumberOrList(_) | Cause::ChangedSeparator(_) => {
                &[("decimal", "point"), ("decimal", "comma"), ("text-column", "COLUMN")]
            }
            Cause::AmbiguousNumber(_) | Cause::MixedDecimals(_) => {
                &[("decimal", "point"), ("decimal", "comma")]
            }
            Cause::NumberInHeader(_) | Cause::NoKnownColumn(_) => &[("header-line", "N"), ("columns", "A,B")],
            Cause::DelimiterNotInHeader { .. } => &[("header-line", "N")],
            Cause::UnnamedColumn { .. } => &[("header-line", "N"), ("skip-column", "COLUMN")],
            Cause::ShortRow { .. } => &[("allow-short-rows", "")],
            Cause::UnknownColumn(_) => &[("skip-column", "COLUMN")],
            _ => &[],
        }
    }

    /// Whether the cells of other rows can resolve the problem.
    pub fn depends_on_other_rows(&self) -> bool {
        matches!(
            self,
            Cause::AmbiguousDate(_)
                | Cause::MixedDateOrders(_)
                | Cause::ChangedType(_)
                | Cause::ChangedSeparator(_)
                | Cause::AmbiguousNumber(_)
                | Cause::NumberOrList(_)
                | Cause::MixedDecimals(_)
        )
    }

    pub(crate) fn at(self, position: Position) -> ImportError {
        ImportError { position, field: None, cause: self }
    }

    pub(crate) fn in_field(self, position: Position, field: &str) -> ImportError {
        ImportError { position, field: Some(field.to_owned()), cause: self }
    }

    pub(crate) fn wrong_type(text: &str, expected: &'static str) -> Cause {
        Cause::WrongType { text: shorten(text), expected }
    }
}

/// Why a record cannot be written. The writer can continue with the next record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each variant's message documents it")]
pub enum WriteError {
    #[error("the {part} does not fit its schema: {message}")]
    Schema { part: &'static str, message: String },
    #[error("the record needs the column {0:?}, which the CSV header does not have")]
    MissingColumn(String),
    #[error("the value has a field {0:?}, and CSV uses that name for record metadata")]
    ReservedName(String),
    #[error("the records have more than {0} fields, which is the limit for CSV")]
    TooManyColumns(usize),
}

impl WriteError {
    /// Whether [`WriteOptions::columns`](crate::WriteOptions::columns) resolves the error.
    pub fn needs_columns(&self) -> bool {
        matches!(self, WriteError::MissingColumn(_) | WriteError::TooManyColumns(_))
    }
}

/// The start of `text`, short enough for a message.
pub(crate) fn shorten(text: &str) -> String {
    match text.char_indices().nth(QUOTED_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
