//! Offsets that were committed in transactions: they count when the transaction is committed.
//!
//! This broker has no transactions, but its directory may have been Kafka's. There the offsets stand first, and the marker that says
//! what becomes of them comes later in the same log. Of all records of a key that count, the last one in the log decides, wherever
//! their markers stand: that is the one that compaction leaves.

use bytes::Bytes;
use model::{Offset, ProducerId};
use records::batch::records;
use records::control::ControlRecord;
use records::group::GroupRecord;
use std::collections::BTreeMap;

/// Offsets that are held at once, of all transactions that are open at some place in the log: some tens of megabytes.
const HELD_MAX: usize = 100_000;

/// What is held while a log is read.
#[derive(Default)]
pub(super) struct Transactions {
    /// Of each producer whose transaction is open: the last record of each key, and where it stands.
    open: BTreeMap<ProducerId, BTreeMap<Bytes, (Offset, GroupRecord)>>,
    /// Where the last record stands that counts, of each key that was held; none if it stands before those. Empty when nothing is
    /// open.
    counting: BTreeMap<Bytes, Option<Offset>>,
    /// How many records are in `open`. Bound: [`HELD_MAX`].
    held: usize,
    /// How many there was no room for.
    pub(super) passed_over: usize,
}

impl Transactions {
    /// Takes the next record of the log, and the producer whose transaction it belongs to. Gives it back if it counts at once.
    pub(super) fn pass(
        &mut self,
        producer: Option<ProducerId>,
        at: Offset,
        key: &Bytes,
        record: GroupRecord,
    ) -> Option<GroupRecord> {
        // Nothing but offsets waits for a transaction's end.
        let (Some(producer), GroupRecord::Offset(..)) = (producer, &record) else {
            if let Some(last) = self.counting.get_mut(key) {
                *last = Some(at);
            }
            return Some(record);
        };
        let is_held = self.open.get(&producer).is_some_and(|held| held.contains_key(key));
        if self.held == HELD_MAX && !is_held {
            self.passed_over += 1;
            return None;
        }
        // Copied: it must not hold on to the batch.
        let key = Bytes::copy_from_slice(key);
        self.counting.entry(key.clone()).or_default();
        let before = self.open.entry(producer).or_default().insert(key, (at, record));
        self.held += usize::from(before.is_none());
        None
    }

    /// Takes a control batch: a producer's transaction may end with it. Gives back the records that count from now on.
    pub(super) fn end(&mut self, producer: ProducerId, batch: &Bytes) -> Vec<GroupRecord> {
        let marker = records(batch).next().and_then(|record| ControlRecord::decode(&record.ok()?).ok());
        let committed = match marker {
            Some(ControlRecord::Commit(_)) => true,
            Some(ControlRecord::Abort(_)) => false,
            // The cleaner leaves batches without their marker when nothing is left of the transaction.
            _ => return Vec::new(),
        };
        let ended = self.open.remove(&producer).unwrap_or_default();
        self.held -= ended.len();
        let mut count = Vec::new();
        for (key, (at, record)) in ended {
            let last = self.counting.get_mut(&key).expect("known since it was held");
            if committed && *last < Some(at) {
                *last = Some(at);
                count.push(record);
            }
        }
        if self.open.is_empty() {
            self.counting.clear();
        }
        count
    }
}

#[cfg(test)]
#[path = "txn_offsets_test.rs"]
mod tests;
