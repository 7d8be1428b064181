//! Matches the header's names with the schema's fields.

use super::layout::{Layout, Name};
use super::reserved;
use super::text_mark::unmark;
use crate::error::{Cause, ImportError, Position, shorten};
use crate::import_options::ImportOptions;
use schema::{Field, FieldType, Format, Temporal};
use std::collections::{BTreeMap, BTreeSet};

/// The most field names that a message lists.
const LISTED_FIELDS_MAX: usize = 20;

/// What a column's cells become.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// A column without a name, for which the schema has no field. The first one may hold row numbers.
    Unnamed,
    /// A skipped column, or the offset of an exported record.
    Ignored,
    Field,
    Key(Form),
    Value(Form),
    Headers,
    Partition,
    Timestamp,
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
    pub(super) temporal: Option<Temporal>,
    /// Whether a word such as `NA` may stand for an empty cell.
    pub(super) may_be_missing: bool,
    /// The index of the field in the schema.
    pub(super) field: Option<usize>,
    /// Whether this is a first column without a name, as pandas and R write their row numbers.
    pub(super) is_index: bool,
}

pub(super) struct Header {
    /// The columns up to the last one with a name.
    pub(super) columns: Vec<Column>,
    /// The indexes of the columns, with the fields in the schema's order.
    pub(super) order: Vec<usize>,
    /// Whether a column holds record metadata, as in an export.
    pub(super) has_metadata: bool,
    /// The indexes of the columns that got a number, because an earlier column has their name.
    pub(super) numbered: Vec<usize>,
}

impl Header {
    pub(super) fn parse(layout: &Layout, options: &ImportOptions) -> Result<Header, ImportError> {
        let schema = options.value_schema.as_ref().map(|registered| &registered.schema);
        let format = schema.map(|schema| schema.format());
        let fields = schema.and_then(|schema| schema.fields());
        // JSON Schema may allow other fields, and its validation decides.
        let is_closed = fields.is_some() && format != Some(Format::Json);
        let fields = fields.unwrap_or_default();
        let temporals = schema.map(|schema| schema.temporal_fields()).unwrap_or_default();
        let defaulted = schema.map(|schema| schema.fields_without_presence()).unwrap_or_default();
        let names: Vec<Option<&str>> = layout.names.iter().map(name).collect();
        let matcher = Matcher::new(&fields, &names);
        let has_match = names.iter().flatten().any(|name| matcher.find(name).is_some());
        let text_columns: BTreeSet<&str> = options.text_columns.iter().map(String::as_str).collect();
        let skipped: BTreeSet<&str> = options.skipped_columns.iter().map(String::as_str).collect();
        let numbered = numbered_names(&names, &matcher, &skipped, options);
        let position = |index: usize| Position { line: layout.line, column: index as u64 + 1 };
        let is_used = |index: &usize| names[*index].is_some() || skipped.contains(&*default_name(*index));
        let count = (0..names.len()).rfind(is_used).map_or(0, |last| last + 1);
        let (mut columns, mut seen) = (Vec::new(), BTreeMap::new());
        for (index, given) in names[..count].iter().enumerate() {
            let name = numbered.get(&index).map(String::as_str).or(*given);
            let name = name.map_or_else(|| default_name(index), str::to_owned);
            let field = matcher.find(&name);
            let role = match given {
                _ if skipped.contains(name.as_str()) => Role::Ignored,
                None if field.is_none() && !fields.is_empty() => Role::Unnamed,
                _ => role(&name, options),
            };
            let field = field.filter(|_| role == Role::Field);
            let (name, cell_type) = match field.zip(format) {
                Some((field, format)) => (fields[field].name.clone(), CellType::of(&fields[field], format)),
                None if role == Role::Field && !fields.is_empty() && (is_closed || !has_match) => {
                    let cause = if has_match { Cause::UnknownColumn } else { Cause::NoKnownColumn };
                    return Err(cause(list(&fields)).in_field(position(index), &name));
                }
                None if text_columns.contains(name.as_str()) => (name, CellType::TEXT),
                None => (name, CellType::ANY),
            };
            if let Some(first) = seen.insert(name.clone(), index as u64 + 1)
                && !skipped.contains(name.as_str())
            {
                return Err(Cause::DuplicateColumn(first).in_field(position(index), &name));
            }
            let is_optional = format == Some(Format::Json) && cell_type.empty == Empty::Omitted;
            columns.push(Column {
                is_index: index == 0
                    && given.is_none()
                    && field.is_none()
                    && options.key_field.as_ref() != Some(&name),
                name,
                role,
                cell_type,
                temporal: field.and_then(|field| *temporals.get(field)?),
                may_be_missing: (cell_type.nullable || is_optional)
                    && field.is_none_or(|field| defaulted.binary_search(&field).is_err()),
                field,
            });
        }
        let has_whole_values = columns.iter().any(|column| matches!(column.role, Role::Value(_)));
        let required =
            fields.iter().filter(|field| !field.optional && !has_whole_values).map(|field| &field.name);
        let named = options.key_field.iter().chain(&options.text_columns);
        if let Some(missing) =
            required.chain(named).chain(&options.skipped_columns).find(|name| !seen.contains_key(*name))
        {
            return Err(Cause::MissingColumn(shorten(missing)).at(position(0)));
        }
        Ok(Header::new(columns, numbered.into_keys().collect()))
    }

