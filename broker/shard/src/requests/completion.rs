//! Completes, expires and fails the requests in a shard's purgatory.
//!
//! As in Kafka, the timeout of a produce request limits the wait for followers only. A request does not time
//! out while it waits for the leader's own fsync, or for the confirmation after a pause: the records are
//! stored by then, and a producer that retries would write them twice.

use super::delayed::{DelayedProduce, DelayedRequest, wake_fetch};
use super::purgatory::Wait;
use super::state::Requests;
use crate::messages::fetch::WatchedOffset::{self, Committed, Deleted, End, Local, Stable};
use crate::replicas::{Offsets, Partition, Replicas};
use crate::store::Store;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::Disk;

/// How long a request waits for the leader's fsync, however short its timeout. A disk that takes longer is
/// stalled.
const FSYNC_WAIT: Duration = Duration::from_secs(30);
/// The shortest extension of a deadline.
const EXTENSION_MIN: Duration = Duration::from_millis(10);

impl Requests {
    /// Completes the delayed requests that a replica's offsets satisfy.
    pub fn committed<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        offsets: Offsets,
        now: Instant,
    ) {
        let Offsets { key, end, high_watermark, last_stable, has_advanced } = offsets;
        if let Some(clients) = self.clients.get_mut(&key) {
            clients.end_watchers.update(end);
            clients.committed_watchers.update(high_watermark);
        }
        let has_local = self.delayed.purgatory.has_waits(Local);
        let reached = [
            (End, Some(end)),
            (Committed, has_advanced.then_some(high_watermark)),
            (Stable, Some(last_stable)),
            (Local, has_local.then(|| self.watched_offset(store, replicas, (key, Local), now))),
            (Deleted, self.delayed.is_deleting().then(|| replicas.low_watermark(key)).flatten()),
        ];
        let mut completed = Vec::new();
        for (watched, to) in reached {
            to.into_iter().for_each(|to| self.delayed.purgatory.advance(key, watched, to, &mut completed));
        }
        completed.into_iter().for_each(|request| request.complete(replicas));
    }

    /// The current value of an offset that requests wait for.
    pub(super) fn watched_offset<D: Disk>(
        &self,
        store: &Store<D>,
        replicas: &Replicas,
        (key, watched): (PartitionKey, WatchedOffset),
        now: Instant,
    ) -> Offset {
        let offset = match watched {
            Local => replicas.get(store, key).map(|it| self.acks_1_end(replicas, &it, now)),
            Committed => replicas.state(key).map(|open| open.high_watermark()),
            Stable => replicas.get(store, key).map(|partition| partition.last_stable_offset()),
            End => store.log(key).map(|log| log.end().0),
            Deleted => replicas.low_watermark(key),
        };
        offset.unwrap_or(Offset::ZERO)
    }

    /// Whether a wait is over.
    pub(super) fn is_met<D: Disk>(
        &self,
        store: &Store<D>,
        replicas: &Replicas,
        wait: &Wait,
        now: Instant,
    ) -> bool {
        self.watched_offset(store, replicas, (wait.partition, wait.watched), now) >= wait.threshold
    }

    /// Offset below which acks=1 requests may be acknowledged.
    fn acks_1_end<D: Disk>(&self, replicas: &Replicas, partition: &Partition<'_, D>, now: Instant) -> Offset {
        let end = if partition.has_other_replicas() && self.pauses.is_unconfirmed(now) {
            partition.local_end().min(partition.high_watermark())
        } else {
            // During a handover, every possible successor must have the records.
            replicas.handover(partition.key, now).map_or(partition.local_end(), |(_, it)| it.replicated_end())
        };
        assert!(end <= partition.stored_end(), "{} acknowledges {end} before it is stored", partition.key);
        end
    }

    /// Completes the acks=1 requests that have waited only for the confirmation after a pause, or for a
    /// handover to end.
    pub fn recheck_local<D: Disk>(&self, store: &mut Store<D>, replicas: &mut Replicas) {
        self.delayed.purgatory.waited_for(Local).for_each(|key| replicas.report_offsets(store, key));
    }

    /// Responds to the requests whose deadline has passed.
    pub fn expire(&mut self, replicas: &Replicas, now: Instant) {
        self.tail.expire(now);
        for (delayed, open) in self.delayed.expire(now) {
            match delayed {
                DelayedRequest::Produce(produce) => self.timed_out(replicas, produce, open, now),
                DelayedRequest::Fetch(wake) => wake_fetch(&wake),
                DelayedRequest::Delete(deleting) => deleting.failed(&open, ErrorCode::RequestTimedOut),
            }
        }
    }

    /// Handles a request whose deadline has passed while the `open` waits are unsatisfied.
    fn timed_out(&mut self, replicas: &Replicas, produce: DelayedProduce, open: Vec<Wait>, now: Instant) {
        let waited = now.since(produce.began);
        let awaits_leader = open.iter().any(|wait| {
            wait.watched == Local
                || replicas.state(wait.partition).map(|it| it.local_end()) < Some(wait.threshold)
        });
        if !awaits_leader || waited >= FSYNC_WAIT {
            return produce.failed(&open, ErrorCode::RequestTimedOut);
        }
        // Doubles the wait, so that a stalled disk causes few checks.
        let deadline = now + waited.max(EXTENSION_MIN).min(FSYNC_WAIT - waited);
        self.delayed.delay(DelayedRequest::Produce(produce), open, deadline);
    }

    /// Fails the delayed requests of a partition, and wakes the fetches of its consumers. A request that
    /// still has parts in other queues keeps the results of those below `committed`.
    pub fn evict(&mut self, replicas: &Replicas, key: PartitionKey, code: ErrorCode, committed: Offset) {
        self.notify_watchers(key);
        self.produce.fail_partition(key, committed, code);
        let fail = |delayed: &mut DelayedRequest| match delayed {
            DelayedRequest::Produce(produce) => produce.fail_partition(key, code),
            DelayedRequest::Fetch(_) => {}
            DelayedRequest::Delete(deleting) => deleting.fail_partition(key, code),
        };
        let completed = self.delayed.purgatory.evict(key, &[Local, Committed, Stable, Deleted], fail);
        completed.into_iter().for_each(|request| request.complete(replicas));
    }

    /// Fails the delayed requests of all partitions, after a failure of the log directory.
    pub fn evict_all(&mut self, replicas: &Replicas) {
        for key in Vec::from_iter(self.clients.keys().copied()) {
            let committed = replicas.state(key).map_or(Offset::ZERO, |open| open.high_watermark());
            self.evict(replicas, key, ErrorCode::KafkaStorageError, committed);
        }
    }
}
