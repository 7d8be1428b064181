//! The index mark: an empty file whose name says how many entries of a segment's indexes are fsynced.
//!
//! ```text
//! 00000000000000004711.310-295.indexed.deleted      310 offset entries and 295 time entries
//! ```
//!
//! After a power loss, the rest of the last segment's indexes may be torn or stale. A mark is created after
//! the fsyncs of its entries, and is durably lowered or removed before any of them changes. It counts only
//! for the last segment, which compaction never replaces.
//!
//! Apache Kafka and earlier releases remove every `.deleted` file when they open a log. So a program that
//! does not maintain the mark leaves none.

use crate::index::IndexEntry;
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::open::FoundSegment;
use crate::segment::SealedSegment;
use crate::time_index::TimeEntry;
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, OpenMode};
use std::path::{Path, PathBuf};

const SUFFIX: &str = ".indexed.deleted";

/// The fsynced prefixes of a segment's indexes. The time entries cover the batches up to the last offset
/// entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct IndexMark {
    pub(crate) base: Offset,
    pub(crate) offset_entries: u32,
    pub(crate) time_entries: u32,
}

impl IndexMark {
    /// The mark for the entries that `segment` has in its files. `None` if there is no offset entry.
    pub(crate) fn of(segment: SealedSegment) -> Option<IndexMark> {
        let SealedSegment { base, offset_entries, time_entries, .. } = segment;
        (offset_entries > 0).then_some(IndexMark { base, offset_entries, time_entries })
    }

    pub(crate) fn parse(name: &str) -> Option<IndexMark> {
        let (offsets, times) = name.strip_suffix(SUFFIX)?.get(21..)?.split_once('-')?;
        let base = names::first_offset(name)?;
        let mark =
            IndexMark { base, offset_entries: offsets.parse().ok()?, time_entries: times.parse().ok()? };
        (mark.path(Path::new("")) == Path::new(name)).then_some(mark)
    }

    /// What remains of the mark if `segment` is the last one and keeps only its entries.
    pub(crate) fn within(self, segment: SealedSegment) -> Option<IndexMark> {
        let offset_entries = self.offset_entries.min(segment.offset_entries);
        let time_entries = self.time_entries.min(segment.time_entries);
        IndexMark::of(SealedSegment { offset_entries, time_entries, ..segment })
            .filter(|mark| mark.base == self.base)
    }

    /// Whether the index files of `segment` have the marked entries.
    fn fits(&self, segment: &FoundSegment) -> bool {
        let has = |len: Option<u64>, entries: u32, entry_len: usize| {
            len.unwrap_or(0) >= u64::from(entries) * entry_len as u64
        };
        self.base == segment.base
            && has(segment.offset_index, self.offset_entries, OffsetEntry::LEN)
            && has(segment.time_index, self.time_entries, TimeEntry::LEN)
    }

    fn path(&self, dir: &Path) -> PathBuf {
        segment_file(dir, self.base, &format!(".{}-{}{SUFFIX}", self.offset_entries, self.time_entries))
    }
}

/// Replaces the mark `old` with `new`. Returns the directory's mark, which is none if the disk is full. Until
/// the directory is fsynced, a crash may restore `old`.
pub(crate) async fn replace<D: Disk>(
    disk: &D,
    dir: &Path,
    old: Option<IndexMark>,
    new: Option<IndexMark>,
) -> Result<Option<IndexMark>, DiskError> {
    if old == new {
        return Ok(new);
    }
    if let Some(new) = new {
        let stored = match old {
            Some(old) => disk.rename(&old.path(dir), &new.path(dir)).await,
            None => disk.open(&new.path(dir), OpenMode::Truncate).await.map(drop),
        };
        match stored {
            Ok(()) => return Ok(Some(new)),
            Err(error) if error.is_shortage() || error.kind == DiskErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    let Some(old) = old else { return Ok(None) };
    match disk.remove_file(&old.path(dir)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => Err(error),
        _ => Ok(None),
    }
}

/// Durably lowers `mark` to `to`. The entries above that may then change.
pub(crate) async fn lower<D: Disk>(
    disk: &D,
    dir: &Path,
    mark: &mut Option<IndexMark>,
    to: Option<IndexMark>,
) -> Result<(), DiskError> {
    if *mark != to {
        *mark = replace(disk, dir, *mark, to).await?;
        disk.sync_dir(dir).await?;
    }
    Ok(())
}

/// Returns the one of a directory's `marks` that fits its `last` segment, and durably removes the others.
pub(crate) async fn select<D: Disk>(
    disk: &D,
    dir: &Path,
    marks: Vec<IndexMark>,
    last: Option<&FoundSegment>,
) -> Result<Option<IndexMark>, DiskError> {
    let selected = marks.iter().copied().find(|mark| last.is_some_and(|last| mark.fits(last)));
    for mark in marks.into_iter().filter(|mark| Some(*mark) != selected) {
        lower(disk, dir, &mut Some(mark), None).await?;
    }
    Ok(selected)
}