    fn new(columns: Vec<Column>, numbered: Vec<usize>) -> Header {
        let mut order: Vec<usize> = (0..columns.len()).collect();
        order.sort_by_key(|index| columns[*index].field.unwrap_or(usize::MAX));
        let has_metadata = columns.iter().any(|column| reserved::ALL.contains(&column.name.as_str()));
        Header { columns, order, has_metadata, numbered }
    }
}

/// The new name, such as `id_2`, of each column that has the name or the field of an earlier one. Skipping
/// the repeated name skips all its columns.
fn numbered_names(
    names: &[Option<&str>],
    matcher: &Matcher<'_>,
    skipped: &BTreeSet<&str>,
    options: &ImportOptions,
) -> BTreeMap<usize, String> {
    let mut numbered = BTreeMap::new();
    if options.column_names.is_some() {
        return numbered;
    }
    let taken: BTreeSet<&str> = names.iter().flatten().copied().collect();
    // The last number of each field, and of each name without a field.
    let mut numbers: BTreeMap<Result<usize, &str>, usize> = BTreeMap::new();
    for (index, name) in names.iter().enumerate() {
        let Some(name) = name.filter(|name| !skipped.contains(name) && !reserved::ALL.contains(name)) else {
            continue;
        };
        let number = numbers.entry(matcher.find(name).ok_or(name)).or_default();
        *number += 1;
        if *number > 1 {
            while taken.contains(&*format!("{name}_{number}")) {
                *number += 1;
            }
            numbered.insert(index, format!("{name}_{number}"));
        }
    }
    numbered
}

/// The number of `names` that are fields.
pub(super) fn count_fields(fields: &[Field], names: &[Name]) -> usize {
    let names: Vec<Option<&str>> = names.iter().map(name).collect();
    let matcher = Matcher::new(fields, &names);
    names.iter().flatten().filter(|name| matcher.find(name).is_some()).count()
}

/// The name of a column that the header does not name.
fn default_name(index: usize) -> String {
    format!("column_{}", index + 1)
}

fn name(cell: &Name) -> Option<&str> {
    unmark(&cell.text).or(Some(cell.text.trim()).filter(|name| !name.is_empty()))
}

fn role(name: &str, options: &ImportOptions) -> Role {
    let form = |has_schema: bool| if has_schema { Form::Typed } else { Form::Text };
    match name {
        reserved::PARTITION => Role::Partition,
        reserved::TIMESTAMP => Role::Timestamp,
        reserved::OFFSET => Role::Ignored,
        reserved::HEADERS => Role::Headers,
        reserved::KEY => Role::Key(form(options.key_schema.is_some())),
        reserved::KEY_BASE64 => Role::Key(Form::Base64),
        reserved::VALUE => Role::Value(form(options.value_schema.is_some())),
        reserved::VALUE_BASE64 => Role::Value(Form::Base64),
        _ => Role::Field,
    }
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
        .filter(|c| !c.is_whitespace() && !matches!(c, '_' | '-' | '.'))
        .flat_map(char::to_lowercase)
        .collect()
}

fn list(fields: &[Field]) -> String {
    let names = fields.iter().take(LISTED_FIELDS_MAX).map(|field| shorten(&field.name));
    let more = (fields.len() > LISTED_FIELDS_MAX).then(|| "...".to_owned());
    names.chain(more).collect::<Vec<_>>().join(", ")
}
