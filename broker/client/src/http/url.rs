//! An `http://` or `https://` URL, and the targets of its redirects.
//!
//! The url crate rejects a host whose last label is a number, such as `kafka.0`, so hyper parses the URL.

use super::HttpError;
use crate::endpoint::Endpoint;
use hyper::Uri;

/// A parsed URL. It has no user name or password.
#[derive(Clone)]
pub(super) struct Url {
    pub is_https: bool,
    /// An IPv6 address has no brackets.
    pub address: Endpoint,
    /// The host and port as the URL has them.
    pub authority: String,
    /// The path and the query.
    pub target: String,
}

impl Url {
    /// The errors omit the URL, which may contain a password.
    pub fn parse(text: &str) -> Result<Url, HttpError> {
        let invalid = |why: &str| HttpError::Config(format!("invalid URL: {why}"));
        let uri: Uri = text.trim().parse().map_err(|error| invalid(&format!("{error}")))?;
        let (is_https, authority) = match (uri.scheme_str(), uri.authority()) {
            (Some("http"), Some(authority)) => (false, authority),
            (Some("https"), Some(authority)) => (true, authority),
            _ => return Err(invalid("it must start with http:// or https://")),
        };
        if authority.as_str().contains('@') {
            return Err(invalid("it must not contain a user name or password"));
        }
        let port = match authority.port_u16() {
            Some(port) => port,
            None if authority.as_str() != authority.host() => {
                return Err(invalid("the port is out of range"));
            }
            None if is_https => 443,
            None => 80,
        };
        Ok(Url {
            is_https,
            address: Endpoint { host: authority.host().trim_matches(['[', ']']).to_owned(), port },
            authority: authority.to_string(),
            target: uri.query().map_or(uri.path().to_owned(), |query| format!("{}?{query}", uri.path())),
        })
    }

    pub fn scheme(&self) -> &'static str {
        if self.is_https { "https" } else { "http" }
    }

    pub fn path(&self) -> &str {
        self.target.split('?').next().unwrap_or_default()
    }

    /// The scheme and the authority.
    pub fn origin(&self) -> String {
        format!("{}://{}", self.scheme(), self.authority)
    }

    /// The URL that a `Location` header names (RFC 3986, section 5.2). As in Java, the scheme must not
    /// change.
    pub fn redirected(&self, location: &str) -> Result<Url, HttpError> {
        let has_scheme = location.split(['/', '?', '#']).next().is_some_and(|start| start.contains(':'));
        let text = match location.as_bytes() {
            _ if has_scheme => location.to_owned(),
            [b'/', b'/', ..] => format!("{}:{location}", self.scheme()),
            [b'/', ..] => self.origin() + location,
            [b'?', ..] => self.origin() + self.path() + location,
            _ => {
                let (mut directory, mut rest) = (parent(self.path()), location.trim_start_matches("./"));
                while let Some(below) = rest.strip_prefix("../") {
                    (directory, rest) = (parent(directory), below);
                }
                format!("{}{directory}/{rest}", self.origin())
            }
        };
        let url = Url::parse(&text).map_err(|error| HttpError::Failed(format!("redirect to an {error}")))?;
        if url.is_https != self.is_https {
            return Err(HttpError::Failed(format!("a redirect to {} would change the scheme", url.origin())));
        }
        Ok(url)
    }
}

/// A path without its last segment.
fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}
