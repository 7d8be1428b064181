//! The format strings of `consume -f` and `produce -f`, with kcat's placeholders.
//!
//! ```text
//! %t topic   %p partition   %o offset   %T timestamp   %k key   %s value   %h headers   %% a percent sign
//! %K and %S: the length of the key and of the value    %R: the length of the value as four bytes
//! ```
//!
//! `%v`, `%V` and `%d` are rpk's names for `%s`, `%S` and `%T`. A modifier in braces may follow.

mod read;
mod write;

pub use read::LinePattern;
pub use write::{Decoded, Style};

use crate::separator::Separator;

/// A parsed format string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormatString(Vec<Part>);

/// Literal text or a placeholder. Two literals are never adjacent.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Literal(Vec<u8>),
    Topic,
    Partition,
    Offset,
    Timestamp {
        iso: bool,
    },
    Key(Encoding),
    Value(Encoding),
    KeyLength,
    ValueLength,
    BinaryValueLength,
    Headers,
    /// The value of the last header with this name.
    Header(String),
}

/// How a key or a value is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Raw,
    Hex,
    Base64,
    /// Decoded by its schema, as `--format json` prints it.
    Json,
}

impl FormatString {
    /// Parses the placeholders, and the backslash escapes of [`Separator`].
    pub fn parse(text: &str) -> Result<FormatString, String> {
        let (mut parts, mut literal, mut rest) = (Vec::new(), Vec::new(), text);
        loop {
            let (before, after) = rest.split_at(rest.find('%').unwrap_or(rest.len()));
            let Ok(Separator(bytes)) = Separator::parse(before);
            literal.extend(bytes);
            if let Some(after) = after.strip_prefix("%%") {
                literal.push(b'%');
                rest = after;
                continue;
            }
            if !literal.is_empty() {
                parts.push(Part::Literal(std::mem::take(&mut literal)));
            }
            let Some(after) = after.strip_prefix('%') else { return Ok(FormatString(parts)) };
            let (part, after) = placeholder(after)?;
            parts.push(part);
            rest = after;
        }
    }

    /// Whether the key is decoded by its schema.
    pub fn decodes_key(&self) -> bool {
        self.0.contains(&Part::Key(Encoding::Json))
    }

    /// Whether the value is decoded by its schema.
    pub fn decodes_value(&self) -> bool {
        self.0.contains(&Part::Value(Encoding::Json))
    }
}

/// Parses the placeholder that follows a percent sign, and returns it with the remaining text.
fn placeholder(text: &str) -> Result<(Part, &str), String> {
    let mut chars = text.chars();
    let letter = chars.next().ok_or("the format string ends with %: write %% for a percent sign")?;
    let (modifier, rest) = match chars.as_str().strip_prefix('{').filter(|_| "ksvTdh".contains(letter)) {
        None => (None, chars.as_str()),
        Some(open) => {
            let unclosed = || format!("%{letter}{{ is not closed: write \\x7b for a literal brace");
            let (modifier, rest) = open.split_once('}').ok_or_else(unclosed)?;
            (Some(modifier), rest)
        }
    };
    let encoding = || match modifier {
        None => Ok(Encoding::Raw),
        Some("hex") => Ok(Encoding::Hex),
        Some("base64") => Ok(Encoding::Base64),
        Some("json") => Ok(Encoding::Json),
        Some(_) => Err(format!("the modifiers of %{letter} are {{hex}}, {{base64}} and {{json}}")),
    };
    let part = match (letter, modifier) {
        ('t', _) => Part::Topic,
        ('p', _) => Part::Partition,
        ('o', _) => Part::Offset,
        ('T' | 'd', None | Some("iso")) => Part::Timestamp { iso: modifier.is_some() },
        ('T' | 'd', _) => return Err(format!("the only modifier of %{letter} is {{iso}}")),
        ('k', _) => Part::Key(encoding()?),
        ('s' | 'v', _) => Part::Value(encoding()?),
        ('K', _) => Part::KeyLength,
        ('S' | 'V', _) => Part::ValueLength,
        ('R', _) => Part::BinaryValueLength,
        ('h', None) => Part::Headers,
        ('h', Some(name)) => Part::Header(name.to_owned()),
        _ => {
            return Err(format!(
                "%{} is not a placeholder: use %t, %p, %o, %T, %k, %K, %s, %S, %R, %h or %%",
                letter.escape_debug()
            ));
        }
    };
    Ok((part, rest))
}

#[cfg(test)]
#[path = "format_string_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "format_string_test.rs"]
mod tests;
