//! How a replica of the metadata log slows down in a large cluster.
//!
//! Every broker fetches from the active controller. Without these delays, each metadata record costs it two
//! fetches for each broker. When it falls behind, all brokers also probe it, and the voters replace it.

use model::time::Duration;

/// A cluster of up to this many brokers has no delays.
const SMALL_CLUSTER_MAX: usize = 32;
/// What each further broker adds to the fetch interval. The leader gets about 2,000 fetches a second at most.
const FETCH_INTERVAL_STEP: Duration = Duration::from_micros(500);
/// It stays well below the default of `controller.quorum.fetch.timeout.ms`.
const FETCH_INTERVAL_MAX: Duration = Duration::from_millis(500);
/// What each further broker adds to the time before a probe.
const PROBE_DELAY_STEP: Duration = Duration::from_millis(5);

/// The number of registered brokers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ClusterSize(pub(super) usize);

impl ClusterSize {
    /// The minimum time between two fetches of an observer.
    pub(super) fn observer_fetch_interval(self) -> Duration {
        (FETCH_INTERVAL_STEP * self.excess()).min(FETCH_INTERVAL_MAX)
    }

    /// How much longer a replica waits for an overdue fetch before it probes the voter.
    pub(super) fn probe_delay(self) -> Duration {
        PROBE_DELAY_STEP * self.excess()
    }

    fn excess(self) -> u32 {
        u32::try_from(self.0.saturating_sub(SMALL_CLUSTER_MAX)).unwrap_or(u32::MAX)
    }
}

#[cfg(test)]
#[path = "cluster_size_test.rs"]
mod tests;
