//! Decides which records of a batch compaction retains, by the rules of Kafka's `Cleaner`. Offsets never
//! change.
//!
//! | record | retained |
//! |---|---|
//! | beyond the range of the offset map | always |
//! | without a key, or in an aborted transaction | never |
//! | the last one of its key | always, if it has a value |
//! | a tombstone that is the last one of its key | until the delete horizon of its batch (KIP-534) |
//! | a transaction marker | until its transaction has no batches left and its horizon has passed |
//!
//! A batch gets its delete horizon at its first cleaning, which also removes the values that its tombstones
//! delete. A consumer then has `delete.retention.ms` to read past the tombstone.
//!
//! A batch without records is removed, unless it holds its producer's last sequence number (KAFKA-5490) or
//! starts a leader epoch. Recovery may have to rebuild both from the batches, and batches beyond the cleaned
//! range may be lost by then. So the producer's last batch within that range is kept, even if it has sent
//! more since. (Kafka keeps only the very last one.)
//!
//! A log of an earlier release may hold a batch that cannot be read. It is retained, and so is every
//! tombstone after it, because the batch may hold a value that one of them deletes.
//!
//! Under the cleaner of release c6f19e4, transactional records superseded nothing, and their tombstones got
//! no horizon. Such a tombstone is retained, because the log may still have the value that it deletes.

use super::offset_map::OffsetMap;
use super::transactions::{MarkerUse, TransactionChanges, Transactions};
use crate::producers::{Marker, Producers};
use bytes::Bytes;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{BatchBuilder, BatchError, BatchHeader, Record, records};
use records::compression::Framing;
use std::collections::BTreeMap;

/// The retained part of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Retained {
    /// The batch is unchanged.
    Whole,
    /// The batch is replaced with these bytes.
    Part(Bytes),
    /// The batch is removed.
    Nothing,
}

/// Identifies the batch that preserves a producer's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LastBatch {
    /// The batch with this last offset.
    Record(Offset),
    /// A transaction marker with this producer epoch, in which the producer wrote no records.
    Marker(i16),
    /// Not yet known, so every batch of the producer qualifies.
    Any,
}

/// Filters the batches of a log in order, from the first one on.
pub(super) struct Filter {
    /// The last offset of each key in the dirty range, up to `mapped`.
    map: OffsetMap,
    mapped: Offset,
    /// Delete horizons up to this time have passed.
    now: Timestamp,
    /// The delete horizon for batches that get one in this cleaning.
    horizon: Timestamp,
    last_batches: LastBatches,
    transactions: Transactions,
    /// The leader epoch of the previous batch.
    epoch: LeaderEpoch,
    /// The first dirty offset.
    dirty_from: Offset,
    /// The first batch that could not be compacted.
    skipped: Option<Skipped>,
}

/// A batch that compaction leaves as it is. All later tombstones stay too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Skipped {
    /// Its base offset.
    pub offset: Offset,
    /// Why its records cannot be read. `None` if they can, but an earlier cleaner may have failed to read
    /// them.
    pub error: Option<BatchError>,
}

impl Filter {
    /// `map` covers the dirty range up to `mapped`, which must not exceed the last stable offset.
    pub(super) fn new(
        map: OffsetMap,
        mapped: Offset,
        last_batches: LastBatches,
        now: Timestamp,
        delete_retention_ms: i64,
    ) -> Filter {
        Filter {
            map,
            mapped,
            now,
            horizon: Timestamp(now.0.saturating_add(delete_retention_ms)),
            last_batches,
            transactions: Transactions::default(),
            epoch: LeaderEpoch::UNKNOWN,
            dirty_from: Offset::ZERO,
            skipped: None,
        }
    }

    /// Sets the offset from which the map covers the keys.
    pub(super) fn dirty_from(self, dirty_from: Offset) -> Filter {
        Filter { dirty_from, ..self }
    }

    /// Sets the log's aborted transactions. Without them, every transaction counts as committed.
    pub(super) fn with_transactions(self, transactions: Transactions) -> Filter {
        Filter { transactions, ..self }
    }

    /// The changes to the log's transactions since the last call.
    pub(super) fn take_transaction_changes(&mut self) -> TransactionChanges {
        self.transactions.take_changes()
    }

    /// With `keeps`, no delete horizon counts as passed.
    pub(super) fn keeping_tombstones(self, keeps: bool) -> Filter {
        Filter { now: if keeps { Timestamp(i64::MIN) } else { self.now }, ..self }
    }

    /// The first batch so far that could not be compacted.
    pub(super) fn skipped(&self) -> Option<Skipped> {
        self.skipped
    }

    fn skip(&mut self, header: &BatchHeader, error: Option<BatchError>) -> Retained {
        self.skipped.get_or_insert(Skipped { offset: header.base_offset, error });
        Retained::Whole
    }

    /// Filters the next batch.
    pub(super) fn filter_batch(
        &mut self,
        header: &BatchHeader,
        batch: &Bytes,
    ) -> Result<Retained, BatchError> {
        if header.base_offset >= self.mapped {
            return Ok(Retained::Whole);
        }
        let retained = match header.is_control() {
            true => self.filter_marker(header, batch)?,
            false => self.filter_data(header, batch),
        };
        let keep_header = header.leader_epoch > self.epoch || self.last_batches.contains(header);
        self.epoch = header.leader_epoch;
        Ok(match retained {
            Retained::Nothing if keep_header && header.record_count == 0 => Retained::Whole,
            Retained::Nothing if keep_header => Retained::Part(emptied(header)),
            retained => retained,
        })
    }

