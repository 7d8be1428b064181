//! Makes a shard's small appends durable through the journal, and fsyncs their segments later.
//!
//! ```text
//! appended ─┬─ small ─▶ journal ─▶ durable, pins a journal file ─ later ─▶ group commit ─▶ unpinned
//!           └─ large, or declined by the journal ─▶ group commit ─▶ durable
//! ```
//!
//! A log's segments are fsynced once the journal has grown by [`BYTES_PER_LOG`] for each pinning log, within
//! limits. So the number of fsyncs per gigabyte does not grow with the partitions until the journal is half
//! full, and a broker with few busy partitions keeps its journal, and its recovery, short.
//!
//! Many logs become due at once. Their fsyncs are spread over time, unless the journal needs its files back.

use super::pace::Pace;
use crate::shard::Shard;
use crate::storage::journal::{FILES_MAX, Journal, JournalOutcome, JournalStatus};
use log::JournalTicket;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{OfflineReason, Runtime};
use std::collections::{BTreeSet, VecDeque};
use tokio::sync::mpsc;

/// Journal bytes for which one fsync of a segment is worth its cost.
const BYTES_PER_LOG: u64 = 1 << 20;
/// The limits of the number of files that a log may pin.
const PINNED_FILES: (u64, u64) = (FILES_MAX / 16, FILES_MAX / 2);
/// Maximum time for which a log pins a file.
const PIN_AGE_MAX: Duration = Duration::from_secs(60);
/// The time over which the fsyncs of the due logs are spread, at most.
const RELEASE_PERIOD: Duration = Duration::from_secs(10);
/// The files by which the journal may grow while a due log waits for its fsync.
const RELEASE_FILES: u64 = FILES_MAX / 8;
/// Bytes of a shard's outstanding tickets beyond which appends use a group commit.
const OUTSTANDING_BYTES_MAX: usize = 16 << 20;

/// A shard's use of the journal.
pub(crate) struct JournalCommit {
    journal: Journal,
    shards: u64,
    /// Logs with new appends that must become durable now.
    appended: BTreeSet<PartitionKey>,
    /// Logs whose appends the journal could not take. They wait for the running group commit.
    waiting: BTreeSet<PartitionKey>,
    /// The bytes and the start of each outstanding request, oldest first.
    outstanding: VecDeque<(usize, Instant)>,
    replies: (mpsc::UnboundedSender<JournalOutcome>, mpsc::UnboundedReceiver<JournalOutcome>),
    /// The logs that pin a file, oldest first, with the file's number and the time. Each occurs once.
    pinning: VecDeque<(PartitionKey, u64, Instant)>,
    /// The logs in `pinning`.
    is_pinning: BTreeSet<PartitionKey>,
    pace: Pace,
}

impl JournalCommit {
    pub(crate) fn new(journal: Journal, shards: u32, now: Instant) -> JournalCommit {
        JournalCommit {
            journal,
            shards: shards.into(),
            appended: BTreeSet::new(),
            waiting: BTreeSet::new(),
            outstanding: VecDeque::new(),
            replies: mpsc::unbounded_channel(),
            pinning: VecDeque::new(),
            is_pinning: BTreeSet::new(),
            pace: Pace::new(1, RELEASE_PERIOD, now),
        }
    }

    /// Whether the broker has a journal.
    pub(crate) fn is_enabled(&self) -> bool {
        self.journal.file_bytes() > 0
    }

    /// Records that the appends to a log must become durable now, by the journal or a group commit.
    pub(crate) fn mark(&mut self, key: PartitionKey) {
        self.appended.insert(key);
    }

    /// Whether a request is outstanding.
    pub(crate) fn is_running(&self) -> bool {
        !self.outstanding.is_empty()
    }

    /// Waits for the outcome of a request. Returns `None` if the journal's status has changed instead.
    /// Pass the outcome to [`Shard::journaled`]. Cancel-safe.
    pub(crate) async fn next(&mut self) -> Option<JournalOutcome> {
        tokio::select! { biased;
            outcome = self.replies.1.recv() => outcome,
            () = self.journal.changed(), if !self.pinning.is_empty() => None,
        }
    }

    /// When the oldest pin must be released, unless the journal's status changes.
    pub(crate) fn due(&self) -> Option<Instant> {
        let (_, file, since) = *self.pinning.front()?;
        let is_old = file < self.old_below(self.journal.status());
        Some(if is_old { self.pace.next() } else { self.pace.next().max(since + PIN_AGE_MAX) })
    }

