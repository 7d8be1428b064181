//! Writes records as CSV that the reader turns back into the same records.

use super::header::{CellType, Empty};
use super::rows::DELIMITERS;
use super::text_mark;
use super::{COLUMNS_MAX, reserved};
use crate::content::Content;
use crate::error::{WriteError, shorten};
use crate::json::{self, syntax};
use crate::options::{Metadata, WriteOptions};
use crate::writer::Exported;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use schema::{FieldType, Schema};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// A cell that is not quoted yet, or `None` for one without a value.
type Cell<'a> = Option<Cow<'a, str>>;
/// The names of columns with their cells.
type NamedCells<'a> = Vec<(Cow<'a, str>, Cell<'a>)>;
/// Turns a text into its cell.
type Mark = fn(&str) -> Cow<'_, str>;

pub(crate) struct CsvWriter {
    metadata: Metadata,
    /// Each column's index.
    columns: BTreeMap<String, usize>,
    /// Whether the caller chose the columns, so that other fields are left out.
    is_selection: bool,
    has_header: bool,
    bom: bool,
    is_plain: bool,
    mark: Mark,
    /// The schema of the last value that had one, and the types of its fields.
    types: Option<(Schema, BTreeMap<String, CellType>)>,
}

impl CsvWriter {
    pub(crate) fn new(
        WriteOptions { metadata, columns, latest_schema, bom, is_plain }: WriteOptions,
    ) -> CsvWriter {
        let is_selection = columns.is_some();
        let mut writer = CsvWriter {
            metadata,
            columns: BTreeMap::new(),
            is_selection,
            has_header: false,
            bom,
            is_plain,
            mark: if is_plain { |text| text.into() } else { text_mark::mark },
            types: None,
        };
        for (is_wanted, name) in [
            (metadata.partition, reserved::PARTITION),
            (metadata.offset, reserved::OFFSET),
            (metadata.timestamp, reserved::TIMESTAMP),
            (metadata.key, reserved::KEY),
            (metadata.headers, reserved::HEADERS),
        ] {
            if is_wanted {
                writer.add_column(name.to_owned());
            }
        }
        let fields = || {
            latest_schema
                .and_then(|schema| schema.fields())
                .into_iter()
                .flatten()
                .map(|field| field.name)
                .collect()
        };
        columns.unwrap_or_else(fields).into_iter().for_each(|name| writer.add_column(name));
        writer
    }

    pub(crate) fn preview(&mut self, record: &Exported<'_>) {
        if self.has_header {
            return;
        }
        // `write` reports the error.
        let Ok(value) = Content::value(record) else { return };
        for (name, _) in self.cells(record, &value).unwrap_or_default() {
            if !self.is_left_out(&name) {
                self.add_column(name.into_owned());
            }
        }
    }

    /// The record's row, after the header if it is the first.
    pub(crate) fn write(&mut self, record: &Exported<'_>) -> Result<String, WriteError> {
        self.preview(record);
        let value = Content::value(record)?;
        let mut row = vec![None; self.columns.len()];
        for (name, cell) in self.cells(record, &value)? {
            match self.columns.get(&*name) {
                Some(index) => row[*index] = cell,
                None if self.is_left_out(&name) => {}
                None if row.len() == COLUMNS_MAX => return Err(WriteError::TooManyColumns(COLUMNS_MAX)),
                None => return Err(WriteError::MissingColumn(shorten(&name))),
            }
        }
        // The reader rejects a row that repeats the header, unless all of its cells are quoted.
        let is_name = |name: &str, cell: &str| cell.ends_with(name) && cell == (self.mark)(name);
        let repeats_header = self
            .columns
            .iter()
            .all(|(name, index)| row[*index].as_ref().is_some_and(|cell| is_name(name, cell)));
        Ok(with_line(self.take_header(), &row, repeats_header))
    }

    /// The header, unless it has been written or has no columns yet.
    pub(crate) fn take_header(&mut self) -> String {
        if self.columns.is_empty() || std::mem::replace(&mut self.has_header, true) {
            return String::new();
        }
        let mut names = vec![None; self.columns.len()];
        for (name, index) in &self.columns {
            names[*index] = Some((self.mark)(name));
        }
        with_line(if self.bom { "\u{feff}" } else { "" }.to_owned(), &names, false)
    }

    fn add_column(&mut self, name: String) {
        let index = self.columns.len();
        if index < COLUMNS_MAX {
            self.columns.entry(name).or_insert(index);
        }
    }

    fn is_left_out(&self, name: &str) -> bool {
        self.is_selection && !reserved::ALL.contains(&name)
    }

