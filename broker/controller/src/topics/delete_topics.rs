//! DeleteTopics (key 20): deletes topics by name or by ID (KIP-516).
//!
//! One record deletes a topic with its partitions and configs. A topic created later with the same name has a
//! new ID and is a different topic. A topic that a request specifies twice is not deleted, because the
//! request may be a mistake.

use super::mutation_quota::Permits;
use super::protection::{self, Change};
use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::image::ClusterImage;
use crate::settings::Settings;
use model::TopicId;
use records::metadata::{MetadataRecord, RemoveTopicRecord};
use std::collections::BTreeMap;

/// A topic to delete, as the request specifies it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicToDelete {
    /// The topic name, or `None` if it is specified by ID.
    pub name: Option<String>,
    /// The topic ID, or zero if it is specified by name.
    pub id: TopicId,
}

/// The result for one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeletedTopic {
    /// The topic name, if known.
    pub name: Option<String>,
    /// The topic ID, or zero if unknown.
    pub id: TopicId,
    /// Whether it was deleted.
    pub outcome: Result<(), ApiError>,
}

const ZERO: TopicId = TopicId(model::Uuid::ZERO);

/// Handles a request. The results list malformed entries first, then duplicate names and IDs, then the rest.
/// Each group is in order.
pub(crate) fn delete_topics(
    image: &ClusterImage,
    request: &[TopicToDelete],
    settings: &Settings,
    permits: &mut Permits,
) -> Result<Decision<Vec<DeletedTopic>>, ApiError> {
    if !settings.delete_topics {
        return Err(ApiError::new(Reason::TopicDeletionDisabled, "Topic deletion is disabled."));
    }
    let mut outcomes = Vec::new();
    let mut reject = |name: Option<&str>, id: TopicId, reason: Reason, message: &str| {
        let outcome = Err(ApiError::new(reason, message));
        outcomes.push(DeletedTopic { name: name.map(str::to_owned), id, outcome });
    };
    let mut names: BTreeMap<&str, usize> = BTreeMap::new();
    let mut ids: BTreeMap<TopicId, usize> = BTreeMap::new();
    for topic in request {
        match (topic.name.as_deref(), topic.id) {
            (Some(name), ZERO) => *names.entry(name).or_default() += 1,
            (None, ZERO) => {
                reject(None, ZERO, Reason::InvalidRequest, "Neither topic name nor id were specified.");
            }
            (None, id) => *ids.entry(id).or_default() += 1,
            (Some(name), id) => {
                let message = "You may not specify both topic name and topic id.";
                reject(Some(name), id, Reason::InvalidRequest, message);
            }
        }
    }
    for (name, _) in names.iter().filter(|(_, times)| **times > 1) {
        reject(Some(name), ZERO, Reason::InvalidRequest, "Duplicate topic name.");
    }
    for (id, _) in ids.iter().filter(|(_, times)| **times > 1) {
        reject(None, *id, Reason::InvalidRequest, "Duplicate topic id.");
    }
    // Resolve the remaining entries to IDs. A topic specified by both name and ID is a duplicate.
    let mut resolved: BTreeMap<TopicId, &str> = BTreeMap::new();
    for (id, _) in ids.iter().filter(|(_, times)| **times == 1) {
        match image.topic(*id) {
            Some(topic) => _ = resolved.insert(*id, &topic.name),
            None => reject(None, *id, Reason::UnknownTopicId, "This server does not host this topic ID."),
        }
    }
    for (name, _) in names.iter().filter(|(_, times)| **times == 1) {
        let Some(topic) = image.topic_named(name) else {
            let message = "This server does not host this topic-partition.";
            reject(Some(name), ZERO, Reason::UnknownTopicOrPartition, message);
            continue;
        };
        if ids.contains_key(&topic.id) {
            resolved.remove(&topic.id);
            let message = "The provided topic name maps to an ID that was already supplied.";
            reject(Some(name), topic.id, Reason::InvalidRequest, message);
        } else {
            resolved.insert(topic.id, &topic.name);
        }
    }
    if resolved.len() > RECORDS_MAX {
        let message =
            format!("Unable to perform excessively large batch operation: {} records.", resolved.len());
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    let mut records = Vec::with_capacity(resolved.len());
    for (id, name) in resolved {
        let partitions = image.topic(id).map_or(0, |topic| topic.partitions.len());
        let outcome =
            protection::check(image, name, Change::Delete, settings).and_then(|()| permits.take(partitions));
        if outcome.is_ok() {
            records.push(MetadataRecord::from(RemoveTopicRecord { topic_id: id.0 }));
        }
        outcomes.push(DeletedTopic { name: Some(name.to_owned()), id, outcome });
    }
    Ok(Decision::atomic(records, outcomes))
}

#[cfg(test)]
#[path = "delete_topics_test.rs"]
mod tests;
