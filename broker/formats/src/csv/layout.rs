//! Finds the header and the delimiter.
//!
//! The header is the first row, unless that row is a title: the rows below it do not fit it, or it names no
//! field of the schema, and a later row is clearly a header.

use super::first_row::{self, FirstRow};
use super::header::count_fields;
use super::number::Number;
use super::reserved;
use super::rows::{Cell, Cells, DELIMITERS, Splitter, closing_quote};
use crate::error::{Cause, ImportError, Position, shorten};
use crate::import_options::ImportOptions;
use crate::options::Decimal;
use crate::text::Text;
use schema::Field;
use std::collections::BTreeSet;

/// The most rows with text above a header.
const TITLE_ROWS_MAX: usize = 20;
/// The rows below a possible header that have to fit it.
const SAMPLE_ROWS: usize = 4;
/// The search does not continue with a row that starts after this many bytes.
const SEARCH_BYTES_MAX: usize = 256 << 10;
/// The words that R writes without quotes.
const R_WORDS: [&str; 5] = ["NA", "NaN", "Inf", "TRUE", "FALSE"];

/// A cell of the header, or of a row that is compared with it.
pub(super) struct Name {
    pub(super) text: String,
    pub(super) is_quoted: bool,
}

impl Name {
    fn of_all(cells: &Cells, text: &Text) -> Vec<Name> {
        let name =
            |cell: &Cell| Name { text: cells.text(cell, text.rest()).to_owned(), is_quoted: cell.is_quoted };
        cells.all.iter().map(name).collect()
    }
}

pub(super) struct Layout {
    pub(super) names: Vec<Name>,
    /// Whether the names come from the file, and not from an option.
    pub(super) is_in_file: bool,
    /// The line of the header.
    pub(super) line: u64,
    /// `None` if the header has one column and no delimiter was declared.
    pub(super) delimiter: Option<u8>,
    /// The line of a skipped title.
    pub(super) title_line: Option<u64>,
    /// Whether the file quotes all text, as R does, so that `NA` without quotes is not text.
    pub(super) quotes_text: bool,
    /// The place before the first record.
    pub(super) body: Splitter,
}

/// What the rows below a possible header show.
#[derive(Default)]
struct Sample {
    rows: Vec<Vec<Name>>,
    /// Whether more input cannot add rows.
    is_complete: bool,
    /// Whether a row has a value that the header has no name for.
    has_extra_value: bool,
    has_short_row: bool,
    /// Whether a cell of the first row is a number or a date, and no name of the header starts with a digit.
    has_digits: bool,
    /// Whether each row starts with a quoted number that the header has no name for.
    has_row_names: bool,
    has_unquoted_text: bool,
}

impl Sample {
    fn has_misfit(&self, allows_short_rows: bool) -> bool {
        self.has_extra_value || (self.has_short_row && !allows_short_rows)
    }
}

/// The search for the header, which continues when more text has arrived.
pub(super) struct Search {
    start: Splitter,
    /// The delimiter that an option or a `sep=` line gave.
    declared: Option<u8>,
    fields: Vec<Field>,
    allows_short_rows: bool,
}

impl Search {
    pub(super) fn new(options: &ImportOptions) -> Search {
        let fields = options.value_schema.as_ref().and_then(|registered| registered.schema.fields());
        let start = Splitter::new(options.record_bytes_max());
        Search {
            start,
            declared: options.delimiter,
            fields: fields.unwrap_or_default(),
            allows_short_rows: options.allows_short_rows,
        }
    }

    /// The layout, or `None` if the text so far does not show it.
    pub(super) fn find(
        &mut self,
        text: &mut Text,
        options: &ImportOptions,
    ) -> Result<Option<Layout>, ImportError> {
        let Some(layout) = self.find_header(text, options)? else { return Ok(None) };
        let below = layout.sample(text);
        // The result for a complete file must not depend on the size of its pieces.
        if options.can_restart && !below.is_complete {
            return Ok(None);
        }
        let is_in_file = options.column_names.is_none();
        if is_in_file && !self.is_known_header(&layout, options) {
            let rejected = |cause: fn(String) -> Cause, index: usize| {
                Err(cause(shorten(&layout.names[index].text)).at(layout.position(index)))
            };
            match first_row::classify(&layout.names, &below.rows) {
                FirstRow::Header => {}
                FirstRow::Record(index) => return rejected(Cause::RecordAsHeader, index),
                FirstRow::Unknown => return rejected(Cause::UnprovenHeader, 0),
            }
        }
        let quotes_text = layout.quotes_all_names() && !below.has_unquoted_text;
        Ok(Some(Layout { is_in_file, quotes_text, ..layout }))
    }

