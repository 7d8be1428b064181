//! The produce requests of which some parts are not yet appended or rejected.

use super::delayed::DelayedProduce;
use crate::messages::Produce;
use crate::messages::produce::SharedReservation;
use crate::store::{PartResult, QueuedPart};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::Acks;
use std::collections::BTreeMap;
use tokio::sync::oneshot;

/// A request and its results so far.
pub(super) struct OpenRequest {
    pub(super) results: DelayedProduce,
    pub(super) acks: Acks,
    pub(super) deadline: Instant,
    pub(super) applied: oneshot::Sender<Duration>,
    /// When the shard began its first part, if the request quota counts that.
    pub(super) charged_from: Option<Instant>,
    memory: Option<SharedReservation>,
    parts_left: usize,
}

/// Size limit: that of the shard's operations.
#[derive(Default)]
pub(super) struct ProduceRequests {
    open: BTreeMap<u64, OpenRequest>,
    next: u64,
}

impl ProduceRequests {
    /// Adds a request, which must have parts, and returns those.
    pub(super) fn add(&mut self, produce: Produce, now: Instant) -> impl Iterator<Item = QueuedPart> + use<> {
        let Produce { parts, acks, has_request_quota, deadline, applied, memory, done } = produce;
        assert!(!parts.is_empty(), "a request without parts");
        let (request, parts_left) = (self.next, parts.len());
        self.next += 1;
        let results = DelayedProduce::new(done, parts_left, now);
        self.open.insert(
            request,
            OpenRequest { results, acks, deadline, applied, charged_from: None, memory, parts_left },
        );
        parts.into_iter().map(move |part| QueuedPart { request, acks, has_request_quota, part })
    }

    /// Starts to count the time of a request, unless an earlier part has.
    pub(super) fn charge_from(&mut self, request: u64, now: Instant) {
        self.open.get_mut(&request).expect("each part gets one result").charged_from.get_or_insert(now);
    }

    /// Records the result of a part, and returns the request after its last one.
    pub(super) fn record(
        &mut self,
        (request, slot): (u64, usize),
        key: PartitionKey,
        result: PartResult,
    ) -> Option<OpenRequest> {
        let open = self.open.get_mut(&request).expect("each part gets one result");
        open.results.add(key, slot, result);
        open.parts_left -= 1;
        if open.parts_left == 0 { self.open.remove(&request) } else { None }
    }

    /// Drops the reply channels of all requests, whose senders then report KAFKA_STORAGE_ERROR. The parts may
    /// still be appended.
    pub(super) fn fail_all(&mut self) {
        let is_awaited = |open: &&mut OpenRequest| !open.applied.is_closed() || open.memory.is_some();
        for open in self.open.values_mut().filter(is_awaited) {
            (open.applied, open.memory) = (oneshot::channel().0, None);
            open.results.drop_reply();
        }
    }

    /// Fails the uncommitted parts of a partition whose leadership has ended. Other records may have their
    /// offsets by the time that their requests wait for the high watermark.
    pub(super) fn fail_partition(&mut self, key: PartitionKey, high_watermark: Offset, code: ErrorCode) {
        for open in self.open.values_mut().filter(|open| open.acks != Acks::None) {
            open.results.keep_committed(key, high_watermark);
            open.results.fail_partition(key, code);
        }
    }
}

#[cfg(test)]
#[path = "open_requests_test.rs"]
mod tests;
