//! Tracks the highest log start offset that each partition may have. Records below it may be missing.
//!
//! The bound rises when a client deletes records or when retention expires them. A simulation verifies
//! retention against the broker's disk when the broker reports the new offset. With only a history, the
//! broker's reported offset is trusted.

use crate::checkers::context::Place;
use crate::history::{Call, Reply};
use model::Offset;
use std::collections::BTreeMap;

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
struct Rules {
    bytes: Option<u64>,
    ms: Option<u64>,
}

/// See the file's header.
#[derive(Debug, Default)]
pub(crate) struct Starts {
    /// Retention limits of the topics that have any.
    rules: BTreeMap<String, Rules>,
    may: BTreeMap<Place, Offset>,
    /// Whether to trust the log start offsets that brokers report.
    believes: bool,
}

impl Starts {
    /// Creates a tracker that trusts brokers, for checking a history alone.
    pub(crate) fn believing() -> Starts {
        Starts { believes: true, ..Starts::default() }
    }

    /// The highest allowed log start offset of a partition.
    pub(crate) fn may_begin(&self, place: &Place) -> Offset {
        self.may.get(place).copied().unwrap_or(Offset::ZERO)
    }

    /// Processes a client's request.
    pub(crate) fn invoked(&mut self, call: &Call) {
        match call {
            Call::CreateTopic { topic, retention_bytes: bytes, retention_ms: ms, .. }
                if bytes.is_some() || ms.is_some() =>
            {
                self.rules.insert(topic.clone(), Rules { bytes: *bytes, ms: *ms });
            }
            Call::DeleteRecords { topic, partition, to } => {
                self.raise((topic.clone(), *partition), Offset(*to));
            }
            _ => {}
        }
    }

    /// Processes a successful response.
    pub(crate) fn told(&mut self, call: &Call, reply: &Reply) {
        if let (Call::Fetch { topic, partition, .. }, Reply::Fetched { log_start, .. }) = (call, reply)
            && self.believes
            && self.rules.contains_key(topic)
        {
            self.raise((topic.clone(), *partition), Offset(*log_start));
        }
    }

    /// Processes a recovered log start offset. The broker may have persisted it and died before reporting it.
    pub(crate) fn found(&mut self, place: Place, start: Offset) {
        if self.rules.contains_key(&place.0) {
            self.raise(place, start);
        }
    }

    /// Processes an advance of the log start offset at the broker's time `now_ms`. Raises the bound only if
    /// retention allows the advance.
    pub(crate) fn let_go(&mut self, place: Place, start: Offset, stored: &[Stored], now_ms: i64) {
        let rules = self.rules.get(&place.0);
        if rules.is_some_and(|rules| rules.are_over(start, stored, now_ms)) {
            self.raise(place, start);
        }
    }

    fn raise(&mut self, place: Place, to: Offset) {
        let may = self.may.entry(place).or_insert(to);
        *may = to.max(*may);
    }
}

impl Rules {
    /// Whether retention allows deleting every batch below `start`: each is too old, or is followed by at
    /// least `retention.bytes`.
    fn are_over(self, start: Offset, stored: &[Stored], now_ms: i64) -> bool {
        let (below, kept) = stored.split_at(stored.partition_point(|batch| batch.base < start));
        let mut behind: u64 = kept.iter().map(|batch| batch.len).sum();
        below.iter().rev().all(|batch| {
            let enough = self.bytes.is_some_and(|bytes| behind >= bytes);
            behind += batch.len;
            enough || self.ms.is_some_and(|ms| now_ms - batch.latest_ms > ms as i64)
        })
    }
}

#[cfg(test)]
#[path = "starts_test.rs"]
mod tests;
