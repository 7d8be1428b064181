//! What the broker counts and logs about clients that use up shared memory.

use model::Instant;
use model::time::Duration;
use sync::{Counter, Snapshot};

/// Minimum time between two log messages of one kind.
const LOG_EVERY: Duration = Duration::from_secs(10);

/// One counter for each kind of incident.
#[derive(Default)]
pub struct Incidents {
    /// Transfers that made no progress for a second.
    pub stalled: Incident,
    /// Connections that were closed because a pool needed their memory.
    pub evicted: Incident,
}

/// Counts incidents of one kind, and limits how often they are logged.
#[derive(Default)]
pub struct Incident {
    total: Counter,
    /// Two threads may both find it in the past: they then log one message each.
    quiet_until: Snapshot<Instant>,
}

impl Incident {
    /// Counts one incident. Returns the total if the caller is to log this one.
    pub fn count(&self, now: Instant) -> Option<u64> {
        self.total.add(1);
        if now < *self.quiet_until.load() {
            return None;
        }
        self.quiet_until.publish(now + LOG_EVERY);
        Some(self.total.get())
    }

    /// Incidents since the broker started.
    pub fn total(&self) -> u64 {
        self.total.get()
    }
}

#[cfg(test)]
#[path = "incidents_test.rs"]
mod tests;
