//! A produce request between its append and its response.
//!
//! As in Kafka, the request's timeout limits the wait for followers only. A request does not time out while
//! it waits for the leader's own fsync, or for the confirmation after a pause: the records are stored by
//! then, and a producer that retries would write them twice.

use crate::messages::{AppendRejection, AppendedBatch, Produced};
use crate::purgatory::{Wait, WatchedOffset};
use crate::{DelayedRequest, Shard};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Acks, Runtime};
use tokio::sync::oneshot;

/// How long a request waits for the leader's fsync, however short its timeout. A disk that takes longer is
/// stalled.
const FSYNC_WAIT: Duration = Duration::from_secs(30);
/// The shortest extension of a deadline.
const EXTENSION_MIN: Duration = Duration::from_millis(10);

/// A produce request's results so far, and its response channel.
pub struct DelayedProduce {
    parts: Vec<(PartitionKey, Produced)>,
    /// The parts that were committed when their leadership ended. They wait for nothing.
    committed: Vec<Produced>,
    done: oneshot::Sender<Vec<Produced>>,
    /// When the shard began to append.
    began: Instant,
}

impl<R: Runtime> Shard<R> {
    /// Delays the response until `waits` are satisfied, or until `deadline`.
    pub(crate) fn delay_produce(&mut self, produce: DelayedProduce, waits: Vec<Wait>, deadline: Instant) {
        self.delayed.delay(DelayedRequest::Produce(produce), waits, deadline);
    }

    /// The waits that delay OUT_OF_ORDER_SEQUENCE_NUMBER until the high watermark reaches the log end. That
    /// error can be fatal for librdkafka, and a replaced leader sees a gap where its successor has batches.
    /// If such a leader has uncommitted records, the producer gets a retriable error instead.
    pub(crate) fn sequence_error_waits(&self, produce: &DelayedProduce) -> impl Iterator<Item = Wait> {
        produce.parts.iter().filter_map(|(partition, produced)| {
            produced
                .result
                .as_ref()
                .err()
                .filter(|error| error.code == ErrorCode::OutOfOrderSequenceNumber)?;
            let threshold = self.partitions.get(partition)?.log.end().0;
            Some(Wait { partition: *partition, watched: WatchedOffset::Committed, threshold })
        })
    }

    /// Handles a request whose deadline has passed while the `open` waits are unsatisfied.
    pub(crate) fn produce_expired(&mut self, produce: DelayedProduce, open: Vec<Wait>, now: Instant) {
        let waited = now.since(produce.began);
        let awaits_leader = open.iter().any(|wait| {
            let local_end = self.partitions.get(&wait.partition).map(|partition| partition.local_end());
            wait.watched == WatchedOffset::Local || local_end < Some(wait.threshold)
        });
        if !awaits_leader || waited >= FSYNC_WAIT {
            return produce.failed(&open, ErrorCode::RequestTimedOut);
        }
        // Doubles the wait, so that a stalled disk causes few checks.
        self.delay_produce(produce, open, now + waited.max(EXTENSION_MIN).min(FSYNC_WAIT - waited));
    }
}

impl DelayedProduce {
    /// Lets the sender see that no result follows.
    pub(super) fn drop_reply(&mut self) {
        self.done = oneshot::channel().0;
    }

    /// Creates the state with no results yet.
    pub fn new(done: oneshot::Sender<Vec<Produced>>, parts: usize, began: Instant) -> DelayedProduce {
        DelayedProduce { parts: Vec::with_capacity(parts), committed: Vec::new(), done, began }
    }

    /// Records the result of one part.
    pub fn add(
        &mut self,
        partition: PartitionKey,
        slot: usize,
        result: Result<AppendedBatch, AppendRejection>,
    ) {
        self.parts.push((partition, Produced { slot, result }));
    }

    /// The waits for the response: each appended part must reach the offset that `acks` selects.
    pub fn waits(&self, acks: Acks) -> Vec<Wait> {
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

    /// Makes the results of this partition's parts final if they end at or below `high_watermark`.
    pub(crate) fn keep_committed(&mut self, partition: PartitionKey, high_watermark: Offset) {
        let committed = self.parts.extract_if(.., |(key, produced)| {
            *key == partition && produced.result.as_ref().is_ok_and(|placed| placed.end <= high_watermark)
        });
        self.committed.extend(committed.map(|(_, produced)| produced));
    }

    /// Fails all parts of this partition with `code`.
    pub(crate) fn fail_partition(&mut self, partition: PartitionKey, code: ErrorCode) {
        for (_, produced) in self.parts.iter_mut().filter(|(key, _)| *key == partition) {
            let appended = match &produced.result {
                Ok(placed) => Some(placed.end),
                Err(error) => error.appended,
            };
            produced.result = Err(AppendRejection { appended, ..code.into() });
        }
    }

    /// Sends the response. Every part has completed or failed.
    pub(crate) fn done(self) {
        // The connection may have closed.
        let _ = self
            .done
            .send(self.parts.into_iter().map(|(_, produced)| produced).chain(self.committed).collect());
    }

    /// Fails the parts of the `open` waits with `code`, and sends the response.
    pub fn failed(mut self, open: &[Wait], code: ErrorCode) {
        open.iter().for_each(|wait| self.fail_partition(wait.partition, code));
        self.done();
    }
}
