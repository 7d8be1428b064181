//! Decides whether a row names the columns or is a record, by comparing its cells with those below them.
//!
//! A word above numbers is a name. A date above dates is a value. Text above text shows nothing, unless it
//! is a usual name of a column or is spelled as an identifier. A row that shows nothing is not a header.

use super::class::is_missing_word;
use super::date;
use super::layout::Name;
use super::number::Number;
use super::text_mark::NUMERIC;
use crate::options::Decimal;
use std::ops::Range;

const YEARS: Range<i64> = 1800..2200;
/// Text with fewer digits, such as `Q1`, is not a code.
const CODE_DIGITS_MIN: usize = 3;
const WORD_SEPARATORS: [char; 3] = [' ', '_', '-'];
/// The words of usual column names, in English, German, French and Spanish.
const NAME_WORDS: &str = "account action address amount answer author body brand category city class code color \
    colour column comment company content country currency customer date department description email event \
    field first full gender group host id item key kind label language last level link location mail message \
    method name note number order owner path phone price product question reason region role sku source state \
    status street subject summary surname tag tags target task team text time title topic type unit url user \
    username value version word zip adresse artikel beschreibung bezeichnung datum kunde land nachname ort \
    stadt vorname nom pays prénom ville apellido ciudad nombre país";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FirstRow {
    Header,
    /// The cell at this index is like those below it.
    Record(usize),
    Unknown,
}

/// What a cell looks like.
#[derive(PartialEq, Eq)]
enum Shape {
    /// An empty cell, `NA` or `?`.
    Missing,
    Integer,
    Fraction,
    Boolean,
    Date,
    /// Digits and symbols, as in an amount, a time or an IP address.
    Digits,
    /// An email address or a URL.
    Address,
    Uuid,
    /// A code such as `ORD-1001`, without its digits.
    Code(String),
    Text,
}

/// One cell of the first row, and the cells below it that are not missing.
struct Column<'a> {
    first: &'a Name,
    shape: Shape,
    below: Vec<(&'a Name, Shape)>,
}

/// Compares `first` with the `rows` below it.
pub(super) fn classify(first: &[Name], rows: &[Vec<Name>]) -> FirstRow {
    let column = |index: usize| Column::new(&first[index], rows.iter().filter_map(|row| row.get(index)));
    let columns: Vec<Column<'_>> = (0..first.len()).map(column).collect();
    // pandas writes no name above its row numbers, and may number the other columns.
    let has_labels = first[0].text.is_empty() && !rows.is_empty() && columns[0].below.len() == rows.len()
        || has_ascending_labels(first, rows);
    let is_value = |column: &Column<'_>| {
        let is_label = has_labels && matches!(column.shape, Shape::Integer);
        !is_label && column.has_value()
    };
    // Concatenated files have an error of their own.
    let repeats_header =
        rows.iter().any(|row| row.iter().map(|it| &it.text).eq(first.iter().map(|it| &it.text)));
    let has_name = columns.iter().any(Column::has_name);
    let value = columns.iter().position(|column| is_value(column) || (!has_name && column.recurs()));
    let lone_date = (rows.is_empty() && columns[0].shape == Shape::Date).then_some(0);
    match value.or(lone_date) {
        _ if repeats_header && first.len() > 1 => FirstRow::Header,
        Some(index) => FirstRow::Record(index),
        None if has_name || looks_like_names(&columns) => FirstRow::Header,
        None => FirstRow::Unknown,
    }
}

