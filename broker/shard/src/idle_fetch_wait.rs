//! How long a follower's fetch waits at a leader that has had nothing to send.
//!
//! A broker of a large cluster follows many leaders, and each of its empty fetches costs two processes a
//! wake-up. New records end the wait at once, so a longer wait adds no latency.

use model::config::ReplicationSettings;
use model::time::Duration;

/// The wait grows by `replica.fetch.wait.max.ms` for each this many brokers.
const BROKERS_PER_STEP: usize = 32;
/// It stays below the silence after which a leader of release c6f19e4 considers itself isolated.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// The wait in a cluster of this many brokers.
pub fn idle_fetch_wait(settings: &ReplicationSettings, brokers: usize) -> Duration {
    let configured = Duration::from_millis(settings.fetch_wait_ms.into());
    // With a minimum size, the wait also delays records.
    let steps = if settings.fetch_bytes_min > 1 { 1 } else { brokers / BROKERS_PER_STEP };
    let limit = WAIT_MAX.min(Duration::from_millis(settings.lag_ms_max) / 4);
    (configured * steps as u32).min(limit).max(configured)
}

#[cfg(test)]
#[path = "idle_fetch_wait_test.rs"]
mod tests;
