//! What goes through the topics that have partitions here, counted as Kafka does (`BrokerTopicMetrics`).
//!
//! Whoever has a partition at hand has its topic's counts at hand: shards count what they append, fetches what their answers carry. Nobody looks
//! anything up for it.

use log::AppendBatch;
use model::TopicId;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use sync::Counter;

/// One topic's counts. Bytes are those of record batches as they are stored.
#[derive(Debug, Default)]
pub struct Traffic {
    /// Records that were appended here as its leader.
    pub messages_in: Counter,
    /// Their bytes.
    pub bytes_in: Counter,
    /// Bytes that consumers have got.
    pub bytes_out: Counter,
    /// Bytes that were copied from other leaders.
    pub replication_bytes_in: Counter,
    /// Bytes that followers have got.
    pub replication_bytes_out: Counter,
}

impl Traffic {
    /// The leader has appended these.
    pub fn appended(&self, batches: &[AppendBatch]) {
        let messages = |batch: &AppendBatch| batch.header.next_offset().0 - batch.header.base_offset.0;
        self.messages_in.add(batches.iter().map(messages).sum::<i64>().unsigned_abs());
        self.bytes_in.add(bytes(batches));
    }

    /// A follower has appended these.
    pub fn copied(&self, batches: &[AppendBatch]) {
        self.replication_bytes_in.add(bytes(batches));
    }

    /// An answer carries so many bytes.
    pub fn served(&self, bytes: usize, is_to_follower: bool) {
        let out = if is_to_follower { &self.replication_bytes_out } else { &self.bytes_out };
        out.add(bytes as u64);
    }
}

/// Finds the counts of topics for those who get a partition. They live as long as somebody has one of the topic's partitions, so that they
/// never shrink while the topic is here.
#[derive(Debug, Default)]
pub struct Topics(BTreeMap<TopicId, Weak<Traffic>>);

impl Topics {
    /// The topic's counts, which begin at zero if it has just come.
    pub fn of(&mut self, topic: TopicId) -> Arc<Traffic> {
        let known = self.0.entry(topic).or_default();
        known.upgrade().unwrap_or_else(|| {
            let new: Arc<Traffic> = Arc::default();
            *known = Arc::downgrade(&new);
            new
        })
    }

    /// Forgets topics of which nobody has a partition any more.
    pub fn sweep(&mut self) {
        self.0.retain(|_, traffic| traffic.strong_count() > 0);
    }
}

fn bytes(batches: &[AppendBatch]) -> u64 {
    batches.iter().map(|batch| batch.header.total_len() as u64).sum()
}

#[cfg(test)]
#[path = "topic_stats_test.rs"]
mod tests;
