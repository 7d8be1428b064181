//! Parsers for `listeners`, `advertised.listeners` and `controller.quorum.voters`.

use super::value::ConfigError;
use crate::BrokerId;
use std::fmt;
use std::net::IpAddr;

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
    /// Reads `host:port`, `[address]:port` or `:port`.
    pub fn parse(text: &str) -> Option<Endpoint> {
        let (host, port) = text.rsplit_once(':')?;
        let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let host = bracketed.unwrap_or(host);
        let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '%');
        let colons = bracketed.is_some();
        if !host.chars().all(|c| legal(c) || (colons && c == ':')) {
            return None;
        }
        Some(Endpoint { host: host.to_owned(), port: port.parse().ok()? })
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

/// Parses a list of listeners. Names must be unique, and so must nonzero ports in `listeners`. `config` is
/// the config's name.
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
        let taken =
            |other: &Listener| other.endpoint.port == listener.endpoint.port && other.endpoint.port != 0;
        if config == "listeners" && listeners.iter().any(taken) {
            return reject("Each listener must have a different port");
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
        let endpoint = Endpoint::parse(endpoint).filter(|at| !at.host.is_empty());
        let endpoint = endpoint.ok_or_else(|| reject("Expected {host}:{port} after @"))?;
        if voters.iter().any(|voter| voter.id == id) {
            return Err(reject("Each voter must have a different id"));
        }
        voters.push(Voter { id, endpoint });
    }
    Ok(voters)
}
