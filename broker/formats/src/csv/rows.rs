//! Splits text into rows and cells, and finds the delimiter.
//!
//! The `csv` crates accept any input: an unclosed quote silently turns the rest of the file into one cell.
//! They also do not report whether a cell was quoted, or on which line it starts.

use super::COLUMNS_MAX;
use crate::error::{Cause, Position, ReadError};
use crate::options::ReadOptions;
use crate::text::Text;

/// The delimiters that are recognized in a header. A name may contain the last one.
pub(super) const DELIMITERS: [char; 4] = [',', ';', '\t', '|'];

#[derive(Debug)]
pub(super) struct Cell {
    /// The text between the quotes, or without the surrounding spaces if there are no quotes.
    pub(super) text: String,
    pub(super) is_quoted: bool,
    pub(super) position: Position,
}

/// At least one cell, of which at least one has text.
pub(super) type Row = Vec<Cell>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// Before the first character of a cell that is not a space.
    Start,
    Unquoted,
    Quoted,
    /// After a quote in a quoted cell, which closes the cell unless another quote follows.
    Quote,
    Closed,
}

pub(super) struct Rows {
    /// The delimiter that an option or a `sep=` line gave.
    declared: Option<char>,
    /// The declared delimiter, or else the first one in the header.
    delimiter: Option<char>,
    header_line: Option<u64>,
    has_header: bool,
    bytes_max: usize,
    line: u64,
    after_cr: bool,
    /// Whether the last row ended with CR or CRLF.
    rows_end_with_cr: bool,
    state: State,
    row: Row,
    row_bytes: usize,
    text: String,
    cell_line: u64,
}

impl Rows {
    pub(super) fn new(options: &ReadOptions) -> Rows {
        let declared = options.delimiter.map(char::from);
        Rows {
            declared,
            delimiter: declared,
            header_line: options.header_line,
            has_header: false,
            bytes_max: options.record_bytes_max,
            line: 1,
            after_cr: false,
            rows_end_with_cr: false,
            state: State::Start,
            row: Vec::new(),
            row_bytes: 0,
            text: String::new(),
            cell_line: 1,
        }
    }

    /// The delimiter, or `None` if the header has one column and no delimiter was declared.
    pub(super) fn delimiter(&self) -> Option<char> {
        self.delimiter
    }

    /// The next row that is not empty. The first is the header.
    pub(super) fn next(&mut self, text: &mut Text) -> Result<Option<Row>, ReadError> {
        if let Some(c) = self.declared.filter(|c| !c.is_ascii() || matches!(c, '"' | '\r' | '\n' | '\0')) {
            return Err(Cause::InvalidDelimiter(c).at(self.position()));
        }
        let (mut used, mut row) = (0, None);
        for c in text.rest().chars() {
            used += c.len_utf8();
            row = self.feed(c)?;
            if row.is_some() {
                break;
            }
        }
        text.consume(used);
        if row.is_some() || !text.has_ended().map_err(|cause| cause.at(self.position()))? {
            return Ok(row);
        }
        if self.state == State::Quoted {
            return Err(Cause::UnclosedQuote.at(self.position()));
        }
        let row = self.end_row()?;
        match self.header_line {
            Some(line) if !self.has_header => Err(Cause::NoHeader(line).at(self.position())),
            _ => Ok(row),
        }
    }

    /// The position of the current cell.
    fn position(&self) -> Position {
        Position { line: self.cell_line, column: self.row.len() as u64 + 1 }
    }

