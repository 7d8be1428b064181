//! What all checkers know about a run: its topics and their records, its leaders and its faults.

use super::records::Records;
use super::support::conditions::Conditions;
use super::support::epoch_starts::EpochStarts;
use super::support::leaders::{Leaders, Leadership};
use super::support::placement::Placement;
use super::tiers::copies::Copies;
use super::transactions::tracker::Tracker;
use crate::time::{Duration, MILLISECOND};
use model::{BrokerId, Instant, Offset, PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};

/// A topic name and partition index.
pub type TopicPartition = (String, i32);

/// State that the checkers share.
#[derive(Debug, Default)]
pub struct Context {
    /// Time of the current observation, in nanoseconds.
    pub now: u64,
    /// Whether each topic is durable, by name.
    pub(super) durable: BTreeMap<String, bool>,
    /// The topics that were created with several replicas.
    pub(super) replicated: BTreeSet<String>,
    /// The topics with reassignments.
    pub(super) moved: BTreeSet<String>,
    /// Topic names by ID.
    pub(super) names: BTreeMap<TopicId, String>,
    pub(super) records: Records,
    /// The nodes whose files a fault has changed.
    pub(super) damaged: BTreeSet<BrokerId>,
    pub(super) conditions: Conditions,
    pub(super) leaders: Leaders,
    pub(super) placement: Placement,
    pub(super) epoch_starts: EpochStarts,
    pub(super) transactions: Tracker,
    /// The bucket before the current observation.
    pub(super) bucket: Copies,
    pub(super) security: super::security::tracker::Tracker,
}

impl Context {
    /// Time of the current observation.
    pub(crate) fn now(&self) -> Instant {
        Instant(self.now)
    }

    /// The most that a broker's timer has counted since `time`.
    pub(crate) fn timer_age(&self, time: Instant) -> Duration {
        self.now() + MILLISECOND - time + self.conditions.faults.timer_error(time, self.now())
    }

    /// The most time that has passed since `time` by the brokers' wall clocks.
    pub(crate) fn wall_clock_age(&self, time: Instant) -> Duration {
        self.now() + MILLISECOND - time + self.conditions.faults.wall_clock_error(time, self.now())
    }

    /// Whether a topic is durable. Topics that the history did not create are assumed to be.
    pub fn durable(&self, topic: &str) -> bool {
        self.durable.get(topic).copied().unwrap_or(true)
    }

    /// Whether a partition's topic is durable; `None` until the topic's name is known.
    pub fn durable_by_id(&self, key: PartitionKey) -> Option<bool> {
        self.topic(key).map(|name| self.durable(name))
    }

    /// The name of a partition's topic, once it is known.
    pub fn topic(&self, key: PartitionKey) -> Option<&str> {
        self.names.get(&key.topic).map(String::as_str)
    }

    /// A partition's name, for messages.
    pub fn name(&self, key: PartitionKey) -> String {
        match self.names.get(&key.topic) {
            Some(name) => format!("{name}-{}", key.index),
            None => key.to_string(),
        }
    }

    /// Whether a partition's topic may be tiered. If so, `Recovered` has the local start offset.
    pub(super) fn is_tiered(&self, key: PartitionKey) -> bool {
        self.topic(key).is_some_and(|topic| self.conditions.tiered_topics.contains(topic))
    }

    /// Whether a topic has several replicas, at least during a reassignment.
    pub fn replicated(&self, topic: &str) -> bool {
        self.replicated.contains(topic) || self.moved(topic)
    }

    /// Whether a topic has had a reassignment.
    pub fn moved(&self, topic: &str) -> bool {
        self.moved.contains(topic)
    }

    /// The leaders of partition `index`, or of all partitions, of the topics that have had this name.
    pub(super) fn leaderships(&self, topic: &str, index: Option<i32>) -> impl Iterator<Item = &Leadership> {
        let ids = self.names.iter().filter(move |(_, name)| *name == topic);
        ids.flat_map(move |(id, _)| self.leaders.of(*id, index))
    }

    /// Whether partition `index`, or any partition, has changed or lacked its leader since `time`.
    pub(super) fn leader_changed(&self, topic: &str, index: Option<i32>, time: Instant) -> bool {
        self.leaderships(topic, index).any(|it| it.stable_leader(time).is_none())
    }

    /// Whether a replaced leader of one of a topic's partitions may have responded since `time`.
    pub(super) fn had_replaced_leader(&self, topic: &str, time: Instant) -> bool {
        self.leaderships(topic, None).any(|it| it.had_replaced_leader(time))
    }

    /// The highest log start offset that the partition may have by now.
    pub fn may_begin_at(&self, tp: &TopicPartition) -> Offset {
        self.records.deleted_below(tp)
    }
}
