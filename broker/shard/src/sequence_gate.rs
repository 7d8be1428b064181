//! The sequence gate: rejects an idempotent producer's batch with a retriable error while earlier batches are
//! still to be retried.
//!
//! A client has several requests in flight. If the first gets a transient error (full disk, ISR too small,
//! leader change), the next may arrive after the condition has cleared, leaving a sequence gap. Apache Kafka
//! returns OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then renumbers the batches of all partitions, including
//! those that another leader has appended but not acknowledged, which duplicates them. If the batch is the
//! first seen from its producer, Kafka accepts it, and the rejected batches before it are lost. The gate
//! instead makes the producer retry the early batch after its predecessors.
//!
//! The gate acts only on this replica's own rejections, also those that it made as a follower. It rejects
//! each early batch once, so a producer that has abandoned the missing batch gets Kafka's response next.

use log::producers::Producer;
use model::ProducerId;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use std::collections::BTreeMap;

/// Maximum time that a client waits before a retry: librdkafka's `socket.timeout.ms`, the longest default.
const CLIENT_TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Maximum number of producers tracked per partition. Others are validated by the log alone.
const PRODUCERS_MAX: usize = 1000;

/// Maximum number of batches that an idempotent producer has in flight to a partition.
const IN_FLIGHT_MAX: usize = 5;

/// The sequence numbers of each producer that a replica has rejected and expects again.
#[derive(Debug, Default)]
pub struct SequenceGate {
    rejected: BTreeMap<ProducerId, RejectedRange>,
}

/// A range of one producer's rejected sequence numbers.
#[derive(Debug)]
struct RejectedRange {
    epoch: i16,
    first: i32,
    last: i32,
    /// The error that the batches were rejected with.
    code: ErrorCode,
    /// When the range expires.
    until: Instant,
    /// Base sequences of the first [`IN_FLIGHT_MAX`] batches that the gate has rejected since the last append
    /// or other rejection. A client retries the missing batch before any of these, so if one of them comes
    /// again, the client has abandoned the missing batch.
    early: Vec<i32>,
}

impl SequenceGate {
    /// Records that a valid batch was rejected with a retriable error.
    pub fn rejected(&mut self, batch: &BatchHeader, code: ErrorCode, now: Instant) {
        if !batch.has_producer_id() || batch.is_control() {
            return;
        }
        let until = now + CLIENT_TIMEOUT_MAX;
        let (epoch, first, last) = (batch.producer_epoch, batch.base_sequence, batch.last_sequence());
        let new = RejectedRange { epoch, first, last, code, until, early: Vec::new() };
        if let Some(range) = self.rejected.get_mut(&batch.producer_id) {
            let continues = range.epoch == epoch && now < range.until;
            *range = if continues { new.with(range.first, range.last) } else { new };
            return;
        }
        if self.rejected.len() == PRODUCERS_MAX {
            self.expire(now);
        }
        if self.rejected.len() < PRODUCERS_MAX {
            self.rejected.insert(batch.producer_id, new);
        }
    }

    /// The same for a client's bytes, which may be no batch.
    pub(crate) fn rejected_bytes(&mut self, batch: &[u8], code: ErrorCode, now: Instant) {
        if let Ok(header) = BatchHeader::parse(batch) {
            self.rejected(&header, code, now);
        }
    }

    /// Adds the rejections of another gate.
    pub fn merge(&mut self, other: SequenceGate) {
        for (producer, range) in other.rejected {
            let merged = match self.rejected.remove(&producer) {
                Some(own) if own.epoch == range.epoch => range.with(own.first, own.last),
                _ => range,
            };
            if self.rejected.len() < PRODUCERS_MAX {
                self.rejected.insert(producer, merged);
            }
        }
    }

    /// Records that a batch was appended.
    pub fn appended(&mut self, batch: &BatchHeader) {
        if batch.is_control() {
            return;
        }
        let Some(range) = self.rejected.get_mut(&batch.producer_id) else { return };
        range.early.clear();
        if range.epoch != batch.producer_epoch || !is_after(range.last, batch.last_sequence()) {
            self.rejected.remove(&batch.producer_id);
        }
    }

    /// Drops the expired ranges.
    pub fn expire(&mut self, now: Instant) {
        self.rejected.retain(|_, range| now < range.until);
    }

    /// Rejects a batch that must be retried after earlier ones. `producer` is the log's state for the batch's
    /// producer.
    pub fn check(
        &mut self,
        batch: &BatchHeader,
        producer: Option<&Producer>,
        now: Instant,
    ) -> Result<(), ErrorCode> {
        if !batch.has_producer_id() || self.rejected.is_empty() {
            return Ok(());
        }
        let first = batch.base_sequence;
        // The expected sequence; `None` for an unknown producer.
        let next = match producer {
            Some(known) if batch.producer_epoch < known.epoch() => return Ok(()),
            Some(known) if batch.producer_epoch == known.epoch() => Some(after(known.last_sequence())),
            Some(_) => Some(0),
            None => None,
        };
        if let Some(range) = self.rejected.get_mut(&batch.producer_id)
            && range.epoch == batch.producer_epoch
            && now < range.until
            && range.holds(next.unwrap_or(range.first))
            && is_after(first, next.unwrap_or(range.first))
            && !range.early.contains(&first)
        {
            if range.early.len() < IN_FLIGHT_MAX {
                range.early.push(first);
            }
            range.last = latest(range.last, batch.last_sequence());
            return Err(range.code);
        }
        Ok(())
    }
}

impl RejectedRange {
    /// Extends the range to cover `first..=last` and any gap in between.
    fn with(self, first: i32, last: i32) -> RejectedRange {
        let first = if is_after(first, self.first) { self.first } else { first };
        RejectedRange { first, last: latest(last, self.last), ..self }
    }

    fn holds(&self, sequence: i32) -> bool {
        !is_after(self.first, sequence) && !is_after(sequence, self.last)
    }
}

/// The sequence number that follows. They wrap from the highest int32 to 0.
fn after(sequence: i32) -> i32 {
    sequence.wrapping_add(1) & i32::MAX
}

/// Whether `sequence` follows `other` by less than half of the sequence space.
fn is_after(sequence: i32, other: i32) -> bool {
    let ahead = sequence.wrapping_sub(other) & i32::MAX;
    (1..=i32::MAX / 2).contains(&ahead)
}

fn latest(one: i32, other: i32) -> i32 {
    if is_after(other, one) { other } else { one }
}

#[cfg(test)]
#[path = "sequence_gate_test.rs"]
mod tests;
