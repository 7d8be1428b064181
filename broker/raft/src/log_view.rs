//! The quorum's view of the local log: its start and end, the start of each epoch, and the latest snapshot.
//! The log itself is in the server, which reports every change.

use model::{DurableEnd, LeaderEpoch, LogEnd, Offset};
pub use model::{EpochEnd, EpochStart, SnapshotId};

/// The result of validating a fetch position against the leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FetchValidation {
    /// The logs match up to the fetch offset.
    Valid,
    /// The logs diverge. Holds the end of the follower's last epoch, or of the closest earlier one, in this
    /// log.
    Diverging(EpochEnd),
    /// The next records are no longer in the log, so the follower needs this snapshot.
    Snapshot(SnapshotId),
}

/// A log's start, end, epochs and snapshot are inconsistent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the metadata log's epochs are inconsistent with its records")]
pub struct InconsistentLog;

/// The offsets and epochs of the metadata log, initialized by recovery and updated by inputs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogView {
    /// The snapshot at which the log starts, or offset 0 in epoch 0 for a complete log. Invariant: `base.end
    /// <= durable <= end`.
    base: SnapshotId,
    /// The latest snapshot. Invariant: present when `base.end > 0`, and at or above it.
    snapshot: Option<SnapshotId>,
    end: LogEnd,
    durable: DurableEnd,
    /// The epochs of the records from `base.end` on. Invariant: both fields strictly ascend, all in
    /// `[base.end, end)`.
    epochs: Vec<EpochStart>,
}

impl LogView {
    /// A log without records.
    pub const EMPTY: LogView = LogView {
        base: SnapshotId { end: Offset(0), epoch: LeaderEpoch(0) },
        snapshot: None,
        end: LogEnd(Offset(0)),
        durable: DurableEnd(Offset(0)),
        epochs: Vec::new(),
    };

    /// The view of a recovered log. No record counts as durable until the next fsync. Fails if the parts are
    /// inconsistent, for example after the files were edited by hand.
    pub fn recovered(
        base: SnapshotId,
        snapshot: Option<SnapshotId>,
        epochs: Vec<EpochStart>,
        end: LogEnd,
    ) -> Result<LogView, InconsistentLog> {
        let view = LogView { base, snapshot, end, durable: DurableEnd(base.end), epochs };
        if view.is_consistent() { Ok(view) } else { Err(InconsistentLog) }
    }

    /// The log start offset.
    pub fn start(&self) -> Offset {
        self.base.end
    }

    /// One past the last record.
    pub fn end(&self) -> LogEnd {
        self.end
    }

    /// One past the last durable record.
    pub fn durable(&self) -> DurableEnd {
        self.durable
    }

    /// Whether all records are durable.
    pub(crate) fn is_durable(&self) -> bool {
        self.durable.0 == self.end.0
    }

    /// The latest snapshot.
    pub fn snapshot(&self) -> Option<SnapshotId> {
        self.snapshot
    }

    /// The epoch of the last record, and the log end. The epoch is 0 if the log never had a record.
    pub fn last(&self) -> EpochEnd {
        let epoch = self.epochs.last().map_or(self.base.epoch, |last| last.epoch);
        EpochEnd { epoch, end: self.end.0 }
    }

    /// The epoch of the record before `end`, which is not below the log start.
    pub fn epoch_before(&self, end: Offset) -> LeaderEpoch {
        self.epochs.iter().rfind(|entry| entry.start < end).map_or(self.base.epoch, |entry| entry.epoch)
    }

    /// The end of `epoch`, or of the closest earlier epoch that has records.
    pub(crate) fn end_of(&self, epoch: LeaderEpoch) -> EpochEnd {
        let after = self.epochs.partition_point(|entry| entry.epoch <= epoch);
        let end = self.epochs.get(after).map_or(self.end.0, |next| next.start);
        let epoch = match after.checked_sub(1) {
            Some(at) => self.epochs[at].epoch,
            None => self.base.epoch,
        };
        EpochEnd { epoch, end }
    }

    /// Whether there is a record of `epoch` below `offset`.
    pub(crate) fn has_epoch_below(&self, epoch: LeaderEpoch, offset: Offset) -> bool {
        let in_log = self.epochs.iter().any(|entry| entry.epoch == epoch && entry.start < offset);
        in_log || (self.base.epoch == epoch && self.base.end > Offset::ZERO && self.base.end <= offset)
    }

