//! Advances the log start offset and deletes the segments below it, for DeleteRecords, retention and
//! snapshots (KIP-630).
//!
//! ```text
//! write the log start checkpoint, durably     the commit point
//! move_start                                  new reads below the start are rejected; running reads continue
//! begin_removal     -> Removal                segments entirely below the start; one removal at a time
//! run               -> Removed                deletes their files while appends and syncs continue
//! finish_removal
//! ```
//!
//! The caller checkpoints the new start first, so that a crash cannot lower a log start offset that a client
//! has seen. Without a checkpoint, a reopened log starts at its first segment. If a crash leaves a segment
//! below the checkpointed start, the next removal deletes it.

use crate::producers::files;
use crate::segment::remove_segment;
use crate::segment_list::{self, OldList, PlannedList};
use crate::{Log, tiered};
use model::Offset;
use model::limits::limits;
use runtime::{Disk, DiskError};
use std::path::Path;
use std::sync::Arc;

/// The pending deletion of a log's oldest segments.
#[must_use = "the log stays blocked until the removal is run and finished"]
pub struct Removal<D: Disk> {
    disk: D,
    /// The base offsets of the segments to delete.
    segments: Vec<Offset>,
    list: Option<(PlannedList, OldList)>,
    /// Whether the segments have offsets of the remote prefix.
    is_offload: bool,
    done: Removed,
}

/// Proof that a removal has run.
#[must_use = "pass it to Log::finish_removal"]
#[derive(Debug)]
pub struct Removed {
    dir: Arc<Path>,
    /// The base offset of the first remaining segment.
    first: Offset,
    /// The producer snapshots that are deleted with the segments.
    snapshots: Vec<Offset>,
    /// Whether the disk had space for the segment list.
    is_listed: bool,
}

impl<D: Disk> Removal<D> {
    /// Removes the files. After an error the caller must take the log directory offline.
    pub async fn run(self) -> Result<Removed, DiskError> {
        let Removal { disk, segments, list, is_offload, mut done } = self;
        if is_offload {
            tiered::mark(&disk, &done.dir).await?;
        }
        if let Some((list, old)) = list {
            done.is_listed = segment_list::store(&disk, &done.dir, &list.build(), old).await?;
        }
        if segments.is_empty() {
            return Ok(done);
        }
        // Directory changes can persist in any order, and recovery treats a gap as corruption. So delete each
        // segment only after the earlier deletions and the later segments' entries are durable.
        for base in segments {
            disk.sync_dir(&done.dir).await?;
            remove_segment(&disk, &done.dir, base).await?;
        }
        disk.sync_dir(&done.dir).await?;
        for at in &done.snapshots {
            files::remove(&disk, &done.dir, *at).await?;
        }
        Ok(done)
    }
}

impl<D: Disk> Log<D> {
    /// Advances the log start offset to `to`, if that is higher. `to` must not exceed the recovery point, and
    /// the caller must have checkpointed it. No file changes, so outstanding slices are not affected.
    pub fn move_start(&mut self, to: Offset) {
        assert!(
            to <= self.recovery_point(),
            "log start {to} is beyond the durable end {} of the segments",
            self.recovery_point()
        );
        self.start = self.start.max(to);
        self.remote_start = self.remote_start.map(|start| start.max(to)).filter(|start| *start < self.start);
        if self.epochs.truncate_from_start(self.log_start()) {
            self.durability.epochs_changed();
        }
        self.assert_invariants();
    }

    /// The base offset of the segment that contains the log start offset. Earlier segments can be deleted.
    pub fn first_needed(&self) -> Offset {
        let all = self.sealed.iter().map(|segment| segment.base).chain([self.active.base]);
        all.take_while(|base| *base <= self.start).last().unwrap_or(self.start)
    }

    /// Whether any segment is entirely below the log start offset.
    pub fn has_deletable_segments(&self) -> bool {
        self.sealed.first().is_some_and(|first| first.base < self.first_needed())
    }

