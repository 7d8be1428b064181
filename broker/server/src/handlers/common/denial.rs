//! The checks and error messages that several handlers share for resources that a client may not use.

use crate::security::Access;
use controller::{ResourceKind, Topic};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use std::collections::BTreeSet;
use std::sync::Arc;

/// `ConfigResource.Type` of a node's loggers.
pub const LOGGERS: i8 = 8;

/// The error message for a denial. Tools print it, so it is Kafka's.
pub fn message(code: ErrorCode) -> Option<String> {
    let message = match code {
        ErrorCode::TopicAuthorizationFailed => "Topic authorization failed.",
        ErrorCode::GroupAuthorizationFailed => "Group authorization failed.",
        ErrorCode::ClusterAuthorizationFailed => "Cluster authorization failed.",
        ErrorCode::TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
        code => code.description(),
    };
    Some(message.to_owned())
}

/// Whether a requested topic is denied. `known` is the topic, if it exists. A name is authorized whether or
/// not it exists, so the result does not reveal that. An unknown ID has no name, and is not denied.
pub fn is_topic_denied(
    access: &Access,
    operation: AclOperation,
    known: Option<&Arc<Topic>>,
    name: &str,
    by_id: bool,
) -> bool {
    let name = known.map(|topic| &*topic.name).or((!by_id).then_some(name));
    name.is_some_and(|name| !access.authorize(operation, ResourceType::Topic, name))
}

/// The error if the client may not perform `operation` on a group.
pub fn of_group(access: &Access, operation: AclOperation, group: &str) -> Option<ErrorCode> {
    (!access.authorize(operation, ResourceType::Group, group)).then_some(ErrorCode::GroupAuthorizationFailed)
}

/// The error if the client may not perform `operation` on a transactional id.
pub fn of_transactional_id(access: &Access, operation: AclOperation, id: &str) -> Option<ErrorCode> {
    let is_allowed = access.authorize(operation, ResourceType::TransactionalId, id);
    (!is_allowed).then_some(ErrorCode::TransactionalIdAuthorizationFailed)
}

/// The error if the client may not perform `operation` on the configs of a resource. `kind` is its
/// `ConfigResource.Type`. A type that does not exist has no ACLs, and the caller rejects it as invalid.
pub fn of_configs(access: &Access, operation: AclOperation, kind: i8, name: &str) -> Option<ErrorCode> {
    match ResourceKind::from_code(kind) {
        Some(ResourceKind::Topic) => {
            let is_allowed = access.authorize(operation, ResourceType::Topic, name);
            (!is_allowed).then_some(ErrorCode::TopicAuthorizationFailed)
        }
        Some(ResourceKind::Group) => of_group(access, operation, name),
        None if kind != LOGGERS => None,
        Some(ResourceKind::Broker | ResourceKind::ClientMetrics) | None => {
            (!access.authorize_cluster(operation)).then_some(ErrorCode::ClusterAuthorizationFailed)
        }
    }
}

/// Removes and returns the topics of a request that the client may not perform `operation` on. It leaves
/// repeated names, which the controller rejects as invalid without looking them up.
pub fn remove_topics<T>(
    access: &Access,
    operation: AclOperation,
    topics: &mut Vec<T>,
    name: impl Fn(&T) -> &str,
) -> Vec<T> {
    if !access.is_enforced() {
        return Vec::new();
    }
    let repeated = repeated(topics.iter().map(|topic| name(topic).to_owned()));
    let is_denied = |name: &str| !repeated.contains(name) && !access.authorize_topic(operation, name);
    topics.extract_if(.., |topic| is_denied(name(topic))).collect()
}

/// The keys that occur more than once.
pub fn repeated<K: Ord>(keys: impl Iterator<Item = K>) -> BTreeSet<K> {
    let mut seen = BTreeSet::new();
    keys.filter_map(|key| seen.replace(key)).collect()
}
