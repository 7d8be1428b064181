//! Reads standard input through an importer, on a thread of its own.
//!
//! A regular file is converted twice: first to check it and to decide its columns, and then to send it. A
//! pipe is converted once, as it arrives.

use super::stdin_lines::{self, Reservation};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use formats::{Cause, Format, ImportError, ImportOptions, Importer, Record, Step, TopicLimits};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::fd::AsFd;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot};

/// The size of one read.
const PIECE_BYTES: usize = 128 << 10;
/// The start of a pipe is collected up to this size, because its rows decide how the columns are read.
const FIRST_PIECE_BYTES: usize = 1 << 20;
/// The longest wait for that start, from the first bytes on.
const FIRST_PIECE_WAIT: Duration = Duration::from_millis(100);
/// A group of records ends at this size.
const GROUP_BYTES_MAX: usize = 256 << 10;
/// Memory for records without a delivery result, in bytes.
const BUDGET_BYTES: usize = 16 << 20;

/// Groups of records, each with its share of the memory budget. The stream ends after the first error.
pub type Records = mpsc::Receiver<Result<(Vec<Record>, Reservation), String>>;

/// Standard input as a file of records.
pub struct FileInput {
    importer: Importer,
    source: Source,
    skip_records: u64,
    printed_notices: Vec<String>,
}

enum Source {
    /// `left` bounds a later pass by the length of the first, in case the file grows.
    Regular { file: File, start: u64, left: u64, piece: Vec<u8> },
    /// The thread that reads the pipe starts with the first read.
    Pipe(Option<Receiver<io::Result<Vec<u8>>>>),
}

impl FileInput {
    pub fn new(format: Format, options: ImportOptions, skip_records: u64) -> FileInput {
        let source = regular_file().unwrap_or(Source::Pipe(None));
        let can_restart = matches!(source, Source::Regular { .. });
        let importer = Importer::new(format, ImportOptions { can_restart, ..options });
        FileInput { importer, source, skip_records, printed_notices: Vec::new() }
    }

    /// Converts all input, prints how the columns are read, and reports the number of records.
    pub async fn dry_run(mut self, limits: TopicLimits) -> Result<(), Exit> {
        on_thread(move || {
            let (count, result) = self.check(limits);
            self.print_columns();
            let valid = |place| match count {
                1 => format!("1 record{place} is valid"),
                _ => format!("{count} records{place} are valid"),
            };
            result.map_err(|why| {
                Exit::Client(format!("{why}; the {}; none were written", valid(" before it")))
            })?;
            eprintln_escaped!("{}; none were written", valid(""));
            Ok(())
        })
        .await
    }

    /// Checks all records of a regular file, and returns to its start. A pipe stays as it is.
    pub async fn checked(mut self, limits: TopicLimits) -> Result<FileInput, Exit> {
        if matches!(self.source, Source::Pipe(_)) {
            return Ok(self);
        }
        on_thread(move || {
            let checked = self.check(limits).1.and_then(|()| self.source.rewind(true).map_err(unreadable));
            checked.map_err(|why| Exit::Client(format!("{why}; no records were written")))?;
            self.importer.rewind();
            Ok(self)
        })
        .await
    }

    /// Starts to convert the input, in groups of at most `group_records_max` records.
    pub fn start(mut self, group_records_max: usize) -> Records {
        let (sender, records) = mpsc::channel(2);
        std::thread::spawn(move || {
            let reserve = stdin_lines::budget_of(BUDGET_BYTES);
            let (mut group, mut bytes) = (Vec::new(), 0);
            // A send fails only if the command has already stopped.
            loop {
                let step = self.importer.step();
                let is_record = matches!(step, Ok(Step::Record(_)));
                let (has_ended, error) = match step {
                    Ok(Step::Record(_)) if self.skip_records > 0 => {
                        self.skip_records -= 1;
                        continue;
                    }
                    Ok(Step::Record(record)) => {
                        bytes += memory(&record);
                        group.push(record);
                        (false, None)
                    }
                    Ok(Step::NeedsInput) => (false, None),
                    Ok(Step::End) => (true, None),
                    Ok(Step::Restart) => {
                        unreachable!("a regular file was checked, and a pipe cannot restart")
                    }
                    Err(error) => (true, Some(self.explain(&error))),
                };
                if is_record && group.len() < group_records_max && bytes < GROUP_BYTES_MAX {
                    continue;
                }
                if !is_record {
                    self.print_notices();
                }
                if !group.is_empty() {
                    let reservation = reserve(std::mem::take(&mut bytes));
                    let next = Vec::with_capacity(group.len());
                    if sender.blocking_send(Ok((std::mem::replace(&mut group, next), reservation))).is_err() {
                        return;
                    }
                }
                match if is_record || has_ended { error } else { self.read().err() } {
                    Some(why) => return drop(sender.blocking_send(Err(why))),
                    None if has_ended => return,
                    None => {}
                }
            }
        });
        records
    }

    /// Converts all input. Returns the number of valid records that are not skipped, and the first error.
    fn check(&mut self, limits: TopicLimits) -> (u64, Result<(), String>) {
        let mut count = 0_u64;
        let result = loop {
            let done = match self.importer.step() {
                Ok(Step::Record(_)) if count < self.skip_records => Ok(1),
                Ok(Step::Record(record)) => {
                    limits.check(&record.key, &record.value, &record.headers).map(|()| 1).map_err(|problem| {
                        let remedy = if problem == Cause::NeedsKey { " (use --key-field NAME)" } else { "" };
                        format!("line {}: {problem}{remedy}", record.line)
                    })
                }
                Ok(Step::NeedsInput) => self.read().map(|()| 0),
                Ok(Step::Restart) => {
                    count = 0;
                    self.source.rewind(false).map(|()| 0).map_err(unreadable)
                }
                Ok(Step::End) => break Ok(()),
                Err(error) => Err(self.explain(&error)),
            };
            match done {
                Ok(records) => count += records,
                Err(why) => break Err(why),
            }
        };
        self.print_notices();
        (count.saturating_sub(self.skip_records), result)
    }

