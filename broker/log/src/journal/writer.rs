//! Writes the journal's frames, and reuses the files that no log needs.
//!
//! ```text
//! created or reused ─▶ active ─▶ full ─▶ spare, once it and all older files are unpinned ─▶ reused or removed
//! ```
//!
//! An fsync of overwritten blocks changes no file metadata, so it takes half the time of one after an append.

use super::format::{self, FileId};
use super::manifest::{self, Manifest};
use super::removal::remove_durably;
use super::tickets::JournalTicket;
use crate::checkpoint::{non_retriable, replace_or_remove};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::VecDeque;
use std::path::{Path, PathBuf};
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

struct JournalFile {
    pin: JournalPin,
    /// The end of its last fsynced frame.
    fsynced: u64,
}

impl JournalFile {
    fn is_unpinned(&self) -> bool {
        Arc::strong_count(&self.pin.0) == 1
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
    files: VecDeque<JournalFile>,
    /// The last of `files` and the position of its next frame, unless it is full.
    active: Option<(D::File, u64)>,
    manifest_name: String,
    /// The manifest on the disk, if there is one.
    manifest: Option<Manifest>,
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
            manifest_name: manifest::name(first_number),
            manifest: None,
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
        let last = self.files.back_mut().expect("the active file is listed");
        let pin = last.pin.clone();
        let entries: Vec<_> = tickets.iter().flat_map(JournalTicket::entries).collect();
        let frame = format::encode(
            (pin.0.salt, position),
            &entries,
            tickets.iter().flat_map(JournalTicket::pieces).cloned(),
        );
        file.write_at(position, frame).await?;
        file.sync().await.map_err(non_retriable)?;
        let next = position + format::frame_len(&entries);
        last.fsynced = next;
        self.active = (next < self.file_bytes).then_some((file, next));
        if position == 0 {
            self.update_manifest().await?;
        }
        Ok(Some(pin))
    }

    /// Durably records which files the logs need and how much of them is fsynced, if that has changed. Until
    /// then, a replay treats corruption of the last frames as a torn write. Returns false if the disk is
    /// full. After an error the caller must take the log directory offline.
    #[doc(hidden)]
    pub async fn update_manifest(&mut self) -> Result<bool, DiskError> {
        // The active file is always listed, because a log may pin it with the next frame.
        let inactive = self.files.len() - usize::from(self.active.is_some());
        let spares = self.files.iter().take(inactive).take_while(|file| file.is_unpinned()).count();
        let lengths = self.files.iter().skip(spares).map(|file| file.fsynced).collect();
        let manifest = self.files.get(spares).map(|file| Manifest { first: file.pin.number(), lengths });
        if manifest == self.manifest {
            return Ok(true);
        }
        let is_needed = manifest.is_some();
        let (disk, name) = (&self.disk, &self.manifest_name);
        self.manifest = match manifest {
            Some(new) => replace_or_remove(disk, Path::new(""), name, new.encode()).await?.then_some(new),
            None => remove_durably(disk, &[name]).await.map(|()| None)?,
        };
        Ok(self.manifest.is_some() == is_needed)
    }

    /// Removes the oldest file from the manifest, and returns its path. It must be spare and inactive.
    async fn unlist_spare(&mut self) -> Result<PathBuf, DiskError> {
        let spare = *self.files[0].pin.0;
        if self.manifest.as_ref().is_some_and(|manifest| manifest.first <= spare.number) {
            self.update_manifest().await?;
        }
        Ok(spare.path())
    }

    /// Reuses a spare file or creates one, and makes its name durable.
    async fn next_file(&mut self, salt: u64) -> Result<D::File, DiskError> {
        let id = FileId { number: self.next_number, salt };
        let file = if self.has_spare() {
            let spare = self.unlist_spare().await?;
            let file = self.disk.open(&spare, OpenMode::Write).await?;
            self.disk.rename(&spare, &id.path()).await?;
            self.files.pop_front();
            file
        } else {
            self.disk.open(&id.path(), OpenMode::CreateNew).await?
        };
        self.next_number += 1;
        self.files.push_back(JournalFile { pin: JournalPin(Arc::new(id)), fsynced: 0 });
        self.disk.sync_dir(Path::new("")).await.map_err(non_retriable)?;
        Ok(file)
    }

    /// Whether no log needs the oldest file.
    fn has_spare(&self) -> bool {
        self.files.front().is_some_and(JournalFile::is_unpinned)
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
        if self.files.len() == 1 {
            self.active = None;
        }
        let spare = self.unlist_spare().await?;
        self.files.pop_front();
        self.disk.remove_file(&spare).await.map(|()| true)
    }
}
