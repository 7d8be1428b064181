//! The GS2 header that starts the first message of SCRAM and OAUTHBEARER, and its user names (RFC 5801).

use crate::Cause;

/// The header of a client that uses neither channel binding nor an authorization id.
pub(crate) const HEADER: &str = "n,,";

/// Splits a first message into its authorization id, if it has one, and the text after the header.
pub(crate) fn split_header(message: &str) -> Result<(Option<String>, &str), Cause> {
    if message.starts_with("y,") || message.starts_with("p=") {
        return Err(Cause::Malformed("channel binding is not supported"));
    }
    let invalid = Cause::Malformed("the GS2 header is invalid");
    let Some((field, rest)) = message.strip_prefix("n,").and_then(|text| text.split_once(',')) else {
        return Err(invalid);
    };
    if field.is_empty() {
        return Ok((None, rest));
    }
    Ok((Some(field.strip_prefix("a=").and_then(unescape).ok_or(invalid)?), rest))
}

pub(crate) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

/// Decodes a name. Returns `None` if it is empty, contains NUL or has an unknown escape.
pub(crate) fn unescape(escaped: &str) -> Option<String> {
    let mut parts = escaped.split('=');
    let mut name = parts.next()?.to_owned();
    for part in parts {
        let (code, rest) = part.split_at_checked(2)?;
        name.push(match code {
            "2C" => ',',
            "3D" => '=',
            _ => return None,
        });
        name.push_str(rest);
    }
    (!name.is_empty() && !name.contains('\0')).then_some(name)
}
