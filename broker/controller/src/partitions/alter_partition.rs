//! AlterPartition (key 56): a leader changes a partition's ISR (KIP-497).
//!
//! The controller trusts the leader about its followers' progress and checks everything else: the leader
//! epoch, the partition epoch, and that each ISR member is active with the broker epoch in the request
//! (KIP-841, KIP-903). A broker that is fenced or in controlled shutdown cannot be in an ISR. Nor can a
//! replica in a directory that its broker reports as offline. The response contains the partition's new
//! state.
//!
//! Nothing else changes unless the new ISR completes a reassignment. The old replicas are then removed,
//! possibly including the leader, which learns its new role from the metadata.

use super::election::{ElectionRulesCache, may_lead};
use super::partition_change;
use super::partition_change::{Election, ElectionRules, Target};
use crate::brokers::sessions::Sessions;
use crate::brokers::{directories, registration};
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::topic::{LeaderRecovery, Partition};
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch, PartitionKey};
use records::metadata::PartitionChangeRecord;
use std::collections::BTreeSet;

/// An AlterPartition request from one leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterPartitions {
    /// The broker that sent the request.
    pub leader: BrokerId,
    /// Its broker epoch.
    pub epoch: BrokerEpoch,
    /// The partitions, in request order.
    pub partitions: Vec<AlterPartition>,
}

/// The requested change to one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterPartition {
    /// The partition.
    pub key: PartitionKey,
    /// The leader epoch as the sender knows it.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch as the sender knows it.
    pub partition_epoch: PartitionEpoch,
    /// The new ISR, including the leader. Requests below version 3 carry no broker epochs.
    pub isr: Vec<(BrokerId, Option<BrokerEpoch>)>,
    /// The new leader recovery state.
    pub recovery: LeaderRecovery,
}

/// The state of a partition after the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlteredPartition {
    /// The leader.
    pub leader: BrokerId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The ISR.
    pub isr: Vec<BrokerId>,
    /// The leader recovery state.
    pub recovery: LeaderRecovery,
    /// The partition epoch.
    pub partition_epoch: PartitionEpoch,
}

/// The result for one partition.
pub type AlterOutcome = (PartitionKey, Result<AlteredPartition, ApiError>);

/// Handles a request partition by partition. A stale broker epoch fails the whole request.
pub(crate) fn alter_partitions(
    image: &ClusterImage,
    sessions: &Sessions,
    request: &AlterPartitions,
    settings: &Settings,
) -> Result<Decision<Vec<AlterOutcome>>, ApiError> {
    registration::check_epoch(image, request.leader, request.epoch)?;
    let mut rules = ElectionRulesCache::new(image, settings);
    let mut records = Vec::new();
    let mut altered = BTreeSet::new();
    let mut outcomes = Vec::with_capacity(request.partitions.len());
    for requested in &request.partitions {
        let key = requested.key;
        let checked = match altered.insert(key) {
            true => check(image, sessions, request.leader, requested),
            false => reject(
                Reason::InvalidUpdateVersion,
                format!("Partition {key} appears more than once in the request."),
            ),
        };
        if checked.as_ref().is_err_and(|rejection| rejection.reason == Reason::IneligibleReplica) {
            records.push(bump_partition_epoch(key).into());
        }
        let outcome = checked.and_then(|partition| {
            let rules = rules.for_topic(image.topic(key.topic).expect("the partition was validated"));
            let Some(record) = alter(image, request.leader, requested, partition, rules) else {
                return Ok(altered_state(request.leader, partition));
            };
            let after = partition.changed(key, &record).expect("generated records can be replayed");
            records.push(record.into());
            if after.leader == Some(request.leader) {
                return Ok(altered_state(request.leader, &after));
            }
            assert!(partition.is_moving(), "only a completed reassignment replaces the leader");
            reject(Reason::NewLeaderElected, format!("The reassignment of {key} is complete."))
        });
        outcomes.push((key, outcome));
    }
    Ok(Decision::prefixes(records, outcomes))
}

/// The record for the requested change, or `None` if nothing changes.
fn alter(
    image: &ClusterImage,
    leader: BrokerId,
    requested: &AlterPartition,
    partition: &Partition,
    rules: ElectionRules,
) -> Option<PartitionChangeRecord> {
    let mut target = Target::of_partition(partition, Election::Online);
    target.recovery = requested.recovery;
    target.isr = requested.isr.iter().map(|(id, _)| *id).collect();
    if target.isr != partition.isr {
        // The leader refers to each member's current replica, so update the directories that a broker no
        // longer has.
        let member = |id| image.broker(id).filter(|_| target.isr.contains(&id)).map(AsRef::as_ref);
        if let Some(present) = directories::current_directories(partition, member) {
            target.assignment.directories = present;
        }
    }
    let available = may_lead(image, &target.assignment);
    let may_lead = |id| id == leader || available(id);
    partition_change::change(requested.key, partition, target, rules, &may_lead)
}

