//! Spreads background work evenly over time, so that it never reaches the device in a burst.

use model::Instant;
use model::time::Duration;

/// The interval between two portions of work.
pub(crate) const TICK: Duration = Duration::from_millis(25);

/// Decides how many logs of a queue to serve now.
#[derive(Debug)]
pub(crate) struct Pace {
    /// The logs per tick that a short queue gets.
    least: usize,
    /// The time in which a long queue is served.
    period: Duration,
    /// The logs per tick. It does not fall before the queue is empty, or its end would take ever longer.
    portion: usize,
    next: Instant,
}

impl Pace {
    pub(crate) fn new(least: usize, period: Duration, now: Instant) -> Pace {
        Pace { least, period, portion: least, next: now }
    }

    /// The earliest time of the next portion.
    pub(crate) fn next(&self) -> Instant {
        self.next
    }

    /// The number of logs to serve now, of `queued` that are due.
    pub(crate) fn take(&mut self, queued: usize, now: Instant) -> usize {
        if queued == 0 || now < self.next {
            return 0;
        }
        let needed = (queued as u128 * TICK.as_nanos()).div_ceil(self.period.as_nanos()) as usize;
        let portion = self.portion.max(needed).min(queued);
        self.portion = if portion == queued { self.least } else { portion };
        self.next = now + TICK;
        portion
    }
}

#[cfg(test)]
#[path = "pace_test.rs"]
mod tests;
