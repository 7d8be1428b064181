//! Works on JSON as text. `serde_json` checks the grammar, but its `Value` would sort the keys, keep only the
//! last of two equal keys, and round long numbers.

use crate::error::{Cause, shorten};
use schema::limits::MAX_VALUE_DEPTH;
use serde::de::IgnoredAny;
use std::ops::Range;

/// A problem, and its offset in the text in bytes.
pub(crate) type SyntaxError = (usize, Cause);

/// The tokens of valid JSON, with their offsets.
pub fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let (bytes, mut end) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        let start = end + bytes.get(end..)?.iter().position(|byte| !byte.is_ascii_whitespace())?;
        end = start + 1;
        match bytes[start] {
            b'"' => loop {
                end += bytes.get(end..)?.iter().position(|byte| matches!(byte, b'"' | b'\\'))? + 1;
                if bytes[end - 1] == b'"' {
                    break;
                }
                end += 1;
            },
            b'{' | b'}' | b'[' | b']' | b',' | b':' => {}
            _ => end += bytes[end..].iter().take_while(|byte| !ends_scalar(**byte)).count(),
        }
        Some((start, text.get(start..end)?))
    })
}

/// Whether `byte` cannot be part of a number, `true`, `false` or `null`.
pub(crate) fn ends_scalar(byte: u8) -> bool {
    byte.is_ascii_whitespace() || matches!(byte, b',' | b']' | b'}')
}

/// Checks one JSON value, and returns it without white space and with only the necessary escapes.
pub(crate) fn compact(text: &str) -> Result<String, SyntaxError> {
    serde_json::from_str::<IgnoredAny>(text).map_err(|error| located(text, &error))?;
    let mut out = String::with_capacity(text.len());
    // The keys of the open objects: where each is in `out`, and where in `text`.
    let mut keys: Vec<(Range<usize>, usize)> = Vec::new();
    // For each open object or array, the number of keys before it.
    let mut open = Vec::new();
    let mut last_string = (0..0, 0);
    for (offset, token) in tokens(text) {
        let start = out.len();
        if token.contains('\\') {
            let string: String =
                serde_json::from_str(token).map_err(|error| (offset, located(token, &error).1))?;
            out.push_str(&quote(&string));
        } else {
            out.push_str(token);
        }
        match token.as_bytes()[0] {
            b'"' => last_string = (start..out.len(), offset),
            b':' => keys.push(last_string.clone()),
            b'{' | b'[' if open.len() == MAX_VALUE_DEPTH => {
                return Err((offset, Cause::TooDeep(MAX_VALUE_DEPTH)));
            }
            b'{' | b'[' => open.push(keys.len()),
            b'}' | b']' => {
                let first = open.pop().unwrap_or(0);
                let name = |key: &(Range<usize>, usize)| &out[key.0.clone()];
                keys[first..].sort_by_key(name);
                if let Some(pair) = keys[first..].windows(2).find(|pair| name(&pair[0]) == name(&pair[1])) {
                    return Err((pair[1].1, Cause::DuplicateKey(shorten(name(&pair[1])))));
                }
                keys.truncate(first);
            }
            _ => {}
        }
    }
    Ok(out)
}

/// The first syntax error in the start of a value, unless the only problem is that the text ends.
pub(crate) fn error_in_prefix(text: &str) -> Option<SyntaxError> {
    serde_json::from_str::<IgnoredAny>(text)
        .err()
        .filter(|error| !error.is_eof())
        .map(|error| located(text, &error))
}

fn located(text: &str, error: &serde_json::Error) -> SyntaxError {
    let line_start: usize =
        text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
    let offset = if error.is_eof() { text.len() } else { (line_start + error.column()).saturating_sub(1) };
    let message = error.to_string();
    let message = message.rsplit_once(" at line ").map_or(message.as_str(), |(message, _)| message);
    let message = match text.split_at_checked(offset).and_then(|(before, rest)| usual_mistake(before, rest)) {
        Some(mistake) => mistake.to_owned(),
        None => message.replace("EOF while parsing", "the text ends inside"),
    };
    let cause = if text.as_bytes().get(offset) == Some(&0) { Cause::Nul } else { Cause::Json(message) };
    (offset.min(text.len()), cause)
}