    /// Validates the position of a follower whose log ends at `from` in `last_epoch` (KIP-595, KIP-630).
    pub(crate) fn validate_fetch(&self, from: Offset, last_epoch: LeaderEpoch) -> FetchValidation {
        let below = from < self.base.end || last_epoch < self.base.epoch;
        let other_base = from == self.base.end && last_epoch != self.base.epoch;
        if let Some(snapshot) = self.snapshot
            && (below || (other_base && self.base.end > Offset::ZERO))
        {
            return FetchValidation::Snapshot(snapshot);
        }
        let ours = self.end_of(last_epoch);
        if ours.epoch != last_epoch || ours.end < from {
            return FetchValidation::Diverging(ours);
        }
        FetchValidation::Valid
    }

    /// The offset to truncate to, given the diverging epoch from the leader.
    pub(crate) fn truncation_offset(&self, theirs: EpochEnd) -> Offset {
        let ours = self.end_of(theirs.epoch);
        if ours.epoch == theirs.epoch { ours.end.min(theirs.end) } else { ours.end }
    }

    /// Records an append of batches with these epochs.
    pub(crate) fn appended(&mut self, epochs: &[EpochStart], end: LogEnd) {
        assert!(end >= self.end, "the log shrank from {} to {end}", self.end);
        for entry in epochs {
            if self.epochs.last().is_none_or(|last| entry.epoch > last.epoch) {
                // An epoch that began below the log start gets its entry here.
                self.epochs.push(EpochStart { epoch: entry.epoch, start: entry.start.max(self.end.0) });
            }
        }
        self.end = end;
        self.assert_invariants();
    }

    /// Records a completed fsync.
    pub(crate) fn synced(&mut self, end: DurableEnd) {
        assert!(end.0 <= self.end.0, "durable up to {end}, appended up to {}", self.end);
        // The log may report a durable end below its start.
        self.durable = self.durable.max(end);
    }

    /// Records a durable truncation to `to`.
    pub(crate) fn truncated(&mut self, to: Offset) {
        assert!(self.base.end <= to && to <= self.end.0, "truncated to {to}: {self:?}");
        self.end = LogEnd(to);
        self.durable = self.durable.min(DurableEnd(to));
        self.epochs.truncate(self.epochs.partition_point(|entry| entry.start < to));
        self.assert_invariants();
    }

    /// Records a new snapshot of this log.
    pub(crate) fn snapshot_taken(&mut self, id: SnapshotId) {
        assert!(self.base.end <= id.end && id.end <= self.end.0, "snapshot {id:?} is outside the log");
        self.snapshot = self.snapshot.max(Some(id));
    }

    /// Records that the log start offset advanced to the end of the snapshot `base`.
    pub(crate) fn advance_start(&mut self, base: SnapshotId) {
        assert!(Some(base) <= self.snapshot, "the log start advanced to {base:?}, which no snapshot covers");
        assert!(
            self.base.end <= base.end && base.end <= self.durable.0,
            "invalid new log start {base:?}: {self:?}"
        );
        let kept = self.epochs.partition_point(|entry| entry.start <= base.end);
        // The epoch that spans the new log start now begins there.
        let spanning = self.epochs[..kept].last().map(|entry| entry.epoch);
        self.epochs.drain(..kept);
        if let Some(epoch) = spanning
            && base.end < self.epochs.first().map_or(self.end.0, |next| next.start)
        {
            self.epochs.insert(0, EpochStart { epoch, start: base.end });
        }
        self.base = base;
        self.assert_invariants();
    }

    /// Records that a snapshot from the leader durably replaced the log, which is now empty and starts at the
    /// snapshot's end.
    pub(crate) fn replaced(&mut self, id: SnapshotId) {
        *self = LogView {
            base: id,
            snapshot: Some(id),
            end: LogEnd(id.end),
            durable: DurableEnd(id.end),
            epochs: Vec::new(),
        };
    }

    pub(crate) fn assert_invariants(&self) {
        assert!(self.is_consistent(), "{self:?}");
    }

    fn is_consistent(&self) -> bool {
        let ends = self.base.end <= self.durable.0 && self.durable.0 <= self.end.0;
        let snapshot = self.snapshot >= Some(self.base).filter(|base| base.end > Offset::ZERO);
        let ascending = |pair: &[EpochStart]| pair[0].epoch < pair[1].epoch && pair[0].start < pair[1].start;
        let within = match (self.epochs.first(), self.epochs.last()) {
            (Some(first), Some(last)) => {
                first.epoch >= self.base.epoch && first.start == self.base.end && last.start < self.end.0
            }
            _ => self.end.0 == self.base.end,
        };
        ends && snapshot && within && self.epochs.windows(2).all(ascending)
    }
}

#[cfg(test)]
#[path = "log_view_test.rs"]
mod tests;
