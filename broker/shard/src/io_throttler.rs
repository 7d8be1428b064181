//! Limits the I/O rate of all compactions together, and lets other tasks run during each.
//!
//! Whatever the limit, a compaction pauses for as long as it has worked. It would otherwise occupy a core or
//! the device, and every produce request would wait behind it.

use model::Instant;
use model::time::Duration;
use runtime::{Runtime, YIELD_BYTES, yield_now};
use std::sync::Arc;
use sync::Locked;
use tokio::sync::SetOnce;

/// How far the compactions may run ahead of their rate limit before they sleep.
const AHEAD_MAX: Duration = Duration::from_millis(50);

/// Maximum sleep before the rate limit is read again, since it may have been raised.
const RATE_RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Minimum work before a pause. Timers have a resolution of a millisecond.
const WORK_MIN: Duration = Duration::from_millis(2);

/// Maximum pause after work.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Bytes that a compaction processes between two yields. It hashes every key, so its bytes take longer than
/// those that [`YIELD_BYTES`] counts, and a busy worker thread polls its sockets only after dozens of yields.
const STEP_BYTES: u64 = 8 << 10;

/// `log.cleaner.io.max.bytes.per.second`, which covers the reads and writes of all compactions. Cheap to
/// clone.
#[derive(Clone)]
pub struct IoRateLimit(Arc<SharedLimit>);

struct SharedLimit {
    rate: Box<dyn Fn() -> f64 + Send + Sync>,
    totals: Locked<Totals>,
}

/// The bytes of all compactions since the start.
#[derive(Default)]
struct Totals {
    transferred: f64,
    /// The part of `transferred` that the rate limit has covered by the time `at`.
    covered: f64,
    at: Instant,
}

impl IoRateLimit {
    /// `rate` returns the current limit in bytes per second.
    pub fn new(rate: impl Fn() -> f64 + Send + Sync + 'static) -> IoRateLimit {
        IoRateLimit(Arc::new(SharedLimit { rate: Box::new(rate), totals: Locked::new(Totals::default()) }))
    }

    pub fn bytes_per_second(&self) -> f64 {
        (self.0.rate)()
    }

    /// Adds `bytes`, and returns the new total.
    pub fn charge(&self, bytes: u64) -> f64 {
        self.0.totals.with(|totals| {
            totals.transferred += bytes as f64;
            totals.transferred
        })
    }

    /// How long a compaction sleeps whose charge returned `total`. Later charges of others do not delay it.
    pub fn delay(&self, total: f64, now: Instant) -> Option<Duration> {
        let rate = (self.0.rate)();
        let owed = self.0.totals.with(|totals| {
            let now = now.max(totals.at);
            // A rate of zero would never finish, so it means no limit.
            let earned = if rate > 0.0 { now.since(totals.at).as_secs_f64() * rate } else { f64::INFINITY };
            (totals.covered, totals.at) = ((totals.covered + earned).min(totals.transferred), now);
            total - totals.covered
        });
        (rate > 0.0 && owed > AHEAD_MAX.as_secs_f64() * rate)
            .then(|| Duration::from_secs_f64((owed / rate).min(RATE_RECHECK_INTERVAL.as_secs_f64())))
    }
}

/// I/O throttler for one compaction.
pub struct IoThrottler<R: Runtime> {
    rt: R,
    limit: IoRateLimit,
    /// Bytes transferred since the last yield.
    bytes_since_yield: u64,
    /// Bytes that are not charged to the limit yet.
    uncharged: u64,
    /// The end of the latest sleep.
    working_since: Instant,
    /// Set when the compaction is cancelled.
    pub cancelled: Arc<SetOnce<()>>,
}

impl<R: Runtime> IoThrottler<R> {
    /// Creates a throttler that starts now.
    pub fn new(rt: R, limit: IoRateLimit, cancelled: Arc<SetOnce<()>>) -> IoThrottler<R> {
        // The time without compactions covers none of this one's bytes.
        let working_since = rt.now();
        limit.delay(0.0, working_since);
        IoThrottler { rt, limit, bytes_since_yield: 0, uncharged: 0, working_since, cancelled }
    }

    /// Accounts for `bytes` read or written, and sleeps as long as the rate limit requires.
    pub async fn throttle(&mut self, bytes: u64) {
        self.bytes_since_yield += bytes;
        if self.bytes_since_yield < STEP_BYTES {
            return;
        }
        yield_now().await;
        self.uncharged += std::mem::take(&mut self.bytes_since_yield);
        if self.uncharged < YIELD_BYTES as u64 {
            return;
        }
        let total = self.limit.charge(std::mem::take(&mut self.uncharged));
        let mut pause = pause_after(self.rt.now().since(self.working_since));
        while let Some(delay) = self.limit.delay(total, self.rt.now()).max(pause.take()) {
            tokio::select! { biased;
                _ = self.cancelled.wait() => return,
                () = self.rt.sleep_until(self.rt.now() + delay) => self.working_since = self.rt.now(),
            }
        }
    }
}

/// The pause that is due after `worked` without one.
fn pause_after(worked: Duration) -> Option<Duration> {
    (worked >= WORK_MIN).then(|| worked.min(PAUSE_MAX))
}

#[cfg(test)]
#[path = "io_throttler_test.rs"]
mod tests;
