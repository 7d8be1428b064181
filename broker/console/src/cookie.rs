//! The console's cookies. Scripts cannot read them, and a form on another site does not send them.

use crate::url;
use axum::http::header::{COOKIE, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue};
use axum::response::Response;
use http::Gateway;
use percent_encoding::percent_decode_str;

/// One cookie of one node.
pub(crate) struct Cookie {
    name: String,
    is_secure: bool,
}

impl Cookie {
    /// The ID of a login session.
    pub fn session(gateway: &Gateway) -> Cookie {
        Cookie::new("session", gateway)
    }

    /// A message for the page that follows a redirect.
    pub fn flash(gateway: &Gateway) -> Cookie {
        Cookie::new("flash", gateway)
    }

    /// A browser shares cookies among the ports of a host, so the name has the node's ID.
    fn new(purpose: &str, gateway: &Gateway) -> Cookie {
        let is_secure = gateway.uses_tls();
        let prefix = if is_secure { "__Secure-" } else { "" };
        Cookie { name: format!("{prefix}tidemark-{purpose}-{}", gateway.node().id()), is_secure }
    }

    pub fn read(&self, headers: &HeaderMap) -> Option<String> {
        let lines = headers.get_all(COOKIE).iter();
        let mut pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        let value = pairs.find_map(|pair| {
            str::from_utf8(pair).ok()?.trim().strip_prefix(self.name.as_str())?.strip_prefix('=')
        })?;
        Some(percent_decode_str(value).decode_utf8_lossy().into_owned())
    }

    /// Sets the cookie until the browser closes.
    pub fn set(&self, response: &mut Response, value: &str) {
        self.write(response, &url::encode(value), "");
    }

    pub fn remove(&self, response: &mut Response) {
        self.write(response, "", "; Max-Age=0");
    }

    fn write(&self, response: &mut Response, value: &str, lifetime: &str) {
        let (name, path, secure) = (&self.name, url::ROOT, if self.is_secure { "; Secure" } else { "" });
        let line = format!("{name}={value}; Path={path}; HttpOnly; SameSite=Lax{secure}{lifetime}");
        response.headers_mut().append(SET_COOKIE, HeaderValue::try_from(line).expect("the value is encoded"));
    }
}
