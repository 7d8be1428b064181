//! Makes appended records durable while appends continue.
//!
//! ```text
//! begin_sync   the current dirty state    ->  SyncTicket    one at a time
//! run          files, then the directory  ->  SyncDone      needs no access to the log
//! finish_sync  SyncDone                   ->  DurableEnd
//! fail_sync    DiskError                  ->  the log has failed; an fsync is never retried
//! ```
//!
//! A ticket covers the active segment, all unsynced sealed segments, the directory if files were created, and
//! the epoch checkpoint if the epochs changed. On a full disk the epoch checkpoint is removed instead. Only
//! one ticket is outstanding at a time, because the success of a second could hide the failure of the first.
//!
//! A ticket first writes the buffered batches. If the disk has no space for them, it has no effect. It last
//! stores a prepared snapshot (see `recovery::snapshot`).

use crate::Log;
use crate::checkpoint::non_retriable;
use crate::epochs::{self, LeaderEpochCache};
use crate::journal::{self, JournalState};
use crate::recovery::snapshot::{self, SnapshotJob, SnapshotState};
use crate::write_buffer::WriteTicket;
use bytes::Bytes;
use futures_util::future::join_all;
use model::limits::limits;
use model::{DurableEnd, LogEnd, Offset};
use runtime::{AfterWrite, Disk, DiskError, File, FileWrite};
use std::path::Path;
use std::sync::Arc;

/// Tracks which parts of a log are durable.
pub(crate) struct Durability<D: Disk> {
    /// Records below it are durable, in the segments or in the journal.
    end: DurableEnd,
    /// Records below it are durable in the segments.
    synced: Offset,
    pub(crate) journal: JournalState,
    pub(crate) snapshot: SnapshotState,
    /// Sealed segments that no finished sync has covered, oldest first. Their indexes were synced when
    /// sealed.
    sealed: Vec<D::File>,
    /// The number of files created. Their directory entries are durable up to `names_synced`.
    names: u64,
    names_synced: u64,
    /// The number of epoch changes. The checkpoint includes them up to `epochs_synced`.
    epochs: u64,
    epochs_synced: u64,
    /// Whether the epoch checkpoint is missing because the disk was full. The next ticket retries it.
    epochs_missing: bool,
    /// The number of truncations and resets. A sync that began before one does not cover records appended
    /// after it.
    truncations: u64,
    /// Bytes appended since the last ticket was issued.
    bytes: u64,
    /// Whether the active segment's file has lost its name, and could not be written back yet.
    pub(crate) lacks_active_file: bool,
    /// Whether a ticket is outstanding.
    ticket_outstanding: bool,
    /// The error that failed the log. No write is allowed after it.
    failure: Option<DiskError>,
}

impl<D: Disk> Durability<D> {
    /// The state of a log that is durable up to `end`, including its directory entries and epochs.
    pub(crate) fn new(end: DurableEnd) -> Durability<D> {
        Durability {
            end,
            synced: end.0,
            journal: JournalState::default(),
            snapshot: SnapshotState::default(),
            sealed: Vec::new(),
            names: 0,
            names_synced: 0,
            epochs: 0,
            epochs_synced: 0,
            epochs_missing: false,
            truncations: 0,
            bytes: 0,
            lacks_active_file: false,
            ticket_outstanding: false,
            failure: None,
        }
    }

    /// A copy of the offsets.
    pub(crate) fn for_reads(&self) -> Durability<D> {
        Durability { synced: self.synced, failure: self.failure.clone(), ..Durability::new(self.end) }
    }

    pub(crate) fn end(&self) -> DurableEnd {
        self.end
    }

    pub(crate) fn synced(&self) -> Offset {
        self.synced
    }

    pub(crate) fn truncations(&self) -> u64 {
        self.truncations
    }

    /// Records that the journal has made the log durable up to `end`.
    pub(crate) fn journaled(&mut self, end: DurableEnd) {
        assert!(end > self.end, "the journal moves the durable end from {} to {end}", self.end);
        self.end = end;
    }

    pub(crate) fn failure(&self) -> Option<&DiskError> {
        self.failure.as_ref()
    }

    pub(crate) fn is_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(crate) fn assert_idle(&self) {
        assert!(!self.ticket_outstanding, "a sync is under way");
    }

