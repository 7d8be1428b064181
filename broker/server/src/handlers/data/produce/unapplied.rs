//! The produce requests of a connection that are in their shards' queues, and are not appended or rejected
//! yet.
//!
//! A partition's queue keeps their order, so the connection need not wait for each before it reads the next.
//! Those that have arrived together then share a turn of the shard, a write and the send of their responses.

use model::limits::limits;
use model::time::Duration;
use std::collections::VecDeque;
use storage::placements::PlacementVersion;
use tokio::sync::oneshot::{self, error::TryRecvError};

/// A shard's signal that it has applied its parts of a request.
pub(super) type Applied = oneshot::Receiver<Duration>;

#[derive(Default)]
pub(super) struct Unapplied {
    /// Oldest first, each request with its length. Size limit: `Limits::unapplied_produce_bytes`.
    requests: VecDeque<(Vec<Applied>, usize)>,
    bytes: usize,
    /// The placements before the oldest of them was routed.
    routed_by: PlacementVersion,
}

impl Unapplied {
    /// Forgets the requests that are applied, before another is routed by `placements` or later ones.
    pub(super) fn begin(&mut self, placements: PlacementVersion) {
        let is_pending = |applied: &mut Applied| applied.try_recv() == Err(TryRecvError::Empty);
        while let Some((applied, _)) = self.requests.front_mut() {
            applied.retain_mut(is_pending);
            if !applied.is_empty() {
                return;
            }
            self.remove_oldest();
        }
        self.routed_by = placements;
    }

    /// Whether a partition of those requests may now belong to another shard.
    pub(super) fn may_have_moved(&self, placements: &PlacementVersion) -> bool {
        self.routed_by != *placements
    }

    /// Adds a request, and waits until the rest are within their limit.
    pub(super) async fn add(&mut self, applied: Vec<Applied>, bytes: usize) {
        self.requests.push_back((applied, bytes));
        self.bytes += bytes;
        self.wait_until(limits().unapplied_produce_bytes).await;
    }

    /// Waits until all are applied.
    pub(super) async fn wait(&mut self) {
        self.wait_until(0).await;
    }

    async fn wait_until(&mut self, bytes_max: usize) {
        while (self.bytes > bytes_max || bytes_max == 0)
            && let Some((applied, _)) = self.requests.front_mut()
        {
            while let Some(last) = applied.last_mut() {
                // A shard that has stopped does not respond.
                let _ = last.await;
                applied.pop();
            }
            self.remove_oldest();
        }
    }

    fn remove_oldest(&mut self) {
        self.bytes -= self.requests.pop_front().map_or(0, |(_, bytes)| bytes);
    }
}
