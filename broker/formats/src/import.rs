//! The import of a file, which the command line and the REST API share.

use crate::convert::Converter;
use crate::csv::notices::Spell;
use crate::csv::reader::CsvReader;
use crate::error::{Cause, ImportError};
use crate::import_options::ImportOptions;
use crate::json::reader::JsonReader;
use crate::options::Format;
use crate::text::Text;
use bytes::Bytes;

/// Converts the bytes of a file to records.
///
/// The type and the format of a CSV column depend on all its cells. An importer decides them from the rows
/// that it has. If later rows change the decision, it returns [`Step::Restart`] where the input
/// [can be read again](ImportOptions::can_restart), and an error otherwise.
pub struct Importer {
    format: Format,
    options: ImportOptions,
    text: Text,
    source: Source,
    converter: Converter,
    state: State,
    has_record: bool,
}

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

/// What an [`Importer`] returns next.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// The next record.
    Record(Record),
    /// Call [`Importer::push`] or [`Importer::finish`].
    NeedsInput,
    /// Discard the records so far, and push the input again from its start. This happens at most once.
    Restart,
    /// The file has no more records.
    End,
}

/// The row that was taken as the header of a CSV file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeaderReport {
    /// The line, from 1.
    pub line: u64,
    /// The names as the file has them, shortened for a message.
    pub names: Vec<String>,
}

/// How a CSV column is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnReport {
    /// The name in the header.
    pub name: String,
    /// The field that takes the cells, or an empty text.
    pub field: String,
    /// The type and the format, such as `number with a decimal comma`.
    pub reading: String,
}

enum Source {
    Csv(Box<CsvReader>),
    Json(JsonReader),
}

enum State {
    /// Converts records. The importer has not seen all rows yet.
    First,
    /// Only collects what the remaining rows show about the columns.
    Surveying,
    /// Converts records, after it has seen all rows.
    Again,
    Failed(ImportError),
}

impl Importer {
    /// An importer at the start of a file.
    pub fn new(format: Format, options: ImportOptions) -> Importer {
        let source = match format {
            Format::Csv => Source::Csv(Box::new(CsvReader::new(&options))),
            Format::Json | Format::JsonLines => Source::Json(JsonReader::new(format, &options)),
        };
        let (text, converter) = (Text::new(format, &options), Converter::new(format, &options));
        Importer { format, options, text, source, converter, state: State::First, has_record: false }
    }

    /// All records of a complete file.
    pub fn read_all(
        format: Format,
        options: ImportOptions,
        bytes: &[u8],
    ) -> Result<Vec<Record>, ImportError> {
        let mut importer = Importer::new(format, ImportOptions { can_restart: true, ..options });
        let mut records = Vec::new();
        loop {
            match importer.step()? {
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
        if !matches!(self.state, State::Failed(_)) {
            self.text.push(bytes);
        }
    }

    /// Marks the end of the file.
    pub fn finish(&mut self) {
        self.text.finish();
    }

    /// Returns to the start of the file after [`Step::End`], and keeps the decisions about the columns.
    pub fn rewind(&mut self) {
        match &mut self.source {
            Source::Csv(csv) => csv.rewind(&self.options),
            Source::Json(json) => *json = JsonReader::new(self.format, &self.options),
        }
        (self.text, self.state) = (Text::new(self.format, &self.options), State::Again);
    }

    /// The next step. After an error, every call returns that error.
    pub fn step(&mut self) -> Result<Step, ImportError> {
        let next = match (&self.state, &mut self.source) {
            (State::Failed(error), _) => return Err(error.clone()),
            (State::Surveying, Source::Csv(csv)) => {
                if !csv.survey(&mut self.text) {
                    return Ok(Step::NeedsInput);
                }
                self.rewind();
                return Ok(Step::Restart);
            }
            (_, Source::Csv(csv)) => csv.next(&mut self.text, &self.options, &self.converter),
            (_, Source::Json(json)) => json.next(&mut self.text, &self.converter),
        };
        match next {
            Ok(Some(record)) => {
                self.has_record = true;
                Ok(Step::Record(record))
            }
            Ok(None) if self.text.has_ended().is_ok_and(|has_ended| has_ended) => Ok(Step::End),
            Ok(None) => Ok(Step::NeedsInput),
            Err(error) => {
                let may_restart = self.options.can_restart && matches!(self.state, State::First);
                self.state = match may_restart && error.cause.depends_on_other_rows() {
                    true => State::Surveying,
                    false => State::Failed(self.with_format_hint(error)),
                };
                self.step()
            }
        }
    }

    /// The header of a CSV file, once it is found.
    pub fn header(&self) -> Option<HeaderReport> {
        match &self.source {
            Source::Csv(csv) => csv.header(),
            Source::Json(_) => None,
        }
    }

    /// How the columns of a CSV file are read, by the rows so far.
    pub fn columns(&self) -> Vec<ColumnReport> {
        match &self.source {
            Source::Csv(csv) => csv.columns(),
            Source::Json(_) => Vec::new(),
        }
    }

    /// The decisions so far that the user may not expect. `spell` writes an option's name and its value.
    pub fn notices(&self, spell: impl Fn(&str, &str) -> String) -> Vec<String> {
        self.list_notices(&spell, false)
    }

    /// The notices, with one that gives the header even if no title was skipped.
    pub fn notices_with_header(&self, spell: impl Fn(&str, &str) -> String) -> Vec<String> {
        self.list_notices(&spell, true)
    }

    fn list_notices(&self, spell: Spell<'_>, names_header: bool) -> Vec<String> {
        match &self.source {
            Source::Csv(csv) => csv.notices(spell, names_header),
            Source::Json(_) => Vec::new(),
        }
    }

    /// Marks an error in a first line that starts a JSON document.
    fn with_format_hint(&self, error: ImportError) -> ImportError {
        let line = self.text.rest().lines().next().unwrap_or_default();
        let is_document = line.starts_with('[') || line.trim_end() == "{";
        match self.format == Format::JsonLines && !self.has_record && is_document {
            true => ImportError { cause: Cause::NotJsonLines(Box::new(error.cause)), ..error },
            false => error,
        }
    }
}

#[cfg(test)]
#[path = "import_test.rs"]
mod tests;

#[cfg(test)]
#[path = "import_prop.rs"]
mod properties;

#[cfg(test)]
#[path = "pieces_prop.rs"]
mod pieces;
