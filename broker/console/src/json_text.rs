//! Indents JSON text. Unlike a parser's output, the result keeps the order of keys and every digit.

use serde::de::IgnoredAny;

/// Deeper levels are not indented further, which bounds the size of the result.
const INDENTED_DEPTH_MAX: usize = 32;

/// Checks that a text is one JSON value.
pub(crate) fn check(text: &str) -> serde_json::Result<()> {
    serde_json::from_str::<IgnoredAny>(text).map(drop)
}

/// Puts each member and element of valid JSON on its own line. It stops once it has `bytes_max` bytes.
pub(crate) fn indent(json: &str, bytes_max: usize) -> String {
    let (mut out, mut depth, mut in_string, mut is_escaped) = (String::new(), 0_usize, false, false);
    let new_line = |out: &mut String, depth: usize| {
        out.push('\n');
        out.extend(std::iter::repeat_n("  ", depth.min(INDENTED_DEPTH_MAX)));
    };
    let mut has_opened = false;
    for c in json.chars() {
        if out.len() >= bytes_max {
            break;
        } else if in_string {
            (in_string, is_escaped) = (is_escaped || c != '"', !is_escaped && c == '\\');
            out.push(c);
            continue;
        } else if c.is_ascii_whitespace() {
            continue;
        }
        let closes = matches!(c, '}' | ']');
        depth = depth.saturating_sub(closes.into());
        // An empty object or array stays on one line.
        if closes != has_opened {
            new_line(&mut out, depth);
        }
        out.push(c);
        has_opened = matches!(c, '{' | '[');
        depth += usize::from(has_opened);
        match c {
            '"' => in_string = true,
            ':' => out.push(' '),
            ',' => new_line(&mut out, depth),
            _ => {}
        }
    }
    out
}

#[cfg(test)]
#[path = "json_text_prop.rs"]
mod properties;
