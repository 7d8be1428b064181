//! Group commit: a shard fsyncs the segments of its dirty logs together, one group at a time.
//!
//! Appends continue during a group commit, and the next one covers them. One long-lived task runs all of a
//! shard's group commits, because spawning a task for each would cost more than its other work. Most small
//! appends need none, because the journal makes them durable (`journal_commit`).
//!
//! A group commit that requests wait for reports when it is overdue (`disk_stall`).

use crate::shard::partition::Partition;
use crate::storage::disk_stall::StallWatch;
use crate::support::deadline_timer::DeadlineTimer;
use crate::support::fd_permits::FdPermits;
use log::{SyncDone, SyncTicket};
use model::config::Durability;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskError, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use tokio::sync::mpsc;

/// Maximum number of logs that join a group commit although no request waits for them. More would delay the
/// others, and the journal's fsyncs.
const BACKGROUND_MAX: usize = 16;

/// Time after which a log whose buffer has found no space joins another group commit.
const RETRY_AFTER: Duration = Duration::from_millis(250);

/// The fsyncs that a group commit completed. After an error, none of its data may be trusted.
pub type SyncOutcome = Result<Vec<(PartitionKey, SyncDone)>, DiskError>;

/// The dirty logs, and the running group commit.
pub struct GroupCommit<R: Runtime> {
    /// Partitions with data that no group commit covers yet.
    dirty: BTreeSet<PartitionKey>,
    /// Partitions whose fsync is not urgent. Size limit: the shard's partitions.
    background: BTreeSet<PartitionKey>,
    /// The last partition that was taken from `background`. The next group continues after it.
    cursor: Option<PartitionKey>,
    /// Partitions that become dirty at `retry_at`. Size limit: the shard's partitions.
    retries: BTreeSet<PartitionKey>,
    retry_at: Instant,
    /// Requests to the fsync task.
    groups: mpsc::Sender<SyncGroup<R::Disk>>,
    /// Results from the fsync task.
    outcomes: mpsc::Receiver<SyncOutcome>,
    /// Whether a group commit is running. At most one is.
    is_running: bool,
    /// The partitions in the running group commit.
    covered: BTreeSet<PartitionKey>,
}

/// One group commit. All its data was appended before it began.
struct SyncGroup<D: Disk> {
    keys: Vec<PartitionKey>,
    tickets: Vec<SyncTicket<D>>,
    /// Whether requests wait for it.
    awaited: bool,
}

impl<R: Runtime> GroupCommit<R> {
    /// Starts the fsync task.
    pub fn new(rt: &R, stall: StallWatch, permits: FdPermits) -> GroupCommit<R> {
        let (groups, inbox) = mpsc::channel(1);
        let (done, outcomes) = mpsc::channel(1);
        rt.spawn_detached("syncs", run_group_commits(rt.clone(), inbox, done, stall, permits));
        GroupCommit {
            dirty: BTreeSet::new(),
            background: BTreeSet::new(),
            cursor: None,
            retries: BTreeSet::new(),
            retry_at: rt.now(),
            groups,
            outcomes,
            is_running: false,
            covered: BTreeSet::new(),
        }
    }

    /// Marks `partition` as dirty.
    pub fn mark(&mut self, partition: PartitionKey) {
        self.dirty.insert(partition);
    }

    /// Adds `partition` to one of the next group commits.
    pub fn mark_background(&mut self, partition: PartitionKey) {
        self.background.insert(partition);
    }

    /// Marks `partition` as dirty after a delay.
    pub fn retry_later(&mut self, partition: PartitionKey, now: Instant) {
        if self.retries.is_empty() {
            self.retry_at = now + RETRY_AFTER;
        }
        self.retries.insert(partition);
    }

    /// Whether the last fsync of `partition` has found no space for its buffer.
    pub fn will_retry(&self, partition: PartitionKey) -> bool {
        self.retries.contains(&partition)
    }

    /// Whether that applies to any partition.
    pub fn has_retries(&self) -> bool {
        !self.retries.is_empty()
    }

    /// The time of the next retry.
    pub fn due(&self) -> Option<Instant> {
        (!self.retries.is_empty() && !self.is_running).then_some(self.retry_at)
    }

    /// Removes and returns the next background partition. Taking turns keeps busy partitions from starving
    /// others.
    fn next_background(&mut self) -> Option<PartitionKey> {
        let later =
            self.cursor.and_then(|cursor| self.background.range((Excluded(cursor), Unbounded)).next());
        self.cursor = later.or(self.background.first()).copied();
        self.cursor.and_then(|key| self.background.take(&key))
    }

    /// Starts a group commit of all dirty logs, unless one is running or none is dirty.
    pub fn start(&mut self, partitions: &mut BTreeMap<PartitionKey, Box<Partition<R::Disk>>>, now: Instant) {
        if self.is_running {
            return;
        }
        if now >= self.retry_at {
            self.dirty.append(&mut self.retries);
        }
        let (mut keys, mut tickets) = (Vec::new(), Vec::new());
        // No request waits for the fsync of a topic in page-cache mode.
        let mut awaited = false;
        for key in std::mem::take(&mut self.dirty) {
            let Some(partition) = partitions.get_mut(&key) else { continue };
            if let Some(ticket) = partition.log.begin_sync() {
                keys.push(key);
                tickets.push(ticket);
                awaited |= partition.durability == Durability::Durable;
            }
        }
        let size_max = keys.len() + BACKGROUND_MAX;
        while keys.len() < size_max
            && let Some(key) = self.next_background()
        {
            if let Some(ticket) = partitions.get_mut(&key).and_then(|partition| partition.log.begin_sync()) {
                keys.push(key);
                tickets.push(ticket);
                // Large appends, and appends that need a descriptor, wait behind it.
                awaited = true;
            }
        }
        if keys.is_empty() {
            return;
        }
        self.covered = keys.iter().copied().collect();
        let sent = self.groups.try_send(SyncGroup { keys, tickets, awaited });
        assert!(sent.is_ok() || self.groups.is_closed(), "the fsync task is idle");
        self.is_running = true;
    }

    /// Whether the running group commit covers `partition`, so that its files are in use.
    pub fn covers(&self, partition: PartitionKey) -> bool {
        self.covered.contains(&partition)
    }

    /// Whether a group commit is running.
    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// Waits for the group commit, which must be running. Cancel-safe.
    pub async fn done(&mut self) -> SyncOutcome {
        assert!(self.is_running, "no group commit is running");
        // The end of the process can drop the task before the shard.
        let Some(outcome) = self.outcomes.recv().await else { return std::future::pending().await };
        self.is_running = false;
        self.covered.clear();
        outcome
    }
}

async fn run_group_commits<R: Runtime>(
    rt: R,
    mut groups: mpsc::Receiver<SyncGroup<R::Disk>>,
    outcomes: mpsc::Sender<SyncOutcome>,
    stall: StallWatch,
    permits: FdPermits,
) {
    let mut timer = DeadlineTimer::new(&rt);
    while let Some(SyncGroup { keys, tickets, awaited }) = groups.recv().await {
        let sync = async {
            let _permit = permits.group_commit(log::group_commit_descriptors(&tickets)).await;
            log::group_commit(rt.disk(), tickets).await
        };
        let done = if awaited { stall.watch(&rt, &mut timer, sync).await } else { sync.await };
        let outcome = done.map(|done| keys.into_iter().zip(done).collect());
        // The shard ends only with the process.
        let _ = outcomes.send(outcome).await;
    }
}
