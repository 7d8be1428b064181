//! The partitions for which a share group has state at the share coordinator.
//!
//! ```text
//! (none) ──▶ initializing ──▶ initialized ──▶ deleting ──▶ (none)
//!                 ▲                              │
//!                 └──── a member subscribes ─────┘
//! ```
//!
//! An initialization in a later epoch erases the state. So only the report of a topic's latest attempt
//! counts: no such request can then be on its way while members consume.

use super::{Assignment, StateWork};
use crate::{ClusterView, TopicMetadata};
use model::time::Duration;
use model::{Instant, PartitionIndex, PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};

/// Time after which an attempt without a report is repeated. Callers give up sooner.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum bytes of a topic in the record, besides its name and partitions.
const TOPIC_BYTES: usize = 48;
/// Estimated bytes of a partition's entry at its share coordinator, without the group ID.
const ENTRY_BYTES: usize = 256;

/// The contents of the ShareGroupStatePartitionMetadata record, and the attempts in progress.
#[derive(Clone, Debug, Default)]
pub(super) struct StatePartitions {
    pub(super) topics: BTreeMap<TopicId, TopicState>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct TopicState {
    pub(super) name: String,
    pub(super) initializing: BTreeSet<i32>,
    pub(super) initialized: BTreeSet<i32>,
    /// Invariant: a topic that is being deleted has no partitions.
    pub(super) is_deleting: bool,
    /// The group epoch and the deadline of the attempt in progress. Not stored.
    pub(super) attempt: Option<(i32, Instant)>,
}

impl TopicState {
    fn partition_count(&self) -> usize {
        self.initializing.len() + self.initialized.len()
    }
}

impl StatePartitions {
    pub(super) fn initialized(&self) -> Assignment {
        let topics = self.topics.iter().filter(|(_, topic)| !topic.initialized.is_empty());
        topics.map(|(id, topic)| (*id, topic.initialized.clone())).collect()
    }

    /// Whether a partition of `topic` has no state yet.
    pub(super) fn lacks(&self, topic: &TopicMetadata) -> bool {
        self.topics.get(&topic.id).is_none_or(|known| known.initialized.len() < topic.partitions as usize)
    }

    /// The maximum length of the record.
    pub(super) fn bytes(&self) -> usize {
        self.topics.values().map(|topic| topic_bytes(&topic.name, topic.partition_count())).sum()
    }

    /// By how much the record grows with all partitions of `topic`.
    pub(super) fn growth(&self, topic: &TopicMetadata) -> usize {
        let known = self.topics.get(&topic.id).map_or(0, |it| topic_bytes(&it.name, it.partition_count()));
        topic_bytes(&topic.name, topic.partitions as usize).saturating_sub(known)
    }

    /// Estimated bytes in memory. They include the entries at the share coordinators, which have no limit of
    /// their own.
    pub(super) fn memory(&self, group: &str) -> usize {
        let partitions: usize = self.topics.values().map(TopicState::partition_count).sum();
        2 * self.bytes() + partitions * (ENTRY_BYTES + group.len())
    }

    /// By how much [`StatePartitions::memory`] grows with all partitions of `topic`.
    pub(super) fn memory_growth(&self, topic: &TopicMetadata, group: &str) -> usize {
        let known = self.topics.get(&topic.id).map_or(0, TopicState::partition_count);
        2 * self.growth(topic)
            + (topic.partitions as usize).saturating_sub(known) * (ENTRY_BYTES + group.len())
    }

    /// Removes the topics that no longer exist. Returns whether there were any.
    pub(super) fn remove_deleted_topics(&mut self, cluster: &dyn ClusterView) -> bool {
        let before = self.topics.len();
        self.topics.retain(|id, _| cluster.topic_by_id(*id).is_some());
        self.topics.len() < before
    }

    /// Whether an attempt for `topic` may still be in progress.
    pub(super) fn is_busy(&self, topic: TopicId, now: Instant) -> bool {
        self.topics.get(&topic).and_then(|topic| topic.attempt).is_some_and(|(_, deadline)| now < deadline)
    }

    /// Whether a deletion of the state of `topic` may still be in progress. It would erase new state.
    pub(super) fn is_being_deleted(&self, topic: TopicId, now: Instant) -> bool {
        self.is_busy(topic, now) && self.topics[&topic].is_deleting
    }

    /// Allows for the deletions that the previous group coordinator may still be performing.
    pub(super) fn resume(&mut self, now: Instant) {
        for topic in self.topics.values_mut().filter(|topic| topic.is_deleting) {
            topic.attempt = Some((-1, now + ATTEMPT_TIMEOUT));
        }
    }

    /// Begins an attempt to initialize some partitions, which it adds to `work`. Returns whether the record
    /// has changed.
    pub(super) fn initialize(
        &mut self,
        topic: &TopicMetadata,
        indexes: Vec<i32>,
        work: &mut StateWork,
        now: Instant,
    ) -> bool {
        let state = self.topics.entry(topic.id).or_default();
        (state.name, state.is_deleting) = (topic.name.to_string(), false);
        state.attempt = Some((work.epoch, now + ATTEMPT_TIMEOUT));
        let before = state.initializing.len();
        state.initializing.extend(indexes.iter().filter(|index| !state.initialized.contains(index)));
        work.partitions.extend(indexes.into_iter().map(|index| key(topic.id, index)));
        state.initializing.len() > before
    }

    /// Begins an attempt to delete the state of a topic, if it has any, and adds its partitions to `work`.
    pub(super) fn delete(&mut self, topic: &TopicMetadata, work: &mut StateWork, now: Instant) {
        let Some(state) = self.topics.get_mut(&topic.id) else { return };
        let (name, attempt) = (std::mem::take(&mut state.name), Some((work.epoch, now + ATTEMPT_TIMEOUT)));
        *state = TopicState { name, is_deleting: true, attempt, ..TopicState::default() };
        work.partitions.extend((0..topic.partitions).map(|index| key(topic.id, index)));
    }

    /// Applies the report of an attempt. Returns whether it was the latest attempt of all its topics, and
    /// whether the record has changed.
    pub(super) fn finish(&mut self, work: &StateWork, failed: &BTreeSet<PartitionKey>) -> (bool, bool) {
        let (mut is_latest, mut has_changed) = (true, false);
        for partitions in work.partitions.chunk_by(|a, b| a.topic == b.topic) {
            let id = partitions[0].topic;
            let is_current = |it: &&mut TopicState| {
                it.is_deleting == work.deletes && it.attempt.is_some_and(|(epoch, _)| epoch == work.epoch)
            };
            let Some(state) = self.topics.get_mut(&id).filter(is_current) else {
                is_latest = false;
                continue;
            };
            if !work.deletes {
                state.attempt = None;
                for key in partitions.iter().filter(|key| !failed.contains(key)) {
                    state.initializing.remove(&key.index.0);
                    has_changed |= state.initialized.insert(key.index.0);
                }
            } else if !partitions.iter().any(|key| failed.contains(key)) {
                // After a failure the attempt keeps its deadline, because its request may still arrive.
                self.topics.remove(&id);
                has_changed = true;
            }
        }
        (is_latest, has_changed)
    }
}

fn topic_bytes(name: &str, partitions: usize) -> usize {
    2 * (TOPIC_BYTES + name.len()) + 4 * partitions
}

fn key(topic: TopicId, index: i32) -> PartitionKey {
    PartitionKey { topic, index: PartitionIndex(index) }
}
