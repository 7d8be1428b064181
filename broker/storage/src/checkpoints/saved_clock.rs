//! Decides which time the broker saves for the retention clock of its next start.
//!
//! [`RetentionClock`] treats a downtime as a jump of the wall clock, which one process must confirm. A broker
//! that always restarts sooner would fall further behind with each restart, and its disk would fill. So the
//! broker saves how long the oldest jump must still persist, and the next process continues that wait.

use log::ClockJump;
use model::time::Duration;
use model::{Instant, RetentionClock, Timestamp};

/// The longest time for which a jump must persist, as in [`RetentionClock`].
const WAIT_MS_MAX: u64 = 3_600_000;
/// The largest step that is a routine adjustment, as in [`RetentionClock`].
const TOLERANCE_MS: u64 = 60_000;

pub(super) struct SavedClock {
    clock: RetentionClock,
    /// What is left of the jump at startup. Only that one may be confirmed in less than an hour.
    downtime_ms: u64,
    /// The part of the clock's unconfirmed jump that has persisted long enough across restarts.
    confirmed_ms: u64,
    /// The length of the next part, and the time at which it is confirmed.
    waiting: Option<(u64, Instant)>,
}

impl SavedClock {
    /// `jump` is the one that the previous process saved. Call `read` at once, which measures the downtime.
    pub(super) fn resume(clock: RetentionClock, jump: Option<ClockJump>, now: Instant) -> SavedClock {
        let waiting = jump.map(|jump| (jump.ms, after(now, jump.wait_ms)));
        SavedClock { clock, downtime_ms: u64::MAX, confirmed_ms: 0, waiting }
    }

    /// The time and the jump to save. The wait for a jump begins with the first call that returns it.
    pub(super) fn read(&mut self, now: Instant, wall: Timestamp) -> (Timestamp, Option<ClockJump>) {
        let accepted = self.clock.read(now, wall);
        // The wall clock may have been corrected, so no part may exceed what is left of the jump.
        let jump_ms = wall.0.abs_diff(accepted.0);
        let confirmed = self.waiting.take_if(|(_, until)| now >= *until).map_or(0, |(ms, _)| ms);
        self.confirmed_ms = self.confirmed_ms.saturating_add(confirmed).min(jump_ms);
        let rest_ms = jump_ms - self.confirmed_ms;
        self.downtime_ms = self.downtime_ms.min(jump_ms);
        let rest_wait_ms = if jump_ms - self.downtime_ms <= TOLERANCE_MS { rest_ms } else { WAIT_MS_MAX };
        let (ms, until) = self.waiting.unwrap_or((rest_ms, after(now, rest_wait_ms)));
        self.waiting = (rest_ms > 0).then_some((ms.min(rest_ms), until));
        let wait_ms = (until.0 - now.0).div_ceil(1_000_000);
        let time = Timestamp(accepted.0.saturating_add_unsigned(self.confirmed_ms));
        (time, self.waiting.map(|(ms, _)| ClockJump { ms, wait_ms }))
    }
}

fn after(now: Instant, wait_ms: u64) -> Instant {
    now + Duration::from_millis(wait_ms.min(WAIT_MS_MAX))
}

#[cfg(test)]
#[path = "saved_clock_prop.rs"]
mod properties;
