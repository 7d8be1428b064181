//! Decides when a log stores its indexes and a producer snapshot, from which a recovery starts
//! (`Log::prepare_snapshot`).
//!
//! A snapshot costs four fsyncs. So while records arrive, a shard stores at most ten a second, for logs that
//! have grown by an eighth of `tidemark.recovery.point.bytes`, and one every five seconds for logs that have
//! grown by 1/256 of it. When no record has arrived for half a second, it stores all of them, and then
//! checkpoints the recovery points.

use crate::shard::Shard;
use log::AppendError;
use model::config::Durability;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::{OfflineReason, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use tracing::error;

/// The time without appends after which a shard is idle.
const IDLE_AFTER: Duration = Duration::from_millis(500);
/// The snapshots in one group commit of an idle shard. Their files are fsynced concurrently.
const IDLE_GROUP: usize = 5;

/// The logs that need a snapshot.
pub(crate) struct SnapshotSchedule {
    /// The logs that have grown a lot, and those that have grown a little. A log is in one of them at most.
    queues: [SnapshotQueue; 2],
    idle_at: Instant,
    /// Whether an idle shard has stored snapshots and has not yet requested a checkpoint.
    needs_checkpoint: bool,
}

/// Logs that take turns.
struct SnapshotQueue {
    /// Size limit: twice the shard's partitions, because removed ones are dropped only then.
    logs: BTreeSet<PartitionKey>,
    /// The last log that was taken.
    cursor: Option<PartitionKey>,
    bytes_min: u64,
    interval: Duration,
    /// The earliest time of the next snapshot while the shard is not idle.
    next: Instant,
}

impl SnapshotQueue {
    fn new(bytes_min: u64, interval: Duration, now: Instant) -> SnapshotQueue {
        SnapshotQueue {
            logs: BTreeSet::new(),
            cursor: None,
            bytes_min: bytes_min.max(1),
            interval,
            next: now,
        }
    }

    fn pop(&mut self, now: Instant) -> Option<PartitionKey> {
        let later = self.cursor.and_then(|cursor| self.logs.range((Excluded(cursor), Unbounded)).next());
        let key = *later.or(self.logs.first())?;
        (self.cursor, self.next) = (Some(key), now + self.interval);
        self.logs.take(&key)
    }
}

impl SnapshotSchedule {
    pub(crate) fn new(now: Instant, recovery_point_bytes: u64) -> SnapshotSchedule {
        let queues = [
            SnapshotQueue::new(recovery_point_bytes / 8, Duration::from_millis(100), now),
            SnapshotQueue::new(recovery_point_bytes / 256, Duration::from_secs(5), now),
        ];
        SnapshotSchedule { queues, idle_at: now, needs_checkpoint: false }
    }

    /// Records that a log was opened or appended to, and now has `bytes` after its latest snapshot.
    fn record(&mut self, key: PartitionKey, bytes: u64, now: Instant) {
        self.idle_at = now + IDLE_AFTER;
        let [large, small] = &mut self.queues;
        if bytes >= large.bytes_min {
            if large.logs.insert(key) {
                small.logs.remove(&key);
            }
        } else if bytes >= small.bytes_min && small.logs.insert(key) {
            large.logs.remove(&key);
        }
    }

    /// Drops the logs that are not in `partitions`, if they are the majority of a queue.
    fn drop_removed<T>(&mut self, partitions: &BTreeMap<PartitionKey, T>) {
        for queue in self.queues.iter_mut().filter(|queue| queue.logs.len() > 2 * partitions.len()) {
            queue.logs.retain(|key| partitions.contains_key(key));
        }
    }

    /// When the next snapshot is due.
    pub(crate) fn due(&self) -> Option<Instant> {
        let waiting = self.queues.iter().filter(|queue| !queue.logs.is_empty());
        waiting.map(|queue| queue.next.min(self.idle_at)).min()
    }

    /// Removes and returns the logs that are due.
    fn take(&mut self, now: Instant) -> Vec<PartitionKey> {
        if now < self.idle_at {
            let due = self.queues.iter_mut().filter(|queue| queue.next <= now);
            return due.filter_map(|queue| queue.pop(now)).collect();
        }
        let [large, small] = &mut self.queues;
        let taken: Vec<_> =
            std::iter::from_fn(|| large.pop(now).or_else(|| small.pop(now))).take(IDLE_GROUP).collect();
        self.needs_checkpoint |= !taken.is_empty();
        taken
    }
}

impl<R: Runtime> Shard<R> {
    /// Queues a log that was opened or appended to, if it needs a snapshot.
    pub(crate) fn schedule_snapshot(&mut self, key: PartitionKey) {
        let Some(partition) = self.partitions.get(&key) else { return };
        let log = &partition.log;
        // A recovery reads everything above the recovery point anyway.
        let is_useful = partition.is_ever_fsynced() || log.recovery_point() == log.end().0;
        self.snapshots.record(key, if is_useful { log.bytes_after_snapshot() } else { 0 }, self.rt.now());
    }

    /// When [`Shard::prepare_snapshots`] has work. The end of a group commit wakes the shard anyway.
    pub(crate) fn snapshots_due(&self) -> Option<Instant> {
        self.snapshots.due().filter(|_| !self.group_commit.is_running())
    }

    /// Adds the snapshots that are due to the next group commit.
    pub(crate) async fn prepare_snapshots(&mut self) {
        if self.group_commit.is_running() {
            return;
        }
        if self.snapshots.due().is_none() {
            if std::mem::take(&mut self.snapshots.needs_checkpoint) {
                self.recovery_points.make_urgent();
            }
            return;
        }
        self.snapshots.drop_removed(&self.partitions);
        for key in self.snapshots.take(self.rt.now()) {
            if !self.dir_failure.has_failed() && self.write_buffer(key).await {
                self.prepare_snapshot(key).await;
            }
        }
    }

    async fn prepare_snapshot(&mut self, key: PartitionKey) {
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let permit = self.others.fd_permits.roll().await;
        let high_watermark = partition.checkpointed_watermark.unwrap_or(Offset::ZERO);
        let prepared = partition.log.prepare_snapshot(high_watermark).await;
        drop(permit);
        let is_synced = partition.log.recovery_point() == partition.log.end().0;
        match prepared {
            Ok(()) if partition.durability == Durability::Durable || is_synced => self.group_commit.mark(key),
            // The topic's next scheduled fsync stores it. After a full disk, the next append queues the log.
            Ok(()) | Err(AppendError::NoSpace(_)) => {}
            Err(error) => {
                error!(partition = %key, %error, "cannot write the indexes of a log");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }
}

#[cfg(test)]
#[path = "snapshots_test.rs"]
mod tests;
