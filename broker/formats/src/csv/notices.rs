//! Lists the decisions that the user may not expect, each with the option that changes it.

use super::class::Class;
use super::header::{Column, Role};
use super::readings::{Kind, Reading};
use super::report;
use super::table::Table;
use crate::error::shorten;
use crate::import::HeaderReport;
use crate::import_options::DateOrder;

/// The most names of the header that its notice lists.
const LISTED_NAMES_MAX: usize = 8;
/// The most notices about columns that have numbers but are text. One more counts the other columns.
const TEXT_NOTICES_MAX: usize = 10;

/// Writes an option's name and its value.
pub(crate) type Spell<'a> = &'a dyn Fn(&str, &str) -> String;

/// With `names_header`, the first notice gives the header even if no title was skipped.
pub(super) fn notices(table: &Table, spell: Spell<'_>, names_header: bool) -> Vec<String> {
    let header = header(table).filter(|_| names_header || table.layout.title_line.is_some());
    header.into_iter().chain(repeated_names(table)).chain(types(table)).chain(formats(table, spell)).collect()
}

fn header(table: &Table) -> Option<String> {
    let HeaderReport { line, names } = report::header(table)?;
    let listed = names.iter().take(LISTED_NAMES_MAX).map(|name| format!("{name:?}"));
    let more = (names.len() > LISTED_NAMES_MAX).then(|| "...".to_owned());
    let mut notice =
        format!("the header is line {line}: {}", listed.chain(more).collect::<Vec<_>>().join(", "));
    if table.layout.title_line.is_some() {
        notice += "; the lines above it are skipped";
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

/// One notice for the columns whose numbers stay text, and one for those with dates like `01.02.2024`.
fn formats(table: &Table, spell: Spell<'_>) -> Vec<String> {
    let notice = |applies: &dyn Fn(Reading, Class) -> bool, text: String| {
        let Table { header, readings, .. } = table;
        let indexes = (0..header.columns.len())
            .filter(|at| applies(readings.current[*at], readings.evidence[*at].seen));
        let names: Vec<String> =
            indexes.map(|at| format!("{:?}", shorten(&header.columns[at].name))).collect();
        let noun = if names.len() == 1 { "column" } else { "columns" };
        (!names.is_empty()).then(|| format!("in {noun} {}, {text}", names.join(", ")))
    };
    let text = format!(
        "the cells stay text, because their points or commas have several meanings (for numbers, use {} or {})",
        spell("decimal", "point"),
        spell("decimal", "comma")
    );
    let day_first = format!(
        "a date like 01.02.2024 is read with the day first (otherwise use {})",
        spell("date-order", "mdy")
    );
    let has_dotted_dates = |reading: Reading, seen: Class| {
        table.readings.declared_order.is_none()
            && reading.order == Some(DateOrder::DayFirst)
            && !seen.has(Class::DAY_FIRST)
    };
    let notices = [notice(&|reading, _| reading.is_unproven, text), notice(&has_dotted_dates, day_first)];
    notices.into_iter().flatten().collect()
}

#[cfg(test)]
#[path = "notices_test.rs"]
mod tests;
