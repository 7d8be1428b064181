//! Writes the journal's frames, and reuses the files that no log needs.
//!
//! ```text
//! prepared ─▶ active ─▶ full ─▶ spare, once no log needs it or an older file ─▶ prepared again, or removed
//! ```
//!
//! An fsync of overwritten blocks changes no file metadata, so it takes one device write and not three.
//! A prepared file therefore gets zeros, and the writer moves on to it at the end of the written blocks.
//!
//! Within those blocks, several frames of one file can be in flight. They complete in their order, and none
//! after a failed one counts as written.

use super::format::{self, FileId};
use super::in_flight::{FrameWrite, FramesInFlight};
use super::manifest::{self, Manifest};
use super::needed_files::NeedingLogs;
use super::removal::remove_durably;
use super::tickets::JournalTicket;
use super::upkeep::{JournalUpkeep, ManifestChange, NextFile, UpkeepDone};
use runtime::{Disk, DiskError, OpenMode};
use std::collections::VecDeque;
use std::path::Path;
use sync::Generations;

/// The zeros in the file of a journal that has little traffic.
const SMALL_FILE_BYTES: u64 = 1 << 20;

struct JournalFile {
    id: FileId,
    /// The end of its last fsynced frame.
    fsynced: u64,
    /// The bytes whose blocks had been written before its first frame.
    written: u64,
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
    /// The last of `files`, unless it is full or a write to it has failed, and no frame is in flight.
    active: Option<D::File>,
    /// The file that follows the active one, and its written bytes. It has no frames, and is not in `files`.
    prepared: Option<(FileId, D::File, u64)>,
    logs: NeedingLogs,
    /// Set while prepared files get zeros. Its end also stops a running upkeep from writing more of them.
    zeroing: Option<Generations>,
    /// The number of the first file, which names the process's other files.
    first_number: u64,
    /// Whether the file exists that says that the logs buffer appends.
    is_marked_buffered: bool,
    is_upkeep_running: bool,
    /// The manifest on the disk, if there is one.
    manifest: Option<Manifest>,
    /// Whether the oldest frame in flight is the first of a file that no upkeep has prepared. The manifest is
    /// written when it completes.
    awaits_manifest: bool,
    frames: FramesInFlight,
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
            prepared: None,
            logs: NeedingLogs::default(),
            zeroing: None,
            first_number,
            is_marked_buffered: false,
            is_upkeep_running: false,
            manifest: None,
            awaits_manifest: false,
            frames: FramesInFlight::default(),
        }
    }

    /// Whether a frame with this many tickets and bytes of batches may be placed beside those in flight. A
    /// write to new blocks would wait for the file's lock.
    pub fn may_overlap(&self, tickets: usize, bytes: usize) -> bool {
        self.frames.next_position().zip(self.files.back()).is_some_and(|(position, active)| {
            position < self.file_bytes && position + self.frames.len_bound(tickets, bytes) <= active.written
        })
    }

    /// Places the tickets as the next frame. No frame may be in flight, unless
    /// [`JournalWriter::may_overlap`]. `random` returns the salt for a new file.
    ///
    /// Returns `None` if the journal has its maximum size or the disk is full. After an error the caller must
    /// take the log directory offline.
    pub async fn place(
        &mut self,
        tickets: &[JournalTicket],
        random: impl FnOnce() -> u64,
    ) -> Result<Option<FrameWrite<D>>, DiskError> {
        unless_short(self.place_frame(tickets, random).await)
    }

    async fn place_frame(
        &mut self,
        tickets: &[JournalTicket],
        random: impl FnOnce() -> u64,
    ) -> Result<Option<FrameWrite<D>>, DiskError> {
        let needs_file = !self.has_file();
        if needs_file {
            let next_file = self.plan_next_file(random, 0);
            if next_file.is_none() {
                return Ok(None);
            }
            // The manifest is written after the first frame, unless it must stop listing the spare first.
            let is_listed =
                next_file.as_ref().is_some_and(|next| next.spare.is_some()) && self.lists_oldest();
            self.run_upkeep(is_listed, next_file).await?;
        }
        let frame = self.frames.assemble(tickets);
        if self.frames.is_empty()
            && self.prefers_prepared(frame.len())
            && let Some((id, file, written)) = self.prepared.take()
        {
            assert_eq!(id.number, self.next_number, "the files' numbers have a gap");
            assert!(self.files.len() < self.files_max, "the journal exceeds {} files", self.files_max);
            self.next_number += 1;
            self.files.push_back(JournalFile { id, fsynced: 0, written });
            self.active = Some(file);
        }
        let Some(file) = self.active.clone() else { return Ok(None) };
        if !self.is_marked_buffered && tickets.iter().any(|ticket| ticket.is_buffered) {
            // It matters only after a kill, so it needs no fsync.
            self.disk.open(Path::new(&format::buffered_name(self.first_number)), OpenMode::Truncate).await?;
            self.is_marked_buffered = true;
        }
        self.awaits_manifest |= needs_file;
        let last = self.files.back().expect("the active file is listed");
        Ok(Some(self.frames.place(frame, file, (last.id, last.fsynced))))
    }

    /// Completes the oldest frame in flight, given its tickets and the result of its write. Returns whether
    /// they are durable. After an error the caller must take the log directory offline.
    pub async fn complete(
        &mut self,
        tickets: &[JournalTicket],
        written: Result<(), DiskError>,
    ) -> Result<bool, DiskError> {
        let (end, awaits_manifest) =
            (self.frames.complete(written.is_ok()), std::mem::take(&mut self.awaits_manifest));
        if self.frames.is_empty() && end.is_none_or(|end| end >= self.file_bytes) {
            self.active = None;
        }
        let Some(end) = end else { return unless_short(written.map(|()| false)) };
        let last = self.files.back_mut().expect("the active file is listed");
        last.fsynced = end;
        tickets.iter().for_each(|ticket| self.logs.add(&ticket.needs, last.id.number, ticket.to));
        if awaits_manifest { unless_short(self.update_manifest().await.map(|_| true)) } else { Ok(true) }
    }

    /// Whether a frame of `len` bytes should start the prepared file.
    fn prefers_prepared(&self, len: u64) -> bool {
        let Some(active) = self.files.back().filter(|_| self.active.is_some()) else { return true };
        // A file that is left early gets the rest of its size only as zeros.
        self.zeroing.is_some()
            && active.fsynced + len > active.written
            && self.prepared.as_ref().is_some_and(|(.., written)| len <= *written)
    }

    /// Sets whether the files that an upkeep prepares get zeros. It is off at first.
    pub fn set_zeroing(&mut self, is_on: bool) {
        self.zeroing = is_on.then(|| self.zeroing.take().unwrap_or_default());
    }

    /// Durably records which files the logs need and how much of them is fsynced, if that has changed. Until
    /// then, a replay treats corruption of the last frames as a torn write. Returns false if the disk is
    /// full. After an error the caller must take the log directory offline.
    pub async fn update_manifest(&mut self) -> Result<bool, DiskError> {
        self.run_upkeep(true, None).await
    }

    /// Whether [`JournalWriter::place`] has a file for a frame. Nothing else but such frames may be written
    /// beside an upkeep.
    pub fn has_file(&self) -> bool {
        self.active.is_some() || self.prepared.is_some()
    }

    /// With `may_grow`, plans the next file if it will be needed soon. With that file or with
    /// `is_manifest_due`, plans an update of the manifest. Returns `None` if there is nothing to do, or if it
    /// must wait for other work.
    pub fn begin_upkeep(
        &mut self,
        is_manifest_due: bool,
        may_grow: bool,
        random: impl FnOnce() -> u64,
    ) -> Option<JournalUpkeep<D>> {
        if self.is_upkeep_running || self.awaits_manifest {
            return None;
        }
        let bytes = self.next_file_bytes().filter(|_| may_grow && self.prepared.is_none());
        let next_file = bytes.and_then(|bytes| self.plan_next_file(random, bytes));
        let lacks_last = self.manifest.as_ref().is_some_and(|manifest| manifest.end() < self.next_number);
        let upkeep = self.plan_upkeep(is_manifest_due || lacks_last || next_file.is_some(), next_file);
        self.is_upkeep_running = upkeep.manifest.is_some() || upkeep.next_file.is_some();
        self.is_upkeep_running.then_some(upkeep)
    }

    /// The size of the next file, if one will be needed soon. A journal with little traffic stays small.
    fn next_file_bytes(&self) -> Option<u64> {
        let (last, small) = (self.files.back()?, SMALL_FILE_BYTES.min(self.file_bytes));
        if self.files.iter().map(|file| file.fsynced).sum::<u64>() >= small / 4 {
            Some(self.file_bytes)
        } else {
            (last.written == 0 && self.zeroing.is_some()).then_some(small)
        }
    }

    /// Plans a file for a journal that has none, so that its first frame waits for only one fsync. The file
    /// is empty unless it gets zeros.
    pub fn begin_first_file(&mut self, random: impl FnOnce() -> u64) -> Option<JournalUpkeep<D>> {
        if self.is_upkeep_running || !self.is_empty() {
            return None;
        }
        self.is_upkeep_running = true;
        let bytes = if self.zeroing.is_some() { SMALL_FILE_BYTES.min(self.file_bytes) } else { 0 };
        let next_file = self.plan_next_file(random, bytes);
        Some(self.plan_upkeep(false, next_file))
    }

    /// Completes an upkeep. Returns false if the disk is full.
    pub fn finish_upkeep(&mut self, done: UpkeepDone<D>) -> bool {
        self.is_upkeep_running = false;
        match done.manifest {
            Some(ManifestChange::Replace(manifest)) => self.manifest = Some(manifest),
            Some(ManifestChange::Remove) => self.manifest = None,
            None => {}
        }
        if let Some((NextFile { id, spare, written, .. }, file)) = done.next_file {
            assert!(self.prepared.is_none(), "{id:?} is a second prepared file");
            if let Some(spare) = spare {
                assert_eq!(self.take_oldest(), spare, "another file than the oldest was reused");
            }
            self.prepared = Some((id, file, written));
        }
        done.has_space
    }

    async fn run_upkeep(
        &mut self,
        updates_manifest: bool,
        next_file: Option<NextFile>,
    ) -> Result<bool, DiskError> {
        assert!(!self.is_upkeep_running, "an upkeep is running");
        let done = self.plan_upkeep(updates_manifest, next_file).run().await?;
        Ok(self.finish_upkeep(done))
    }

    fn plan_upkeep(&mut self, updates_manifest: bool, next_file: Option<NextFile>) -> JournalUpkeep<D> {
        let manifest = updates_manifest.then(|| self.needed_files()).filter(|new| *new != self.manifest);
        JournalUpkeep {
            disk: self.disk.clone(),
            manifest_name: manifest::name(self.first_number),
            manifest: manifest.map(|new| new.map_or(ManifestChange::Remove, ManifestChange::Replace)),
            next_file,
        }
    }

    /// Returns `None` if the journal has its maximum size.
    fn plan_next_file(&mut self, random: impl FnOnce() -> u64, bytes: u64) -> Option<NextFile> {
        let is_inactive = self.files.len() > usize::from(self.active.is_some());
        let spare = (is_inactive && !self.logs.need(self.files[0].id.number)).then(|| self.files[0].id);
        let id = || FileId { number: self.next_number, salt: random() };
        (spare.is_some() || self.files.len() < self.files_max).then(id).map(|id| NextFile {
            id,
            spare,
            allocate: (bytes > 0).then_some(bytes),
            written: spare.map_or(0, |_| self.files[0].written.max(self.files[0].fsynced)),
            zeros_to: bytes / format::BLOCK * format::BLOCK,
            zeroing: self.zeroing.as_ref().map(Generations::current).unwrap_or_default(),
        })
    }

    /// The content of the manifest, or `None` if no file is needed.
    fn needed_files(&mut self) -> Option<Manifest> {
        // The active file is always listed, because a log may need it after the next frame.
        let inactive = self.files.len() - usize::from(self.active.is_some());
        let spares = self.spares().min(inactive);
        let lengths = self.files.iter().skip(spares).map(|file| file.fsynced).collect();
        let first = self.files.get(spares)?.id.number;
        Some(Manifest { first, lengths, last_frames: self.frames.uncopied().to_vec() })
    }

    /// Whether the manifest on the disk lists the oldest file.
    fn lists_oldest(&self) -> bool {
        self.manifest.as_ref().is_some_and(|manifest| manifest.first <= self.files[0].id.number)
    }

    /// The number of the oldest files in which no log has an entry above its recovery point.
    fn spares(&mut self) -> usize {
        let Some(lowest) = self.logs.lowest() else { return self.files.len() };
        let index = self.files.iter().position(|file| file.id.number == lowest);
        index.expect("a log needs a file that was reused or removed")
    }

    /// Stops tracking the oldest file, which is reused or removed.
    fn take_oldest(&mut self) -> FileId {
        let id = self.files[0].id;
        assert!(self.spares() > 0, "{id:?} has an entry above a recovery point");
        assert!(self.files.len() > usize::from(self.active.is_some()), "{id:?} is active");
        assert!(!self.lists_oldest(), "the manifest still lists {id:?}");
        self.files.pop_front();
        id
    }

    /// The number of the next new file.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Whether the journal has no files.
    pub fn is_empty(&self) -> bool {
        self.files.is_empty() && self.prepared.is_none()
    }

    /// Whether a file has been written to.
    pub fn has_frames(&self) -> bool {
        !self.files.is_empty()
    }

    /// Whether a file has frames or zeros.
    pub fn takes_space(&self) -> bool {
        self.has_frames() || self.prepared.as_ref().is_some_and(|(.., written)| *written > 0)
    }

    /// Removes the prepared file, or the oldest one if no log needs it, and returns whether it did. If a
    /// crash restores the file, a replay skips its entries, because the logs have them.
    pub async fn remove_spare(&mut self) -> Result<bool, DiskError> {
        assert!(!self.is_upkeep_running, "an upkeep is running");
        if let Some((id, ..)) = self.prepared.take() {
            return self.disk.remove_file(&id.path()).await.map(|()| true);
        }
        self.remove_oldest().await
    }

    /// As [`JournalWriter::remove_spare`], but keeps the prepared file.
    pub async fn remove_oldest(&mut self) -> Result<bool, DiskError> {
        assert!(!self.is_upkeep_running, "an upkeep is running");
        assert!(self.frames.is_empty(), "a frame is in flight");
        if self.spares() == 0 {
            return Ok(false);
        }
        if self.files.len() == 1 {
            self.active = None;
        }
        if self.lists_oldest() {
            self.update_manifest().await?;
        }
        let spare = self.take_oldest().path();
        self.disk.remove_file(&spare).await?;
        if self.files.is_empty() && std::mem::take(&mut self.is_marked_buffered) {
            remove_durably(&self.disk, &[format::buffered_name(self.first_number)]).await?;
        }
        Ok(true)
    }
}

/// The journal declines tickets for which it lacks space or descriptors.
fn unless_short<T: Default>(result: Result<T, DiskError>) -> Result<T, DiskError> {
    result.or_else(|error| if error.is_shortage() { Ok(T::default()) } else { Err(error) })
}