    /// Marks the log as failed. The first error is kept.
    pub(crate) fn set_failed(&mut self, error: &DiskError) {
        self.failure.get_or_insert_with(|| error.clone());
    }

    /// Records an append of `bytes` bytes.
    pub(crate) fn appended(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Records a sealed segment, which stays dirty until a ticket that covers it finishes. A closed file is
    /// already durable.
    pub(crate) fn segment_sealed(&mut self, file: Option<D::File>) {
        self.sealed.extend(file);
    }

    /// Records that a file was created.
    pub(crate) fn file_created(&mut self) {
        self.names += 1;
        self.journal.skip_next_append();
    }

    /// Records that the epochs changed.
    pub(crate) fn epochs_changed(&mut self) {
        self.epochs += 1;
    }

    /// Records that the epoch checkpoint is missing because the disk is full.
    pub(crate) fn epochs_missing(&mut self) {
        self.epochs_missing = true;
    }

    /// Records a durable truncation to `end`.
    pub(crate) fn truncated(&mut self, end: LogEnd) {
        self.truncations += 1;
        self.journal.truncated();
        self.end = self.end.min(DurableEnd(end.0));
        self.synced = self.synced.min(end.0);
    }

    /// Records a reset to `end`, which is durable except for the epoch checkpoint.
    pub(crate) fn reset(&mut self, end: LogEnd) {
        self.truncations += 1;
        self.journal.truncated();
        self.end = DurableEnd(end.0);
        self.synced = end.0;
        self.sealed.clear();
        self.epochs_changed();
    }

    /// Whether the segment files have no writes that still need an fsync.
    pub(crate) fn are_segments_synced(&self, end: LogEnd) -> bool {
        self.synced == end.0 && self.sealed.is_empty() && !self.ticket_outstanding
    }

    /// Whether a sync is needed. A missing epoch checkpoint alone does not count, because a disk that stays
    /// full would cause endless syncs.
    fn is_dirty(&self, end: LogEnd) -> bool {
        self.synced < end.0
            || !self.sealed.is_empty()
            || self.names_synced < self.names
            || self.epochs_synced < self.epochs
            || self.snapshot.is_prepared()
    }

    /// Whether a ticket is needed and may be issued.
    pub(crate) fn can_begin(&self, end: LogEnd) -> bool {
        !self.ticket_outstanding && !self.is_failed() && self.is_dirty(end)
    }

    pub(crate) fn begin(
        &mut self,
        dir: &Arc<Path>,
        end: LogEnd,
        active: Option<(FileWrite<D::File>, WriteTicket)>,
        epochs: &LeaderEpochCache,
        snapshot: Option<SnapshotJob>,
    ) -> SyncTicket<D> {
        self.ticket_outstanding = true;
        let (write, written) = active.unzip();
        let mut files = self.sealed.clone();
        files.extend(write.as_ref().map(|write| write.file.clone()));
        self.journal.sync_began(end.0);
        SyncTicket {
            files,
            buffered: write.filter(|write| !write.parts.is_empty()),
            names: self.names_synced < self.names,
            epochs: (self.epochs_missing || self.epochs_synced < self.epochs).then(|| epochs.encode()),
            done: SyncDone {
                dir: dir.clone(),
                end,
                sealed: self.sealed.len(),
                names: self.names,
                epochs: self.epochs,
                epochs_missing: None,
                truncations: self.truncations,
                bytes: std::mem::take(&mut self.bytes),
                token: self.journal.next_token.take(),
                written,
                no_space: None,
                snapshot: snapshot.map(Box::new),
            },
        }
    }

    fn finish(&mut self, done: SyncDone) -> DurableEnd {
        assert!(self.ticket_outstanding, "a sync ended that was not begun");
        self.ticket_outstanding = false;
        if done.no_space.is_some() {
            self.bytes += done.bytes;
            self.journal.sync_ended(self.synced);
            return self.end;
        }
        // After a truncation the ticket covers removed bytes. The next ticket covers everything again.
        if done.truncations == self.truncations && !self.is_failed() {
            assert!(
                done.end.0 >= self.synced,
                "an fsync up to {} follows one up to {}",
                done.end,
                self.synced
            );
            self.synced = done.end.0;
            self.end = self.end.max(DurableEnd(done.end.0));
            self.sealed.drain(..done.sealed);
            self.names_synced = done.names;
            self.epochs_synced = done.epochs;
        }
        self.journal.sync_ended(self.synced);
        self.journal.tokens.extend(done.token);
        // Even a stale ticket has written or removed the checkpoint file.
        if let Some(missing) = done.epochs_missing {
            self.epochs_missing = missing;
        }
        self.end
    }
}

/// The work that makes a log durable up to its end offset at the time when the ticket was issued.
#[must_use = "nothing becomes durable until the ticket is run and finished"]
pub struct SyncTicket<D: Disk> {
    files: Vec<D::File>,
    /// The write of the buffered batches to the last of the files, if there are any.
    buffered: Option<FileWrite<D::File>>,
    /// Whether the directory needs an fsync.
    names: bool,
    /// New content of the epoch checkpoint.
    epochs: Option<Bytes>,
    done: SyncDone,
}

/// Proof that a ticket has run.
#[must_use = "pass it to Log::finish_sync"]
#[derive(Debug)]
pub struct SyncDone {
    dir: Arc<Path>,
    end: LogEnd,
    /// How many sealed segments it covered.
    sealed: usize,
    names: u64,
    epochs: u64,
    /// Whether the epoch checkpoint is missing. `None` if the ticket did not write it.
    epochs_missing: Option<bool>,
    truncations: u64,
    bytes: u64,
    /// The journal token that the ticket creates.
    token: Option<u64>,
    /// The part of the active segment that it covers, unless the file is closed.
    written: Option<WriteTicket>,
    no_space: Option<DiskError>,
    snapshot: Option<Box<SnapshotJob>>,
}

impl SyncDone {
    /// The number of bytes appended between the previous ticket and this one.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The error if the disk had no space for the buffered batches. The log then needs another ticket.
    pub fn no_space(&self) -> Option<&DiskError> {
        self.no_space.as_ref()
    }
}

impl<D: Disk> SyncTicket<D> {
    /// The files to fsync.
    pub fn files(&self) -> &[D::File] {
        &self.files
    }