    fn read(&mut self) -> Result<(), String> {
        let importer = &mut self.importer;
        let read =
            self.source.read(|piece| if piece.is_empty() { importer.finish() } else { importer.push(piece) });
        read.map_err(unreadable)
    }

    /// The message for `error`, with the options that may resolve it.
    fn explain(&self, error: &ImportError) -> String {
        let message = error.explain(spell);
        match matches!(self.source, Source::Pipe(_)) && error.cause.depends_on_other_rows() {
            true => {
                format!("{message}; with `< FILE` instead of a pipe, all rows decide how a column is read")
            }
            false => message,
        }
    }

    fn print_notices(&mut self) {
        for notice in self.importer.notices_with_header(spell) {
            if !self.printed_notices.contains(&notice) {
                eprintln_escaped!("{notice}");
                self.printed_notices.push(notice);
            }
        }
    }

    fn print_columns(&self) {
        let columns = self.importer.columns();
        let rows = columns.iter().map(|column| [&*column.name, &*column.field, &*column.reading]);
        let rows: Vec<[&str; 3]> = [["COLUMN", "FIELD", "READ AS"]].into_iter().chain(rows).collect();
        let [first, second] =
            [0, 1].map(|at| rows.iter().map(|row| row[at].chars().count()).max().unwrap_or(0));
        for [name, field, reading] in rows.iter().filter(|_| !columns.is_empty()) {
            eprintln_escaped!("{name:first$}  {field:second$}  {reading}");
        }
    }
}

impl Source {
    /// Passes the next piece to `accept`. It is empty at the end of the input.
    fn read(&mut self, mut accept: impl FnMut(&[u8])) -> io::Result<()> {
        match self {
            Source::Regular { file, left, piece, .. } => {
                piece.clear();
                *left -= file.take((*left).min(PIECE_BYTES as u64)).read_to_end(piece)? as u64;
                accept(piece);
            }
            Source::Pipe(Some(pieces)) => accept(&pieces.recv().unwrap_or(Ok(Vec::new()))?),
            Source::Pipe(None) => {
                let pieces = read_pipe();
                let mut first = pieces.recv().unwrap_or(Ok(Vec::new()))?;
                let deadline = Instant::now() + FIRST_PIECE_WAIT;
                let mut stop = None;
                while first.len() < FIRST_PIECE_BYTES && stop.is_none() {
                    match pieces.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                        Ok(piece) => first.extend(piece?),
                        Err(why) => stop = Some(why),
                    }
                }
                accept(&first);
                // The end of the input completes a last row without a line end, which then decides too.
                if stop == Some(RecvTimeoutError::Disconnected) {
                    accept(&[]);
                }
                *self = Source::Pipe(Some(pieces));
            }
        }
        Ok(())
    }

    /// Returns to the start of a regular file. With `keeps_length`, the next pass ends where this one did.
    fn rewind(&mut self, keeps_length: bool) -> io::Result<()> {
        if let Source::Regular { file, start, left, .. } = self {
            *left = if keeps_length { file.stream_position()?.saturating_sub(*start) } else { u64::MAX };
            file.seek(SeekFrom::Start(*start))?;
        }
        Ok(())
    }
}

/// An option of the command, with its value if it has one.
fn spell(name: &str, value: &str) -> String {
    match value.contains(' ') {
        true => format!("--{name} {value:?}"),
        false => format!("--{name} {value}").trim_end().to_owned(),
    }
}

/// Whether standard input is a regular file, which is complete.
pub fn is_regular_file() -> bool {
    regular_file().is_some()
}

fn regular_file() -> Option<Source> {
    let mut file = File::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    let start = file.metadata().ok().filter(|it| it.is_file()).and_then(|_| file.stream_position().ok())?;
    Some(Source::Regular { file, start, left: u64::MAX, piece: Vec::with_capacity(PIECE_BYTES) })
}

/// Starts a thread that reads standard input. The stream ends with the input, or after an error.
fn read_pipe() -> Receiver<io::Result<Vec<u8>>> {
    let (sender, pieces) = sync_channel(2);
    std::thread::spawn(move || {
        let (mut input, mut buffer) = (io::stdin().lock(), vec![0; PIECE_BYTES]);
        loop {
            let piece = match input.read(&mut buffer) {
                Ok(0) => return,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read.map(|length| buffer[..length].to_vec()),
            };
            let has_failed = piece.is_err();
            if sender.send(piece).is_err() || has_failed {
                return;
            }
        }
    });
    pieces
}

async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (sender, result) = oneshot::channel();
    std::thread::spawn(move || sender.send(work()).is_ok());
    result.await.expect("a panic ends the process")
}

fn unreadable(error: io::Error) -> String {
    format!("cannot read standard input: {error}")
}

/// The memory of a record until its delivery result is known.
fn memory(Record { key, value, headers, .. }: &Record) -> usize {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, |bytes| bytes.len());
    let headers = headers.iter().map(|header| size_of_val(header) + header.0.len() + length(&header.1));
    stdin_lines::LINE_OVERHEAD + length(key) + length(value) + headers.sum::<usize>()
}
