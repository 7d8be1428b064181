//! Reports of corrupt logs, from the tasks that find them to the task that repairs replicas
//! (`replication::replica_repair`).

use log::{Damage, InvalidBatch, ReadError};
use model::{Offset, PartitionKey};
use records::batch::BatchError;
use runtime::DiskErrorKind;
use tokio::sync::mpsc;

/// Capacity of the report queue. A dropped report is repeated by the next read of the same data.
const REPORTS_MAX: usize = 1024;

/// Sender of corruption reports. Cheap to clone.
#[derive(Clone, Debug)]
pub struct CorruptionReporter {
    reports: mpsc::Sender<CorruptionReport>,
}

/// Receiver of corruption reports, held until the task starts.
pub struct CorruptionReceiver {
    pub(crate) reports: mpsc::Receiver<CorruptionReport>,
}

/// Corruption in an open log, or `None` if a shard has recorded some itself.
pub(crate) type CorruptionReport = Option<(PartitionKey, Damage)>;

/// A corrupt log, as its shard lists it.
#[derive(Clone, Copy, Debug)]
pub struct CorruptLogStatus {
    pub partition: PartitionKey,
    /// Whether the log is open, and readable except at the corruption.
    pub is_open: bool,
    /// Whether a read error has kept it from opening.
    pub is_unreadable: bool,
    /// The disk space that a repair needs. `None` unless the log waits for the controller.
    pub refetched_bytes: Option<u64>,
}

impl CorruptionReporter {
    /// Creates the channel.
    pub fn new() -> (CorruptionReporter, CorruptionReceiver) {
        let (sender, receiver) = mpsc::channel(REPORTS_MAX);
        (CorruptionReporter { reports: sender }, CorruptionReceiver { reports: receiver })
    }

    /// Reports corruption in an open log.
    pub fn report(&self, partition: PartitionKey, damage: Damage) {
        let _ = self.reports.try_send(Some((partition, damage)));
    }

    /// Reports corruption in the segment of an open log that has `offset`.
    pub fn report_at(&self, partition: PartitionKey, offset: Offset) {
        self.report(partition, Damage::Segment(offset));
    }

    /// Makes the repair task list the shards' corrupt logs. A full queue has the same effect.
    pub fn wake(&self) {
        let _ = self.reports.try_send(None);
    }
}

/// Whether local corruption can have caused `flaw`. Old message formats and records that a producer sent
/// malformed are the same on all replicas.
pub fn is_local_corruption(flaw: &InvalidBatch) -> bool {
    match flaw {
        InvalidBatch::Batch(
            BatchError::UnsupportedMagic(0 | 1)
            | BatchError::Record { .. }
            | BatchError::BytesAfterRecords { .. },
        ) => false,
        InvalidBatch::Batch(_)
        | InvalidBatch::Offset { .. }
        | InvalidBatch::Epoch { .. }
        | InvalidBatch::TooFar => true,
    }
}

/// The damage, if a read failed because of corrupt data or a disk error.
pub fn damage_of(error: &ReadError) -> Option<Damage> {
    match error {
        ReadError::Corrupt { path, flaw, .. } => is_local_corruption(flaw).then(|| Damage::in_file(path)),
        ReadError::Disk(error) => matches!(error.kind, DiskErrorKind::Unreadable | DiskErrorKind::Io)
            .then(|| Damage::in_file(&error.path)),
        ReadError::Gone | ReadError::Replaced => None,
    }
}
