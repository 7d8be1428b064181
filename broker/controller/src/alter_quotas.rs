//! AlterClientQuotas (key 49): sets and removes client quotas (KIP-546).
//!
//! All accepted entries of a request form one batch. Only changed values produce records.

use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::image::ClusterImage;
use crate::image::quotas::{EntityKind, QuotaEntity, Quotas, record};
use model::text::is_padded;
use records::metadata::MetadataRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// Kafka's tolerance when checking that a quota is an integer.
const EPSILON: f64 = 1e-6;

/// An AlterClientQuotas request.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterQuotas {
    /// The changes by entity, in request order.
    pub entries: Vec<AlteredQuotas>,
    /// Whether to validate the request without applying it.
    pub validate_only: bool,
}

/// The changes to the quotas of one entity.
#[derive(Clone, Debug, PartialEq)]
pub struct AlteredQuotas {
    /// The entity as (type, name) pairs. A `None` name means the default entity.
    pub entity: Vec<(String, Option<String>)>,
    /// The quota keys and their new values. `None` removes a quota.
    pub quotas: Vec<(String, Option<f64>)>,
}

/// Handles a request. The results are in request order.
pub(crate) fn alter_quotas(
    image: &ClusterImage,
    request: &AlterQuotas,
) -> Decision<Vec<Result<(), ApiError>>> {
    let mut seen = BTreeSet::new();
    let mut records = Vec::new();
    let mut decide = |requested: &AlteredQuotas| {
        let entity = entity(&requested.entity)?;
        if !seen.insert(entity.clone()) {
            return invalid("Ignoring duplicate entity");
        }
        // Such a quota looks like the intended one but never applies. One that is stored can be removed.
        let mut names = requested.entity.iter().filter_map(|(_, name)| name.as_deref());
        if let Some(name) = names.find(|name| is_padded(name))
            && requested.quotas.iter().any(|(_, value)| value.is_some())
        {
            return invalid(format!("{name:?} starts or ends with white space or an invisible character"));
        }
        let changes = changes(image, &entity, &requested.quotas)?;
        if records.len() + changes.len() > RECORDS_MAX {
            return Err(ApiError::new(Reason::PolicyViolation, "Too many quotas in one request"));
        }
        records.extend(changes);
        Ok(())
    };
    let outcomes = request.entries.iter().map(&mut decide).collect();
    match request.validate_only {
        true => Decision::nothing(outcomes),
        false => Decision::atomic(records, outcomes),
    }
}

/// Parses and validates a quota entity.
fn entity(parts: &[(String, Option<String>)]) -> Result<QuotaEntity, ApiError> {
    let mut entity = QuotaEntity::new();
    for (kind, name) in parts {
        let Some(known) = EntityKind::from_name(kind) else {
            return invalid(format!("Unhandled client quota entity type: {kind}"));
        };
        if name.as_deref() == Some("") {
            return invalid(format!("Empty {kind} not supported"));
        }
        if entity.insert(known, name.as_deref().map(|name| known.canonical_name(name))).is_some() {
            return invalid(format!("Invalid client quota entity, duplicate entity entry {kind}"));
        }
    }
    let ip = entity.get(&EntityKind::Ip);
    if entity.is_empty() {
        return invalid("Invalid empty client quota entity");
    }
    if ip.is_some() && entity.len() > 1 {
        return invalid("Invalid quota entity combination, IP entity should not be used with others.");
    }
    // Kafka also accepts host names, and resolves them on every connection.
    if let Some(Some(ip)) = ip
        && ip.parse::<IpAddr>().is_err()
    {
        return invalid(format!("{ip} is not a valid IP or resolvable host."));
    }
    Ok(entity)
}

/// The records that apply the requested quotas to an entity.
fn changes(
    image: &ClusterImage,
    entity: &QuotaEntity,
    requested: &[(String, Option<f64>)],
) -> Result<Vec<MetadataRecord>, ApiError> {
    let by_key: BTreeMap<&str, Option<f64>> =
        requested.iter().map(|(key, value)| (key.as_str(), *value)).collect();
    if by_key.len() < requested.len() {
        return invalid("Duplicate quota key");
    }
    let none = Quotas::new();
    let before = image.quotas.get(entity).map_or(&none, |quotas| quotas);
    let mut records = Vec::new();
    for (key, value) in by_key {
        if let Some(value) = value {
            check(entity, key, value)?;
        }
        if before.get(key).copied() != value {
            records.push(record(entity, key, value).into());
        }
    }
    Ok(records)
}

/// Checks that a quota key applies to the entity and that its value is valid.
fn check(entity: &QuotaEntity, key: &str, value: f64) -> Result<(), ApiError> {
    let is_integer = match (key, entity.contains_key(&EntityKind::Ip)) {
        ("producer_byte_rate" | "consumer_byte_rate", false) | ("connection_creation_rate", true) => true,
        ("request_percentage" | "controller_mutation_rate", false) => false,
        _ => return invalid(format!("Invalid configuration key {key}")),
    };
    if !value.is_finite() || value <= 0.0 {
        return invalid(format!("Quota {key} must be greater than 0"));
    }
    let max = if key == "connection_creation_rate" { f64::from(i32::MAX) } else { i64::MAX as f64 };
    if is_integer && value > max {
        return invalid(format!("Quota {key} must be at most {max}"));
    }
    if is_integer && ((value + EPSILON).trunc() - value).abs() > EPSILON {
        return invalid(format!("Configuration {key} must be a Long value"));
    }
    Ok(())
}

fn invalid<T>(message: impl Into<String>) -> Result<T, ApiError> {
    Err(ApiError::new(Reason::InvalidRequest, message))
}

#[cfg(test)]
#[path = "alter_quotas_test.rs"]
mod tests;
