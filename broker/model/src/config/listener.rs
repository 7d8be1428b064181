//! Parsers for `listeners`, `advertised.listeners` and `controller.quorum.voters`.

use super::value::ConfigError;
use crate::BrokerId;
use std::fmt;
use std::net::{IpAddr, Ipv6Addr};

/// A host and a port, not resolved.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Endpoint {
    /// A name or address; IPv6 addresses without their brackets. Empty for "every interface".
    pub host: String,
    /// The port. With 0, the system picks a free one.
    pub port: u16,
}

/// One listener: `NAME://host:port`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Listener {
    /// Its name, in capitals as Kafka normalizes it.
    pub name: String,
    /// The listener's address.
    pub endpoint: Endpoint,
}

/// A member of a static quorum: `id@host:port`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Voter {
    /// Its `node.id`.
    pub id: BrokerId,
    /// The address of its controller listener.
    pub endpoint: Endpoint,
}

impl Endpoint {
    /// Reads `host:port` or `:port`. As in Kafka, the brackets around an IPv6 address are optional: the port
    /// follows the last colon.
    pub fn parse(text: &str) -> Option<Endpoint> {
        let (host, port) = text.rsplit_once(':')?;
        let is_bracketed = host.starts_with('[') && host.ends_with(']');
        let host = host.strip_prefix('[').unwrap_or(host);
        let host = host.strip_suffix(']').unwrap_or(host);
        // This rejects `::1`, an address without a port.
        let allows_colons = is_bracketed || without_zone(host).parse::<Ipv6Addr>().is_ok();
        if !host.chars().all(|c| is_name_character(c) || (allows_colons && c == ':')) {
            return None;
        }
        Some(Endpoint { host: host.to_owned(), port: port.parse().ok()? })
    }

    /// Reads the address of another node. As in Kafka, a prefix such as `CONTROLLER://` is ignored.
    pub(super) fn parse_remote(text: &str) -> Option<Endpoint> {
        let prefixed = text.split_once("://").filter(|(name, _)| name.chars().all(is_name_character));
        Endpoint::parse(prefixed.map_or(text, |(_, address)| address))
    }

    /// Whether one host is an IPv4 address and the other an IPv6 address.
    fn has_other_ip_version(&self, other: &Endpoint) -> bool {
        let is_ipv4 = |at: &Endpoint| without_zone(&at.host).parse().ok().map(|ip: IpAddr| ip.is_ipv4());
        is_ipv4(self).zip(is_ipv4(other)).is_some_and(|(first, second)| first != second)
    }

    /// Whether the host is a loopback address.
    pub fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }

    /// Whether this names no particular interface.
    pub fn is_wildcard(&self) -> bool {
        matches!(self.host.as_str(), "" | "0.0.0.0" | "::")
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.name, self.endpoint)
    }
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '%')
}

/// An IPv6 address without its zone, such as `%eth0`.
fn without_zone(host: &str) -> &str {
    host.split_once('%').map_or(host, |(address, _)| address)
}

/// Parses a list of listeners. Names must be unique. So must nonzero ports in `listeners`, except that an
/// IPv4 address and an IPv6 address may share one (KIP-797). `config` is the config's name.
pub(super) fn listeners(config: &str, members: &[String]) -> Result<Vec<Listener>, ConfigError> {
    let mut listeners: Vec<Listener> = Vec::with_capacity(members.len());
    for member in members {
        let reject = |reason: &str| Err(ConfigError::invalid(config, member, reason));
        let Some(listener) = listener(member) else {
            return reject("Expected a listener such as PLAINTEXT://host:port");
        };
        if listeners.iter().any(|other| other.name == listener.name) {
            return reject("Each listener must have a different name");
        }
        let taken = |Listener { endpoint: other, .. }: &Listener| {
            other.port == listener.endpoint.port
                && other.port != 0
                && !other.has_other_ip_version(&listener.endpoint)
        };
        if config == "listeners" && listeners.iter().any(taken) {
            return reject(
                "Each listener must have a different port, unless one has an IPv4 address and the other an \
                 IPv6 address",
            );
        }
        listeners.push(listener);
    }
    Ok(listeners)
}

fn listener(text: &str) -> Option<Listener> {
    let (name, endpoint) = text.split_once("://")?;
    let legal = !name.is_empty()
        && name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_'));
    let listener = Listener { name: name.to_ascii_uppercase(), endpoint: Endpoint::parse(endpoint)? };
    legal.then_some(listener)
}

/// The members of `controller.quorum.voters`.
pub(super) fn voters(members: &[String]) -> Result<Vec<Voter>, ConfigError> {
    let name = "controller.quorum.voters";
    let mut voters: Vec<Voter> = Vec::with_capacity(members.len());
    for member in members {
        let reject = |reason: &str| ConfigError::invalid(name, member, reason);
        let (id, endpoint) = member.split_once('@').ok_or_else(|| reject("Expected {id}@{host}:{port}"))?;
        let id = id.parse::<i32>().ok().filter(|id| *id >= 0);
        let id = BrokerId(id.ok_or_else(|| reject("Expected a non-negative id before @"))?);
        let endpoint = Endpoint::parse_remote(endpoint).filter(|at| !at.host.is_empty());
        let endpoint = endpoint.ok_or_else(|| reject("Expected {host}:{port} after @"))?;
        if voters.iter().any(|voter| voter.id == id) {
            return Err(reject("Each voter must have a different id"));
        }
        voters.push(Voter { id, endpoint });
    }
    Ok(voters)
}

#[cfg(test)]
#[path = "listener_test.rs"]
mod tests;
