//! Where partitions may begin by now: what lies below need not be there any more.
//!
//! Clients have asked to delete records, or a topic's retention is over. Of the second a simulation judges by the disk of the
//! broker that lets go of records, at the moment when it says so; a mere history takes a broker's word for it.

use crate::checkers::context::Place;
use crate::history::{Call, Reply};
use model::Offset;
use std::collections::BTreeMap;

/// Batches of a log on a disk, those that nobody may read any more included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Offset of the first record.
    pub base: Offset,
    /// Bytes.
    pub len: u64,
    /// The latest of its records' timestamps.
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
    /// Of topics that have any.
    rules: BTreeMap<String, Rules>,
    may: BTreeMap<Place, Offset>,
    /// Whether brokers' words are all that there is.
    believes: bool,
}

impl Starts {
    /// Of a mere history.
    pub(crate) fn believing() -> Starts {
        Starts { believes: true, ..Starts::default() }
    }

    /// Where a partition may begin, at most.
    pub(crate) fn may_begin(&self, place: &Place) -> Offset {
        self.may.get(place).copied().unwrap_or(Offset::ZERO)
    }

    /// A client asks for something.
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

    /// A client was answered.
    pub(crate) fn told(&mut self, call: &Call, reply: &Reply) {
        if let (Call::Fetch { topic, partition, .. }, Reply::Fetched { log_start, .. }) = (call, reply)
            && self.believes
            && self.rules.contains_key(topic)
        {
            self.raise((topic.clone(), *partition), Offset(*log_start));
        }
    }

    /// A broker has found a log to begin at `start` when it started: it had noted that before anybody heard of it.
    pub(crate) fn found(&mut self, place: Place, start: Offset) {
        if self.rules.contains_key(&place.0) {
            self.raise(place, start);
        }
    }

    /// A broker lets go of what is below `start`, at this time of its own. Counts if what it has stored is over.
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
    /// Whether all that is below `start` may go: there is enough behind each batch, or it is too old.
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
