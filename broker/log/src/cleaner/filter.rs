//! What is left of a batch: the rules of Kafka's `Cleaner`, of which no offset ever changes.
//!
//! | record | stays |
//! |---|---|
//! | beyond what the map knows | always, as its batch is |
//! | without a key | never |
//! | the last one of its key | always, if it has a value |
//! | a tombstone, if that is the last one of its key | until the delete horizon of its batch (KIP-534) |
//! | an abort marker | always: the transaction index lists it, and a consumer skips its producer's batches until it sees it |
//! | a commit marker | until nothing of the transaction was left in the cleaning before, and its horizon has passed |
//!
//! A batch gets its delete horizon when it is cleaned for the first time: what a tombstone replaces is gone then, and whoever
//! reads the log has `delete.retention.ms` to get past the tombstone. A batch that has lost all records goes as well, unless
//! more than records is known by it: the last sequence number of its producer (KAFKA-5490), or where a leader's epoch begins.
//! Recovery may have to tell both from the batches, and what lies beyond the cleaned part may be lost then: so the last batch
//! within it counts, whatever a producer has sent since. (Kafka looks at the last one of all.)
//!
//! A log of an earlier release may hold a batch that cannot be read. It stays whole, and so does every tombstone after it:
//! the batch may hold a value that one of them deletes.
//!
//! The cleaner does not tell aborted records from committed ones, so transactional records replace nothing, and their
//! tombstones stay.

use super::offset_map::OffsetMap;
use crate::producers::{Marker, Producers};
use bytes::Bytes;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{BatchBuilder, BatchError, BatchHeader, Record, records};
use records::compression::Framing;
use records::control::ControlRecord;
use std::collections::{BTreeMap, BTreeSet};

/// What is left of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Left {
    /// All of it.
    Whole,
    /// This, in its place.
    Part(Bytes),
    /// Nothing.
    Nothing,
}

/// By what the log knows a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Last {
    /// Its last record.
    Record(Offset),
    /// The end of a transaction in this epoch, in which it has written nothing else.
    Marker(i16),
    /// Any of its batches may be the last one that counts.
    Any,
}

/// Judges the batches of a log from its first one on.
pub(super) struct Filter {
    /// The last offset of every key of the dirty part, as far as `mapped`.
    map: OffsetMap,
    mapped: Offset,
    now: Timestamp,
    /// The delete horizon of what is cleaned now for the first time.
    horizon: Timestamp,
    lasts: Lasts,
    /// Producers of whose present transaction a batch has come.
    in_transaction: BTreeSet<ProducerId>,
    /// Of the batch before.
    epoch: LeaderEpoch,
    /// Where the dirty part begins.
    dirty_from: Offset,
    /// The first batch that could not be compacted.
    skipped: Option<Skipped>,
}

/// A batch that compaction leaves as it is. All later tombstones stay too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Skipped {
    /// Its base offset.
    pub offset: Offset,
    /// Why its records cannot be read. `None` if they can, but an earlier cleaner may have failed to read them.
    pub error: Option<BatchError>,
}

impl Filter {
    /// `map` knows the dirty part up to `mapped`, which is not beyond the log's last stable offset.
    pub(super) fn new(
        (map, mapped): (OffsetMap, Offset),
        lasts: Lasts,
        now: Timestamp,
        delete_retention_ms: i64,
    ) -> Filter {
        Filter {
            map,
            mapped,
            now,
            horizon: Timestamp(now.0.saturating_add(delete_retention_ms)),
            lasts,
            in_transaction: BTreeSet::new(),
            epoch: LeaderEpoch::UNKNOWN,
            dirty_from: Offset::ZERO,
            skipped: None,
        }
    }

    /// Sets the offset from which the map knows the keys.
    pub(super) fn dirty_from(self, dirty_from: Offset) -> Filter {
        Filter { dirty_from, ..self }
    }

    /// The first batch so far that could not be compacted.
    pub(super) fn skipped(&self) -> Option<Skipped> {
        self.skipped
    }

    fn skip(&mut self, header: &BatchHeader, error: Option<BatchError>) -> Left {
        self.skipped.get_or_insert(Skipped { offset: header.base_offset, error });
        Left::Whole
    }

