//! The apostrophe that keeps a cell as text in a spreadsheet.
//!
//! Quotes do not do that: a spreadsheet evaluates `"=1+1"` and reads `"007"` as 7. The writer puts an
//! apostrophe before such text. The reader removes an apostrophe only where the writer would have put one, so
//! `'tis` stays as it is.
//!
//! Other programs put text in single quotes, as in `'40-49'`, and the reader keeps both. So the writer never
//! gives text that ends with an apostrophe exactly one at its start:
//!
//! | text | cell |
//! |---|---|
//! | `5'` | `'''5'` |
//! | `'5'` | `''5'` |
//! | `''5'` | `''''5'` |

use super::number;
use std::borrow::Cow;

/// The characters that start a formula, with their full-width forms.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// The characters besides digits in numbers, amounts, dates and times.
pub(super) const NUMERIC: &str = ".,:/-+%()$€£¥'’\u{2212}";
pub(super) const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

/// The cell for `text`.
pub(super) fn mark(text: &str) -> Cow<'_, str> {
    let marks = match opening_quotes(text) {
        _ if !needs_mark(text) => return Cow::Borrowed(text),
        None | Some(1) => "'",
        Some(0) => "'''",
        Some(_) => "''",
    };
    Cow::Owned([marks, text].concat())
}

/// The text of a marked cell, or `None` if `cell` is not marked.
pub(super) fn unmark(cell: &str) -> Option<&str> {
    let rest = cell.strip_prefix('\'')?;
    let text = match opening_quotes(cell) {
        Some(1) => return None,
        None | Some(0 | 2) => rest,
        Some(3) => &cell[3..],
        Some(_) => &cell[2..],
    };
    needs_mark(text).then_some(text)
}

/// If `text` ends with an apostrophe, the number of other apostrophes at its start.
fn opening_quotes(text: &str) -> Option<usize> {
    Some(text.strip_suffix('\'')?.bytes().take_while(|byte| *byte == b'\'').count())
}

/// Whether a spreadsheet or the reader could take `text` for anything but this text.
fn needs_mark(text: &str) -> bool {
    let text = text.trim_start_matches('\'');
    let is_padding = |c: char| c.is_whitespace() || c.is_control() || c == '\u{feff}';
    text.is_empty()
        || text.starts_with(FORMULA_STARTS)
        || text.starts_with(is_padding)
        || text.ends_with(char::is_whitespace)
        || text.starts_with(['{', '['])
        || ["true", "false", "null", "#n/a", "\\N"].iter().any(|word| text.eq_ignore_ascii_case(word))
        || (text.starts_with('#') && text.ends_with(['!', '?']))
        || text.get(..4).is_some_and(|start| start.eq_ignore_ascii_case("sep="))
        || number::looks_numeric(text)
        || (looks_like_number_or_date(text) && !is_iso_date(text))
}

/// Matches `1e5`, `50%`, `1/2`, `9 am` and `SEPT2`.
fn looks_like_number_or_date(text: &str) -> bool {
    let is_known = |word: &str| {
        let starts = |month: &&str| month.get(..word.len()).is_some_and(|it| it.eq_ignore_ascii_case(word));
        ["", "e", "am", "pm"].iter().any(|known| known.eq_ignore_ascii_case(word))
            || (word.len() >= 3 && MONTHS.iter().any(starts))
    };
    let separates =
        |c: char| !c.is_ascii_alphabetic() && (c.is_numeric() || c.is_whitespace() || NUMERIC.contains(c));
    text.split(separates).all(is_known) && text.contains(char::is_numeric)
}

/// Matches `2024-01-31`, which means the same in every spreadsheet and is how a schema's dates are written.
fn is_iso_date(text: &str) -> bool {
    text.len() == 10
        && text
            .bytes()
            .enumerate()
            .all(|(at, byte)| if at == 4 || at == 7 { byte == b'-' } else { byte.is_ascii_digit() })
}

#[cfg(test)]
#[path = "text_mark_prop.rs"]
mod properties;
