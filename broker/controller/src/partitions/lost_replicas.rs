//! AssignReplicasToDirs (key 73): a broker reports replicas as lost because their logs are corrupt.
//!
//! ```text
//!   another ISR or ELR member can lead and has opened its log ─► the replica leaves the ISR and ELR, and its
//!                                                                directory is LOST until it rejoins the ISR
//!   no such replica ─► rejected: the corrupt log may be the best copy
//! ```
//!
//! The metadata alone does not show that another replica has the records. After a power loss, a broker stays
//! in the ISR until it is fenced or registers again, although its disk may be lost. After a kill, a broker
//! registers as intact before it opens its logs. So the server first queries the replicas that [`queries`]
//! lists, and only one that responds from an open log may lead after the change.
//!
//! The leader epoch is always bumped, even if the leader stays. That invalidates the replica's earlier fetch
//! positions. Otherwise the leader could add it to the ISR, with a new or an in-flight request, based on
//! records that it no longer has. `directories` updates its directory when it rejoins the ISR.
//!
//! Only Apache Kafka's brokers have several directories. Any other directory assignment is rejected.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, Target};
use super::reassignment::Assignment;
use crate::brokers::registration;
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::replay::LEADER_UNCHANGED;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey};
use records::metadata::PartitionChangeRecord;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A broker's report of lost replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoseReplicas {
    /// The broker.
    pub broker: BrokerId,
    /// Its broker epoch.
    pub epoch: BrokerEpoch,
    /// The partitions whose replicas are lost.
    pub partitions: BTreeSet<PartitionKey>,
}

/// The result for one partition. On success the replica no longer counts as a copy, and on error nothing
/// changes.
pub type LossOutcome = (PartitionKey, Result<(), ApiError>);

/// A query of whether one incarnation of a broker has opened its log of a partition.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenLogQuery {
    /// The partition.
    pub key: PartitionKey,
    /// The topic name.
    pub topic: Arc<str>,
    /// The broker's registration.
    pub broker: Arc<Broker>,
}

/// The queries for a request: one for each other available member of a partition's ISR and ELR.
pub(crate) fn queries(image: &ClusterImage, request: &LoseReplicas) -> Vec<OpenLogQuery> {
    let mut queries = Vec::new();
    for &key in &request.partitions {
        let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(key)) else { continue };
        let available = may_lead(image, &Assignment::of(partition));
        let members = partition.isr.iter().chain(&partition.elr);
        let others = members.filter(|id| **id != request.broker && available(**id));
        let query =
            |broker: &Arc<Broker>| OpenLogQuery { key, topic: topic.name.clone(), broker: broker.clone() };
        queries.extend(others.filter_map(|id| image.broker(*id)).map(query));
    }
    queries
}

/// Handles a request partition by partition. `confirmed` has the queries whose logs are open. A stale broker
/// epoch fails the whole request.
pub(crate) fn lose_replicas(
    image: &ClusterImage,
    request: &LoseReplicas,
    confirmed: &[OpenLogQuery],
    settings: &Settings,
) -> Result<Decision<Vec<LossOutcome>>, ApiError> {
    registration::check_epoch(image, request.broker, request.epoch)?;
    // A broker that has registered since its response has a new process, which opens its logs again.
    let is_current = |broker: &Broker| image.broker(broker.id).is_some_and(|now| now.epoch == broker.epoch);
    let current = confirmed.iter().filter(|query| is_current(&query.broker));
    let open: BTreeSet<_> = current.map(|query| (query.key, query.broker.id)).collect();
    let mut rules = ElectionRulesCache::new(image, settings);
    let (mut records, mut outcomes) = (Vec::new(), Vec::with_capacity(request.partitions.len()));
    for key in &request.partitions {
        let lost = lose(image, request.broker, *key, &|id| open.contains(&(*key, id)), &mut rules);
        outcomes.push((*key, lost.map(|record| records.push(record.into()))));
    }
    Ok(Decision::prefixes(records, outcomes))
}

/// The record that marks `broker`'s replica of a partition as lost. `is_open` returns whether another replica
/// has opened its log.
fn lose(
    image: &ClusterImage,
    broker: BrokerId,
    key: PartitionKey,
    is_open: &dyn Fn(BrokerId) -> bool,
    rules: &mut ElectionRulesCache<'_>,
) -> Result<PartitionChangeRecord, ApiError> {
    let reject = |reason, message: String| Err(ApiError::new(reason, message));
    let Some(topic) = image.topic(key.topic) else {
        return reject(Reason::UnknownTopicId, format!("There is no topic {}.", key.topic));
    };
    let Some(partition) = topic.partition(key.index) else {
        return reject(Reason::UnknownTopicOrPartition, format!("There is no partition {key}."));
    };
    let Some(position) = partition.replicas.iter().position(|id| *id == broker) else {
        return reject(Reason::InvalidRequest, format!("Broker {broker} has no replica of {key}."));
    };
    let mut target = Target::of_partition(partition, Election::Online);
    target.isr.retain(|member| *member != broker);
    target.lost = Some(broker);
    target.assignment.directories[position] = DirectoryId::LOST;
    let available = may_lead(image, &target.assignment);
    // Another broker's report does not replace a leader that has not responded. It is rejected below.
    let is_candidate = |id| available(id) && (is_open(id) || partition.leader == Some(id));
    let change = partition_change::change(key, partition, target, rules.for_topic(topic), &is_candidate);
    let mut record = change.unwrap_or_else(|| PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        ..PartitionChangeRecord::default()
    });
    if record.leader == LEADER_UNCHANGED {
        record.leader = partition.leader.unwrap_or(BrokerId::NONE).0;
    }
    let mut complete = partition.isr.iter().chain(&partition.elr);
    if !is_open(BrokerId(record.leader)) || complete.all(|id| *id == broker) {
        let message = format!(
            "No replica other than broker {broker} is known to have all records of {key} and can lead it."
        );
        return reject(Reason::EligibleLeadersNotAvailable, message);
    }
    Ok(record)
}

#[cfg(test)]
#[path = "lost_replicas_test.rs"]
mod tests;
