//! Matches the header's names with the schema's fields.

use super::number::Number;
use super::reserved;
use super::rows::{Cell, Row};
use super::text_mark::unmark;
use crate::error::{Cause, ReadError, shorten};
use crate::options::{Decimal, ReadOptions};
use schema::{Field, FieldType, Format, Schema};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The most field names that a message lists.
const LISTED_FIELDS_MAX: usize = 20;

/// What a column's cells become.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Unnamed,
    /// The partition, offset or timestamp of an exported record.
    Ignored,
    Field,
    Key(Form),
    Value(Form),
    Headers,
}

/// How a cell holds a whole key or value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// As a cell of any type, for a schema.
    Typed,
    Text,
    Base64,
}

/// What an empty cell means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Empty {
    Omitted,
    Null,
    Text,
    Invalid,
}

/// What the cells of a field hold.
#[derive(Clone, Copy, Debug)]
pub(super) struct CellType {
    pub(super) kind: FieldType,
    pub(super) nullable: bool,
    pub(super) empty: Empty,
}

impl CellType {
    /// The type of a field that no schema describes.
    pub(super) const ANY: CellType = CellType { kind: FieldType::Any, nullable: true, empty: Empty::Omitted };
    const TEXT: CellType = CellType { kind: FieldType::Text, nullable: false, empty: Empty::Omitted };

    pub(super) fn of(field: &Field, format: Format) -> CellType {
        let empty = match field {
            // Only in JSON does a missing field differ from both null and a default.
            Field { optional: true, .. } if format == Format::Json => Empty::Omitted,
            Field { nullable: true, .. } => Empty::Null,
            Field { optional: true, .. } => Empty::Omitted,
            Field { kind: FieldType::Text, .. } => Empty::Text,
            _ => Empty::Invalid,
        };
        CellType { kind: field.kind, nullable: field.nullable, empty }
    }
}

pub(super) struct Column {
    /// The name of the field, which may be spelled differently in the header.
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) cell_type: CellType,
    /// Whether the field is an Avro date or timestamp, which also accepts the digits of its number.
    pub(super) is_date: bool,
}

pub(super) struct Header {
    pub(super) row: Row,
    /// The columns up to the last one with a name.
    pub(super) columns: Vec<Column>,
    /// The indexes of the columns, with the fields in the schema's order.
    pub(super) order: Vec<usize>,
}

impl Header {
    pub(super) fn parse(row: Row, options: &ReadOptions) -> Result<Header, ReadError> {
        if options.header_line.is_none() {
            reject_data(&row)?;
        }
        let schema = options.value_schema.as_ref().map(|registered| &registered.schema);
        let (format, fields) =
            (schema.map(|schema| schema.format()), schema.and_then(|schema| schema.fields()));
        // JSON Schema may allow other fields, and its validation decides.
        let is_closed = fields.is_some() && format != Some(Format::Json);
        let fields = fields.unwrap_or_default();
        let names: Vec<Option<&str>> = row.iter().map(name).collect();
        let dates = schema.map(date_fields).unwrap_or_default();
        let matcher = Matcher::new(&fields, &names);
        let text_columns: BTreeSet<&str> = options.text_columns.iter().map(String::as_str).collect();
        let (mut columns, mut ranks, mut seen) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (cell, name) in row.iter().zip(&names) {
            let role = name.map_or(Role::Unnamed, |name| role(name, options));
            let name = name.unwrap_or_default();
            let index = matcher.find(name).filter(|_| role == Role::Field);
            let (name, cell_type) = match index.zip(format) {
                Some((index, format)) => (fields[index].name.as_str(), CellType::of(&fields[index], format)),
                None if role == Role::Field && is_closed => {
                    let has_match = names.iter().flatten().any(|name| matcher.find(name).is_some());
                    let cause = if has_match { Cause::UnknownColumn } else { Cause::NoKnownColumn };
                    return Err(cause(list(&fields)).in_field(cell.position, name));
                }
                None if text_columns.contains(name) => (name, CellType::TEXT),
                None => (name, CellType::ANY),
            };
            if role != Role::Unnamed
                && let Some(first) = seen.insert(name, cell.position.column)
            {
                return Err(Cause::DuplicateColumn(first).in_field(cell.position, name));
            }
            columns.push(Column { name: name.to_owned(), role, cell_type, is_date: dates.contains(name) });
            ranks.push(index.unwrap_or(usize::MAX));
        }
        let has_whole_values = columns.iter().any(|column| matches!(column.role, Role::Value(_)));
        let required =
            fields.iter().filter(|field| !field.optional && !has_whole_values).map(|field| &field.name);
        let is_missing = |name: &&String| !seen.contains_key(name.as_str());
        if let Some(missing) =
            required.chain(&options.key_field).chain(&options.text_columns).find(is_missing)
        {
            return Err(Cause::MissingColumn(shorten(missing)).at(row[0].position));
        }
        columns.truncate(names.iter().rposition(Option::is_some).map_or(0, |last| last + 1));
        let mut order: Vec<usize> = (0..columns.len()).collect();
        order.sort_by_key(|index| ranks[*index]);
        Ok(Header { row, columns, order })
    }

