//! Decides whether a round of the journal waits for more appends.
//!
//! On a slow disk, rounds overlap, so that an append need not wait for the write before its own. A write for
//! each append would exceed a volume's limit on operations, so two small rounds are half a write apart.
//!
//! On a fast disk, a steady stream of small appends gets an fsync and a block for nearly each. That costs
//! more CPU and more of the device than the appends do. So once rounds have had to wait for either, they
//! begin at a fixed interval, until none has had to for a second.
//!
//! Clients that send only after a response gain nothing from that, and lose throughput. Once they are all
//! waiting, no append arrives. The journal then stops waiting, for ever longer. A producer at its limit of
//! requests in flight is silent too, but it sends larger batches. So the journal goes on waiting while about
//! as many bytes arrive as before it began to wait.

use model::Instant;
use model::time::Duration;

/// The rounds from which each decision is made.
const SAMPLE_ROUNDS: u32 = 32;
/// A round with this many bytes is worth its fsync.
const ROUND_BYTES_MIN: usize = 32 << 10;
/// The least time between two small rounds that overlap. On a faster disk they would only cost CPU.
const OVERLAP_INTERVAL_MIN: Duration = Duration::from_micros(250);
/// The shortest and the longest time without waiting, after it was useless.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(10));
/// The time for which the rate without waiting is assumed to hold.
const RATE_LIFETIME: Duration = Duration::from_secs(10);
/// The time for which a shortage of CPU or of device operations is assumed to last.
const SHORTAGE_LIFETIME: Duration = Duration::from_secs(1);

/// The state of the decision.
pub struct Linger {
    /// `tidemark.journal.linger.ms`.
    interval: Duration,
    is_on: bool,
    /// When the last round's write began.
    last_write: Instant,
    sample: Sample,
    /// The last sample without waiting, and its end.
    without_waiting: (Sample, Instant),
    backoff: Duration,
    off_until: Instant,
    short_until: Instant,
    /// The rounds of the sample that have waited for the CPU or the device.
    delayed: u32,
}

/// Consecutive rounds.
#[derive(Clone, Copy)]
struct Sample {
    began: Instant,
    rounds: u32,
    /// The rounds that had no arrival in the second half of their wait.
    silent: u32,
    bytes: u64,
}

impl Sample {
    fn new(began: Instant) -> Sample {
        Sample { began, rounds: 0, silent: 0, bytes: 0 }
    }

    /// Bytes per second, if the sample ends at `end`.
    fn rate(&self, end: Instant) -> u128 {
        u128::from(self.bytes) * 1_000_000_000 / end.since(self.began).as_nanos().max(1)
    }
}

/// The times of one round's wait.
#[derive(Clone, Copy)]
pub struct Wait {
    /// When the round had its first append.
    pub began: Instant,
    /// When it got its last one.
    pub last_arrival: Instant,
}

impl Linger {
    /// `interval` is `tidemark.journal.linger.ms`.
    pub fn new(interval: Duration, now: Instant) -> Linger {
        let (sample, backoff) = (Sample::new(now), BACKOFF.0);
        let without_waiting = (sample, now);
        Linger {
            interval,
            is_on: false,
            last_write: now,
            sample,
            without_waiting,
            backoff,
            off_until: now,
            short_until: now,
            delayed: 0,
        }
    }

    /// Records that a round has waited for the CPU or in the device's queue.
    pub fn round_was_delayed(&mut self) {
        self.delayed += 1;
    }

    /// Until when a round of this size waits, if it does.
    pub fn deadline(&self, bytes: usize, now: Instant) -> Option<Instant> {
        Some(self.last_write + self.interval).filter(|at| self.is_on && bytes < ROUND_BYTES_MIN && now < *at)
    }

    /// The same while an earlier round is being written, on a device whose writes take `latency`.
    pub fn overlap_deadline(&self, bytes: usize, latency: Duration, now: Instant) -> Option<Instant> {
        let at = self.last_write + (latency / 2).max(OVERLAP_INTERVAL_MIN);
        (bytes < ROUND_BYTES_MIN && now < at).then_some(at)
    }

    /// Records that the write of a round begins, and its wait if it had one.
    pub fn round_began(&mut self, bytes: usize, wait: Option<Wait>, now: Instant) {
        let is_silent = |wait: Wait| wait.last_arrival.since(wait.began) <= now.since(wait.began) / 2;
        self.sample.silent += u32::from(wait.is_some_and(is_silent));
        self.sample.rounds += 1;
        self.sample.bytes += bytes as u64;
        self.last_write = now;
        if self.delayed > SAMPLE_ROUNDS / 4 {
            self.short_until = now + SHORTAGE_LIFETIME;
        }
        if self.slows_clients(now) {
            (self.is_on, self.off_until) = (false, now + self.backoff);
            self.backoff = (2 * self.backoff).min(BACKOFF.1);
        } else if self.sample.rounds < SAMPLE_ROUNDS {
            return;
        } else if self.is_on {
            self.backoff = (self.backoff / 2).max(BACKOFF.0);
            self.is_on = now < self.short_until;
        } else {
            let is_frequent = now.since(self.sample.began) < self.interval * SAMPLE_ROUNDS / 2;
            self.is_on = is_frequent && now >= self.off_until && now < self.short_until;
            self.without_waiting = (self.sample, now);
        }
        (self.sample, self.delayed) = (Sample::new(now), 0);
    }

    /// Whether the waiting lowers the throughput. A few rounds show that, so the clients lose little.
    fn slows_clients(&self, now: Instant) -> bool {
        let (Sample { silent, rounds, .. }, (before, ended)) = (self.sample, self.without_waiting);
        // After slower rounds, waiting clients would lose too little to tell them from other producers.
        let was_fast = ended.since(before.began) < self.interval * SAMPLE_ROUNDS / 4;
        let is_comparable = was_fast && now < ended + RATE_LIFETIME;
        let keeps_rate = is_comparable && self.sample.rate(now) * 4 >= before.rate(ended) * 3;
        silent > SAMPLE_ROUNDS / 4 && silent * 4 > rounds * 3 && !keeps_rate
    }
}

#[cfg(test)]
#[path = "linger_test.rs"]
mod tests;
