//! The state of one producer in one partition: its epoch, its last batches, and the validation of its next
//! batch.
//!
//! The rules are those of Kafka's `ProducerStateEntry` and `ProducerAppendInfo`: KIP-98, and KIP-360 for
//! producers that are unknown because their records were deleted or they expired. A batch that precedes the
//! cached batches is out of order: it may be a new batch of a producer that has restarted its sequence.

use super::Marker;
use model::{Offset, Timestamp};
use records::batch::BatchHeader;

/// Number of batches cached per producer. It equals the maximum number of in-flight requests of an idempotent
/// client.
pub const BATCHES_MAX: usize = 5;

/// The state of one producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Producer {
    /// Its epoch; -1 before its first batch.
    pub(super) epoch: i16,
    /// Its last batches in this epoch, oldest first, at most [`BATCHES_MAX`]. Empty after a marker with a new
    /// epoch.
    pub(super) batches: Vec<BatchMetadata>,
    /// Epoch of the coordinator that ended its last transaction; -1 before that.
    pub(super) coordinator_epoch: i32,
    /// The max timestamp of its last batch or marker.
    pub(super) timestamp: Timestamp,
    /// The first offset of its open transaction.
    pub(super) transaction: Option<Offset>,
}

/// The cached metadata of a producer's batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchMetadata {
    /// Sequence number of its last record.
    pub last_sequence: i32,
    /// Offset of its last record.
    pub last_offset: Offset,
    /// Its last offset minus its first. Its sequence numbers differ by the same amount.
    pub offset_delta: i32,
    /// Its max timestamp, or the log append time.
    pub timestamp: Timestamp,
}

/// The outcome for a batch that passes producer validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// The batch is next in sequence and must be appended.
    Append,
    /// The batch is a duplicate of this cached batch.
    Duplicate(BatchMetadata),
    /// Never returned. A batch that is older than the cached ones is [`ProducerStateError::OutOfOrder`].
    Written {
        /// An exclusive upper bound of its offsets.
        below: Offset,
    },
}

/// The reason why producer validation rejects a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProducerStateError {
    /// The producer has already written with a later epoch.
    #[error("producer epoch {found} is older than the current epoch {known}")]
    StaleEpoch {
        /// The batch's epoch.
        found: i16,
        /// The producer's current epoch.
        known: i16,
    },
    /// Earlier batches are missing, or the batch is too old to be recognized as a duplicate, or a new epoch
    /// does not start at sequence 0.
    #[error("out of order sequence number {found}; the last one is {last}")]
    OutOfOrder {
        /// Sequence number of its first record.
        found: i32,
        /// The last sequence number in the log, or -1 if the batch's epoch has none.
        last: i32,
    },
    /// The batch is transactional, but the producer has no open transaction.
    #[error("transactional batch without an open transaction")]
    NoTransaction,
    /// The batch is not transactional, but the producer has an open transaction.
    #[error("non-transactional batch during an open transaction")]
    InTransaction,
}

impl BatchMetadata {
    fn from_header(header: &BatchHeader) -> BatchMetadata {
        BatchMetadata {
            last_sequence: header.last_sequence(),
            last_offset: header.last_offset(),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        }
    }

    /// Offset of its first record.
    pub fn first_offset(&self) -> Offset {
        Offset(self.last_offset.0.saturating_sub(self.offset_delta.into()))
    }

    /// Sequence number of its first record. They wrap from the highest int32 to 0.
    pub fn first_sequence(&self) -> i32 {
        self.last_sequence.wrapping_sub(self.offset_delta) & i32::MAX
    }
}

impl Default for Producer {
    /// An unknown producer.
    fn default() -> Producer {
        Producer {
            epoch: -1,
            batches: Vec::new(),
            coordinator_epoch: -1,
            timestamp: Timestamp::NONE,
            transaction: None,
        }
    }
}

impl Producer {
    /// Its epoch; -1 before its first batch.
    pub fn epoch(&self) -> i16 {
        self.epoch
    }

    /// Its last batches, oldest first.
    pub fn batches(&self) -> &[BatchMetadata] {
        &self.batches
    }

    /// The first offset of its open transaction.
    pub fn transaction(&self) -> Option<Offset> {
        self.transaction
    }

