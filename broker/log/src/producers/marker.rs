//! Reads the transaction marker from a control batch.

use bytes::Bytes;
use model::Timestamp;
use records::batch::{BatchHeader, records};
use records::control::ControlRecord;

/// The fields of a transaction marker that the producer table needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Marker {
    /// Epoch of the coordinator that wrote it.
    pub(crate) coordinator_epoch: i32,
    /// The marker's timestamp.
    pub(crate) timestamp: Timestamp,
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
        match ControlRecord::decode(&record).ok()? {
            ControlRecord::Abort(marker) | ControlRecord::Commit(marker) => {
                Some(Marker { coordinator_epoch: marker.coordinator_epoch, timestamp: record.timestamp })
            }
            _ => None,
        }
    }
}
