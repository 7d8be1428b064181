//! The requests in a shard's purgatory, and the limit on their number.

use super::purgatory::{Purgatory, Until, Wait};
use crate::messages::cleanup::Deleted;
use crate::messages::fetch::{Wake, WatchedOffset};
use crate::messages::{AppendRejection, AppendedBatch, Produced};
use crate::replicas::Replicas;
use model::limits::limits;
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::Acks;
use tokio::sync::{mpsc, oneshot};

/// Capacity of a shard's purgatory.
const DELAYED_MAX: usize = 100_000;

pub(super) enum DelayedRequest {
    Produce(DelayedProduce),
    Fetch(mpsc::Sender<Wake>),
    Delete(DelayedDeleteRecords),
}

impl DelayedRequest {
    /// Sends the response of a request that waits for nothing any more.
    pub(super) fn complete(self, replicas: &Replicas) {
        match self {
            DelayedRequest::Produce(produce) => produce.done(),
            DelayedRequest::Fetch(wake) => wake_fetch(&wake),
            DelayedRequest::Delete(mut deleting) => {
                for (key, Deleted { result, .. }) in &mut deleting.parts {
                    *result = result.map(|to| replicas.low_watermark(*key).unwrap_or(to));
                }
                deleting.respond();
            }
        }
    }
}

/// Wakes a delayed fetch so that it reads again.
pub(super) fn wake_fetch(wake: &mpsc::Sender<Wake>) {
    // A full channel already has a wake-up, and a closed one needs none.
    let _ = wake.try_send(Wake::Retry);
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
        DelayedRequests {
            purgatory: Purgatory::new(DELAYED_MAX),
            sweep_at: limits().purgatory_sweep_requests,
            deleting_until: None,
        }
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
            self.sweep_at =
                (2 * self.purgatory.delayed()).clamp(limits().purgatory_sweep_requests, DELAYED_MAX);
        }
    }
}

/// A produce request's results so far, and its response channel.
pub(super) struct DelayedProduce {
    parts: Vec<(PartitionKey, Produced)>,
    /// The parts that were committed when their leadership ended. They wait for nothing.
    committed: Vec<Produced>,
    done: oneshot::Sender<Vec<Produced>>,
    /// When the shard began to append.
    pub(super) began: Instant,
}

impl DelayedProduce {
    /// Lets the sender see that no result follows.
    pub(super) fn drop_reply(&mut self) {
        self.done = oneshot::channel().0;
    }

    /// Creates the state with no results yet.
    pub(super) fn new(done: oneshot::Sender<Vec<Produced>>, parts: usize, began: Instant) -> DelayedProduce {
        DelayedProduce { parts: Vec::with_capacity(parts), committed: Vec::new(), done, began }
    }

    /// Records the result of one part.
    pub(super) fn add(
        &mut self,
        partition: PartitionKey,
        slot: usize,
        result: Result<AppendedBatch, AppendRejection>,
    ) {
        self.parts.push((partition, Produced { slot, result }));
    }

    /// The waits for the response: each appended part must reach the offset that `acks` selects.
    pub(super) fn waits(&self, acks: Acks) -> Vec<Wait> {
        let watched = match acks {
            Acks::None => return Vec::new(),
            Acks::Leader => WatchedOffset::Local,
            Acks::All => WatchedOffset::Committed,
        };
        let placed = |(partition, produced): &(PartitionKey, Produced)| {
            let placed = produced.result.as_ref().ok()?;
            Some(Wait { partition: *partition, watched, threshold: placed.end })
        };
        self.parts.iter().filter_map(placed).collect()
    }

    /// The partitions whose part has failed with OUT_OF_ORDER_SEQUENCE_NUMBER.
    pub(super) fn out_of_order(&self) -> impl Iterator<Item = PartitionKey> {
        let is_out_of_order = |error: &AppendRejection| error.code == ErrorCode::OutOfOrderSequenceNumber;
        self.parts
            .iter()
            .filter(move |(_, it)| it.result.as_ref().is_err_and(is_out_of_order))
            .map(|(key, _)| *key)
    }

    /// Makes the results of this partition's parts final if they end at or below `high_watermark`.
    pub(super) fn keep_committed(&mut self, partition: PartitionKey, high_watermark: Offset) {
        let committed = self.parts.extract_if(.., |(key, produced)| {
            *key == partition && produced.result.as_ref().is_ok_and(|placed| placed.end <= high_watermark)
        });
        self.committed.extend(committed.map(|(_, produced)| produced));
    }

    /// Fails all parts of this partition with `code`.
    pub(super) fn fail_partition(&mut self, partition: PartitionKey, code: ErrorCode) {
        for (_, produced) in self.parts.iter_mut().filter(|(key, _)| *key == partition) {
            let appended = match &produced.result {
                Ok(placed) => Some(placed.end),
                Err(error) => error.appended,
            };
            produced.result = Err(AppendRejection { appended, ..code.into() });
        }
    }

    /// Sends the response. Every part has completed or failed.
    pub(super) fn done(self) {
        // The connection may have closed.
        let _ = self
            .done
            .send(self.parts.into_iter().map(|(_, produced)| produced).chain(self.committed).collect());
    }

    /// Fails the parts of the `open` waits with `code`, and sends the response.
    pub(super) fn failed(mut self, open: &[Wait], code: ErrorCode) {
        open.iter().for_each(|wait| self.fail_partition(wait.partition, code));
        self.done();
    }
}

/// A DeleteRecords request that waits for the replicas.
pub(super) struct DelayedDeleteRecords {
    pub(super) parts: Vec<(PartitionKey, Deleted)>,
    pub(super) done: oneshot::Sender<Vec<Deleted>>,
}

impl DelayedDeleteRecords {
    /// Fails all parts of this partition with `code`.
    pub(super) fn fail_partition(&mut self, partition: PartitionKey, code: ErrorCode) {
        self.parts
            .iter_mut()
            .filter(|(key, _)| *key == partition)
            .for_each(|(_, part)| part.result = Err(code));
    }

    /// Fails the parts of the `open` waits with `code`, and sends the response.
    pub(super) fn failed(mut self, open: &[Wait], code: ErrorCode) {
        open.iter().for_each(|wait| self.fail_partition(wait.partition, code));
        self.respond();
    }

    fn respond(self) {
        // The connection may have closed.
        let _ = self.done.send(self.parts.into_iter().map(|(_, deleted)| deleted).collect());
    }
}

#[cfg(test)]
#[path = "delayed_test.rs"]
mod tests;
