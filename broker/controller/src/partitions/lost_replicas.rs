//! AssignReplicasToDirs (key 73): a broker reports replicas as lost because their logs are corrupt, discarded
//! or rolled back.
//!
//! A lost replica leaves the ISR and the ELR, and its directory is LOST until it has caught up
//! (`directories`).
//!
//! | another ISR or ELR member can lead, and its log is open | the corrupt log | marked as lost | response |
//! |---|---|---|---|
//! | yes | open or closed | yes | success: the broker may truncate the log to its valid prefix |
//! | no | closed | yes, even if no leader remains | an error: the log may be the best copy |
//! | no | open, so it serves all other records | no | the same error |
//!
//! A broker reports a discarded or rolled-back log after an unclean registration, while it is still fenced.
//! Such a replica serves no records and is not in the ELR, so it is marked in any case. If no other replica
//! can lead, its directory becomes `OUTDATED`.
//!
//! The metadata alone does not show that another replica has the records. After a power loss, a broker stays
//! in the ISR until it is fenced or registers again, although its disk may be lost. After a clean shutdown, a
//! broker registers as intact before it opens its logs.
//! So the server first queries the replicas that [`queries`]
//! lists. One of them is the corrupt replica itself, because a delayed request proves nothing about its log.
//!
//! The leader epoch is bumped, even if the leader stays. That invalidates the replica's earlier fetch
//! positions. Otherwise the leader could add it to the ISR, with a new or an in-flight request, based on
//! records that it no longer has.
//!
//! `assign_directories` handles assignments to other directories.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, Target};
use super::reassignment::Assignment;
use crate::brokers::{directories, registration};
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::replay::LEADER_UNCHANGED;
use crate::image::topic::{Partition, Topic};
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, DirectoryId, LeaderEpoch, PartitionKey};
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

/// The result for one partition. On success the replica no longer counts as a copy, and a complete replica
/// leads.
pub type LossOutcome = (PartitionKey, Result<(), ApiError>);

/// A query of whether one incarnation of a broker has opened its log of a partition. For the broker that
/// reports the loss, the query is whether its log is closed as corrupt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenLogQuery {
    /// The partition.
    pub key: PartitionKey,
    /// The topic name.
    pub topic: Arc<str>,
    /// The broker's registration.
    pub broker: Arc<Broker>,
    /// Set only for the reporting broker: the leader epoch in which its log must be closed.
    pub closed_in: Option<LeaderEpoch>,
}

/// The queries for a request: one for its sender, and one for each other available member of a partition's
/// ISR and ELR.
pub(crate) fn queries(image: &ClusterImage, request: &LoseReplicas) -> Vec<OpenLogQuery> {
    let mut queries = Vec::new();
    for &key in &request.partitions {
        let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(key)) else { continue };
        let available = may_lead(image, &Assignment::of(partition));
        let members = partition.isr.iter().chain(&partition.elr);
        let others = members.filter(|id| **id != request.broker && available(**id));
        let query = |broker: &Arc<Broker>| OpenLogQuery {
            key,
            topic: topic.name.clone(),
            broker: broker.clone(),
            closed_in: (broker.id == request.broker).then_some(partition.leader_epoch),
        };
        // A starting broker does not respond yet.
        let sender = Some(&request.broker).filter(|id| !is_unmarked_and_idle(image, partition, **id));
        queries.extend(others.chain(sender).filter_map(|id| image.broker(*id)).map(query));
    }
    queries
}

/// Whether a replica is not marked, although its broker is fenced and it is not known to be complete.
fn is_unmarked_and_idle(image: &ClusterImage, partition: &Partition, id: BrokerId) -> bool {
    !partition.elr.contains(&id)
        && image.broker(id).is_some_and(|it| it.fenced && it.has_online(partition.directory(id)))
}

/// Handles a request partition by partition. `confirmed` has the queries whose result is yes. A stale broker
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
    // An election since the response may have permitted the reporting broker to open its log.
    let is_same_epoch = |query: &OpenLogQuery| {
        query
            .closed_in
            .is_none_or(|epoch| image.partition(query.key).is_some_and(|it| it.leader_epoch == epoch))
    };
    let current = confirmed.iter().filter(|query| is_current(&query.broker) && is_same_epoch(query));
    let confirmed: BTreeSet<_> = current.map(|query| (query.key, query.broker.id)).collect();
    let mut rules = ElectionRulesCache::new(image, settings);
    let (mut records, mut outcomes) = (Vec::new(), Vec::with_capacity(request.partitions.len()));
    for key in &request.partitions {
        let (record, outcome) =
            lose(image, request.broker, *key, &|id| confirmed.contains(&(*key, id)), &mut rules);
        records.extend(record.map(Into::into));
        outcomes.push((*key, outcome));
    }
    Ok(Decision::prefixes(records, outcomes))
}

/// A partition, with its topic and the position of `broker` among its replicas.
pub(super) fn find_replica(
    image: &ClusterImage,
    broker: BrokerId,
    key: PartitionKey,
) -> Result<(&Topic, &Partition, usize), ApiError> {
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
    Ok((topic, partition, position))
}

/// The record that marks `broker`'s replica of a partition as lost, and the response. `is_confirmed` returns
/// the result of a replica's query.
fn lose(
    image: &ClusterImage,
    broker: BrokerId,
    key: PartitionKey,
    is_confirmed: &dyn Fn(BrokerId) -> bool,
    rules: &mut ElectionRulesCache<'_>,
) -> (Option<PartitionChangeRecord>, Result<(), ApiError>) {
    let (topic, partition, position) = match find_replica(image, broker, key) {
        Ok(found) => found,
        Err(error) => return (None, Err(error)),
    };
    let mut target = Target::of_partition(partition, Election::Online);
    target.isr.retain(|member| *member != broker);
    target.lost = Some(broker);
    target.assignment.directories[position] = DirectoryId::LOST;
    let (available, rules) = (may_lead(image, &target.assignment), rules.for_topic(topic));
    let mark = |directory, is_candidate: &dyn Fn(BrokerId) -> bool| {
        let mut target = target.clone();
        target.assignment.directories[position] = directory;
        let change = partition_change::change(key, partition, target, rules, is_candidate);
        let mut record = change.unwrap_or_else(|| PartitionChangeRecord {
            topic_id: key.topic.0,
            partition_id: key.index.0,
            ..PartitionChangeRecord::default()
        });
        if record.leader == LEADER_UNCHANGED {
            record.leader = partition.leader.unwrap_or(BrokerId::NONE).0;
        }
        record
    };
    let (is_closed, is_open) = (is_confirmed(broker), |id| id != broker && is_confirmed(id));
    // A closed log has not fetched since it was marked, so the broker's retries need no further epoch.
    let needs_mark = !is_closed || partition.directories[position] != DirectoryId::LOST;
    // Another broker's report does not replace a leader that has not responded.
    let record =
        mark(DirectoryId::LOST, &|id| available(id) && (is_open(id) || partition.leader == Some(id)));
    if is_open(BrokerId(record.leader)) {
        return (needs_mark.then_some(record), Ok(()));
    }
    let message = format!(
        "No replica other than broker {broker} is known to have all records of {key} and can lead it."
    );
    let error = ApiError::new(Reason::EligibleLeadersNotAvailable, message);
    if !is_closed && is_unmarked_and_idle(image, partition, broker) {
        return (Some(mark(directories::OUTDATED, &available)), Err(error));
    }
    ((is_closed && needs_mark).then(|| mark(DirectoryId::LOST, &available)), Err(error))
}

#[cfg(test)]
#[path = "lost_replicas_test.rs"]
mod tests;
