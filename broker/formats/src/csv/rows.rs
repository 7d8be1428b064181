//! Splits text into rows and cells.
//!
//! The `csv` crate reads R's text `"NA"` like its missing value `NA`, and `1, "Smith, John"` as three cells.

use super::COLUMNS_MAX;
use super::class::Class;
use crate::error::{Cause, ImportError, Position};
use crate::text::Text;
use std::ops::Range;

/// The delimiters that are recognized in a header. A name may contain the last one.
pub(super) const DELIMITERS: [char; 4] = [',', ';', '\t', '|'];
const BOM: &[u8] = "\u{feff}".as_bytes();

/// The text between a cell's quotes, or without the surrounding spaces if it has no quotes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cell {
    start: usize,
    end: usize,
    pub(super) line: u64,
    pub(super) class: Class,
    pub(super) is_quoted: bool,
    /// Whether the range is in [`Cells::rewritten`] instead of the file's text.
    is_rewritten: bool,
}

impl Cell {
    pub(super) fn is_empty(&self) -> bool {
        self.start == self.end
    }

    pub(super) fn clear(&mut self) {
        self.end = self.start;
    }
}

/// The cells of several rows. They refer to the text, so the caller consumes it only after it has used them.
#[derive(Default)]
pub(super) struct Cells {
    pub(super) all: Vec<Cell>,
    /// The text of the cells that have doubled quotes or converted line ends.
    rewritten: String,
}

impl Cells {
    #[inline]
    pub(super) fn text<'a>(&'a self, cell: &Cell, source: &'a str) -> &'a str {
        &(if cell.is_rewritten { self.rewritten.as_str() } else { source })[cell.start..cell.end]
    }

    /// Appends empty cells to the last row, which is `row`, until it has `width`. Returns its new range.
    pub(super) fn pad(&mut self, row: Range<usize>, width: usize) -> Range<usize> {
        let last = self.all[row.end - 1];
        let end = row.end.max(row.start + width);
        self.all.resize(end, Cell { end: last.start, class: Class::NONE, is_quoted: false, ..last });
        row.start..end
    }

    pub(super) fn clear(&mut self) {
        self.all.clear();
        self.rewritten.clear();
    }
}

/// A place between two rows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Splitter {
    pub(super) delimiter: u8,
    /// The offset in the unconsumed text.
    pub(super) offset: usize,
    pub(super) line: u64,
    bytes_max: usize,
    /// Whether the last line ended with a CR, which an LF may follow.
    after_cr: bool,
    /// Whether the last row ended with CR or CRLF.
    rows_end_with_cr: bool,
    /// The bytes of an incomplete row that were already searched for its end.
    searched: usize,
}

/// Why a row has no end.
enum Stop {
    /// The available text ends in the cell that starts on this line.
    Incomplete(u64),
    Invalid(u64, Cause),
}

impl Splitter {
    pub(super) fn new(bytes_max: usize) -> Splitter {
        let (after_cr, rows_end_with_cr) = (false, false);
        Splitter { delimiter: b',', offset: 0, line: 1, bytes_max, after_cr, rows_end_with_cr, searched: 0 }
    }

    /// Consumes the text before this place.
    pub(super) fn consume(&mut self, text: &mut Text) {
        text.consume(std::mem::take(&mut self.offset));
    }

