//! What all checkers know about a run: its topics, their durability, and the restarts of its nodes.

use super::support::allowed_starts::AllowedStarts;
use super::support::conditions::Conditions;
use super::support::epoch_starts::EpochStarts;
use super::support::leaders::{Leaders, Leadership};
use super::support::page_cache_loss::Exposure;
use super::support::placement::Placement;
use super::support::unclean_elections::UncleanElections;
use super::tiers::copies::Copies;
use super::transactions::tracker::Tracker;
use crate::checkers::Operation;
use crate::history::Call;
use model::{BrokerId, Instant, Offset, PartitionKey, TopicId};
use runtime::Event;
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
    /// `min.insync.replicas` of each replicated topic.
    pub(super) replicated: BTreeMap<String, usize>,
    /// Topics with reassignments. The value is the base era for a single-replica topic, whose eras are
    /// counted as for a replicated topic from then on.
    pub(super) moved: BTreeMap<String, u32>,
    /// Partitions of which some broker has removed or repaired a replica.
    pub(super) left: BTreeSet<TopicPartition>,
    /// The offset at which each follower has last begun again with an empty log.
    started_over: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// For each partition: the highest of those offsets among the followers that then became its leader.
    skipped_by_leader: BTreeMap<TopicPartition, Offset>,
    /// Topic names by ID.
    pub(super) names: BTreeMap<TopicId, String>,
    /// Number of power losses so far, over all brokers.
    pub(super) power_losses: u32,
    pub(super) exposure: Exposure,
    pub(super) starts: AllowedStarts,
    /// Present if the scenario enables unclean leader elections.
    pub(super) unclean: Option<UncleanElections>,
    /// For each partition: the era of its topic that began with the partition's latest unclean loss.
    unclean_eras: BTreeMap<TopicPartition, u32>,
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

    /// Whether a topic has several replicas.
    pub fn replicated(&self, topic: &str) -> bool {
        self.replicated.contains_key(topic)
    }

    /// Whether a topic has had a reassignment. If so, a former leader may become a follower with an empty
    /// log.
    pub fn moved(&self, topic: &str) -> bool {
        self.moved.contains_key(topic)
    }

    /// Whether a broker has removed its replica of the partition. A recreated replica starts with a low high
    /// watermark.
    pub fn was_recreated(&self, tp: &TopicPartition) -> bool {
        self.left.contains(tp)
    }

    /// Marks a topic as reassigned. From now on it counts as replicated, even with one replica.
    pub(super) fn mark_reassigned(&mut self, topic: &str) {
        if !self.moved(topic) {
            let era = if self.replicated(topic) { 0 } else { self.power_losses + 1 };
            self.moved.insert(topic.to_string(), era);
            self.replicated.entry(topic.to_string()).or_insert(1);
        }
    }

    /// Whether the result of `operation`, which completes now, is a guarantee. It is if the topic's era has
    /// not changed, except for a produce without `acks=all` to a replicated topic, where a new leader may
    /// lack the records.
    pub fn binding(&self, operation: &Operation, topic: &str) -> bool {
        let leader_alone = matches!(operation.call, Call::Produce { acks, .. } if acks != -1);
        operation.era == self.era(topic) && !(leader_alone && self.replicated(topic))
    }

    /// A topic's era: a counter that increases whenever acknowledged records may legitimately have been lost.
    /// Power losses do not affect a durable topic. For a page-cache topic with one replica, every power loss
    /// starts a new era. With several replicas, a power loss or disk failure does so only if too many in-sync
    /// copies are lost. Where unclean elections are enabled, they start a new era for any topic.
    pub fn era(&self, topic: &str) -> u32 {
        let unclean = self.unclean.iter().flat_map(UncleanElections::losses);
        let of_topic = unclean.filter(|(id, _)| self.names.get(id).is_some_and(|name| name == topic));
        self.page_cache_era(topic) + of_topic.map(|(_, losses)| losses).sum::<u32>()
    }

    /// Whether a partition may have lost records since its topic had the era `era`. In a durable topic, only
    /// an unclean election of that partition counts.
    pub(super) fn may_have_lost(&self, tp: &TopicPartition, era: u32) -> bool {
        match self.durable(&tp.0) {
            true => self.unclean_eras.get(tp).is_some_and(|latest| *latest > era),
            false => self.era(&tp.0) > era,
        }
    }

    /// Whether a partition has had an unclean election. Until its topic's name is known, one of any partition
    /// of the topic counts.
    pub(super) fn had_unclean_election(&self, key: PartitionKey) -> bool {
        match self.topic(key) {
            Some(topic) => self.unclean_eras.contains_key(&(topic.to_owned(), key.index.0)),
            None => self.unclean.as_ref().is_some_and(|unclean| unclean.losses().contains_key(&key.topic)),
        }
    }

    /// Whether a leader may not have known the producer of the batch at `offset`. Producer state is not
    /// replicated, so a follower never learns of a batch that the leader deleted before the fetch.
    pub(super) fn leader_skipped(&self, tp: &TopicPartition, offset: i64) -> bool {
        self.skipped_by_leader.get(tp).is_some_and(|start| offset < start.0)
    }

    pub(super) fn track_skipped_batches(&mut self, broker: BrokerId, event: &Event) {
        match *event {
            Event::Truncated { partition, end } if Some(end.0) <= self.may_begin(partition) => {
                self.started_over.insert((broker, partition), end.0);
            }
            Event::BecameLeader { partition, .. } => {
                if let Some(start) = self.started_over.remove(&(broker, partition))
                    && let Some(topic) = self.topic(partition)
                {
                    let tp = (topic.to_owned(), partition.index.0);
                    let highest = self.skipped_by_leader.entry(tp).or_default();
                    *highest = start.max(*highest);
                }
            }
            _ => {}
        }
    }

    pub(super) fn track_unclean_elections(&mut self, broker: BrokerId, event: &Event) {
        if let Some(key) = self.unclean.as_mut().and_then(|unclean| unclean.observe(broker, event))
            && let Some(topic) = self.topic(key)
        {
            let (tp, era) = ((topic.to_owned(), key.index.0), self.era(topic));
            self.unclean_eras.insert(tp, era);
        }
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

    /// Whether the scenario lets a topic lose committed records, by losing page caches or by an unclean
    /// election.
    pub fn may_lose_committed(&self, key: PartitionKey) -> bool {
        self.unclean.is_some() || self.durable_by_id(key) == Some(false)
    }

    fn page_cache_era(&self, topic: &str) -> u32 {
        match (self.durable(topic), self.replicated(topic)) {
            (true, _) => 0,
            (false, false) => self.power_losses,
            (false, true) => {
                let has_name = |id: &TopicId| self.names.get(id).is_some_and(|name| name == topic);
                let ids = self.exposure.with_losses().filter(has_name);
                let losses: u32 = ids.map(|id| self.exposure.losses(id)).sum();
                self.moved.get(topic).copied().unwrap_or(0) + losses
            }
        }
    }

    /// Records that a broker has lost, or may have lost, the page cache of one disk, or of all.
    pub(super) fn cache_lost(&mut self, broker: BrokerId, disk: Option<usize>) {
        let Context { names, durable, replicated, exposure, unclean, placement, .. } = self;
        let is_affected = |key| disk.is_none_or(|disk| placement.may_be_on(disk, broker, key));
        let min = |topic| names.get(&topic).and_then(|name| replicated.get(name)).copied();
        exposure.cache_lost(broker, is_affected, |topic| min(topic).unwrap_or(1));
        if let Some(unclean) = unclean {
            let is_durable = |topic| names.get(&topic).and_then(|name| durable.get(name)) != Some(&false);
            unclean.cache_lost(broker, |key| is_durable(key.topic) || !is_affected(key));
        }
    }

    /// The highest log start offset that the partition may have by now.
    pub fn may_begin_at(&self, tp: &TopicPartition) -> Offset {
        self.starts.may_begin(tp)
    }

    /// Like [`Context::may_begin_at`], by partition key; `None` until the topic's name is known.
    pub fn may_begin(&self, key: PartitionKey) -> Option<Offset> {
        self.topic(key).map(|topic| self.may_begin_at(&(topic.to_string(), key.index.0)))
    }

    /// The era of a partition's topic; `None` for the metadata log, which `committed` checks.
    pub fn era_by_id(&self, key: PartitionKey) -> Option<u32> {
        self.topic(key).map(|topic| self.era(topic))
    }
}