    /// Whether an option or an export's column identifies the header, or a schema will check its names.
    fn is_known_header(&self, layout: &Layout, options: &ImportOptions) -> bool {
        let named = options.key_field.iter().chain(&options.text_columns).chain(&options.skipped_columns);
        let known: BTreeSet<&str> = named.map(String::as_str).chain(reserved::ALL).collect();
        options.header_line.is_some()
            || !self.fields.is_empty()
            || layout.names.iter().any(|name| known.contains(name.text.as_str()))
    }

    fn find_header(
        &mut self,
        text: &mut Text,
        options: &ImportOptions,
    ) -> Result<Option<Layout>, ImportError> {
        let Some((mut first, before)) = self.first_row(text, options)? else { return Ok(None) };
        let needs_rows =
            |sample: &Sample| !sample.is_complete && (options.can_restart || sample.rows.is_empty());
        if let Some(names) = &options.column_names {
            let name = |text: &String| Name { text: text.clone(), is_quoted: false };
            let body = self.delimiter_for_width(text, before, names.len()).unwrap_or(before);
            let delimiter =
                first.delimiter.filter(|_| names.len() > 1).map(|_| body.delimiter).or(self.declared);
            return Ok(Some(Layout { names: names.iter().map(name).collect(), delimiter, body, ..first }));
        }
        if starts_json(&first.names[0]) {
            return Err(Cause::JsonAsCsv.at(first.position(0)));
        }
        let below = first.sample(text);
        if needs_rows(&below) {
            return Ok(None);
        }
        if below.has_row_names && first.quotes_all_names() {
            first.names.insert(0, Name { text: String::new(), is_quoted: true });
            return Ok(Some(first));
        }
        let names_no_field = !self.fields.is_empty() && count_fields(&self.fields, &first.names) == 0;
        let is_doubtful = below.has_misfit(self.allows_short_rows) || names_no_field;
        let (mut header, mut before) = (first, before);
        if options.header_line.is_none() && (is_doubtful || header.width() == 1) {
            match self.below_title(text, &header, needs_rows) {
                Some(Some((found, start)))
                    if is_doubtful || header.delimiter.is_none() || header.delimiter == found.delimiter =>
                {
                    (header, before) = (Layout { title_line: Some(header.line), ..found }, start);
                }
                None if is_doubtful || options.can_restart => return Ok(None),
                _ => {}
            }
        }
        if let (None, Some((index, other))) = (self.declared, header.other_delimiter()) {
            // The rows decide, if they fit the header with only one of its delimiters.
            let alternative = row(text, before, Some(other)).ok().flatten();
            let fits = |layout: &Layout| layout.width() > 1 && !layout.sample(text).has_misfit(false);
            match (fits(&header), alternative.filter(fits)) {
                (true, None) => {}
                (false, Some(found)) => header = Layout { title_line: header.title_line, ..found },
                _ => {
                    let cause = Cause::AmbiguousDelimiter(header.body.delimiter.into(), other.into());
                    return Err(cause.at(header.position(index)));
                }
            }
        }
        match header.number().filter(|_| options.header_line.is_none()) {
            Some(index) => {
                Err(Cause::NumberInHeader(shorten(&header.names[index].text)).at(header.position(index)))
            }
            None => Ok(Some(header)),
        }
    }

    /// Consumes the lines above the first row with text, and returns that row and the place before it.
    fn first_row(
        &mut self,
        text: &mut Text,
        options: &ImportOptions,
    ) -> Result<Option<(Layout, Splitter)>, ImportError> {
        let at = |start: &Splitter| Position { line: start.line, column: 1 };
        if let Some(byte) = self.declared.filter(|byte| !byte.is_ascii() || b"\"\r\n\0".contains(byte)) {
            return Err(Cause::InvalidDelimiter(byte.into()).at(at(&self.start)));
        }
        let header_line = options.header_line.unwrap_or(1);
        while self.start.line < header_line && self.start.skip_line(text) {}
        self.start.consume(text);
        while self.start.line >= header_line {
            let first = row(text, self.start, self.declared).map_err(|error| {
                let is_json = error.cause == Cause::TextAfterQuote && starts_like_json(self.start.rest(text));
                if is_json { Cause::JsonAsCsv.at(at(&self.start)) } else { error }
            })?;
            let Some(first) = first else { break };
            match first.declaration() {
                // An option takes precedence.
                Some(delimiter) => self.declared = self.declared.or(delimiter).filter(|byte| *byte != b'"'),
                None if first.width() == 0 => {}
                None => {
                    let mut before = self.start;
                    before.delimiter = first.body.delimiter;
                    return Ok(Some((first, before)));
                }
            }
            self.start = first.body;
            self.start.consume(text);
        }
        match (text.has_ended().map_err(|cause| cause.at(at(&self.start)))?, options.header_line) {
            (true, Some(line)) => Err(Cause::NoHeader(line).at(at(&self.start))),
            _ => Ok(None),
        }
    }

