//! Builds the URLs that responses link to.

use crate::session::Session;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The characters that RFC 3986 does not list as unreserved.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The characters that a form encodes in a query.
const RESERVED_IN_QUERY: &AsciiSet = &RESERVED.remove(b'*');

/// The scheme and the authority by which the client has addressed this node.
pub(super) struct BaseUrl(String);

impl BaseUrl {
    pub fn of(session: &Session) -> BaseUrl {
        BaseUrl(session.base_url())
    }

    /// The URL whose path has these segments.
    pub fn join(&self, segments: &[&str]) -> String {
        let mut url = self.0.clone();
        for segment in segments {
            url.push('/');
            url.extend(utf8_percent_encode(segment, RESERVED));
        }
        url
    }
}

/// Adds a query string to a URL that has none. The names must need no encoding.
pub(super) fn with_query<'a>(
    mut url: String,
    parameters: impl Iterator<Item = (&'a str, &'a str)>,
) -> String {
    for (index, (name, value)) in parameters.enumerate() {
        url.extend([if index == 0 { "?" } else { "&" }, name, "="]);
        url.extend(utf8_percent_encode(value, RESERVED_IN_QUERY));
    }
    url
}