    /// Whether it has an open transaction in `epoch`. An open transaction of an earlier epoch does not count:
    /// its marker is still to come, and the next transaction has to add the partition again (KAFKA-18575).
    pub fn is_in_transaction(&self, epoch: i16) -> bool {
        self.transaction.is_some() && self.epoch == epoch
    }

    /// The max timestamp of its last batch or marker.
    pub fn timestamp(&self) -> Timestamp {
        self.timestamp
    }

    /// Epoch of the coordinator that ended its last transaction; -1 before that.
    pub fn coordinator_epoch(&self) -> i32 {
        self.coordinator_epoch
    }

    /// The offset of its last record, or -1 if no batch is cached.
    pub fn last_offset(&self) -> Offset {
        self.batches.last().map_or(Offset(-1), |last| last.last_offset)
    }

    /// The sequence number of its last record, or -1 if no batch is cached.
    pub fn last_sequence(&self) -> i32 {
        self.batches.last().map_or(-1, |last| last.last_sequence)
    }

    /// Validates a client's batch. The checks run in Kafka's order: duplicate, epoch, transaction, sequence.
    pub(super) fn validate(
        &self,
        header: &BatchHeader,
        may_begin: bool,
    ) -> Result<Admission, ProducerStateError> {
        if let Some(batch) = self.find_duplicate(header) {
            return Ok(Admission::Duplicate(batch));
        }
        self.validate_epoch(header, may_begin)?;
        let (epoch, first) = (header.producer_epoch, header.base_sequence);
        let next = match (self.epoch, self.last_sequence()) {
            // An unknown producer's records may have been deleted, so any sequence is accepted.
            (-1, _) => true,
            (known, _) if known != epoch => first == 0,
            (_, i32::MAX) => first == 0,
            (_, last) => first == last + 1,
        };
        if !next {
            let last = if epoch == self.epoch { self.last_sequence() } else { -1 };
            return Err(ProducerStateError::OutOfOrder { found: first, last });
        }
        if self.transaction.is_some() && !header.is_transactional() {
            return Err(ProducerStateError::InTransaction);
        }
        Ok(Admission::Append)
    }

    /// Validates a batch's epoch. A transactional batch also needs an open transaction, unless `may_begin`.
    pub(super) fn validate_epoch(
        &self,
        header: &BatchHeader,
        may_begin: bool,
    ) -> Result<(), ProducerStateError> {
        let epoch = header.producer_epoch;
        if epoch < self.epoch {
            return Err(ProducerStateError::StaleEpoch { found: epoch, known: self.epoch });
        }
        if header.is_transactional() && !may_begin && !self.is_in_transaction(epoch) {
            return Err(ProducerStateError::NoTransaction);
        }
        Ok(())
    }

    /// The cached batch with the same epoch and sequence numbers.
    fn find_duplicate(&self, header: &BatchHeader) -> Option<BatchMetadata> {
        if header.producer_epoch != self.epoch {
            return None;
        }
        let (first, last) = (header.base_sequence, header.last_sequence());
        let same = |batch: &&BatchMetadata| batch.first_sequence() == first && batch.last_sequence == last;
        self.batches.iter().find(same).copied()
    }

    /// Applies a data batch that is in the log.
    pub(super) fn append(&mut self, header: &BatchHeader) {
        self.set_epoch(header.producer_epoch);
        self.cache_batch(BatchMetadata::from_header(header));
        self.timestamp = header.max_timestamp;
        if header.is_transactional() {
            self.transaction.get_or_insert(header.base_offset);
        }
    }

    /// Applies a transaction marker that is in the log.
    pub(super) fn end_transaction(&mut self, epoch: i16, marker: Marker) {
        self.set_epoch(epoch);
        self.coordinator_epoch = marker.coordinator_epoch;
        self.timestamp = marker.timestamp;
        self.transaction = None;
    }

    pub(super) fn cache_batch(&mut self, batch: BatchMetadata) {
        if self.batches.len() == BATCHES_MAX {
            self.batches.remove(0);
        }
        self.batches.push(batch);
    }

    pub(super) fn is_expired(&self, now: Timestamp, after_ms: i64) -> bool {
        self.transaction.is_none() && now.0.saturating_sub(self.timestamp.0) >= after_ms
    }

    fn set_epoch(&mut self, epoch: i16) {
        if self.epoch != epoch {
            self.batches.clear();
            self.epoch = epoch;
        }
    }
}