    /// The place before a row, with a delimiter that gives the row `width` cells.
    fn delimiter_for_width(&self, text: &Text, mut before: Splitter, width: usize) -> Option<Splitter> {
        // A comma comes last, because it may be a decimal separator.
        let has_width = |delimiter: &u8| {
            row(text, before, Some(*delimiter))
                .is_ok_and(|row| row.is_some_and(|row| row.names.len() == width))
        };
        let delimiter = [b'\t', b';', b',', b'|'].into_iter().find(has_width);
        before.delimiter = delimiter.filter(|_| self.declared.is_none() && width > 1)?;
        Some(before)
    }

    /// The header below `title` and the place before it, if there is one. `None` if that needs more text.
    fn below_title(
        &self,
        text: &Text,
        title: &Layout,
        needs_rows: impl Fn(&Sample) -> bool,
    ) -> Option<Option<(Layout, Splitter)>> {
        let title_fields = count_fields(&self.fields, &title.names);
        // The most cells with text in a row above, with the delimiter of that row.
        let (mut widest, mut rows_above) = ((title.filled(), title.delimiter), 1);
        let (mut before, mut is_after_gap) = (title.body, false);
        while rows_above <= TITLE_ROWS_MAX && before.offset <= SEARCH_BYTES_MAX {
            let next = match row(text, before, self.declared) {
                Ok(Some(next)) => next,
                Ok(None) if text.has_ended() == Ok(false) => return None,
                _ => break,
            };
            let filled = next.filled();
            let is_wider = filled > widest.0 || (filled == widest.0 && next.delimiter != widest.1);
            let is_header = if filled > 0 && !self.fields.is_empty() {
                let fields = count_fields(&self.fields, &next.names);
                fields > title_fields && (fields * 2 > filled || fields == self.fields.len())
            } else if filled > 1 && is_wider && next.number().is_none() {
                let below = next.sample(text);
                if needs_rows(&below) {
                    return None;
                }
                // Records with an unquoted delimiter are also wider than the row above them.
                let line = before.rest(text).split(['\n', '\r']).next().unwrap_or_default();
                let is_much_wider = filled > widest.0 + 1;
                let is_title = widest.0 == 1 || is_much_wider || title.names[0].text.starts_with('#');
                let is_table = title.names.len() >= filled || (is_much_wider && next.delimiter != Some(b'|'));
                let is_plain = widest.0 == 1 && rows_above <= 2 && is_table && !line.contains(", ");
                !below.rows.is_empty()
                    && !below.has_misfit(self.allows_short_rows)
                    && (is_after_gap || (below.has_digits && is_title) || is_plain)
            } else {
                false
            };
            if is_header {
                return Some(Some((next, before)));
            }
            widest = widest.max((filled, next.delimiter));
            (before, is_after_gap, rows_above) =
                (next.body, filled == 0, rows_above + usize::from(filled > 0));
        }
        Some(None)
    }
}

/// The row at `place` as a header. Without a declared delimiter, the first one in the row applies.
fn row(text: &Text, mut place: Splitter, declared: Option<u8>) -> Result<Option<Layout>, ImportError> {
    let delimiter = declared.or_else(|| first_delimiter(place.rest(text)));
    place.delimiter = delimiter.unwrap_or(b',');
    let (mut cells, line) = (Cells::default(), place.line);
    Ok(place.next(text, &mut cells)?.map(|_| {
        let names = Name::of_all(&cells, text);
        Layout { names, is_in_file: true, line, delimiter, title_line: None, quotes_text: false, body: place }
    }))
}

fn first_delimiter(text: &str) -> Option<u8> {
    let bytes = text.trim_start_matches([' ', '\u{feff}']).as_bytes();
    let start = if bytes.starts_with(b"\"") { closing_quote(bytes, 1)? } else { 0 };
    let mut line = bytes[start..].iter().copied().take_while(|byte| !matches!(byte, b'\n' | b'\r'));
    line.find(|byte| DELIMITERS.contains(&char::from(*byte)))
}

