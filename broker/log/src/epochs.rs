//! The leader epoch cache (KIP-101): the start offset of each epoch, which followers and consumers use to
//! detect divergence.
//!
//! `leader-epoch-checkpoint` may omit epochs that start above the recovery point, because recovery finds
//! those in the batches. It must contain all epochs below, so the sync that makes an epoch's first batch
//! durable also writes the file.

use crate::Log;
use crate::checkpoint::{CheckpointError, decode_lines, encode_checked_lines, read_text, replace_or_remove};
use bytes::Bytes;
use model::{EpochEnd, EpochStart, LeaderEpoch, Offset};
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, DiskErrorKind};
use std::path::Path;

/// The file's name in the partition's directory.
pub(crate) const FILE: &str = "leader-epoch-checkpoint";

/// The epochs of one log, oldest first. Epochs and start offsets both strictly increase.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub(crate) struct LeaderEpochCache {
    entries: Vec<EpochStart>,
}

impl LeaderEpochCache {
    /// The epochs, oldest first.
    pub(crate) fn entries(&self) -> &[EpochStart] {
        &self.entries
    }

    /// The latest epoch.
    pub(crate) fn latest(&self) -> Option<LeaderEpoch> {
        self.entries.last().map(|entry| entry.epoch)
    }

    /// Records that `epoch` starts at `start`, and removes entries with an equal or higher epoch or start
    /// offset. Returns whether anything changed.
    pub(crate) fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        assert!(
            epoch >= LeaderEpoch(0) && start >= Offset::ZERO,
            "invalid epoch {epoch} or start offset {start}"
        );
        if self.entries.last().is_some_and(|last| last.epoch == epoch && last.start <= start) {
            return false;
        }
        self.entries.retain(|entry| entry.epoch < epoch && entry.start < start);
        self.entries.push(EpochStart { epoch, start });
        self.assert_invariants();
        true
    }

    /// Removes epochs that start at or above `end`, the new log end. Returns whether anything changed.
    pub(crate) fn truncate_from_end(&mut self, end: Offset) -> bool {
        let before = self.entries.len();
        self.entries.retain(|entry| entry.start < end);
        self.entries.len() != before
    }

    /// Removes epochs that end at or below `start`, and moves the oldest remaining one to `start`. Returns
    /// whether anything changed.
    pub(crate) fn truncate_from_start(&mut self, start: Offset) -> bool {
        let covering = self.entries.partition_point(|entry| entry.start <= start);
        if covering == 0 || (covering == 1 && self.entries[0].start == start) {
            return false;
        }
        self.entries.drain(..covering - 1);
        self.entries[0].start = start;
        true
    }

    /// A copy that is limited to a log that spans `start..end`.
    pub(crate) fn within(&self, start: Offset, end: Offset) -> LeaderEpochCache {
        let mut within = self.clone();
        within.truncate_from_end(end);
        within.truncate_from_start(start);
        within
    }

    /// The end offset of `epoch` in a log that ends at `log_end`. `None` if the epoch is unknown or above the
    /// latest.
    pub(crate) fn end_of(&self, epoch: LeaderEpoch, log_end: Offset) -> Option<EpochEnd> {
        if epoch == LeaderEpoch::UNKNOWN {
            return None;
        }
        if self.latest() == Some(epoch) {
            return Some(EpochEnd { epoch, end: log_end });
        }
        let above = self.entries.partition_point(|entry| entry.epoch <= epoch);
        let next = self.entries.get(above)?;
        // If the epoch is older than all entries, its records are deleted and the follower starts at the log
        // start.
        let floor = above.checked_sub(1).map_or(epoch, |index| self.entries[index].epoch);
        Some(EpochEnd { epoch: floor, end: next.start })
    }

    /// The last epoch up to `epoch` that has records in a log that ends at `log_end`, and its end offset.
    pub(crate) fn records_up_to(&self, epoch: LeaderEpoch, log_end: Offset) -> Option<EpochEnd> {
        let above = self.entries.partition_point(|entry| entry.epoch <= epoch && entry.start < log_end);
        let last = self.entries[..above].last()?;
        Some(EpochEnd {
            epoch: last.epoch,
            end: self.entries.get(above).map_or(log_end, |next| next.start.min(log_end)),
        })
    }

    /// The epoch in which the record at `offset` was, or would be, written.
    pub(crate) fn at(&self, offset: Offset) -> Option<LeaderEpoch> {
        let after = self.entries.partition_point(|entry| entry.start <= offset);
        after.checked_sub(1).map(|index| self.entries[index].epoch)
    }

    /// Whether a batch has the epoch of its offsets, as far as both are known.
    pub(crate) fn agrees_with(&self, header: &BatchHeader) -> bool {
        header.leader_epoch == LeaderEpoch::UNKNOWN
            || self.at(header.last_offset()).is_none_or(|epoch| epoch == header.leader_epoch)
    }

    /// Content of the checkpoint file.
    pub(crate) fn encode(&self) -> Bytes {
        encode_checked_lines(self.entries.iter().map(|entry| format!("{} {}", entry.epoch, entry.start)))
    }

    fn decode(text: &str) -> Result<LeaderEpochCache, String> {
        let entries = decode_lines(text, |fields| match fields {
            [epoch, start] => {
                let entry = EpochStart {
                    epoch: LeaderEpoch(epoch.parse().ok()?),
                    start: Offset(start.parse().ok()?),
                };
                (entry.epoch >= LeaderEpoch(0) && entry.start >= Offset::ZERO).then_some(entry)
            }
            _ => None,
        })?;
        let mut epochs = LeaderEpochCache::default();
        for entry in entries {
            epochs.assign(entry.epoch, entry.start);
        }
        Ok(epochs)
    }

    fn assert_invariants(&self) {
        let ascending = |pair: &[EpochStart]| pair[0].epoch < pair[1].epoch && pair[0].start < pair[1].start;
        assert!(self.entries.windows(2).all(ascending), "epochs out of order: {:?}", self.entries);
    }
}