    /// What is left of the next batch.
    pub(super) fn pass(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<Left, BatchError> {
        if header.base_offset >= self.mapped {
            return Ok(Left::Whole);
        }
        let left = match header.is_control() {
            true => self.marker(header, batch)?,
            false => self.data(header, batch),
        };
        let remembered = header.leader_epoch > self.epoch || self.lasts.has(header);
        self.epoch = header.leader_epoch;
        Ok(match left {
            Left::Nothing if remembered && header.record_count == 0 => Left::Whole,
            Left::Nothing if remembered => Left::Part(emptied(header)),
            left => left,
        })
    }

    fn data(&mut self, header: &BatchHeader, batch: &Bytes) -> Left {
        if header.is_transactional() {
            self.in_transaction.insert(header.producer_id);
        }
        let all = records(batch);
        // The cleaner of release c6f19e4 could not read such framing, and kept values that later tombstones delete. This
        // cleaner gives a dirty batch standard framing, so a clean one that lacks it may hold such a value.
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
            if self.stays(header, &record) {
                kept += 1;
                tombstones |= record.value.is_none() && record.offset < self.mapped;
            }
        }
        if kept == 0 {
            return Left::Nothing;
        }
        let new_horizon = tombstones && !header.is_transactional() && header.delete_horizon().is_none();
        if kept == header.record_count && !new_horizon && !is_irregular {
            return Left::Whole;
        }
        let all = all.map(|record| record.expect("read before")).filter(|record| self.stays(header, record));
        Left::Part(self.rebuilt(header, new_horizon, all))
    }

    fn stays(&self, header: &BatchHeader, record: &Record) -> bool {
        if record.offset >= self.mapped {
            return true;
        }
        let Some(key) = &record.key else { return false };
        let is_last = self.map.get(key).is_none_or(|last| record.offset >= last);
        let is_due = header.delete_horizon().is_some_and(|horizon| horizon <= self.now);
        is_last && (record.value.is_some() || !is_due || header.is_transactional() || self.skipped.is_some())
    }

    fn marker(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<Left, BatchError> {
        if header.record_count == 0 {
            return Ok(Left::Nothing);
        }
        let is_over = Marker::read(batch).is_some() && !self.in_transaction.remove(&header.producer_id);
        Ok(match header.delete_horizon() {
            _ if !is_over || is_abort(batch) => Left::Whole,
            Some(horizon) if horizon <= self.now => Left::Nothing,
            Some(_) => Left::Whole,
            None => {
                let all: Result<Vec<Record>, BatchError> = records(batch).collect();
                Left::Part(self.rebuilt(header, true, all?))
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

/// By what the part of a log that is to be cleaned knows its producers.
#[derive(Clone, Debug, Default)]
pub(super) struct Lasts(BTreeMap<ProducerId, Last>);

impl Lasts {
    /// Of a part that ends at `end`, as far as the log's own table tells.
    pub(super) fn below(end: Offset, producers: &Producers) -> Lasts {
        let last = producers.iter().map(|(id, producer)| match producer.batches().last() {
            Some(last) if last.last_offset < end => (id, Last::Record(last.last_offset)),
            Some(_) => (id, Last::Any),
            None => (id, Last::Marker(producer.epoch())),
        });
        Lasts(last.collect())
    }

    /// Takes note of the next batch of the dirty part.
    pub(super) fn note(&mut self, header: &BatchHeader) {
        let this = header.last_offset();
        match self.0.get_mut(&header.producer_id) {
            Some(last @ Last::Any) if !header.is_control() => *last = Last::Record(this),
            Some(Last::Record(last)) if !header.is_control() => *last = this.max(*last),
            _ => {}
        }
    }

    /// Whether a producer is known by this batch.
    fn has(&self, header: &BatchHeader) -> bool {
        match self.0.get(&header.producer_id) {
            Some(Last::Record(offset)) => header.last_offset() == *offset,
            Some(Last::Marker(epoch)) => header.is_control() && header.producer_epoch == *epoch,
            Some(Last::Any) => true,
            None => false,
        }
    }
}

fn is_abort(batch: &Bytes) -> bool {
    let first = records(batch).next().and_then(Result::ok);
    first.is_some_and(|record| matches!(ControlRecord::decode(&record), Ok(ControlRecord::Abort(_))))
}

/// A batch that has lost its records.
pub(super) fn emptied(header: &BatchHeader) -> Bytes {
    Bytes::copy_from_slice(&header.emptied().to_bytes())
}

#[cfg(test)]
#[path = "filter_test.rs"]
mod tests;
