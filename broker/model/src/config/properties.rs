//! A parser for Java `.properties` files such as Kafka's `server.properties`.
//!
//! It follows `java.util.Properties.load`: `#` or `!` starts a comment; `=`, `:` or white space ends a key; a
//! trailing backslash continues a line; the escapes are `\t \n \r \f \uXXXX`, and any other backslash is
//! dropped. Unlike in Java, the file is UTF-8.

use std::ops::RangeInclusive;
use std::str::Chars;

/// Maximum file size, in bytes. Real files are far smaller.
pub const BYTES_MAX: usize = 1 << 20;

/// An error in parsing a properties file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PropertiesError {
    /// Longer than [`BYTES_MAX`].
    #[error("longer than {BYTES_MAX} bytes")]
    TooLong,
    /// A `\u` escape without four hexadecimal digits, or an unpaired surrogate.
    #[error("line {line}: malformed \\uxxxx encoding")]
    Unicode {
        /// The number of the line where the logical line starts, counted from 1.
        line: usize,
    },
}

/// Returns the key-value pairs in file order. If a key repeats, the later pair takes precedence.
pub fn parse(text: &str) -> Result<Vec<(String, String)>, PropertiesError> {
    Ok(parse_with_lines(text)?.into_iter().map(|(_, key, value)| (key, value)).collect())
}

/// Like [`parse`], with the numbers of each pair's lines, counted from 1.
pub fn parse_with_lines(text: &str) -> Result<Vec<(RangeInclusive<usize>, String, String)>, PropertiesError> {
    if text.len() > BYTES_MAX {
        return Err(PropertiesError::TooLong);
    }
    let mut pairs = Vec::new();
    for (lines, logical) in logical_lines(natural_lines(text)) {
        let (key, value) = split(&logical);
        let unescaped = unescape(key, unicode).zip(unescape(value, unicode));
        let (key, value) = unescaped.ok_or(PropertiesError::Unicode { line: *lines.start() })?;
        pairs.push((lines, key, value));
    }
    Ok(pairs)
}

/// Like [`parse`], but accepts every input, for files in a data directory.
///
/// There is no size limit, and a malformed or surrogate `\u` escape becomes U+FFFD. A byte order mark and a
/// `\r` without a following `\n` are ordinary characters.
pub fn parse_lenient(text: &str) -> Vec<(String, String)> {
    let unescape = |text: &str| unescape(text, unicode_lossy).expect("lossy decoding accepts every escape");
    let pairs = logical_lines(text.lines()).map(|(_, logical)| {
        let (key, value) = split(&logical);
        (unescape(key), unescape(value))
    });
    pairs.collect()
}

/// A value as Java's `Properties` stores it.
pub fn escape(value: &str) -> String {
    let mut text = String::new();
    for (index, c) in value.chars().enumerate() {
        match c {
            '\t' => text.push_str("\\t"),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\u{c}' => text.push_str("\\f"),
            '\\' | '=' | ':' | '#' | '!' => text.extend(['\\', c]),
            ' ' if index == 0 => text.push_str("\\ "),
            _ => text.push(c),
        }
    }
    text
}

/// The lines of the file, without a byte order mark and without their terminators (`\n`, `\r` or both).
fn natural_lines(text: &str) -> impl Iterator<Item = &str> {
    text.strip_prefix('\u{feff}').unwrap_or(text).lines().flat_map(|line| line.split('\r'))
}

/// Joins continued lines and leaves out blank ones and comments. Also returns the lines' numbers.
fn logical_lines<'a>(
    lines: impl Iterator<Item = &'a str>,
) -> impl Iterator<Item = (RangeInclusive<usize>, String)> {
    let mut lines = (1..).zip(lines.map(|line| line.trim_start_matches(is_space)));
    std::iter::from_fn(move || {
        let (first, line) = lines.find(|(_, line)| !line.is_empty() && !line.starts_with(['#', '!']))?;
        let (mut logical, mut last) = (line.to_owned(), first);
        while ends_in_open_backslash(&logical) {
            logical.pop();
            let Some((number, more)) = lines.next() else { break };
            if !more.is_empty() {
                last = number;
            }
            logical.push_str(more);
        }
        Some((first..=last, logical))
    })
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\u{c}')
}

fn ends_in_open_backslash(line: &str) -> bool {
    line.bytes().rev().take_while(|b| *b == b'\\').count() % 2 == 1
}

/// The key and the value, still escaped: the key ends at the first separator without a backslash before it.
fn split(line: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = line.find(|c: char| {
        let ends = !escaped && (is_space(c) || c == '=' || c == ':');
        escaped = !escaped && c == '\\';
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(is_space);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (key, value.trim_start_matches(is_space))
}

/// Replaces the escapes. `None` if `decode_unicode` rejects a `\u` escape.
fn unescape(text: &str, decode_unicode: fn(&mut Chars<'_>) -> Option<char>) -> Option<String> {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }
        match chars.next() {
            Some('t') => out.push('\t'),
            Some('n') => out.push('\n'),
            Some('r') => out.push('\r'),
            Some('f') => out.push('\u{c}'),
            Some('u') => out.push(decode_unicode(&mut chars)?),
            Some(other) => out.push(other),
            None => {}
        }
    }
    Some(out)
}

/// The character of `\uXXXX`, or of two of them that are a surrogate pair.
fn unicode(chars: &mut Chars<'_>) -> Option<char> {
    let high = unit(chars)?;
    if let Some(c) = char::from_u32(high.into()) {
        return Some(c);
    }
    if (chars.next()?, chars.next()?) != ('\\', 'u') {
        return None;
    }
    char::decode_utf16([high, unit(chars)?]).next()?.ok()
}

/// The character of `\uXXXX`, or U+FFFD if the four characters do not encode one.
fn unicode_lossy(chars: &mut Chars<'_>) -> Option<char> {
    let digits: String = chars.take(4).collect();
    let code = u32::from_str_radix(&digits, 16).ok();
    Some(code.and_then(char::from_u32).unwrap_or(char::REPLACEMENT_CHARACTER))
}

fn unit(chars: &mut Chars<'_>) -> Option<u16> {
    let mut unit = 0;
    for _ in 0..4 {
        unit = unit << 4 | chars.next()?.to_digit(16)? as u16;
    }
    Some(unit)
}

#[cfg(test)]
#[path = "properties_test.rs"]
mod tests;
