//! A log's side of the journal: its tokens, and the appends that it has not handed to the journal yet.
//!
//! ```text
//! begin_journal    the appends since the last ticket  ->  JournalTicket    several may be outstanding
//! JournalWriter    write, fsync                       ->  JournalDone
//! finish_journal   JournalDone                        ->  DurableEnd
//! ```
//!
//! A replay can only continue a log. So a ticket starts where the durable end or the previous ticket ends,
//! and after an append that the journal did not get, the log needs an fsync of its segments.

use super::needed_files::{NeededFiles, SharedNeeds};
use super::{checksum, format};
use crate::append::pieces;
use crate::checkpoint::non_retriable;
use crate::{AppendBatch, Log};
use bytes::Bytes;
use model::limits::limits;
use model::{DurableEnd, Offset};
use runtime::{Disk, DiskError, OpenMode};
use std::path::Path;
use sync::Generation;

/// The journal state of one log.
#[derive(Default)]
pub(crate) struct JournalState {
    /// Whether appends are kept for the journal.
    is_enabled: bool,
    /// The durable tokens in the log's directory. New entries use the last one.
    pub(crate) tokens: Vec<u64>,
    /// The token that the next fsync of the log creates.
    pub(crate) next_token: Option<u64>,
    /// Current while the directory has an earlier journal with lost frames. The log creates no token
    /// meanwhile, because the next start would have to assume that those frames had entries with that token.
    pub(super) corrupt_journal: Generation,
    /// The appends that no ticket covers. They end at the log end.
    pending: Option<Appends>,
    /// Whether the next append needs an fsync of the segments.
    skips_next: bool,
    /// The end of the last ticket, unless a ticket has failed since.
    issued: Option<Offset>,
    /// The bytes of the outstanding tickets.
    issued_bytes: usize,
    /// The files of the entries since the last truncation.
    needed: NeededFiles,
    /// The log end when the running fsync began.
    syncing_to: Option<Offset>,
}

/// Consecutive appends.
struct Appends {
    from: Offset,
    pieces: Vec<Bytes>,
    bytes: usize,
    /// The CRC-32C of the pieces.
    crc: u32,
}

impl JournalState {
    /// Records an append at the log end `from`.
    pub(crate) fn appended(&mut self, from: Offset, batches: &[AppendBatch], bytes: usize) {
        let is_kept = self.keeps(bytes);
        self.skips_next = false;
        if !is_kept {
            self.pending = None;
            return;
        }
        let pending = self.pending.get_or_insert(Appends { from, pieces: Vec::new(), bytes: 0, crc: 0 });
        pending.pieces.extend(pieces(batches).cloned());
        pending.bytes += bytes;
        pending.crc = batches.iter().fold(pending.crc, checksum::append_batch);
    }

    /// Whether the next append is kept for a ticket, if it has this size.
    fn keeps(&self, bytes: usize) -> bool {
        self.is_enabled && !self.skips_next && self.pending_bytes() + bytes <= limits().ticket_bytes
    }

    fn pending_bytes(&self) -> usize {
        self.pending.as_ref().map_or(0, |pending| pending.bytes)
    }

    /// Whether a ticket may begin at `from`.
    fn continues_at(&self, from: Offset, durable: Offset) -> bool {
        from <= durable || Some(from) == self.issued
    }

    /// Keeps the next append out of the journal. Until the segments are fsynced, a crash could restore other
    /// batches at its offsets, and a replay would continue after those.
    pub(crate) fn skip_next_append(&mut self) {
        self.skips_next = true;
    }

    /// Records the start of an fsync that covers all appends, which end at `end`.
    pub(crate) fn sync_began(&mut self, end: Offset) {
        (self.pending, self.syncing_to) = (None, Some(end));
    }

    /// Records the end of that fsync, which may not have taken place.
    pub(crate) fn sync_ended(&mut self, recovery_point: Offset) {
        self.syncing_to = None;
        self.needed.release(recovery_point);
    }

