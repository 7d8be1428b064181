//! Copies the files of a log to another log directory while the log is in use.
//!
//! ```text
//! plan ─▶ step, step, ... ─▶ the round is durable ─▶ plan again ... ─▶ plan for the closed log ─▶ steps
//! ```
//!
//! A round of an open log copies the batches below a given offset and the indexes of the sealed segments.
//! Those only grow or disappear, unless the log is truncated, compacted or repaired. The caller must then
//! discard the copy. The last round runs on the closed log, and makes the two directories equal, apart from
//! leftovers and journal tokens.
//!
//! The original is deleted afterwards, so a wrong read must not reach the copy. Each range is read twice, and
//! each batch must match its checksum.

use crate::checkpoint::non_retriable;
use crate::journal::parse_token;
use crate::names::{FileName, TRANSACTION_INDEX, first_offset};
use crate::partition_metadata;
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use records::batch::{BatchError, BatchHeader, check_crc, frame};
use runtime::{Disk, DiskError, Entry, EntryKind, File, OpenMode};
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};

/// Why a step has failed. After an error of the source, or a lack of space, a new round may succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LogCopyError {
    /// The original cannot be read.
    #[error(transparent)]
    Source(DiskError),
    /// The copy cannot be written.
    #[error(transparent)]
    Target(DiskError),
    /// A file has an invalid batch, or differs between two reads.
    #[error("{file} is corrupt or has changed")]
    Corrupt {
        /// The file's name.
        file: String,
        /// The base offset of its segment, if it has batches.
        segment: Option<Offset>,
    },
}

/// A file of which the round has yet to copy a part.
struct Planned {
    name: String,
    len: u64,
    /// The base offset, if the file has batches.
    segment: Option<Offset>,
    /// Whether a write may be in progress at its end.
    is_active: bool,
}

/// A copy in progress.
pub struct LogCopy<D: Disk> {
    source: (D, PathBuf),
    target: (D, PathBuf),
    /// The length of each file of the copy.
    copied: BTreeMap<String, u64>,
    planned: VecDeque<Planned>,
    /// The round copies the batches below this offset.
    until: Offset,
    end: Offset,
    unsynced: BTreeMap<String, D::File>,
    unsynced_bytes: u64,
    /// Whether a file was created or removed since the directory's last fsync.
    has_new_names: bool,
}

impl<D: Disk> LogCopy<D> {
    /// Each argument is a disk and a partition's directory on it. The target has only its
    /// `partition.metadata`.
    pub fn new(source: (D, PathBuf), target: (D, PathBuf)) -> LogCopy<D> {
        LogCopy {
            source,
            target,
            copied: BTreeMap::new(),
            planned: VecDeque::new(),
            until: Offset::ZERO,
            end: Offset::ZERO,
            unsynced: BTreeMap::new(),
            unsynced_bytes: 0,
            has_new_names: false,
        }
    }

    /// The directory of the copy.
    pub fn dir(&self) -> &Path {
        &self.target.1
    }

    /// Whether nothing has been copied.
    pub fn is_empty(&self) -> bool {
        self.copied.is_empty()
    }

    /// The size of the copied batches.
    pub fn bytes(&self) -> u64 {
        let is_segment = |name: &str| matches!(FileName::parse(name), FileName::Log(_));
        self.copied.iter().filter(|(name, _)| is_segment(name)).map(|(_, len)| len).sum()
    }

    /// The offset after the last copied batch.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Begins a round. `open_end` is the end of the log, or `None` if the log is closed.
    pub async fn plan(&mut self, open_end: Option<Offset>) -> Result<(), LogCopyError> {
        let (disk, dir) = &self.source;
        let mut files = BTreeMap::new();
        for Entry { name, kind } in disk.list(dir).await.map_err(LogCopyError::Source)? {
            let is_left_out = name == partition_metadata::FILE
                || parse_token(&name).is_some()
                || FileName::parse(&name) == FileName::Leftover;
            if let (EntryKind::File { len }, false) = (kind, is_left_out) {
                files.insert(name, len);
            }
        }
        self.remove_all_but(&files).await?;

        let segment_of = |name: &str| match FileName::parse(name) {
            FileName::Log(base) => Some(base),
            _ => None,
        };
        let active = files.keys().rev().find_map(|name| segment_of(name));
        (self.until, self.planned) = (open_end.unwrap_or(Offset(i64::MAX)), VecDeque::new());
        for (name, len) in files {
            let (segment, copied) = (segment_of(&name), self.copied.get(&name).copied());
            if segment.is_some() && copied > Some(len) {
                return Err(LogCopyError::Corrupt { file: name, segment: None });
            }
            let only_grows = segment.is_some() || (is_index(&name) && first_offset(&name) < active);
            if (only_grows && copied == Some(len)) || (!only_grows && open_end.is_some()) {
                continue;
            }
            if segment.is_none() {
                // The file is written again from its start.
                self.copied.entry(name.clone()).and_modify(|copied| *copied = 0);
            }
            let is_active = open_end.is_some() && segment == active;
            self.planned.push_back(Planned { name, len, segment, is_active });
        }
        Ok(())
    }

    /// Removes the files that the log no longer has.
    async fn remove_all_but(&mut self, files: &BTreeMap<String, u64>) -> Result<(), LogCopyError> {
        let (disk, dir) = &self.target;
        for name in Vec::from_iter(self.copied.keys().filter(|name| !files.contains_key(*name)).cloned()) {
            self.has_new_names = true;
            self.unsynced.remove(&name);
            disk.remove_file(&dir.join(&name)).await.map_err(LogCopyError::Target)?;
            self.copied.remove(&name);
        }
        Ok(())
    }

