//! A broker's listener address in `host:port` form.

use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

/// Kafka's default port.
const PORT_DEFAULT: u16 = 9092;

/// A host name or IP address, and a port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Endpoint {
    /// The host name or IP address. An IPv6 address has no brackets.
    pub host: String,
    /// The port.
    pub port: u16,
}

/// The text is not a valid endpoint.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid endpoint {0:?}: expected HOST:PORT")]
pub struct EndpointError(String);

impl Endpoint {
    /// Parses a comma-separated list (`bootstrap.servers`). An empty list is an error.
    pub fn parse_list(text: &str) -> Result<Vec<Endpoint>, EndpointError> {
        let endpoints: Result<Vec<Endpoint>, EndpointError> =
            text.split(',').map(str::trim).filter(|one| !one.is_empty()).map(str::parse).collect();
        match endpoints {
            Ok(endpoints) if endpoints.is_empty() => Err(EndpointError(text.to_string())),
            endpoints => endpoints,
        }
    }

    /// Builds an endpoint from a response's fields. Returns `None` for an empty host or an invalid port.
    pub(crate) fn from_response(host: &str, port: i32) -> Option<Endpoint> {
        let port = u16::try_from(port).ok().filter(|port| *port > 0)?;
        (!host.is_empty()).then(|| Endpoint { host: host.to_string(), port })
    }
}

/// As in Kafka's `bootstrap.servers`, a prefix such as `PLAINTEXT://` is ignored, and an IPv6 address that is
/// followed by a port needs no brackets.
impl FromStr for Endpoint {
    type Err = EndpointError;

    fn from_str(text: &str) -> Result<Endpoint, EndpointError> {
        let error = || EndpointError(text.to_string());
        let is_name = |name: &str| name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-%._".contains(&b));
        let text = text.split_once("://").filter(|(name, _)| is_name(name)).map_or(text, |(_, rest)| rest);
        let (host, port) = match text.strip_prefix('[') {
            Some(rest) => {
                let (host, port) = rest.split_once(']').ok_or_else(error)?;
                (host, if port.is_empty() { None } else { Some(port.strip_prefix(':').ok_or_else(error)?) })
            }
            None => match text.rsplit_once(':') {
                Some((host, port)) => (host, Some(port)),
                None => (text, None),
            },
        };
        let port = port.map_or(Ok(PORT_DEFAULT), str::parse).map_err(|_| error())?;
        let without_zone = host.split_once('%').map_or(host, |(address, _)| address);
        let allows_colons = text.starts_with('[') || without_zone.parse::<Ipv6Addr>().is_ok();
        let is_illegal = |c: char| c.is_whitespace() || (c == ':' && !allows_colons);
        if host.is_empty() || port == 0 || host.contains(is_illegal) {
            return Err(error());
        }
        Ok(Endpoint { host: host.to_string(), port })
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

#[cfg(test)]
#[path = "endpoint_test.rs"]
mod tests;