/// Names the syntax error at `rest`, if it comes from JavaScript, Python or Markdown.
fn usual_mistake(before: &str, rest: &str) -> Option<&'static str> {
    let starts = |texts: &[&str]| texts.iter().any(|text| rest.starts_with(text));
    Some(match () {
        () if starts(&["}", "]"]) && before.trim_end().ends_with(',') => "trailing comma",
        () if starts(&["//", "/*", "#"]) => "comments are not allowed",
        () if starts(&["```"]) => "remove the Markdown code fence",
        () if starts(&["NaN", "Infinity"]) => "NaN and Infinity are not numbers: write them as strings",
        () if starts(&["'", "\u{201c}"]) => "strings need straight double quotes",
        () if rest.is_empty() && matches!(before.trim(), "[" | "{") => {
            "the line or the file ends after an opening bracket"
        }
        () => return None,
    })
}

/// One member of an object, or one element of an array, whose name is empty.
pub(crate) struct Member<'a> {
    pub(crate) name: String,
    /// The value's JSON.
    pub(crate) json: &'a str,
    /// The offset of the value in the text of the object.
    pub(crate) offset: usize,
}

/// The members of valid JSON, if it is an object.
pub(crate) fn members(text: &str) -> Option<Vec<Member<'_>>> {
    text.starts_with('{').then(|| children(text).collect())
}

/// The elements of valid JSON, if it is an array.
pub(crate) fn elements(text: &str) -> Option<Vec<Member<'_>>> {
    text.starts_with('[').then(|| children(text).collect())
}

/// The members of valid JSON one by one, or none if it is not an object.
pub(crate) fn each_member(text: &str) -> impl Iterator<Item = Member<'_>> {
    children(if text.starts_with('{') { text } else { "" })
}

fn children(text: &str) -> impl Iterator<Item = Member<'_>> {
    let (mut name, mut depth) = (String::new(), 0_usize);
    let mut value: Option<Range<usize>> = None;
    tokens(text).skip(1).filter_map(move |(offset, token)| {
        match token {
            ":" if depth == 0 => name = value.take().and_then(|key| string(&text[key])).unwrap_or_default(),
            "," | "}" | "]" if depth == 0 => {
                let value = value.take()?;
                return Some(Member {
                    name: std::mem::take(&mut name),
                    offset: value.start,
                    json: &text[value],
                });
            }
            _ => {
                depth =
                    depth + usize::from(matches!(token, "{" | "[")) - usize::from(matches!(token, "}" | "]"));
                value.get_or_insert(offset..offset).end = offset + token.len();
            }
        }
        None
    })
}

/// The text of a JSON string, or `None` for other JSON.
pub(crate) fn string(json: &str) -> Option<String> {
    json.starts_with('"').then(|| serde_json::from_str(json).ok()).flatten()
}

/// `text` as a JSON string.
pub(crate) fn quote(text: &str) -> String {
    serde_json::to_string(text).expect("a string can be serialized")
}

/// Appends `text` as a JSON string.
pub(crate) fn write_string(text: &str, out: &mut String) {
    // Without an early exit, the compiler vectorizes this loop.
    if text.bytes().fold(false, |found, byte| found | (byte < 0x20) | (byte == b'"') | (byte == b'\\')) {
        return out.push_str(&quote(text));
    }
    out.push('"');
    out.push_str(text);
    out.push('"');
}

/// Whether `text` is exactly one JSON number.
pub(crate) fn is_number(text: &str) -> bool {
    text.starts_with(|c: char| c == '-' || c.is_ascii_digit())
        && text.ends_with(|c: char| c.is_ascii_digit())
        && serde_json::from_str::<IgnoredAny>(text).is_ok()
}
