//! Reports of corrupt logs, from the tasks that find them to the task that repairs replicas
//! (`replication::replica_repair`), which passes them to the shards.

use log::{Damage, ReadError};
use model::{Offset, PartitionKey};
use runtime::{DiskError, DiskErrorKind};
use std::sync::Arc;
use tokio::sync::{Notify, mpsc};

/// Capacity of the report queue. A dropped report is repeated by the next read of the same data.
const REPORTS_MAX: usize = 1024;

/// Sender of corruption reports. Cheap to clone.
#[derive(Clone, Debug)]
pub struct CorruptionReporter {
    reports: mpsc::Sender<CorruptionReport>,
    suspected: Arc<Notify>,
}

/// Receiver of corruption reports, held until the task starts.
pub struct CorruptionReceiver {
    pub reports: mpsc::Receiver<CorruptionReport>,
}

/// An offset in a segment that seems corrupt, or `None` if a shard has recorded corruption itself.
pub type CorruptionReport = Option<(PartitionKey, Offset)>;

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
        (
            CorruptionReporter { reports: sender, suspected: Arc::default() },
            CorruptionReceiver { reports: receiver },
        )
    }

    /// Reports corruption in the segment of an open log that has `offset`.
    pub(crate) fn report_at(&self, partition: PartitionKey, offset: Offset) {
        let _ = self.reports.try_send(Some((partition, offset)));
    }

    /// Makes the repair task list the shards' corrupt logs. A full queue has the same effect.
    pub fn wake(&self) {
        let _ = self.reports.try_send(None);
    }

    /// Makes `replication::segment_repair` list the shards' repairs.
    pub(crate) fn wake_segment_repair(&self) {
        self.suspected.notify_one();
    }

    /// Waits for that call. Cancel-safe.
    pub async fn segments_suspected(&self) {
        self.suspected.notified().await;
    }
}

/// The base offset of the segment, if a defect of its files may have made a read fail.
pub fn suspected_segment(error: &ReadError) -> Option<Offset> {
    let (ReadError::Corrupt { path, .. } | ReadError::Disk(DiskError { path, .. })) = error else {
        return None;
    };
    // Such an error is no defect, but a leader must not keep its partition if it lasts.
    let is_io = matches!(error, ReadError::Disk(DiskError { kind: DiskErrorKind::Io, .. }));
    match Damage::in_file(path) {
        Damage::Segment(base) => (is_io || error.defect().is_some()).then_some(base),
        _ => None,
    }
}