fn altered_state(leader: BrokerId, partition: &Partition) -> AlteredPartition {
    AlteredPartition {
        leader,
        leader_epoch: partition.leader_epoch,
        isr: partition.isr.clone(),
        recovery: partition.recovery,
        partition_epoch: partition.partition_epoch,
    }
}

/// Bumps the partition epoch after INELIGIBLE_REPLICA. The leader now continues without that replica, but an
/// earlier copy of its request may still be in flight. That copy must not add the replica once it is eligible
/// again.
fn bump_partition_epoch(key: PartitionKey) -> PartitionChangeRecord {
    PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        ..PartitionChangeRecord::default()
    }
}

/// Validates the requested change and returns the partition's current state.
fn check<'a>(
    image: &'a ClusterImage,
    sessions: &Sessions,
    leader: BrokerId,
    requested: &AlterPartition,
) -> Result<&'a Partition, ApiError> {
    let key = requested.key;
    let Some(topic) = image.topic(key.topic) else {
        return reject(Reason::UnknownTopicId, format!("There is no topic {}.", key.topic));
    };
    let Some(partition) = topic.partition(key.index) else {
        return reject(Reason::UnknownTopicOrPartition, format!("There is no partition {key}."));
    };
    let (known, epoch) = (partition.leader_epoch, requested.leader_epoch);
    let (version, expected) = (partition.partition_epoch, requested.partition_epoch);
    if epoch > known || expected > version {
        // The broker has newer metadata than this node, so it came from a newer controller.
        let message = format!(
            "This controller has partition {key} at the older leader epoch {known}, partition epoch \
             {version}."
        );
        return reject(Reason::NotController, message);
    }
    if epoch < known {
        return reject(
            Reason::FencedLeaderEpoch,
            format!("The leader epoch of {key} is {known}, not {epoch}."),
        );
    }
    if partition.leader != Some(leader) {
        return reject(Reason::InvalidRequest, format!("Broker {leader} does not lead {key}."));
    }
    if expected < version {
        let message = format!("The partition epoch of {key} is {version}, not {expected}.");
        return reject(Reason::InvalidUpdateVersion, message);
    }
    let isr: Vec<BrokerId> = requested.isr.iter().map(|(id, _)| *id).collect();
    let distinct: BTreeSet<_> = isr.iter().collect();
    if distinct.len() < isr.len() || !isr.iter().all(|id| partition.is_replica(*id)) || !isr.contains(&leader)
    {
        let message = format!("Invalid ISR for {key}: {isr:?}; the replicas are {:?}.", partition.replicas);
        return reject(Reason::InvalidRequest, message);
    }
    let recovers = requested.recovery == LeaderRecovery::Recovering;
    if recovers && (isr.len() > 1 || partition.recovery == LeaderRecovery::Recovered) {
        let message = format!(
            "The leader of {key} cannot be RECOVERING after it has recovered or with other ISR members."
        );
        return reject(Reason::InvalidRequest, message);
    }
    for (id, epoch) in &requested.isr {
        let is_offline = !partition.isr.contains(id) && sessions.is_reported_offline(*id, partition);
        let offline = || is_offline.then(|| "its log directory is offline".to_owned());
        ineligible(image, *id, *epoch).or_else(offline).map_or(Ok(()), |why| {
            reject(
                Reason::IneligibleReplica,
                format!("Broker {id} is ineligible for the ISR of {key}: {why}."),
            )
        })?;
    }
    Ok(partition)
}

/// The reason a broker cannot be in an ISR, if there is one.
fn ineligible(image: &ClusterImage, id: BrokerId, epoch: Option<BrokerEpoch>) -> Option<String> {
    let Some(broker) = image.broker(id) else { return Some("it is not registered".to_owned()) };
    if broker.in_controlled_shutdown {
        return Some("it is shutting down".to_owned());
    }
    if broker.fenced {
        return Some("it is fenced".to_owned());
    }
    let other = epoch.filter(|epoch| *epoch != broker.epoch)?;
    Some(format!("its epoch is {}, not {other}", broker.epoch))
}

fn reject<T>(reason: Reason, message: String) -> Result<T, ApiError> {
    Err(ApiError::new(reason, message))
}

#[cfg(test)]
#[path = "alter_partition_test.rs"]
mod tests;