    fn filter_data(&mut self, header: &BatchHeader, batch: &Bytes) -> Retained {
        self.transactions.add_batch(header);
        if self.transactions.is_aborted(header) {
            return Retained::Nothing;
        }
        let all = records(batch);
        // The cleaner of release c6f19e4 could not read such framing, and kept values that later tombstones
        // delete. This cleaner gives a dirty batch standard framing, so a clean one that lacks it may hold
        // such a value.
        let is_irregular = matches!(all.framing(), Framing::Padded | Framing::JavaOnly);
        if is_irregular && header.base_offset < self.dirty_from {
            return self.skip(header, None);
        }
        let (mut kept, mut tombstones) = (0, false);
        for record in all.clone() {
            let record = match record {
                Ok(record) => record,
                Err(error) => return self.skip(header, Some(error)),
            };
            if self.should_retain(header, &record) {
                kept += 1;
                tombstones |= record.value.is_none()
                    && record.offset < self.mapped
                    && (record.offset >= self.dirty_from || !header.is_transactional());
            }
        }
        if kept == 0 {
            return Retained::Nothing;
        }
        let new_horizon = tombstones && header.delete_horizon().is_none();
        if kept == header.record_count && !new_horizon && !is_irregular {
            return Retained::Whole;
        }
        let all = all
            .map(|record| record.expect("read before"))
            .filter(|record| self.should_retain(header, record));
        Retained::Part(self.rebuilt(header, new_horizon, all))
    }

    fn should_retain(&self, header: &BatchHeader, record: &Record) -> bool {
        if record.offset >= self.mapped {
            return true;
        }
        let Some(key) = &record.key else { return false };
        let is_last = self.map.get(key).is_none_or(|last| record.offset >= last);
        let is_due = header.delete_horizon().is_some_and(|horizon| horizon <= self.now);
        is_last && (record.value.is_some() || !is_due || self.skipped.is_some())
    }

    fn filter_marker(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<Retained, BatchError> {
        if header.record_count == 0 {
            return Ok(Retained::Nothing);
        }
        if Marker::read(batch).is_none() {
            return Ok(Retained::Whole);
        }
        let used_by = self.transactions.add_marker(header);
        Ok(match header.delete_horizon() {
            _ if used_by == MarkerUse::Batches => Retained::Whole,
            Some(horizon) if horizon <= self.now && used_by == MarkerUse::Readers => {
                self.transactions.remove_marker(header);
                Retained::Nothing
            }
            Some(_) => Retained::Whole,
            None => {
                let all: Result<Vec<Record>, BatchError> = records(batch).collect();
                Retained::Part(self.rebuilt(header, true, all?))
            }
        })
    }

    fn rebuilt(
        &self,
        header: &BatchHeader,
        new_horizon: bool,
        kept: impl IntoIterator<Item = Record>,
    ) -> Bytes {
        let mut builder = BatchBuilder::in_place_of(header);
        if new_horizon {
            builder = builder.delete_horizon(self.horizon);
        }
        kept.into_iter().for_each(|record| builder.push_record(&record));
        builder.build()
    }
}

/// For each producer, the batch in the cleaned range that preserves its state.
#[derive(Clone, Debug, Default)]
pub(super) struct LastBatches(BTreeMap<ProducerId, LastBatch>);

impl LastBatches {
    /// Initializes the entries for a range that ends at `end` from the log's producer table.
    pub(super) fn below(end: Offset, producers: &Producers) -> LastBatches {
        let last = producers.iter().map(|(id, producer)| match producer.batches().last() {
            Some(last) if last.last_offset < end => (id, LastBatch::Record(last.last_offset)),
            Some(_) => (id, LastBatch::Any),
            None => (id, LastBatch::Marker(producer.epoch())),
        });
        LastBatches(last.collect())
    }

    /// Updates the entries with the next batch of the dirty range.
    pub(super) fn update(&mut self, header: &BatchHeader) {
        let this = header.last_offset();
        match self.0.get_mut(&header.producer_id) {
            Some(last @ LastBatch::Any) if !header.is_control() => *last = LastBatch::Record(this),
            Some(LastBatch::Record(last)) if !header.is_control() => *last = this.max(*last),
            _ => {}
        }
    }

    /// Whether this batch preserves its producer's state.
    fn contains(&self, header: &BatchHeader) -> bool {
        match self.0.get(&header.producer_id) {
            Some(LastBatch::Record(offset)) => header.last_offset() == *offset,
            Some(LastBatch::Marker(epoch)) => header.is_control() && header.producer_epoch == *epoch,
            Some(LastBatch::Any) => true,
            None => false,
        }
    }
}

/// The batch's header without any records.
pub(super) fn emptied(header: &BatchHeader) -> Bytes {
    Bytes::copy_from_slice(&header.emptied().to_bytes())
}

#[cfg(test)]
#[path = "filter_test.rs"]
mod tests;
