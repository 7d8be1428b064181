//! Reads the journal files of an earlier process, and appends their batches to the logs that lack them.
//!
//! A start reads only the frames' entries. A log reads the batches above its recovered end, so after a kill
//! it reads none. An invalid frame is skipped and the search continues at the next block, so corruption of
//! one frame does not hide the later ones.

use super::format::{self, BLOCK, Entry, FileId};
use crate::{AppendBatch, AppendError, Log, SPAN_MAX};
use bytes::Bytes;
use model::Offset;
use records::batch::{BatchHeader, crc32c, split};
use runtime::{Disk, DiskError, DiskErrorKind, EntryKind, File, OpenMode};
use std::collections::BTreeMap;
use std::path::Path;

/// Bytes per read in the search for frames.
const READ_LEN: usize = 64 << 10;

/// The entries in the journal files of earlier processes.
#[derive(Debug, Default)]
pub struct JournalReplay {
    /// The files, oldest first.
    files: Vec<FileId>,
    /// The entries of each key, oldest first.
    entries: BTreeMap<u64, Vec<StoredEntry>>,
}

#[derive(Debug)]
struct StoredEntry {
    entry: Entry,
    /// An index into `files`.
    file: usize,
    /// The position of its batches.
    position: u64,
}

/// The result of [`Log::replay_journal`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Replayed {
    /// The size of the appended batches.
    pub bytes: u64,
    /// The end of the log's entries, if the log could not be continued up to it. Either the last write was
    /// torn, or the journal is corrupt.
    pub unreached: Option<Offset>,
}

impl JournalReplay {
    /// Reads the journal files in a log directory.
    pub async fn read<D: Disk>(disk: &D) -> Result<JournalReplay, DiskError> {
        JournalReplay::read_listed(disk, &disk.list(Path::new("")).await?).await
    }

    /// As [`JournalReplay::read`], given the entries of the log directory.
    pub(crate) async fn read_listed<D: Disk>(
        disk: &D,
        listing: &[runtime::Entry],
    ) -> Result<JournalReplay, DiskError> {
        let mut replay = JournalReplay::without_entries(listing);
        for index in 0..replay.files.len() {
            replay.read_file(disk, index).await?;
        }
        Ok(replay)
    }

    /// Lists the journal files, but reads none.
    pub(crate) fn without_entries(listing: &[runtime::Entry]) -> JournalReplay {
        let files = listing.iter().filter(|entry| entry.kind != EntryKind::Dir);
        // The listing is sorted by name, and the numbers have a fixed width.
        let files = files.filter_map(|entry| FileId::parse(&entry.name)).collect();
        JournalReplay { files, entries: BTreeMap::new() }
    }

    async fn read_file<D: Disk>(&mut self, disk: &D, index: usize) -> Result<(), DiskError> {
        let id = self.files[index];
        let file = disk.open(&id.path(), OpenMode::Read).await?;
        let size = file.len().await?;
        let (mut position, mut buffer, mut may_reread) = (0, Bytes::new(), true);
        while position < size {
            if buffer.len() < format::HEADER_LEN {
                buffer = file.read_at(position, READ_LEN).await?;
            }
            let table = match format::table_len(&buffer).filter(|len| position + len <= size) {
                Some(len) if len <= buffer.len() as u64 => buffer.slice(..len as usize),
                Some(len) => file.read_at(position, len as usize).await?,
                None => Bytes::new(),
            };
            let entries = format::decode((id.salt, position), &table);
            // A read can return wrong bytes once, so the first of a run of invalid blocks is read twice.
            if std::mem::replace(&mut may_reread, entries.is_some()) && entries.is_none() {
                buffer = Bytes::new();
                continue;
            }
            let step = entries.as_deref().map_or(BLOCK, format::frame_len);
            let mut batches_at = position + table.len() as u64;
            for entry in entries.unwrap_or_default() {
                let stored = StoredEntry { entry, file: index, position: batches_at };
                self.entries.entry(entry.key).or_default().push(stored);
                batches_at += u64::from(entry.len);
            }
            position += step;
            buffer = buffer.slice(buffer.len().min(step as usize)..);
        }
        Ok(())
    }

