//! Compares a segment's offset index and time index with its batches.

use super::files;
use super::finding::{Finding, Severity};
use super::walk::Batch;
use crate::index::IndexEntry;
use crate::names::segment_file;
use crate::offset_index::OffsetEntry;
use crate::time_index::TimeEntry;
use model::{Offset, Timestamp};
use runtime::{Disk, DiskError};
use std::path::{Path, PathBuf};

/// An index, and how many of its entries have matched a batch.
struct Cursor<E> {
    path: PathBuf,
    /// `None` if the file is missing, unreadable or ends inside an entry.
    entries: Option<Vec<E>>,
    matched: usize,
}

impl<E: IndexEntry> Cursor<E> {
    async fn open<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<Cursor<E>, DiskError> {
        let path = segment_file(dir, base, E::SUFFIX);
        let read = files::index_entries(disk, &path).await?;
        Ok(Cursor { path, entries: read.and_then(|(all, is_whole)| is_whole.then_some(all)), matched: 0 })
    }

    fn next(&self) -> Option<E> {
        self.entries.as_ref()?.get(self.matched).copied()
    }

    fn finding(&self) -> Option<Finding> {
        let Some(entries) = &self.entries else {
            let message = "the index is missing, incomplete or unreadable; it is rebuilt from the batches";
            return Some(Finding::new(Severity::Repairable, &self.path, message));
        };
        let position = (self.matched * E::LEN) as u64;
        (self.matched < entries.len()).then(|| {
            Finding::corrupt(&self.path, "the entry matches no batch").at(position..position + E::LEN as u64)
        })
    }
}

/// The comparison for one segment.
pub(super) struct IndexCheck {
    offsets: Cursor<OffsetEntry>,
    times: Cursor<TimeEntry>,
    /// Whether a batch starts at the position of the next offset entry. Before Apache Kafka 4.0, the entry
    /// could have the offset of a later batch.
    is_position_valid: bool,
    max_timestamp: Timestamp,
}

impl IndexCheck {
    pub(super) async fn open<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<IndexCheck, DiskError> {
        let (offsets, times) = (Cursor::open(disk, dir, base).await?, Cursor::open(disk, dir, base).await?);
        Ok(IndexCheck { offsets, times, is_position_valid: false, max_timestamp: Timestamp::NONE })
    }

    pub(super) fn add(&mut self, Batch { position, header, .. }: &Batch) {
        if let Some(entry) = self.offsets.next() {
            self.is_position_valid |= u64::from(entry.position) == *position;
            if self.is_position_valid && entry.offset == header.last_offset() {
                self.offsets.matched += 1;
                self.is_position_valid = false;
            }
        }
        self.max_timestamp = self.max_timestamp.max(header.max_timestamp);
        if self.times.next().is_some_and(|entry| {
            entry.timestamp == self.max_timestamp
                && (header.base_offset..header.next_offset()).contains(&entry.offset)
        }) {
            self.times.matched += 1;
        }
    }

    /// The findings after the last batch.
    pub(super) fn finish(self) -> Vec<Finding> {
        // Retention expires a segment by the last entry.
        let last = self.times.entries.as_ref().and_then(|entries| entries.last());
        let is_short = last.is_some_and(|last| last.timestamp < self.max_timestamp);
        let short =
            is_short.then(|| Finding::corrupt(&self.times.path, "the highest timestamp has no entry"));
        self.offsets.finding().into_iter().chain(self.times.finding().or(short)).collect()
    }
}
