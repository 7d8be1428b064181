//! CreateAcls and DeleteAcls. Each request is one batch, so no broker applies a part of it.

use super::one_batch;
use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::image::ClusterImage;
use crate::image::acls::host::HostPattern;
use crate::image::acls::{self, AclFilter};
use crate::topics::topic_name::check_topic_name;
use model::Uuid;
use model::security::{
    AclBinding, CLUSTER_NAME, KafkaPrincipal, PatternType, Permission, ResourceType, WILDCARD,
};
use model::text::is_padded;
use records::metadata::RemoveAccessControlEntryRecord;
use std::collections::BTreeSet;

/// Maximum number of ACLs in a cluster.
const ACLS_MAX: usize = 1_000_000;
/// Maximum of filters times ACLs in one DeleteAcls request. The controller does nothing else meanwhile.
const COMPARISONS_MAX: usize = 20_000_000;

/// Creates the valid ACLs that do not exist yet. An ACL that exists counts as created.
pub(crate) fn create(
    image: &ClusterImage,
    bindings: &[AclBinding],
    random: &mut dyn FnMut() -> u64,
) -> Result<Decision<Vec<Result<(), ApiError>>>, ApiError> {
    let (mut records, mut ids, mut created) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    let mut outcomes = Vec::with_capacity(bindings.len());
    for acl in bindings {
        let outcome = validate(acl);
        if outcome.is_ok() && !image.acls.contains(acl) && created.insert(acl) {
            let mut drawn = std::iter::repeat_with(|| Uuid::from_random_bits(random(), random()));
            let id = drawn.find(|id| image.acls.get(*id).is_none() && ids.insert(*id));
            records.push(acls::record(id.expect("the iterator is endless"), acl).into());
        }
        outcomes.push(outcome);
    }
    if !records.is_empty() && image.acls.len() + records.len() > ACLS_MAX {
        let message = format!("The cluster cannot have more than {ACLS_MAX} ACLs.");
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    one_batch(records, outcomes)
}

fn validate(acl: &AclBinding) -> Result<(), ApiError> {
    let AclBinding { resource_name, principal, host, .. } = acl;
    // Kafka stores an ACL with a padded name, which looks like the intended one but never applies.
    let (principal_type, user) = principal.split_once(':').unwrap_or_default();
    let names = [resource_name.as_str(), principal_type, user, host.as_str()];
    let message = if acl.resource_type == ResourceType::Cluster && resource_name != CLUSTER_NAME {
        format!("The only valid name for the CLUSTER resource is {CLUSTER_NAME}")
    } else if resource_name.is_empty() {
        "Invalid empty resource name".to_owned()
    } else if !principal.contains(':') {
        format!(
            "Could not parse principal from `{principal}` (no colon is present separating the principal type \
             from the principal name)"
        )
    } else if host.is_empty() {
        "Host pattern cannot be null or empty".to_owned()
    } else if host.contains('/') && HostPattern::parse(host) == HostPattern::Unmatched {
        format!("Invalid CIDR notation '{host}': expected an IPv4 or IPv6 address and a prefix length")
    } else if let Some(name) = names.into_iter().find(|name| is_padded(name)) {
        format!("{name:?} starts or ends with white space or an invisible character")
    } else if acl.permission == Permission::Deny && principal_type != KafkaPrincipal::USER {
        format!("No client can match {principal:?}, so this ACL would deny nothing. Use User:NAME or User:*.")
    } else if denies_no_host(acl) {
        format!(
            "No client can match the host {host:?}, so this ACL would deny nothing. Brokers do not resolve \
             names: use an IP address, a network such as 10.0.0.0/8, or *."
        )
    } else if denies_no_topic(acl) {
        format!(
            "No topic can match {resource_name:?}, so this ACL would deny nothing. Name one topic, * for all \
             topics, or a prefix without *."
        )
    } else {
        return Ok(());
    };
    Err(ApiError::new(Reason::InvalidRequest, message))
}

/// Whether the ACL is a denial for a host that matches no client, such as `app.example.com` or `10.0.0.*`.
/// A single word passes, because Kafka's own tests of `kafka-acls` deny `host1` and expect it to be stored.
fn denies_no_host(acl: &AclBinding) -> bool {
    let is_word = acl.host.bytes().all(|byte| byte.is_ascii_alphanumeric());
    acl.permission == Permission::Deny && HostPattern::parse(&acl.host) == HostPattern::Unmatched && !is_word
}

/// Whether the ACL is a denial for a name that no topic can have or start with, such as `orders-*`.
fn denies_no_topic(acl: &AclBinding) -> bool {
    let name = acl.resource_name.as_str();
    let can_match = check_topic_name(name).is_ok()
        || match acl.pattern_type {
            PatternType::Literal => name == WILDCARD,
            PatternType::Prefixed => check_topic_name(&format!("{name}a")).is_ok(),
        };
    acl.permission == Permission::Deny && acl.resource_type == ResourceType::Topic && !can_match
}

/// Deletes the ACLs that any filter selects. The reply lists them for each filter. A request that selects
/// too many deletes nothing, because a client could overlook a partial result.
pub(crate) fn delete(
    image: &ClusterImage,
    filters: &[AclFilter],
) -> Result<Decision<Vec<Vec<AclBinding>>>, ApiError> {
    if filters.len().saturating_mul(image.acls.len()) > COMPARISONS_MAX {
        let most = COMPARISONS_MAX / image.acls.len();
        let message = format!("With {} ACLs, a request can have at most {most} filters.", image.acls.len());
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    let (mut ids, mut selected) = (BTreeSet::new(), 0);
    let mut deleted = Vec::with_capacity(filters.len());
    for filter in filters {
        let mut matches = Vec::new();
        for (id, acl) in image.acls.matching(filter) {
            selected += 1;
            if selected > RECORDS_MAX {
                let message =
                    format!("Cannot remove more than {RECORDS_MAX} acls in a single delete operation.");
                return Err(ApiError::new(Reason::InvalidRequest, message));
            }
            ids.insert(id);
            matches.push(acl.clone());
        }
        deleted.push(matches);
    }
    let records = ids.into_iter().map(|id| RemoveAccessControlEntryRecord { id }.into());
    Ok(Decision::atomic(records.collect(), deleted))
}

#[cfg(test)]
#[path = "acls_test.rs"]
mod tests;
