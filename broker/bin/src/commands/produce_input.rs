//! The input of `tidemark produce` as records, from plain lines or from a file in `--format`.

use super::produce::Produce;
use super::produce_file::{self, File, Records};
use super::stdin_lines::{self, Line, Lines, Reservation, unsent_lines_message};
use crate::separator::Separator;
use bytes::Bytes;
use client::producer::Record;

/// What the input holds next.
pub enum Item {
    /// A record. Hold the reservation until its delivery result is known.
    Record(Record, Reservation),
    /// A line that is too long to send, with the reason. The input continues.
    TooLong(String),
    /// Input that cannot be read, with its position and the reason. The input ends here.
    Invalid(String),
}

/// Standard input, which a thread reads.
pub struct Input<'a> {
    options: &'a Produce,
    source: Source,
    line: u64,
}

enum Source {
    Lines { lines: Lines, bytes_max: usize },
    File(Records),
}

impl<'a> Input<'a> {
    /// Starts to read one record from each line.
    pub fn lines(options: &'a Produce, format: stdin_lines::Format) -> Input<'a> {
        Input {
            options,
            source: Source::Lines { lines: stdin_lines::read(format), bytes_max: format.bytes_max },
            line: 0,
        }
    }

    /// Starts to read a file. `bytes_max` is the largest record that the topic may accept.
    pub fn file(options: &'a Produce, file: File, bytes_max: usize) -> Input<'a> {
        Input { options, source: Source::File(produce_file::read(file, bytes_max)), line: 0 }
    }

    /// The line on which the last item starts.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// The next item, or `None` at the end of the input. This function is cancel-safe.
    pub async fn next(&mut self) -> Option<Item> {
        let (lines, bytes_max) = match &mut self.source {
            Source::Lines { lines, bytes_max } => (lines, *bytes_max),
            Source::File(records) => {
                return Some(match records.recv().await? {
                    Ok((formats::Record { line, key, value, headers }, reservation)) => {
                        self.line = line;
                        Item::Record(Record { headers, ..record(self.options, key, value) }, reservation)
                    }
                    Err(why) => Item::Invalid(why),
                });
            }
        };
        loop {
            let line = lines.recv().await?;
            self.line += 1;
            let why = match line {
                // An empty line holds neither a key nor a value, and editors leave one at the end of a file.
                Ok(Line { bytes: Ok(bytes), .. })
                    if bytes.is_empty() && self.options.key_separator.is_some() =>
                {
                    continue;
                }
                Ok(Line { bytes: Ok(bytes), reservation }) => match split(self.options, bytes.into()) {
                    Some(record) => return Some(Item::Record(record, reservation)),
                    None => "the key separator is missing".to_owned(),
                },
                Ok(Line { bytes: Err(length), .. }) => {
                    return Some(Item::TooLong(format!(
                        "it has {length} bytes, but the limit is {bytes_max}: raise the topic's max.message.bytes"
                    )));
                }
                Err(why) => format!("cannot read standard input: {why}"),
            };
            return Some(Item::Invalid(format!("line {}: {why}", self.line)));
        }
    }

    /// The message about input that a signal has left unsent. `holds_last` says that the caller has not sent
    /// the last item either.
    pub fn unsent_message(&mut self, holds_last: bool) -> Option<String> {
        let (line, held) = (self.line, u64::from(holds_last));
        match &mut self.source {
            Source::Lines { lines, .. } => unsent_lines_message(line + 1 - held, held, lines),
            // A file is incomplete even if no record is waiting.
            Source::File(_) if holds_last => Some(format!("interrupted before the record on line {line}")),
            Source::File(_) if line == 0 => Some("interrupted before the first record".to_owned()),
            Source::File(_) => Some(format!("interrupted after the record on line {line}")),
        }
    }
}

/// Parses a line into a record. Returns `None` if it lacks the key separator.
fn split(options: &Produce, line: Bytes) -> Option<Record> {
    let Some(Separator(separator)) = &options.key_separator else {
        return Some(record(options, None, Some(line)));
    };
    let at = line.windows(separator.len()).position(|window| window == separator)?;
    Some(record(options, Some(line.slice(..at)), Some(line.slice(at + separator.len()..))))
}

fn record(options: &Produce, key: Option<Bytes>, value: Option<Bytes>) -> Record {
    Record { topic: options.topic.clone(), partition: options.partition, key, value, ..Record::default() }
}