    /// Plans the deletion of a limited number of segments that are entirely below `below`. Returns `None` if
    /// there are none, if the log has failed, or during a cleaning. The active segment is never deleted, so
    /// roll first to include it.
    ///
    /// `below` must not exceed the recovery point. If `below` is above the log start offset, the removal
    /// durably advances the start to the first remaining segment. This works on a disk that has no space for
    /// the checkpoint.
    ///
    /// Until [`Log::finish_removal`], only appends, rolls and syncs may modify the log. An outstanding slice
    /// returns its planned data or an error.
    pub fn begin_removal(&mut self, below: Offset) -> Option<Removal<D>> {
        assert!(!self.removing, "two removals at once");
        assert!(
            below <= self.recovery_point(),
            "log start {below} is beyond the durable end {} of the segments",
            self.recovery_point()
        );
        if self.is_failed() || self.is_being_cleaned() {
            return None;
        }
        // A segment ends at or before the next segment's base offset.
        let next_bases = self.sealed.iter().skip(1).map(|next| next.base).chain([self.active.base]);
        let deletable = self.sealed.iter().zip(next_bases).take_while(|(_, next_base)| *next_base <= below);
        let deletable: Vec<(Offset, Offset)> = deletable
            .map(|(segment, next_base)| (segment.base, next_base))
            .take(limits().removal_segments)
            .collect();
        let first = deletable.last()?.1;
        self.removing = true;
        let segments = deletable.into_iter().map(|(base, _)| base).collect();
        let done = Removed {
            dir: self.dir.clone(),
            first,
            snapshots: self.producer_state.obsolete_snapshots(first),
            is_listed: false,
        };
        // A start ignores the entries below the checkpointed log start offset.
        let old = if first <= self.log_start() { OldList::Incomplete } else { OldList::Wrong };
        let list = self.begin_list_write(first..segment_list::ALL.end).map(|list| (list, old));
        let is_offload = self.remote_start.is_some_and(|start| start < first);
        Some(Removal { disk: self.disk.clone(), segments, list, is_offload, done })
    }

    /// Plans a write of the segment list, as a removal of no segment. Returns `None` if none is needed, or
    /// while other work changes the sealed segments.
    pub fn begin_listing(&mut self) -> Option<Removal<D>> {
        if self.removing || self.is_failed() || self.is_being_cleaned() || !self.needs_listing() {
            return None;
        }
        self.removing = true;
        let list = self.begin_list_write(segment_list::ALL).map(|list| (list, OldList::Incomplete));
        let done =
            Removed { dir: self.dir.clone(), first: Offset::ZERO, snapshots: Vec::new(), is_listed: false };
        Some(Removal { disk: self.disk.clone(), segments: Vec::new(), list, is_offload: false, done })
    }

    /// Completes a removal that has run.
    pub fn finish_removal(&mut self, removed: Removed) {
        assert_eq!(removed.dir, self.dir, "the removal of another log");
        assert!(self.removing, "a removal ended that was not begun");
        self.removing = false;
        self.list.is_stale |= !removed.is_listed;
        let left = self.sealed.partition_point(|segment| segment.base < removed.first);
        self.sealed = Arc::new(self.sealed[left..].to_vec());
        for at in removed.snapshots {
            self.producer_state.snapshots.remove(&at);
        }
        self.drop_deleted_aborted();
        match self.remote_start {
            Some(_) => self.start = self.start.max(removed.first),
            None => self.move_start(removed.first),
        }
    }

    /// Advances the log start offset, and durably deletes the sealed segments that are entirely below it. An
    /// error marks the log as failed. The future must be polled to completion.
    pub async fn advance_start(&mut self, to: Offset) -> Result<(), DiskError> {
        if let Some(failure) = self.durability.failure() {
            return Err(failure.clone());
        }
        self.move_start(to);
        while let Some(removal) = self.begin_removal(self.start) {
            let removed = removal.run().await;
            let removed = removed.inspect_err(|error| self.durability.set_failed(error))?;
            self.finish_removal(removed);
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "log_start_test.rs"]
mod tests;
