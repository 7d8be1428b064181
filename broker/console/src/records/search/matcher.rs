//! Compares a record with the key and the text of a search.
//!
//! A key or value that has a schema is searched as its decoded text, because its bytes contain any letters.

use crate::records::decode::{Named, Schemas, Side, bytes_of};
use memchr::memmem::Finder;
use records::batch::Record;

/// The default matches every record.
#[derive(Default)]
pub(crate) struct Matcher {
    key: Option<String>,
    text: Option<Text>,
    decodes: bool,
}

struct Text {
    finder: Finder<'static>,
    ignores_case: bool,
    /// The last input in lower case. It is kept for its memory.
    lowered: Vec<u8>,
}

impl Matcher {
    /// A record matches if its key is `key`, and its key, its value or a header contains `text`. An empty
    /// condition always holds. `ignores_case` applies to the ASCII letters of `text`.
    pub fn new(key: &str, text: &str, ignores_case: bool, decodes: bool) -> Matcher {
        let ignores_case = ignores_case && text.bytes().any(|byte| byte.is_ascii_alphabetic());
        let needle = if ignores_case { text.to_ascii_lowercase() } else { text.to_owned() };
        let finder = Finder::new(&needle).into_owned();
        Matcher {
            key: (!key.is_empty()).then(|| key.to_owned()),
            text: (!text.is_empty()).then_some(Text { finder, ignores_case, lowered: Vec::new() }),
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
    fn is_in(&mut self, bytes: &[u8]) -> bool {
        if !self.ignores_case {
            return self.finder.find(bytes).is_some();
        }
        self.lowered.clear();
        self.lowered.extend(bytes.iter().map(u8::to_ascii_lowercase));
        self.finder.find(&self.lowered).is_some()
    }
}

/// A decoded key that is a string also matches without its quotes.
fn is_same_key(json: &str, key: &str) -> bool {
    json == key || (json.starts_with('"') && serde_json::from_str::<String>(json).is_ok_and(|it| it == key))
}

#[cfg(test)]
#[path = "matcher_test.rs"]
mod tests;
