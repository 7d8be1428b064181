//! What all checkers know about a run: its topics, their durability, and the restarts of its nodes.

use crate::checkers::Operation;
use crate::checkers::support::exposure::Exposure;
use crate::checkers::support::starts::Starts;
use crate::history::Call;
use model::Offset;
use model::PartitionKey;
use model::TopicId;
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// A partition by name, as clients know it.
pub type Place = (String, i32);

/// What verdicts depend on.
#[derive(Debug, Default)]
pub struct Context {
    /// Time of what is being seen, in nanoseconds.
    pub now: u64,
    /// Topics by name: whether they promise durability.
    pub(super) durable: BTreeMap<String, bool>,
    /// Topics with several replicas, and how many of those have to be in sync.
    pub(super) replicated: BTreeMap<String, usize>,
    /// Topics of which partitions are moved to other brokers, and the era in which that began, if it is told by other means from then on.
    pub(super) moved: BTreeMap<String, u32>,
    /// Partitions of which a broker has set aside what it had.
    pub(super) left: BTreeSet<Place>,
    /// Topics by id: their names.
    pub(super) names: BTreeMap<TopicId, String>,
    /// Power cuts so far, of any broker.
    pub(super) cuts: u32,
    pub(super) exposure: Exposure,
    pub(super) starts: Starts,
}

impl Context {
    /// Whether a topic promises durability. A topic that the history never created does.
    pub fn durable(&self, topic: &str) -> bool {
        self.durable.get(topic).copied().unwrap_or(true)
    }

    /// Whether a partition promises durability, by its id. None as long as nobody said which topic that is.
    pub fn durable_by_id(&self, key: PartitionKey) -> Option<bool> {
        self.topic(key).map(|name| self.durable(name))
    }

    /// The topic of a partition, once somebody has said which one that is.
    pub fn topic(&self, key: PartitionKey) -> Option<&str> {
        self.names.get(&key.topic).map(String::as_str)
    }

    /// A partition's name for people.
    pub fn name(&self, key: PartitionKey) -> String {
        match self.names.get(&key.topic) {
            Some(name) => format!("{name}-{}", key.index),
            None => key.to_string(),
        }
    }

    /// Whether a topic has several replicas.
    pub fn replicated(&self, topic: &str) -> bool {
        self.replicated.contains_key(topic)
    }

    /// Whether partitions of a topic are moved: a broker that has led may begin to follow with an empty log.
    pub fn moved(&self, topic: &str) -> bool {
        self.moved.contains_key(topic)
    }

    /// Whether a broker has set aside what it had of a partition: where it has a replica again, that knows little at first.
    pub fn began_anew(&self, place: &Place) -> bool {
        self.left.contains(place)
    }

    /// From now on a topic's partitions may be moved. One replica is not alone any more then.
    pub(super) fn moves(&mut self, topic: &str) {
        if !self.moved(topic) {
            let era = if self.replicated(topic) { 0 } else { self.cuts + 1 };
            self.moved.insert(topic.to_string(), era);
            self.replicated.entry(topic.to_string()).or_insert(1);
        }
    }

    /// Whether a promise made by `operation`, which ends now, still stands: when its era does. A leader that is not alone
    /// promises nothing by itself: others may lead without what it has acknowledged (`acks=1`).
    pub fn binding(&self, operation: &Operation, topic: &str) -> bool {
        let leader_alone = matches!(operation.call, Call::Produce { acks, .. } if acks != -1);
        operation.era == self.era(topic) && !(leader_alone && self.replicated(topic))
    }

    /// The era of a topic's contents. In a durable topic there is but one, whatever the power does. In a page-cache topic a
    /// power cut begins a new one; where there are several replicas, one that leaves fewer copies than the topic relies on, and so does
    /// the failure of a disk.
    pub fn era(&self, topic: &str) -> u32 {
        match (self.durable(topic), self.replicated(topic)) {
            (true, _) => 0,
            (false, false) => self.cuts,
            (false, true) => {
                let is_it = |id: &TopicId| self.names.get(id).is_some_and(|name| name == topic);
                let ids = self.exposure.with_losses().filter(is_it);
                let losses: u32 = ids.map(|id| self.exposure.losses(id)).sum();
                self.moved.get(topic).copied().unwrap_or(0) + losses
            }
        }
    }

    /// What the page cache of a broker held is gone, or may be.
    pub(super) fn cache_lost(&mut self, broker: i32) {
        let Context { names, replicated, exposure, .. } = self;
        let min = |topic| names.get(&topic).and_then(|name| replicated.get(name)).copied();
        exposure.cache_lost(broker, |topic| min(topic).unwrap_or(1));
    }

    /// Where a partition may begin by now, at most.
    pub fn may_begin_at(&self, place: &Place) -> Offset {
        self.starts.may_begin(place)
    }

    /// The same by its id. None as long as nobody said which topic that is.
    pub fn may_begin(&self, key: PartitionKey) -> Option<Offset> {
        self.topic(key).map(|topic| self.may_begin_at(&(topic.to_string(), key.index.0)))
    }

    /// The era of a topic's partition; none of the metadata log, which `committed` watches.
    pub fn era_by_id(&self, key: PartitionKey) -> Option<u32> {
        self.topic(key).map(|topic| self.era(topic))
    }
}