    /// The number of the oldest file that a log may go on pinning.
    fn old_below(&self, status: JournalStatus) -> u64 {
        let files = self.pinning.len() as u64 * self.shards * BYTES_PER_LOG / self.journal.file_bytes();
        status.next_file.saturating_sub(files.clamp(PINNED_FILES.0, PINNED_FILES.1))
    }

    /// The number of the oldest pinning logs whose segments should be fsynced now.
    fn count_to_release(&mut self, now: Instant) -> usize {
        let Some(&(_, oldest, since)) = self.pinning.front() else { return 0 };
        let status = self.journal.status();
        let old_below = self.old_below(status);
        if oldest >= old_below.max(status.release_below) && now < since + PIN_AGE_MAX {
            return 0;
        }
        let urgent_below = old_below.saturating_sub(RELEASE_FILES).max(status.release_below);
        let urgent = self.pinning.partition_point(|(_, file, _)| *file < urgent_below);
        let due =
            self.pinning.partition_point(|(_, file, since)| *file < old_below || *since + PIN_AGE_MAX <= now);
        urgent.max(self.pace.take(due, now))
    }
}

impl<R: Runtime> Shard<R> {
    /// Sends the new appends to the journal. Those that it cannot take join the next group commit.
    pub(crate) fn start_journal_commit(&mut self, now: Instant) {
        let commit = &mut self.journal;
        if !self.group_commit.is_running() {
            // The group commit that has ended may have made the journal usable for them.
            commit.appended.append(&mut commit.waiting);
        }
        let mut room =
            OUTSTANDING_BYTES_MAX.saturating_sub(commit.outstanding.iter().map(|(bytes, _)| bytes).sum());
        let (mut keys, mut tickets) = (Vec::new(), Vec::new());
        for key in std::mem::take(&mut commit.appended) {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            if room > 0
                && let Some(ticket) = partition.log.begin_journal()
            {
                room = room.saturating_sub(ticket.bytes());
                commit.waiting.remove(&key);
                keys.push(key);
                tickets.push(ticket);
            } else if self.group_commit.is_running() {
                commit.waiting.insert(key);
            } else {
                partition.log.prepare_journal(|| self.rt.draw());
                self.group_commit.mark(key);
            }
        }
        if !keys.is_empty() {
            commit.outstanding.push_back((tickets.iter().map(JournalTicket::bytes).sum(), now));
            commit.journal.write(keys, tickets, commit.replies.0.clone());
        }
        let count = commit.count_to_release(now);
        for (key, ..) in commit.pinning.drain(..count) {
            commit.is_pinning.remove(&key);
            if self.partitions.get(&key).is_some_and(|partition| partition.log.journal_pin().is_some()) {
                self.group_commit.mark_background(key);
            }
        }
    }

    /// Applies the outcome of a request to the journal.
    pub(crate) fn journaled(&mut self, outcome: JournalOutcome) {
        let (bytes, began) = self.journal.outstanding.pop_front().expect("each outcome has a request");
        let Ok(done) = outcome else { return self.fail_dir(OfflineReason::SyncFailed) };
        let now = self.rt.now();
        if done.first().is_some_and(|(_, done)| done.is_written()) {
            self.load.journaled(bytes as u64, now.since(began));
        }
        for (key, done) in done {
            // The partition may have been removed meanwhile.
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let before = partition.sync_progress();
            let was_pinning = partition.log.journal_pin().is_some();
            let Some(end) = partition.log.finish_journal(done) else {
                self.group_commit.mark(key);
                continue;
            };
            if let Some(pin) = partition.log.journal_pin()
                && !was_pinning
                && self.journal.is_pinning.insert(key)
            {
                self.journal.pinning.push_back((key, pin.number(), now));
            }
            self.became_durable(key, end, before, now);
        }
    }

    /// Keeps the journal files that the logs still need until the process ends. A log needs them after its
    /// last group commit if the disk had no space for its buffer.
    pub(crate) fn keep_needed_journal(&self) {
        let pins = self.partitions.values().filter_map(|partition| partition.log.journal_pin());
        pins.cloned().for_each(std::mem::forget);
    }

    /// Adds all logs that need the journal to the next group commit.
    pub(crate) fn release_journal(&mut self) {
        for (key, _) in self.partitions.iter().filter(|(_, partition)| partition.log.journal_pin().is_some())
        {
            self.group_commit.mark(*key);
        }
    }
}
