//! Writes a shard's buffered appends to their segments, and starts the writeback of all appends.
//!
//! Left alone, dirty pages reach the device at the next fsync of their segment, or after half a minute. The
//! journal's fsync would then wait behind hundreds of megabytes. So another task sends them in small
//! portions:
//!
//! | a log is served | its buffer is written | its writeback starts |
//! |---|---|---|
//! | in turn, at a steady pace | yes | yes |
//! | when it has [`LARGE_BYTES`] that are dirty | yes | yes |
//! | oldest buffer first, while the buffers use over half of their memory | yes | no |

use super::pace::Pace;
use crate::shard::Shard;
use log::{AppendError, WriteTicket};
use model::config::WriteBufferSettings;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskError, FileWrite, OfflineReason, Runtime};
use std::collections::{BTreeSet, VecDeque};
use tokio::sync::mpsc;
use tracing::{error, warn};

/// The dirty bytes from which a log does not wait for its turn.
const LARGE_BYTES: u64 = 512 << 10;
/// The unit of writeback. A log with fewer dirty bytes needs no turn.
const PAGE: u64 = 4096;
/// The time for which a log collects appends before its turn.
const AGE_MIN: Duration = Duration::from_millis(100);
/// The logs that all shards together serve in each tick, unless that would take longer than [`PERIOD_MAX`].
const LOGS_PER_TICK: usize = 8;
/// The time in which every dirty log has its turn.
const PERIOD_MAX: Duration = Duration::from_secs(10);
/// The writes take no further logs once they have this many bytes.
const GROUP_BYTES: u64 = 4 << 20;
/// Appends are buffered only while the disk has this many times the size of all buffers free. A buffered
/// append cannot be rejected any more.
const FREE_FACTOR: u64 = 16;
/// Interval between checks of the free space.
const FREE_INTERVAL: Duration = Duration::from_millis(100);
/// Time without buffering after a write has found no space.
const SUSPENSION: Duration = Duration::from_secs(10);

/// What the queues know about one log.
#[derive(Default)]
pub(crate) struct WriteProgress {
    /// Its share of [`BackgroundWrites::memory`].
    memory: u64,
    is_in_turns: bool,
    is_in_buffers: bool,
}

type Writes<R> = Vec<FileWrite<<<R as Runtime>::Disk as Disk>::File>>;

/// The result of each write, and the free bytes of the disk if they were checked.
pub(crate) type WritesOutcome = (Vec<Result<(), DiskError>>, Option<u64>);

/// The logs that need a write or a writeback, and the running writes. Size limit of each queue: the shard's
/// partitions, and those that were removed within [`PERIOD_MAX`].
pub(crate) struct BackgroundWrites<R: Runtime> {
    /// The dirty logs in the order of their turns, each with the earliest time of its turn.
    turns: VecDeque<(PartitionKey, Instant)>,
    pace: Pace,
    /// The logs that have had a buffer since they were added, oldest first.
    buffers: VecDeque<PartitionKey>,
    large: BTreeSet<PartitionKey>,
    /// The memory of the shard's buffers.
    memory: u64,
    memory_max: u64,
    free_min: u64,
    has_free_space: bool,
    suspended_until: Instant,
    requests: mpsc::Sender<(Writes<R>, bool)>,
    outcomes: mpsc::Receiver<WritesOutcome>,
    /// The logs of the running request, and their tickets.
    running: Option<Vec<(PartitionKey, WriteTicket)>>,
    check_free_at: Instant,
}

impl<R: Runtime> BackgroundWrites<R> {
    /// Starts the task that writes.
    pub(crate) fn new(rt: &R, settings: WriteBufferSettings, shards: u32) -> BackgroundWrites<R> {
        let ((requests, mut inbox), (done, outcomes)) = (mpsc::channel(1), mpsc::channel(1));
        let (disk, now) = (rt.disk().clone(), rt.now());
        rt.spawn_detached("writes", async move {
            while let Some((writes, checks_free)) = inbox.recv().await {
                let writes: Writes<R> = writes;
                let results = if writes.is_empty() { Vec::new() } else { disk.write_many(writes).await };
                let free = if checks_free { Some(disk.free().await.unwrap_or(0)) } else { None };
                // The shard ends only with the process.
                let _ = done.send((results, free)).await;
            }
        });
        BackgroundWrites {
            turns: VecDeque::new(),
            pace: Pace::new(LOGS_PER_TICK.div_ceil(shards as usize), PERIOD_MAX, now),
            buffers: VecDeque::new(),
            large: BTreeSet::new(),
            memory: 0,
            memory_max: settings.bytes / u64::from(shards),
            free_min: settings.bytes.saturating_mul(FREE_FACTOR),
            has_free_space: false,
            suspended_until: now,
            requests,
            outcomes,
            running: None,
            check_free_at: now,
        }
    }

