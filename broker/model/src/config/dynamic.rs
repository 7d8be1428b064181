//! Validation of dynamic configs for topics, groups, client metrics subscriptions and brokers (KIP-226).
//!
//! Kafka stores unknown broker configs because plugins may use them. Tidemark has no plugins, so it rejects
//! unknown and unsupported names instead of storing a setting that silently does nothing.
//!
//! Of the security settings, only a listener's keystore and truststore are dynamic, and the times of
//! Kerberos renewals, which have no effect. So no request can name a login module, a class or a URL
//! (CVE-2025-27817, CVE-2025-27819).

use super::entry::{Change, Entry, Lookup, Scope, lookup};
use super::layers::Overrides;
use super::security_names::broker_entry;
use super::value::{ConfigError, Value};

/// Validates each config of a topic, group or client metrics subscription individually.
pub fn check_own(scope: Scope, overrides: &Overrides) -> Result<(), ConfigError> {
    assert_ne!(scope, Scope::Broker, "broker configs are validated by check_dynamic");
    let entry = |name: &str| match lookup(scope, name) {
        Lookup::Known(entry) => Ok(entry),
        Lookup::KafkaOnly | Lookup::Unknown => Err(ConfigError::unknown(scope, name)),
    };
    // As in Kafka, validate all names before any value.
    let entries = overrides.iter().map(|(name, text)| Ok((entry(name)?, text)));
    for (entry, text) in entries.collect::<Result<Vec<_>, _>>()? {
        entry.parse(text)?;
    }
    Ok(())
}

/// Validates dynamic configs for one broker, or for all brokers if `cluster_wide` is set.
pub fn check_dynamic(overrides: &Overrides, cluster_wide: bool) -> Result<(), ConfigError> {
    let mut known: Vec<(&str, &Entry)> = Vec::new();
    let mut rejected = Vec::new();
    for name in overrides.keys() {
        match broker_entry(name) {
            Some(entry) => known.push((name, entry)),
            None if matches!(lookup(Scope::Broker, name), Lookup::KafkaOnly) => {
                rejected.push(format!("Configuration {name} is not supported"));
            }
            None => rejected.push(format!("Configuration {name} is not known")),
        }
    }
    if !rejected.is_empty() {
        return Err(ConfigError::Conflict(rejected.join("; ")));
    }
    reject_any(&known, "Cannot update these configs dynamically", |_, entry| {
        entry.change == Change::Restart
    })?;
    let message =
        "These security configs can be dynamically updated only per-listener using the listener prefix";
    reject_any(&known, message, |name, _| name.starts_with("ssl."))?;
    for (name, entry) in &known {
        Value::check_new(entry, &overrides[*name])?;
    }
    if cluster_wide {
        let message = "Cannot update these configs at default cluster level, broker id must be specified";
        reject_any(&known, message, |_, entry| entry.change == Change::PerBroker)?;
    }
    Ok(())
}

/// Rejects all configs for which `is_rejected` holds, and lists their names in the error.
fn reject_any(
    known: &[(&str, &Entry)],
    message: &str,
    is_rejected: fn(&str, &Entry) -> bool,
) -> Result<(), ConfigError> {
    let matching = known.iter().filter(|(name, entry)| is_rejected(name, entry));
    let names: Vec<&str> = matching.map(|(name, _)| *name).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(ConfigError::Conflict(format!("{message}: [{}]", names.join(", "))))
}

#[cfg(test)]
#[path = "dynamic_test.rs"]
mod tests;
