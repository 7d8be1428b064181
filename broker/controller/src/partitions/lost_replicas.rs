//! AssignReplicasToDirs (key 73): a broker says that replicas of its own are lost, since something in their logs is damaged.
//!
//! ```text
//!   somebody else has everything committed, and can lead ─► the replica is in no ISR and no ELR, and its directory is LOST:
//!                                                           it leads nothing until it is in sync again
//!   nobody else                                          ─► refused: what is damaged is all that there is
//! ```
//!
//! The leader's epoch ends in any case, also where the leader stays. What the replica has said of its log is said in epochs that are over:
//! a leader that took it in for that, with its next question or with one that is on its way, would count on records that are gone.
//! Where the replica is by then, `directories` sees to: when it joins the ISR.
//!
//! Only Apache Kafka's brokers have several directories to tell of. Whatever else they say of them is refused.

use super::election::{TopicRules, may_lead};
use super::partition_change;
use super::partition_change::{Election, Target};
use crate::brokers::registration;
use crate::decision::{Decision, Reason, Refusal};
use crate::image::ClusterImage;
use crate::image::replay::LEADER_UNCHANGED;
use crate::settings::Settings;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey};
use records::metadata::PartitionChangeRecord;
use std::collections::BTreeSet;

/// What one broker says of replicas that it has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoseReplicas {
    /// The broker.
    pub broker: BrokerId,
    /// The epoch of its registration.
    pub epoch: BrokerEpoch,
    /// The partitions.
    pub partitions: BTreeSet<PartitionKey>,
}

/// What became of one of them: its broker counts as a copy no more, or goes on as before.
pub type LossOutcome = (PartitionKey, Result<(), Refusal>);

/// Decides a request, partition by partition. A broker of the past is refused as a whole.
pub(crate) fn lose_replicas(
    image: &ClusterImage,
    request: &LoseReplicas,
    settings: &Settings,
) -> Result<Decision<Vec<LossOutcome>>, Refusal> {
    registration::check_epoch(image, request.broker, request.epoch)?;
    let mut rules = TopicRules::new(image, settings);
    let (mut records, mut outcomes) = (Vec::new(), Vec::with_capacity(request.partitions.len()));
    for key in &request.partitions {
        let lost = lose(image, request.broker, *key, &mut rules);
        outcomes.push((*key, lost.map(|record| records.push(record.into()))));
    }
    Ok(Decision::prefixes(records, outcomes))
}

/// What makes a partition do without a replica.
fn lose(
    image: &ClusterImage,
    broker: BrokerId,
    key: PartitionKey,
    rules: &mut TopicRules<'_>,
) -> Result<PartitionChangeRecord, Refusal> {
    let refuse = |reason, message: String| Err(Refusal::new(reason, message));
    let Some(topic) = image.topic(key.topic) else {
        return refuse(Reason::UnknownTopicId, format!("There is no topic {}.", key.topic));
    };
    let Some(partition) = topic.partition(key.index) else {
        return refuse(Reason::UnknownTopicOrPartition, format!("There is no partition {key}."));
    };
    let Some(place) = partition.replicas.iter().position(|id| *id == broker) else {
        return refuse(Reason::InvalidRequest, format!("Broker {broker} has no replica of {key}."));
    };
    let mut target = Target::of(partition, Election::Online);
    target.isr.retain(|member| *member != broker);
    target.lost = Some(broker);
    target.assignment.directories[place] = DirectoryId::LOST;
    let available = may_lead(image, &target.assignment);
    let change = partition_change::change(key, partition, target, rules.of(topic), &available);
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
        let message = format!("Nobody but broker {broker} is known to have all of {key}, and can lead it.");
        return refuse(Reason::EligibleLeadersNotAvailable, message);
    }
    Ok(record)
}

#[cfg(test)]
#[path = "lost_replicas_test.rs"]
mod tests;