impl<D: Disk> Log<D> {
    /// Whether the checkpoint lacks an epoch after `listed`, as when an older file was restored. The last
    /// batch that it assigns to `listed` then has a later epoch. No checksum covers that field, so the batch
    /// counts only if its predecessor agrees, or if it is a control batch of the metadata log.
    pub(crate) async fn lacks_epoch_after(&self, listed: LeaderEpoch) -> bool {
        let last = self.header_before(self.records_up_to(listed).end).await;
        let Some(last) = last.filter(|last| last.leader_epoch > listed) else { return false };
        (last.is_control() && !self.config.producers)
            || self
                .header_before(last.base_offset)
                .await
                .is_some_and(|it| it.leader_epoch == last.leader_epoch)
    }

    /// The header of the batch that ends at `end`, if it is readable.
    async fn header_before(&self, end: Offset) -> Option<BatchHeader> {
        let last = Some(Offset(end.0 - 1)).filter(|last| *last >= self.start)?;
        BatchHeader::parse(&self.slice(last, end, 1, true).read().await.ok()?).ok()
    }
}

/// Reads the checkpoint. Returns `None` if it is missing, empty, unreadable or corrupt. Recovery then
/// rebuilds it from the batches.
pub(crate) async fn load<D: Disk>(disk: &D, dir: &Path) -> Result<Option<LeaderEpochCache>, DiskError> {
    match read_text(disk, &dir.join(FILE)).await {
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        Ok(Some(text)) if !text.is_empty() => Ok(LeaderEpochCache::decode(&text).ok()),
        _ => Ok(None),
    }
}

/// Durably replaces the checkpoint. On a full disk, removes it instead, so that the next start reads all
/// batches. Returns whether it was stored.
pub(crate) async fn store<D: Disk>(disk: &D, dir: &Path, content: Bytes) -> Result<bool, DiskError> {
    replace_or_remove(disk, dir, FILE, content).await
}

#[cfg(test)]
#[path = "epochs_test.rs"]
mod tests;
