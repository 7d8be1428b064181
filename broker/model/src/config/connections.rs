//! Connection limits, which can change at run time (KIP-308, KIP-402, KIP-612).

use super::layers::Layers;
use super::security_names::LISTENER_PREFIX;
use super::value::{ConfigError, trim};

const OVERRIDES: &str = "max.connections.per.ip.overrides";

/// The limits that one listener can have too, with its prefix.
pub(super) const LISTENER_LIMITS: [&str; 2] = ["max.connections", "max.connection.creation.rate"];

/// The limits on clients' connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// `max.connections`: limit over all addresses.
    pub max: usize,
    /// `max.connections.per.ip`.
    pub per_ip: usize,
    /// `max.connections.per.ip.overrides`: per-host limits, by host name or address.
    pub overrides: Vec<(String, usize)>,
    /// `max.connection.creation.rate`: limit on new connections per second over all addresses, if any.
    pub per_second: Option<u32>,
}

impl ConnectionLimits {
    /// Resolves the limits from a broker's config layers.
    pub fn of(layers: &Layers<'_>) -> ConnectionLimits {
        let value = |name| layers.broker_value(name).expect("a config with a default");
        let count = |name| value(name).number() as u32;
        ConnectionLimits {
            max: count("max.connections") as usize,
            per_ip: count("max.connections.per.ip") as usize,
            overrides: overrides(&value(OVERRIDES).text()).expect("values have passed their checks"),
            per_second: Some(count("max.connection.creation.rate")).filter(|rate| *rate < i32::MAX as u32),
        }
    }

    /// Rejects limits that admit no client from any address.
    pub fn check(&self) -> Result<(), ConfigError> {
        if self.per_ip == 0 && self.overrides.is_empty() {
            let message = format!("max.connections.per.ip can be 0 only if {OVERRIDES} is set");
            return Err(ConfigError::Conflict(message));
        }
        Ok(())
    }
}

/// The limits of one listener. They apply in addition to the broker's [`ConnectionLimits`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerLimits {
    /// `listener.name.{listener}.max.connections`, if it is set.
    pub max: Option<usize>,
    /// `listener.name.{listener}.max.connection.creation.rate`, if it is set.
    pub per_second: Option<u32>,
}

impl ListenerLimits {
    /// Resolves the limits of the listener with this name from a broker's config layers.
    pub fn of(layers: &Layers<'_>, listener: &str) -> ListenerLimits {
        let prefix = format!("{LISTENER_PREFIX}{}.", listener.to_ascii_lowercase());
        let [max, per_second] = LISTENER_LIMITS.map(|config| {
            let count = layers.prefixed_value(&prefix, config)?.number() as u32;
            (count < i32::MAX as u32).then_some(count)
        });
        ListenerLimits { max: max.map(|max| max as usize), per_second }
    }
}

/// Rejects overrides for a host that is neither a name nor an address.
pub(super) fn check_hosts(text: &str) -> Result<(), ConfigError> {
    let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '%' | '.' | '_' | ':');
    match overrides(text)?.into_iter().find(|(host, _)| !host.chars().all(legal)) {
        Some((host, _)) => Err(ConfigError::invalid(OVERRIDES, host, "Expected a host name or an address")),
        None => Ok(()),
    }
}

/// Parses `host:count,host:count`. An IPv6 address contains colons and may be in brackets.
pub(super) fn overrides(text: &str) -> Result<Vec<(String, usize)>, ConfigError> {
    let read = |pair: &str| {
        let (host, count) = pair.rsplit_once(':')?;
        let host = trim(host).trim_matches(['[', ']']);
        // A negative count admits no connection, as in Kafka.
        let count = trim(count).parse::<i128>().ok()?;
        Some((host.to_owned(), usize::try_from(count.max(0)).ok()?)).filter(|_| !host.is_empty())
    };
    let invalid = |pair| ConfigError::invalid(OVERRIDES, pair, "Expected a host, a colon and a number");
    let pairs = text.split(',').filter(|pair| !trim(pair).is_empty());
    pairs.map(|pair| read(pair).ok_or_else(|| invalid(pair))).collect()
}

#[cfg(test)]
#[path = "connections_test.rs"]
mod tests;
