//! Starts, follows and cancels partition reassignments, and elects leaders.

use super::routing::{KEYS_PER_REQUEST, by_topic};
use super::{Admin, AdminError, Assignment, PerPartition, TopicPartition, check};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::describe_log_dirs::DescribableLogDirTopic;
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use std::collections::{BTreeMap, BTreeSet};

/// A reassignment in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reassignment {
    /// The partition.
    pub partition: TopicPartition,
    /// The current replicas, including those that are being added or removed.
    pub replicas: Vec<i32>,
    /// The replicas that are being added.
    pub adding: Vec<i32>,
    /// The replicas that the controller removes at the end.
    pub removing: Vec<i32>,
}

impl Reassignment {
    /// The replicas before the reassignment.
    pub fn original(&self) -> Vec<i32> {
        self.replicas.iter().copied().filter(|id| !self.adding.contains(id)).collect()
    }

    /// The replicas after the reassignment.
    pub fn target(&self) -> Vec<i32> {
        self.replicas.iter().copied().filter(|id| !self.removing.contains(id)).collect()
    }
}

/// How much the new replicas of a partition have copied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyProgress {
    /// The size of the new replicas. It is at most `total_bytes`.
    pub copied_bytes: u64,
    /// The size of the largest original replica, times the number of new replicas.
    pub total_bytes: u64,
}

/// The type of a leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Election {
    /// Elects the first replica if it is in the ISR.
    Preferred,
    /// Elects any live replica of a partition that has no leader. This can lose committed records.
    Unclean,
}

