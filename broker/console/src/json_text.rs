//! Indents JSON text. Unlike a parser's output, the result keeps the order of keys and every digit.
//!
//! `jsonc-parser` rejects a string that ends inside a surrogate pair, which a record may hold.

use serde::de::IgnoredAny;

/// Deeper levels are not indented further, which bounds the size of the result.
const INDENTED_DEPTH_MAX: usize = 32;

/// Checks that a text is one JSON value.
pub(crate) fn check(text: &str) -> serde_json::Result<()> {
    serde_json::from_str::<IgnoredAny>(text).map(drop)
}

/// Puts each member and element of valid JSON on its own line. It stops once it has `bytes_max` bytes.
pub(crate) fn indent(json: &str, bytes_max: usize) -> String {
    let (mut out, mut depth, mut has_opened) = (String::new(), 0_usize, false);
    let new_line = |out: &mut String, depth: usize| {
        out.push('\n');
        out.extend(std::iter::repeat_n("  ", depth.min(INDENTED_DEPTH_MAX)));
    };
    for (_, token) in formats::json_tokens(json) {
        if out.len() >= bytes_max {
            break;
        }
        let closes = matches!(token, "}" | "]");
        depth = depth.saturating_sub(closes.into());
        // An empty object or array stays on one line.
        if closes != has_opened {
            new_line(&mut out, depth);
        }
        out.push_str(&token[..token.ceil_char_boundary(bytes_max)]);
        has_opened = matches!(token, "{" | "[");
        depth += usize::from(has_opened);
        match token {
            ":" => out.push(' '),
            "," => new_line(&mut out, depth),
            _ => {}
        }
    }
    out
}

#[cfg(test)]
#[path = "json_text_prop.rs"]
mod properties;
