//! Lines of standard input on their way to a topic.
//!
//! A line may be long, and the cluster away for minutes: what is read and not told of yet is bounded by its bytes. Then nobody reads on,
//! and whoever writes the lines waits.

use crate::encoding::{UTF8_BOM, Wide};
use std::io::{self, BufRead};
use std::sync::{Arc, Condvar, Mutex};
use tokio::sync::mpsc;

/// Lines that have been read and not been given to the producer.
const LINES_MAX: usize = 1_024;
/// Memory for lines whose fate nobody knows yet, in bytes.
const ROOM_BYTES: usize = 64 << 20;
/// What a line takes besides its own bytes: a task that waits for its fate, and its places in queues.
const LINE_COST: usize = 512;

/// How standard input is divided into lines.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// Only LF ends a line, and every other byte is kept. Otherwise LF, CRLF and CR each end a line, as in Kafka's
    /// console producer, and the input is text: a UTF-8 byte order mark is dropped and UTF-16 is an error.
    pub keep_bytes: bool,
    /// The longest line that is kept, in bytes.
    pub bytes_max: usize,
}

/// A line, without its line end.
pub struct Line {
    /// The line's bytes, or its length if that exceeds [`Format::bytes_max`].
    pub bytes: Result<Vec<u8>, usize>,
    /// To be kept until its fate is known.
    pub share: Share,
}

/// Lines as they come. The first error is the last thing that comes.
pub type Lines = mpsc::Receiver<io::Result<Line>>;

/// Reads standard input.
pub fn read(format: Format) -> Lines {
    let (sender, lines) = mpsc::channel(LINES_MAX);
    std::thread::spawn(move || {
        let (mut reader, room) = (Reader::new(io::stdin().lock(), format), Arc::new(Room::new(ROOM_BYTES)));
        while let Some(line) = reader.next().transpose() {
            let line = line.map(|bytes| {
                let share = Room::take(&room, bytes.as_ref().map_or(0, Vec::capacity) + LINE_COST);
                Line { bytes, share }
            });
            let failed = line.is_err();
            if sender.blocking_send(line).is_err() || failed {
                return;
            }
        }
    });
    lines
}

/// What a signal has kept from being given, in words: `held` lines, the first of which is line `first`, and all that wait behind them.
pub fn left_behind(first: u64, held: u64, lines: &mut Lines) -> Option<String> {
    // No room for more: whoever reads them may be quick.
    lines.close();
    let mut count = held;
    while let Ok(line) = lines.try_recv() {
        count += u64::from(line.is_ok());
    }
    // One more may be in its reader's hands.
    (count > 0)
        .then(|| format!("stopped before line {first}: at least {count} that had been read were not sent"))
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
        let Format { keep_bytes, bytes_max } = self.format;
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
            check_encoding(&line)?;
            if line.starts_with(UTF8_BOM) {
                line.drain(..UTF8_BOM.len());
                length -= UTF8_BOM.len();
            }
        }
        let line = if length > line.len() { Err(length) } else { Ok(line) };
        Ok((has_end || length > 0).then_some(line))
    }
}

/// Rejects UTF-16 and UTF-32, whose line ends and separators are not single bytes.
fn check_encoding(first_line: &[u8]) -> io::Result<()> {
    match Wide::declared(first_line).or_else(|| Wide::guessed(first_line)) {
        None => Ok(()),
        Some(Wide { name, .. }) => Err(io::Error::other(format!(
            "the text is {name}: convert it with `iconv -f {name} -t UTF-8`, or pass --keep-bytes for binary data"
        ))),
    }
}

/// Memory that lines share.
struct Room {
    bytes: usize,
    taken: Mutex<usize>,
    given_back: Condvar,
}

/// A line's part of it, given back when it is dropped.
pub struct Share {
    room: Arc<Room>,
    bytes: usize,
}

impl Room {
    fn new(bytes: usize) -> Room {
        Room { bytes, taken: Mutex::new(0), given_back: Condvar::new() }
    }

    /// Waits until there is room for so much, or nobody else has any.
    fn take(room: &Arc<Room>, bytes: usize) -> Share {
        let taken = room.taken.lock().expect("nobody panics with it");
        let is_short = |taken: &mut usize| *taken > 0 && *taken + bytes > room.bytes;
        let mut taken = room.given_back.wait_while(taken, is_short).expect("nobody panics with it");
        *taken += bytes;
        Share { room: room.clone(), bytes }
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        *self.room.taken.lock().expect("nobody panics with it") -= self.bytes;
        self.room.given_back.notify_one();
    }
}

#[cfg(test)]
#[path = "stdin_lines_test.rs"]
mod tests;
