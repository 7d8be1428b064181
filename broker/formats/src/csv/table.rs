//! Converts a row to a record.

use super::cells::{CellReader, write_json};
use super::header::{Form, Header, Role};
use super::layout::{Layout, Name};
use super::readings::{Evidence, Readings};
use super::rows::{Cell, Cells, DELIMITERS};
use super::text_mark::unmark;
use crate::convert::{Converter, Draft, Part};
use crate::error::{Cause, ImportError, Position};
use crate::import::Record;
use crate::import_options::ImportOptions;
use crate::json::{envelope, syntax};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use schema::{FieldValue, Schema, wire};

/// The cells of one row.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    pub(super) cells: &'a [Cell],
    pub(super) all: &'a Cells,
    pub(super) source: &'a str,
}

impl<'a> Row<'a> {
    #[inline]
    fn text(&self, index: usize) -> &'a str {
        self.all.text(&self.cells[index], self.source)
    }

    fn position(&self, index: usize) -> Position {
        Position { line: self.cells[index].line, column: index as u64 + 1 }
    }
}

/// The memory that every row uses again.
#[derive(Default)]
pub(super) struct Buffers {
    cell: String,
    json: String,
    avro: Vec<u8>,
}

/// What is known after the header.
pub(super) struct Table {
    pub(super) layout: Layout,
    pub(super) header: Header,
    pub(super) readings: Readings,
    /// The columns that are fields in the schema's order, each with the start of its member: `,"name":`.
    members: Vec<(usize, String)>,
    unnamed: Vec<usize>,
    key_column: Option<usize>,
    avro: Option<Avro>,
}

/// The plan for encoding a row as Avro without JSON.
struct Avro {
    schema: Schema,
    prefix: Vec<u8>,
    /// The column of each field.
    columns: Vec<Option<usize>>,
}

impl Table {
    pub(super) fn new(
        layout: Layout,
        options: &ImportOptions,
        evidence: Vec<Evidence>,
    ) -> Result<Table, ImportError> {
        let header = Header::parse(&layout, options)?;
        let with_role = |role: Role| {
            header.order.iter().copied().filter({
                let columns = &header.columns;
                move |index| columns[*index].role == role
            })
        };
        let member = |index: usize| (index, format!(",{}:", syntax::quote(&header.columns[index].name)));
        let is_key = |index: &usize| options.key_field.as_ref() == Some(&header.columns[*index].name);
        let avro = options.value_schema.as_ref().filter(|it| it.schema.format() == schema::Format::Avro);
        let avro = avro.and_then(|registered| {
            let mut columns = vec![None; registered.schema.fields()?.len()];
            for index in with_role(Role::Field) {
                columns[header.columns[index].field?] = Some(index);
            }
            Some(Avro { schema: registered.schema.clone(), prefix: wire::frame(registered.id, &[]), columns })
        });
        let (members, unnamed) =
            (with_role(Role::Field).map(member).collect(), with_role(Role::Unnamed).collect());
        let key_column = with_role(Role::Field).find(is_key);
        let readings = Readings::new(&header, layout.body.delimiter, options, evidence);
        Ok(Table { layout, header, readings, members, unnamed, key_column, avro })
    }

    /// Adds the name of the column to an error.
    pub(super) fn named(&self, error: ImportError) -> ImportError {
        let column = self.header.columns.get(error.position.column as usize - 1);
        ImportError { field: error.field.or_else(|| Some(column?.name.clone())), ..error }
    }

    pub(super) fn record(
        &self,
        row: Row<'_>,
        options: &ImportOptions,
        converter: &Converter,
        buffers: &mut Buffers,
    ) -> Result<Record, ImportError> {
        self.check_shape(row)?;
        let line = row.cells[0].line;
        if !self.header.has_metadata
            && let Some(value) = self.direct_value(row, options, buffers)?
            && let Some(key) = self.direct_key(row, options, converter, buffers)?
        {
            return Ok(Record { line, key, value: Some(value), ..Record::default() });
        }
        let mut draft = Draft { line, ..Draft::default() };
        // A row with metadata and no other cell is an exported tombstone.
        if !self.header.has_metadata || self.members.iter().any(|(index, _)| !row.cells[*index].is_empty()) {
            self.write_object(row, options, buffers)?;
            draft.value = Part::Json(buffers.json.clone());
        }
        self.add_metadata(row, options, &mut draft, &mut buffers.cell)?;
        converter.record(draft).map_err(|(field, cause)| {
            let index = self.header.columns.iter().position(|column| Some(&column.name) == field.as_ref());
            ImportError { position: row.position(index.unwrap_or(0)), field, cause }
        })
    }

