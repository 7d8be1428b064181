//! Exponential backoff for a coordinator's writes after a failed append, most likely due to a full disk.
//!
//! After a failed append the coordinator discards its state and reloads the log. A disk stays full for a long
//! time, so without a backoff every commit would cause a reload and the coordinator would serve no requests.

use model::Instant;
use model::time::Duration;

/// The backoff after the first failure. It doubles with each further failure.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
/// The maximum backoff.
const BACKOFF_MAX: Duration = Duration::from_secs(5);

/// The write backoff of one coordinator.
#[derive(Debug, Default)]
pub(crate) struct WriteBackoff {
    until: Instant,
    length: Duration,
}

impl WriteBackoff {
    /// The time at which writes may resume.
    pub(crate) fn ends_at(&self) -> Instant {
        self.until
    }

    /// Records a failed append.
    pub(crate) fn on_failure(&mut self, now: Instant) {
        self.length = (self.length * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        self.until = now + self.length;
    }

    /// Records a successful append, which resets the backoff.
    pub(crate) fn on_success(&mut self) {
        self.length = Duration::ZERO;
    }
}

#[cfg(test)]
#[path = "write_backoff_test.rs"]
mod tests;