impl Admin {
    /// The reassignments in progress, sorted by partition.
    pub fn reassignments(&mut self) -> BoxFuture<'_, Result<Vec<Reassignment>, AdminError>> {
        Box::pin(async move {
            let request = ListPartitionReassignmentsRequest { timeout_ms: self.timeout_ms(), topics: None };
            let (response, _) = self.call_controller(&request, |response| response.error_code).await?;
            check(response.error_code, response.error_message)?;
            let mut reassignments = Vec::new();
            for topic in response.topics {
                reassignments.extend(topic.partitions.into_iter().map(|at| Reassignment {
                    partition: TopicPartition::new(&topic.name, at.partition_index),
                    replicas: at.replicas,
                    adding: at.adding_replicas,
                    removing: at.removing_replicas,
                }));
            }
            reassignments.sort_unstable_by(|a, b| a.partition.cmp(&b.partition));
            Ok(reassignments)
        })
    }

    /// The progress of each reassignment, in the same order. A broker that does not respond counts as empty.
    pub fn reassignment_progress<'a>(
        &'a mut self,
        reassignments: &'a [Reassignment],
    ) -> BoxFuture<'a, Result<Vec<CopyProgress>, AdminError>> {
        Box::pin(async move {
            if reassignments.is_empty() {
                return Ok(Vec::new());
            }
            let partitions: BTreeSet<&TopicPartition> =
                reassignments.iter().map(|at| &at.partition).collect_by_insert();
            let topics = by_topic(
                partitions,
                |at| at.partition,
                |topic, partitions| DescribableLogDirTopic { topic, partitions },
            );
            let log_dirs = self.log_dirs_of(Some(topics)).await?;
            let mut sizes = BTreeMap::new();
            for (broker, directories) in &log_dirs {
                for log in directories.iter().flatten().flat_map(|directory| &directory.replicas) {
                    sizes.insert((&log.partition, *broker), log.bytes);
                }
            }
            let progress = reassignments.iter().map(|at| {
                let size = |broker: &i32| sizes.get(&(&at.partition, *broker)).copied().unwrap_or(0);
                let full = at.original().iter().map(size).max().unwrap_or(0);
                CopyProgress {
                    copied_bytes: at.adding.iter().map(|broker| size(broker).min(full)).sum(),
                    total_bytes: full * at.adding.len() as u64,
                }
            });
            Ok(progress.collect())
        })
    }

    /// Starts to move partitions to the given replicas. It replaces their reassignments in progress.
    pub fn reassign<'a>(
        &'a mut self,
        plan: &'a Assignment,
    ) -> BoxFuture<'a, Result<PerPartition<()>, AdminError>> {
        Box::pin(async move {
            let partitions: Vec<TopicPartition> = plan.keys().cloned().collect();
            self.alter_reassignments(&partitions, plan).await
        })
    }

    /// Returns partitions to the replicas that they had before their reassignments. The result omits those
    /// whose reassignments have ended since the caller listed them.
    pub fn cancel_reassignments<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<PerPartition<()>, AdminError>> {
        Box::pin(async move {
            let has_ended = |error: &AdminError| {
                error.code() == Some(ErrorCode::NoReassignmentInProgress) || error.is_unknown_topic()
            };
            let mut results = self.alter_reassignments(&sorted(partitions), &Assignment::new()).await?;
            results.retain(|_, result| !result.as_ref().is_err_and(has_ended));
            Ok(results)
        })
    }

    /// Cancels the reassignment of each partition that is not in `plan`, and starts the others.
    async fn alter_reassignments(
        &mut self,
        partitions: &[TopicPartition],
        plan: &Assignment,
    ) -> Result<PerPartition<()>, AdminError> {
        let mut results = PerPartition::new();
        for batch in partitions.chunks(KEYS_PER_REQUEST) {
            let topics = by_topic(
                batch,
                |at| ReassignablePartition { partition_index: at.partition, replicas: plan.get(at).cloned() },
                |name, partitions| ReassignableTopic { name, partitions },
            );
            let timeout_ms = self.timeout_ms();
            let request = AlterPartitionReassignmentsRequest { timeout_ms, topics, ..Default::default() };
            let (response, was_repeated) =
                self.call_controller(&request, |response| response.error_code).await?;
            check(response.error_code, response.error_message)?;
            results.extend(batch.iter().map(|at| (at.clone(), Err(AdminError::omitted()))));
            for topic in response.responses {
                for at in topic.partitions {
                    let result = match ErrorCode::from_code(at.error_code) {
                        ErrorCode::NoReassignmentInProgress if was_repeated => Ok(()),
                        _ => check(at.error_code, at.error_message),
                    };
                    results.insert(TopicPartition::new(&topic.name, at.partition_index), result);
                }
            }
        }
        Ok(results)
    }

    /// Elects the leaders of some partitions, or of all. The result is `false` for a partition that needed no
    /// election. For all partitions, the controller leaves those out.
    pub async fn elect_leaders(
        &mut self,
        election: Election,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<PerPartition<bool>, AdminError> {
        let topic_partitions = partitions.map(|partitions| {
            by_topic(
                &sorted(partitions),
                |at| at.partition,
                |topic, partitions| TopicPartitions { topic, partitions },
            )
        });
        let election_type = i8::from(election == Election::Unclean);
        let request = ElectLeadersRequest { election_type, topic_partitions, timeout_ms: self.timeout_ms() };
        let (response, _) = self.call_controller(&request, |response| response.error_code).await?;
        check(response.error_code, None)?;
        let mut results = PerPartition::new();
        for topic in response.replica_election_results {
            for at in topic.partition_result {
                let result = match ErrorCode::from_code(at.error_code) {
                    ErrorCode::ElectionNotNeeded => Ok(false),
                    _ => check(at.error_code, at.error_message).map(|()| true),
                };
                results.insert(TopicPartition::new(&topic.topic, at.partition_id), result);
            }
        }
        Ok(results)
    }
}

fn sorted(partitions: &[TopicPartition]) -> Vec<TopicPartition> {
    partitions.iter().cloned().collect_by_insert::<BTreeSet<_>>().into_iter().collect()
}

#[cfg(test)]
#[path = "reassignments_test.rs"]
mod tests;
