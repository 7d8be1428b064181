//! Decides whether a round of the journal waits for more appends. It performs no I/O.
//!
//! On a fast disk, a steady stream of small appends gets an fsync and a block for nearly each. That costs
//! more CPU and more of the device than the appends do. So the rounds then begin at a fixed interval.
//!
//! Clients that send only after a response gain nothing from that, and lose throughput. They show by their
//! silence: once they are all waiting, no append arrives. The journal then stops waiting, for ever longer.

use model::Instant;
use model::time::Duration;

/// The rounds from which each decision is made.
const SAMPLE_ROUNDS: u32 = 32;
/// A round with this many bytes is worth its fsync.
const ROUND_BYTES_MIN: usize = 32 << 10;
/// The shortest and the longest time without waiting, after it was useless.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(10));

/// The state of the decision.
pub(super) struct Linger {
    /// `tidemark.journal.linger.ms`.
    interval: Duration,
    is_on: bool,
    /// When the last round's write began.
    last_write: Instant,
    sample_began: Instant,
    rounds: u32,
    /// The rounds of the sample that waited in vain.
    useless: u32,
    backoff: Duration,
    off_until: Instant,
}

/// The times of one round's wait.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub(super) began: Instant,
    pub(super) last_arrival: Instant,
}

impl Linger {
    pub(super) fn new(interval: Duration, now: Instant) -> Linger {
        let (last_write, sample_began, off_until) = (now, now, now);
        let backoff = BACKOFF.0;
        Linger { interval, is_on: false, last_write, sample_began, rounds: 0, useless: 0, backoff, off_until }
    }

    /// Until when a round of this size waits, if it does.
    pub(super) fn deadline(&self, bytes: usize, now: Instant) -> Option<Instant> {
        Some(self.last_write + self.interval).filter(|at| self.is_on && bytes < ROUND_BYTES_MIN && now < *at)
    }

    /// Records that the write of a round begins, and its wait if it had one.
    pub(super) fn round_began(&mut self, wait: Option<Wait>, now: Instant) {
        let is_useless = |wait: Wait| wait.last_arrival.since(wait.began) <= now.since(wait.began) / 2;
        self.useless += u32::from(wait.is_some_and(is_useless));
        (self.rounds, self.last_write) = (self.rounds + 1, now);
        // A few rounds show waiting clients, so they lose little.
        if self.useless > SAMPLE_ROUNDS / 4 && self.useless * 4 > self.rounds * 3 {
            (self.is_on, self.off_until) = (false, now + self.backoff);
            self.backoff = (2 * self.backoff).min(BACKOFF.1);
        } else if self.rounds < SAMPLE_ROUNDS {
            return;
        } else if self.is_on {
            self.backoff = (self.backoff / 2).max(BACKOFF.0);
        } else {
            let is_frequent = now.since(self.sample_began) < self.interval * SAMPLE_ROUNDS / 2;
            self.is_on = is_frequent && now >= self.off_until;
        }
        (self.rounds, self.useless, self.sample_began) = (0, 0, now);
    }
}

#[cfg(test)]
#[path = "journal_linger_test.rs"]
mod tests;
