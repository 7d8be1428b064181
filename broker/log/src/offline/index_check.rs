//! Compares a segment's offset index and time index with its batches.

use super::files;
use super::finding::{Finding, Severity};
use super::walk::Batch;
use crate::index::IndexEntry;
use crate::index_match::IndexMatch;
use crate::names::segment_file;
use crate::offset_index::OffsetEntry;
use crate::time_index::TimeEntry;
use model::Offset;
use runtime::{Disk, DiskError};
use std::path::{Path, PathBuf};

/// The content of an index.
struct IndexFile<E> {
    path: PathBuf,
    /// `None` if the file is missing, unreadable or ends inside an entry.
    entries: Option<Vec<E>>,
}

impl<E: IndexEntry> IndexFile<E> {
    async fn open<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<IndexFile<E>, DiskError> {
        let path = segment_file(dir, base, E::SUFFIX);
        let read = files::index_entries(disk, &path).await?;
        Ok(IndexFile { path, entries: read.and_then(|(all, is_whole)| is_whole.then_some(all)) })
    }

    /// Removes the entries of zeros at the end. Returns whether there were any.
    fn trim(&mut self, base: Offset) -> bool
    where
        E: PartialEq,
    {
        let (Some(entries), zeros) = (&mut self.entries, E::decode(base, &vec![0; E::LEN])) else {
            return false;
        };
        let len = entries.len();
        entries.truncate(entries.iter().rposition(|entry| *entry != zeros).map_or(0, |last| last + 1));
        entries.len() < len
    }

    fn get(&self, index: usize) -> Option<E> {
        self.entries.as_ref()?.get(index).copied()
    }

    fn finding(&self, matched: usize) -> Option<Finding> {
        let Some(entries) = &self.entries else {
            let message = "the index is missing, incomplete or unreadable; it is rebuilt from the batches";
            return Some(Finding::new(Severity::Repairable, &self.path, message));
        };
        let position = (matched * E::LEN) as u64;
        (matched < entries.len()).then(|| {
            Finding::corrupt(&self.path, "the entry matches no batch").at(position..position + E::LEN as u64)
        })
    }
}

/// The comparison for one segment.
pub(super) struct IndexCheck {
    offsets: IndexFile<OffsetEntry>,
    times: IndexFile<TimeEntry>,
    matched: IndexMatch,
    /// Whether the writer has closed the time index, with an entry for the highest timestamp.
    is_closed: bool,
}

impl IndexCheck {
    pub(super) async fn open<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<IndexCheck, DiskError> {
        let (offsets, times) =
            (IndexFile::open(disk, dir, base).await?, IndexFile::open(disk, dir, base).await?);
        Ok(IndexCheck { offsets, times, matched: IndexMatch::default(), is_closed: true })
    }

    /// Accepts indexes that end with unused space.
    pub(super) fn allow_preallocation(&mut self, base: Offset) {
        self.offsets.trim(base);
        self.is_closed = !self.times.trim(base);
    }

    pub(super) fn add(&mut self, Batch { position, header, .. }: &Batch) {
        let next = (self.offsets.get(self.matched.offsets), self.times.get(self.matched.times));
        self.matched.add(header, *position, next);
    }

    /// The findings after the last batch.
    pub(super) fn finish(self) -> Vec<Finding> {
        let IndexMatch { offsets, times, lacks_highest, .. } = self.matched;
        let is_short = times > 0 && lacks_highest && self.is_closed;
        let short =
            is_short.then(|| Finding::corrupt(&self.times.path, "the highest timestamp has no entry"));
        self.offsets.finding(offsets).into_iter().chain(self.times.finding(times).or(short)).collect()
    }
}
