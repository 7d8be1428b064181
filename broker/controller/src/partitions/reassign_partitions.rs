//! AlterPartitionReassignments (key 45): starts and cancels partition reassignments (KIP-455).
//!
//! Each partition is handled independently. `reassignment` defines the states of a reassignment, and
//! `partition_change` detects its completion on any change to the partition.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, ElectionRules, LogComparison, Target};
use super::reassignment::Assignment;
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::topic::{Partition, Topic};
use crate::settings::Settings;
use crate::topics::assignment::check_assignment;
use model::{BrokerId, DirectoryId, PartitionIndex, PartitionKey};
use records::metadata::{MetadataRecord, PartitionChangeRecord};
use std::collections::BTreeSet;

/// An AlterPartitionReassignments request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReassignPartitions {
    /// The partitions by topic, in request order.
    pub topics: Vec<(String, Vec<ReassignedPartition>)>,
    /// Whether a partition's replication factor may change (KIP-860).
    pub allow_factor_change: bool,
}

/// The request for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReassignedPartition {
    /// The partition index.
    pub index: i32,
    /// The target replicas, preferred leader first, or `None` to cancel the ongoing reassignment.
    pub replicas: Option<Vec<i32>>,
}

/// A topic name and the result for each of its partitions.
pub type ReassignmentOutcomes = (String, Vec<(i32, Result<(), ApiError>)>);

/// Handles a request. The results are in request order.
pub(crate) fn reassign(
    image: &ClusterImage,
    request: &ReassignPartitions,
    settings: &Settings,
) -> Decision<Vec<ReassignmentOutcomes>> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let mut decided = BTreeSet::new();
    let mut records = Vec::new();
    let mut outcomes = Vec::with_capacity(request.topics.len());
    for (name, partitions) in &request.topics {
        let topic = image.topic_named(name);
        let mut decide = |requested: &ReassignedPartition| {
            let Some(topic) = topic else {
                return unknown(format!("Unable to find a topic named {name}."));
            };
            let Some(partition) = topic.partition(PartitionIndex(requested.index)) else {
                return unknown(format!("Unable to find partition {name}:{}.", requested.index));
            };
            if !decided.insert((topic.id, requested.index)) {
                return reject(
                    Reason::InvalidRequest,
                    "The partition appears more than once in the request.",
                );
            }
            let change = match &requested.replicas {
                Some(replicas) => {
                    let strict = !request.allow_factor_change;
                    begin(image, topic, requested.index, partition, replicas, strict, rules.for_topic(topic))?
                }
                None => cancel(image, topic, requested.index, partition, rules.for_topic(topic))?,
            };
            records.extend(change.map(MetadataRecord::PartitionChange));
            Ok(())
        };
        let topic_outcomes =
            partitions.iter().map(|requested| (requested.index, decide(requested))).collect();
        outcomes.push((name.clone(), topic_outcomes));
    }
    Decision::prefixes(records, outcomes)
}

/// Starts a reassignment, which may complete immediately. `strict` forbids changing the replication factor.
fn begin(
    image: &ClusterImage,
    topic: &Topic,
    index: i32,
    partition: &Partition,
    replicas: &[i32],
    strict: bool,
    rules: ElectionRules,
) -> Result<Option<PartitionChangeRecord>, ApiError> {
    let replicas: Vec<BrokerId> = replicas.iter().copied().map(BrokerId).collect();
    check_assignment(image, &replicas, None)?;
    let factor = partition.replicas.len() - partition.removing.len();
    if strict && factor != replicas.len() {
        let message = format!("The replication factor is changed from {factor} to {}", replicas.len());
        return reject(Reason::InvalidReplicationFactor, message);
    }
    let election = if rules.unclean { Election::Unclean } else { Election::Online };
    Ok(towards(image, (topic.key(PartitionIndex(index)), partition), &replicas, election, rules))
}

/// The change that starts a reassignment to valid `replicas`.
pub(crate) fn towards(
    image: &ClusterImage,
    (key, partition): (PartitionKey, &Partition),
    replicas: &[BrokerId],
    election: Election,
    rules: ElectionRules,
) -> Option<PartitionChangeRecord> {
    let directory = |id: &BrokerId| {
        image.broker(*id).map_or(DirectoryId::UNASSIGNED, |broker| broker.default_directory())
    };
    let target: Vec<_> = replicas.iter().map(|id| (*id, directory(id))).collect();
    let target = target_with(partition, Assignment::towards(partition, &target, rules.min_isr), election);
    let may_lead = may_lead(image, &target.assignment);
    partition_change::change(key, partition, target, rules, &may_lead)
}

/// Cancels the ongoing reassignment and restores the original replicas in their original order.
pub(crate) fn cancel(
    image: &ClusterImage,
    topic: &Topic,
    index: i32,
    partition: &Partition,
    rules: ElectionRules,
) -> Result<Option<PartitionChangeRecord>, ApiError> {
    if !partition.is_moving() {
        return reject(Reason::NoReassignmentInProgress, "No partition reassignment is in progress.");
    }
    let reordered = image.in_original_order(topic.key(PartitionIndex(index)));
    let before = Assignment::of(reordered.as_ref().unwrap_or(partition)).cancelled();
    let enough = before.keeps_enough(partition, rules.min_isr);
    let election = if rules.unclean { Election::Unclean } else { Election::Online };
    let mut target = target_with(partition, before, election);
    if !enough {
        // Elect immediately, because no state would remain that says which replica to wait for.
        target.compared = LogComparison::Best(None);
    }
    let may_lead = may_lead(image, &target.assignment);
    let change =
        partition_change::change(topic.key(PartitionIndex(index)), partition, target, rules, &may_lead);
    // As in Kafka, reject a cancellation that would lose committed records, unless unclean election is
    // allowed and yields a leader.
    let led = change.as_ref().is_some_and(|record| record.leader >= 0);
    if enough || rules.unclean && led {
        return Ok(change);
    }
    let message = format!(
        "Unable to revert partition assignment for {}:{index} because too few of its original replicas \
         are in sync.",
        topic.name
    );
    reject(Reason::InvalidReplicaAssignment, message)
}

/// A target with a new assignment, and with the ISR restricted to its replicas.
fn target_with(partition: &Partition, assignment: Assignment, election: Election) -> Target {
    let mut target = Target { assignment, ..Target::of_partition(partition, election) };
    target.isr.retain(|id| target.assignment.replicas.contains(id));
    target
}

fn unknown<T>(message: String) -> Result<T, ApiError> {
    reject(Reason::UnknownTopicOrPartition, message)
}

fn reject<T>(reason: Reason, message: impl Into<String>) -> Result<T, ApiError> {
    Err(ApiError::new(reason, message))
}

#[cfg(test)]
#[path = "reassign_partitions_test.rs"]
mod tests;
