//! Per-topic byte and message counters, like Kafka's `BrokerTopicMetrics`.
//!
//! Each partition holds a reference to its topic's counters, so counting needs no lookup. Shards count what
//! they append, and fetch handlers count what their responses carry.

use super::topic_requests::{RequestTable, TopicRequests};
use log::AppendBatch;
use model::TopicId;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use sync::{Counter, Snapshot};

/// One topic's counters. Bytes are those of record batches as stored.
#[derive(Debug, Default)]
pub struct TopicStats {
    /// Records appended as the leader.
    pub messages_in: Counter,
    /// Bytes appended as the leader.
    pub bytes_in: Counter,
    /// Bytes sent to consumers.
    pub bytes_out: Counter,
    /// Bytes replicated from other leaders.
    pub replication_bytes_in: Counter,
    /// Bytes sent to followers.
    pub replication_bytes_out: Counter,
    /// Produce and Fetch requests.
    pub requests: Arc<TopicRequests>,
    /// The broker's totals, to which this topic adds. `None` for an internal topic.
    totals: Option<Arc<ClientTraffic>>,
}

/// The traffic of producers and consumers, summed over a broker's topics, including deleted ones.
#[derive(Debug, Default)]
pub struct ClientTraffic {
    /// Records appended as the leader.
    pub messages_in: Counter,
    /// Bytes appended as the leader.
    pub bytes_in: Counter,
    /// Bytes sent to consumers.
    pub bytes_out: Counter,
}

impl TopicStats {
    /// Counts batches appended as the leader.
    pub fn appended(&self, batches: &[AppendBatch]) {
        let messages = |batch: &AppendBatch| batch.header.next_offset().0 - batch.header.base_offset.0;
        let (messages, bytes) = (batches.iter().map(messages).sum::<i64>().unsigned_abs(), bytes(batches));
        self.messages_in.add(messages);
        self.bytes_in.add(bytes);
        if let Some(totals) = &self.totals {
            totals.messages_in.add(messages);
            totals.bytes_in.add(bytes);
        }
    }

    /// Counts batches appended as a follower.
    pub(crate) fn replicated(&self, batches: &[AppendBatch]) {
        self.replication_bytes_in.add(bytes(batches));
    }

    /// Counts the bytes of a fetch response.
    pub fn served(&self, bytes: usize, is_to_follower: bool) {
        let out = if is_to_follower { &self.replication_bytes_out } else { &self.bytes_out };
        out.add(bytes as u64);
        if let Some(totals) = self.totals.as_ref().filter(|_| !is_to_follower && bytes > 0) {
            totals.bytes_out.add(bytes as u64);
        }
    }
}

/// The counters of each topic. They exist while any partition of the topic refers to them, so they never
/// reset while the topic is on this broker.
#[derive(Debug, Default)]
pub struct TopicStatsRegistry {
    topics: BTreeMap<TopicId, Weak<TopicStats>>,
    /// The sum over the topics whose names do not start with `__`.
    pub totals: Arc<ClientTraffic>,
    /// The request counts of the topics, for handlers, as of the last [`TopicStatsRegistry::publish`].
    pub requests: Arc<Snapshot<RequestTable>>,
    /// Whether topics have been added or removed since then.
    has_changed: bool,
}

impl TopicStatsRegistry {
    /// Returns the topic's counters, creating them if necessary.
    pub fn get_or_create(&mut self, topic: TopicId, name: &str) -> Arc<TopicStats> {
        let known = self.topics.entry(topic).or_default();
        known.upgrade().unwrap_or_else(|| {
            let totals = (!name.starts_with("__")).then(|| self.totals.clone());
            let new = Arc::new(TopicStats { totals, ..TopicStats::default() });
            *known = Arc::downgrade(&new);
            self.has_changed = true;
            new
        })
    }

    /// Removes the topics that no partition refers to.
    pub fn sweep(&mut self) {
        let before = self.topics.len();
        self.topics.retain(|_, traffic| traffic.strong_count() > 0);
        self.has_changed |= self.topics.len() != before;
        self.publish();
    }

    /// Lets handlers count the requests for new topics.
    pub fn publish(&mut self) {
        if std::mem::take(&mut self.has_changed) {
            let topics =
                self.topics.iter().filter_map(|(id, it)| Some((*id, it.upgrade()?.requests.clone())));
            self.requests.publish(RequestTable(topics.collect()));
        }
    }
}

fn bytes(batches: &[AppendBatch]) -> u64 {
    batches.iter().map(|batch| batch.header.total_len() as u64).sum()
}

#[cfg(test)]
#[path = "topic_stats_test.rs"]
mod tests;
