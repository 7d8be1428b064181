//! How far logs need no recovery, told to the task that writes it down once a minute (`checkpoints`): behind the answers that a sync
//! owes, and of many syncs at once, because each telling wakes that task. What has not been told when it writes is read again at the next
//! start, with all that came since: the records of a second, beside those of a minute.
//!
//! A minute of a fast producer is tens of gigabytes, which a start would check and copy. So much as `tidemark.recovery.point.bytes` is
//! told at once, and written down soon: by default 64 MiB, which a start recovers in a tenth of a second.

use crate::shard::{Shard, points};
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::Runtime;
use std::collections::BTreeSet;

/// Between two tellings.
const EVERY: Duration = Duration::from_secs(1);

/// The logs that have been synced since they were told of.
pub(crate) struct Untold {
    /// Bound: the shard's partitions.
    logs: BTreeSet<PartitionKey>,
    /// Nobody is told before.
    next: Instant,
    /// Synced since recovery points were last asked to be written out of turn.
    bytes: u64,
    /// When they are.
    bytes_max: u64,
}

impl Untold {
    pub(crate) fn new(now: Instant, bytes_max: u64) -> Untold {
        Untold { logs: BTreeSet::new(), next: now, bytes: 0, bytes_max }
    }

    /// So many bytes of a log have been synced, or there was no room for what was told of it.
    pub(crate) fn add(&mut self, key: PartitionKey, bytes: u64) {
        self.logs.insert(key);
        self.bytes += bytes;
    }

    /// Whether so much has been synced that it must not wait: then everything is due.
    fn is_urgent(&mut self, now: Instant) -> bool {
        if self.bytes < self.bytes_max {
            return false;
        }
        (self.bytes, self.next) = (0, now);
        true
    }

    /// When there is something to tell.
    pub(crate) fn due(&self) -> Option<Instant> {
        (!self.logs.is_empty()).then_some(self.next)
    }

    /// Those to tell of now.
    fn take(&mut self, now: Instant) -> BTreeSet<PartitionKey> {
        if self.due().is_none_or(|due| now < due) {
            return BTreeSet::new();
        }
        self.next = now + EVERY;
        std::mem::take(&mut self.logs)
    }
}

impl<R: Runtime> Shard<R> {
    /// Tells how far logs are that have been synced, unless others were told of a moment ago.
    pub(crate) fn tell_recovery_points(&mut self, now: Instant) {
        let is_urgent = self.untold.is_urgent(now);
        for key in self.untold.take(now) {
            // It may have been left meanwhile.
            if let Some(partition) = self.partitions.get(&key)
                && !self.checkpoints.note(points(partition))
            {
                self.untold.add(key, 0);
            }
        }
        if is_urgent {
            self.checkpoints.hasten();
        }
    }
}

#[cfg(test)]
#[path = "recovery_points_test.rs"]
mod tests;
