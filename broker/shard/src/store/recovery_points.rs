//! Reports recovery points to the checkpoint task, which writes them once a minute (`checkpoints`).
//!
//! Reports are sent after an fsync's responses, and in batches, because each one wakes that task. An
//! unreported point adds at most a second of records to the minute that the next start recovers.
//!
//! A fast producer writes tens of gigabytes in a minute, all of which a start would verify and rewrite. After
//! `tidemark.recovery.point.bytes`, the points are therefore reported at once and written early. The default
//! is 64 MiB, which a start recovers in a tenth of a second. The checkpoint task pauses between such writes.

use model::time::Duration;
use model::{Instant, PartitionKey};
use std::collections::BTreeSet;

/// Minimum interval between reports.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The logs that have been fsynced since their last report.
pub(crate) struct PendingRecoveryPoints {
    /// Size limit: the shard's partitions.
    logs: BTreeSet<PartitionKey>,
    /// Earliest time of the next report.
    next: Instant,
    /// Bytes fsynced since the last request for an early write.
    bytes: u64,
    /// Threshold of `bytes` for an early write.
    bytes_max: u64,
}

impl PendingRecoveryPoints {
    pub fn new(now: Instant, bytes_max: u64) -> PendingRecoveryPoints {
        PendingRecoveryPoints { logs: BTreeSet::new(), next: now, bytes: 0, bytes_max }
    }

    /// Records that `bytes` of a log were fsynced, or with 0 that its report was dropped.
    pub fn add(&mut self, key: PartitionKey, bytes: u64) {
        self.logs.insert(key);
        self.bytes += bytes;
    }

    /// Makes the next report request an early write.
    pub(crate) fn make_urgent(&mut self) {
        self.bytes = self.bytes_max;
    }

    /// Whether the byte threshold is reached. If so, resets it and makes all reports due.
    pub(super) fn is_urgent(&mut self, now: Instant) -> bool {
        if self.bytes < self.bytes_max {
            return false;
        }
        (self.bytes, self.next) = (0, now);
        true
    }

    /// When the next report is due, if there is anything to report.
    pub fn due(&self) -> Option<Instant> {
        (!self.logs.is_empty()).then_some(self.next)
    }

    /// Removes and returns the logs to report now.
    pub(super) fn take(&mut self, now: Instant) -> BTreeSet<PartitionKey> {
        if self.due().is_none_or(|due| now < due) {
            return BTreeSet::new();
        }
        self.next = now + REPORT_INTERVAL;
        std::mem::take(&mut self.logs)
    }
}

#[cfg(test)]
#[path = "recovery_points_test.rs"]
mod tests;
