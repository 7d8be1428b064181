//! What is synced though nobody waits for it: logs of topics that leave durability to the page cache, but not for longer than `flush.ms`, nor
//! for more than `flush.messages` records.

use crate::shard::Shard;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::Runtime;
use std::collections::BTreeMap;

/// `flush.ms` that is no limit.
const NO_LIMIT: u64 = i64::MAX as u64;

/// When logs are to be synced at the latest.
#[derive(Debug, Default)]
pub(crate) struct Flushes {
    /// Bound: the shard's partitions.
    due: BTreeMap<PartitionKey, Instant>,
    /// The earliest of them, or earlier.
    next: Option<Instant>,
}

impl Flushes {
    /// A log has something that is to be synced by then. What is due earlier stays so.
    fn by(&mut self, key: PartitionKey, at: Instant) {
        self.due.entry(key).and_modify(|due| *due = at.min(*due)).or_insert(at);
        self.next = Some(self.next.map_or(at, |next| next.min(at)));
    }

    /// A log is held no more.
    pub(crate) fn forget(&mut self, key: PartitionKey) {
        self.due.remove(&key);
    }

    /// When there is something to sync though nothing happens.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.next
    }

    /// The logs whose time has come.
    fn take(&mut self, now: Instant) -> Vec<PartitionKey> {
        if self.next.is_none_or(|next| next > now) {
            return Vec::new();
        }
        let taken = self.due.extract_if(.., |_, at| *at <= now).map(|(key, _)| key).collect();
        self.next = self.due.values().min().copied();
        taken
    }
}

impl<R: Runtime> Shard<R> {
    /// Has a log synced that has grown, as soon as its topic asks for it. A segment that was closed is put to rest in any case.
    pub(crate) fn sync_in_time(&mut self, key: PartitionKey, rolled: bool) {
        let Some(partition) = self.partitions.get(&key) else { return };
        let unsynced = partition.log.end().0.0 - partition.log.durable_end().0.0;
        if rolled || unsynced.unsigned_abs() >= partition.config.flush_messages {
            self.syncs.mark(key);
        } else if partition.config.flush_ms < NO_LIMIT {
            self.flushes.by(key, self.rt.now() + Duration::from_millis(partition.config.flush_ms));
        }
    }

    /// Marks what is to be synced by now.
    pub(crate) fn flush(&mut self, now: Instant) {
        for key in self.flushes.take(now) {
            self.syncs.mark(key);
        }
    }
}

#[cfg(test)]
#[path = "scheduled_test.rs"]
mod tests;
