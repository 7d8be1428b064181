//! The `--key-separator` of `produce` and `consume`, with the backslash escapes that a shell passes on
//! unchanged.

use std::convert::Infallible;

/// The bytes between a key and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Separator(pub Vec<u8>);

impl Separator {
    /// Replaces `\t`, `\n`, `\r`, `\0`, `\\`, `\xHH` (a byte) and `\uHHHH` (a character). Any other backslash
    /// stands for itself.
    pub fn parse(text: &str) -> Result<Separator, Infallible> {
        let (mut bytes, mut rest) = (Vec::new(), text);
        while let Some((before, after)) = rest.split_once('\\') {
            let (replacement, length) = escape(after).unwrap_or((b"\\".to_vec(), 0));
            bytes.extend(before.bytes().chain(replacement));
            rest = &after[length..];
        }
        bytes.extend(rest.bytes());
        Ok(Separator(bytes))
    }
}

/// The bytes for the escape that follows a backslash, and the escape's length.
fn escape(text: &str) -> Option<(Vec<u8>, usize)> {
    let hex =
        |digits: usize| text.get(1..=digits)?.chars().try_fold(0, |n, c| Some(n << 4 | c.to_digit(16)?));
    Some(match text.chars().next()? {
        't' => (vec![b'\t'], 1),
        'n' => (vec![b'\n'], 1),
        'r' => (vec![b'\r'], 1),
        '0' => (vec![0], 1),
        '\\' => (vec![b'\\'], 1),
        'x' => (vec![hex(2)? as u8], 3),
        'u' => (char::from_u32(hex(4)?)?.to_string().into_bytes(), 5),
        _ => return None,
    })
}

#[cfg(test)]
#[path = "separator_test.rs"]
mod tests;