    /// Whether the buffers have room for an append, and the disk has room for the buffers.
    pub(crate) fn has_room(&self, bytes: u64, now: Instant) -> bool {
        self.has_free_space && now >= self.suspended_until && self.memory + bytes <= self.memory_max
    }

    /// Stops the buffering for a while, because a write has found no space.
    fn suspend(&mut self, now: Instant) {
        self.suspended_until = now + SUSPENSION;
    }

    /// Stops counting the buffer of a removed log.
    pub(crate) fn remove(&mut self, progress: &WriteProgress) {
        self.memory -= progress.memory;
    }

    /// Whether a running write uses the file of this log.
    pub(crate) fn covers(&self, key: PartitionKey) -> bool {
        self.running.iter().flatten().any(|(running, _)| *running == key)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Waits for the running writes. Cancel-safe.
    pub(crate) async fn done(&mut self) -> WritesOutcome {
        // The end of the process can drop the task before the shard.
        let Some(outcome) = self.outcomes.recv().await else { return std::future::pending().await };
        outcome
    }

    /// The time of the next turn.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.turns.front().filter(|_| !self.is_running()).map(|(_, at)| self.pace.next().max(*at))
    }
}

/// The writes of one request.
struct Group<R: Runtime> {
    writes: Writes<R>,
    tickets: Vec<(PartitionKey, WriteTicket)>,
    /// The bytes to write or to write back.
    bytes: u64,
    /// The memory that the writes will free.
    memory: u64,
}

impl<R: Runtime> Shard<R> {
    /// Updates the queues after a log's buffer or its dirty bytes have changed.
    pub(crate) fn track_writes(&mut self, key: PartitionKey, now: Instant) {
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let (queues, progress) = (&mut self.background_writes, &mut partition.write_progress);
        let (memory, dirty_bytes) = (partition.log.buffer_memory(), partition.log.dirty_bytes());
        queues.memory = queues.memory + memory - std::mem::replace(&mut progress.memory, memory);
        if memory > 0 && !std::mem::replace(&mut progress.is_in_buffers, true) {
            queues.buffers.push_back(key);
        }
        if (dirty_bytes >= PAGE || memory > 0) && !std::mem::replace(&mut progress.is_in_turns, true) {
            queues.turns.push_back((key, now + AGE_MIN));
        }
        if dirty_bytes >= LARGE_BYTES {
            queues.large.insert(key);
        }
    }

    /// Starts the writes that are due, unless some are running.
    pub(crate) fn start_background_writes(&mut self, now: Instant) {
        if self.background_writes.is_running() || self.dir_failure.has_failed() {
            return;
        }
        let mut group = Group { writes: Vec::new(), tickets: Vec::new(), bytes: 0, memory: 0 };
        if self.background_writes.memory == 0 {
            self.clear_buffer_queue();
        }
        let queues = &mut self.background_writes;
        let due = queues.turns.partition_point(|(_, at)| *at <= now);
        for _ in 0..queues.pace.take(due, now) {
            let (key, _) = self.background_writes.turns.pop_front().expect("it is due");
            self.partitions.get_mut(&key).into_iter().for_each(|it| it.write_progress.is_in_turns = false);
            if !self.add_write(&mut group, key, true) {
                self.track_writes(key, now);
            }
        }
        // On a full disk each attempt fails, so only the turns retry.
        let is_suspended = now < self.background_writes.suspended_until;
        while group.bytes < GROUP_BYTES
            && !is_suspended
            && let Some(key) = self.background_writes.large.pop_first()
        {
            if self.partitions.get(&key).is_some_and(|it| it.log.dirty_bytes() >= LARGE_BYTES) {
                self.add_write(&mut group, key, true);
            }
        }
        if self.background_writes.memory > self.background_writes.memory_max / 2 && !is_suspended {
            self.add_oldest_buffers(&mut group);
        }
        let queues = &mut self.background_writes;
        let may_buffer = self.load.is_busy() && queues.memory_max > 0;
        let checks_free = may_buffer && now >= queues.check_free_at && self.load.is_active(now);
        if checks_free {
            queues.check_free_at = now + FREE_INTERVAL;
        } else if group.writes.is_empty() {
            return;
        }
        queues.running = Some(group.tickets);
        let sent = queues.requests.try_send((group.writes, checks_free));
        assert!(sent.is_ok() || queues.requests.is_closed(), "the task is idle");
    }

