//! Detection of a stalled disk: an fsync that requests wait for does not return, because the device or file
//! system hangs.
//!
//! Such a broker still sends heartbeats, so it would stay the leader and block all writes, although other
//! replicas are complete. It therefore resigns, as with a full disk (`disk_space`), until the disk responds
//! again.
//!
//! The group commit task reports its own delay, because its shard may hang too, in a write to the same disk.

use model::Instant;
use model::time::Duration;
use std::sync::Arc;
use sync::Snapshot;

/// Interval at which an overdue group commit reports the stall.
pub const REPORT_INTERVAL: Duration = Duration::from_millis(500);

/// Time of the last report of an overdue fsync. Cheap to clone; all clones share it.
#[derive(Clone, Debug, Default)]
pub struct DiskStall {
    last_report: Arc<Snapshot<Option<Instant>>>,
}

impl DiskStall {
    /// Reports an overdue fsync.
    pub fn report(&self, now: Instant) {
        self.last_report.publish(Some(now));
    }

    /// Whether an fsync is still overdue.
    pub fn is_stalled(&self, now: Instant) -> bool {
        self.last_report.load().is_some_and(|last_report| now < last_report + 2 * REPORT_INTERVAL)
    }
}

#[cfg(test)]
#[path = "disk_stall_test.rs"]
mod tests;
