//! Describes to the user how the columns are read.

use super::class::Class;
use super::header::{Column, Role};
use super::readings::{Kind, Reading};
use super::table::Table;
use crate::error::shorten;
use crate::import::{ColumnReport, HeaderReport};
use crate::import_options::DateOrder;
use crate::options::Decimal;
use schema::{FieldType, Temporal};

pub(super) fn header(table: &Table) -> Option<HeaderReport> {
    let names = table.layout.names.iter().take(table.header.columns.len()).map(|name| shorten(&name.text));
    table.layout.is_in_file.then(|| HeaderReport { line: table.layout.line, names: names.collect() })
}

pub(super) fn columns(table: &Table) -> Vec<ColumnReport> {
    let report = |(index, column): (usize, &Column)| {
        let (reading, seen) = (table.readings.current[index], table.readings.evidence[index].seen);
        let is_field = column.role == Role::Field && reading.kind != Kind::RowNumbers;
        ColumnReport {
            name: shorten(&table.layout.names[index].text),
            field: if is_field { shorten(&column.name) } else { String::new() },
            reading: describe(column, reading, seen),
        }
    };
    table.header.columns.iter().enumerate().map(report).collect()
}

fn describe(column: &Column, reading: Reading, seen: Class) -> String {
    let kind = match (column.role, reading.kind, column.cell_type.kind, column.temporal) {
        (Role::Unnamed | Role::Ignored, ..) => "skipped",
        (Role::Key(_), ..) => "the key",
        (Role::Value(_), ..) => "the whole value",
        (Role::Headers, ..) => "the headers",
        (Role::Partition, ..) => "the partition",
        (Role::Timestamp, ..) => "the record's timestamp",
        (_, Kind::RowNumbers, ..) => "row numbers, skipped",
        (.., Some(Temporal::Date)) => "date",
        (.., Some(Temporal::Time)) => "time",
        (.., Some(Temporal::Timestamp { is_local: true, .. })) => "local timestamp",
        (.., Some(Temporal::Timestamp { .. })) => "timestamp",
        (_, Kind::Text, ..) | (_, _, FieldType::Text, _) => return "text".to_owned(),
        (_, Kind::Boolean, ..) | (_, _, FieldType::Boolean, _) => "boolean",
        (_, Kind::Number, ..) | (_, _, FieldType::Number, _) => "number",
        (_, Kind::Nested, ..) | (_, _, FieldType::Nested, _) => "JSON",
        (_, _, FieldType::Integer, _) => "integer",
        (_, _, FieldType::Decimal, _) => "decimal",
        (_, _, FieldType::Any, _) => "the type of each cell",
    };
    let has_separator = seen.has(Class::POINT | Class::COMMA | Class::AMBIGUOUS);
    let has_order =
        seen.has(Class::DAY_FIRST | Class::MONTH_FIRST | Class::AMBIGUOUS_DATE | Class::DOTTED_DATE);
    let format = match (reading.decimal.filter(|_| has_separator), reading.order.filter(|_| has_order)) {
        (Some(Decimal::Point), _) => ", like 1,234.5",
        (Some(Decimal::Comma), _) => ", like 1.234,5",
        (_, Some(DateOrder::DayFirst)) => ", day first",
        (_, Some(DateOrder::MonthFirst)) => ", month first",
        _ if has_separator || has_order => ", ambiguous",
        _ => "",
    };
    [kind, format].concat()
}
