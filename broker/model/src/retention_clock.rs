//! The clock for time-based retention, which guards against forward jumps of the wall clock.
//!
//! Data deleted because of a wrong wall clock cannot be restored. A forward jump is therefore accepted only
//! after it has persisted; until then, time advances with the monotonic clock. A backward jump is accepted
//! immediately, because it only retains data for longer.
//!
//! The wall clock can also be wrong at startup, for example after a power loss. It is then compared with the
//! last time that the previous process recorded.

use crate::time::{Duration, Instant, Timestamp};

/// Time for which a forward jump must persist before it is accepted. An operator or NTP can correct the clock
/// in the meantime.
const CONFIRM_AFTER: Duration = Duration::from_secs(3600);
/// Largest forward step, in milliseconds, that counts as a routine clock adjustment.
const TOLERANCE_MS: i64 = 60_000;

/// A wall clock that ignores a forward jump until the jump has persisted, for up to an hour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionClock {
    /// The accepted difference between the wall clock and the monotonic clock, in milliseconds. `None` before
    /// the first read.
    accepted_skew_ms: Option<i64>,
    /// The difference after an unconfirmed forward jump, and the time at which it will be accepted.
    pending_jump: Option<(i64, Instant)>,
}

impl RetentionClock {
    /// Creates the clock at startup, given the `last` time that the previous process recorded. The apparent
    /// downtime is treated as a jump that must persist for its own length, or an hour at most.
    pub fn resume(last: Option<Timestamp>, now: Instant, wall: Timestamp) -> RetentionClock {
        let last = last.unwrap_or(wall);
        let downtime_ms = u64::try_from(wall.0.saturating_sub(last.0)).unwrap_or(0);
        let until = now + CONFIRM_AFTER.min(Duration::from_millis(downtime_ms));
        let pending_jump = Some((ahead(now, wall), until));
        let mut clock = RetentionClock { accepted_skew_ms: Some(ahead(now, last)), pending_jump };
        clock.read(now, wall);
        clock
    }

    /// Returns the time to use for retention. Call it periodically: the confirmation period starts when a
    /// jump is first observed.
    pub fn read(&mut self, now: Instant, wall: Timestamp) -> Timestamp {
        let ahead = ahead(now, wall);
        let accepted_skew_ms = *self.accepted_skew_ms.get_or_insert(ahead);
        if ahead > accepted_skew_ms.saturating_add(TOLERANCE_MS) && !self.is_jump_confirmed(ahead, now) {
            return Timestamp(ms(now).saturating_add(accepted_skew_ms));
        }
        *self = RetentionClock { accepted_skew_ms: Some(ahead), pending_jump: None };
        wall
    }

    /// Whether the wall clock has made a forward jump that is not accepted yet.
    pub fn has_unconfirmed_jump(&self) -> bool {
        self.pending_jump.is_some()
    }

    fn is_jump_confirmed(&mut self, ahead: i64, now: Instant) -> bool {
        let until = match self.pending_jump {
            Some((before, until)) if ahead <= before.saturating_add(TOLERANCE_MS) => until,
            _ => now + CONFIRM_AFTER,
        };
        self.pending_jump = Some((ahead, until));
        now >= until
    }
}

fn ms(now: Instant) -> i64 {
    (now.0 / 1_000_000) as i64
}

/// The wall clock minus the monotonic clock, in milliseconds.
fn ahead(now: Instant, wall: Timestamp) -> i64 {
    wall.0.saturating_sub(ms(now))
}

#[cfg(test)]
#[path = "retention_clock_test.rs"]
mod tests;
