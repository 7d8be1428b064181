//! Tracks the transactions of a log during one cleaning (Kafka's `CleanedTransactionMetadata`).
//!
//! An aborted transaction leaves the log in this order, one cleaning for each step:
//!
//! 1. Its batches.
//! 2. Its entry in the transaction index. The marker gets a delete horizon.
//! 3. Its marker, once the horizon has passed and no file has the entry. A consumer that gets an entry
//!    without its marker would skip the producer's later transactions.
//!
//! One state serves all groups of segments, because a marker may be in a later group than the batches of its
//! transaction (KAFKA-8351).

use crate::AbortedTransactions;
use model::{Offset, ProducerId};
use records::batch::BatchHeader;
use std::collections::{BTreeMap, BTreeSet};

/// The transactions of the cleaned range, which is below the last stable offset.
#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// The first offset of each aborted transaction, by its producer and the offset of its marker.
    aborted: BTreeMap<(ProducerId, Offset), Offset>,
    /// The markers of aborted transactions that only the files of the index still have.
    in_files: BTreeSet<Offset>,
    /// Producers whose current transaction has a batch in the log.
    with_batches: BTreeSet<ProducerId>,
    /// Whether batches before the cleaned range may belong to its transactions.
    has_earlier_batches: bool,
    changes: TransactionChanges,
}

/// What the cleaning of a group of segments has changed for the log's transactions.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TransactionChanges {
    /// The markers of the aborted transactions that have no batches left, and still have index entries.
    pub(crate) emptied: BTreeSet<Offset>,
    /// The offset of the last marker that was removed.
    pub(crate) last_removed_marker: Option<Offset>,
}

/// What still depends on a marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MarkerUse {
    /// Its transaction has batches.
    Batches,
    /// The transaction index lists it.
    Index,
    /// Only consumers and replicas that have read the removed batches.
    Readers,
}

impl Transactions {
    /// The state for a cleaning up to `up_to`.
    pub(super) fn new(
        aborted: &AbortedTransactions,
        in_files: BTreeSet<Offset>,
        up_to: Offset,
        has_earlier_batches: bool,
    ) -> Transactions {
        let aborted = aborted.overlapping(Offset::ZERO, up_to);
        let aborted = aborted.map(|entry| ((entry.producer, entry.marker), entry.first)).collect();
        Transactions { aborted, in_files, has_earlier_batches, ..Transactions::default() }
    }

    /// Whether a data batch belongs to an aborted transaction.
    pub(super) fn is_aborted(&self, header: &BatchHeader) -> bool {
        let (id, offset) = (header.producer_id, header.base_offset);
        let next_abort = || self.aborted.range((id, offset)..=(id, Offset(i64::MAX))).next();
        header.is_transactional() && next_abort().is_some_and(|(_, first)| *first <= offset)
    }

    /// Records the next data batch.
    pub(super) fn add_batch(&mut self, header: &BatchHeader) {
        if header.is_transactional() {
            self.with_batches.insert(header.producer_id);
        }
    }

    /// Records the next marker.
    pub(super) fn add_marker(&mut self, header: &BatchHeader) -> MarkerUse {
        let (id, offset) = (header.producer_id, header.last_offset());
        if self.with_batches.remove(&id) || self.has_earlier_batches {
            MarkerUse::Batches
        } else if self.aborted.contains_key(&(id, offset)) {
            self.changes.emptied.insert(offset);
            MarkerUse::Index
        } else if self.in_files.contains(&offset) {
            MarkerUse::Index
        } else {
            MarkerUse::Readers
        }
    }

    /// Records that the cleaning removes a marker.
    pub(super) fn remove_marker(&mut self, header: &BatchHeader) {
        self.changes.last_removed_marker = Some(header.last_offset());
    }

    /// The changes since the last call.
    pub(super) fn take_changes(&mut self) -> TransactionChanges {
        std::mem::take(&mut self.changes)
    }
}

#[cfg(test)]
#[path = "transactions_test.rs"]
mod tests;
