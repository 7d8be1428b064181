//! The input of `tidemark produce` as records, from plain lines or from a file in `--format`.

use super::Produce;
use super::file_input::{FileInput, Records};
use super::record;
use super::stdin_lines::{self, Line, Lines, Reservation, unsent_lines_message};
use client::producer::Record;

/// The most records of a file that share a reservation.
const GROUP_RECORDS_MAX: usize = 512;

/// What the input holds next.
pub enum Item {
    /// A record. A reservation covers it and the records before it that have none, which belong to the same
    /// group. Hold it until their delivery results are known.
    Record(Record, Option<Reservation>),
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
    Lines { lines: Lines, bytes_max: usize, partitions: usize },
    File { groups: Records, group: std::vec::IntoIter<formats::Record>, reservation: Option<Reservation> },
}

impl<'a> Input<'a> {
    /// Starts to read one record from each line, or from all input, for a topic with this many partitions.
    pub fn lines(options: &'a Produce, format: stdin_lines::Format, partitions: usize) -> Input<'a> {
        let lines = match options.record.one_record {
            true => stdin_lines::read_whole(format.bytes_max),
            false => stdin_lines::read(format),
        };
        Input { options, source: Source::Lines { lines, bytes_max: format.bytes_max, partitions }, line: 0 }
    }

    /// Starts to read a file.
    pub fn file(options: &'a Produce, file: FileInput) -> Input<'a> {
        // The results of a group are reported in its order, which would hide an acknowledgement.
        let groups = file.start(if options.report_gaps { 1 } else { GROUP_RECORDS_MAX });
        let source = Source::File { groups, group: Vec::new().into_iter(), reservation: None };
        Input { options, source, line: 0 }
    }

    /// The line on which the last item starts.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// The next item, or `None` at the end of the input. This function is cancel-safe.
    pub async fn next(&mut self) -> Option<Item> {
        let (lines, bytes_max, partitions) = match &mut self.source {
            Source::Lines { lines, bytes_max, partitions } => (lines, *bytes_max, *partitions),
            Source::File { groups, group, reservation } => {
                if group.len() == 0 {
                    (*group, *reservation) = match groups.recv().await? {
                        Ok((records, reservation)) => (records.into_iter(), Some(reservation)),
                        Err(why) => return Some(Item::Invalid(why)),
                    };
                }
                let formats::Record { line, partition, timestamp, key, value, headers } =
                    group.next().expect("no group is empty");
                self.line = line;
                let mut record = Record { value, ..record::blank(self.options) };
                record.key = key.or(record.key);
                record.partition = record.partition.or(partition);
                record.timestamp_ms = record.timestamp_ms.or(timestamp);
                record.headers.extend(headers);
                return Some(Item::Record(record, reservation.take_if(|_| group.len() == 0)));
            }
        };
        loop {
            let line = lines.recv().await?;
            self.line += 1;
            let why = match line {
                // An empty line holds neither a key nor a value, and editors leave one at the end of a file.
                Ok(Line { bytes: Ok(bytes), .. }) if bytes.is_empty() && record::has_fields(self.options) => {
                    continue;
                }
                Ok(Line { bytes: Ok(bytes), reservation }) => {
                    match record::from_line(self.options, bytes.into(), partitions) {
                        Ok(record) => return Some(Item::Record(record, Some(reservation))),
                        Err(why) => why,
                    }
                }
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
            Source::File { .. } if holds_last => {
                Some(format!("interrupted before the record on line {line}"))
            }
            Source::File { .. } if line == 0 => Some("interrupted before the first record".to_owned()),
            Source::File { .. } => Some(format!("interrupted after the record on line {line}")),
        }
    }
}
