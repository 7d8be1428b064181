//! Lists the fields in which the debug outputs of two values differ.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

const DIFFERENCES_MAX: usize = 8;
const VALUE_CHARS_MAX: usize = 160;
const ABSENT: &str = "(absent)";

/// A line `PATH: LEFT != RIGHT` for each difference.
#[cold]
pub(crate) fn describe(left: &dyn Debug, right: &dyn Debug) -> String {
    let mut lines = Vec::new();
    compare("value", &format!("{left:?}"), &format!("{right:?}"), &mut lines);
    if lines.is_empty() {
        lines.push("  the values differ in a field that the debug output hides".into());
    } else if lines.len() > DIFFERENCES_MAX {
        let omitted = lines.split_off(DIFFERENCES_MAX).len();
        lines.push(format!("  and {omitted} more"));
    }
    lines.join("\n")
}

fn compare(path: &str, left: &str, right: &str, lines: &mut Vec<String>) {
    if left == right {
        return;
    }
    let Some(((opening, left), (_, right))) = parse(left).zip(parse(right)).filter(|(a, b)| a.0 == b.0)
    else {
        return lines.push(format!("  {path}: {} != {}", truncated(left), truncated(right)));
    };
    if opening.ends_with('{') {
        // An element of a set is a key without a value.
        let entry = |item| split(item, ": ").unwrap_or((item, "(present)"));
        let sides = [left, right].map(|items| BTreeMap::from_iter(items.into_iter().map(entry)));
        for key in BTreeSet::from_iter(sides.iter().flat_map(BTreeMap::keys)) {
            let path = if opening == "{" { format!("{path}[{key}]") } else { format!("{path}.{key}") };
            let [left, right] = sides.each_ref().map(|it| it.get(key).unwrap_or(&ABSENT));
            compare(&path, left, right, lines);
        }
        return;
    }
    // Without the common end, an inserted element is one difference.
    let common = left.iter().rev().zip(right.iter().rev()).take_while(|(a, b)| a == b).count();
    for at in 0..left.len().max(right.len()) - common {
        let path = match opening.ends_with('(') {
            true if left.len() == 1 => path.to_owned(),
            true => format!("{path}.{at}"),
            false => format!("{path}[{at}]"),
        };
        let [left, right] = [&left, &right].map(|it| it[..it.len() - common].get(at).unwrap_or(&ABSENT));
        compare(&path, left, right, lines);
    }
}

/// The text up to the opening bracket of a struct, a tuple or a collection, and its items.
fn parse(text: &str) -> Option<(&str, Vec<&str>)> {
    let text = text.strip_suffix(['}', ']', ')']).filter(|_| text != ABSENT)?;
    let (opening, mut rest) = text.split_at(text.find(['{', '[', '('])? + 1);
    // A range such as `Offset(1)..Offset(2)` closes its first bracket early.
    if split(rest, ")").is_some() {
        return None;
    }
    let mut items = Vec::new();
    while !rest.is_empty() {
        let (item, after) = split(rest, ", ").unwrap_or((rest, ""));
        items.push(item.trim());
        rest = after;
    }
    Some((opening, items))
}

/// Splits the text at the first separator outside brackets and strings.
fn split<'a>(text: &'a str, separator: &str) -> Option<(&'a str, &'a str)> {
    let (mut chars, mut depth, mut is_quoted) = (text.char_indices(), 0, false);
    loop {
        match chars.next()? {
            (_, '\\') => _ = chars.next(),
            (_, '"') => is_quoted = !is_quoted,
            _ if is_quoted => {}
            (at, _) if depth == 0 && text[at..].starts_with(separator) => {
                return Some((&text[..at], &text[at + separator.len()..]));
            }
            (_, '{' | '[' | '(') => depth += 1,
            (_, '}' | ']' | ')') => depth -= 1,
            _ => {}
        }
    }
}

fn truncated(text: &str) -> String {
    text.char_indices().nth(VALUE_CHARS_MAX).map_or(text.into(), |(end, _)| format!("{}…", &text[..end]))
}

#[cfg(test)]
#[path = "differences_test.rs"]
mod tests;
