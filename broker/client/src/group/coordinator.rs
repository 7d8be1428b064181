//! Tracks the group's coordinator and decides when to send FindCoordinator.
//!
//! Any broker can respond, but its metadata may be stale. The member uses the result until that broker denies
//! being the coordinator, or is unresponsive for long enough to trigger another lookup.
//!
//! ```text
//!            found                suspect()
//! unknown ───────────▶ known ──────────────▶ suspected ── found: the same ──▶ known
//!    ▲                   │                       │
//!    └───── lost() ──────┴───────────────────────┴───── found: another ────▶ known
//! ```

use crate::backoff::Backoff;
use model::time::{Duration, Instant};

/// The time to wait for a FindCoordinator response before trying another broker.
const PATIENCE: Duration = Duration::from_millis(1_000);

#[derive(Debug, Default)]
pub(super) struct Coordinator {
    node: Option<i32>,
    doubted: bool,
    /// The time at which the in-flight FindCoordinator request was sent.
    asked: Option<Instant>,
    not_before: Instant,
    /// The number of consecutive failures.
    failures: u32,
}

impl Coordinator {
    /// The coordinator's node ID, if known.
    pub(super) fn node(&self) -> Option<i32> {
        self.node
    }

    /// Whether a FindCoordinator request should be sent now.
    pub(super) fn is_wanted(&self, now: Instant) -> bool {
        (self.node.is_none() || self.doubted) && self.wake() <= now
    }

    /// The earliest time for the next FindCoordinator request.
    pub(super) fn wake(&self) -> Instant {
        self.asked.map_or(Instant(0), |at| at + PATIENCE).max(self.not_before)
    }

    /// Records that a FindCoordinator request was sent.
    pub(super) fn asked(&mut self, now: Instant) {
        self.asked = Some(now);
    }

    /// Records the coordinator. Returns true if it replaces a different broker.
    pub(super) fn found(&mut self, node: i32) -> bool {
        (self.asked, self.doubted) = (None, false);
        self.node.replace(node).is_some_and(|before| before != node)
    }

    /// Records a failed lookup. `random` selects the backoff jitter.
    pub(super) fn not_found(&mut self, now: Instant, backoff: Backoff, draw: u64) {
        self.asked = None;
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + backoff.after(self.failures, draw);
    }

    /// Records that the broker responded as the coordinator.
    pub(super) fn confirmed(&mut self) {
        (self.doubted, self.failures) = (false, 0);
    }

    /// Schedules a lookup because the coordinator may have moved.
    pub(super) fn doubt(&mut self) {
        self.doubted = self.node.is_some();
    }

    /// Clears the coordinator after it denied the role or became unreachable. Returns false if none was
    /// known.
    pub(super) fn lost(&mut self, now: Instant, backoff: Backoff, draw: u64) -> bool {
        if self.node.take().is_none() {
            return false;
        }
        // Back off, because brokers may not know the new coordinator yet.
        self.not_found(now, backoff, draw);
        self.doubted = false;
        true
    }
}

#[cfg(test)]
#[path = "coordinator_test.rs"]
mod tests;
