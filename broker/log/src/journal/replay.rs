//! Reads the journal files of an earlier process, and appends their batches to the logs that lack them.
//!
//! A start reads only the frames' entries. A log reads the batches above its recovered end, which after a
//! kill are those that were buffered.
//!
//! A log that may lack fsynced records keeps its tokens, and the directory keeps the journal. So every start
//! reports the loss, until the broker repairs the log or an operator accepts the loss.

use super::format::{self, Entry, FileId};
use super::frames;
use super::integrity::{Integrity, Location};
use super::manifest;
use super::removal::{self, ACCEPT_LOSS_FILE, QUARANTINE_FILE};
use crate::names::TEMPORARY;
use crate::{AppendBatch, AppendError, Log, SPAN_MAX};
use bytes::Bytes;
use model::Offset;
use records::batch::{BatchHeader, split};
use runtime::{Disk, DiskError, EntryKind, OpenMode};
use std::collections::BTreeMap;
use std::path::Path;
use sync::Generation;

/// The entries in the journal files of earlier processes.
#[derive(Debug, Default)]
pub struct JournalReplay {
    /// The files, oldest first.
    files: Vec<FileId>,
    /// The entries of each key, oldest first.
    entries: BTreeMap<u64, Vec<StoredEntry>>,
    /// The names of the manifests, of their temporary files, and of the files that set `was_buffered`.
    manifests: Vec<String>,
    /// Above the number of every file and manifest, and of every file that a manifest lists.
    next_number: u64,
    integrity: Integrity,
    /// Whether the segments may lack records although the page cache was not lost.
    was_buffered: bool,
    is_loss_accepted: bool,
    is_quarantine_requested: bool,
    /// Current until the [`Directory`](crate::Directory) that has read this journal removes it.
    pub(crate) generation: Generation,
}

#[derive(Debug)]
struct StoredEntry {
    entry: Entry,
    /// An index into `files`.
    file: usize,
    /// The position of its batches.
    position: u64,
    /// An offset up to which the log was durable before the entry was written.
    durable: Offset,
}

/// What [`Log::replay_journal`] does if the log may lack records that were fsynced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnLoss {
    /// It fails with [`RestoreError::Loss`], and the directory keeps the journal's files.
    Fail {
        /// See [`Recovery::killed`](crate::Recovery::killed).
        was_killed: bool,
    },
    /// It keeps the records up to the loss.
    Accept,
    /// The log is being repaired, so an unreadable entry counts as corrupt. The log may get other records at
    /// the offsets of its entries, so none of them applies afterwards. If it lacks some, the directory keeps
    /// the journal's files.
    Repair,
}

/// Why [`Log::replay_journal`] has failed.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The log lacks records that were fsynced, or may lack some. The text is the evidence.
    #[error("{0}")]
    Loss(String),
}

impl RestoreError {
    /// The error of a replay with another policy than [`OnLoss::Fail`].
    pub fn into_disk(self) -> DiskError {
        match self {
            RestoreError::Disk(error) => error,
            RestoreError::Loss(loss) => unreachable!("the policy allows a loss: {loss}"),
        }
    }
}

