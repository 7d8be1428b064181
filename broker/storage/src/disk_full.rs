//! Reporting of disk-full errors. Every error is recorded, but logging is rate-limited, because every write
//! fails and log lines need space too.

use super::disk_space::DiskSpaceMonitor;
use model::time::{Duration, Instant};
use runtime::{DiskError, DiskErrorKind};

/// Minimum interval between disk-full log messages.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// The message of the response to a request that a full disk has rejected.
pub const DISK_FULL: &str = "The disk is full.";

/// Rate limiter for disk-full log messages.
#[derive(Default)]
pub struct DiskFullReporter {
    last_logged: Option<Instant>,
    /// The monitor that is notified of every error. `None` for the metadata log and for deletion, which call
    /// [`DiskSpaceMonitor::release_for`].
    space: Option<DiskSpaceMonitor>,
}

impl DiskFullReporter {
    /// Creates a reporter that notifies `space`.
    pub fn with_monitor(space: DiskSpaceMonitor) -> DiskFullReporter {
        DiskFullReporter { last_logged: None, space: Some(space) }
    }

    /// Records a shortage of space or descriptors. Returns whether the caller should log it.
    pub fn record(&mut self, now: Instant, error: &DiskError) -> bool {
        if let Some(space) = &self.space {
            space.write_failed(error);
        }
        let should_log = self.last_logged.is_none_or(|last_logged| now.since(last_logged) >= REPORT_INTERVAL);
        if should_log {
            self.last_logged = Some(now);
        }
        should_log
    }
}

/// The message of the response to a request that failed with a shortage of space or descriptors.
pub fn client_message(error: &DiskError) -> String {
    if error.kind == DiskErrorKind::TooManyFiles { "Too many files are open." } else { DISK_FULL }.to_owned()
}

#[cfg(test)]
#[path = "disk_full_test.rs"]
mod tests;
