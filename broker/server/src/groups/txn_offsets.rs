//! Replays transactional offset commits, which take effect when their transaction commits.
//!
//! Tidemark has no transactions, but Apache Kafka may have written its data directory. There the offsets come
//! first, and the commit or abort marker follows later in the same log. Among the effective records of a key,
//! the last one in the log wins regardless of the order of the markers, because that is the one that
//! compaction keeps.

use bytes::Bytes;
use model::{Offset, ProducerId};
use records::batch::records;
use records::control::ControlRecord;
use records::group::GroupRecord;
use std::collections::BTreeMap;

/// Maximum offsets buffered for all open transactions together: some tens of megabytes.
const BUFFERED_MAX: usize = 100_000;

/// The offsets of open transactions, buffered while a log is read.
#[derive(Default)]
pub(super) struct TxnOffsets {
    /// For each producer with an open transaction: the last record of each key, and its offset.
    open: BTreeMap<ProducerId, BTreeMap<Bytes, (Offset, GroupRecord)>>,
    /// For each key that has been buffered: the offset of its last effective record, or `None` if that
    /// precedes the buffered ones. Empty when no transaction is open.
    last_effective: BTreeMap<Bytes, Option<Offset>>,
    /// The number of records in `open`. Size limit: [`BUFFERED_MAX`].
    buffered: usize,
    /// The number of records that were skipped because the buffer was full.
    pub(super) skipped: usize,
}

impl TxnOffsets {
    /// Processes the next record of the log. `producer` is set if the record is transactional. Returns the
    /// record if it takes effect immediately.
    pub(super) fn on_record(
        &mut self,
        producer: Option<ProducerId>,
        at: Offset,
        key: &Bytes,
        record: GroupRecord,
    ) -> Option<GroupRecord> {
        // Only offsets wait for the end of a transaction.
        let (Some(producer), GroupRecord::Offset(..)) = (producer, &record) else {
            if let Some(last) = self.last_effective.get_mut(key) {
                *last = Some(at);
            }
            return Some(record);
        };
        let is_buffered = self.open.get(&producer).is_some_and(|buffered| buffered.contains_key(key));
        if self.buffered == BUFFERED_MAX && !is_buffered {
            self.skipped += 1;
            return None;
        }
        // Copy the key, so that it does not keep the batch allocated.
        let key = Bytes::copy_from_slice(key);
        self.last_effective.entry(key.clone()).or_default();
        let before = self.open.entry(producer).or_default().insert(key, (at, record));
        self.buffered += usize::from(before.is_none());
        None
    }

    /// Processes a control batch, which may end the producer's transaction. Returns the records that take
    /// effect.
    pub(super) fn on_control_batch(&mut self, producer: ProducerId, batch: &Bytes) -> Vec<GroupRecord> {
        let marker = records(batch).next().and_then(|record| ControlRecord::decode(&record.ok()?).ok());
        let committed = match marker {
            Some(ControlRecord::Commit(_)) => true,
            Some(ControlRecord::Abort(_)) => false,
            // The cleaner removes the marker from a control batch when no record of the transaction is left.
            _ => return Vec::new(),
        };
        let ended = self.open.remove(&producer).unwrap_or_default();
        self.buffered -= ended.len();
        let mut effective = Vec::new();
        for (key, (at, record)) in ended {
            let last = self.last_effective.get_mut(&key).expect("the key was added when it was buffered");
            if committed && *last < Some(at) {
                *last = Some(at);
                effective.push(record);
            }
        }
        if self.open.is_empty() {
            self.last_effective.clear();
        }
        effective
    }
}

#[cfg(test)]
#[path = "txn_offsets_test.rs"]
mod tests;