    /// The text from the next row on.
    pub(super) fn rest<'a>(&mut self, text: &'a Text) -> &'a str {
        if let (true, Some(next)) = (self.after_cr, text.rest().as_bytes().get(self.offset)) {
            (self.offset, self.after_cr) = (self.offset + usize::from(*next == b'\n'), false);
        }
        &text.rest()[self.offset..]
    }

    /// Skips the available text of the current line whatever its quotes, and returns whether the line ended.
    pub(super) fn skip_line(&mut self, text: &Text) -> bool {
        let rest = self.rest(text).as_bytes();
        let end = memchr::memchr2(b'\n', b'\r', rest);
        self.offset += end.map_or(rest.len(), |end| end + 1);
        if let Some(end) = end {
            (self.line, self.after_cr) = (self.line + 1, rest[end] == b'\r');
        }
        end.is_some()
    }

    /// Appends the cells of the next row, which may all be empty. Returns `None` if no complete row is left.
    pub(super) fn next(
        &mut self,
        text: &Text,
        cells: &mut Cells,
    ) -> Result<Option<Range<usize>>, ImportError> {
        let (rest, first) = (self.rest(text).as_bytes(), cells.all.len());
        let (ended, is_cut) = (text.has_ended(), rest.len() > self.bytes_max);
        let has_no_end = || memchr::memchr2(b'\n', b'\r', &rest[self.searched..]).is_none();
        match ended {
            Ok(true) if rest.is_empty() => return Ok(None),
            Ok(false) if self.searched > 0 && !is_cut && has_no_end() => {
                self.searched = rest.len();
                return Ok(None);
            }
            _ => {}
        }
        let limit = self.offset + if is_cut { self.bytes_max + 1 } else { rest.len() };
        let bytes = &text.rest().as_bytes()[..limit];
        let stop = match self.split(bytes, matches!(ended, Ok(true)) && !is_cut, &mut cells.all) {
            Ok(needs_rewriting) => {
                if needs_rewriting {
                    self.rewrite(text.rest(), first, cells);
                }
                return Ok(Some(first..cells.all.len()));
            }
            Err(stop) => stop,
        };
        let column = (cells.all.len() - first) as u64 + 1;
        cells.all.truncate(first);
        let (line, cause) = match (stop, ended) {
            (Stop::Invalid(line, cause), _) => (line, cause),
            (Stop::Incomplete(line), _) if is_cut => (line, Cause::TooLarge { bytes_max: self.bytes_max }),
            (Stop::Incomplete(line), Err(cause)) => (line, cause),
            (Stop::Incomplete(line), Ok(true)) => (line, Cause::UnclosedQuote),
            (Stop::Incomplete(_), Ok(false)) => {
                self.searched = rest.len();
                return Ok(None);
            }
        };
        Err(cause.at(Position { line, column }))
    }

    /// Splits one row and moves behind it. Returns whether a quoted cell has a quote or a line end.
    fn split(&mut self, bytes: &[u8], is_last: bool, cells: &mut Vec<Cell>) -> Result<bool, Stop> {
        let (delimiter, first) = (self.delimiter, cells.len());
        let is_padding = |byte: u8| matches!(byte, b' ' | b'\t') && byte != delimiter;
        let (mut at, mut line, mut needs_rewriting) = (self.offset, self.line, false);
        loop {
            let cell_line = line;
            loop {
                match bytes.get(at) {
                    Some(&byte) if is_padding(byte) => at += 1,
                    // Concatenated files have a byte order mark at the start of a line.
                    Some(0xef) if bytes[at..].starts_with(BOM) => at += BOM.len(),
                    _ => break,
                }
            }
            let is_quoted = bytes.get(at) == Some(&b'"');
            let start = at + usize::from(is_quoted);
            let mut end;
            if is_quoted {
                end = closing_quote(bytes, start).ok_or(Stop::Incomplete(cell_line))?;
                let inside = &bytes[start..end];
                if memchr::memchr3(b'"', b'\n', b'\r', inside).is_some() {
                    (needs_rewriting, line) = (true, line + count_line_ends(inside));
                }
                at = end + 1 + bytes[end + 1..].iter().take_while(|byte| is_padding(**byte)).count();
            } else {
                at = unquoted_end(bytes, at, delimiter);
                end = at;
                while end > start && is_padding(bytes[end - 1]) {
                    end -= 1;
                }
            }
            let next = bytes.get(at).copied();
            match next {
                Some(byte) if byte == delimiter || matches!(byte, b'\n' | b'\r') => {}
                None if is_last => {}
                None => return Err(Stop::Incomplete(cell_line)),
                Some(0) => return Err(Stop::Invalid(cell_line, Cause::Nul)),
                Some(_) => return Err(Stop::Invalid(cell_line, Cause::TextAfterQuote)),
            }
            if cells.len() - first == COLUMNS_MAX {
                return Err(Stop::Invalid(cell_line, Cause::TooManyColumns(COLUMNS_MAX)));
            }
            cells.push(Cell {
                start,
                end,
                line: cell_line,
                class: Class::NONE,
                is_quoted,
                is_rewritten: false,
            });
            at += usize::from(next.is_some());
            if next != Some(delimiter) {
                (self.offset, self.line, self.searched) = (at, line + u64::from(next.is_some()), 0);
                self.after_cr = next == Some(b'\r');
                self.rows_end_with_cr = self.after_cr || (next.is_none() && self.rows_end_with_cr);
                return Ok(needs_rewriting);
            }
        }
    }

    /// Undoubles quotes. A program that converts line ends also converts those in cells, so only a file with
    /// LF can hold a CR.
    fn rewrite(&self, source: &str, first: usize, Cells { all, rewritten }: &mut Cells) {
        for cell in all[first..].iter_mut().filter(|cell| cell.is_quoted) {
            let (mut rest, start) = (&source[cell.start..cell.end], rewritten.len());
            let second = if self.rows_end_with_cr { b'\r' } else { b'"' };
            while let Some(at) = memchr::memchr2(b'"', second, rest.as_bytes()) {
                let is_quote = rest.as_bytes()[at] == b'"';
                rewritten.extend([&rest[..at], if is_quote { "\"" } else { "\n" }]);
                rest = &rest[at + 1 + usize::from(is_quote || rest[at + 1..].starts_with('\n'))..];
            }
            if rewritten.len() > start {
                rewritten.push_str(rest);
                *cell = Cell { start, end: rewritten.len(), is_rewritten: true, ..*cell };
            }
        }
    }
}

