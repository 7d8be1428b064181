//! Measures acknowledgement gaps: periods in which a producer has records in flight and none is acknowledged.
//!
//! The longest gap is the cost of a failover. Time without records in flight is not counted, so an idle
//! producer has no gaps.

use model::time::{Duration, Instant};

/// The acknowledgement gaps of one producer.
#[derive(Debug, Default)]
pub struct Gaps {
    /// Number of records in flight.
    in_flight: u64,
    /// Start of the current gap. Valid only while records are in flight.
    since: Instant,
    /// When the first record was sent.
    first_sent_at: Option<Instant>,
    longest: Option<Gap>,
}

/// A period without an acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Length of the gap.
    pub length: Duration,
    /// Start of the gap, relative to when the first record was sent.
    pub at: Duration,
}

impl Gaps {
    /// Counts a record that was passed to the producer.
    pub fn on_send(&mut self, now: Instant) {
        self.first_sent_at.get_or_insert(now);
        if self.in_flight == 0 {
            self.since = now;
        }
        self.in_flight += 1;
    }

    /// Counts a record's result. If it was `acknowledged`, returns the gap that this ends.
    pub fn on_result(&mut self, acknowledged: bool, now: Instant) -> Option<Gap> {
        self.in_flight = self.in_flight.checked_sub(1).expect("a record is in flight");
        if !acknowledged {
            return None;
        }
        let first_sent_at = self.first_sent_at.expect("a record was sent");
        let gap = Gap { length: now - self.since, at: self.since - first_sent_at };
        self.since = now;
        if self.longest.is_none_or(|longest| gap.length > longest.length) {
            self.longest = Some(gap);
        }
        Some(gap)
    }

    /// The longest gap that has ended.
    pub fn longest(&self) -> Option<Gap> {
        self.longest
    }
}

#[cfg(test)]
#[path = "ack_gaps_test.rs"]
mod tests;
