//! The names of security settings: which belong to one listener, and which hold secrets.

use super::connections::LISTENER_LIMITS;
use super::entry::{Entry, Kind, Lookup, Scope, lookup};

/// The start of the name of a setting for one listener.
pub(super) const LISTENER_PREFIX: &str = "listener.name.";

/// What messages show in place of a secret, as in Kafka.
pub(super) const HIDDEN: &str = "[hidden]";

/// Prefixes of the names of security settings.
const PREFIXES: &[&str] = &[
    "allow.everyone.if.no.acl.found",
    "authorizer.",
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "delegation.token.",
    "early.start.listeners",
    LISTENER_PREFIX,
    "password.encoder.",
    "principal.builder.",
    "sasl.",
    "security.",
    "ssl.",
    "super.users",
];

/// Whether `name` is a security setting, or a setting of one listener.
pub(super) fn is_security_setting(name: &str) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// The ends of `listener.name.….{config}` that could be the config. A listener's name may contain dots.
pub(super) fn endings(name: &str) -> impl Iterator<Item = &str> {
    let rest = name.strip_prefix(LISTENER_PREFIX).unwrap_or_default();
    rest.match_indices('.').map(move |(at, _)| &rest[at + 1..])
}

/// The table's row for `listener.name.{listener}.[{mechanism}.]{config}`, if a listener can set that config.
pub fn listener_entry(name: &str) -> Option<&'static Entry> {
    let is_per_listener = |config: &&str| {
        let is_for_nodes = config.starts_with("sasl.mechanism.");
        let starts = ["ssl.", "sasl.", "connections.max.reauth.ms"];
        LISTENER_LIMITS.contains(config) || (starts.iter().any(|it| config.starts_with(it)) && !is_for_nodes)
    };
    endings(name).filter(is_per_listener).find_map(table_entry)
}

/// The table's row for a broker config, with or without a listener's prefix.
pub fn broker_entry(name: &str) -> Option<&'static Entry> {
    table_entry(name).or_else(|| listener_entry(name))
}

fn table_entry(name: &str) -> Option<&'static Entry> {
    match lookup(Scope::Broker, name) {
        Lookup::Known(entry) => Some(entry),
        Lookup::KafkaOnly | Lookup::Unknown => None,
    }
}

/// The text of a broker config for a log message: `[hidden]` for a password. As in Kafka, the value of a
/// config that the table lacks is hidden too.
pub fn shown<'a>(name: &str, text: &'a str) -> &'a str {
    if broker_entry(name).is_some_and(|entry| entry.kind != Kind::Password) { text } else { HIDDEN }
}