    /// The log end offset when the ticket was issued.
    pub fn end(&self) -> LogEnd {
        self.done.end
    }

    /// Whether fsyncing the files completes the ticket.
    fn is_done(&self) -> bool {
        !self.names && self.epochs.is_none() && self.done.token.is_none() && self.done.snapshot.is_none()
    }

    /// The number of files that `sync_metadata` may have open at a time.
    fn descriptors(&self) -> usize {
        if self.done.snapshot.is_some() { snapshot::DESCRIPTORS } else { 1 }
    }

    /// Creates the journal token, unless the disk is full.
    async fn create_token(&mut self, disk: &D) -> Result<(), DiskError> {
        let Some(token) = self.done.token else { return Ok(()) };
        match journal::create_token(disk, &self.done.dir, token).await? {
            Some(file) => {
                file.sync().await.map_err(non_retriable)?;
                self.names = true;
            }
            None => self.done.token = None,
        }
        Ok(())
    }

    /// Fsyncs the directory and writes the epoch checkpoint, after the files are fsynced.
    async fn sync_metadata(mut self, disk: &D) -> Result<SyncDone, DiskError> {
        if self.done.no_space.is_some() {
            return Ok(self.done);
        }
        self.create_token(disk).await?;
        if self.names {
            disk.sync_dir(&self.done.dir).await.map_err(non_retriable)?;
        }
        if let Some(content) = self.epochs {
            let stored = epochs::store(disk, &self.done.dir, content).await?;
            self.done.epochs_missing = Some(!stored);
        }
        if let Some(job) = &mut self.done.snapshot {
            job.run(disk, &self.done.dir).await?;
        }
        Ok(self.done)
    }

