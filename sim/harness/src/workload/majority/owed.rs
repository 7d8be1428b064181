//! Decides from the metadata whether a partition must be available during an outage.
//!
//! The controller may elect only a replica that has all committed records: a member of the ISR or an eligible
//! leader replica. A partition whose candidates are all faulty is rightly unavailable.

use super::{Demands, Scope, Topics};
use protocol::messages::describe_topic_partitions::DescribeTopicPartitionsResponsePartition as Partition;

/// What a partition owes.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Owed {
    /// It may be unavailable.
    Nothing,
    /// It must get another leader, or its ISR must grow. The text says which.
    Change(String),
    /// This leader must accept writes if the ISR is large enough.
    Writes(i32),
}

impl Topics {
    pub(super) fn partition(&self, topic: &str, index: i32) -> Option<&Partition> {
        let topic = self.all.iter().find(|found| found.name.as_deref() == Some(topic))?;
        topic.partitions.iter().find(|partition| partition.partition_index == index)
    }

    /// Whether a broker with a failed disk may keep all of its leaderships. It does so if a replicated
    /// partition depends on it alone, because it can resign only by being fenced.
    fn is_needed(&self, broker: i32) -> bool {
        let needs = |partition: &Partition| {
            let waits = partition.leader_id < 0
                && candidates(partition)
                    .chain(partition.last_known_elr.iter().flatten())
                    .any(|id| *id == broker);
            partition.replica_nodes.len() > 1 && (partition.isr_nodes == [broker] || waits)
        };
        !self.complete || self.all.iter().flat_map(|topic| &topic.partitions).any(needs)
    }
}

fn candidates(partition: &Partition) -> impl Iterator<Item = &i32> {
    partition.isr_nodes.iter().chain(partition.eligible_leader_replicas.iter().flatten())
}

/// What `partition` owes. `wiped` are the brokers whose replicas may be empty whatever the metadata says.
pub(super) fn owed(partition: &Partition, topics: &Topics, demands: &Demands, wiped: &[i32]) -> Owed {
    let (leader, healthy) = (partition.leader_id, &demands.healthy);
    if healthy.contains(&leader) {
        let lags = |id: &&i32| healthy.contains(id) && !partition.isr_nodes.contains(id);
        return match partition.replica_nodes.iter().find(lags) {
            Some(id) => Owed::Change(format!("lacks the healthy broker {id} in its ISR")),
            None => Owed::Writes(leader),
        };
    }
    let has_failed_disk = leader >= 0 && demands.scope == Scope::DiskFailure;
    // A killed broker is no longer eligible. As on Kafka, the last leader waits for those that still are.
    let is_due = demands.only_kills && candidates(partition).next().is_none();
    let last_leader = partition.last_known_elr.iter().flatten().filter(|_| is_due);
    match candidates(partition).chain(last_leader).find(|id| healthy.contains(id) && !wiped.contains(id)) {
        None => Owed::Nothing,
        Some(id) if !has_failed_disk => {
            Owed::Change(format!("has no healthy leader, although broker {id} is eligible"))
        }
        Some(id) if !partition.isr_nodes.contains(id) || topics.is_needed(leader) => Owed::Nothing,
        // The leader either can write, as to the page cache, or must resign.
        Some(_) => Owed::Writes(leader),
    }
}

/// Number of healthy brokers in the ISR.
pub(super) fn healthy_in_sync(partition: &Partition, demands: &Demands) -> usize {
    partition.isr_nodes.iter().filter(|id| demands.healthy.contains(id)).count()
}

#[cfg(test)]
#[path = "owed_test.rs"]
mod tests;
