//! The released reader, which is an [`Importer`] with fewer options and causes.

use crate::error::{Cause, ReadError};
use crate::import::{Importer, Step};
use crate::import_options::ImportOptions;
use crate::options::{Format, ReadOptions};
use crate::problem::{ImportError, Problem};
use bytes::Bytes;

/// A record that was read from a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The line on which the record starts.
    pub line: u64,
    /// The partition of an exported record.
    pub partition: Option<i32>,
    /// The timestamp of an exported record, in milliseconds since the epoch.
    pub timestamp: Option<i64>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The headers, in order.
    pub headers: Vec<(String, Option<Bytes>)>,
}

/// Converts the bytes of a file to records.
///
/// Call [`Reader::next_record`] until it returns `None` after each [`Reader::push`] and after
/// [`Reader::finish`]. The reader then holds at most one incomplete record.
///
/// The size of the pieces never changes the records of a file that is read without an error. Larger pieces
/// can avoid an error in CSV, because later rows may resolve an ambiguous cell.
pub struct Reader {
    importer: Importer,
}

impl Reader {
    /// A reader at the start of a file.
    pub fn new(format: Format, options: ReadOptions) -> Reader {
        Reader { importer: Importer::new(format, import_options(options, false)) }
    }

    /// All records of a complete file.
    pub fn read_all(format: Format, options: ReadOptions, bytes: &[u8]) -> Result<Vec<Record>, ReadError> {
        let (mut importer, mut records) = (Importer::new(format, import_options(options, true)), Vec::new());
        loop {
            match importer.step().map_err(released)? {
                Step::Record(record) => records.push(record),
                Step::NeedsInput => {
                    importer.push(bytes);
                    importer.finish();
                }
                Step::Restart => records.clear(),
                Step::End => return Ok(records),
            }
        }
    }

    /// Adds the next bytes of the file.
    pub fn push(&mut self, bytes: &[u8]) {
        self.importer.push(bytes);
    }

    /// Marks the end of the file.
    pub fn finish(&mut self) {
        self.importer.finish();
    }

    /// The next record, or `None` if it needs more bytes or the file has ended. After an error, every call
    /// returns that error.
    pub fn next_record(&mut self) -> Result<Option<Record>, ReadError> {
        Ok(match self.importer.step().map_err(released)? {
            Step::Record(record) => Some(record),
            Step::NeedsInput | Step::Restart | Step::End => None,
        })
    }
}

/// A reader has no notices, so it does not rename a column.
fn import_options(read: ReadOptions, can_restart: bool) -> ImportOptions {
    ImportOptions { read, can_restart, rejects_repeated_names: true, ..ImportOptions::default() }
}

/// The error with the closest released cause.
fn released(ImportError { position, field, problem }: ImportError) -> ReadError {
    let cause = match problem {
        Problem::Basic(cause) | Problem::NotJsonLines(cause) => cause,
        Problem::AmbiguousDate(text) | Problem::MixedDateOrders(text) | Problem::ShortYear(text) => {
            Cause::WrongType { text, expected: "a date with one meaning, such as 2024-01-31" }
        }
        Problem::RecordAsHeader(text) | Problem::UnprovenHeader(text) => Cause::NumberInHeader(text),
        Problem::ChangedSeparator(text) => Cause::MixedDecimals(text),
        Problem::MissingZone(text) => Cause::WrongType { text, expected: "a timestamp with a zone" },
        Problem::NumericDate(text) => Cause::SerialDate(text),
        Problem::ChangedType(text)
            if text.starts_with('0') && text.bytes().all(|byte| byte.is_ascii_digit()) =>
        {
            Cause::LeadingZerosAfterNumbers(text)
        }
        Problem::ChangedType(text) => {
            Cause::WrongType { text, expected: "of the type of the cells above it" }
        }
        Problem::ExceedsTopicLimit { bytes_max, .. } => Cause::TooLarge { bytes_max },
        Problem::NeedsKey => Cause::MissingKey,
    };
    ReadError { position, field, cause }
}

#[cfg(test)]
#[path = "reader_prop.rs"]
mod properties;
