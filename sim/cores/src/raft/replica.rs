//! One replica of the cluster in [`super::cluster`].

use bytes::Bytes;
use model::{LeaderEpoch, LogEnd, Offset};
use raft::{Batches, ElectionState, EpochStart, Input, LogView, Quorum, RequestId, SnapshotId, Token};
use std::collections::BTreeMap;

/// A replica and its disk. The log is modelled as the epoch of each record: epoch and offset determine a
/// record, so two logs with the same epoch at an offset have the same record there.
pub(crate) struct Replica {
    pub(crate) quorum: Option<Quorum>,
    /// Number of the current process, incremented by each crash.
    pub(crate) incarnation: u32,
    /// Number of the current disk, incremented by each replacement.
    pub(crate) disk: u32,
    pub(crate) file: Option<ElectionState>,
    pub(crate) log: Vec<LeaderEpoch>,
    /// The snapshot at which the log starts.
    pub(crate) base: SnapshotId,
    pub(crate) snapshot: Option<SnapshotId>,
    /// Epochs of the records that `base` replaces, kept for comparison.
    pub(crate) snapshot_epochs: Vec<LeaderEpoch>,
    /// End of the records that survive a crash.
    pub(crate) durable: usize,
    /// End of the records that the current process has fsynced.
    pub(crate) synced: usize,
    pub(crate) written: u64,
    pub(crate) fail_append: bool,
    /// Requests that this replica has not responded to yet.
    pub(crate) tokens: BTreeMap<Token, (usize, u32, RequestId)>,
    pub(crate) next_token: u64,
    /// Whether the disk has the voter's complete election state. False from a replacement until the next
    /// persist.
    pub(crate) intact: bool,
    pub(crate) received: super::expected::Received,
}

impl Replica {
    pub(crate) fn all(&self) -> Vec<LeaderEpoch> {
        self.snapshot_epochs.iter().chain(&self.log).copied().collect()
    }

    pub(crate) fn end(&self) -> usize {
        self.snapshot_epochs.len() + self.log.len()
    }

    pub(crate) fn epoch_at(&self, at: Offset) -> Option<LeaderEpoch> {
        self.snapshot_epochs.iter().chain(&self.log).nth(at.0 as usize).copied()
    }

    pub(crate) fn view(&self) -> LogView {
        let epochs = epochs(&self.log, self.snapshot_epochs.len());
        LogView::recovered(self.base, self.snapshot, epochs, LogEnd(offset(self.end()))).expect("fits")
    }

    /// Appends records unless the append is to fail, and returns the result for the core.
    pub(crate) fn append(&mut self, records: impl IntoIterator<Item = LeaderEpoch>) -> Input {
        if std::mem::take(&mut self.fail_append) {
            return Input::AppendFailed;
        }
        self.log.extend(records);
        Input::Appended { end: LogEnd(offset(self.end())) }
    }

    /// Reads up to three records starting at `from`, as the leader's log would.
    pub(crate) fn read(&self, from: usize) -> Option<Batches> {
        let at = from.checked_sub(self.snapshot_epochs.len()).expect("read below the log's start");
        let records = &self.log[at..self.log.len().min(at + 3)];
        let (base, end) = (offset(from), offset(from + records.len()));
        (!records.is_empty()).then(|| Batches {
            bytes: Bytes::new(),
            base,
            end,
            epochs: epochs(records, from),
        })
    }
}

/// The start of each epoch in records that begin at `base`.
fn epochs(records: &[LeaderEpoch], base: usize) -> Vec<EpochStart> {
    let mut epochs: Vec<EpochStart> = Vec::new();
    for (at, epoch) in records.iter().enumerate() {
        if epochs.last().is_none_or(|last| last.epoch != *epoch) {
            epochs.push(EpochStart { epoch: *epoch, start: offset(base + at) });
        }
    }
    epochs
}

pub(crate) fn offset(at: usize) -> Offset {
    Offset(at as i64)
}