    pub(super) fn line(&self) -> u64 {
        self.row[0].position.line
    }
}

/// The top-level fields of an Avro record that hold a date or a timestamp.
fn date_fields(schema: &Schema) -> BTreeSet<String> {
    let is_date = |branch: &Value| {
        branch["logicalType"].as_str().is_some_and(|name| name == "date" || name.contains("timestamp"))
    };
    let has_date = |of: &Value| is_date(of) || of.as_array().is_some_and(|union| union.iter().any(is_date));
    let text = if schema.format() == Format::Avro { schema.canonical() } else { "null" };
    let record: Value = serde_json::from_str(text).unwrap_or_default();
    let fields = record["fields"].as_array().into_iter().flatten().filter(|field| has_date(&field["type"]));
    fields.filter_map(|field| field["name"].as_str()).map(str::to_owned).collect()
}

fn name(cell: &Cell) -> Option<&str> {
    unmark(&cell.text).or(Some(cell.text.trim()).filter(|name| !name.is_empty()))
}

fn role(name: &str, options: &ReadOptions) -> Role {
    let form = |has_schema: bool| if has_schema { Form::Typed } else { Form::Text };
    match name {
        reserved::PARTITION | reserved::OFFSET | reserved::TIMESTAMP => Role::Ignored,
        reserved::HEADERS => Role::Headers,
        reserved::KEY => Role::Key(form(options.key_schema.is_some())),
        reserved::KEY_BASE64 => Role::Key(Form::Base64),
        reserved::VALUE => Role::Value(form(options.value_schema.is_some())),
        reserved::VALUE_BASE64 => Role::Value(Form::Base64),
        _ => Role::Field,
    }
}

/// Rejects a first row that is probably a record. Years are usual names, but not for the first column.
fn reject_data(row: &Row) -> Result<(), ReadError> {
    for (index, cell) in row.iter().enumerate() {
        let readings = [Decimal::Point, Decimal::Comma].map(|decimal| Number::parse(&cell.text, decimal));
        if readings.iter().flatten().any(|number| index == 0 || !number.fraction.is_empty()) {
            return Err(Cause::NumberInHeader(shorten(&cell.text)).at(cell.position));
        }
    }
    Ok(())
}

/// Finds the field of a column, by its exact name or else by its letters and digits: `Unit Price` is
/// `unit_price`, if no other field is spelled like that and no column has the exact name.
struct Matcher<'a> {
    exact: BTreeMap<&'a str, usize>,
    /// `None` if several fields match.
    similar: BTreeMap<String, Option<usize>>,
}

impl<'a> Matcher<'a> {
    fn new(fields: &'a [Field], names: &[Option<&str>]) -> Matcher<'a> {
        let names: BTreeSet<&str> = names.iter().flatten().copied().collect();
        let mut matcher = Matcher { exact: BTreeMap::new(), similar: BTreeMap::new() };
        for (index, field) in fields.iter().enumerate() {
            matcher.exact.insert(&field.name, index);
            let candidate = (!names.contains(field.name.as_str())).then_some(index);
            matcher
                .similar
                .entry(letters(&field.name))
                .and_modify(|found| *found = None)
                .or_insert(candidate);
        }
        matcher
    }

    fn find(&self, name: &str) -> Option<usize> {
        self.exact.get(name).copied().or_else(|| *self.similar.get(&letters(name))?)
    }
}

fn letters(name: &str) -> String {
    name.chars()
        .filter(|c| !c.is_whitespace() && !matches!(c, '_' | '-'))
        .flat_map(char::to_lowercase)
        .collect()
}

fn list(fields: &[Field]) -> String {
    let names = fields.iter().take(LISTED_FIELDS_MAX).map(|field| shorten(&field.name));
    let more = (fields.len() > LISTED_FIELDS_MAX).then(|| "...".to_owned());
    names.chain(more).collect::<Vec<_>>().join(", ")
}
