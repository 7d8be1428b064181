//! Tells the replicas that a reassignment is adding from a partition's own (KIP-352).
//!
//! A Metadata response lists both alike. A replica that is being added does not count towards the replication
//! factor, and its absence from the ISR does not make the partition under-replicated.

use super::{Admin, AdminError, PartitionDescription, Reassignment, TopicDescription, TopicPartition};
use model::CollectByInsert;
use model::time::Duration;
use std::collections::BTreeMap;

/// The timeout for ListPartitionReassignments. Kafka does not respond while it has no active controller.
const LIST_TIMEOUT: Duration = Duration::from_secs(3);

/// The reassignments in progress, by partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Moves(BTreeMap<TopicPartition, Reassignment>);

impl Moves {
    /// Of two reassignments of one partition, the later one counts.
    pub fn new(reassignments: impl IntoIterator<Item = Reassignment>) -> Moves {
        Moves(reassignments.into_iter().map(|at| (at.partition.clone(), at)).collect_by_insert())
    }

    /// The reassignment of a partition that has `replicas`. One with other replicas has ended or has been
    /// replaced between the two responses.
    pub fn of(&self, topic: &str, partition: i32, replicas: &[i32]) -> Option<&Reassignment> {
        if self.0.is_empty() {
            return None;
        }
        self.0.get(&TopicPartition::new(topic, partition)).filter(|at| at.replicas == replicas)
    }

    /// Those of a partition's `replicas` that are being added.
    pub fn adding(&self, topic: &str, partition: i32, replicas: &[i32]) -> &[i32] {
        self.of(topic, partition, replicas).map_or(&[], |at| &at.adding)
    }

    /// Removes the replicas that are being added from `topics`. Returns the number of moving partitions.
    pub fn exclude_adding(&self, topics: &mut [TopicDescription]) -> usize {
        let mut moving = 0;
        for topic in topics {
            for at in &mut topic.partitions {
                if let Some(reassignment) = self.of(&topic.name, at.index, &at.replicas) {
                    at.replicas = reassignment.original();
                    moving += 1;
                }
            }
        }
        moving
    }
}

impl Admin {
    /// The reassignments in progress, from a separate connection with a short timeout.
    pub fn moves(&self) -> impl Future<Output = Result<Moves, AdminError>> + use<> {
        let connecting = self.connect_again();
        async move {
            let mut admin = connecting.await?;
            admin.config.request_timeout = LIST_TIMEOUT;
            Ok(Moves::new(admin.reassignments().await?))
        }
    }

    /// Describes all topics, and the reassignments among them. There are none if the cluster does not list
    /// them, for example for a client without Describe on the cluster.
    pub async fn topics_and_moves(&mut self) -> Result<(Vec<TopicDescription>, Moves), AdminError> {
        let topics = self.topics().await?;
        if !may_be_moving(&topics) {
            return Ok((topics, Moves::default()));
        }
        // With a list from before the metadata and one from after it, a reassignment may start or complete at
        // any time.
        let Ok(mut moves) = self.moves().await else { return Ok((topics, Moves::default())) };
        let topics = self.topics().await?;
        moves.0.extend(self.moves().await.unwrap_or_default().0);
        Ok((topics, moves))
    }
}

/// Whether a partition of `topics` may be moving. A reassignment completes once all replicas are in sync.
pub fn may_be_moving(topics: &[TopicDescription]) -> bool {
    topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .any(PartitionDescription::is_offline_or_under_replicated)
}

#[cfg(test)]
#[path = "moves_test.rs"]
mod tests;