/// The result of appending a log's entries.
#[derive(Default)]
struct Applied {
    /// The size of the appended batches.
    bytes: u64,
    /// The location of fsynced batches that the log needs and that are invalid.
    corrupt: Option<Location>,
    /// Whether a program that ignores the journal has replaced the end of the log.
    is_rewritten: bool,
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
        let manifests = manifest::read_all(disk, &replay.manifests).await?;
        replay.next_number = manifests.values().map(|it| it.end()).fold(replay.next_number, u64::max);
        // The segments have the records of the files that precede those in their process's manifest.
        let is_spare = |id: &FileId| manifests.iter().any(|(at, it)| (*at..it.first).contains(&id.number));
        let needed: Vec<FileId> = replay.files.iter().copied().filter(|id| !is_spare(id)).collect();
        let (found, integrity) = frames::read(disk, &needed, &manifests).await?;
        replay.integrity = integrity;
        for (id, of_file) in found {
            let index = replay.files.binary_search(&id).expect("the file is listed");
            for (position, frame) in of_file.frames {
                replay.add_entries(&frame.entries, index, position);
            }
        }
        Ok(replay)
    }

    /// Lists the journal files, but reads none.
    pub(crate) fn without_entries(listing: &[runtime::Entry]) -> JournalReplay {
        let mut replay = JournalReplay::default();
        // The listing is sorted by name, and the numbers have a fixed width.
        for runtime::Entry { name, .. } in listing.iter().filter(|entry| entry.kind != EntryKind::Dir) {
            if let Some(id) = FileId::parse(name) {
                replay.files.push(id);
                replay.next_number = id.number + 1;
            } else if let Some(number) = manifest::parse_name(name.trim_end_matches(TEMPORARY)) {
                replay.manifests.push(name.clone());
                replay.next_number = number + 1;
            } else if let Some(number) = format::parse_buffered_name(name) {
                replay.manifests.push(name.clone());
                (replay.next_number, replay.was_buffered) = (number + 1, true);
            }
            replay.is_loss_accepted |= name == ACCEPT_LOSS_FILE;
            replay.is_quarantine_requested |= name == QUARANTINE_FILE;
        }
        replay
    }

    /// Adds the entries of the frame at `position`.
    fn add_entries(&mut self, entries: &[Entry], file: usize, position: u64) {
        let mut stated_durable = None;
        for (position, &entry) in format::positions(position, entries).filter(|(_, it)| it.is_of_log()) {
            if entry.len == 0 {
                stated_durable = Some(entry.to);
                continue;
            }
            let durable = stated_durable.take().unwrap_or(entry.from);
            self.entries.entry(entry.key).or_default().push(StoredEntry { entry, file, position, durable });
        }
    }

    fn location(&self, stored: &StoredEntry) -> Location {
        Location { file: self.files[stored.file].number, position: stored.position }
    }

    /// Whether there are no files.
    pub fn is_empty(&self) -> bool {
        !self.has_files()
            && self.manifests.is_empty()
            && !self.is_loss_accepted
            && !self.is_quarantine_requested
    }

    /// Whether there are files that can have frames. A clean shutdown may leave the others behind.
    pub(crate) fn has_files(&self) -> bool {
        !self.files.is_empty()
    }

    /// Whether any entry belongs to the log in `dir`.
    pub async fn has_entries_for<D: Disk>(&self, disk: &D, dir: &Path) -> Result<bool, DiskError> {
        if self.entries.is_empty() {
            return Ok(false);
        }
        let listing = disk.list(dir).await?;
        let mut tokens = listing.iter().filter_map(|entry| format::parse_token(&entry.name));
        Ok(tokens.any(|token| self.entries.contains_key(&format::key(dir, token))))
    }

    /// Whether an operator allows logs to open after a [`RestoreError::Loss`].
    pub fn is_loss_accepted(&self) -> bool {
        self.is_loss_accepted
    }

    /// The number for the first file of a new [`JournalWriter`](super::JournalWriter).
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Durably removes or quarantines the files, which no log may need any more.
    pub(crate) async fn remove_files<D: Disk>(&self, disk: &D) -> Result<(), DiskError> {
        removal::remove(disk, &self.files, &self.manifests).await
    }
}