    /// Records a truncation or a reset. No earlier entry applies to the log any more.
    pub(crate) fn truncated(&mut self) {
        (self.needed, self.syncing_to) = (NeededFiles::default(), None);
    }
}

/// Appends of one log, for [`JournalWriter::place`](super::JournalWriter::place).
#[must_use = "nothing becomes durable until the ticket is written and finished"]
pub struct JournalTicket {
    token: u64,
    key: u64,
    /// The durable end when the ticket was issued.
    durable: Offset,
    appends: Appends,
    pub(super) to: Offset,
    pub(super) needs: SharedNeeds,
    /// Whether the segment's file may lack the batches.
    pub(super) is_buffered: bool,
}

/// The result of a ticket.
#[must_use = "pass it to Log::finish_journal"]
#[derive(Debug)]
pub struct JournalDone {
    token: u64,
    from: Offset,
    to: Offset,
    bytes: usize,
    is_written: bool,
}

impl JournalDone {
    /// Whether the journal has taken the ticket.
    pub fn is_written(&self) -> bool {
        self.is_written
    }
}

impl JournalTicket {
    /// The size of its batches.
    pub fn bytes(&self) -> usize {
        self.appends.bytes
    }

    /// The result, given whether the journal has made it durable.
    pub fn done(self, is_written: bool) -> JournalDone {
        JournalDone {
            token: self.token,
            from: self.appends.from,
            to: self.to,
            bytes: self.bytes(),
            is_written,
        }
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = format::Entry> {
        let Appends { from, bytes, crc, .. } = self.appends;
        let JournalTicket { key, durable, to, .. } = *self;
        // The journal may decline the previous ticket. A replay must not report its records as lost.
        let empty =
            (durable < from).then_some(format::Entry { key, from: durable, to: durable, len: 0, crc: 0 });
        empty.into_iter().chain([format::Entry { key, from, to, len: bytes as u32, crc }])
    }

    pub(super) fn pieces(&self) -> &[Bytes] {
        &self.appends.pieces
    }
}

impl<D: Disk> Log<D> {
    /// Sets whether small appends are kept for [`Log::begin_journal`]. It is off in a newly opened log.
    pub fn use_journal(&mut self, is_enabled: bool) {
        self.durability.journal.is_enabled = is_enabled;
    }

    /// Makes the next fsync create a token with a `random` value, if the log has small appends and needs one.
    pub fn prepare_journal(&mut self, random: impl FnOnce() -> u64) {
        let journal = &mut self.durability.journal;
        if journal.tokens.is_empty() && journal.pending.is_some() && !journal.corrupt_journal.is_current() {
            journal.next_token = Some(random());
        }
    }

    /// The size of the appends that wait for the journal.
    pub fn journal_backlog(&self) -> usize {
        self.durability.journal.issued_bytes + self.durability.journal.pending_bytes()
    }

    /// Whether the journal has, or will get, all appends above the durable end.
    pub fn awaits_only_journal(&self) -> bool {
        let (journal, durable) = (&self.durability.journal, self.durable_end().0);
        let from = journal.pending.as_ref().map_or(self.end.0, |pending| pending.from);
        !journal.tokens.is_empty() && journal.continues_at(from, durable)
    }

    /// Decides whether a prepared append of this size will get a ticket. Without `is_wanted` it will not.
    pub fn choose_journal(&mut self, bytes: usize, is_wanted: bool) -> bool {
        if !is_wanted {
            self.durability.journal.skip_next_append();
        }
        self.durability.journal.keeps(bytes) && self.awaits_only_journal()
    }

