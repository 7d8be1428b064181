//! Tracks a group or transaction coordinator and decides when to send FindCoordinator.
//!
//! Any broker can respond, but its metadata may be stale. The client uses the result until that broker denies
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
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorResponse;

/// The time to wait for a FindCoordinator response before trying another broker.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(1_000);

#[derive(Debug, Default)]
pub(crate) struct Coordinator {
    node: Option<i32>,
    suspected: bool,
    /// The time at which the in-flight FindCoordinator request was sent.
    lookup_sent: Option<Instant>,
    not_before: Instant,
    /// The number of consecutive failures.
    failures: u32,
}

impl Coordinator {
    /// The coordinator's node ID, if known.
    pub(crate) fn node(&self) -> Option<i32> {
        self.node
    }

    /// Whether a FindCoordinator request should be sent now.
    pub(crate) fn needs_lookup(&self, now: Instant) -> bool {
        (self.node.is_none() || self.suspected) && self.wake() <= now
    }

    /// The earliest time for the next FindCoordinator request.
    pub(crate) fn wake(&self) -> Instant {
        self.lookup_sent.map_or(Instant(0), |at| at + LOOKUP_TIMEOUT).max(self.not_before)
    }

    /// Records that a FindCoordinator request was sent.
    pub(crate) fn lookup_sent(&mut self, now: Instant) {
        self.lookup_sent = Some(now);
    }

    /// Records the coordinator. Returns true if it replaces a different broker.
    pub(crate) fn found(&mut self, node: i32) -> bool {
        (self.lookup_sent, self.suspected) = (None, false);
        self.node.replace(node).is_some_and(|before| before != node)
    }

    /// Records a failed lookup. `random` selects the backoff jitter.
    pub(crate) fn not_found(&mut self, now: Instant, backoff: Backoff, random: u64) {
        self.lookup_sent = None;
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + backoff.after(self.failures, random);
    }

    /// Records that the broker responded as the coordinator.
    pub(crate) fn confirmed(&mut self) {
        (self.suspected, self.failures) = (false, 0);
    }

    /// Schedules a lookup because the coordinator may have moved.
    pub(crate) fn suspect(&mut self) {
        self.suspected = self.node.is_some();
    }

    /// Clears the coordinator after it denied the role or became unreachable. Returns false if none was
    /// known.
    pub(crate) fn lost(&mut self, now: Instant, backoff: Backoff, random: u64) -> bool {
        if self.node.take().is_none() {
            return false;
        }
        // Back off, because brokers may not know the new coordinator yet.
        self.not_found(now, backoff, random);
        self.suspected = false;
        true
    }
}

/// Returns the coordinator's node ID, host and port.
pub(crate) fn parse_find_coordinator(
    response: FindCoordinatorResponse,
) -> Result<(i32, String, i32), ErrorCode> {
    let coordinator = response.coordinators.into_iter().next().ok_or(ErrorCode::UnknownServerError)?;
    match ErrorCode::from_code(coordinator.error_code) {
        ErrorCode::None => Ok((coordinator.node_id, coordinator.host, coordinator.port)),
        code => Err(code),
    }
}

#[cfg(test)]
#[path = "coordinator_test.rs"]
mod tests;
