//! What may be set through the protocol, while brokers run: on topics, groups and subscriptions, and on one broker or on all
//! of them (KIP-226).
//!
//! Kafka keeps a broker's config that it does not know for plugins that might. Here there are none, and a name that nobody
//! knows is refused like one that is not supported: it would be a setting that does nothing, and says so nowhere.

use super::entry::{Change, Entry, Lookup, Scope, lookup};
use super::layers::Overrides;
use super::security;
use super::value::{ConfigError, Value};

/// Whether a topic, a group or a subscription may have these configs, each by itself.
pub fn check_own(scope: Scope, overrides: &Overrides) -> Result<(), ConfigError> {
    assert_ne!(scope, Scope::Broker, "brokers have names that are not theirs to change");
    let entry = |name: &str| match lookup(scope, name) {
        Lookup::Known(entry) => Ok(entry),
        Lookup::KafkaOnly | Lookup::Unknown => Err(ConfigError::Unknown { scope, name: name.to_owned() }),
    };
    // All names before any value, as in Kafka.
    let entries = overrides.iter().map(|(name, text)| Ok((entry(name)?, text)));
    for (entry, text) in entries.collect::<Result<Vec<_>, _>>()? {
        entry.parse(text)?;
    }
    Ok(())
}

/// Whether these configs can be changed while brokers run: those of one broker, or of all at once.
pub fn check_dynamic(overrides: &Overrides, of_all: bool) -> Result<(), ConfigError> {
    let mut known: Vec<(&Entry, &str)> = Vec::new();
    let (mut protective, mut refused) = (Vec::new(), Vec::new());
    for (name, text) in overrides {
        match lookup(Scope::Broker, name) {
            Lookup::Known(entry) => known.push((entry, text)),
            _ if security::asks_for_protection(name, text) => protective.push(&**name),
            Lookup::KafkaOnly => refused.push(format!("Configuration {name} is not supported")),
            Lookup::Unknown => refused.push(format!("Configuration {name} is not known")),
        }
    }
    if !protective.is_empty() {
        refused.push(security::unsupported(&protective).to_string());
    }
    if !refused.is_empty() {
        return Err(ConfigError::Conflict(refused.join("; ")));
    }
    refuse_any(&known, Change::Restart, "Cannot update these configs dynamically")?;
    for (entry, text) in &known {
        Value::check_new(entry, text)?;
    }
    if of_all {
        let message = "Cannot update these configs at default cluster level, broker id must be specified";
        refuse_any(&known, Change::PerBroker, message)?;
    }
    Ok(())
}

/// Refuses configs that change so, all of them by name.
fn refuse_any(known: &[(&Entry, &str)], change: Change, message: &str) -> Result<(), ConfigError> {
    let such = known.iter().filter(|(entry, _)| entry.change == change);
    let names: Vec<&str> = such.map(|(entry, _)| entry.name).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(ConfigError::Conflict(format!("{message}: [{}]", names.join(", "))))
}

#[cfg(test)]
#[path = "dynamic_test.rs"]
mod tests;
