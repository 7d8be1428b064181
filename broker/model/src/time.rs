//! Time values. Only the adapters read a clock; all other code takes `now` as an argument.

use std::fmt;
use std::ops::{Add, Sub};
pub use std::time::Duration;

/// A point on the monotonic clock of one process: nanoseconds since an origin that the runtime chose.
/// Never compared across processes and never stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Instant(pub u64);

impl Instant {
    /// Time elapsed since `earlier`; zero when `earlier` is later than `self`.
    pub fn since(self, earlier: Instant) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;

    /// Saturates, so that a huge client timeout means "never" instead of causing a panic.
    fn add(self, by: Duration) -> Instant {
        Instant(self.0.saturating_add(u64::try_from(by.as_nanos()).unwrap_or(u64::MAX)))
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Instant) -> Duration {
        self.since(earlier)
    }
}

/// Milliseconds since the Unix epoch, as Kafka stores them in records. May jump; never used for safety.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Timestamp(pub i64);

impl Timestamp {
    /// Kafka's "no timestamp".
    pub const NONE: Timestamp = Timestamp(-1);
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The pause before another request to the controllers, after `waited` without success. It is `initial` for
/// the two seconds that a failover may take, and then grows to two seconds. At a constant rate, the retries
/// of hundreds of brokers can overload the controllers so that they never elect a leader.
pub fn controller_backoff(initial: Duration, waited: Duration) -> Duration {
    const GROWS_AFTER: Duration = Duration::from_secs(2);
    const MAX: Duration = Duration::from_secs(2);
    initial.max((waited.saturating_sub(GROWS_AFTER) / 4).min(MAX))
}

#[cfg(test)]
#[path = "time_test.rs"]
mod tests;
