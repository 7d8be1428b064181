//! Scheduled fsyncs that no request waits for: a topic in page-cache mode is fsynced after `flush.ms` or
//! `flush.messages` records.

use crate::shard::Shard;
use crate::shard::partition::Partition;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, Runtime};
use std::collections::BTreeMap;

/// The value of `flush.ms` and `flush.messages` that means no limit.
const NO_LIMIT: u64 = i64::MAX as u64;

/// The fsync deadlines of a shard's logs.
#[derive(Debug, Default)]
pub(crate) struct FlushSchedule {
    /// Size limit: the shard's partitions.
    due: BTreeMap<PartitionKey, Instant>,
    /// A lower bound of the earliest deadline.
    next: Option<Instant>,
}

impl FlushSchedule {
    /// Schedules an fsync of a log for `at`, unless one is due earlier.
    fn schedule(&mut self, key: PartitionKey, at: Instant) {
        self.due.entry(key).and_modify(|due| *due = at.min(*due)).or_insert(at);
        self.next = Some(self.next.map_or(at, |next| next.min(at)));
    }

    /// Cancels the fsync of a removed log.
    pub(crate) fn remove(&mut self, key: PartitionKey) {
        self.due.remove(&key);
    }

    /// When the shard must next check for due fsyncs.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.next
    }

    /// Removes and returns the logs that are due.
    fn take(&mut self, now: Instant) -> Vec<PartitionKey> {
        if self.next.is_none_or(|next| next > now) {
            return Vec::new();
        }
        let taken = self.due.extract_if(.., |_, at| *at <= now).map(|(key, _)| key).collect();
        self.next = self.due.values().min().copied();
        taken
    }
}

impl<D: Disk> Partition<D> {
    /// Whether the topic's config makes the log fsync its active segment.
    pub(super) fn is_ever_fsynced(&self) -> bool {
        self.config.flush_messages < NO_LIMIT || self.config.flush_ms < NO_LIMIT
    }
}

impl<R: Runtime> Shard<R> {
    /// Schedules the fsync of a log after an append, as its topic's config requires. A rolled segment is
    /// always fsynced.
    pub(crate) fn schedule_sync(&mut self, key: PartitionKey, rolled: bool) {
        self.schedule_snapshot(key);
        let Some(partition) = self.partitions.get(&key) else { return };
        let unsynced = partition.log.end().0.0 - partition.log.durable_end().0.0;
        if rolled {
            self.group_commit.mark(key);
            self.log_starts.schedule_deletion(partition, self.rt.now());
        } else if unsynced.unsigned_abs() >= partition.config.flush_messages {
            self.journal.mark(key);
        } else if partition.config.flush_ms < NO_LIMIT {
            self.flushes.schedule(key, self.rt.now() + Duration::from_millis(partition.config.flush_ms));
        }
    }

    /// Adds the logs that are due to the next group commit.
    pub(crate) fn flush(&mut self, now: Instant) {
        for key in self.flushes.take(now) {
            self.group_commit.mark(key);
        }
    }
}

#[cfg(test)]
#[path = "scheduled_test.rs"]
mod tests;
