//! The segment list: a file in a log's directory that names the sealed segments which the log must have.
//!
//! The list may lack segments, but never has one that the log has given up:
//!
//! | change | when the list is written |
//! |---|---|
//! | a roll | some time after the segment's fsync, so that no acknowledgement waits for it |
//! | a removal, a truncation or a reset | before the files change |
//! | a swap | under another name before the commit point, and renamed after it |
//!
//! These changes exclude each other, so the file has one writer at a time. If the disk has no space for a
//! list that must change, the list is removed until there is.
//!
//! Apache Kafka and earlier releases remove every `.deleted` file when they open a log. So a program that
//! does not maintain the list leaves none, and [`Log::open`] then builds a new one.
//!
//! The file is `segment-list.deleted`, and a swap writes `segment-list.next.deleted`.

pub(crate) mod compare;
pub(crate) mod format;

use crate::checkpoint::{CheckpointError, non_retriable, read_whole, replace, replace_or_remove};
use crate::evidence::{Action, Defect, Place, action};
use crate::segment::SealedSegment;
use crate::{AbortedTransactions, Log};
use format::{ListEntry, SegmentList, aborted_checksum};
use model::{EpochStart, Offset};
use runtime::{Disk, DiskError, DiskErrorKind};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// The file's name.
pub(crate) const FILE: &str = "segment-list.deleted";
/// The list that applies once a swap is committed.
pub(crate) const NEXT_FILE: &str = "segment-list.next.deleted";

/// All offsets.
pub(crate) const ALL: Range<Offset> = Offset::ZERO..Offset(i64::MAX);

/// What an open log knows about its list.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ListState {
    /// Whether the log maintains a list.
    pub(crate) is_kept: bool,
    /// How far the latest write has reached, or was to reach.
    reach: Reach,
    /// Whether the file lacks a change within that reach.
    pub(crate) is_stale: bool,
    /// Whether intact batches have other leader epochs than the checkpoint, so that reads cannot rely on it.
    pub(crate) epochs_differ: bool,
}

/// The end offsets of a list's entries and of its tail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Reach {
    entries: Option<Offset>,
    tail: Option<Offset>,
}

/// The state from which another task builds the list.
pub(crate) struct PlannedList {
    sealed: Arc<Vec<SealedSegment>>,
    listed: Range<usize>,
    /// The base offset of the first later segment.
    end: Offset,
    reach: Reach,
    aborted: AbortedTransactions,
}

impl PlannedList {
    pub(crate) fn build(&self) -> SegmentList {
        let segments = &self.sealed[self.listed.clone()];
        let ends = segments.iter().skip(1).map(|next| next.base).chain([self.end]);
        let checksum = |offsets| aborted_checksum(&self.aborted, &offsets);
        let entries = segments.iter().zip(ends).map(|(segment, end)| {
            let SealedSegment { base, size, digest, defect, lacks_aborted, .. } = *segment;
            // The next start must not trust an incomplete transaction index either.
            let aborted = if lacks_aborted { !checksum(base..end) } else { checksum(base..end) };
            ListEntry { base, end, size, digest, aborted, defect }
        });
        let tail = self.reach.tail.map(|to| (self.end..to, checksum(self.end..to)));
        SegmentList { entries: entries.collect(), tail }
    }
}

/// A segment with a known defect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedSegment {
    /// From its base offset to that of the next segment.
    pub offsets: Range<Offset>,
    /// Its size when it was intact, as far as that is known.
    pub size: u64,
    /// What is wrong.
    pub defect: Defect,
    /// What follows from that.
    pub action: Action,
}

impl<D: Disk> Log<D> {
    /// Whether the list should be written, with [`Log::begin_listing`].
    pub fn needs_listing(&self) -> bool {
        self.list.is_kept && (self.list.is_stale || self.plan_list(ALL).reach != self.list.reach)
    }

