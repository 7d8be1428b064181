//! Keeps web pages in a user's browser from using a broker that the browser can reach.
//!
//! * A page can make its own DNS name resolve to the broker's address. The request then has that name as its
//!   `Host`, so only the node's own names and IP addresses are accepted.
//! * A page can send a request to the broker's own name. The browser then adds `Origin` or `Sec-Fetch-Site`,
//!   which must show that the page came from this node.
//!
//! Other clients send neither of the last two headers. A request without `Host` is not from a browser.

use crate::error::ApiError;
use axum::http::header::{HOST, ORIGIN};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use std::net::{Ipv4Addr, Ipv6Addr};

const SETTING: &str = "tidemark.http.allowed.hosts";

/// Maximum bytes of a header that an error message repeats.
const SHOWN_BYTES_MAX: usize = 256;

/// The names by which clients may address a node, besides `localhost` and IP addresses.
#[derive(Clone, Debug)]
pub struct AllowedHosts {
    own: Vec<String>,
    configured: Vec<String>,
}

impl AllowedHosts {
    /// `own` are the hosts of the node's listeners. `configured` are the entries of
    /// `tidemark.http.allowed.hosts`: a name, `*.` and a domain, or `*`.
    pub fn new(
        own: impl IntoIterator<Item = String>,
        configured: impl IntoIterator<Item = String>,
    ) -> AllowedHosts {
        AllowedHosts {
            own: own.into_iter().map(|name| normalize(&name)).collect(),
            configured: configured.into_iter().map(|name| normalize(&name)).collect(),
        }
    }

    /// Checks the headers of a request.
    pub(crate) fn check(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        self.check_host(headers)?;
        self.check_origin(headers)
    }

    /// Checks that a request addresses this node by one of its names.
    pub(crate) fn check_host(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        if let Some(host) = headers.get_all(HOST).iter().find(|host| !self.allows_host(host)) {
            let host = shown(host);
            return forbidden(format!(
                "Host {host} is not a name of this node: to allow it, add the name to {SETTING}"
            ));
        }
        Ok(())
    }

    /// Checks that a request does not come from a page of another site.
    pub(crate) fn check_origin(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        let host = headers.get(HOST);
        if let Some(origin) = headers.get_all(ORIGIN).iter().find(|origin| !self.allows_origin(origin, host))
        {
            let origin = shown(origin);
            return forbidden(format!(
                "a web page from {origin} may not use this node: if that is a proxy for it, add the name to \
                 {SETTING}"
            ));
        }
        // A browser sends no `Origin` for an image, a script or a link.
        let is_from_other_site = |site: &HeaderValue| site != "same-origin" && site != "none";
        if !headers.contains_key(ORIGIN) && headers.get_all("sec-fetch-site").iter().any(is_from_other_site) {
            return forbidden("a web page from another site may not use this node".to_owned());
        }
        Ok(())
    }

    fn allows_host(&self, authority: &HeaderValue) -> bool {
        let Some(host) = authority.to_str().ok().and_then(host_of) else { return false };
        let in_brackets = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        host.parse::<Ipv4Addr>().is_ok()
            || in_brackets.is_some_and(|address| address.parse::<Ipv6Addr>().is_ok())
            || host == "localhost"
            || host.ends_with(".localhost")
            || self.own.contains(&host)
            || self.configured.iter().any(|pattern| {
                pattern.strip_prefix('*').map_or(*pattern == host, |suffix| host.ends_with(suffix))
            })
    }

    /// Another port of this machine, or any address, may serve the pages of others. So an origin must equal
    /// `Host`, or be configured by its exact name, for a proxy that replaces `Host`.
    fn allows_origin(&self, origin: &HeaderValue, host: Option<&HeaderValue>) -> bool {
        let Ok(origin) = origin.to_str() else { return false };
        let Some(authority) = origin.strip_prefix("http://").or(origin.strip_prefix("https://")) else {
            return false;
        };
        host.is_some_and(|host| host.as_bytes().eq_ignore_ascii_case(authority.as_bytes()))
            || host_of(authority).is_some_and(|name| !name.contains('*') && self.configured.contains(&name))
    }
}

fn forbidden(message: String) -> Result<(), ApiError> {
    Err(ApiError::new(StatusCode::FORBIDDEN, message))
}

/// The normalized host of `host` or `host:port`.
fn host_of(authority: &str) -> Option<String> {
    let (host, port) =
        authority.rsplit_once(':').filter(|_| !authority.ends_with(']')).unwrap_or((authority, ""));
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte);
    let is_valid =
        !host.is_empty() && host.bytes().all(is_legal) && port.bytes().all(|it| it.is_ascii_digit());
    is_valid.then(|| normalize(host))
}

fn normalize(name: &str) -> String {
    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
}

fn shown(value: &HeaderValue) -> String {
    value.as_bytes()[..value.len().min(SHOWN_BYTES_MAX)].escape_ascii().to_string()
}

#[cfg(test)]
#[path = "origin_test.rs"]
mod tests;
