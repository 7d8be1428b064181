//! A broker's throughput, latency and lag in each interval of the last hour.

use super::ring::Ring;
use runtime::LATENCY_BUCKETS;
use serde::{Deserialize, Serialize};
use sync::Locked;

/// The time between two samples, in milliseconds.
pub const INTERVAL_MS: i64 = 10_000;
/// The samples of one hour. A new one replaces the oldest.
pub const SAMPLES_MAX: usize = 360;

/// The number of requests in each bucket of [`LATENCY_BUCKETS`].
pub type Buckets = [u64; LATENCY_BUCKETS.len() + 1];

/// Counters of a broker: their totals, or their increase in an interval.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub records_in: u64,
    pub requests: u64,
    /// The time during which the disk's queue slowed the journal. Earlier releases do not send it.
    #[serde(default)]
    pub disk_congested_ms: u64,
    /// The latencies of Produce requests. Unlike percentiles, buckets can be added across brokers.
    pub produce: Buckets,
}

impl Counts {
    /// The increase from `earlier` to these totals.
    pub fn since(&self, earlier: &Counts) -> Counts {
        Counts {
            bytes_in: self.bytes_in.wrapping_sub(earlier.bytes_in),
            bytes_out: self.bytes_out.wrapping_sub(earlier.bytes_out),
            records_in: self.records_in.wrapping_sub(earlier.records_in),
            requests: self.requests.wrapping_sub(earlier.requests),
            disk_congested_ms: self.disk_congested_ms.wrapping_sub(earlier.disk_congested_ms),
            produce: std::array::from_fn(|at| self.produce[at].wrapping_sub(earlier.produce[at])),
        }
    }
}

/// One interval on one broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// The end of the interval on the wall clock: a multiple of [`INTERVAL_MS`], so that brokers agree on it.
    pub time_ms: i64,
    /// The length of the interval on the monotonic clock.
    pub elapsed_ms: u64,
    pub counts: Counts,
    /// The latest measured lag of the groups that the broker coordinates.
    pub lag: Option<u64>,
}

/// The latest samples.
pub struct Samples(Locked<Ring<Sample>>);

impl Default for Samples {
    fn default() -> Samples {
        Samples(Locked::new(Ring::new(SAMPLES_MAX)))
    }
}

impl Samples {
    pub fn push(&self, sample: Sample) {
        self.0.with(|ring| ring.push(sample, 1));
    }

    /// Oldest first.
    pub fn all(&self) -> Vec<Sample> {
        self.0.with(|ring| ring.iter().copied().collect())
    }
}
