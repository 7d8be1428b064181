//! Stores what lets a recovery skip most of the active segment: its indexes and a producer snapshot.
//!
//! ```text
//! prepare_snapshot   write the index entries and the aborted transactions, encode the producer state
//! the next sync      fsync the segment ─▶ fsync the indexes and the snapshot ─▶ rename the snapshot
//!                    ─▶ fsync the directory ─▶ raise the index mark, remove older snapshots
//! ```
//!
//! A full disk only skips the snapshot.

use crate::checkpoint::non_retriable;
use crate::names::{self, TEMPORARY, segment_file};
use crate::producers::files;
use crate::recovery::index_mark::{self, IndexMark};
use crate::{AppendError, Log};
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// The files that a job has open at a time: both indexes and the producer snapshot.
pub(crate) const DESCRIPTORS: usize = 3;

/// The most snapshots that a log keeps besides those at segment boundaries. See `Log::begin_snapshot`.
pub(crate) const SNAPSHOTS_MAX: usize = 4;

/// A log's index mark and its next snapshot.
#[derive(Default)]
pub(crate) struct SnapshotState {
    /// The mark in the log's directory. It may be that of a segment that has been sealed since.
    pub(crate) mark: Option<IndexMark>,
    /// The bytes of the active segment that the latest snapshot covers.
    covered: u64,
    /// The job for the next sync.
    prepared: Option<SnapshotJob>,
    /// Whether an outstanding sync ticket has a job.
    is_running: bool,
}

impl SnapshotState {
    pub(crate) fn is_prepared(&self) -> bool {
        self.prepared.is_some()
    }

    /// Records that another segment has become active.
    pub(crate) fn rolled(&mut self) {
        (self.covered, self.prepared) = (0, None);
    }

    /// Prepares a truncation or a reset.
    pub(crate) fn discard(&mut self) {
        assert!(!self.is_running, "a snapshot is being stored");
        self.rolled();
    }
}

/// The part of a snapshot that a sync ticket runs.
#[derive(Debug)]
pub(crate) struct SnapshotJob {
    /// The log end offset when it was prepared.
    at: Offset,
    /// The encoded producer state, unless that snapshot exists.
    producers: Option<Bytes>,
    base: Offset,
    /// The mark for the index entries that have been written.
    written: Option<IndexMark>,
    /// The mark in the directory.
    mark: Option<IndexMark>,
    high_watermark: Offset,
    /// The snapshots to remove.
    obsolete: Vec<Offset>,
    is_stored: bool,
}

impl SnapshotJob {
    /// Runs the job. The batches below it and their epochs must be durable.
    pub(crate) async fn run<D: Disk>(&mut self, disk: &D, dir: &Path) -> Result<(), DiskError> {
        // A concurrent roll may write a snapshot at the same offset under the usual temporary name.
        let temp = segment_file(dir, self.at, &format!("{}.next{TEMPORARY}", names::PRODUCERS));
        match self.store(disk, dir, &temp).await {
            Ok(()) => self.is_stored = true,
            // The segment may have been rolled and deleted meanwhile.
            Err(error) if error.is_shortage() || error.kind == DiskErrorKind::NotFound => {
                // The next start removes the file if this fails.
                let _ = disk.remove_file(&temp).await;
                return Ok(());
            }
            Err(error) => return Err(error),
        }
        // A crash must not keep the removal of the older snapshots and lose this one.
        disk.sync_dir(dir).await.map_err(non_retriable)?;
        self.mark = index_mark::replace(disk, dir, self.mark, self.written).await.map_err(non_retriable)?;
        for at in &self.obsolete {
            files::remove(disk, dir, *at).await.map_err(non_retriable)?;
        }
        Ok(())
    }

    async fn store<D: Disk>(&mut self, disk: &D, dir: &Path, temp: &Path) -> Result<(), DiskError> {
        let mut files = Vec::with_capacity(DESCRIPTORS);
        for suffix in [names::OFFSET_INDEX, names::TIME_INDEX] {
            files.push(disk.open(&segment_file(dir, self.base, suffix), OpenMode::Write).await?);
        }
        if let Some(content) = &self.producers {
            let file = disk.open(temp, OpenMode::Truncate).await?;
            file.write_at(0, vec![content.clone()]).await?;
            files.push(file);
        }
        disk.sync_many(files).await.map_err(non_retriable)?;
        if self.producers.is_some() {
            disk.rename(temp, &segment_file(dir, self.at, names::PRODUCERS)).await?;
        }
        Ok(())
    }
}

