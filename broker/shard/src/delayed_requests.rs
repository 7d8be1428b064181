//! The requests in a shard's purgatory, and the limit on their number.

use super::cleanup::delete_records::DelayedDeleteRecords;
use super::fetch::messages::Wake;
use super::produce::delayed_produce::DelayedProduce;
use super::purgatory::{Purgatory, Until, Wait};
use model::Instant;
use protocol::ErrorCode;
use tokio::sync::mpsc;

/// Capacity of a shard's purgatory.
const DELAYED_MAX: usize = 100_000;
/// Minimum purgatory size at which abandoned fetches are purged.
const SWEEP_MIN: usize = 1024;

pub(super) enum DelayedRequest {
    Produce(DelayedProduce),
    Fetch(mpsc::Sender<Wake>),
    Delete(DelayedDeleteRecords),
}

pub(super) struct DelayedRequests {
    pub(super) purgatory: Purgatory<DelayedRequest>,
    /// Purgatory size at which abandoned fetches are next purged.
    sweep_at: usize,
    /// The latest deadline of a DeleteRecords request, until it has passed.
    deleting_until: Option<Instant>,
}

impl DelayedRequests {
    pub(super) fn new() -> DelayedRequests {
        DelayedRequests { purgatory: Purgatory::new(DELAYED_MAX), sweep_at: SWEEP_MIN, deleting_until: None }
    }

    /// Delays a fetch until any wait is satisfied, and another request until all are. If the purgatory is
    /// full, the request completes at once, as if it had timed out.
    pub(super) fn delay(&mut self, request: DelayedRequest, waits: Vec<Wait>, deadline: Instant) {
        self.purge_abandoned();
        if self.purgatory.delayed() >= DELAYED_MAX {
            return match request {
                DelayedRequest::Produce(produce) => produce.failed(&waits, ErrorCode::RequestTimedOut),
                DelayedRequest::Fetch(wake) => drop(wake.try_send(Wake::Respond)),
                DelayedRequest::Delete(delete) => delete.failed(&waits, ErrorCode::RequestTimedOut),
            };
        }
        if matches!(request, DelayedRequest::Delete(_)) {
            self.deleting_until = self.deleting_until.max(Some(deadline));
        }
        let until = if matches!(request, DelayedRequest::Fetch(_)) { Until::Any } else { Until::All };
        let delayed = self.purgatory.delay(request, until, waits, deadline);
        assert!(delayed.is_ok(), "the purgatory has room");
    }

    /// Removes the requests whose deadline has passed, each with its unsatisfied waits.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<(DelayedRequest, Vec<Wait>)> {
        self.deleting_until = self.deleting_until.filter(|until| *until > now);
        self.purgatory.expire(now)
    }

    /// Whether a DeleteRecords request may be waiting.
    pub(super) fn is_deleting(&self) -> bool {
        self.deleting_until.is_some()
    }

    fn purge_abandoned(&mut self) {
        if self.purgatory.delayed() >= self.sweep_at {
            self.purgatory
                .retain(|delayed| !matches!(delayed, DelayedRequest::Fetch(wake) if wake.is_closed()));
            // Purge again after the size has doubled, which amortizes the cost.
            self.sweep_at = (2 * self.purgatory.delayed()).clamp(SWEEP_MIN, DELAYED_MAX);
        }
    }
}

#[cfg(test)]
#[path = "delayed_requests_test.rs"]
mod tests;
