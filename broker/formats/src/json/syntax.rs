//! Works on JSON as text. `serde_json` checks the grammar, but its `Value` would sort the keys, keep only the
//! last of two equal keys, and round long numbers.

use crate::error::{Cause, shorten};
use schema::limits::MAX_VALUE_DEPTH;
use serde::de::IgnoredAny;
use std::borrow::Cow;

/// A problem, and its offset in the text in bytes.
pub(crate) type SyntaxError = (usize, Cause);

/// The tokens of valid JSON, with their offsets.
pub fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let (start, _) = next_token(text.as_bytes(), &mut end)?;
        Some((start, text.get(start..end)?))
    })
}

/// Moves `end` past the next token, and returns the token's offset and first byte.
#[inline(always)]
fn next_token(bytes: &[u8], end: &mut usize) -> Option<(usize, u8)> {
    let start = *end + bytes.get(*end..)?.iter().position(|byte| !byte.is_ascii_whitespace())?;
    *end = start + 1;
    match bytes[start] {
        b'"' => loop {
            *end += memchr::memchr2(b'"', b'\\', bytes.get(*end..)?)? + 1;
            if bytes[*end - 1] == b'"' {
                break;
            }
            *end += 1;
        },
        b'{' | b'}' | b'[' | b']' | b',' | b':' => {}
        _ => *end += bytes[*end..].iter().take_while(|byte| !ends_scalar(**byte)).count(),
    }
    Some((start, bytes[start]))
}

/// Whether `byte` cannot be part of a number, `true`, `false` or `null`.
pub(crate) fn ends_scalar(byte: u8) -> bool {
    byte.is_ascii_whitespace() || matches!(byte, b',' | b']' | b'}')
}

/// Checks one JSON value, and returns it without white space and with only the necessary escapes.
pub(crate) fn compact(text: &str) -> Result<String, SyntaxError> {
    compact_envelope(text, 0)
}

/// As [`compact`], where the outer `levels` do not count towards the limit on nesting.
pub(crate) fn compact_envelope(text: &str, levels: usize) -> Result<String, SyntaxError> {
    serde_json::from_str::<IgnoredAny>(text).map_err(|error| located(text, &error))?;
    // `out` is the result for `text[..copied]`, and the text from there to `end` needs no change.
    let (mut out, mut copied, mut end) = (String::with_capacity(text.len()), 0, 0);
    // The keys of the open objects, with their offsets.
    let mut keys: Vec<(Cow<'_, str>, usize)> = Vec::with_capacity(16);
    // For each open object or array, the number of keys before it.
    let mut open = Vec::new();
    let (mut last_string, has_escapes) = ((Cow::Borrowed(""), 0), text.contains('\\'));
    while let (before, Some((start, first))) = (end, next_token(text.as_bytes(), &mut end)) {
        if start > before {
            out.push_str(&text[std::mem::replace(&mut copied, start)..before]);
        }
        match first {
            b'"' if has_escapes && text[start..end].contains('\\') => {
                // The first pass has found all other errors.
                let unpaired = |_| (start, Cause::Json("the string has half of a surrogate pair".to_owned()));
                let string: String = serde_json::from_str(&text[start..end]).map_err(unpaired)?;
                last_string = (quote(&string).into(), start);
                out.extend([&text[std::mem::replace(&mut copied, end)..start], &last_string.0]);
            }
            b'"' => last_string = (text[start..end].into(), start),
            b':' => keys.push(std::mem::take(&mut last_string)),
            b'{' | b'[' if open.len() == MAX_VALUE_DEPTH + levels => {
                return Err((start, Cause::TooDeep(MAX_VALUE_DEPTH)));
            }
            b'{' | b'[' => open.push(keys.len()),
            b'}' | b']' => {
                let first = open.pop().unwrap_or(0);
                keys[first..].sort_by(|(a, _), (b, _)| a.len().cmp(&b.len()).then_with(|| a.cmp(b)));
                if let Some([_, (name, offset)]) = keys[first..].array_windows().find(|[a, b]| a.0 == b.0) {
                    return Err((*offset, Cause::DuplicateKey(shorten(name))));
                }
                keys.truncate(first);
            }
            _ => {}
        }
    }
    Ok(out + &text[copied..end])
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
    // The parser stops before a control character, and after any other byte.
    let offset = offset + usize::from(message.starts_with("control character"));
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
    pub(crate) name: Cow<'a, str>,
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
    let mut end = 1;
    std::iter::from_fn(move || {
        let (mut name, mut offset, mut depth) = (Cow::Borrowed(""), None, 0_usize);
        loop {
            let (before, (start, first)) = (end, next_token(text.as_bytes(), &mut end)?);
            match first {
                b':' if depth == 0 => {
                    name = string(&text[offset.take()?..before]).unwrap_or_default();
                    continue;
                }
                b',' | b'}' | b']' if depth == 0 => {
                    return offset.map(|offset| Member { name, offset, json: &text[offset..before] });
                }
                b'{' | b'[' => depth += 1,
                b'}' | b']' => depth -= 1,
                _ => {}
            }
            offset.get_or_insert(start);
        }
    })
}

/// The text of a valid JSON string, or `None` for other JSON.
pub(crate) fn string(json: &str) -> Option<Cow<'_, str>> {
    let text = json.strip_prefix('"')?.strip_suffix('"')?;
    if text.as_bytes().contains(&b'\\') { serde_json::from_str(json).ok() } else { Some(text.into()) }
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
