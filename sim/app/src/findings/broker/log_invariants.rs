//! Compares the Produce, Fetch and EndTxn responses for a partition with its log.

use crate::findings::batch::{Batch, Producer};
use crate::findings::finding::{Origin, record_count};
use crate::findings::log::{Acknowledged, LogIndex, Marker};
use crate::findings::partition::Partition;
use crate::findings::{Finding, Outcome};
use records::batch::crc32c;
use std::collections::BTreeMap;

struct Fetched {
    end: i64,
    count: usize,
    producer: Producer,
    origin: Origin,
}

/// A transaction whose EndTxn was acknowledged.
struct Ended {
    transactional_id: String,
    first_offset: i64,
    marker: Marker,
    origin: Origin,
}

#[derive(Default)]
pub(in crate::findings) struct LogInvariants {
    acknowledged: Vec<Acknowledged>,
    /// By base offset and the checksum of all bytes.
    fetched: BTreeMap<(i64, u32), Fetched>,
    ended: Vec<Ended>,
}

impl LogInvariants {
    pub fn entries(&self) -> usize {
        self.acknowledged.len() + self.fetched.len() + self.ended.len()
    }

    pub fn acknowledged(&mut self, batch: Acknowledged) {
        self.acknowledged.push(batch);
    }

    pub fn fetched(&mut self, batch: &Batch, outcome: &Outcome) {
        self.fetched.entry((batch.offsets().start, crc32c(&batch.bytes))).or_insert_with(|| Fetched {
            end: batch.offsets().end,
            count: batch.count(),
            producer: batch.producer(),
            origin: outcome.origin(),
        });
    }

    pub fn ended(&mut self, transactional_id: &str, first_offset: i64, marker: Marker, origin: Origin) {
        self.ended.push(Ended {
            transactional_id: transactional_id.to_string(),
            first_offset,
            marker,
            origin,
        });
    }

    pub fn findings(&self, partition: &Partition, log: &LogIndex) -> Vec<Finding> {
        let checks = [Self::lost_batch, Self::changed_batch, Self::duplicated_batch, Self::wrong_marker];
        checks.iter().filter_map(|check| check(self, partition, log)).collect()
    }

    fn lost_batch(&self, partition: &Partition, log: &LogIndex) -> Option<Finding> {
        let lost = self.acknowledged.iter().find(|batch| log.has_lost(batch))?;
        let what = format!(
            "wrote {} to {partition} with acks=all. The leader acknowledged offset {}, but the batch is not \
             there. The log ends at {}.",
            record_count(lost.count),
            lost.offsets.start,
            log.end
        );
        Some(lost.origin.broker_bug("acknowledged_batch_lost", &what))
    }

    fn changed_batch(&self, partition: &Partition, log: &LogIndex) -> Option<Finding> {
        let ((offset, _), fetched) = self.fetched.iter().find(|((offset, checksum), fetched)| {
            log.lacks(&(*offset..fetched.end), |batch| {
                // The cleaner rewrites batches, and each replica has its own cleaner.
                (log.is_compacted && batch.producer() == fetched.producer)
                    || crc32c(&batch.bytes) == *checksum
            })
        })?;
        let what = format!(
            "fetched a batch of {} at offset {offset} of {partition}, but the log has another batch or none \
             there. The log ends at {}.",
            record_count(fetched.count),
            log.end
        );
        Some(fetched.origin.broker_bug("fetched_batch_changed", &what))
    }

    fn duplicated_batch(&self, partition: &Partition, log: &LogIndex) -> Option<Finding> {
        let mut offsets = BTreeMap::new();
        log.batches.iter().filter(|batch| !batch.header.is_control()).find_map(|batch| {
            let (((id, epoch), sequence), copy) = (batch.sequence()?, batch.offsets().start);
            let original = offsets.insert((id, epoch, sequence), copy)?;
            let sent =
                self.acknowledged.iter().rfind(|sent| [original, copy].contains(&sent.offsets.start))?;
            let what = format!(
                "sent the batch with producer ID {id}, epoch {epoch} and sequence {sequence}, which \
                 {partition} stores both at offset {original} and at offset {copy}."
            );
            Some(sent.origin.broker_bug("idempotent_batch_duplicated", &what))
        })
    }

    fn wrong_marker(&self, partition: &Partition, log: &LogIndex) -> Option<Finding> {
        self.ended.iter().find_map(|Ended { transactional_id, first_offset, marker, origin }| {
            // The cleaner removes a marker only after the records of its transaction.
            let mut batches = log.overlapping(*first_offset..first_offset.saturating_add(1));
            let found = match log.marker(batches.find(|batch| batch.count() > 0)?) {
                Some(found) if found != *marker => "the opposite marker",
                None if log.is_final => "no marker",
                _ => return None,
            };
            let verb = if *marker == Marker::Commit { "committed" } else { "aborted" };
            let what = format!(
                "{verb} a transaction of transactional ID {transactional_id:?} and the coordinator \
                 acknowledged it, but {partition} has {found} for its batch at offset {first_offset}."
            );
            Some(origin.broker_bug("transaction_marker_wrong", &what))
        })
    }
}

#[cfg(test)]
#[path = "log_invariants_test.rs"]
mod tests;
