//! The reference model of one producer in a partition. It keeps every batch of the current epoch.

use log::producers::{Admission, AppendOrigin, BatchMetadata, MarkerError, ProducerStateError};
use model::{Offset, Timestamp};
use records::batch::BatchHeader;
use records::control::TransactionMarker;

/// The number of batches whose offsets a retry can get.
const CACHED: usize = 5;

#[derive(Clone, Debug)]
pub(super) struct Expected {
    pub(super) epoch: i16,
    pub(super) coordinator_epoch: i32,
    pub(super) timestamp: Timestamp,
    pub(super) transaction: Option<Offset>,
    pub(super) batches: Vec<BatchHeader>,
    /// Whether the producer has appended or was loaded since the last expiry check.
    pub(super) is_active: bool,
}

pub(super) static UNKNOWN: Expected = Expected {
    epoch: -1,
    coordinator_epoch: -1,
    timestamp: Timestamp::NONE,
    transaction: None,
    batches: Vec::new(),
    is_active: true,
};

/// Sequence numbers wrap from the highest int32 to 0.
pub(super) fn advance(sequence: i32, count: i32) -> i32 {
    (i64::from(sequence) + i64::from(count)).rem_euclid(1 << 31) as i32
}

fn sequence_after(batch: &BatchHeader) -> i32 {
    advance(batch.base_sequence, batch.record_count)
}

pub(super) fn metadata(batch: &BatchHeader) -> BatchMetadata {
    BatchMetadata {
        last_sequence: if batch.base_sequence < 0 { -1 } else { advance(sequence_after(batch), -1) },
        last_offset: batch.last_offset(),
        offset_delta: batch.record_count - 1,
        timestamp: batch.max_timestamp,
    }
}

impl Expected {
    pub(super) fn cached(&self) -> &[BatchHeader] {
        &self.batches[self.batches.len().saturating_sub(CACHED)..]
    }

    pub(super) fn next_sequence(&self, epoch: i16) -> i32 {
        self.batches.last().filter(|_| epoch == self.epoch).map_or(0, sequence_after)
    }

    /// The state that a snapshot restores.
    pub(super) fn in_snapshot(&self) -> Expected {
        Expected { batches: self.cached().to_vec(), is_active: true, ..*self }
    }

    pub(super) fn admit(
        &self,
        origin: AppendOrigin,
        batch: &BatchHeader,
        may_begin: bool,
    ) -> Result<Admission, ProducerStateError> {
        let (epoch, is_client) = (batch.producer_epoch, origin == AppendOrigin::Client);
        if is_client
            && epoch == self.epoch
            && let Some(admission) = self.find(batch)
        {
            return Ok(admission);
        }
        let continues = self.transaction.is_some() && epoch == self.epoch;
        if epoch < self.epoch {
            Err(ProducerStateError::StaleEpoch { found: epoch, known: self.epoch })
        } else if batch.is_transactional() && !may_begin && !continues {
            Err(ProducerStateError::NoTransaction)
        } else if is_client && self.epoch >= 0 && batch.base_sequence != self.next_sequence(epoch) {
            let last = self.batches.last().filter(|_| epoch == self.epoch);
            let last = last.map_or(-1, |it| metadata(it).last_sequence);
            Err(ProducerStateError::OutOfOrder { found: batch.base_sequence, last })
        } else if self.transaction.is_some() && !batch.is_transactional() {
            Err(ProducerStateError::InTransaction)
        } else {
            Ok(Admission::Append)
        }
    }

    /// Finds a batch among the cached ones.
    fn find(&self, batch: &BatchHeader) -> Option<Admission> {
        let range = |it: &BatchHeader| (it.base_sequence, it.record_count);
        self.cached().iter().find(|it| range(it) == range(batch)).map(|it| Admission::Duplicate(metadata(it)))
    }

    pub(super) fn admit_marker(&self, marker: &TransactionMarker, version: i8) -> Result<(), MarkerError> {
        let bump = i16::from(version == 2 && self.transaction.is_some());
        if marker.producer_epoch < self.epoch.saturating_add(bump) {
            Err(MarkerError::ProducerEpoch { found: marker.producer_epoch, known: self.epoch })
        } else if marker.coordinator_epoch < self.coordinator_epoch {
            Err(MarkerError::CoordinatorEpoch {
                found: marker.coordinator_epoch,
                known: self.coordinator_epoch,
            })
        } else {
            Ok(())
        }
    }

    pub(super) fn append(&mut self, batch: &BatchHeader, marker: Option<TransactionMarker>) {
        if batch.producer_epoch != self.epoch {
            self.batches.clear();
        }
        (self.epoch, self.timestamp, self.is_active) = (batch.producer_epoch, batch.max_timestamp, true);
        if let Some(marker) = marker {
            (self.transaction, self.coordinator_epoch) = (None, marker.coordinator_epoch);
        } else {
            self.transaction = self.transaction.or(batch.is_transactional().then_some(batch.base_offset));
            self.batches.push(*batch);
        }
    }
}