    /// Runs the sync. After an error the caller must call [`Log::fail_sync`] and take the log directory
    /// offline.
    pub async fn run(self, disk: &D) -> Result<SyncDone, DiskError> {
        let mut done = group_commit(disk, vec![self]).await?;
        Ok(done.pop().expect("one result per ticket"))
    }
}

/// Runs the tickets of many logs as one group commit. An error means that all of them failed.
pub async fn group_commit<D: Disk>(
    disk: &D,
    mut tickets: Vec<SyncTicket<D>>,
) -> Result<Vec<SyncDone>, DiskError> {
    if tickets.iter().any(|ticket| ticket.buffered.is_some()) {
        write_and_sync(disk, &mut tickets).await?;
    } else {
        sync_files(disk, tickets.iter().flat_map(|ticket| ticket.files.iter().cloned()).collect()).await?;
    }
    let mut results = Vec::with_capacity(tickets.len());
    let mut tickets = tickets.into_iter().peekable();
    while tickets.peek().is_some() {
        // Few tickets need more work, except after a broker failure, when every partition with a new leader
        // starts an epoch.
        let (mut chunk, mut left) = (Vec::new(), limits().concurrent_syncs);
        while let Some(ticket) = tickets.next_if(|ticket| ticket.descriptors() <= left) {
            left -= ticket.descriptors();
            chunk.push(ticket);
        }
        if chunk.iter().all(SyncTicket::is_done) {
            results.extend(chunk.into_iter().map(|ticket| ticket.done));
            continue;
        }
        for done in join_all(chunk.into_iter().map(|ticket| ticket.sync_metadata(disk))).await {
            results.push(done?);
        }
    }
    Ok(results)
}

async fn sync_files<D: Disk>(disk: &D, files: Vec<D::File>) -> Result<(), DiskError> {
    match &files[..] {
        [] => {}
        [file] => file.sync().await.map_err(non_retriable)?,
        _ => disk.sync_many(files).await.map_err(non_retriable)?,
    }
    Ok(())
}

/// Fsyncs the tickets' files, each after the write of its buffered batches.
async fn write_and_sync<D: Disk>(disk: &D, tickets: &mut [SyncTicket<D>]) -> Result<(), DiskError> {
    let (mut writes, mut owners) = (Vec::new(), Vec::new());
    for (index, ticket) in tickets.iter_mut().enumerate() {
        let only_sync = |file| FileWrite { file, offset: 0, parts: Vec::new(), then: AfterWrite::Sync };
        let others = ticket.files.len() - usize::from(ticket.buffered.is_some());
        writes.extend(ticket.files[..others].iter().cloned().map(only_sync).chain(ticket.buffered.take()));
        owners.resize(writes.len(), index);
    }
    for (index, result) in owners.into_iter().zip(disk.write_many(writes).await) {
        match result {
            Err(error) if error.is_shortage() => tickets[index].done.no_space = Some(error),
            result => result?,
        }
    }
    Ok(())
}

/// The number of files that [`group_commit`] opens at a time for these tickets.
pub fn group_commit_descriptors<D: Disk>(tickets: &[SyncTicket<D>]) -> usize {
    let unfinished = tickets.iter().filter(|ticket| !ticket.is_done());
    unfinished.map(SyncTicket::descriptors).sum::<usize>().min(limits().concurrent_syncs)
}

impl<D: Disk> Log<D> {
    /// Whether a sealed segment stays open until the next ticket has finished.
    pub fn has_open_sealed_segment(&self) -> bool {
        !self.durability.sealed.is_empty()
    }

    /// Runs a ticket at once, if one is needed. None may be outstanding.
    pub(crate) async fn sync_now(&mut self) -> Result<(), DiskError> {
        self.write_buffer().await?;
        if let Some(ticket) = self.begin_sync() {
            let done = ticket.run(&self.disk).await?;
            self.finish_sync(done);
        }
        Ok(())
    }

    /// Completes a ticket that has run. Returns the new durable end.
    pub fn finish_sync(&mut self, mut done: SyncDone) -> DurableEnd {
        assert_eq!(done.dir, self.dir, "the ticket of another log");
        let is_current = done.no_space.is_none() && done.truncations == self.durability.truncations;
        if let Some(written) = done.written.take().filter(|_| is_current) {
            self.written(written);
        }
        if let Some(job) = done.snapshot.take() {
            self.finish_snapshot(*job);
        }
        let end = self.durability.finish(done);
        self.assert_invariants();
        end
    }

    /// Marks the log as failed after a failed ticket. Data written since the last successful sync may be
    /// lost, even if it is still readable. The caller must take the log directory offline.
    pub fn fail_sync(&mut self, error: &DiskError) {
        self.durability.set_failed(error);
    }
}
