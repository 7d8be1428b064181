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

pub(crate) mod encoding;
pub(crate) mod files;
mod in_memory;
mod marker;
mod producer;
pub(crate) mod replay;

pub use in_memory::InMemoryProducerState;
pub(crate) use marker::Marker;
pub use marker::MarkerError;
pub use producer::{Admission, BATCHES_MAX, BatchMetadata, Producer, ProducerStateError};

use model::{Offset, ProducerId, Timestamp};
use records::batch::BatchHeader;
use records::control::TransactionMarker;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of producers per partition. When it is exceeded, a tenth of them are evicted, in the order
/// of their last offsets. A producer with an open transaction is never evicted. (Kafka has no limit, and can
/// run out of memory.)
pub const PRODUCERS_MAX: usize = 100_000;

/// Maximum number of open transactions per partition. The leader must not begin more.
pub const OPEN_TRANSACTIONS_MAX: usize = PRODUCERS_MAX / 2;

/// The writer of a batch, which selects the rules that the leader applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendOrigin {
    /// A producer.
    Client,
    /// A coordinator that writes in a producer's transaction. Its batches have no sequence numbers.
    Coordinator,
}

/// The producers of one partition.
#[derive(Clone, Debug, Default)]
pub struct Producers {
    /// Shared with the copy that `Log::detach` leaves.
    known: Arc<BTreeMap<ProducerId, ProducerEntry>>,
    /// The first offset and the producer of each open transaction.
    open: BTreeSet<(Offset, ProducerId)>,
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

    /// The number of open transactions.
    pub fn open_transactions(&self) -> usize {
        self.open.len()
    }

    /// The first offset of the oldest open transaction.
    pub fn first_open_offset(&self) -> Option<Offset> {
        self.open.first().map(|(first, _)| *first)
    }

    /// Whether a coordinator has written a marker for any of the producers.
    pub(crate) fn has_markers(&self) -> bool {
        self.iter().any(|(_, producer)| producer.coordinator_epoch >= 0)
    }

    /// Whether any of the producers uses transactions.
    pub(crate) fn has_transactions(&self) -> bool {
        !self.open.is_empty() || self.has_markers()
    }

    /// Closes all open transactions, without a marker.
    pub(crate) fn forget_transactions(&mut self) {
        for (_, id) in std::mem::take(&mut self.open) {
            Arc::make_mut(&mut self.known)
                .get_mut(&id)
                .expect("an open transaction has a producer")
                .producer
                .transaction = None;
        }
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
        let known = Arc::make_mut(&mut self.known).entry(header.producer_id).or_insert_with(unknown);
        known.recently_active = true;
        let before = known.producer.transaction;
        match marker {
            None => known.producer.append(header),
            Some(marker) => known.producer.end_transaction(header.producer_epoch, marker),
        }
        match (before, known.producer.transaction) {
            (None, Some(first)) => drop(self.open.insert((first, header.producer_id))),
            (Some(first), None) => drop(self.open.remove(&(first, header.producer_id))),
            _ => {}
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
        Arc::make_mut(&mut self.known).retain(|_, known| {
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
        let open = producers.iter().filter_map(|(id, producer)| Some((producer.transaction?, *id))).collect();
        let known = producers
            .into_iter()
            .map(|(id, producer)| (id, ProducerEntry { producer, recently_active: true }));
        let mut table = Producers { known: Arc::new(known.collect()), open, changed: end };
        table.evict_if_over(PRODUCERS_MAX);
        table
    }

    fn evict_if_over(&mut self, max: usize) {
        // A Kafka leader has no limit on open transactions, and its follower must keep them all.
        if self.known.len() <= max.max(2 * self.open.len()) {
            return;
        }
        let mut oldest: Vec<_> = self
            .known
            .iter()
            .filter(|(_, known)| known.producer.transaction.is_none())
            .map(|(id, known)| (known.producer.last_offset(), *id))
            .collect();
        oldest.sort_unstable();
        for (_, id) in oldest.into_iter().take(max.div_ceil(10)) {
            Arc::make_mut(&mut self.known).remove(&id);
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
    /// appended. The batch cannot begin a transaction.
    pub fn admit(&mut self, header: &BatchHeader) -> Result<Admission, ProducerStateError> {
        self.admit_from(AppendOrigin::Client, header, false)
    }

    /// As [`Draft::admit`], for any writer. With `may_begin`, a transactional batch may begin a transaction:
    /// the caller knows that the transaction coordinator will write a marker to this partition.
    pub fn admit_from(
        &mut self,
        origin: AppendOrigin,
        header: &BatchHeader,
        may_begin: bool,
    ) -> Result<Admission, ProducerStateError> {
        if !header.has_producer_id() {
            return Ok(Admission::Append);
        }
        let (id, unknown) = (header.producer_id, Producer::default());
        let known = self.get(id).unwrap_or(&unknown);
        let admission = match origin {
            AppendOrigin::Client => known.validate(header, may_begin)?,
            AppendOrigin::Coordinator => {
                known.validate_epoch(header, may_begin).map(|()| Admission::Append)?
            }
        };
        if admission == Admission::Append {
            let mut producer = known.clone();
            producer.append(header);
            self.changed.insert(id, producer);
        }
        Ok(admission)
    }

    /// Validates a transaction marker, and adds it to the draft. `transaction_version` is that of the
    /// marker's transaction.
    pub fn admit_marker(
        &mut self,
        marker: &TransactionMarker,
        transaction_version: i8,
    ) -> Result<(), MarkerError> {
        let mut producer = self.get(marker.producer_id).cloned().unwrap_or_default();
        producer.validate_marker(marker, transaction_version)?;
        let (coordinator_epoch, aborts) = (marker.coordinator_epoch, !marker.committed);
        let timestamp = producer.timestamp;
        producer.end_transaction(marker.producer_epoch, Marker { coordinator_epoch, timestamp, aborts });
        self.changed.insert(marker.producer_id, producer);
        Ok(())
    }
}

/// Decodes a snapshot that was taken at offset `end`. `None` if it is invalid.
pub(crate) fn decode_snapshot(bytes: &[u8], end: Offset) -> Option<Producers> {
    encoding::decode(bytes, end)
}

#[cfg(test)]
#[path = "producers_test.rs"]
mod tests;
