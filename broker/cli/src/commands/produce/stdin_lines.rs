//! Reads the lines of standard input for `tidemark produce`.
//!
//! Lines may be long and the cluster may be unavailable for minutes, so the memory for lines without a
//! delivery result is bounded. At the limit the reader stops, which blocks the process that writes to the
//! pipe.

use formats::Encoding;
use std::io::{self, BufRead, Read};
use std::sync::{Arc, Condvar, Mutex};
use tokio::sync::mpsc;

/// Maximum number of lines that have been read but not yet passed to the producer.
const LINES_MAX: usize = 1_024;
/// Memory for lines without a delivery result, in bytes.
const BUDGET_BYTES: usize = 64 << 20;
/// Memory per line besides its content, in bytes: the task that awaits its delivery, and its queue entries.
pub const LINE_OVERHEAD: usize = 512;

/// How standard input is divided into lines.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// Only LF ends a line, and every other byte is kept. Otherwise LF, CRLF and CR each end a line, as in
    /// Kafka's console producer, and the input is text: the byte order mark of UTF-8 is dropped, and that of
    /// UTF-16 is an error.
    pub keep_bytes: bool,
    /// The longest line that is kept, in bytes.
    pub bytes_max: usize,
    /// Whether input that ends inside a line is an error, because it may be truncated.
    pub needs_line_end: bool,
}

/// A line, without its line end.
pub struct Line {
    /// The line's bytes, or its length if that exceeds [`Format::bytes_max`].
    pub bytes: Result<Vec<u8>, usize>,
    /// The line's share of the memory budget. Hold it until the delivery result is known.
    pub reservation: Reservation,
}

/// The stream of lines. It ends after the first error.
pub type Lines = mpsc::Receiver<io::Result<Line>>;

/// Starts a thread that reads standard input.
pub fn read(format: Format) -> Lines {
    let (sender, lines) = mpsc::channel(LINES_MAX);
    std::thread::spawn(move || {
        let (mut reader, reserve) = (Reader::new(io::stdin().lock(), format), budget());
        while let Some(line) = reader.next().transpose() {
            let line = line.map(|bytes| {
                let reservation = reserve(bytes.as_ref().map_or(0, Vec::capacity));
                Line { bytes, reservation }
            });
            let failed = line.is_err();
            if sender.blocking_send(line).is_err() || failed {
                return;
            }
        }
    });
    lines
}

/// Starts a thread that reads all of standard input as one line, with every byte kept.
pub fn read_whole(bytes_max: usize) -> Lines {
    let (sender, lines) = mpsc::channel(1);
    let read = move || {
        let (mut input, mut bytes) = (io::stdin().lock(), Vec::new());
        (&mut input).take(bytes_max as u64).read_to_end(&mut bytes)?;
        let excess = io::copy(&mut input, &mut io::sink())? as usize;
        let bytes = if excess == 0 { Ok(bytes) } else { Err(bytes_max + excess) };
        Ok(Line { bytes, reservation: budget()(0) })
    };
    std::thread::spawn(move || sender.blocking_send(read()).is_ok());
    lines
}

/// A new memory budget, as a function that blocks until it can reserve memory for a line of that many bytes.
fn budget() -> impl Fn(usize) -> Reservation {
    budget_of(BUDGET_BYTES)
}

/// As [`budget`], with this many bytes.
pub fn budget_of(bytes: usize) -> impl Fn(usize) -> Reservation {
    let budget = Arc::new(MemoryBudget::new(bytes));
    move |bytes| MemoryBudget::reserve(&budget, bytes + LINE_OVERHEAD)
}

/// The message about lines that were read but not sent because of a signal: the `held` lines starting at line
/// number `first`, and all lines still queued.
pub fn unsent_lines_message(first: u64, held: u64, lines: &mut Lines) -> Option<String> {
    // Close the channel first, or the reader thread could refill it as fast as it is drained.
    lines.close();
    let mut count = held;
    while let Ok(line) = lines.try_recv() {
        count += u64::from(line.is_ok());
    }
    // The reader thread may hold one more line, hence "at least".
    (count > 0).then(|| format!("stopped before line {first}: at least {count} lines were read but not sent"))
}

