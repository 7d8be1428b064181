//! Decides the type, the number format and the date format of each column, from its cells and its field.
//!
//! A decision depends only on the set of [classes](Class) of the cells, and so not on their order. Other
//! columns never decide what a separator means. If a column's cells do not prove it, the column stays text,
//! or is an error where a schema requires numbers.

use super::class::{self, Class};
use super::date;
use super::header::{Column, Form, Header, Role};
use super::text_mark::unmark;
use crate::error::{Cause, shorten};
use crate::import_options::{DateOrder, ImportOptions};
use crate::options::Decimal;
use schema::FieldType;

/// Makes the problem from the text of the cell that has changed a reading.
type Conflict = fn(&str) -> Cause;

/// The type of a column's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The type of the field, if it has one.
    Declared,
    Text,
    Boolean,
    Number,
    Nested,
    /// Each cell has its own type, as in an export or for a union.
    Mixed,
    /// The column only numbers the rows, and is left out.
    RowNumbers,
}

/// How the cells of a column are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reading {
    pub(super) kind: Kind,
    /// The decimal separator of ambiguous numbers, or `None` if they are errors.
    pub(super) decimal: Option<Decimal>,
    /// Whether the column is text only because its cells do not prove what their separators mean.
    pub(super) is_unproven: bool,
    /// The order of ambiguous dates, or `None` if they are errors.
    pub(super) order: Option<DateOrder>,
}

/// What the cells of one column have shown.
#[derive(Clone, Copy, Default)]
pub(super) struct Evidence {
    pub(super) seen: Class,
    /// The classes of the cells whose records were returned.
    returned: Class,
    /// The class of the first cell that shows the decimal separator or the order of dates.
    pub(super) first_format: Class,
    /// The line of the first cell that is text or a code.
    pub(super) text_line: u64,
}

pub(super) struct Readings {
    pub(super) evidence: Vec<Evidence>,
    pub(super) current: Vec<Reading>,
    declared_decimal: Option<Decimal>,
    pub(super) declared_order: Option<DateOrder>,
    delimiter: u8,
}

impl Readings {
    /// `evidence` is empty, or comes from an earlier pass over the same file.
    pub(super) fn new(
        header: &Header,
        delimiter: u8,
        options: &ImportOptions,
        mut evidence: Vec<Evidence>,
    ) -> Readings {
        evidence.resize(header.columns.len(), Evidence::default());
        evidence.iter_mut().for_each(|evidence| evidence.returned = Class::NONE);
        let mut readings = Readings {
            evidence,
            current: Vec::new(),
            declared_decimal: options.decimal,
            declared_order: options.date_order,
            delimiter,
        };
        readings.current = readings.decide_all(header);
        readings
    }

    /// The class of a cell that is not empty, as far as it matters for its column.
    #[inline]
    pub(super) fn classify(&self, index: usize, column: &Column, text: &str) -> Class {
        match column.cell_type.kind {
            FieldType::Text if column.temporal.is_some() => date::classify(text),
            FieldType::Text | FieldType::Boolean | FieldType::Nested => Class::NONE,
            FieldType::Any if !has_values(column) => Class::NONE,
            // No cell can change this column any more, and numbers only matter for a notice.
            FieldType::Any
                if self.current[index].kind == Kind::Text && self.evidence[index].seen.has(Class::TEXT) =>
            {
                Class::NUMBER.when(class::of_plain_number(text.as_bytes()).is_some())
            }
            FieldType::Any => Class::of(text, self.declared_decimal),
            _ => Class::of(unmark(text).unwrap_or(text), self.declared_decimal),
        }
    }

    /// Adds the class of a cell, and returns whether it shows something new.
    #[inline]
    pub(super) fn observe(&mut self, index: usize, class: Class, line: u64) -> bool {
        let evidence = &mut self.evidence[index];
        if evidence.seen | class == evidence.seen {
            return false;
        }
        let formats = Class::POINT | Class::COMMA | Class::DAY_FIRST | Class::MONTH_FIRST;
        if class.has(formats) && !evidence.seen.has(formats) {
            evidence.first_format = class;
        }
        if class.has(Class::TEXT | Class::CODE) && !evidence.seen.has(Class::TEXT | Class::CODE) {
            evidence.text_line = line;
        }
        evidence.seen |= class;
        true
    }

