//! Compares the keywords that hold no subschema.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use serde_json::Value;

use super::Findings;
use crate::error::shorten;
use crate::json::graph::Node;

/// A keyword, the rule for adding it, and the rule for tightening it.
pub(super) type Bound = (&'static str, &'static str, &'static str);

const NUMBER_BOUNDS: &[Bound] = &[
    ("maximum", "MAXIMUM_ADDED", "MAXIMUM_DECREASED"),
    ("minimum", "MINIMUM_ADDED", "MINIMUM_INCREASED"),
    ("exclusiveMaximum", "EXCLUSIVE_MAXIMUM_ADDED", "EXCLUSIVE_MAXIMUM_DECREASED"),
    ("exclusiveMinimum", "EXCLUSIVE_MINIMUM_ADDED", "EXCLUSIVE_MINIMUM_INCREASED"),
];

const STRING_BOUNDS: &[Bound] = &[
    ("maxLength", "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"),
    ("minLength", "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"),
];

pub(super) fn compare_bounds(bounds: &[Bound], reader: &Node, writer: &Node, found: &mut Findings) {
    for &(keyword, added, tightened) in bounds {
        let tighter = if tightened.ends_with("DECREASED") { Ordering::Less } else { Ordering::Greater };
        compare_keyword(keyword, added, reader, writer, found, |read, written| {
            (order(read, written) == Some(tighter)).then_some(tightened)
        });
    }
}

pub(super) fn compare_numbers(reader: &Node, writer: &Node, found: &mut Findings) {
    compare_bounds(NUMBER_BOUNDS, reader, writer, found);
    compare_keyword("multipleOf", "MULTIPLE_OF_ADDED", reader, writer, found, |read, written| {
        let rule = if divides(written, read) { "MULTIPLE_OF_EXPANDED" } else { "MULTIPLE_OF_CHANGED" };
        (!divides(read, written)).then_some(rule)
    });
}

pub(super) fn compare_strings(reader: &Node, writer: &Node, found: &mut Findings) {
    compare_bounds(STRING_BOUNDS, reader, writer, found);
    compare_keyword("pattern", "PATTERN_ADDED", reader, writer, found, |read, written| {
        (read != written).then_some("PATTERN_CHANGED")
    });
    compare_keyword("format", "FORMAT_ADDED", reader, writer, found, |read, written| {
        (read != written).then_some("FORMAT_CHANGED")
    });
}

pub(super) fn compare_constants(reader: &Node, writer: &Node, found: &mut Findings) {
    compare_keyword("const", "ENUM_ARRAY_CHANGED", reader, writer, found, |read, written| {
        (read != written).then_some("ENUM_ARRAY_CHANGED")
    });
}

pub(super) fn compare_enums(reader: &Node, writer: &Node, found: &mut Findings) {
    let (read, written) = (texts(reader.assertions.get("enum")), texts(writer.assertions.get("enum")));
    if let Some(missing) = written.difference(&read).next() {
        let rule = if read.is_subset(&written) { "ENUM_ARRAY_NARROWED" } else { "ENUM_ARRAY_CHANGED" };
        found.report(
            "enum",
            rule,
            &format!("may be {} for the writer but not for the reader", shorten(missing)),
        );
    }
}

/// The JSON texts of an array's items.
pub(super) fn texts(array: Option<&Value>) -> BTreeSet<String> {
    array.and_then(Value::as_array).into_iter().flatten().map(Value::to_string).collect()
}

/// Reports a keyword that only the reader has, or the rule that `violated` returns for the two values.
fn compare_keyword(
    keyword: &str,
    added: &'static str,
    reader: &Node,
    writer: &Node,
    found: &mut Findings,
    violated: impl Fn(&Value, &Value) -> Option<&'static str>,
) {
    let Some(read) = reader.assertions.get(keyword) else { return };
    let written = writer.assertions.get(keyword);
    if let Some(rule) = written.map_or(Some(added), |written| violated(read, written)) {
        let [read, written] = [Some(read), written]
            .map(|value| value.map_or("none".to_owned(), |value| shorten(&value.to_string())));
        found.report(
            keyword,
            rule,
            &format!("has the {keyword} {read} for the reader and {written} for the writer"),
        );
    }
}

fn order(a: &Value, b: &Value) -> Option<Ordering> {
    match (a.as_number()?.as_i128(), b.as_number()?.as_i128()) {
        (Some(a), Some(b)) => Some(a.cmp(&b)),
        _ => a.as_f64()?.partial_cmp(&b.as_f64()?),
    }
}

/// Whether `multiple` is a whole multiple of `divisor`, in decimal arithmetic.
fn divides(divisor: &Value, multiple: &Value) -> bool {
    let exact = || {
        let ((divisor, divisor_exponent), (multiple, multiple_exponent)) =
            (decimal(divisor)?, decimal(multiple)?);
        // Digits without trailing zeros are never a multiple of ten.
        let zeros = u32::try_from(multiple_exponent - divisor_exponent).ok()?;
        Some((0..zeros).fold(multiple.checked_rem(divisor)?, |rest, _| rest * 10 % divisor) == 0)
    };
    exact().unwrap_or(false)
}

/// A positive number as its digits, without trailing zeros, and a power of ten.
fn decimal(number: &Value) -> Option<(u128, i32)> {
    let text = format!("{:e}", number.as_f64()?);
    let (mantissa, exponent) = text.split_once('e')?;
    let digits = mantissa.replace('.', "");
    Some((digits.parse().ok()?, exponent.parse::<i32>().ok()? - (digits.len() as i32 - 1)))
}
