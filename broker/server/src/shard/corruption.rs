//! Reports of corrupt logs, from the tasks that find them to the task that repairs replicas
//! (`replication::replica_repair`).

use log::Flaw;
use log::ReadError;
use model::PartitionKey;
use records::batch::BatchError;
use runtime::DiskErrorKind;
use std::sync::Weak;
use tokio::sync::mpsc;

/// Notices that may wait. One more of a log that is open is lost: whoever reads there again finds the same.
const FOUND_MAX: usize = 1024;

/// Where damage is told. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Damage {
    found: mpsc::Sender<Found>,
}

/// The other end, until the task begins.
pub struct Damages {
    pub(crate) found: mpsc::Receiver<Found>,
}

#[derive(Debug)]
pub(crate) struct Found {
    pub partition: PartitionKey,
    pub state: State,
    pub lasts: Option<Weak<()>>,
}

/// What a damaged log is good for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// It is open, and can be read but for the damaged place.
    Open,
    /// It can't be opened.
    Closed,
    /// It can't be opened now, because the disk does not give it back.
    Unreadable,
}

impl Damage {
    /// Both ends.
    pub fn new() -> (Damage, Damages) {
        let (sender, receiver) = mpsc::channel(FOUND_MAX);
        (Damage { found: sender }, Damages { found: receiver })
    }

    /// Something is damaged in a log that is open.
    pub fn found(&self, partition: PartitionKey) {
        let _ = self.found.try_send(Found { partition, state: State::Open, lasts: None });
    }

    /// The same, where no reader will find it again: it is seen to for as long as `lasts` lives. False when nobody can hear it now.
    pub fn lasts(&self, partition: PartitionKey, lasts: Weak<()>) -> bool {
        self.found.try_send(Found { partition, state: State::Open, lasts: Some(lasts) }).is_ok()
    }

    /// A log is so damaged that it can't be opened. False when nobody can see to it.
    pub fn closed(&self, partition: PartitionKey) -> bool {
        self.found.try_send(Found { partition, state: State::Closed, lasts: None }).is_ok()
    }

    /// The disk does not give back all of a log that is to be opened. False when nobody can see to it.
    pub fn unreadable(&self, partition: PartitionKey) -> bool {
        self.found.try_send(Found { partition, state: State::Unreadable, lasts: None }).is_ok()
    }
}

/// Whether a log can have got this flaw on its disk. Batches of the formats before this one, and records that somebody has written so, are
/// the same on all replicas.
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

/// Whether a read has failed because of what is on the disk, or of the disk.
pub fn is_unreadable(error: &ReadError) -> bool {
    match error {
        ReadError::Corrupt { flaw, .. } => is_flaw(flaw),
        ReadError::Disk(error) => matches!(error.kind, DiskErrorKind::Unreadable | DiskErrorKind::Io),
        ReadError::Gone | ReadError::Replaced => false,
    }
}
