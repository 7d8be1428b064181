//! The input of `tidemark produce` as records, from plain lines or from a file in `--format`.

use super::Produce;
use super::file_input::{FileInput, Records};
use super::record;
use super::stdin_lines::{self, Line, Lines, Reservation};
use client::producer::Record;

/// The most records that share a reservation.
const GROUP_RECORDS_MAX: usize = 512;

/// What the input holds next.
pub enum Item {
    Record(Record),
    /// The memory of the records since the last such item. Hold it until their delivery results are known.
    GroupEnd(Reservation),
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
    /// The memory of the current group.
    reservation: Option<Reservation>,
}

enum Source {
    Lines { lines: Lines, group: std::vec::IntoIter<Line>, bytes_max: usize, partitions: usize },
    File { groups: Records, group: std::vec::IntoIter<formats::Record> },
}

impl<'a> Input<'a> {
    /// Starts to read one record from each line, or from all input, for a topic with this many partitions.
    pub fn lines(options: &'a Produce, format: stdin_lines::Format, partitions: usize) -> Input<'a> {
        let lines = match options.record.one_record {
            true => stdin_lines::read_whole(format.bytes_max),
            false => stdin_lines::read(format, group_records_max(options)),
        };
        let source =
            Source::Lines { lines, group: Default::default(), bytes_max: format.bytes_max, partitions };
        Input { options, source, line: 0, reservation: None }
    }

    /// Starts to read a file.
    pub fn file(options: &'a Produce, file: FileInput) -> Input<'a> {
        let source =
            Source::File { groups: file.start(group_records_max(options)), group: Default::default() };
        Input { options, source, line: 0, reservation: None }
    }

    /// The line on which the last item starts.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// The next item, or `None` at the end of the input. This function is cancel-safe.
    pub async fn next(&mut self) -> Option<Item> {
        loop {
            if let Some(item) = self.next_in_group().or_else(|| self.reservation.take().map(Item::GroupEnd)) {
                return Some(item);
            }
            self.reservation = Some(match &mut self.source {
                Source::Lines { lines, group, .. } => match lines.groups.recv().await? {
                    Ok((lines, reservation)) => {
                        *group = lines.into_iter();
                        reservation
                    }
                    Err(why) => {
                        self.line += 1;
                        let why = format!("line {}: cannot read standard input: {why}", self.line);
                        return Some(Item::Invalid(why));
                    }
                },
                Source::File { groups, group } => match groups.recv().await? {
                    Ok((records, reservation)) => {
                        *group = records.into_iter();
                        reservation
                    }
                    Err(why) => return Some(Item::Invalid(why)),
                },
            });
        }
    }

    fn next_in_group(&mut self) -> Option<Item> {
        match &mut self.source {
            Source::File { group, .. } => {
                let formats::Record { line, partition, timestamp, key, value, headers } = group.next()?;
                self.line = line;
                let mut record = Record { value, ..record::blank(self.options) };
                record.key = key.or(record.key);
                record.partition = record.partition.or(partition);
                record.timestamp_ms = record.timestamp_ms.or(timestamp);
                record.headers.extend(headers);
                Some(Item::Record(record))
            }
            Source::Lines { group, bytes_max, partitions, .. } => group.find_map(|line| {
                self.line += 1;
                Some(match line {
                    // An empty line holds neither a key nor a value, and editors leave one at a file's end.
                    Ok(bytes) if bytes.is_empty() && record::has_fields(self.options) => return None,
                    Ok(bytes) => match record::from_line(self.options, bytes.into(), *partitions) {
                        Ok(record) => Item::Record(record),
                        Err(why) => Item::Invalid(format!("line {}: {why}", self.line)),
                    },
                    Err(length) => Item::TooLong(format!(
                        "it has {length} bytes, but the limit is {bytes_max}: \
                         raise the topic's max.message.bytes above the line's length"
                    )),
                })
            }),
        }
    }

    /// The message about input that a signal has left unsent. `holds_last` says that the caller has not sent
    /// the last item either.
    pub fn unsent_message(&self, holds_last: bool) -> Option<String> {
        let (line, held) = (self.line, u64::from(holds_last));
        match &self.source {
            Source::Lines { lines, .. } => lines.unsent_message(line + 1 - held),
            // A file is incomplete even if no record is waiting.
            Source::File { .. } if holds_last => {
                Some(format!("interrupted before the record on line {line}"))
            }
            Source::File { .. } if line == 0 => Some("interrupted before the first record".to_owned()),
            Source::File { .. } => Some(format!("interrupted after the record on line {line}")),
        }
    }
}

/// The results of a group are reported in its order, which would hide the time of an acknowledgement.
fn group_records_max(options: &Produce) -> usize {
    if options.report_gaps { 1 } else { GROUP_RECORDS_MAX }
}
