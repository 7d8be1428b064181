//! Exponential retry backoff with jitter (KIP-580).
//!
//! When a broker restarts, all of its clients reconnect. Growing delays keep them from overloading it, and
//! 20% jitter keeps them from retrying at the same time.

use model::time::Duration;

/// The maximum jitter in either direction, in thousandths of the delay.
const JITTER_PERMILLE: u64 = 200;

/// The delays between retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// The initial delay (`retry.backoff.ms`).
    pub first: Duration,
    /// The maximum delay before jitter is applied (`retry.backoff.max.ms`).
    pub most: Duration,
}

impl Backoff {
    /// Returns the delay after `failures` consecutive failures (1 or more). `random` selects the jitter.
    pub fn after(&self, failures: u32, random: u64) -> Duration {
        let doublings = failures.saturating_sub(1).min(20);
        let wait = self.first.saturating_mul(1 << doublings).min(self.most);
        let nanos = u64::try_from(wait.as_nanos()).unwrap_or(u64::MAX / 2).min(u64::MAX / 2_000);
        let permille = 1_000 - JITTER_PERMILLE + random % (2 * JITTER_PERMILLE + 1);
        Duration::from_nanos(nanos * permille / 1_000)
    }
}

#[cfg(test)]
#[path = "backoff_test.rs"]
mod tests;