/// Whether the spelling of the first cells shows a header, where their types do not.
fn looks_like_names(columns: &[Column<'_>]) -> bool {
    let named = || columns.iter().filter(|column| !column.first.text.is_empty());
    let is_identifier = |text: &str| {
        text.starts_with(char::is_lowercase) && text.chars().all(|c| c.is_alphanumeric() || c == '_')
    };
    let is_letter = |text: &str| text.len() == 1 && is_identifier(text);
    let is_period = |text: &str| date::is_date(text) || is_year(text);
    let numbers_columns =
        columns.len() > 1 && (1..columns.len()).all(|at| columns[at].first.text == (at - 1).to_string());
    // One usual word, such as `user`, may be a value.
    named().filter(|column| column.only_first(is_usual_name)).count() >= named().count().min(2)
        || named().any(|column| column.only_first(ends_with_name_or_id))
        || named().all(|column| is_letter(&column.first.text))
        || (named().all(|column| is_identifier(&column.first.text))
            && named().any(|column| !column.below.is_empty() && column.only_first(is_identifier)))
        || named().filter(|column| !column.below.is_empty() && column.only_first(is_period)).count() > 1
        || (columns[0].first.text.is_empty() && numbers_columns)
}

/// Whether `text` is like `City` or `order_date`.
fn is_usual_name(text: &str) -> bool {
    let is_usual = |word: &str| NAME_WORDS.split(' ').any(|usual| usual == word);
    text.to_lowercase().split(WORD_SEPARATORS).all(is_usual)
}

/// Whether `text` is like `id`, `Supplier ID` or `teamName`.
fn ends_with_name_or_id(text: &str) -> bool {
    let last = text.rsplit(WORD_SEPARATORS).next().unwrap_or_default();
    // `ID` alone is also a country and a state.
    ["Name", "Id"].iter().any(|end| last.ends_with(end) || (last.eq_ignore_ascii_case(end) && text != "ID"))
}

fn is_year(text: &str) -> bool {
    text.parse().is_ok_and(|number: i64| YEARS.contains(&number))
}

/// Whether the integers of `first` ascend evenly, or ascend while those of most rows do not.
fn has_ascending_labels(first: &[Name], rows: &[Vec<Name>]) -> bool {
    let is_integer = |index: &usize| first[*index].text.parse::<i64>().is_ok();
    let indexes: Vec<usize> = (0..first.len()).filter(is_integer).collect();
    let steps = |row: &[Name]| -> Option<Vec<i64>> {
        let numbers = indexes.iter().map(|index| row.get(*index)?.text.parse().ok());
        numbers.collect::<Option<Vec<i64>>>()?.windows(2).map(|pair| pair[1].checked_sub(pair[0])).collect()
    };
    let ascends = |steps: &Vec<i64>| !steps.is_empty() && steps.iter().all(|step| *step > 0);
    let Some(own) = steps(first).filter(ascends) else { return false };
    let is_even = own == [1] || (own.len() > 1 && own.iter().all(|step| *step == own[0]));
    is_even || rows.iter().filter_map(|row| steps(row)).filter(ascends).count() * 2 < rows.len()
}

impl<'a> Column<'a> {
    fn new(first: &'a Name, below: impl Iterator<Item = &'a Name>) -> Column<'a> {
        let below = below.map(|cell| (cell, Shape::of(&cell.text)));
        let below = below.filter(|(_, shape)| *shape != Shape::Missing).collect();
        Column { first, shape: Shape::of(&first.text), below }
    }

    /// Whether the first cell is a word and no cell below it is one.
    fn has_name(&self) -> bool {
        let is_word = |shape: &Shape| matches!(shape, Shape::Text | Shape::Code(_));
        // `A1` may be the first of the codes `A1`, `A100` and `A101`.
        let has_digit = self.first.text.contains(|c: char| c.is_ascii_digit());
        let differs = |shape: &Shape| !is_word(shape) || (!has_digit && *shape != Shape::Text);
        is_word(&self.shape) && !self.below.is_empty() && self.below.iter().all(|(_, shape)| differs(shape))
    }

    /// Whether the first cell is a number, a date or the like, as the cells below it are.
    fn has_value(&self) -> bool {
        let is_alike =
            |(cell, shape): &(&Name, Shape)| *shape == self.shape && cell.is_quoted == self.first.is_quoted;
        if self.shape == Shape::Text {
            // An address or a quantity, such as `12 High Street`.
            let is_counted = |cell: &Name| cell.text.starts_with(|c: char| c.is_ascii_digit());
            return is_counted(self.first) && self.below.iter().any(|it| is_alike(it) && is_counted(it.0));
        }
        self.below.iter().any(is_alike)
            && self.below.iter().all(|(cell, shape)| {
                *shape != Shape::Text && (is_year(&cell.text) || !is_year(&self.first.text))
            })
    }

    /// Whether the first cell passes `test`, and no cell below it does.
    fn only_first(&self, test: impl Fn(&str) -> bool) -> bool {
        test(self.first.text.trim()) && !self.below.iter().any(|(cell, _)| test(&cell.text))
    }

    fn recurs(&self) -> bool {
        self.shape == Shape::Text && self.below.iter().any(|(cell, _)| cell.text == self.first.text)
    }
}

impl Shape {
    fn of(cell: &str) -> Shape {
        let unquoted = cell.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
        let text = unquoted.filter(|text| !text.starts_with('\'')).unwrap_or(cell).trim();
        let digits = text.bytes().filter(u8::is_ascii_digit).count();
        let is_in_code = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        let is_email =
            || text.split_once('@').is_some_and(|(user, host)| !user.is_empty() && host.contains('.'));
        let is_uuid = || text.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
        match Number::parse(text, Decimal::Point).or_else(|| Number::parse(text, Decimal::Comma)) {
            Some(number) if number.fraction.is_empty() => Shape::Integer,
            Some(_) => Shape::Fraction,
            // An export marks a name that looks like a value.
            None if text.starts_with('\'') => Shape::Text,
            None if !text.contains(char::is_alphanumeric) || text == "null" || is_missing_word(text) => {
                Shape::Missing
            }
            None if text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false") => Shape::Boolean,
            None if date::is_date(text) => Shape::Date,
            None if text.chars().all(|c| c.is_ascii_digit() || c == ' ' || NUMERIC.contains(c)) => {
                Shape::Digits
            }
            None if !text.contains(' ') && (text.contains("://") || is_email()) => Shape::Address,
            None if is_uuid() => Shape::Uuid,
            None if digits >= CODE_DIGITS_MIN && text.chars().all(is_in_code) => {
                Shape::Code(text.replace(|c: char| c.is_ascii_digit(), ""))
            }
            None => Shape::Text,
        }
    }
}

#[cfg(test)]
#[path = "first_row_test.rs"]
mod tests;
