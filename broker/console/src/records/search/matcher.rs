//! Compares a record with the key and the text of a search.
//!
//! A key or value that has a schema is searched as its decoded text, because its bytes contain any letters.
//! In JSON, an escape such as `\u00e9` is compared as the character that it stands for.

use crate::records::decode::{Named, Schemas, Side, bytes_of};
use memchr::memmem::Finder;
use records::batch::Record;
use serde::de::IgnoredAny;

/// The default matches every record.
#[derive(Default)]
pub(crate) struct Matcher {
    key: Option<String>,
    text: Option<Text>,
    decodes: bool,
}

struct Text {
    /// The text as it was typed, and without its escapes if it has any.
    finders: Vec<Finder<'static>>,
    ignores_case: bool,
    unescapes: bool,
    /// The last input with its case folded. It is kept for its memory.
    folded: Vec<u8>,
}

impl Matcher {
    /// A record matches if its key is `key`, and its key, its value or a header contains `text`. An empty
    /// condition always holds.
    pub fn new(key: &str, text: &str, ignores_case: bool, decodes: bool) -> Matcher {
        Matcher {
            key: (!key.is_empty()).then(|| key.to_owned()),
            text: (!text.is_empty()).then(|| Text::new(text, ignores_case, decodes)),
            decodes,
        }
    }

    /// Adds the size of the decoded text to `work`. The error is a schema that `schemas` has to load first.
    pub fn matches(&mut self, record: &Record, schemas: &Schemas, work: &mut usize) -> Result<bool, Named> {
        let mut decoded = |side| {
            let json = if self.decodes { schemas.decode(record, side)? } else { None };
            let json = json.and_then(|decoded| decoded.json.ok());
            *work += json.as_ref().map_or(0, String::len);
            Ok(json)
        };
        if let Some(key) = &self.key
            && record.key.as_deref() != Some(key.as_bytes())
            && !decoded(Side::Key)?.is_some_and(|json| is_same_key(&json, key))
        {
            return Ok(false);
        }
        let Some(text) = &mut self.text else { return Ok(true) };
        let mut headers =
            record.headers.iter().flat_map(|header| std::iter::once(&header.key).chain(&header.value));
        if headers.any(|bytes| text.is_in(bytes)) {
            return Ok(true);
        }
        for side in [Side::Value, Side::Key] {
            let json = decoded(side)?;
            let shown =
                json.as_ref().map(String::as_bytes).or(bytes_of(record, side).map(|bytes| &bytes[..]));
            if shown.is_some_and(|shown| text.is_in(shown)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Text {
    fn new(text: &str, ignores_case: bool, unescapes: bool) -> Text {
        let ignores_case = ignores_case && text.chars().any(char::is_alphabetic);
        let forms = [Some(text.as_bytes().to_vec()), unescapes.then(|| unescaped(text.as_bytes())).flatten()];
        let finders = forms.into_iter().flatten().map(|mut needle| {
            if ignores_case {
                fold_case(&std::mem::take(&mut needle), &mut needle);
            }
            Finder::new(&needle).into_owned()
        });
        Text { finders: finders.collect(), ignores_case, unescapes, folded: Vec::new() }
    }

    fn is_in(&mut self, bytes: &[u8]) -> bool {
        let has_escapes = self.unescapes
            && memchr::memchr(b'\\', bytes).is_some()
            && serde_json::from_slice::<IgnoredAny>(bytes).is_ok();
        let plain = has_escapes.then(|| unescaped(bytes)).flatten();
        let mut bytes = plain.as_deref().unwrap_or(bytes);
        if self.ignores_case {
            fold_case(bytes, &mut self.folded);
            bytes = &self.folded;
        }
        self.finders.iter().any(|finder| finder.find(bytes).is_some())
    }
}

/// Replaces the escapes of JSON in `text`. `None` if it has none, or an invalid one.
fn unescaped(text: &[u8]) -> Option<Vec<u8>> {
    memchr::memchr(b'\\', text)?;
    // All of it becomes one string, so the quotes and the white space outside its strings get escapes.
    let (mut quoted, mut is_escaped) = (vec![b'"'], false);
    for &byte in text {
        match byte {
            b'"' | b'\n' | b'\r' | b'\t' if !is_escaped => quoted.extend(byte.escape_ascii()),
            _ => quoted.push(byte),
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    quoted.push(b'"');
    serde_json::from_slice::<String>(&quoted).ok().map(String::into_bytes)
}

/// By way of upper case, so that `ß` equals `SS` and `ς` equals `σ`. Bytes that are not UTF-8 stay.
fn fold_case(bytes: &[u8], folded: &mut Vec<u8>) {
    folded.clear();
    if bytes.is_ascii() {
        return folded.extend(bytes.iter().map(u8::to_ascii_lowercase));
    }
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars().flat_map(char::to_uppercase).flat_map(char::to_lowercase) {
            folded.extend(letter.encode_utf8(&mut [0; 4]).as_bytes());
        }
        folded.extend(chunk.invalid());
    }
}

/// A decoded key that is a string also matches without its quotes.
fn is_same_key(json: &str, key: &str) -> bool {
    json == key || (json.starts_with('"') && serde_json::from_str::<String>(json).is_ok_and(|it| it == key))
}

#[cfg(test)]
#[path = "matcher_test.rs"]
mod tests;