    /// The segments with known defects that have offsets from the log start on.
    pub fn damaged_segments(&self) -> impl Iterator<Item = DamagedSegment> + '_ {
        self.sealed.iter().zip(self.segment_bases().skip(1)).filter_map(|(segment, end)| {
            let (defect, offsets) = (segment.defect?, segment.base..end);
            let action = action(defect, Place::of_segment(end, self.start));
            (action != Action::Ignore).then_some(DamagedSegment {
                offsets,
                size: segment.size,
                defect,
                action,
            })
        })
    }

    /// The positions and the offsets of the segments that overlap `offsets` and have no usable batch.
    pub(crate) fn lost_segments(&self, offsets: &Range<Offset>) -> Vec<(usize, Range<Offset>)> {
        let all = self.sealed.iter().zip(self.segment_bases().skip(1)).enumerate();
        all.filter(|(_, (it, _))| it.action() == Some(Action::ReplaceSegment))
            .map(|(index, (segment, end))| (index, segment.base..end))
            .filter(|(_, lost)| lost.start < offsets.end && offsets.start < lost.end)
            .collect()
    }

    /// The base offset of a damaged segment that may abort a transaction with records from `offset` on,
    /// although [`Log::aborted_transactions`] lacks it. A `read_committed` fetch must wait for its repair.
    pub fn unknown_aborts_from(&self, offset: Offset) -> Option<Offset> {
        // The store has the aborted transactions of the remote prefix, whose files may still exist.
        let offset = offset.max(self.start);
        if offset >= self.active.base {
            return None;
        }
        let first = self.sealed.partition_point(|segment| segment.base <= offset).saturating_sub(1);
        // Without a list, nothing says whether a gap had markers.
        let has_markers = self.producer_state.transactions.has_files();
        let lacks_aborted =
            |it: &&SealedSegment| it.lacks_aborted || (has_markers && it.defect == Some(Defect::Gap));
        self.sealed[first..].iter().find(lacks_aborted).map(|segment| segment.base)
    }

    /// The base offset of the first segment with a known defect that a truncation to `to` may read.
    pub fn damage_from(&self, to: Offset) -> Option<Offset> {
        let replayed = self.producer_state.snapshots.range(..=to).next_back().copied().unwrap_or_default();
        let is_read = |it: &DamagedSegment| it.offsets.end > replayed && it.action != Action::Compare;
        self.damaged_segments().find(is_read).map(|it| it.offsets.start)
    }

    /// The base offset of the next segment, if the one with `offset` ends before it for no known reason.
    pub fn gap_end(&self, offset: Offset) -> Option<Offset> {
        let next = self.sealed.partition_point(|segment| segment.base <= offset);
        let end = self.sealed.get(next).map_or(self.active.base, |segment| segment.base);
        (offset < end && self.sealed[..next].last()?.defect == Some(Defect::Gap)).then_some(end)
    }

    /// Whether a read from `offset` must verify the checksums of its batches.
    pub fn must_verify(&self, offset: Offset) -> bool {
        let first = self.sealed.partition_point(|segment| segment.base <= offset).saturating_sub(1);
        // After a gap, the read continues in the next segment.
        let mut read = self.sealed[first..].iter().take(2);
        offset < self.active.base && read.any(|segment| segment.action() == Some(Action::ReplaceBatches))
    }

    /// The leader epochs that the batches from `offset` on must have. Empty if they are not known.
    pub fn epochs_from(&self, offset: Offset) -> &[EpochStart] {
        let all = if self.list.epochs_differ { &[] } else { self.epochs.entries() };
        &all[all.partition_point(|entry| entry.start <= offset).saturating_sub(1)..]
    }

    /// Plans a list of the fsynced, sealed segments that lie within `offsets`.
    fn plan_list(&self, offsets: Range<Offset>) -> PlannedList {
        let below = offsets.end.min(self.recovery_point());
        let first = self.sealed.partition_point(|segment| segment.base < offsets.start);
        let begun =
            self.sealed.partition_point(|it| it.base <= below) + usize::from(self.active.base <= below);
        let listed = first..begun.saturating_sub(1).max(first);
        let end = self.sealed.get(listed.end).map_or(self.active.base, |next| next.base);
        let aborted = self.aborted_transactions();
        let snapshot = self.producer_state.snapshots.range(..=below).next_back().copied();
        let tail = snapshot.filter(|at| aborted.ended_from(end).next().is_some_and(|it| it.marker < *at));
        let reach = Reach { entries: (!listed.is_empty()).then_some(end), tail };
        PlannedList { sealed: self.sealed.clone(), listed, end, reach, aborted }
    }

    /// As `plan_list`, for a write. If that fails, the caller must mark the list as stale.
    pub(crate) fn begin_list_write(&mut self, offsets: Range<Offset>) -> Option<PlannedList> {
        let planned = self.list.is_kept.then(|| self.plan_list(offsets))?;
        (self.list.reach, self.list.is_stale) = (planned.reach, false);
        Some(planned)
    }

    /// Durably removes from the list what does not end at or below `to`. An error marks the log as failed.
    pub(crate) async fn shorten_list(&mut self, to: Offset) -> Result<(), DiskError> {
        if self.list.reach.entries.max(self.list.reach.tail) > Some(to)
            && let Some(planned) = self.begin_list_write(ALL.start..to)
        {
            let stored = store(&self.disk, &self.dir, &planned.build(), OldList::Wrong).await;
            self.list.is_stale = !stored.inspect_err(|error| self.durability.set_failed(error))?;
        }
        Ok(())
    }
}

/// What the list in the directory is about to become.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OldList {
    /// It stays if the disk is full.
    Incomplete,
    /// It is removed if the disk is full.
    Wrong,
}

/// Durably replaces the list. Returns false if the disk has no space for it.
pub(crate) async fn store<D: Disk>(
    disk: &D,
    dir: &Path,
    list: &SegmentList,
    old: OldList,
) -> Result<bool, DiskError> {
    if list.is_empty() {
        return remove(disk, dir).await.map(|()| true);
    }
    // The segment after the last entry must not be lost while the list is kept.
    disk.sync_dir(dir).await.map_err(non_retriable)?;
    match old {
        OldList::Wrong => replace_or_remove(disk, dir, FILE, list.encode()).await,
        OldList::Incomplete => match replace(disk, dir, FILE, list.encode()).await {
            Err(error) if error.is_shortage() => Ok(false),
            stored => stored.map(|()| true),
        },
    }
}

/// Durably removes the list, if there is one.
pub(crate) async fn remove<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    match disk.remove_file(&dir.join(FILE)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => Err(non_retriable(error)),
        _ => disk.sync_dir(dir).await.map_err(non_retriable),
    }
}

/// Reads the list, which is empty if there is no file. `None` if the file is malformed or unreadable.
pub(crate) async fn load<D: Disk>(disk: &D, dir: &Path) -> Result<Option<SegmentList>, DiskError> {
    // One failed read may be transient.
    for _ in 0..2 {
        let list = match read_whole(disk, &dir.join(FILE)).await {
            Ok(None) => Some(SegmentList::default()),
            Ok(Some(bytes)) => SegmentList::decode(&bytes),
            Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => {
                return Err(error);
            }
            Err(_) => None,
        };
        if list.is_some() {
            return Ok(list);
        }
    }
    Ok(None)
}

#[cfg(test)]
#[path = "mod_test.rs"]
pub(crate) mod tests;
