//! Reports of corrupt logs, from the tasks that find them to the task that repairs replicas
//! (`replication::replica_repair`).

use log::{InvalidBatch, ReadError};
use model::PartitionKey;
use records::batch::BatchError;
use runtime::DiskErrorKind;
use std::sync::Weak;
use tokio::sync::mpsc;

/// Capacity of the report queue. A dropped report for an open log is repeated by the next read of the same
/// data.
const REPORTS_MAX: usize = 1024;

/// Sender of corruption reports. Cheap to clone.
#[derive(Clone, Debug)]
pub struct CorruptionReporter {
    report: mpsc::Sender<CorruptionReport>,
}

/// Receiver of corruption reports, held until the task starts.
pub struct CorruptionReceiver {
    pub(crate) report: mpsc::Receiver<CorruptionReport>,
}

#[derive(Debug)]
pub(crate) struct CorruptionReport {
    pub partition: PartitionKey,
    pub state: CorruptLogState,
    pub alive: Option<Weak<()>>,
}

/// How usable a corrupt log is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CorruptLogState {
    /// The log is open, and readable except at the corruption.
    Open,
    /// The log cannot be opened.
    Closed,
    /// A read error currently prevents opening the log.
    Unreadable,
}

impl CorruptionReporter {
    /// Creates the channel.
    pub fn new() -> (CorruptionReporter, CorruptionReceiver) {
        let (sender, receiver) = mpsc::channel(REPORTS_MAX);
        (CorruptionReporter { report: sender }, CorruptionReceiver { report: receiver })
    }

    /// Reports corruption in an open log.
    pub fn report(&self, partition: PartitionKey) {
        let _ =
            self.report.try_send(CorruptionReport { partition, state: CorruptLogState::Open, alive: None });
    }

    /// Reports corruption that no read will find again. The repair is retried while `lasts` is alive. Returns
    /// false if the report was not queued.
    pub fn report_persistent(&self, partition: PartitionKey, alive: Weak<()>) -> bool {
        self.report
            .try_send(CorruptionReport { partition, state: CorruptLogState::Open, alive: Some(alive) })
            .is_ok()
    }

    /// Reports a log that is too corrupt to open. Returns false if the report was not queued.
    pub fn report_unopenable(&self, partition: PartitionKey) -> bool {
        self.report
            .try_send(CorruptionReport { partition, state: CorruptLogState::Closed, alive: None })
            .is_ok()
    }

    /// Reports a log that a read error prevents from opening. Returns false if the report was not queued.
    pub fn report_unreadable(&self, partition: PartitionKey) -> bool {
        self.report
            .try_send(CorruptionReport { partition, state: CorruptLogState::Unreadable, alive: None })
            .is_ok()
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

/// Whether a read failed because of corrupt data or a disk error.
pub fn is_unreadable(error: &ReadError) -> bool {
    match error {
        ReadError::Corrupt { flaw, .. } => is_local_corruption(flaw),
        ReadError::Disk(error) => matches!(error.kind, DiskErrorKind::Unreadable | DiskErrorKind::Io),
        ReadError::Gone | ReadError::Replaced => false,
    }
}
