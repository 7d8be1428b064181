//! The URLs of pages that other pages link to.
//!
//! Only topic names and numbers are in a path. Any other name is in the query, because it may be empty or
//! `..`, which a browser removes from a path even if it is percent-encoded.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::fmt::Display;

/// The path of the overview, and the start of all other paths.
pub(crate) const ROOT: &str = "/console";

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// Percent-encodes a path segment or a query value.
pub(crate) fn encode(text: impl AsRef<str>) -> String {
    utf8_percent_encode(text.as_ref(), RESERVED).to_string()
}

/// Appends parameters to a URL, which may already have some.
pub(crate) fn with_query(path: &str, pairs: &[(&str, &str)]) -> String {
    let mut url = path.to_owned();
    for (name, value) in pairs {
        url.push(if url.contains('?') { '&' } else { '?' });
        url += &format!("{}={}", encode(name), encode(value));
    }
    url
}

pub(crate) fn topic(name: impl AsRef<str>) -> String {
    format!("/console/topics/{}", encode(name))
}

pub(crate) fn partition(topic: impl AsRef<str>, index: impl Display) -> String {
    format!("/console/partitions/{}/{index}", encode(topic))
}

pub(crate) fn group(id: impl AsRef<str>) -> String {
    format!("/console/groups/group?id={}", encode(id))
}

pub(crate) fn subject(name: impl AsRef<str>) -> String {
    format!("/console/schemas/subject?name={}", encode(name))
}

pub(crate) fn broker(id: impl Display) -> String {
    format!("/console/brokers/{id}")
}

/// Whether `path` is `parent` or a path below it.
pub(crate) fn is_within(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
