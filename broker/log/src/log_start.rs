//! Moving a log's start: records that are no longer wanted (DeleteRecords, retention), or that a snapshot stands for
//! (KIP-630).
//!
//! ```text
//! the log-start checkpoint, durable     until here: the old start
//! move_start                            readers are refused what lies below; those that are under way read on
//! begin_removal     -> Removal          segments that lie wholly below. One at a time
//! run               -> Removed          their files go, while appends and syncs go on
//! finish_removal
//! ```
//!
//! Whoever moves the start writes it into the log-start checkpoint first, durably: a start that somebody was told
//! does not go back in a crash then, whatever has become of the files. Without it a log begins, when it is opened,
//! with its first segment. A segment that the checkpoint has put below the start and a crash has saved is removed by
//! the next removal.

use crate::Log;
use crate::producers::files;
use crate::segment::remove_segment;
use model::Offset;
use runtime::{Disk, DiskError};
use std::path::Path;
use std::sync::Arc;

/// Segments that one removal takes away at the most: each takes a sync, and the log can't be cut meanwhile.
const AT_ONCE_MAX: usize = 16;

/// Files of a log that nobody wants any more.
#[must_use = "the log waits for its removal to come back"]
pub struct Removal<D: Disk> {
    disk: D,
    /// Segments by their first offsets, the log's first ones.
    segments: Vec<Offset>,
    done: Removed,
}

/// Proof that a removal has run.
#[must_use = "hand it to Log::finish_removal"]
#[derive(Debug)]
pub struct Removed {
    dir: Arc<Path>,
    /// Where the log's first segment begins.
    first: Offset,
    /// Snapshots of producers that went with them.
    snapshots: Vec<Offset>,
}

impl<D: Disk> Removal<D> {
    /// Removes the files. After an error the log's directory must be fenced.
    pub async fn run(self) -> Result<Removed, DiskError> {
        let Removal { disk, segments, done } = self;
        // Names are lost and kept in any order, and behind a hole everything would be taken for damage: so each goes
        // when those before it are gone for good and those behind it are there for good.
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
    /// Moves the log's start up to `to`, which is durable here (and in the log-start checkpoint: see above). A start
    /// that is there or beyond does not move. No file is touched: slices that are out read what they were planned for.
    pub fn move_start(&mut self, to: Offset) {
        assert!(to <= self.durable_end().0, "trimmed to {to}, durable up to {}", self.durable_end());
        self.start = self.start.max(to);
        if self.epochs.truncate_from_start(self.start) {
            self.durability.epochs_changed();
        }
        self.assert_invariants();
    }

    /// Where the segment begins that holds the start: those before it are nobody's any more.
    pub fn first_needed(&self) -> Offset {
        let all = self.sealed.iter().map(|segment| segment.base).chain([self.active.base]);
        all.take_while(|base| *base <= self.start).last().unwrap_or(self.start)
    }

    /// Whether segments lie wholly below the start.
    pub fn has_garbage(&self) -> bool {
        self.sealed.first().is_some_and(|first| first.base < self.first_needed())
    }

    /// What has to be removed for no segment to lie wholly below `below`, a few segments at a time. `None` when there is
    /// nothing, when the log is fenced, and while it is being cleaned. The active segment stays, whatever is in it: roll first to be rid of it.
    ///
    /// Where `below` is beyond the start, the removal moves it up to the first segment that is left, durably: on a
    /// disk that has no space left for the checkpoint. `below` must be durable here.
    ///
    /// Appends, rolls and syncs may go on meanwhile, nothing else: the removal must come back through
    /// [`Log::finish_removal`]. Slices that are out read what they were planned for, or are told that it is gone.
    pub fn begin_removal(&mut self, below: Offset) -> Option<Removal<D>> {
        assert!(!self.removing, "two removals at once");
        assert!(below <= self.durable_end().0, "trimmed to {below}, durable up to {}", self.durable_end());
        if self.is_fenced() || self.is_being_cleaned() {
            return None;
        }
        // A segment ends where the next one begins, or before that.
        let next_bases = self.sealed.iter().skip(1).map(|next| next.base).chain([self.active.base]);
        let gone = self.sealed.iter().zip(next_bases).take_while(|(_, next_base)| *next_base <= below);
        let gone: Vec<(Offset, Offset)> =
            gone.map(|(segment, next_base)| (segment.base, next_base)).take(AT_ONCE_MAX).collect();
        let first = gone.last()?.1;
        self.removing = true;
        let segments = gone.into_iter().map(|(base, _)| base).collect();
        let done = Removed { dir: self.dir.clone(), first, snapshots: self.account.needless_from(first) };
        Some(Removal { disk: self.disk.clone(), segments, done })
    }

    /// Takes back a removal that has run.
    pub fn finish_removal(&mut self, removed: Removed) {
        assert_eq!(removed.dir, self.dir, "the removal of another log");
        assert!(self.removing, "a removal ended that was not begun");
        self.removing = false;
        let left = self.sealed.partition_point(|segment| segment.base < removed.first);
        self.sealed = Arc::new(self.sealed[left..].to_vec());
        for at in removed.snapshots {
            self.account.snapshots.remove(&at);
        }
        self.move_start(removed.first);
    }

    /// Moves the log's start, and removes the sealed segments that lie wholly below it. Those are gone, durably, on
    /// return. On an error the log is fenced; the future must be driven to its end.
    pub async fn trim_to(&mut self, to: Offset) -> Result<(), DiskError> {
        if let Some(failure) = self.durability.fence() {
            return Err(failure.clone());
        }
        self.move_start(to);
        while let Some(removal) = self.begin_removal(self.start) {
            let removed = removal.run().await;
            let removed = removed.inspect_err(|error| self.durability.set_fence(error))?;
            self.finish_removal(removed);
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "log_start_test.rs"]
mod tests;
