//! AssignReplicasToDirs (key 73): a broker reports replicas as lost because their logs are corrupt.
//!
//! ```text
//!   another replica has all committed records and can lead ─► the replica leaves the ISR and ELR, and its
//!                                                             directory is LOST until it rejoins the ISR
//!   no such replica ─► rejected: the corrupt log is the only complete copy
//! ```
//!
//! The leader epoch is always bumped, even if the leader stays. That invalidates the replica's earlier fetch
//! positions. Otherwise the leader could add it to the ISR, with a new or an in-flight request, based on
//! records that it no longer has. `directories` updates its directory when it rejoins the ISR.
//!
//! Only Apache Kafka's brokers have several directories. Any other directory assignment is rejected.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, Target};
use crate::brokers::registration;
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::replay::LEADER_UNCHANGED;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey};
use records::metadata::PartitionChangeRecord;
use std::collections::BTreeSet;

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

/// Handles a request partition by partition. A stale broker epoch fails the whole request.
pub(crate) fn lose_replicas(
    image: &ClusterImage,
    request: &LoseReplicas,
    settings: &Settings,
) -> Result<Decision<Vec<LossOutcome>>, ApiError> {
    registration::check_epoch(image, request.broker, request.epoch)?;
    let mut rules = ElectionRulesCache::new(image, settings);
    let (mut records, mut outcomes) = (Vec::new(), Vec::with_capacity(request.partitions.len()));
    for key in &request.partitions {
        let lost = lose(image, request.broker, *key, &mut rules);
        outcomes.push((*key, lost.map(|record| records.push(record.into()))));
    }
    Ok(Decision::prefixes(records, outcomes))
}

/// The record that marks `broker`'s replica of a partition as lost.
fn lose(
    image: &ClusterImage,
    broker: BrokerId,
    key: PartitionKey,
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
    let change = partition_change::change(key, partition, target, rules.for_topic(topic), &available);
    let mut record = change.unwrap_or_else(|| PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        ..PartitionChangeRecord::default()
    });
    if record.leader == LEADER_UNCHANGED {
        record.leader = partition.leader.unwrap_or(BrokerId::NONE).0;
    }
    let mut complete = partition.isr.iter().chain(&partition.elr);
    if record.leader == BrokerId::NONE.0 || complete.all(|id| *id == broker) {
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