    /// Whether there are no files.
    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// The number for the first file of a new [`JournalWriter`](super::JournalWriter).
    pub fn next_number(&self) -> u64 {
        self.files.last().map_or(0, |last| last.number + 1)
    }

    /// Removes the files, which no log may need any more.
    pub(crate) async fn remove_files<D: Disk>(&self, disk: &D) -> Result<(), DiskError> {
        for id in &self.files {
            match disk.remove_file(&id.path()).await {
                Err(error) if error.kind != DiskErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}

impl<D: Disk> Log<D> {
    /// Durably appends the batches that only the journal has. Call it first after
    /// [`Log::open`]. After an error, drop the log; opening and replaying can be repeated.
    pub async fn replay_journal(&mut self, journal: &JournalReplay) -> Result<Replayed, DiskError> {
        let keys = self.durability.journal.tokens.iter().map(|token| format::key(&self.dir, *token));
        let entries: Vec<&StoredEntry> = keys.filter_map(|key| journal.entries.get(&key)).flatten().collect();
        let mut open: Option<(usize, D::File)> = None;
        let mut replayed = 0;
        for StoredEntry { entry, file: index, position } in &entries {
            // An entry that starts after the log end follows one that was torn or is corrupt.
            if entry.to <= self.end.0 || entry.from > self.end.0 {
                continue;
            }
            let file = match open.take_if(|(open, _)| open == index) {
                Some((_, file)) => file,
                None => self.disk.open(&journal.files[*index].path(), OpenMode::Read).await?,
            };
            for _attempt in 0..2 {
                let bytes = file.read_at(*position, entry.len as usize).await?;
                if bytes.len() == entry.len as usize && crc32c(&bytes) == entry.crc {
                    replayed += self.append_entry(bytes).await?;
                    break;
                }
            }
            open = Some((*index, file));
        }
        if replayed > 0 {
            self.sync_now().await?;
            self.opened_end = self.end.0;
        }
        let unreached = entries.iter().map(|stored| stored.entry.to).max().filter(|to| *to > self.end.0);
        if unreached.is_some() {
            // The log will get other records at these offsets, and a later replay must not mix the two.
            self.leave_journal().await?;
        }
        Ok(Replayed { bytes: replayed, unreached })
    }

    /// Appends the batches of an entry that are above the log end, and returns their size.
    async fn append_entry(&mut self, bytes: Bytes) -> Result<u64, DiskError> {
        let parse = |bytes: Bytes| Some(AppendBatch::whole(BatchHeader::parse(&bytes).ok()?, bytes));
        let batches = split(bytes).map_while(|batch| parse(batch.ok()?));
        let batches: Vec<AppendBatch> =
            batches.filter(|batch| batch.header.base_offset >= self.end.0).collect();
        // A program that ignores the journal may have truncated the log and continued it in a later epoch.
        let last_epoch = self.epoch_at(Offset(self.end.0.0 - 1));
        if batches
            .first()
            .is_some_and(|first| last_epoch.is_some_and(|last| first.header.leader_epoch < last))
        {
            return Ok(0);
        }
        let mut rest = &batches[..];
        while let Some(first) = rest.first() {
            let limit = Offset(first.header.base_offset.0.saturating_add(SPAN_MAX));
            let (now, later) =
                rest.split_at(rest.partition_point(|batch| batch.header.next_offset() <= limit).max(1));
            self.append(now).await.map_err(|error| match error {
                AppendError::NoSpace(error) | AppendError::Io(error) | AppendError::Fenced(error) => error,
            })?;
            rest = later;
        }
        Ok(batches.iter().map(|batch| batch.header.total_len() as u64).sum())
    }
}
