//! Reports of corrupt logs, from the tasks that find them to the task that repairs replicas
//! (`replication::replica_repair`).

use log::Flaw;
use log::ReadError;
use model::PartitionKey;
use records::batch::BatchError;
use runtime::DiskErrorKind;
use std::sync::Weak;
use tokio::sync::mpsc;

/// Capacity of the report queue. A dropped report for an open log is repeated by the next read of the same
/// data.
const FOUND_MAX: usize = 1024;

/// Sender of corruption reports. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Damage {
    found: mpsc::Sender<Found>,
}

/// Receiver of corruption reports, held until the task starts.
pub struct Damages {
    pub(crate) found: mpsc::Receiver<Found>,
}

#[derive(Debug)]
pub(crate) struct Found {
    pub partition: PartitionKey,
    pub state: State,
    pub lasts: Option<Weak<()>>,
}

/// How usable a corrupt log is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The log is open, and readable except at the corruption.
    Open,
    /// The log cannot be opened.
    Closed,
    /// A read error currently prevents opening the log.
    Unreadable,
}

impl Damage {
    /// Creates the channel.
    pub fn new() -> (Damage, Damages) {
        let (sender, receiver) = mpsc::channel(FOUND_MAX);
        (Damage { found: sender }, Damages { found: receiver })
    }

    /// Reports corruption in an open log.
    pub fn found(&self, partition: PartitionKey) {
        let _ = self.found.try_send(Found { partition, state: State::Open, lasts: None });
    }

    /// Reports corruption that no read will find again. The repair is retried while `lasts` is alive. Returns
    /// false if the report was not queued.
    pub fn lasts(&self, partition: PartitionKey, lasts: Weak<()>) -> bool {
        self.found.try_send(Found { partition, state: State::Open, lasts: Some(lasts) }).is_ok()
    }

    /// Reports a log that is too corrupt to open. Returns false if the report was not queued.
    pub fn closed(&self, partition: PartitionKey) -> bool {
        self.found.try_send(Found { partition, state: State::Closed, lasts: None }).is_ok()
    }

    /// Reports a log that a read error prevents from opening. Returns false if the report was not queued.
    pub fn unreadable(&self, partition: PartitionKey) -> bool {
        self.found.try_send(Found { partition, state: State::Unreadable, lasts: None }).is_ok()
    }
}

/// Whether local corruption can have caused `flaw`. Old message formats and records that a producer sent
/// malformed are the same on all replicas.
pub fn is_flaw(flaw: &Flaw) -> bool {
    match flaw {
        Flaw::Batch(
            BatchError::UnsupportedMagic(0 | 1)
            | BatchError::Record { .. }
            | BatchError::BytesAfterRecords { .. },
        ) => false,
        Flaw::Batch(_) | Flaw::Offset { .. } | Flaw::Epoch { .. } | Flaw::TooFar => true,
    }
}

/// Whether a read failed because of corrupt data or a disk error.
pub fn is_unreadable(error: &ReadError) -> bool {
    match error {
        ReadError::Corrupt { flaw, .. } => is_flaw(flaw),
        ReadError::Disk(error) => matches!(error.kind, DiskErrorKind::Unreadable | DiskErrorKind::Io),
        ReadError::Gone | ReadError::Replaced => false,
    }
}
