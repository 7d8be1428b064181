//! Logs the progress of the recovery after an unclean shutdown.

use model::Instant;
use model::time::Duration;
use tracing::info;

/// Minimum time between two progress messages.
const INTERVAL: Duration = Duration::from_secs(5);

/// Counts the logs that have been opened since the start.
pub(super) struct RecoveryProgress {
    total: usize,
    remaining: usize,
    began: Instant,
    last_message: Instant,
}

impl RecoveryProgress {
    /// Starts with `total` logs to recover. Logs nothing if there are none.
    pub(super) fn start(total: usize, now: Instant) -> RecoveryProgress {
        if total > 0 {
            info!(logs = total, "recovering logs after an unclean shutdown");
        }
        RecoveryProgress { total, remaining: total, began: now, last_message: now }
    }

    /// Records that `remaining` logs are not open yet.
    pub(super) fn update(&mut self, remaining: usize, now: Instant) {
        if !self.is_message_due(remaining, now) {
            return;
        }
        let elapsed_ms = now.since(self.began).as_millis() as u64;
        match remaining {
            0 => info!(logs = self.total, elapsed_ms, "recovered all logs"),
            _ => info!(recovered = self.total - remaining, remaining, elapsed_ms, "recovering logs"),
        }
    }

    fn is_message_due(&mut self, remaining: usize, now: Instant) -> bool {
        let has_advanced = remaining < self.remaining;
        self.remaining = self.remaining.min(remaining);
        let is_due = has_advanced && (remaining == 0 || now.since(self.last_message) >= INTERVAL);
        if is_due {
            self.last_message = now;
        }
        is_due
    }
}

#[cfg(test)]
#[path = "progress_test.rs"]
mod tests;
