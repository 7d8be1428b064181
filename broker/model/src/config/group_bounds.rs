//! The bounds of group configs. The broker configs `group.K.min.X` and `group.K.max.X` bound the group config
//! `K.X`. Without them, the bounds in the table of group configs apply.

use super::entry::{Check, Entry, Lookup, Scope, lookup, row};
use super::layers::{Layers, Overrides};
use super::value::{ConfigError, Value};
use std::collections::BTreeSet;

const ASSIGNOR: &str = "streams.assignor.name";
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
const RACK_TAGS: &str = "streams.rack.aware.assignment.tags";

impl Layers<'_> {
    /// The value of a group config, from the first layer where it parses. The group's own number is clamped
    /// to the bounds, which may have changed since it was stored.
    pub fn group_value(&self, name: &str) -> Value {
        let entry = row(Scope::Group, name);
        let bounds = match self.bounded(entry).check {
            Check::Between(min, max) => Some((min, max)),
            _ => None,
        };
        let parser = without_bounds(entry);
        match (self.own.get(name).and_then(|text| parser.parse(text).ok()), bounds) {
            (Some(Value::Number(own)), Some((min, max))) => Value::Number(own.min(max).max(min)),
            (Some(own), _) => own,
            (None, _) => {
                let none = Overrides::new();
                let (text, _) = Layers { own: &none, ..*self }.resolve(entry);
                text.and_then(|text| parser.parse(&text).ok()).unwrap_or_else(|| entry.default_value())
            }
        }
    }

    /// Validates the group's own configs against the broker's bounds.
    pub fn check_group(&self) -> Result<(), ConfigError> {
        let entry = |name: &str| match lookup(Scope::Group, name) {
            Lookup::Known(entry) => Ok(self.bounded(entry)),
            _ => Err(ConfigError::unknown(Scope::Group, name)),
        };
        // As in Kafka, validate all names before any value.
        let entries = self.own.iter().map(|(name, text)| Ok((entry(name)?, text)));
        for (entry, text) in entries.collect::<Result<Vec<_>, _>>()? {
            check_value(&entry, text)?;
        }
        for kind in ["consumer", "share", "streams"] {
            let [timeout, interval] =
                ["session.timeout.ms", "heartbeat.interval.ms"].map(|it| format!("{kind}.{it}"));
            if self.group_value(&timeout).number() <= self.group_value(&interval).number() {
                return Err(ConfigError::Conflict(format!("{timeout} must be greater than {interval}")));
            }
        }
        Ok(())
    }

    /// A group config's row, with this broker's bounds.
    fn bounded(&self, entry: &Entry) -> Entry {
        let Check::Between(min, max) = entry.check else { return *entry };
        let bound = |side: &str| {
            let name = bound_name(entry, side);
            let Lookup::Known(_) = lookup(Scope::Broker, &name) else { return None };
            self.broker_value(&name).map(Value::number)
        };
        Entry { check: Check::Between(bound("min").unwrap_or(min), bound("max").unwrap_or(max)), ..*entry }
    }
}

/// A group config's row that accepts a number outside the bounds, because the broker clamps a stored number.
pub(super) fn without_bounds(entry: &Entry) -> Entry {
    match entry.check {
        Check::Between(..) => Entry { check: Check::Any, ..*entry },
        _ => *entry,
    }
}

/// The name of the broker config for the bound on one `side`, which is `min` or `max`.
fn bound_name(entry: &Entry, side: &str) -> String {
    let (kind, rest) = entry.name.split_once('.').expect("a group config starts with the type of group");
    format!("group.{kind}.{side}.{}", rest.trim_start_matches("num."))
}

/// Validates a value against a row that has the broker's bounds. The messages are Kafka's, because its tools
/// print them.
fn check_value(entry: &Entry, text: &str) -> Result<(), ConfigError> {
    let name = entry.name;
    let reject = |rule: &str| Err(ConfigError::Conflict(format!("{name}{rule}")));
    let has_bound = |side| !matches!(lookup(Scope::Broker, &bound_name(entry, side)), Lookup::Unknown);
    match (entry.check, Entry { check: Check::Any, ..*entry }.parse(text)?) {
        (Check::Between(min, max), Value::Number(n)) if n < min || n > max => {
            match (has_bound("min"), has_bound("max")) {
                (true, true) => reject(&format!(" must be in the range {min} to {max} inclusive.")),
                (true, false) => reject(&format!(" must be greater than or equal to {min}")),
                (false, _) if n > max => reject(&format!(" must be less than or equal to {max}")),
                (false, _) => entry.parse(text).map(drop),
            }
        }
        (Check::OneOf(known), Value::Text(given)) if name == ASSIGNOR && !known.contains(&&*given) => {
            let known = known.join(", ");
            reject(&format!(
                " '{given}' is not a registered task assignor. Registered assignors are: [{known}]."
            ))
        }
        (_, Value::List(tags)) if name == RACK_TAGS && BTreeSet::from_iter(&tags).len() < tags.len() => {
            reject(" must not contain duplicate tag keys.")
        }
        (_, Value::Text(topic)) if name == DEAD_LETTER_TOPIC && topic.starts_with("__") => {
            reject(": DLQ topic name must not start with '__'")
        }
        _ => entry.parse(text).map(drop),
    }
}

#[cfg(test)]
#[path = "group_bounds_test.rs"]
mod tests;