    fn feed(&mut self, c: char) -> Result<Option<Row>, ReadError> {
        let is_above_header = self.header_line.is_some_and(|header| self.line < header);
        let completes_crlf = std::mem::replace(&mut self.after_cr, c == '\r') && c == '\n';
        let is_line_end = matches!(c, '\r' | '\n');
        self.line += u64::from(is_line_end && !completes_crlf);
        if is_above_header || (completes_crlf && self.state != State::Quoted) {
            self.cell_line = self.line;
            return Ok(None);
        }
        if is_line_end && self.state != State::Quoted {
            self.rows_end_with_cr = c == '\r';
            return self.end_row();
        }
        self.row_bytes += c.len_utf8();
        if self.row_bytes > self.bytes_max {
            return Err(Cause::TooLarge { bytes_max: self.bytes_max }.at(self.position()));
        }
        let is_delimiter = match self.delimiter {
            Some(delimiter) => c == delimiter,
            None if self.has_header => c == ',',
            None => DELIMITERS.contains(&c),
        };
        match (self.state, c) {
            (State::Quoted, '"') => self.state = State::Quote,
            (State::Quoted, _) | (State::Quote, '"') => {
                self.text.push(c);
                self.state = State::Quoted;
            }
            _ if is_delimiter => {
                if !self.has_header {
                    self.delimiter = Some(c);
                }
                self.end_cell()?;
            }
            (_, '\0') => return Err(Cause::Nul.at(self.position())),
            // Concatenated files have a byte order mark at the start of a line.
            (State::Start, ' ' | '\t' | '\u{feff}') => {}
            (State::Start, '"') => self.state = State::Quoted,
            (State::Start | State::Unquoted, _) => {
                self.text.push(c);
                self.state = State::Unquoted;
            }
            (State::Quote | State::Closed, ' ' | '\t') => self.state = State::Closed,
            (State::Quote | State::Closed, _) => {
                return Err(self.text_after_quote());
            }
        }
        Ok(None)
    }

    fn text_after_quote(&self) -> ReadError {
        match !self.has_header && starts_json(&self.row) {
            true => Cause::JsonAsCsv.at(self.row[0].position),
            false => Cause::TextAfterQuote.at(self.position()),
        }
    }

    fn end_cell(&mut self) -> Result<(), ReadError> {
        let position = self.position();
        if self.row.len() == COLUMNS_MAX {
            return Err(Cause::TooManyColumns(COLUMNS_MAX).at(position));
        }
        let is_quoted = matches!(self.state, State::Quote | State::Closed);
        let mut text = std::mem::take(&mut self.text);
        if !is_quoted {
            text.truncate(text.trim_end_matches([' ', '\t']).len());
        }
        self.row.push(Cell { text, is_quoted, position });
        (self.state, self.cell_line) = (State::Start, self.line);
        Ok(())
    }

    fn end_row(&mut self) -> Result<Option<Row>, ReadError> {
        self.end_cell()?;
        let mut row = std::mem::take(&mut self.row);
        self.row_bytes = 0;
        // A program that converts line ends also converts those in cells. Only an LF file can hold a CR.
        if self.rows_end_with_cr {
            for cell in row.iter_mut().filter(|cell| cell.text.contains('\r')) {
                cell.text = cell.text.replace("\r\n", "\n").replace('\r', "\n");
            }
        }
        let is_empty = row.iter().all(|cell| cell.text.is_empty());
        if !self.has_header {
            if is_empty || self.read_declaration(&row) {
                self.delimiter = self.declared;
                return Ok(None);
            }
            self.check_header(&row)?;
            self.has_header = true;
        }
        Ok((!is_empty).then_some(row))
    }

    /// Whether `row` is Excel's `sep=;` line. An option takes precedence over the delimiter that it declares.
    fn read_declaration(&mut self, row: &Row) -> bool {
        let Some((name, value)) = row[0].text.split_once('=') else { return false };
        let is_declaration = name.eq_ignore_ascii_case("sep")
            && value.len() <= 1
            && row[1..].iter().all(|cell| cell.text.is_empty());
        if is_declaration {
            self.declared = self.declared.or(value.chars().next()).or(self.delimiter);
        }
        is_declaration
    }

    fn check_header(&self, row: &Row) -> Result<(), ReadError> {
        if starts_json(row) {
            return Err(Cause::JsonAsCsv.at(row[0].position));
        }
        let (None, Some(delimiter)) = (self.declared, self.delimiter) else { return Ok(()) };
        for cell in row.iter().filter(|cell| !cell.is_quoted) {
            if let Some(other) = cell.text.chars().find(|c| DELIMITERS[..3].contains(c)) {
                return Err(Cause::AmbiguousDelimiter(delimiter, other).at(cell.position));
            }
        }
        Ok(())
    }
}

fn starts_json(row: &[Cell]) -> bool {
    row.first().filter(|cell| !cell.is_quoted).is_some_and(|cell| {
        let start: String = cell.text.chars().filter(|c| *c != ' ').take(2).collect();
        ["{", "[", "{\"", "[{"].contains(&start.as_str())
    })
}
