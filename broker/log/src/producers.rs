//! The producer state of a partition (KIP-98), which detects duplicate batches and sequence gaps.
//!
//! The table is derived from the log: every batch is applied in order, on leaders and followers alike. Only a
//! leader [validates](Draft::admit) a batch first, by the rules of Kafka's `ProducerAppendInfo`. A producer
//! stays in the table when its batches fall below the log start offset. An expired producer is unknown until
//! it sends again.
//!
//! ```text
//! unknown ──any first sequence──▶ known ──the next sequence──▶ known        the last five batches are cached
//!    ▲                              │ └──a later epoch, from sequence 0──▶ known
//!    └── idle for too long, or ─────┘
//!        too many producers
//! ```

mod encoding;
pub(crate) mod files;
mod marker;
mod producer;

pub(crate) use marker::Marker;
pub use producer::{Admission, BATCHES_MAX, BatchMetadata, Producer, ProducerStateError};

#[doc(hidden)]
pub use crate::deprecated::producers::*;
use model::{Offset, ProducerId, Timestamp};
use records::batch::BatchHeader;
use std::collections::BTreeMap;

/// Maximum number of producers per partition. When it is exceeded, a tenth of them are evicted: those without
/// an open transaction first, in the order of their last offsets. (Kafka has no limit, and can run out of
/// memory.)
pub const PRODUCERS_MAX: usize = 100_000;

/// The producers of one partition.
#[derive(Clone, Debug, Default)]
pub struct Producers {
    known: BTreeMap<ProducerId, ProducerEntry>,
    /// The offset after the last batch that may have changed the table.
    changed: Offset,
}

#[derive(Clone, Debug)]
struct ProducerEntry {
    producer: Producer,
    /// Whether the producer appended or was loaded since the last [`Producers::expire`].
    recently_active: bool,
}

impl Producers {
    /// The state of a producer.
    pub fn get(&self, id: ProducerId) -> Option<&Producer> {
        self.known.get(&id).map(|known| &known.producer)
    }

    /// All producers, in the order of their IDs.
    pub fn iter(&self) -> impl Iterator<Item = (ProducerId, &Producer)> {
        self.known.iter().map(|(id, known)| (*id, &known.producer))
    }

    /// The number of producers.
    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Starts a view of the table that includes admitted batches before they are appended.
    pub fn draft(&self) -> Draft<'_> {
        Draft { table: self, changed: BTreeMap::new() }
    }

    /// Applies a batch that is already in the log, without validation.
    pub(crate) fn apply(&mut self, header: &BatchHeader, marker: Option<Marker>) {
        if !header.has_producer_id() || (header.is_control() && marker.is_none()) {
            return;
        }
        let unknown = || ProducerEntry { producer: Producer::default(), recently_active: true };
        let known = self.known.entry(header.producer_id).or_insert_with(unknown);
        known.recently_active = true;
        match marker {
            None => known.producer.append(header),
            Some(marker) => known.producer.end_transaction(header.producer_epoch, marker),
        }
        self.changed = header.next_offset();
        self.evict_if_over(PRODUCERS_MAX);
    }

    /// Expires producers without an open transaction whose last batch has a timestamp at least `after_ms` old
    /// (`producer.id.expiration.ms`). Returns their number.
    ///
    /// A producer that was active since the last call is kept, so that a clock jump or old timestamps cannot
    /// disable the deduplication of a current retry. (Kafka uses only the clock.)
    pub(crate) fn expire(&mut self, now: Timestamp, after_ms: i64) -> usize {
        let before = self.known.len();
        self.known.retain(|_, known| {
            let recently_active = std::mem::take(&mut known.recently_active);
            recently_active || !known.producer.is_expired(now, after_ms)
        });
        before - self.known.len()
    }

    /// Whether no batch at or above `end` changed the table, so that it stays valid after a truncation to
    /// `end`.
    pub(crate) fn is_valid_at(&self, end: Offset) -> bool {
        self.changed <= end
    }

    /// Builds the table from a snapshot at offset `end`.
    fn from_snapshot(producers: BTreeMap<ProducerId, Producer>, end: Offset) -> Producers {
        let known = producers
            .into_iter()
            .map(|(id, producer)| (id, ProducerEntry { producer, recently_active: true }));
        let mut table = Producers { known: known.collect(), changed: end };
        table.evict_if_over(PRODUCERS_MAX);
        table
    }

    fn evict_if_over(&mut self, max: usize) {
        if self.known.len() <= max {
            return;
        }
        let mut oldest: Vec<_> = self
            .known
            .iter()
            .map(|(id, ProducerEntry { producer, .. })| {
                (producer.transaction.is_some(), producer.last_offset(), *id)
            })
            .collect();
        oldest.sort_unstable();
        for (_, _, id) in oldest.into_iter().take(max.div_ceil(10)) {
            self.known.remove(&id);
        }
    }
}

/// The table plus batches that are admitted but not yet appended. Dropping it leaves the table unchanged.
pub struct Draft<'a> {
    table: &'a Producers,
    changed: BTreeMap<ProducerId, Producer>,
}

impl Draft<'_> {
    /// The state of a producer after the admitted batches.
    pub fn get(&self, id: ProducerId) -> Option<&Producer> {
        self.changed.get(&id).or_else(|| self.table.get(id))
    }

    /// Validates a client's batch, whose offset is already assigned. Adds it to the draft if it is to be
    /// appended.
    pub fn admit(&mut self, header: &BatchHeader) -> Result<Admission, ProducerStateError> {
        if !header.has_producer_id() {
            return Ok(Admission::Append);
        }
        let id = header.producer_id;
        let known = self.get(id);
        let admission = match known {
            Some(producer) => producer.validate(header)?,
            None => Producer::default().validate(header)?,
        };
        if admission == Admission::Append {
            let mut producer = known.cloned().unwrap_or_default();
            producer.append(header);
            self.changed.insert(id, producer);
        }
        Ok(admission)
    }
}

#[cfg(test)]
#[path = "producers_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "producers_test.rs"]
mod tests;
