//! Completes, expires and fails the delayed operations in a shard's purgatory.

use crate::fetch::delayed_fetch::wake_fetch;
use crate::purgatory::WatchedOffset;
use crate::{DelayedRequest, Shard};
use ::replica::{Advance, Step};
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Event, Runtime};

impl<R: Runtime> Shard<R> {
    /// Handles a change to the offsets of `key`: applies `step` and completes the delayed requests that are
    /// satisfied.
    pub(crate) fn offsets_changed(&mut self, key: PartitionKey, step: Step) {
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        if let Some(event) = partition.isr_event() {
            self.rt.report(event);
        }
        partition.update_watchers();
        if partition.needs_tick() {
            self.isr_checks.watch(key);
        }
        if let Some(proposal) = step.propose {
            self.others.proposals.propose(key, proposal);
        }
        let mut completed = Vec::new();
        self.delayed.purgatory.advance(key, WatchedOffset::End, partition.log.end().0, &mut completed);
        if let Some(Advance { to, .. }) = step.advance {
            self.rt.report(Event::HighWatermark { partition: key, to });
            self.delayed.purgatory.advance(key, WatchedOffset::Committed, to, &mut completed);
            partition.forget_stable_transactions();
        }
        self.delayed.purgatory.advance(
            key,
            WatchedOffset::Stable,
            partition.last_stable_offset(),
            &mut completed,
        );
        if self.delayed.purgatory.has_waits(WatchedOffset::Local) {
            let end = self.watched_offset(key, WatchedOffset::Local);
            self.delayed.purgatory.advance(key, WatchedOffset::Local, end, &mut completed);
        }
        if self.delayed.is_deleting()
            && let Some(start) = self.low_watermark(key)
        {
            self.delayed.purgatory.advance(key, WatchedOffset::Deleted, start, &mut completed);
        }
        for delayed in completed {
            match delayed {
                DelayedRequest::Produce(delayed_produce) => delayed_produce.done(),
                DelayedRequest::Fetch(wake) => wake_fetch(&wake),
                DelayedRequest::Delete(deleting) => self.deleted(deleting),
            }
        }
    }

    pub(crate) fn watched_offset(&self, key: PartitionKey, watched: WatchedOffset) -> Offset {
        let Some(partition) = self.partitions.get(&key) else { return Offset::ZERO };
        match watched {
            WatchedOffset::Local => self.acknowledged_end(partition),
            WatchedOffset::Committed => partition.high_watermark(),
            WatchedOffset::Stable => partition.last_stable_offset(),
            WatchedOffset::End => partition.log.end().0,
            WatchedOffset::Deleted => self.low_watermark(key).unwrap_or(Offset::ZERO),
        }
    }

    pub fn expire(&mut self, now: Instant) {
        self.tail.expire(now);
        for (delayed, open) in self.delayed.expire(now) {
            match delayed {
                DelayedRequest::Produce(delayed_produce) => self.produce_expired(delayed_produce, open, now),
                DelayedRequest::Fetch(wake) => wake_fetch(&wake),
                DelayedRequest::Delete(deleting) => deleting.failed(&open, ErrorCode::RequestTimedOut),
            }
        }
    }

    /// Fails the delayed requests of `key`, and wakes the fetches of its consumers.
    pub fn evict(&mut self, key: PartitionKey, code: ErrorCode) {
        if let Some(partition) = self.partitions.get_mut(&key) {
            partition.notify_watchers();
        }
        self.produce_requests.fail_partition(key, self.watched_offset(key, Committed), code);
        use WatchedOffset::{Committed, Deleted, Local, Stable};
        let completed =
            self.delayed.purgatory.evict(
                key,
                &[Local, Committed, Stable, Deleted],
                |delayed| match delayed {
                    DelayedRequest::Produce(delayed_produce) => delayed_produce.fail_partition(key, code),
                    DelayedRequest::Fetch(_) => {}
                    DelayedRequest::Delete(deleting) => deleting.fail_partition(key, code),
                },
            );
        for delayed in completed {
            match delayed {
                DelayedRequest::Produce(delayed_produce) => delayed_produce.done(),
                DelayedRequest::Fetch(wake) => wake_fetch(&wake),
                DelayedRequest::Delete(deleting) => self.deleted(deleting),
            }
        }
    }
}
