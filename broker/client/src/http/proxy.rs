//! Outbound HTTP proxies, chosen as by Java's `http.proxyHost`, `https.proxyHost` and `http.nonProxyHosts`.

use super::{HEAD_BYTES_MAX, HttpError};
use crate::endpoint::Endpoint;
use crate::security::Lookup;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The default of `tidemark.proxy.excluded.hosts`.
const LOOPBACK: &str = "localhost|127.*|[::1]";

/// The proxy for the URLs of one scheme.
#[derive(Clone)]
pub(super) struct Proxy {
    pub address: Endpoint,
    /// Patterns in lower case, separated by `|`. Each may start or end with `*`.
    excluded: String,
}

impl Proxy {
    /// The proxy for `http` or `https`, if one is set.
    pub fn of_scheme(scheme: &str, lookup: &Lookup<'_>) -> Result<Option<Proxy>, HttpError> {
        let name = format!("tidemark.proxy.{scheme}");
        let Some(text) = lookup(&name).filter(|text| !text.trim().is_empty()) else { return Ok(None) };
        let addresses = Endpoint::parse_list(text.trim()).ok().filter(|_| !text.contains(['/', '@', ',']));
        let address = addresses.and_then(|mut addresses| addresses.pop());
        let address = address.ok_or_else(|| HttpError::Config(format!("{name} must be HOST:PORT")))?;
        let excluded = lookup("tidemark.proxy.excluded.hosts").unwrap_or_else(|| LOOPBACK.to_owned());
        Ok(Some(Proxy { address, excluded: excluded.to_ascii_lowercase() }))
    }

    /// Whether requests to `host` go through the proxy. An IPv6 address has no brackets.
    pub fn applies_to(&self, host: &str) -> bool {
        let host = host.to_ascii_lowercase();
        let matches = |pattern: &str| {
            let pattern = pattern.trim_matches([' ', '"', '\'', '[', ']']);
            match (pattern.starts_with('*'), pattern.trim_matches('*'), pattern.ends_with('*')) {
                (false, text, false) => host == text,
                (false, text, true) => host.starts_with(text),
                (true, text, false) => host.ends_with(text),
                (true, text, true) => host.contains(text),
            }
        };
        !self.excluded.split('|').any(matches)
    }
}

/// Turns a connection to a proxy into a tunnel to `target` (RFC 9110, section 9.3.6).
pub(super) async fn open_tunnel(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    target: &Endpoint,
) -> Result<(), HttpError> {
    let failed = |error: std::io::Error| HttpError::Failed(error.kind().to_string());
    let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.map_err(failed)?;
    stream.flush().await.map_err(failed)?;
    // The bytes after the head belong to the tunnel, so it is read byte by byte.
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") && !head.ends_with(b"\n\n") {
        if head.len() >= HEAD_BYTES_MAX {
            return Err(HttpError::TooLong(HEAD_BYTES_MAX));
        }
        head.push(stream.read_u8().await.map_err(failed)?);
    }
    let status = String::from_utf8_lossy(&head).split_whitespace().nth(1).and_then(|text| text.parse().ok());
    match status {
        Some(200..300) => Ok(()),
        Some(status) => Err(HttpError::Status { status, text: "the proxy did not open a tunnel".to_owned() }),
        None => Err(HttpError::Failed("the response to CONNECT is not HTTP".to_owned())),
    }
}
