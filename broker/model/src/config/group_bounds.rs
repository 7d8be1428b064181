//! The bounds of group configs. The broker configs `group.K.min.X` and `group.K.max.X` bound the group config
//! `K.X`. Without them, the bounds in the table of group configs apply.

use super::entry::{Check, Entry, Lookup, Scope, lookup, row};
use super::layers::{Layers, Overrides};
use super::value::{ConfigError, Value};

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
            entry.parse(text)?;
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
        let (Check::Between(min, max), Some((kind, rest))) = (entry.check, entry.name.split_once('.')) else {
            return *entry;
        };
        let bound = |side: &str| {
            let name = format!("group.{kind}.{side}.{}", rest.trim_start_matches("num."));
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