impl<D: Disk> Log<D> {
    /// Durably appends the batches that only the journal has, up to the first that is torn or corrupt. Call
    /// it first after [`Log::open`]. After a disk error, drop the log; opening and replaying can be repeated.
    ///
    /// `disk` has the journal. It is the log's own, unless an operator has moved the log.
    pub async fn replay_journal(
        &mut self,
        disk: &D,
        journal: &JournalReplay,
        on_loss: OnLoss,
    ) -> Result<Replayed, RestoreError> {
        let applied = self.apply_entries(disk, journal, on_loss).await?;
        let end = self.end;
        let unreached = self.journal_entries(journal).iter().map(|stored| stored.entry.to).max();
        let unreached = unreached.filter(|to| *to > end.0);
        match on_loss {
            OnLoss::Fail { was_killed } => {
                if let Some(evidence) = self.find_loss(journal, &applied, was_killed) {
                    removal::request_quarantine(disk).await?;
                    return Err(RestoreError::Loss(format!("the log ends at offset {end}, but {evidence}")));
                }
            }
            OnLoss::Repair if unreached.is_some() || self.find_loss(journal, &applied, false).is_some() => {
                removal::request_quarantine(disk).await?;
            }
            OnLoss::Repair | OnLoss::Accept => {}
        }
        // A later replay of the same journal must neither change the log nor report a loss.
        if journal.integrity.last_lost.is_some() {
            self.durability.journal.corrupt_journal = journal.generation.clone();
        }
        if unreached.is_some() || journal.integrity.last_lost.is_some() || on_loss == OnLoss::Repair {
            // The log may get other records at its entries' offsets, and a replay must not mix the two.
            self.leave_journal().await?;
        }
        Ok(Replayed { bytes: applied.bytes, unreached })
    }

    fn journal_entries<'a>(&self, journal: &'a JournalReplay) -> Vec<&'a StoredEntry> {
        let keys = self.durability.journal.tokens.iter().map(|token| format::key(&self.dir, *token));
        keys.filter_map(|key| journal.entries.get(&key)).flatten().collect()
    }

    /// Describes the evidence, if there is any, that fsynced records follow the log end.
    fn find_loss(&self, journal: &JournalReplay, applied: &Applied, was_killed: bool) -> Option<String> {
        if self.durability.journal.tokens.is_empty() || applied.is_rewritten {
            return None;
        }
        if let Some(at) = applied.corrupt {
            return Some(format!("its next records are corrupt at {at}"));
        }
        let entries = self.journal_entries(journal);
        // The segments have the records of lost frames if they reach a later entry, and after the kill of a
        // process that wrote every append.
        if let Some(at) = journal.integrity.last_lost
            && (!was_killed || journal.was_buffered)
            && !entries.iter().any(|stored| journal.location(stored) > at && stored.entry.from <= self.end.0)
        {
            return Some(format!("frames that may have had later records are corrupt or missing from {at}"));
        }
        let durable = entries.iter().map(|stored| stored.durable).max()?;
        (durable > self.end.0)
            .then(|| format!("the journal shows that it was fsynced up to offset {durable}"))
    }

    /// Durably appends the entries that continue the log.
    async fn apply_entries(
        &mut self,
        disk: &D,
        journal: &JournalReplay,
        on_loss: OnLoss,
    ) -> Result<Applied, DiskError> {
        let mut open: Option<(usize, D::File)> = None;
        let mut applied = Applied::default();
        for stored in self.journal_entries(journal) {
            let StoredEntry { entry, file: index, position, .. } = stored;
            // An entry that starts after the log end follows one that was torn or is corrupt.
            if entry.to <= self.end.0 || entry.from > self.end.0 {
                continue;
            }
            let file = match open.take_if(|(open, _)| open == index) {
                Some((_, file)) => file,
                None => disk.open(&journal.files[*index].path(), OpenMode::Read).await?,
            };
            applied.corrupt = Some(journal.location(stored)).filter(|at| journal.integrity.was_fsynced(*at));
            let read = frames::read_data(&file, *position, entry).await;
            let read = if on_loss == OnLoss::Repair { frames::or_unreadable(read) } else { read };
            if let Some(bytes) = read? {
                let appended = self.append_entry(bytes).await?;
                applied =
                    Applied { bytes: applied.bytes + appended, corrupt: None, is_rewritten: appended == 0 };
            }
            open = Some((*index, file));
        }
        if applied.bytes > 0 {
            self.sync_now().await?;
            self.opened_end = self.end.0;
        }
        Ok(applied)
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