    /// Returns a ticket for the appends that no ticket covers. Returns `None` if there are none, or if they
    /// need [`Log::begin_sync`]. Results must be finished in the order of their tickets.
    pub fn begin_journal(&mut self) -> Option<JournalTicket> {
        let (durable, is_failed) = (self.durable_end().0, self.is_failed());
        let journal = &mut self.durability.journal;
        let token = *journal.tokens.last().filter(|_| !is_failed)?;
        let continues = journal.continues_at(journal.pending.as_ref()?.from, durable);
        let appends = journal.pending.take_if(|_| continues)?;
        let (to, needs) = (self.end.0, journal.needed.share());
        assert!(
            appends.from <= to && durable <= to,
            "a ticket from {} to {to}, durable to {durable}",
            appends.from
        );
        assert!(appends.bytes <= limits().ticket_bytes, "a ticket of {} bytes", appends.bytes);
        journal.issued = Some(to);
        journal.issued_bytes += appends.bytes;
        let (key, is_buffered) = (format::key(&self.dir, token), self.buffered_bytes() > 0);
        Some(JournalTicket { token, key, durable, appends, to, needs, is_buffered })
    }

    /// Completes a ticket. Returns the durable end, or `None` if the ticket's appends need an fsync of the
    /// segments instead.
    pub fn finish_journal(&mut self, done: JournalDone) -> Option<DurableEnd> {
        let JournalDone { token, from, to, bytes, is_written } = done;
        let issued_bytes = &mut self.durability.journal.issued_bytes;
        *issued_bytes = issued_bytes.saturating_sub(bytes);
        let durable = self.durable_end();
        // Without the token, the ticket is from before a truncation or from an earlier log of this name.
        if !self.durability.journal.tokens.contains(&token) || to <= durable.0 {
            return Some(durable);
        }
        if !is_written || from > durable.0 || self.is_failed() {
            self.durability.journal.issued = None;
            return None;
        }
        self.durability.journaled(DurableEnd(to));
        self.assert_invariants();
        Some(DurableEnd(to))
    }

    /// The number of the lowest journal file that the log needs, apart from those that a running fsync will
    /// release.
    pub fn needed_journal_file(&self) -> Option<u64> {
        let journal = &self.durability.journal;
        let synced = journal.syncing_to.unwrap_or(self.recovery_point());
        if synced < self.durable_end().0 { journal.needed.lowest_above(synced) } else { None }
    }

    /// Keeps the journal files that the log needs when it is dropped, because the next process must replay
    /// them. Otherwise a log that is dropped counts as deleted.
    pub fn keep_journal_files(&mut self) {
        self.durability.journal.needed.is_kept = true;
    }

    /// Fsyncs the segments, and durably invalidates all of the log's entries. An error marks the log as
    /// failed.
    pub(crate) async fn leave_journal(&mut self) -> Result<(), DiskError> {
        self.durability.journal.pending = None;
        if self.durability.journal.tokens.is_empty() {
            return Ok(());
        }
        self.durability.assert_idle();
        let left = async {
            if self.recovery_point() < self.end.0 {
                self.sync_now().await?;
            }
            self.remove_tokens().await?;
            self.disk.sync_dir(&self.dir).await
        };
        left.await.map_err(non_retriable).inspect_err(|error| self.durability.set_failed(error))
    }

    /// Removes the tokens. The segments must be durable up to the log end.
    pub(crate) async fn remove_tokens(&mut self) -> Result<(), DiskError> {
        assert_eq!(
            self.recovery_point(),
            self.end.0,
            "{} gives up entries that it needs",
            self.dir.display()
        );
        self.durability.journal.issued = None;
        for token in std::mem::take(&mut self.durability.journal.tokens) {
            self.disk.remove_file(&format::token_path(&self.dir, token)).await?;
        }
        Ok(())
    }
}

/// Creates a token, which is durable after an fsync of the file and of `dir`. Returns `None` if the disk is
/// full.
pub(crate) async fn create_token<D: Disk>(
    disk: &D,
    dir: &Path,
    token: u64,
) -> Result<Option<D::File>, DiskError> {
    match disk.open(&format::token_path(dir, token), OpenMode::Truncate).await {
        Err(error) if error.is_shortage() => Ok(None),
        file => file.map(Some),
    }
}
