//! DescribeClientQuotas (key 48): lists the quotas in this broker's metadata image (KIP-546).
//!
//! * A filter has at most one component for each entity type, which matches a given name, the default, or any
//!   name. With `strict`, an entity must have no other parts.
//! * A filter cannot combine IP addresses with users or client IDs.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use controller::{ClusterImage, EntityKind, QuotaEntity};
use protocol::ErrorCode;
use protocol::messages::describe_client_quotas::{
    ComponentData, DescribeClientQuotasRequest, DescribeClientQuotasResponse, EntityData, EntryData,
    ValueData,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The names that a filter component matches.
#[derive(Debug, PartialEq, Eq)]
enum Match {
    /// This name, or the default entity for `None`.
    Exactly(Option<Arc<str>>),
    Any,
}

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeClientQuotasRequest,
) -> Result<Outcome, RequestError> {
    let response = match filter(request.components) {
        Ok(filter) => DescribeClientQuotasResponse {
            entries: Some(entries(&context.image(), &filter, request.strict)),
            ..DescribeClientQuotasResponse::default()
        },
        Err((code, message)) => DescribeClientQuotasResponse {
            error_code: code as i16,
            error_message: Some(message),
            entries: None,
            ..DescribeClientQuotasResponse::default()
        },
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

fn filter(components: Vec<ComponentData>) -> Result<BTreeMap<EntityKind, Match>, (ErrorCode, String)> {
    let invalid = |message: String| Err((ErrorCode::InvalidRequest, message));
    let mut filter = BTreeMap::new();
    for ComponentData { entity_type, match_type, match_: name } in components {
        if entity_type.is_empty() {
            return invalid("Invalid empty entity type.".to_owned());
        }
        let Some(kind) = EntityKind::from_name(&entity_type) else {
            return Err((ErrorCode::UnsupportedVersion, format!("Unsupported entity type {entity_type}")));
        };
        let requested = match (match_type, name) {
            (0, Some(name)) => Match::Exactly(Some(kind.canonical_name(&name))),
            (1, None) => Match::Exactly(None),
            (2, None) => Match::Any,
            (0..=2, _) => return invalid(format!("The match of {entity_type} does not fit its type.")),
            (other, _) => return invalid(format!("Unknown match type {other}")),
        };
        if filter.insert(kind, requested).is_some() {
            return invalid(format!("Entity type {entity_type} cannot appear more than once in the filter."));
        }
    }
    if filter.contains_key(&EntityKind::Ip) && filter.len() > 1 {
        let why = "IP filter component should not be used with user or clientId filter component.";
        return invalid(format!("Invalid entity filter component combination. {why}"));
    }
    Ok(filter)
}

fn entries(image: &ClusterImage, filter: &BTreeMap<EntityKind, Match>, strict: bool) -> Vec<EntryData> {
    let is_match = |entity: &QuotaEntity| {
        let fits = |(kind, requested): (&EntityKind, &Match)| match (entity.get(kind), requested) {
            (None, _) => false,
            (Some(_), Match::Any) => true,
            (Some(name), Match::Exactly(requested)) => name == requested,
        };
        filter.iter().all(fits) && (!strict || entity.len() == filter.len())
    };
    let part = |(kind, name): (&EntityKind, &Option<Arc<str>>)| EntityData {
        entity_type: kind.name().to_owned(),
        entity_name: name.as_deref().map(str::to_owned),
    };
    let matching = image.quotas().filter(|(entity, _)| is_match(entity));
    let entry = matching.map(|(entity, quotas)| EntryData {
        entity: entity.iter().map(part).collect(),
        values: quotas.iter().map(|(key, value)| ValueData { key: key.to_string(), value: *value }).collect(),
    });
    entry.collect()
}

#[cfg(test)]
#[path = "describe_client_quotas_test.rs"]
mod tests;