fn starts_json(name: &Name) -> bool {
    let start: String = name.text.chars().filter(|c| *c != ' ').take(2).collect();
    !name.is_quoted && ["{", "[", "{\"", "[{"].contains(&start.as_str())
}

fn starts_like_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '['])
}

impl Layout {
    /// Whether all names have quotes that they do not need. R writes all text like that.
    fn quotes_all_names(&self) -> bool {
        let needs_quotes = |c: char| c == '"' || c.is_control() || c == ' ' || DELIMITERS.contains(&c);
        self.names.iter().all(|name| name.is_quoted)
            && self.names.iter().any(|name| !name.text.contains(needs_quotes))
    }

    fn position(&self, index: usize) -> Position {
        Position { line: self.line, column: index as u64 + 1 }
    }

    /// The number of cells up to the last one with text.
    fn width(&self) -> usize {
        self.names.iter().rposition(|name| !name.text.is_empty()).map_or(0, |last| last + 1)
    }

    fn filled(&self) -> usize {
        self.names.iter().filter(|name| !name.text.is_empty()).count()
    }

    /// The delimiter that the row declares, if it is Excel's `sep=;` line.
    fn declaration(&self) -> Option<Option<u8>> {
        let (name, value) = self.names[0].text.split_once('=')?;
        (name.eq_ignore_ascii_case("sep") && value.len() <= 1 && self.width() == 1)
            .then(|| value.bytes().next().or(self.delimiter))
    }

    /// The first name that contains another delimiter, and that delimiter.
    fn other_delimiter(&self) -> Option<(usize, u8)> {
        self.names.iter().enumerate().filter(|(_, name)| !name.is_quoted).find_map(|(index, name)| {
            Some((index, name.text.bytes().find(|byte| DELIMITERS[..3].contains(&char::from(*byte)))?))
        })
    }

    /// The first cell that shows the row to be a record. Years are usual names, but not of the first column.
    fn number(&self) -> Option<usize> {
        self.names.iter().enumerate().position(|(index, name)| {
            let readings = [Decimal::Point, Decimal::Comma].map(|decimal| Number::parse(&name.text, decimal));
            readings.iter().flatten().any(|number| index == 0 || !number.fraction.is_empty())
        })
    }

    fn sample(&self, text: &Text) -> Sample {
        let (mut place, mut cells, width) = (self.body, Cells::default(), self.width());
        let (mut sample, mut named_rows) = (Sample { is_complete: true, ..Sample::default() }, 0);
        let starts_with_digit =
            |text: &str| text.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit());
        while sample.rows.len() < SAMPLE_ROWS && place.offset <= SEARCH_BYTES_MAX {
            cells.clear();
            match place.next(text, &mut cells) {
                Ok(Some(_)) => {}
                Ok(None) => {
                    sample.is_complete = text.has_ended() != Ok(false);
                    break;
                }
                Err(error) => {
                    sample.has_extra_value |= error.cause == Cause::TextAfterQuote;
                    break;
                }
            }
            let Some(last) = cells.all.iter().rposition(|cell| !cell.is_empty()) else { continue };
            let (first, mut texts) =
                (cells.all[0], cells.all.iter().map(|cell| cells.text(cell, text.rest())));
            let has_delimiter = !first.is_quoted && cells.text(&first, text.rest()).contains(DELIMITERS);
            sample.has_extra_value |= last >= width || (self.delimiter.is_none() && has_delimiter);
            sample.has_short_row |= cells.all.len() < width;
            sample.has_digits |= sample.rows.is_empty()
                && texts.any(|text| starts_with_digit(text) && !text.contains(char::is_alphabetic))
                && !self.names.iter().any(|name| starts_with_digit(&name.text));
            sample.has_unquoted_text |= cells.all.iter().any(|cell| {
                let text = cells.text(cell, text.rest());
                !cell.is_quoted && text.starts_with(char::is_alphabetic) && !R_WORDS.contains(&text)
            });
            let is_row_name = first.is_quoted && cells.text(&first, text.rest()).parse::<u64>().is_ok();
            named_rows += usize::from(is_row_name && last == width && width == self.names.len() && width > 1);
            sample.rows.push(Name::of_all(&cells, text));
        }
        Sample { has_row_names: named_rows > 0 && named_rows == sample.rows.len(), ..sample }
    }
}
