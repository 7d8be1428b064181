//! Detection of a stalled disk: an fsync that requests wait for does not return, because the device or file
//! system hangs.
//!
//! Such a broker still sends heartbeats, so it would stay the leader and block all writes, although other
//! replicas are complete. It therefore resigns, as with a full disk (`disk_fencing`), until the disk responds
//! again.

use crate::deadline_timer::DeadlineTimer;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use std::pin::pin;
use std::sync::Arc;
use sync::Snapshot;
use tracing::warn;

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
        if !self.is_stalled(now) {
            warn!(
                "the disk does not respond: a write or an fsync has taken longer than replica.lag.time.max.ms"
            );
        }
        self.last_report.publish(Some(now));
    }

    /// Whether an fsync is still overdue.
    pub fn is_stalled(&self, now: Instant) -> bool {
        self.last_report.load().is_some_and(|last_report| now < last_report + 2 * REPORT_INTERVAL)
    }
}

/// Reports fsyncs that take too long.
#[derive(Clone, Debug)]
pub struct StallWatch {
    stall: DiskStall,
    late_after: Duration,
}

impl StallWatch {
    /// Creates a watch that reports to `stall` after `late_after`.
    pub fn new(stall: DiskStall, late_after: Duration) -> StallWatch {
        StallWatch { stall, late_after }
    }

    /// The state that it reports to.
    pub fn state(&self) -> DiskStall {
        self.stall.clone()
    }

    /// As [`DiskStall::is_stalled`].
    pub fn is_stalled(&self, now: Instant) -> bool {
        self.stall.is_stalled(now)
    }

    /// When a write that begins `now` is overdue.
    pub fn late_at(&self, now: Instant) -> Instant {
        now + self.late_after
    }

    /// Reports an overdue write.
    pub fn report(&self, now: Instant) {
        self.stall.report(now);
    }

    /// Runs an fsync that requests wait for.
    pub async fn watch<R: Runtime, T>(
        &self,
        rt: &R,
        timer: &mut DeadlineTimer<'_, R>,
        sync: impl Future<Output = T>,
    ) -> T {
        let mut late = rt.now() + self.late_after;
        let mut sync = pin!(sync);
        loop {
            tokio::select! { biased;
                done = &mut sync => return done,
                () = timer.until(late) => {
                    self.stall.report(rt.now());
                    late = rt.now() + REPORT_INTERVAL;
                }
            }
        }
    }
}

#[cfg(test)]
#[path = "disk_stall_test.rs"]
mod tests;