    #[inline]
    fn value<'a>(
        &self,
        row: Row<'a>,
        index: usize,
        options: &ImportOptions,
        scratch: &'a mut String,
    ) -> Result<FieldValue<'a>, ImportError> {
        let (column, readings) = (&self.header.columns[index], &self.readings);
        let reader = CellReader { index, column, readings, options, quotes_text: self.layout.quotes_text };
        reader.value(&row.cells[index], row.text(index), scratch).map_err(|why| why.at(row.position(index)))
    }

    /// The value without a schema or as Avro, or `None` if it needs the converter.
    fn direct_value(
        &self,
        row: Row<'_>,
        options: &ImportOptions,
        buffers: &mut Buffers,
    ) -> Result<Option<Bytes>, ImportError> {
        if options.value_schema.is_none() {
            self.write_object(row, options, buffers)?;
            return Ok(Some(Bytes::copy_from_slice(buffers.json.as_bytes())));
        }
        let Some(Avro { schema, prefix, columns }) = &self.avro else { return Ok(None) };
        buffers.avro.clone_from(prefix);
        for (field, column) in columns.iter().enumerate() {
            let value = match column {
                Some(index) => self.value(row, *index, options, &mut buffers.cell)?,
                None => FieldValue::Omitted,
            };
            if !schema.encode_field(field, value, &mut buffers.avro) {
                return Ok(None);
            }
        }
        Ok(Some(Bytes::copy_from_slice(&buffers.avro)))
    }

    /// The key, which may be null, or `None` if the converter has to report an error.
    fn direct_key(
        &self,
        row: Row<'_>,
        options: &ImportOptions,
        converter: &Converter,
        buffers: &mut Buffers,
    ) -> Result<Option<Option<Bytes>>, ImportError> {
        let Some(name) = &options.key_field else { return Ok(Some(None)) };
        let Some(index) = self.key_column else { return Ok(None) };
        buffers.json.clear();
        write_json(self.value(row, index, options, &mut buffers.cell)?, &mut buffers.json);
        Ok(converter.key_from_json(name, &buffers.json).ok().map(|key| key.map(Bytes::from)))
    }

    fn write_object(
        &self,
        row: Row<'_>,
        options: &ImportOptions,
        buffers: &mut Buffers,
    ) -> Result<(), ImportError> {
        let Buffers { cell, json, .. } = buffers;
        json.clear();
        json.push('{');
        for (index, start) in &self.members {
            let value = self.value(row, *index, options, cell)?;
            if !matches!(value, FieldValue::Omitted) {
                json.push_str(if json.len() == 1 { &start[1..] } else { start });
                write_json(value, json);
            }
        }
        json.push('}');
        Ok(())
    }

    /// Reads the columns with metadata, and with a value without fields.
    fn add_metadata(
        &self,
        row: Row<'_>,
        options: &ImportOptions,
        draft: &mut Draft,
        scratch: &mut String,
    ) -> Result<(), ImportError> {
        for (index, column) in self.header.columns.iter().enumerate() {
            let (cell, at_cell) = (row.text(index), |cause: Cause| cause.at(row.position(index)));
            let (part, form) = match column.role {
                _ if cell.is_empty() => continue,
                Role::Field | Role::Unnamed | Role::Ignored => continue,
                Role::Partition => {
                    draft.partition = Some(cell.to_owned());
                    continue;
                }
                Role::Timestamp => {
                    draft.timestamp = Some(cell.to_owned());
                    continue;
                }
                Role::Headers => {
                    let json = syntax::compact(cell).map_err(|(_, cause)| at_cell(cause))?;
                    draft.headers = envelope::parse_headers(&json).map_err(at_cell)?;
                    continue;
                }
                Role::Key(form) => (&mut draft.key, form),
                Role::Value(form) => (&mut draft.value, form),
            };
            if *part != Part::Null {
                return Err(at_cell(Cause::ConflictingCells));
            }
            let text = unmark(cell).unwrap_or(cell);
            *part = match form {
                Form::Text => Part::Bytes(text.into()),
                Form::Base64 => Part::Bytes(
                    STANDARD.decode(text).map_err(|_| at_cell(Cause::wrong_type(text, "base64")))?,
                ),
                Form::Typed => {
                    let mut json = String::new();
                    write_json(self.value(row, index, options, scratch)?, &mut json);
                    Part::Json(json)
                }
            };
        }
        Ok(())
    }

    /// Checks that the row has a cell for each named column, and no other values.
    fn check_shape(&self, row: Row<'_>) -> Result<(), ImportError> {
        let (header_line, cells, columns) = (self.layout.line, row.cells.len(), self.header.columns.len());
        let rejected = |cause: Cause, index: usize| Err(cause.at(row.position(index)));
        let has_value = |index: &usize| {
            let is_row_number = || *index == 0 && row.text(0).bytes().all(|byte| byte.is_ascii_digit());
            *index < cells && !row.cells[*index].is_empty() && !is_row_number()
        };
        if let Some(index) = self.unnamed.iter().copied().chain(columns..cells).find(has_value) {
            return rejected(Cause::UnnamedColumn { header_line }, index);
        }
        if cells < columns {
            let position = Position { line: row.cells[cells - 1].line, column: cells as u64 + 1 };
            return Err(Cause::ShortRow { cells, columns, header_line }.at(position));
        }
        if self.layout.delimiter.is_none()
            && !row.cells[0].is_quoted
            && let Some(found) = row.text(0).chars().find(|c| DELIMITERS.contains(c))
        {
            return rejected(Cause::DelimiterNotInHeader { found, header_line }, 0);
        }
        let is_same = |(index, name): (usize, &Name)| {
            row.text(index) == name.text && row.cells[index].is_quoted == name.is_quoted
        };
        if columns > 1
            && self.layout.names.iter().take(cells).enumerate().all(is_same)
            && !row.cells.iter().all(|cell| cell.is_quoted)
        {
            return rejected(Cause::RepeatedHeader, 0);
        }
        Ok(())
    }
}