    /// Adds the oldest buffers, up to an eighth of their memory. A round trip for each would cost too much.
    fn add_oldest_buffers(&mut self, group: &mut Group<R>) {
        while group.memory < (self.background_writes.memory_max / 8).min(GROUP_BYTES)
            && let Some(key) = self.background_writes.buffers.pop_front()
        {
            self.partitions.get_mut(&key).into_iter().for_each(|it| it.write_progress.is_in_buffers = false);
            self.add_write(group, key, false);
        }
    }

    /// Empties the queue of buffers, which would otherwise keep the keys of removed logs.
    fn clear_buffer_queue(&mut self) {
        for key in self.background_writes.buffers.drain(..) {
            self.partitions.get_mut(&key).into_iter().for_each(|it| it.write_progress.is_in_buffers = false);
        }
    }

    /// Adds the write of a log, and returns whether it needs one. It does not during an fsync, which writes
    /// the same bytes.
    fn add_write(&mut self, group: &mut Group<R>, key: PartitionKey, writes_back: bool) -> bool {
        let Some(partition) = self.partitions.get_mut(&key).filter(|_| !self.group_commit.covers(key)) else {
            return false;
        };
        let Some((write, ticket)) = partition.log.begin_write(writes_back) else { return false };
        group.bytes += if writes_back { partition.log.dirty_bytes() } else { partition.log.buffered_bytes() };
        group.memory += partition.write_progress.memory;
        group.writes.push(write);
        group.tickets.push((key, ticket));
        true
    }

    /// Applies the outcome of the running writes.
    pub(crate) fn background_writes_done(&mut self, (results, free): WritesOutcome) {
        let (queues, now) = (&mut self.background_writes, self.rt.now());
        queues.has_free_space = free.map_or(queues.has_free_space, |free| free >= queues.free_min);
        for ((key, ticket), result) in queues.running.take().into_iter().flatten().zip(results) {
            // The partition may have been removed meanwhile.
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let finished = partition.log.finish_write(ticket, result);
            self.buffer_written(key, finished, now);
        }
    }

    /// Waits until no background write is running.
    pub(crate) async fn finish_background_writes(&mut self) {
        if self.background_writes.is_running() {
            let outcome = self.background_writes.done().await;
            self.background_writes_done(outcome);
        }
    }

    /// Writes a log's buffer now. Returns whether its file has all batches and no write is using it.
    pub(crate) async fn write_buffer(&mut self, key: PartitionKey) -> bool {
        if self.background_writes.covers(key) {
            self.finish_background_writes().await;
        }
        let Some(partition) = self.partitions.get_mut(&key) else { return true };
        let written = partition.log.write_buffered().await;
        self.buffer_written(key, written, self.rt.now())
    }

    /// Handles the result of a buffer's write, and returns whether it has succeeded.
    fn buffer_written(&mut self, key: PartitionKey, result: Result<(), AppendError>, now: Instant) -> bool {
        self.track_writes(key, now);
        match &result {
            Ok(()) => {}
            Err(AppendError::NoSpace(error)) => self.buffer_has_no_space(key, error, now),
            Err(error) => {
                error!(partition = %key, %error, "cannot write buffered records");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
        result.is_ok()
    }

    /// Reports a full disk. The log keeps its buffer, and rejects appends until it can write it.
    pub(crate) fn buffer_has_no_space(&mut self, key: PartitionKey, error: &DiskError, now: Instant) {
        self.background_writes.suspend(now);
        if self.full.record(now, error) {
            warn!(partition = %key, %error, "keeping records in memory and in the journal: {}", error.shortage());
        }
    }
}
