//! Validation of dynamic configs for topics, groups, client metrics subscriptions and brokers (KIP-226).
//!
//! Kafka stores unknown broker configs because plugins may use them. Tidemark has no plugins, so it rejects
//! unknown and unsupported names instead of storing a setting that silently does nothing.

use super::entry::{Change, Entry, Lookup, Scope, lookup};
use super::layers::Overrides;
use super::security;
use super::value::{ConfigError, Value};

/// Validates each config of a topic, group or client metrics subscription individually.
pub fn check_own(scope: Scope, overrides: &Overrides) -> Result<(), ConfigError> {
    assert_ne!(scope, Scope::Broker, "broker configs are validated by check_dynamic");
    let entry = |name: &str| match lookup(scope, name) {
        Lookup::Known(entry) => Ok(entry),
        Lookup::KafkaOnly | Lookup::Unknown => Err(ConfigError::Unknown { scope, name: name.to_owned() }),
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
    let mut known: Vec<(&Entry, &str)> = Vec::new();
    let (mut security_settings, mut rejected) = (Vec::new(), Vec::new());
    for (name, text) in overrides {
        match lookup(Scope::Broker, name) {
            Lookup::Known(entry) => known.push((entry, text)),
            _ if security::requires_security(name, text) => security_settings.push(&**name),
            Lookup::KafkaOnly => rejected.push(format!("Configuration {name} is not supported")),
            Lookup::Unknown => rejected.push(format!("Configuration {name} is not known")),
        }
    }
    if !security_settings.is_empty() {
        rejected.push(security::unsupported(&security_settings).to_string());
    }
    if !rejected.is_empty() {
        return Err(ConfigError::Conflict(rejected.join("; ")));
    }
    reject_any(&known, Change::Restart, "Cannot update these configs dynamically")?;
    for (entry, text) in &known {
        Value::check_new(entry, text)?;
    }
    if cluster_wide {
        let message = "Cannot update these configs at default cluster level, broker id must be specified";
        reject_any(&known, Change::PerBroker, message)?;
    }
    Ok(())
}

/// Rejects all configs with the update mode `change`, and lists their names in the error.
fn reject_any(known: &[(&Entry, &str)], change: Change, message: &str) -> Result<(), ConfigError> {
    let matching = known.iter().filter(|(entry, _)| entry.change == change);
    let names: Vec<&str> = matching.map(|(entry, _)| entry.name).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(ConfigError::Conflict(format!("{message}: [{}]", names.join(", "))))
}

#[cfg(test)]
#[path = "dynamic_test.rs"]
mod tests;
