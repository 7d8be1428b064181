//! A simulated machine's clocks, which convert true simulated time to the time that a process reads.
//!
//! The monotonic clock runs fast or slow by its drift and never goes back. The wall clock has the same drift,
//! plus a skew, and can be made to jump. Both are piecewise linear and use integer arithmetic only.

use model::time::Instant;

const PPM: i128 = 1_000_000;
/// The largest step that brokers take for a routine adjustment of the clock (`model::RetentionClock`).
const SMALL_STEP_MS: i64 = 60_000;

/// A machine's clocks. Values named `true_nanos` are nanoseconds on the simulation's global clock.
#[derive(Clone, Debug)]
pub struct Clock {
    /// Start of the current linear segment, in true time.
    anchor_true: u64,
    /// Start of the current linear segment, in local time.
    anchor_local: u64,
    /// Rate relative to the true clock, in parts per million; positive is faster.
    drift_ppm: i32,
    /// Wall time, in nanoseconds since the epoch, when this clock shows zero.
    wall_at_zero: i128,
    /// The latest plausible wall time, in milliseconds, from which a step has set the clock back.
    stepped_back_from_ms: i64,
    /// The sum of the steps made by [`Clock::jump_wall_at`].
    stepped_ms: i64,
}

impl Clock {
    /// Creates a clock that reads `local` (monotonic) and `wall_ms` (wall) at true time zero.
    pub fn new(local: Instant, wall_ms: i64) -> Clock {
        let wall_at_zero = i128::from(wall_ms) * 1_000_000 - i128::from(local.0);
        Clock {
            anchor_true: 0,
            anchor_local: local.0,
            drift_ppm: 0,
            wall_at_zero,
            stepped_back_from_ms: i64::MIN,
            stepped_ms: 0,
        }
    }

    /// The monotonic clock at a true time.
    pub fn now(&self, true_nanos: u64) -> Instant {
        let elapsed = i128::from(true_nanos.saturating_sub(self.anchor_true));
        let rate = PPM + i128::from(self.drift_ppm);
        // This is a hot path and few clocks drift, so skip the division when possible.
        let elapsed = if rate == PPM { elapsed } else { elapsed * rate / PPM };
        let local = i128::from(self.anchor_local) + elapsed;
        Instant(u64::try_from(local).expect("the clock overflowed u64 nanoseconds (584 years)"))
    }

    /// The wall clock at a true time, in milliseconds since the epoch.
    pub fn wall_ms(&self, true_nanos: u64) -> i64 {
        let wall = self.wall_at_zero + i128::from(self.now(true_nanos).0);
        // Times before the year 2262 fit in 64 bits, which avoids a 128-bit division.
        match i64::try_from(wall) {
            Ok(wall) => wall.div_euclid(1_000_000),
            Err(_) => i64::try_from(wall.div_euclid(1_000_000)).unwrap_or(i64::MAX),
        }
    }

    /// The first true time at which the monotonic clock shows `local` or later, assuming the drift does not
    /// change. Returns `u64::MAX` on overflow.
    pub fn true_nanos(&self, local: Instant) -> u64 {
        let Some(ahead) = local.0.checked_sub(self.anchor_local) else { return self.anchor_true };
        let (ahead, rate) = (i128::from(ahead), PPM + i128::from(self.drift_ppm));
        let elapsed = if rate == PPM { ahead } else { (ahead * PPM + rate - 1) / rate };
        u64::try_from(i128::from(self.anchor_true) + elapsed).unwrap_or(u64::MAX)
    }

    /// Sets the drift from `true_nanos` on, in parts per million (negative is slower). Must be at least
    /// -900,000, because a stopped clock would hang its process.
    pub fn set_drift(&mut self, true_nanos: u64, drift_ppm: i32) {
        assert!(drift_ppm >= -900_000, "drift must be at least -900000 ppm: {drift_ppm}");
        self.anchor_local = self.now(true_nanos).0;
        self.anchor_true = true_nanos;
        self.drift_ppm = drift_ppm;
    }

    /// Moves the wall clock forward or back by `by_ms` milliseconds. The monotonic clock is unaffected.
    pub fn jump_wall(&mut self, by_ms: i64) {
        self.wall_at_zero += i128::from(by_ms) * 1_000_000;
    }

    /// As [`Clock::jump_wall`] at a true time, which [`Clock::latest_wall_ms`] needs.
    pub(crate) fn jump_wall_at(&mut self, true_nanos: u64, by_ms: i64) {
        if (-SMALL_STEP_MS..0).contains(&by_ms) || (by_ms < 0 && self.stepped_ms <= SMALL_STEP_MS) {
            self.stepped_back_from_ms = self.latest_wall_ms(true_nanos);
        }
        self.stepped_ms += by_ms;
        self.jump_wall(by_ms);
    }

    /// The latest wall time that a broker may have trusted. A step back lowers it only if it undoes a large
    /// step ahead.
    pub(crate) fn latest_wall_ms(&self, true_nanos: u64) -> i64 {
        self.wall_ms(true_nanos).max(self.stepped_back_from_ms)
    }

    /// The current drift, in parts per million.
    pub fn drift_ppm(&self) -> i32 {
        self.drift_ppm
    }
}

#[cfg(test)]
#[path = "clock_test.rs"]
mod tests;