/// Divides its input into lines.
struct Reader<R> {
    input: R,
    format: Format,
    /// No line has been read yet.
    at_start: bool,
    /// The last line ended in CR, so an LF that follows belongs to it. The reader does not wait for that LF.
    after_cr: bool,
}

impl<R: BufRead> Reader<R> {
    fn new(input: R, format: Format) -> Reader<R> {
        Reader { input, format, at_start: true, after_cr: false }
    }

    /// The next line, as [`Line::bytes`] has it. `None` at the end of the input.
    fn next(&mut self) -> io::Result<Option<Result<Vec<u8>, usize>>> {
        let Format { keep_bytes, bytes_max, needs_line_end } = self.format;
        let (mut line, mut length) = (Vec::new(), 0);
        let has_end = loop {
            let buffer = match self.input.fill_buf() {
                Ok([]) => break false,
                Ok(buffer) => buffer,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if std::mem::take(&mut self.after_cr) && buffer[0] == b'\n' {
                self.input.consume(1);
                continue;
            }
            let end = buffer.iter().position(|byte| *byte == b'\n' || (*byte == b'\r' && !keep_bytes));
            let part = &buffer[..end.unwrap_or(buffer.len())];
            line.extend_from_slice(&part[..part.len().min(bytes_max - line.len())]);
            length += part.len();
            self.after_cr = end.is_some_and(|at| buffer[at] == b'\r');
            let used = part.len() + usize::from(end.is_some());
            self.input.consume(used);
            if end.is_some() {
                break true;
            }
        };
        if std::mem::take(&mut self.at_start) && !keep_bytes {
            let mark = utf8_mark_length(&line)?;
            line.drain(..mark);
            length -= mark;
        }
        if needs_line_end && !has_end && length > 0 {
            return Err(io::Error::other(
                "it ends inside this line, and may be truncated (use --allow-unended-line)",
            ));
        }
        let line = if length > line.len() { Err(length) } else { Ok(line) };
        Ok((has_end || length > 0).then_some(line))
    }
}

/// The length of the byte order mark. Rejects UTF-16, whose line ends and separators are not single bytes.
fn utf8_mark_length(first_line: &[u8]) -> io::Result<usize> {
    match Encoding::marked(first_line) {
        None => Ok(0),
        Some(("UTF-8", length)) => Ok(length),
        Some((name, _)) => Err(io::Error::other(format!(
            "the text is {name}: convert it with `iconv -f {name} -t UTF-8`, or pass --keep-bytes for binary data"
        ))),
    }
}

/// The memory budget that all buffered lines share.
struct MemoryBudget {
    bytes: usize,
    reserved: Mutex<usize>,
    released: Condvar,
}

/// A reservation in the memory budget, released on drop.
pub struct Reservation {
    budget: Arc<MemoryBudget>,
    bytes: usize,
}

impl MemoryBudget {
    fn new(bytes: usize) -> MemoryBudget {
        MemoryBudget { bytes, reserved: Mutex::new(0), released: Condvar::new() }
    }

    /// Reserves `bytes`, blocking until they are available or nothing else is reserved.
    fn reserve(budget: &Arc<MemoryBudget>, bytes: usize) -> Reservation {
        let reserved = budget.reserved.lock().expect("the lock is not poisoned");
        let is_short = |reserved: &mut usize| *reserved > 0 && *reserved + bytes > budget.bytes;
        let mut reserved = budget.released.wait_while(reserved, is_short).expect("the lock is not poisoned");
        *reserved += bytes;
        Reservation { budget: budget.clone(), bytes }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *self.budget.reserved.lock().expect("the lock is not poisoned") -= self.bytes;
        self.budget.released.notify_one();
    }
}

#[cfg(test)]
#[path = "stdin_lines_test.rs"]
mod tests;
