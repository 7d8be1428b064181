//! Writes the journal's frames, and reuses the files that no log needs.
//!
//! ```text
//! created or reused ─▶ active ─▶ full ─▶ spare, once it and all older files are unpinned ─▶ reused or removed
//! ```
//!
//! An fsync of overwritten blocks changes no file metadata, so it takes half the time of one after an append.

use super::format::{self, FileId};
use super::tickets::JournalTicket;
use crate::checkpoint::non_retriable;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

/// Keeps a journal file and all later ones from being reused or removed. Cheap to clone.
#[derive(Clone, Debug)]
pub struct JournalPin(Arc<FileId>);

impl JournalPin {
    /// The file's number. Each new file has the next number.
    pub fn number(&self) -> u64 {
        self.0.number
    }
}

/// The journal files of this process.
pub struct JournalWriter<D: Disk> {
    disk: D,
    /// The size at which a file is full. Its last frame may extend beyond that.
    file_bytes: u64,
    files_max: usize,
    next_number: u64,
    /// All files, oldest first.
    files: VecDeque<JournalPin>,
    /// The last of `files` and the position of its next frame, unless it is full.
    active: Option<(D::File, u64)>,
}

impl<D: Disk> JournalWriter<D> {
    /// Creates a journal without files. `first_number` is from
    /// [`JournalReplay::next_number`](super::JournalReplay::next_number).
    pub fn new(disk: D, first_number: u64, file_bytes: u64, files_max: usize) -> JournalWriter<D> {
        JournalWriter {
            disk,
            file_bytes,
            files_max,
            next_number: first_number,
            files: VecDeque::new(),
            active: None,
        }
    }

    /// Durably writes the tickets as one frame. `random` returns the salt for a new file.
    ///
    /// Returns `None` if the journal has its maximum size or the disk is full. After an error the caller must
    /// take the log directory offline.
    pub async fn write(
        &mut self,
        tickets: &[JournalTicket],
        random: impl FnOnce() -> u64,
    ) -> Result<Option<JournalPin>, DiskError> {
        match self.write_frame(tickets, random).await {
            Err(error) if error.kind == DiskErrorKind::NoSpace => Ok(None),
            result => result,
        }
    }

    async fn write_frame(
        &mut self,
        tickets: &[JournalTicket],
        random: impl FnOnce() -> u64,
    ) -> Result<Option<JournalPin>, DiskError> {
        // After a failed write the file stays inactive.
        let (file, position) = match self.active.take() {
            Some(active) => active,
            None if self.files.len() >= self.files_max && !self.has_spare() => return Ok(None),
            None => (self.next_file(random()).await?, 0),
        };
        let pin = self.files.back().expect("the active file is listed").clone();
        let entries: Vec<_> = tickets.iter().map(JournalTicket::entry).collect();
        let frame = format::encode(
            (pin.0.salt, position),
            &entries,
            tickets.iter().flat_map(JournalTicket::pieces).cloned(),
        );
        file.write_at(position, frame).await?;
        file.sync().await.map_err(non_retriable)?;
        let next = position + format::frame_len(&entries);
        self.active = (next < self.file_bytes).then_some((file, next));
        Ok(Some(pin))
    }

    /// Reuses a spare file or creates one, and makes its name durable.
    async fn next_file(&mut self, salt: u64) -> Result<D::File, DiskError> {
        let id = FileId { number: self.next_number, salt };
        let file = if self.has_spare() {
            let spare = self.files[0].0.path();
            let file = self.disk.open(&spare, OpenMode::Write).await?;
            self.disk.rename(&spare, &id.path()).await?;
            self.files.pop_front();
            file
        } else {
            self.disk.open(&id.path(), OpenMode::CreateNew).await?
        };
        self.next_number += 1;
        self.files.push_back(JournalPin(Arc::new(id)));
        self.disk.sync_dir(Path::new("")).await.map_err(non_retriable)?;
        Ok(file)
    }

    /// Whether no log needs the oldest file.
    fn has_spare(&self) -> bool {
        self.files.front().is_some_and(|oldest| Arc::strong_count(&oldest.0) == 1)
    }

    /// The number of the next new file.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Whether the journal has no files.
    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// Removes the oldest file if no log needs it, and returns whether it did. If a crash restores the file,
    /// a replay skips its entries, because the logs have them.
    pub async fn remove_spare(&mut self) -> Result<bool, DiskError> {
        if !self.has_spare() {
            return Ok(false);
        }
        let spare = self.files.pop_front().expect("there is a spare file");
        if self.files.is_empty() {
            self.active = None;
        }
        self.disk.remove_file(&spare.0.path()).await.map(|()| true)
    }
}
