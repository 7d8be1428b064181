//! The text of a `$ref` or an `$id`. The name of a registry's reference need not be a valid URI, so this
//! accepts any text.

/// `reference`, which has no fragment, relative to `base`.
pub(super) fn join(base: &str, reference: &str) -> String {
    if reference.is_empty() {
        return base.to_owned();
    }
    if reference.split('/').next().is_some_and(|first| first.contains(':')) {
        return reference.to_owned();
    }
    let path_start =
        base.find("://").map_or(0, |at| base[at + 3..].find('/').map_or(base.len(), |end| at + 3 + end));
    let (authority, path) = base.split_at(path_start);
    let mut segments: Vec<_> = path.split('/').collect();
    segments.pop();
    if reference.starts_with('/') {
        segments.clear();
    } else if segments.is_empty() && !authority.is_empty() {
        segments.push("");
    }
    for segment in reference.split('/') {
        match segment {
            "." => {}
            ".." if segments.last().is_some_and(|last| !["", ".."].contains(last)) => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    format!("{authority}{}", segments.join("/"))
}

/// The part before `#`, and the decoded fragment.
pub(super) fn split(reference: &str) -> (&str, String) {
    let (document, fragment) = reference.split_once('#').unwrap_or((reference, ""));
    (document, percent_encoding::percent_decode_str(fragment).decode_utf8_lossy().into_owned())
}

/// A key as a token of a JSON pointer.
pub(super) fn escape_token(key: &str) -> String {
    key.replace('~', "~0").replace('/', "~1")
}

/// The key that a token of a JSON pointer names.
pub(super) fn unescape_token(token: &str) -> String {
    token.replace("~1", "/").replace("~0", "~")
}
