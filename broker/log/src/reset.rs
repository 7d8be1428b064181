//! Resets a log: replaces it with an empty one at another offset. This happens when a follower installs a
//! snapshot (KIP-630), and when all records of a log have been deleted.
//!
//! A power loss can persist directory changes in any order, so the segments cannot be removed atomically. The
//! commit point is instead the creation of a marker file, `%020d.start-over`:
//!
//! ```text
//! 1. create the marker, durably        from here on, opening the log completes the reset
//! 2. remove the segments and producer snapshots, durably
//! 3. rename the marker to the first segment, durably        appends are safe only after this
//! ```
//!
//! Only the marker needs disk space. If a separate segment had to be created, a disk that filled up in
//! between would leave neither log. The epoch checkpoint may describe the old log until the next sync, so
//! opening ignores epochs outside the log.

use crate::Log;
use crate::checkpoint::non_retriable;
use crate::epochs::LeaderEpochCache;
use crate::names::{self, segment_file};
use crate::producers::files::{self, ProducerState};
use crate::segment::{ActiveSegment, remove_segment};
use model::{LogEnd, Offset};
use runtime::{Disk, DiskError, OpenMode};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

impl<D: Disk> Log<D> {
    /// Durably replaces the log with an empty one at any offset `at`, without epochs or producers. A crash
    /// leaves either the old log or the empty one. If `at` is below the checkpointed recovery point or log
    /// start offset, the caller must durably lower those first. The snapshot that replaces the records below
    /// `at` should also be durable.
    ///
    /// An outstanding sync ticket no longer advances the durable end. An outstanding slice returns the old
    /// data or an error. If there is no space for the marker, this returns that shortage,
    /// nothing has changed, and the caller may retry. Any other error marks the log as failed. The future
    /// must be polled to completion.
    pub async fn reset_to(&mut self, at: Offset) -> Result<(), DiskError> {
        if let Some(failure) = self.durability.failure() {
            return Err(failure.clone());
        }
        assert!(!self.removing, "reset during a segment removal");
        self.empty_buffer().await?;
        self.durability.snapshot.discard();
        self.leave_journal().await?;
        self.remove_index_mark().await?;
        self.shorten_list(Offset::ZERO).await?;
        self.compaction.truncated(at);
        let bases: Vec<Offset> =
            self.sealed.iter().map(|segment| segment.base).chain([self.active.base]).collect();
        let old = OldFiles { segments: &bases, snapshots: &self.producer_state.snapshots };
        match replace(&self.disk, &self.dir, old, at).await {
            Ok(active) => self.active = active,
            Err(ResetError::Unchanged(error)) => return Err(error),
            Err(ResetError::Incomplete(error)) => {
                let error = non_retriable(error);
                self.durability.set_failed(&error);
                return Err(error);
            }
        }
        self.sealed = Arc::default();
        let mut transactions = std::mem::take(&mut self.producer_state.transactions);
        transactions.aborted = Default::default();
        self.producer_state = ProducerState { transactions, ..ProducerState::default() };
        self.oldest = None;
        (self.start, self.remote_start) = (at, None);
        self.end = LogEnd(at);
        self.epochs = LeaderEpochCache::default();
        self.durability.reset(self.end);
        let removed = self.save_aborted().await.map_err(non_retriable);
        removed.inspect_err(|error| self.durability.set_failed(error))?;
        self.assert_invariants();
        Ok(())
    }
}

/// The files that a reset removes, identified by their offsets.
#[derive(Clone, Copy)]
pub(crate) struct OldFiles<'a> {
    pub(crate) segments: &'a [Offset],
    /// The offsets of the producer snapshots.
    pub(crate) snapshots: &'a BTreeSet<Offset>,
}

/// The state of a log after a failed reset.
pub(crate) enum ResetError {
    /// The disk is full, and nothing has changed.
    Unchanged(DiskError),
    /// The reset may be partly done.
    Incomplete(DiskError),
}

impl From<ResetError> for DiskError {
    fn from(error: ResetError) -> DiskError {
        match error {
            ResetError::Unchanged(error) | ResetError::Incomplete(error) => error,
        }
    }
}

/// Replaces a log with an empty segment at `at`.
pub(crate) async fn replace<D: Disk>(
    disk: &D,
    dir: &Path,
    old: OldFiles<'_>,
    at: Offset,
) -> Result<ActiveSegment<D>, ResetError> {
    let marked = disk.open(&segment_file(dir, at, names::RESET_MARKER), OpenMode::Truncate).await;
    marked.map_err(|error| {
        if error.is_shortage() { ResetError::Unchanged(error) } else { ResetError::Incomplete(error) }
    })?;
    finish(disk, dir, old, at).await.map_err(ResetError::Incomplete)
}

/// Completes a reset whose marker exists.
pub(crate) async fn finish<D: Disk>(
    disk: &D,
    dir: &Path,
    old: OldFiles<'_>,
    at: Offset,
) -> Result<ActiveSegment<D>, DiskError> {
    // Also for a marker found at startup: after a kill, its entry may be only in the page cache.
    disk.sync_dir(dir).await?;
    for base in old.segments {
        remove_segment(disk, dir, *base).await?;
    }
    for snapshot in old.snapshots {
        files::remove(disk, dir, *snapshot).await?;
    }
    disk.sync_dir(dir).await?;
    let (marker, segment) = (segment_file(dir, at, names::RESET_MARKER), segment_file(dir, at, names::LOG));
    disk.rename(&marker, &segment).await?;
    disk.sync_dir(dir).await?;
    ActiveSegment::create(disk, dir, at).await
}

#[cfg(test)]
#[path = "reset_test.rs"]
mod tests;
