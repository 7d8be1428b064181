//! The writer of all formats.

use crate::csv::writer::CsvWriter;
use crate::error::WriteError;
use crate::json;
use crate::options::{Format, Metadata, WriteOptions};
use schema::Schema;

/// A key or a value to write.
#[derive(Clone, Copy, Debug, Default)]
pub struct Field<'a> {
    /// The bytes, including any prefix.
    pub bytes: Option<&'a [u8]>,
    /// The schema that the prefix or a header names. Without one, the bytes are written as JSON, text or
    /// base64.
    pub schema: Option<&'a Schema>,
}

/// A record to write.
#[derive(Clone, Copy, Debug, Default)]
pub struct Exported<'a> {
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
    /// The timestamp, in milliseconds since the epoch.
    pub timestamp: i64,
    /// The key.
    pub key: Field<'a>,
    /// The value.
    pub value: Field<'a>,
    /// The headers, in order.
    pub headers: &'a [(&'a str, Option<&'a [u8]>)],
}

/// Converts records to the bytes of a UTF-8 file.
pub struct Writer(Sink);

enum Sink {
    Csv(Box<CsvWriter>),
    Array { metadata: Metadata, is_empty: bool },
    Lines(Metadata),
}

impl Writer {
    /// A writer at the start of a file.
    pub fn new(format: Format, options: WriteOptions) -> Writer {
        Writer(match format {
            Format::Csv => Sink::Csv(Box::new(CsvWriter::new(options))),
            Format::Json => Sink::Array { metadata: options.metadata, is_empty: true },
            Format::JsonLines => Sink::Lines(options.metadata),
        })
    }

    /// Adds the columns that `record` needs to a CSV header that has not been written yet.
    pub fn preview(&mut self, record: &Exported<'_>) {
        if let Sink::Csv(csv) = &mut self.0 {
            csv.preview(record);
        }
    }

    /// Appends `record` to `out`. After an error, `out` is unchanged.
    pub fn write(&mut self, record: &Exported<'_>, out: &mut Vec<u8>) -> Result<(), WriteError> {
        let text = match &mut self.0 {
            Sink::Csv(csv) => csv.write(record)?,
            Sink::Lines(metadata) => json::writer::record(record, *metadata)? + "\n",
            Sink::Array { metadata, is_empty } => {
                let text = json::writer::record(record, *metadata)?;
                out.extend_from_slice(if std::mem::take(is_empty) { b"[\n" } else { b",\n" });
                text
            }
        };
        out.extend_from_slice(text.as_bytes());
        Ok(())
    }

    /// Appends the end of the file: the end of a JSON array, or the header of a CSV file without records.
    pub fn finish(&mut self, out: &mut Vec<u8>) {
        match &mut self.0 {
            Sink::Csv(csv) => out.extend_from_slice(csv.take_header().as_bytes()),
            Sink::Array { is_empty: true, .. } => out.extend_from_slice(b"[]\n"),
            Sink::Array { is_empty: false, .. } => out.extend_from_slice(b"\n]\n"),
            Sink::Lines(_) => {}
        }
    }
}

#[cfg(test)]
#[path = "writer_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "writer_test.rs"]
mod tests;
