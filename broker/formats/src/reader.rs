//! The reader of all formats.

use crate::convert::Converter;
use crate::csv::reader::CsvReader;
use crate::error::ReadError;
use crate::json::reader::JsonReader;
use crate::options::{Format, ReadOptions};
use crate::text::Text;
use bytes::Bytes;

/// A record that was read from a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The line on which the record starts.
    pub line: u64,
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
    text: Text,
    source: Source,
    converter: Converter,
    failed: Option<ReadError>,
}

enum Source {
    Csv(Box<CsvReader>),
    Json(JsonReader),
}

impl Reader {
    /// A reader at the start of a file.
    pub fn new(format: Format, options: ReadOptions) -> Reader {
        let converter = Converter::new(&options);
        let source = match format {
            Format::Csv => Source::Csv(Box::new(CsvReader::new(options))),
            Format::Json | Format::JsonLines => Source::Json(JsonReader::new(format, &options)),
        };
        Reader { text: Text::default(), source, converter, failed: None }
    }

    /// All records of a complete file.
    pub fn read_all(format: Format, options: ReadOptions, bytes: &[u8]) -> Result<Vec<Record>, ReadError> {
        let mut reader = Reader::new(format, options);
        reader.push(bytes);
        reader.finish();
        std::iter::from_fn(|| reader.next_record().transpose()).collect()
    }

    /// Adds the next bytes of the file.
    pub fn push(&mut self, bytes: &[u8]) {
        if self.failed.is_none() {
            self.text.push(bytes);
        }
    }

    /// Marks the end of the file.
    pub fn finish(&mut self) {
        self.text.finish();
    }

    /// The next record, or `None` if it needs more bytes or the file has ended. After an error, every call
    /// returns that error.
    pub fn next_record(&mut self) -> Result<Option<Record>, ReadError> {
        if let Some(error) = &self.failed {
            return Err(error.clone());
        }
        let next = match &mut self.source {
            Source::Csv(csv) => csv.next(&mut self.text, &self.converter),
            Source::Json(json) => json.next(&mut self.text, &self.converter),
        };
        next.inspect_err(|error| self.failed = Some(error.clone()))
    }
}

#[cfg(test)]
#[path = "reader_prop.rs"]
mod properties;
