//! The producer state without a log or files, for the simulator of the cores.

use super::files::ProducerState;
use super::{Producers, encoding};
use crate::AbortedTransactions;
use bytes::Bytes;
use model::{Offset, Timestamp};
use records::batch::BatchHeader;

/// A partition's producer state. The caller keeps the batches and the snapshots.
#[derive(Default)]
pub struct InMemoryProducerState(ProducerState);

impl InMemoryProducerState {
    /// The producers.
    pub fn table(&self) -> &Producers {
        &self.0.table
    }

    /// The aborted transactions.
    pub fn aborted(&self) -> &AbortedTransactions {
        &self.0.transactions.aborted
    }

    /// The first offset of the oldest transaction that has no marker below `high_watermark`.
    pub fn first_unstable_offset(&self, high_watermark: Offset) -> Option<Offset> {
        self.0.unstable.first_ended_from(high_watermark).or(self.0.table.first_open_offset())
    }

    /// Applies a batch that is in the log. Only a marker needs its `bytes`.
    pub fn apply(&mut self, header: &BatchHeader, bytes: &Bytes) {
        self.0.apply(header, || bytes.clone());
    }

    /// Expires idle producers, and returns their number.
    pub fn expire(&mut self, now: Timestamp, after_ms: i64) -> usize {
        self.0.table.expire(now, after_ms)
    }

    /// The content of a snapshot file.
    pub fn snapshot(&self) -> Bytes {
        encoding::encode(&self.0.table)
    }

    /// Replaces the table with a snapshot that was taken at `end`. Returns `None` if the snapshot is corrupt.
    pub fn load(&mut self, snapshot: &[u8], end: Offset) -> Option<()> {
        encoding::decode(snapshot, end).map(|table| self.0.table = table)
    }

    /// Drops the markers from `end` on. Returns whether the table is still valid.
    pub fn truncate(&mut self, end: Offset) -> bool {
        self.0.transactions.aborted.remove(|marker| marker >= end);
        self.0.unstable.truncate(end);
        self.0.table.is_valid_at(end)
    }
}
