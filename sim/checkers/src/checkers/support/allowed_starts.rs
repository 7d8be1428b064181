//! Tracks the highest log start offset that each partition may have. Records below it may be missing.
//!
//! The bound rises when a client deletes records or when retention expires them. A simulation verifies
//! retention against the broker's disk when the broker reports the new offset. With only a history, the
//! broker's reported offset is trusted.

use crate::checkers::context::TopicPartition;
use crate::history::{Call, Reply};
use model::Offset;
use std::collections::{BTreeMap, BTreeSet};

/// The share coordinator deletes the records of this topic that it no longer needs. I92 checks the result.
const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// A batch on disk, possibly below the log start offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Offset of the first record.
    pub base: Offset,
    /// Size in bytes.
    pub len: u64,
    /// The batch's maximum timestamp.
    pub latest_ms: i64,
}

/// A topic's retention.
#[derive(Clone, Copy, Debug, Default)]
struct Retention {
    bytes: Option<u64>,
    ms: Option<u64>,
}

/// The highest log start offset that each partition's deletions allow.
#[derive(Debug, Default)]
pub(crate) struct AllowedStarts {
    /// Retention limits of the topics that have any.
    retention: BTreeMap<String, Retention>,
    allowed: BTreeMap<TopicPartition, Offset>,
    /// Whether to trust the log start offsets that brokers report.
    trusts_brokers: bool,
    /// The topics whose tiering may have been disabled, which deletes their remote segments.
    untiered: BTreeSet<String>,
}

impl AllowedStarts {
    /// Creates a tracker that trusts brokers, for checking a history alone.
    pub(crate) fn trusting_brokers() -> AllowedStarts {
        AllowedStarts { trusts_brokers: true, ..AllowedStarts::default() }
    }

    /// The highest allowed log start offset of a partition.
    pub(crate) fn may_begin(&self, tp: &TopicPartition) -> Offset {
        self.allowed.get(tp).copied().unwrap_or(Offset::ZERO)
    }

    /// Accepts any advance in a topic whose tiering a client disables.
    pub(crate) fn trust(&mut self, topic: &str) {
        self.untiered.insert(topic.to_owned());
    }

    fn is_trusted(&self, (topic, _): &TopicPartition) -> bool {
        topic == SHARE_STATE_TOPIC || self.untiered.contains(topic)
    }

    /// Processes a client's request.
    pub(crate) fn invoked(&mut self, call: &Call) {
        match call {
            Call::CreateTopic { topic, retention_bytes: bytes, retention_ms: ms, .. }
                if bytes.is_some() || ms.is_some() =>
            {
                self.retention.insert(topic.clone(), Retention { bytes: *bytes, ms: *ms });
            }
            Call::DeleteRecords { topic, partition, to } => {
                self.raise((topic.clone(), *partition), Offset(*to));
            }
            _ => {}
        }
    }

    /// Processes a successful response.
    pub(crate) fn on_response(&mut self, call: &Call, reply: &Reply) {
        if let (Call::Fetch { topic, partition, .. }, Reply::Fetched { log_start, .. }) = (call, reply)
            && self.trusts_brokers
            && self.retention.contains_key(topic)
        {
            self.raise((topic.clone(), *partition), Offset(*log_start));
        }
    }

    /// Processes a recovered log start offset. The broker may have persisted it and died before reporting it.
    pub(crate) fn on_recovered(&mut self, tp: TopicPartition, start: Offset) {
        if self.retention.contains_key(&tp.0) || self.is_trusted(&tp) {
            self.raise(tp, start);
        }
    }

    /// Processes an advance of the log start offset at the broker's time `now_ms`. Raises the bound only if
    /// retention allows the advance.
    pub(crate) fn on_start_advanced(
        &mut self,
        tp: TopicPartition,
        start: Offset,
        stored: &[Stored],
        now_ms: i64,
    ) {
        let retention = self.retention.get(&tp.0);
        if self.is_trusted(&tp)
            || retention.is_some_and(|retention| retention.allows_deleting_below(start, stored, now_ms))
        {
            self.raise(tp, start);
        }
    }

    fn raise(&mut self, tp: TopicPartition, to: Offset) {
        let allowed = self.allowed.entry(tp).or_insert(to);
        *allowed = to.max(*allowed);
    }
}

impl Retention {
    /// Whether retention allows deleting every batch below `start`: each is too old, or is followed by at
    /// least `retention.bytes`.
    fn allows_deleting_below(self, start: Offset, stored: &[Stored], now_ms: i64) -> bool {
        let (below, kept) = stored.split_at(stored.partition_point(|batch| batch.base < start));
        let mut bytes_after: u64 = kept.iter().map(|batch| batch.len).sum();
        below.iter().rev().all(|batch| {
            let enough = self.bytes.is_some_and(|bytes| bytes_after >= bytes);
            bytes_after += batch.len;
            enough || self.ms.is_some_and(|ms| now_ms - batch.latest_ms > ms as i64)
        })
    }
}

#[cfg(test)]
#[path = "allowed_starts_test.rs"]
mod tests;
