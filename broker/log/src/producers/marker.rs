//! Reads the transaction marker from a control batch, and validates the markers that a leader appends.

use super::Producer;
use bytes::Bytes;
use model::Timestamp;
use records::batch::{BatchHeader, records};
use records::control::{ControlRecord, TransactionMarker};

/// The fields of a transaction marker that the producer state needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Marker {
    /// Epoch of the coordinator that wrote it.
    pub(crate) coordinator_epoch: i32,
    /// The marker's timestamp.
    pub(crate) timestamp: Timestamp,
    /// False for a commit marker.
    pub(crate) aborts: bool,
}

/// The reason why a leader rejects a transaction marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MarkerError {
    /// The marker belongs to an earlier transaction of the producer.
    #[error("a marker with producer epoch {found} cannot end a transaction of epoch {known}")]
    ProducerEpoch {
        /// The marker's producer epoch.
        found: i16,
        /// The producer's current epoch.
        known: i16,
    },
    /// A later coordinator has written a marker for the producer.
    #[error("coordinator epoch {found} is older than the current epoch {known}")]
    CoordinatorEpoch {
        /// The marker's coordinator epoch.
        found: i32,
        /// The coordinator epoch of the producer's last marker.
        known: i32,
    },
}

impl Marker {
    /// Whether the batch may hold a marker, so that its records must be read.
    pub(crate) fn is_in(header: &BatchHeader) -> bool {
        header.is_control() && header.has_producer_id()
    }

    /// Reads the marker of a control batch. Returns `None` for another control type, or if the cleaner
    /// removed the record.
    pub(crate) fn read(batch: &Bytes) -> Option<Marker> {
        let record = records(batch).next()?.ok()?;
        let (aborts, marker) = match ControlRecord::decode(&record).ok()? {
            ControlRecord::Abort(marker) => (true, marker),
            ControlRecord::Commit(marker) => (false, marker),
            _ => return None,
        };
        Some(Marker { coordinator_epoch: marker.coordinator_epoch, timestamp: record.timestamp, aborts })
    }
}

impl Producer {
    /// Validates a marker that a transaction coordinator has sent.
    ///
    /// From transaction version 2 on, a marker has a higher epoch than its transaction. So a marker with the
    /// epoch of the open transaction is a late one of the transaction before it (KAFKA-19446). Without an
    /// open transaction it is a retry, which must succeed (KAFKA-19999). The highest epoch cannot be raised.
    pub(super) fn validate_marker(
        &self,
        marker: &TransactionMarker,
        transaction_version: i8,
    ) -> Result<(), MarkerError> {
        let (found, known) = (marker.producer_epoch, self.epoch);
        let needs_higher = transaction_version >= 2 && self.transaction.is_some() && known < i16::MAX;
        if found < known || (needs_higher && found == known) {
            return Err(MarkerError::ProducerEpoch { found, known });
        }
        let (found, known) = (marker.coordinator_epoch, self.coordinator_epoch);
        if found < known {
            return Err(MarkerError::CoordinatorEpoch { found, known });
        }
        Ok(())
    }
}
