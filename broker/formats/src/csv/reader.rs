//! Converts the rows of a CSV file to records.

use super::cells::Cells;
use super::header::{CellType, Column, Form, Header, Role};
use super::rows::{Cell, DELIMITERS, Row, Rows};
use super::text_mark::unmark;
use crate::convert::{Converter, Draft, Part};
use crate::error::{Cause, Position, ReadError};
use crate::json::{envelope, syntax};
use crate::options::ReadOptions;
use crate::reader::Record;
use crate::text::Text;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use std::collections::VecDeque;

/// The memory for rows that are parsed early, because their cells may resolve an ambiguous one before them.
const LOOKAHEAD_BYTES: usize = 8 << 20;

pub(crate) struct CsvReader {
    options: ReadOptions,
    rows: Rows,
    table: Option<Table>,
    ahead: VecDeque<Row>,
    ahead_bytes: usize,
    /// The error that follows the rows in `ahead`.
    failed: Option<ReadError>,
}

/// The state after the header.
struct Table {
    header: Header,
    cells: Cells,
    has_delimiter: bool,
}

impl CsvReader {
    pub(crate) fn new(options: ReadOptions) -> CsvReader {
        let rows = Rows::new(&options);
        CsvReader { options, rows, table: None, ahead: VecDeque::new(), ahead_bytes: 0, failed: None }
    }

    pub(crate) fn next(
        &mut self,
        text: &mut Text,
        converter: &Converter,
    ) -> Result<Option<Record>, ReadError> {
        let table = match &mut self.table {
            Some(table) => table,
            None => {
                let Some(row) = self.rows.next(text)? else { return Ok(None) };
                let (header, delimiter) = (Header::parse(row, &self.options)?, self.rows.delimiter());
                let cells = Cells::new(header.columns.len(), delimiter.unwrap_or(','), self.options.decimal);
                self.table.insert(Table { header, cells, has_delimiter: delimiter.is_some() })
            }
        };
        while self.failed.is_none() && self.ahead_bytes < LOOKAHEAD_BYTES {
            match self.rows.next(text) {
                Ok(Some(row)) => {
                    table.observe(&row);
                    self.ahead_bytes += memory(&row);
                    self.ahead.push_back(row);
                }
                Ok(None) => break,
                Err(error) => self.failed = Some(table.named(error)),
            }
        }
        let Some(row) = self.ahead.pop_front() else { return self.failed.take().map_or(Ok(None), Err) };
        self.ahead_bytes -= memory(&row);
        table.record(&row, converter).map(Some).map_err(|error| table.named(error))
    }
}

fn memory(row: &Row) -> usize {
    row.capacity() * size_of::<Cell>() + row.iter().map(|cell| cell.text.capacity()).sum::<usize>()
}

impl Table {
    fn observe(&mut self, row: &Row) {
        for (index, (column, cell)) in self.header.columns.iter().zip(row).enumerate() {
            if matches!(column.role, Role::Field | Role::Key(Form::Typed) | Role::Value(Form::Typed)) {
                self.cells.observe(index, column.cell_type.kind, &cell.text);
            }
        }
    }

    /// Adds the name of the column to an error.
    fn named(&self, error: ReadError) -> ReadError {
        let column = self.header.columns.get(error.position.column as usize - 1);
        let name = column.filter(|column| column.role != Role::Unnamed).map(|column| column.name.clone());
        ReadError { field: error.field.or(name), ..error }
    }

