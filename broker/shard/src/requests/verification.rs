//! Verification guards (KIP-890): a batch begins a transaction in a partition only if the transaction
//! coordinator will end it there.
//!
//! ```text
//! handler ─▶ shard: start ─▶ guard ─▶ coordinator: is the partition in the transaction? ─▶ shard: append
//!                                         a marker appended meanwhile cancels the guard ─────────┘
//! ```
//!
//! Without the guard, the transaction could end between the coordinator's response and the append
//! (KAFKA-14884). The batch would then begin a transaction that no marker ends, and the last stable offset
//! would stop there. Every guard is unique, so the guard of the next transaction does not admit the batch
//! either. Later batches of the transaction need no guard, because the log has the open transaction.

use crate::messages::produce::{VerificationGuard, VerificationStart};
use log::producers::Producer;
use model::time::Duration;
use model::{Instant, LeaderEpoch, ProducerId};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use records::control::TransactionMarker;
use std::collections::BTreeMap;

/// Maximum guards per partition. At the limit the older ones are cancelled, and their requests get a
/// retriable error.
const GUARDS_MAX: usize = 10_000;

/// Time after its last use at which a guard expires. It exceeds the time for which producers retry a batch.
const EXPIRES_AFTER: Duration = Duration::from_secs(600);

/// The guards that the leader of one partition has issued.
#[derive(Debug, Default)]
pub struct Verifications {
    /// By producer ID and producer epoch. Size limit: [`GUARDS_MAX`].
    started: BTreeMap<(ProducerId, i16), Verification>,
    next_id: u64,
    /// The limit has cancelled the guards below this ID.
    evicted_below: u64,
}

#[derive(Debug)]
struct Verification {
    id: u64,
    /// The lowest base sequence of the batches that have used the guard.
    lowest_sequence: i32,
    used: Instant,
}

impl Verifications {
    /// Returns the guard for a batch, or `None` if its transaction is open in the log. `producer` is the
    /// log's state for the batch's producer.
    pub fn start(
        &mut self,
        start: &VerificationStart,
        producer: Option<&Producer>,
        leader_epoch: LeaderEpoch,
        now: Instant,
    ) -> Result<Option<VerificationGuard>, ErrorCode> {
        let VerificationStart { producer_id, producer_epoch, sequence, adds_partition, .. } = *start;
        match producer {
            Some(known) if producer_epoch < known.epoch() => return Err(ErrorCode::InvalidProducerEpoch),
            Some(known) if known.is_in_transaction(producer_epoch) => return Ok(None),
            _ => {}
        }
        if self.started.len() == GUARDS_MAX && !self.started.contains_key(&(producer_id, producer_epoch)) {
            self.evicted_below = self.next_id - GUARDS_MAX as u64 / 2;
            self.started.retain(|_, started| started.id >= self.evicted_below);
        }
        let started = self.started.entry((producer_id, producer_epoch)).or_insert_with(|| {
            self.next_id += 1;
            Verification { id: self.next_id - 1, lowest_sequence: sequence, used: now }
        });
        (started.lowest_sequence, started.used) = (started.lowest_sequence.min(sequence), now);
        let coordinator_epoch = producer.map_or(-1, Producer::coordinator_epoch);
        Ok(Some(VerificationGuard { id: started.id, leader_epoch, adds_partition, coordinator_epoch }))
    }

    /// Checks that `guard` allows a batch to begin a transaction. `needs_first` is true if the log has no
    /// state against which it could validate the batch's sequence number.
    pub fn check(
        &self,
        batch: &BatchHeader,
        guard: VerificationGuard,
        leader_epoch: LeaderEpoch,
        needs_first: bool,
    ) -> Result<(), ErrorCode> {
        if guard.leader_epoch != leader_epoch {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let started = self.started.get(&(batch.producer_id, batch.producer_epoch));
        let Some(started) = started.filter(|started| started.id == guard.id) else {
            return Err(match guard {
                _ if guard.id < self.evicted_below => ErrorCode::NotEnoughReplicas,
                // The marker may have ended the previous transaction, and the retry adds the partition again.
                VerificationGuard { adds_partition: true, .. } => ErrorCode::ConcurrentTransactions,
                VerificationGuard { adds_partition: false, .. } => ErrorCode::InvalidTxnState,
            });
        };
        // The verification of an earlier batch may have failed with a retriable error (KAFKA-14904). A
        // producer that adds its partitions this way starts every transaction at sequence 0.
        let first = if guard.adds_partition { 0 } else { started.lowest_sequence };
        if needs_first && batch.base_sequence > first {
            return Err(ErrorCode::OutOfOrderSequenceNumber);
        }
        Ok(())
    }

    /// Records that a batch was appended. The log now has its open transaction.
    pub fn appended(&mut self, batch: &BatchHeader) {
        if batch.is_transactional() && !batch.is_control() {
            self.started.remove(&(batch.producer_id, batch.producer_epoch));
        }
    }

    /// Cancels the guards of the transactions that `marker` may end. From transaction version 2 on, the
    /// marker has the epoch of the next transaction, whose first batch may be waiting for it.
    pub(crate) fn end_transaction(&mut self, marker: &TransactionMarker, transaction_version: i8) {
        let (id, epoch) = (marker.producer_id, marker.producer_epoch);
        let has_next_epoch = transaction_version >= 2 && epoch < i16::MAX;
        let up_to_marker = (id, i16::MIN)..=(id, epoch);
        self.started.extract_if(up_to_marker, |key, _| key.1 < epoch || !has_next_epoch).for_each(drop);
    }

    /// Drops the guards that no batch has used for a long time, because their verification failed.
    pub fn expire(&mut self, now: Instant) {
        self.started.retain(|_, started| now.since(started.used) < EXPIRES_AFTER);
    }
}

#[cfg(test)]
#[path = "verification_test.rs"]
mod tests;