    /// Copies about `bytes_max` bytes, and returns their number. Returns `None` when the round is complete
    /// and durable.
    pub async fn step(&mut self, bytes_max: usize) -> Result<Option<u64>, LogCopyError> {
        if self.unsynced_bytes >= limits().move_unsynced_bytes
            || self.unsynced.len() >= limits().move_unsynced_files
        {
            self.sync_files().await?;
        }
        let Some(file) = self.planned.front() else {
            self.sync_files().await?;
            if self.has_new_names {
                self.target.0.sync_dir(&self.target.1).await.map_err(LogCopyError::Target)?;
                self.has_new_names = false;
            }
            return Ok(None);
        };
        let (name, len) = (file.name.clone(), file.len);
        let position = self.copied.get(&name).copied().unwrap_or(0);
        let (bytes, end) = match file.segment {
            Some(_) => self.read_batches(file, position, bytes_max).await?,
            None => (self.read(file, position, bytes_max).await?, None),
        };
        let written = bytes.len() as u64;
        self.write(name, position, bytes).await.map_err(LogCopyError::Target)?;
        self.end = self.end.max(end.unwrap_or_default());
        if written == 0 || position + written == len {
            self.planned.pop_front();
        }
        Ok(Some(written))
    }

    /// Reads up to `len` bytes of the planned length.
    async fn read(&self, planned: &Planned, position: u64, len: usize) -> Result<Bytes, LogCopyError> {
        let (disk, dir) = &self.source;
        let len = (planned.len - position).min(len as u64) as usize;
        let read = async {
            let file = disk.open(&dir.join(&planned.name), OpenMode::Read).await?;
            Ok((file.read_at(position, len).await?, file.read_at(position, len).await?))
        };
        let (bytes, again) = read.await.map_err(LogCopyError::Source)?;
        match bytes == again && (bytes.len() == len || planned.is_active) {
            true => Ok(bytes),
            false => Err(LogCopyError::Corrupt { file: planned.name.clone(), segment: None }),
        }
    }

    /// Reads whole batches below the round's offset. Also returns the offset after the last one.
    async fn read_batches(
        &self,
        planned: &Planned,
        position: u64,
        bytes_max: usize,
    ) -> Result<(Bytes, Option<Offset>), LogCopyError> {
        let mut bytes = self.read(planned, position, bytes_max).await?;
        let left = planned.len - position;
        // The first batch may be larger, and the first read may be shorter than a header.
        while let Err(BatchError::Truncated { needed, .. }) = frame(&bytes)
            && needed as u64 <= left
        {
            bytes = self.read(planned, position, needed).await?;
            if bytes.len() < needed {
                break;
            }
        }
        let corrupt = || LogCopyError::Corrupt { file: planned.name.clone(), segment: planned.segment };
        let (mut len, mut end) = (0, None);
        while len < bytes.len() && end.unwrap_or(self.end) < self.until {
            let batch = match frame(&bytes[len..]) {
                Ok(batch_len) => &bytes[len..len + batch_len],
                Err(BatchError::Truncated { .. }) if len > 0 || planned.is_active => break,
                Err(_) => return Err(corrupt()),
            };
            let next = check_crc(batch).and(BatchHeader::parse(batch)).map_err(|_| corrupt())?.next_offset();
            if next > self.until {
                break;
            }
            (len, end) = (len + batch.len(), Some(next));
        }
        Ok((bytes.slice(..len), end))
    }

    async fn write(&mut self, name: String, position: u64, bytes: Bytes) -> Result<(), DiskError> {
        let (disk, dir) = &self.target;
        if position == 0 || !self.unsynced.contains_key(&name) {
            let mode = if position == 0 { OpenMode::Truncate } else { OpenMode::Write };
            self.unsynced.insert(name.clone(), disk.open(&dir.join(&name), mode).await?);
            self.has_new_names |= self.copied.insert(name.clone(), position).is_none();
        }
        let (file, end) = (&self.unsynced[&name], position + bytes.len() as u64);
        if !bytes.is_empty() {
            file.write_at(position, vec![bytes]).await?;
            file.start_writeback(position..end).await;
        }
        self.unsynced_bytes += end - position;
        self.copied.insert(name, end);
        Ok(())
    }

    async fn sync_files(&mut self) -> Result<(), LogCopyError> {
        let files = Vec::from_iter(std::mem::take(&mut self.unsynced).into_values());
        self.unsynced_bytes = 0;
        if files.is_empty() {
            return Ok(());
        }
        // A failed fsync has lost its data, so no further round may follow.
        self.target.0.sync_many(files).await.map_err(|error| LogCopyError::Target(non_retriable(error)))
    }
}

fn is_index(name: &str) -> bool {
    matches!(FileName::parse(name), FileName::OffsetIndex(_) | FileName::TimeIndex(_))
        || name.ends_with(TRANSACTION_INDEX)
}

/// Whether a journal may have records of the log in `dir`. A clean close removes the tokens.
pub async fn has_journal_token<D: Disk>(disk: &D, dir: &Path) -> Result<bool, DiskError> {
    Ok(disk.list(dir).await?.iter().any(|entry| parse_token(&entry.name).is_some()))
}

#[cfg(test)]
#[path = "copy_test.rs"]
mod tests;