impl<D: Disk> Log<D> {
    /// The bytes of the active segment after the latest snapshot. A recovery reads them even if they are
    /// below the recovery point.
    pub fn bytes_after_snapshot(&self) -> u64 {
        self.active.size - self.durability.snapshot.covered
    }

    /// Makes the next sync store the indexes and a producer snapshot at the current log end. The log must not
    /// be truncated or reset while that sync's ticket is outstanding. `high_watermark` is the checkpointed
    /// one. On a full disk this has no effect.
    pub async fn prepare_snapshot(&mut self, high_watermark: Offset) -> Result<(), AppendError> {
        if let Some(failure) = self.durability.failure() {
            return Err(AppendError::Fenced(failure.clone()));
        }
        if self.bytes_after_snapshot() == 0 || !self.config.producers {
            return Ok(());
        }
        let written = async {
            self.write_buffer().await?;
            self.active.indexes.write_out(&self.disk, &self.dir).await?;
            // Recovery replays no marker below a producer snapshot.
            self.save_aborted().await
        };
        written.await.map_err(|error| self.write_failed(error))?;
        let (at, state) = (self.end.0, &self.producer_state);
        self.durability.snapshot.covered = self.active.size;
        self.durability.snapshot.prepared = Some(SnapshotJob {
            at,
            producers: (!state.snapshots.contains(&at)).then(|| state.encode()),
            base: self.active.base,
            written: IndexMark::of(self.active.on_file()),
            mark: None,
            high_watermark,
            obsolete: Vec::new(),
            is_stored: false,
        });
        Ok(())
    }

    /// Takes the prepared job for a new ticket.
    pub(crate) fn begin_snapshot(&mut self) -> Option<SnapshotJob> {
        let mut job = self.durability.snapshot.prepared.take()?;
        let first = self.first_base();
        let earlier = self.producer_state.snapshots.range(..job.at).rev().copied();
        let is_boundary = |at: &Offset| {
            *at == self.active.base || self.sealed.binary_search_by_key(at, |segment| segment.base).is_ok()
        };
        job.obsolete = earlier.take_while(|at| *at > first).filter(|at| !is_boundary(at)).collect();
        // A truncation needs the previous snapshot. The last stable offset needs one at or below the high
        // watermark in the checkpoint file, which may still have the value before this one.
        let committed = job.obsolete.iter().filter(|at| **at <= job.high_watermark).take(SNAPSHOTS_MAX - 2);
        let kept: Vec<Offset> = committed.chain(job.obsolete.first()).copied().collect();
        job.obsolete.retain(|at| !kept.contains(at));
        job.mark = self.durability.snapshot.mark;
        self.durability.snapshot.is_running = true;
        Some(job)
    }

    /// Records the result of a ticket's job, which may not have run.
    pub(crate) fn finish_snapshot(&mut self, job: SnapshotJob) {
        let state = &mut self.durability.snapshot;
        (state.mark, state.is_running) = (job.mark, false);
        if !job.is_stored {
            state.covered = 0;
            return;
        }
        let snapshots = &mut self.producer_state.snapshots;
        snapshots.retain(|at| !job.obsolete.contains(at));
        snapshots.insert(job.at);
    }

    /// Records whether the files of a newly opened log cover its active segment.
    pub(crate) fn restore_snapshot_state(&mut self) {
        let marked = self.durability.snapshot.mark.map_or(0, |mark| mark.offset_entries);
        if marked == self.active.indexes.offsets.entries()
            && self.producer_state.snapshots.contains(&self.end.0)
        {
            self.durability.snapshot.covered = self.active.size;
        }
    }

    /// Removes the mark after a roll, unless a ticket is using it. A crash may safely restore it.
    pub(crate) async fn remove_sealed_mark(&mut self) -> Result<(), DiskError> {
        let state = &mut self.durability.snapshot;
        if !state.is_running {
            state.mark = index_mark::replace(&self.disk, &self.dir, state.mark, None).await?;
        }
        Ok(())
    }

    /// Marks the sealed and durable indexes of a log that is being closed. The next process may be killed
    /// before it has stored a snapshot.
    pub(crate) async fn mark_closed_indexes(&mut self) -> Result<(), DiskError> {
        let old = self.durability.snapshot.mark;
        let is_wanted =
            old.is_some() || (self.config.producers && self.active.size >= limits().marked_segment_bytes);
        let new = IndexMark::of(self.active.on_file()).filter(|_| is_wanted);
        self.durability.snapshot.mark = index_mark::replace(&self.disk, &self.dir, old, new).await?;
        Ok(())
    }
}

#[cfg(test)]
#[path = "snapshot_test.rs"]
mod tests;