/// The offset of the quote that closes the cell whose text begins at `start`.
pub(super) fn closing_quote(bytes: &[u8], mut start: usize) -> Option<usize> {
    loop {
        let quote = start + memchr::memchr(b'"', &bytes[start..])?;
        if bytes.get(quote + 1) != Some(&b'"') {
            return Some(quote);
        }
        start = quote + 2;
    }
}

/// The offset of the first delimiter, line end or NUL from `at`, or else the length.
#[inline]
fn unquoted_end(bytes: &[u8], mut at: usize, delimiter: u8) -> usize {
    const ONES: u64 = u64::MAX / 0xff;
    let is_end = |byte: u8| byte == delimiter || matches!(byte, b'\n' | b'\r' | 0);
    // Cells are too short for `memchr` to pay off. This tests eight bytes at once: the lowest bit of `below`
    // is in the first byte that is less than `limit`.
    let below = |word: u64, limit: u64| word.wrapping_sub(ONES * limit) & !word & (ONES * 0x80);
    while let Some(chunk) = bytes[at..].first_chunk() {
        let word = u64::from_le_bytes(*chunk);
        let found = below(word ^ (ONES * u64::from(delimiter)), 1) | below(word, u64::from(b'\r') + 1);
        at += found.trailing_zeros() as usize / 8;
        if found != 0 {
            if is_end(bytes[at]) {
                return at;
            }
            at += 1;
        }
    }
    at + bytes[at..].iter().take_while(|byte| !is_end(**byte)).count()
}

fn count_line_ends(bytes: &[u8]) -> u64 {
    let is_first_byte = |at: &usize| bytes[*at] == b'\r' || *at == 0 || bytes[*at - 1] != b'\r';
    memchr::memchr2_iter(b'\n', b'\r', bytes).filter(is_first_byte).count() as u64
}
