//! Reads the lines of standard input for `tidemark produce`.
//!
//! Lines may be long and the cluster may be unavailable for minutes, so the memory for lines without a
//! delivery result is bounded. At the limit the reader stops, which blocks the process that writes to the
//! pipe.

use formats::Encoding;
use std::io::{self, BufRead, BufReader, Read};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use tokio::sync::mpsc;

/// Maximum number of groups that have been read but not yet passed to the producer.
const GROUPS_MAX: usize = 2;
/// The most bytes of one read.
const READ_BYTES: usize = 64 << 10;
/// Memory for lines without a delivery result, in bytes.
const BUDGET_BYTES: usize = 64 << 20;
/// Memory per line besides its content, in bytes: the state of its delivery, and its queue entries.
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

/// A line's bytes without its line end, or its length if that exceeds [`Format::bytes_max`].
pub type Line = Result<Vec<u8>, usize>;

/// The lines that a thread reads.
pub struct Lines {
    /// Groups of lines, each with its share of the memory budget. They end after the first error.
    pub groups: mpsc::Receiver<io::Result<(Vec<Line>, Reservation)>>,
    /// The number of lines of which the thread has read a byte.
    begun: Arc<AtomicU64>,
}

/// Starts a thread that reads standard input, in groups of at most `group_lines_max` lines.
pub fn read(format: Format, group_lines_max: usize) -> Lines {
    let mut reader = Reader::new(BufReader::with_capacity(READ_BYTES, io::stdin()), format);
    Lines::start(
        reader.begun.clone(),
        std::iter::from_fn(move || reader.next_group(group_lines_max).transpose()),
    )
}

/// Starts a thread that reads all of standard input as one line, with every byte kept.
pub fn read_whole(bytes_max: usize) -> Lines {
    let begun = Arc::new(AtomicU64::new(0));
    let counted = begun.clone();
    let read = move || {
        let (mut input, mut bytes) = (io::stdin().lock(), Vec::new());
        counted.store(u64::from(!input.fill_buf()?.is_empty()), Ordering::Relaxed);
        (&mut input).take(bytes_max as u64).read_to_end(&mut bytes)?;
        let excess = io::copy(&mut input, &mut io::sink())? as usize;
        Ok(vec![if excess == 0 { Ok(bytes) } else { Err(bytes_max + excess) }])
    };
    Lines::start(begun, std::iter::once_with(read))
}

/// A new memory budget, as a function that blocks until it can reserve that many bytes.
pub fn budget_of(bytes: usize) -> impl Fn(usize) -> Reservation {
    let budget = Arc::new(MemoryBudget::new(bytes));
    move |bytes| MemoryBudget::reserve(&budget, bytes)
}

impl Lines {
    fn start(
        begun: Arc<AtomicU64>,
        input: impl Iterator<Item = io::Result<Vec<Line>>> + Send + 'static,
    ) -> Lines {
        let (sender, groups) = mpsc::channel(GROUPS_MAX);
        let reserve = budget_of(BUDGET_BYTES);
        std::thread::spawn(move || {
            for group in input {
                let group = group.map(|lines| {
                    let memory = |line: &Line| LINE_OVERHEAD + line.as_ref().map_or(0, Vec::capacity);
                    let reservation = reserve(lines.iter().map(memory).sum());
                    (lines, reservation)
                });
                let failed = group.is_err();
                if sender.blocking_send(group).is_err() || failed {
                    return;
                }
            }
        });
        Lines { groups, begun }
    }

    /// The message about the lines from number `first` on that were read, but not sent because of a signal.
    pub fn unsent_message(&self, first: u64) -> Option<String> {
        let count = (self.begun.load(Ordering::Relaxed) + 1).saturating_sub(first);
        // The reader's buffer may hold more, hence "at least".
        (count > 0)
            .then(|| format!("stopped before line {first}: at least {count} lines were read but not sent"))
    }
}

/// Divides its input into lines.
struct Reader<R> {
    input: BufReader<R>,
    format: Format,
    /// No line has been read yet.
    at_start: bool,
    /// The last line ended in CR, so an LF that follows belongs to it. The reader does not wait for that LF.
    after_cr: bool,
    begun: Arc<AtomicU64>,
}

impl<R: Read> Reader<R> {
    fn new(input: BufReader<R>, format: Format) -> Reader<R> {
        Reader { input, format, at_start: true, after_cr: false, begun: Arc::default() }
    }

    /// The next line, and up to `lines_max` with those that need no further read. `None` at the end.
    fn next_group(&mut self, lines_max: usize) -> io::Result<Option<Vec<Line>>> {
        let Some(first) = self.next()? else { return Ok(None) };
        let mut lines = vec![first];
        // An LF in the first byte may belong to the line before.
        while lines.len() < lines_max && self.input.buffer().get(1..).is_some_and(|it| it.contains(&b'\n')) {
            lines.extend(self.next()?);
        }
        Ok(Some(lines))
    }

    /// The next line. `None` at the end of the input.
    fn next(&mut self) -> io::Result<Option<Line>> {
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
            self.begun.fetch_add(u64::from(length == 0), Ordering::Relaxed);
            let end = memchr::memchr2(b'\n', if keep_bytes { b'\n' } else { b'\r' }, buffer);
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