    /// Decides again after a row has shown something new. If that changes the values of returned records,
    /// the readings stay as they are, and the result is the first such column and how its reading changed.
    pub(super) fn update(&mut self, header: &Header) -> Result<(), (usize, Conflict)> {
        let decided = self.decide_all(header);
        for (index, (old, new)) in self.current.iter().zip(&decided).enumerate() {
            let returned = self.evidence[index].returned;
            let problem: Conflict = if old.kind != new.kind && returned != Class::NONE {
                match old.is_unproven || new.is_unproven {
                    true => |text| Cause::ChangedSeparator(shorten(text)),
                    false => |text| Cause::ChangedType(shorten(text)),
                }
            } else if old.decimal != new.decimal && new.kind != Kind::Text && returned.has(Class::AMBIGUOUS) {
                |text| Cause::MixedDecimals(shorten(text))
            } else if old.order != new.order && returned.has(Class::AMBIGUOUS_DATE | Class::DOTTED_DATE) {
                |text| Cause::MixedDateOrders(shorten(text))
            } else {
                continue;
            };
            return Err((index, problem));
        }
        self.current = decided;
        Ok(())
    }

    /// Notes that the records of all observed rows were returned.
    pub(super) fn mark_returned(&mut self) {
        self.evidence.iter_mut().for_each(|evidence| evidence.returned = evidence.seen);
    }

    fn decide_all(&self, header: &Header) -> Vec<Reading> {
        let columns = || {
            let seen = self.evidence.iter().map(|evidence| evidence.seen);
            header
                .columns
                .iter()
                .zip(seen)
                .map(|(column, seen)| (kind(column, seen, header.has_metadata), seen))
        };
        // Programs that separate cells with commas write a decimal point, so `1.125` stays as it is written.
        let expects_point = self.delimiter == b','
            && !columns().any(|(kind, seen)| kind != Kind::Text && seen.has(Class::COMMA));
        let decide = |(kind, seen): (Kind, Class)| {
            let decimal = self.declared_decimal.or(match seen.has(Class::POINT | Class::COMMA) {
                true => only_separator(seen),
                false => (expects_point && !seen.has(Class::AMBIGUOUS_COMMA)).then_some(Decimal::Point),
            });
            let is_ambiguous = seen.has(Class::AMBIGUOUS) && !seen.has(Class::PROOF) && decimal.is_none();
            let is_unproven = kind == Kind::Number && (is_ambiguous || self.may_be_lists(seen));
            let kind = if is_unproven { Kind::Text } else { kind };
            Reading { kind, decimal, is_unproven, order: self.declared_order.or_else(|| order(seen)) }
        };
        columns().map(decide).collect()
    }

    /// Whether cells of these classes may be lists or versions, if no schema says that they are numbers.
    /// Programs separate cells with semicolons because their numbers have a decimal comma.
    pub(super) fn may_be_lists(&self, seen: Class) -> bool {
        let has_proof = seen.has(Class::PROOF) || (self.delimiter == b';' && seen.has(Class::COMMA_FRACTION));
        seen.has(Class::LIST) && !has_proof && self.declared_decimal.is_none()
    }
}

/// Whether the cells become values by their type, and not as raw text or not at all.
fn has_values(column: &Column) -> bool {
    matches!(column.role, Role::Field | Role::Key(Form::Typed) | Role::Value(Form::Typed))
}

fn kind(column: &Column, seen: Class, is_export: bool) -> Kind {
    if column.cell_type.kind != FieldType::Any || !has_values(column) {
        return Kind::Declared;
    }
    if column.is_index && !(seen.has(Class::NOT_FROM_0) && seen.has(Class::NOT_FROM_1)) {
        return Kind::RowNumbers;
    }
    // An export marks the text that looks like another type, so it has no codes.
    let codes = Class::CODE | if is_export { Class::SPELLED } else { Class::NUMBER_OR_CODE };
    if (is_export || column.field.is_some()) && !seen.has(codes) {
        return Kind::Mixed;
    }
    let numbers = Class::NUMBER | Class::NUMBER_OR_CODE;
    match (
        seen.has(Class::TEXT | Class::CODE),
        seen.has(numbers),
        seen.has(Class::BOOLEAN),
        seen.has(Class::NESTED),
    ) {
        (false, true, false, false) if seen.has(Class::NUMBER) => Kind::Number,
        (false, false, true, false) => Kind::Boolean,
        (false, false, false, true) => Kind::Nested,
        _ => Kind::Text,
    }
}

fn only_separator(seen: Class) -> Option<Decimal> {
    match (seen.has(Class::POINT), seen.has(Class::COMMA)) {
        (true, false) => Some(Decimal::Point),
        (false, true) => Some(Decimal::Comma),
        _ => None,
    }
}

fn order(seen: Class) -> Option<DateOrder> {
    match (seen.has(Class::DAY_FIRST), seen.has(Class::MONTH_FIRST)) {
        (true, false) => Some(DateOrder::DayFirst),
        (false, true) => Some(DateOrder::MonthFirst),
        (false, false) if seen.has(Class::DOTTED_DATE) && !seen.has(Class::AMBIGUOUS_DATE) => {
            Some(DateOrder::DayFirst)
        }
        _ => None,
    }
}