    fn record(&mut self, row: &Row, converter: &Converter) -> Result<Record, ReadError> {
        self.check_shape(row)?;
        let Table { header: Header { columns, order, .. }, cells, .. } = self;
        let start = row[0].position;
        // A row with metadata and no other cell is an exported tombstone.
        let has_fields =
            columns.iter().zip(row).any(|(column, cell)| column.role == Role::Field && !cell.text.is_empty());
        let mut draft = Draft { line: start.line, key: Part::Null, value: Part::Null, headers: Vec::new() };
        let mut object = String::new();
        for &index in order.iter() {
            let (Column { name, role, cell_type, is_date }, cell) = (&columns[index], &row[index]);
            let at_cell = |cause: Cause| cause.at(cell.position);
            match *role {
                Role::Field if *is_date && is_serial_date(&cell.text) => {
                    return Err(at_cell(Cause::SerialDate(cell.text.clone())));
                }
                Role::Field if has_fields => {
                    if let Some(json) = cells.json(index, *cell_type, &cell.text).map_err(at_cell)? {
                        object.extend([
                            if object.is_empty() { "" } else { "," },
                            &syntax::quote(name),
                            ":",
                            &json,
                        ]);
                    }
                }
                _ if cell.text.is_empty() => {}
                Role::Field | Role::Unnamed | Role::Ignored => {}
                Role::Headers => {
                    let json = syntax::compact(&cell.text).map_err(|(_, cause)| at_cell(cause))?;
                    draft.headers = envelope::parse_headers(&json).map_err(at_cell)?;
                }
                Role::Key(form) | Role::Value(form) => {
                    let is_key = matches!(role, Role::Key(_));
                    let part = if is_key { &mut draft.key } else { &mut draft.value };
                    if *part != Part::Null || (has_fields && !is_key) {
                        return Err(at_cell(Cause::ConflictingCells));
                    }
                    *part = whole(cells, index, form, &cell.text).map_err(at_cell)?;
                }
            }
        }
        if has_fields {
            draft.value = Part::Json(format!("{{{object}}}"));
        }
        converter.record(draft).map_err(|(field, cause)| {
            let index = columns.iter().position(|column| Some(&column.name) == field.as_ref());
            ReadError { position: index.map_or(start, |index| row[index].position), field, cause }
        })
    }

    /// Checks that the row has a cell for each named column, and no other values.
    fn check_shape(&self, row: &Row) -> Result<(), ReadError> {
        let (header, header_line) = (&self.header, self.header.line());
        let is_unnamed =
            |index: usize| header.columns.get(index).is_none_or(|column| column.role == Role::Unnamed);
        if let Some((_, cell)) =
            row.iter().enumerate().find(|(index, cell)| is_unnamed(*index) && !cell.text.is_empty())
        {
            return Err(Cause::UnnamedColumn { header_line }.at(cell.position));
        }
        let (first, cells, columns) = (&row[0], row.len(), header.columns.len());
        if cells < columns {
            let position = Position { line: row[cells - 1].position.line, column: cells as u64 + 1 };
            return Err(Cause::ShortRow { cells, columns, header_line }.at(position));
        }
        if !self.has_delimiter
            && !first.is_quoted
            && let Some(found) = first.text.chars().find(|c| DELIMITERS.contains(c))
        {
            return Err(Cause::DelimiterNotInHeader { found, header_line }.at(first.position));
        }
        let is_same =
            |(cell, name): (&Cell, &Cell)| cell.text == name.text && cell.is_quoted == name.is_quoted;
        if columns > 1 && row.iter().zip(&header.row).all(is_same) && !row.iter().all(|cell| cell.is_quoted) {
            return Err(Cause::RepeatedHeader.at(first.position));
        }
        Ok(())
    }
}

/// Whether `text` may be a spreadsheet's number for a date. The writer's own numbers are negative or longer.
fn is_serial_date(text: &str) -> bool {
    (1..=6).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The key or value in a cell that is not empty.
fn whole(cells: &mut Cells, column: usize, form: Form, cell: &str) -> Result<Part, Cause> {
    let text = unmark(cell).unwrap_or(cell);
    match form {
        Form::Typed => Ok(cells.json(column, CellType::ANY, cell)?.map_or(Part::Null, Part::Json)),
        Form::Text => Ok(Part::Bytes(text.into())),
        Form::Base64 => STANDARD.decode(text).map(Part::Bytes).map_err(|_| Cause::wrong_type(text, "base64")),
    }
}

#[cfg(test)]
#[path = "reader_test.rs"]
mod tests;
