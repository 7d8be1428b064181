//! Lists the decisions that the file does not prove, each with the option that makes it explicit.

use super::class::Class;
use super::header::{Column, Role};
use super::layout::Naming;
use super::readings::{Basis, Kind, Readings, has_values};
use super::report;
use super::table::Table;
use crate::error::shorten;
use crate::import::HeaderReport;
use crate::import_options::DateOrder;
use crate::options::Decimal;
use schema::FieldType;

/// The most names of the header that its notice lists.
const LISTED_NAMES_MAX: usize = 8;
/// The most notices about columns that have numbers but are text. One more counts the other columns.
const TEXT_NOTICES_MAX: usize = 10;

/// Writes an option's name and its value.
pub(crate) type Spell<'a> = &'a dyn Fn(&str, &str) -> String;

/// A format that a column's cells do not prove.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Assumption {
    /// The reading of `1.234`, or else of `1,234`.
    Separator {
        is_point: bool,
        decimal: Decimal,
        basis: Basis,
    },
    /// `1.100.204` is a number.
    DottedNumbers,
    /// `100,200,300` is a number.
    ListAsNumber,
    DayFirst,
}

/// With `names_header`, the first notice gives the header even if it is certain.
pub(super) fn notices(table: &Table, spell: Spell<'_>, names_header: bool) -> Vec<String> {
    let is_certain = table.layout.naming == Naming::Proven && table.layout.title_line.is_none();
    let header = header(table, spell).filter(|_| names_header || !is_certain);
    header.into_iter().chain(repeated_names(table)).chain(types(table)).chain(formats(table, spell)).collect()
}

fn header(table: &Table, spell: Spell<'_>) -> Option<String> {
    let HeaderReport { line, names } = report::header(table)?;
    let listed = names.iter().take(LISTED_NAMES_MAX).map(|name| format!("{name:?}"));
    let more = (names.len() > LISTED_NAMES_MAX).then(|| "...".to_owned());
    let mut notice =
        format!("the header is line {line}: {}", listed.chain(more).collect::<Vec<_>>().join(", "));
    if table.layout.title_line.is_some() {
        notice += "; the lines above it are skipped";
    }
    if table.layout.naming == Naming::Assumed {
        notice += &format!(" (if that line is a record, use {})", spell("columns", "A,B"));
    }
    Some(notice)
}

fn repeated_names(table: &Table) -> Option<String> {
    let describe = |index: &usize| {
        let column = &table.header.columns[*index];
        (column.role != Role::Ignored).then(|| format!("column {} is {:?}", index + 1, shorten(&column.name)))
    };
    let columns: Vec<String> = table.header.numbered.iter().filter_map(describe).collect();
    (!columns.is_empty()).then(|| format!("the header repeats a name, so {}", columns.join(", ")))
}

fn types(table: &Table) -> Vec<String> {
    let notice = |(index, column): (usize, &Column)| {
        let (kind, evidence) = (table.readings.current[index].kind, table.readings.evidence[index]);
        if kind == Kind::RowNumbers || (column.is_index && column.role == Role::Unnamed) {
            return Some("column 1 has no name and numbers the rows; it is skipped".to_owned());
        }
        (kind == Kind::Text && evidence.seen.has(Class::NUMBER) && evidence.text_line > 0).then(|| {
            format!(
                "column {:?} has numbers, but is text because of line {}",
                shorten(&column.name),
                evidence.text_line
            )
        })
    };
    let mut all = table.header.columns.iter().enumerate().filter_map(notice);
    let mut notices: Vec<String> = all.by_ref().take(TEXT_NOTICES_MAX).collect();
    let more = all.count();
    notices.extend((more > 0).then(|| format!("further columns that have numbers, but are text: {more}")));
    notices
}

/// One notice for each assumption, with all its columns.
fn formats(table: &Table, spell: Spell<'_>) -> Vec<String> {
    let mut groups: Vec<(Assumption, Vec<String>)> = Vec::new();
    for (index, column) in table.header.columns.iter().enumerate() {
        let Some(assumption) = Assumption::of(&table.readings, index, column) else { continue };
        let name = format!("{:?}", shorten(&column.name));
        match groups.iter_mut().find(|(other, _)| *other == assumption) {
            Some((_, names)) => names.push(name),
            None => groups.push((assumption, vec![name])),
        }
    }
    let notice = |(assumption, names): (Assumption, Vec<String>)| {
        let noun = if names.len() == 1 { "column" } else { "columns" };
        format!("in {noun} {}, {}", names.join(", "), assumption.describe(spell))
    };
    groups.into_iter().map(notice).collect()
}

impl Assumption {
    fn of(readings: &Readings, index: usize, column: &Column) -> Option<Assumption> {
        let (reading, seen) = (readings.current[index], readings.evidence[index].seen);
        if reading.kind == Kind::Text || !has_values(column) {
            return None;
        }
        if readings.declared_order.is_none()
            && reading.order == Some(DateOrder::DayFirst)
            && !seen.has(Class::DAY_FIRST)
        {
            return Some(Assumption::DayFirst);
        }
        match readings.decimal(column, seen).filter(|_| readings.declared_decimal.is_none())? {
            (Decimal::Comma, Basis::Cells)
                if column.cell_type.kind == FieldType::Any && !seen.has(Class::COMMA_FRACTION) =>
            {
                Some(Assumption::DottedNumbers)
            }
            (Decimal::Point, Basis::Cells)
                if column.cell_type.kind == FieldType::Any && seen.has(Class::LIST) =>
            {
                Some(Assumption::ListAsNumber)
            }
            (_, Basis::Cells) => None,
            (decimal, basis) => {
                Some(Assumption::Separator { is_point: seen.has(Class::AMBIGUOUS_POINT), decimal, basis })
            }
        }
    }

    fn describe(self, spell: Spell<'_>) -> String {
        match self {
            Assumption::Separator { is_point, decimal, basis } => {
                let (example, separator) = if is_point { ("1.234", "point") } else { ("1,234", "comma") };
                let is_fraction = is_point == (decimal == Decimal::Point);
                let meaning = if is_fraction { "decimal" } else { "thousands" };
                let cause = match basis {
                    Basis::Cells => "other cells",
                    Basis::IntegerField => "the schema's integer type",
                    Basis::OtherColumns => "the numbers in other columns",
                    Basis::Delimiter => "the delimiter",
                };
                let other = spell("decimal", if decimal == Decimal::Point { "comma" } else { "point" });
                format!(
                    "the {separator} of a number like {example} is read as a {meaning} separator, because of \
                     {cause} (otherwise use {other})"
                )
            }
            Assumption::DottedNumbers => format!(
                "a cell like 1.234.567 is read as the number 1234567 (for a code, use {})",
                spell("text-column", "NAME")
            ),
            Assumption::ListAsNumber => format!(
                "a cell like 100,200,300 is read as the number 100200300 (for a list, use {})",
                spell("text-column", "NAME")
            ),
            Assumption::DayFirst => format!(
                "a date like 01.02.2024 is read with the day first (otherwise use {})",
                spell("date-order", "mdy")
            ),
        }
    }
}

#[cfg(test)]
#[path = "notices_test.rs"]
mod tests;
