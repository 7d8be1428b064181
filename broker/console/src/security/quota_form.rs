//! Converts between quotas and the fields of the console's forms and links.
//!
//! Each part of an entity is a field: `user=NAME` for one user, or `default=user` for the default.

use super::{Fields, field};
use crate::ui::format;
use client::admin::{QuotaEntity, QuotaName};

/// How the console presents one quota key.
pub(super) struct Key {
    pub name: &'static str,
    pub label: &'static str,
    pub hint: &'static str,
}

const KEYS: &[Key] = &[
    Key { name: "producer_byte_rate", label: "Produce rate", hint: "Bytes per second." },
    Key { name: "consumer_byte_rate", label: "Fetch rate", hint: "Bytes per second." },
    Key { name: "request_percentage", label: "Request time", hint: "Percent of one thread's time." },
    Key {
        name: "controller_mutation_rate",
        label: "Mutation rate",
        hint: "Partitions created or deleted per second.",
    },
    Key { name: "connection_creation_rate", label: "Connection rate", hint: "New connections per second." },
];

/// The keys that apply to an entity.
pub(super) fn keys(entity: &QuotaEntity) -> impl Iterator<Item = &'static Key> {
    KEYS.iter().filter(|key| entity.keys().contains(&key.name))
}

/// A quota's value with its unit.
pub(super) fn display(key: &str, value: f64) -> String {
    match key {
        "producer_byte_rate" | "consumer_byte_rate" => format!("{}/s", format::bytes(value as u64)),
        "request_percentage" => format!("{value} %"),
        _ => format!("{value}/s"),
    }
}

/// The fields from which [`entity`] restores an entity.
pub(super) fn fields_of(entity: &QuotaEntity) -> Vec<(&str, &str)> {
    let parts = entity.parts();
    parts.map(|(part, name)| name.name().map_or(("default", part), |name| (part, name))).collect()
}

pub(super) fn is_default(fields: &Fields, part: &str) -> bool {
    fields.iter().any(|(name, value)| name == "default" && value == part)
}

pub(super) fn entity(fields: &Fields) -> Result<QuotaEntity, String> {
    let part = |part: &str| match (field(fields, part), is_default(fields, part)) {
        (Some(_), true) => Err(format!("Enter a name for the {part} or choose the default, not both.")),
        (Some(name), false) => Ok(Some(QuotaName::Named(name.to_owned()))),
        (None, is_default) => Ok(is_default.then_some(QuotaName::Default)),
    };
    let entity = QuotaEntity { user: part("user")?, client_id: part("client-id")?, ip: part("ip")? };
    match entity == QuotaEntity::default() {
        true => Err("Enter the name to which the quota applies, or choose the default.".to_owned()),
        false => Ok(entity),
    }
}

/// The value of each key that the form has. An empty field is `None`, which removes the quota.
pub(super) fn changes(entity: &QuotaEntity, fields: &Fields) -> Result<Vec<(String, Option<f64>)>, String> {
    let change = |(key, text): (&Key, &str)| match text.parse::<f64>() {
        Ok(value) if value.is_finite() && value > 0.0 => Ok((key.name.to_owned(), Some(value))),
        _ if text.is_empty() => Ok((key.name.to_owned(), None)),
        _ => Err(format!("{}: enter a number above 0.", key.label)),
    };
    let entered = keys(entity).filter_map(|key| Some((key, field(fields, key.name)?.trim())));
    let changes: Vec<_> = entered.map(change).collect::<Result<_, _>>()?;
    match changes.iter().any(|(_, value)| value.is_some()) {
        true => Ok(changes),
        false => Err("Enter at least one limit.".to_owned()),
    }
}

#[cfg(test)]
#[path = "quota_form_test.rs"]
mod tests;