    fn cells<'a>(
        &mut self,
        record: &Exported<'_>,
        value: &'a Content<'_>,
    ) -> Result<NamedCells<'a>, WriteError> {
        let (metadata, mut cells) = (self.metadata, NamedCells::with_capacity(self.columns.len()));
        let mut add = |(name, cell): (&'static str, Option<String>)| {
            cells.extend(cell.map(|cell| (name.into(), Some(cell.into()))));
        };
        add((reserved::PARTITION, metadata.partition.then(|| record.partition.to_string())));
        add((reserved::OFFSET, metadata.offset.then(|| record.offset.to_string())));
        add((reserved::TIMESTAMP, metadata.timestamp.then(|| record.timestamp.to_string())));
        if metadata.headers && !record.headers.is_empty() {
            add((reserved::HEADERS, Some(json::writer::headers(record))));
        }
        if metadata.key {
            add(whole(&Content::key(record)?, reserved::KEY, reserved::KEY_BASE64, self.mark));
        }
        match (value, record.value.schema) {
            (Content::Json(json), schema) if json.starts_with("{\"") => {
                self.add_fields(json, schema, &mut cells)?;
            }
            // Without a schema the reader takes the cell as it is, so a JSON string keeps its quotes.
            (Content::Json(json), None) => cells.push((reserved::VALUE.into(), Some(json.into()))),
            (value, _) => add(whole(value, reserved::VALUE, reserved::VALUE_BASE64, self.mark)),
        }
        Ok(cells)
    }

    fn add_fields<'a>(
        &mut self,
        object: &'a str,
        schema: Option<&Schema>,
        cells: &mut NamedCells<'a>,
    ) -> Result<(), WriteError> {
        let (mark, is_plain, types) = (self.mark, self.is_plain, schema.map(|schema| self.types(schema)));
        let cell_type =
            |name: &str| types.and_then(|types| types.get(name)).copied().unwrap_or(CellType::ANY);
        let is_implied = |member: &syntax::Member<'_>| match member.json {
            "null" => cell_type(&member.name).empty == Empty::Null,
            "\"\"" => cell_type(&member.name).empty == Empty::Text,
            _ => false,
        };
        // A row of empty cells would be skipped, or read as a tombstone.
        let may_be_empty = !syntax::each_member(object).all(|member| is_implied(&member));
        for member in syntax::each_member(object) {
            if reserved::ALL.contains(&&*member.name) {
                return Err(WriteError::ReservedName(member.name.into_owned()));
            }
            let is_empty = if is_plain { member.json == "null" } else { may_be_empty && is_implied(&member) };
            let cell = (!is_empty).then(|| cell(member.json, mark, || cell_type(&member.name).kind));
            cells.push((member.name, cell));
        }
        Ok(())
    }

    fn types(&mut self, schema: &Schema) -> &BTreeMap<String, CellType> {
        // Clones of a schema share its text.
        self.types.take_if(|(last, _)| !std::ptr::eq(last.canonical(), schema.canonical()));
        let typed = |field: schema::Field| (field.name.clone(), CellType::of(&field, schema.format()));
        &self
            .types
            .get_or_insert_with(|| {
                (schema.clone(), schema.fields().into_iter().flatten().map(typed).collect())
            })
            .1
    }
}

/// The column and the cell of a key, or of a value without fields.
fn whole(
    content: &Content<'_>,
    column: &'static str,
    base64_column: &'static str,
    mark: Mark,
) -> (&'static str, Option<String>) {
    match content {
        Content::Null => (column, None),
        Content::Json(json) => (column, Some(cell(json, mark, || FieldType::Any).into_owned())),
        Content::Text(text) => (column, Some(mark(text).into_owned())),
        Content::Binary(bytes) => (base64_column, Some(mark(&STANDARD.encode(bytes)).into_owned())),
    }
}

fn cell(json: &str, mark: Mark, kind: impl Fn() -> FieldType) -> Cow<'_, str> {
    let is_numeric = || matches!(kind(), FieldType::Integer | FieldType::Number | FieldType::Decimal);
    match syntax::string(json) {
        None => json.into(),
        Some(text) if syntax::is_number(&text) && is_numeric() => text,
        Some(Cow::Borrowed(text)) => mark(text),
        Some(text) => mark(&text).into_owned().into(),
    }
}

/// Appends a line to `out`. Cells with any of the usual delimiters are quoted, because the user's locale
/// selects a spreadsheet's. So is an empty text, which a database then tells from a missing value.
fn with_line(mut out: String, cells: &[Cell<'_>], quote_all: bool) -> String {
    let is_special = |c: char| c == '"' || c.is_control() || DELIMITERS.contains(&c);
    out.reserve(cells.iter().flatten().map(|cell| cell.len() + 3).sum());
    for (index, cell) in cells.iter().enumerate() {
        out.extend((index > 0).then_some(','));
        let Some(cell) = cell else { continue };
        match quote_all || cell.is_empty() || cell.contains(is_special) || cell.ends_with(' ') {
            true => out.extend(["\"", &cell.replace('"', "\"\""), "\""]),
            false => out.push_str(cell),
        }
    }
    out + "\n"
}
