//! Completes, expires and fails the delayed operations in a shard's purgatory.

use crate::shard::Parked;
use crate::shard::Shard;
use crate::shard::fetch::delayed_fetch::wake_fetch;
use crate::shard::purgatory::Line;
use ::replica::Advance;
use ::replica::Step;
use model::Instant;
use model::Offset;
use model::PartitionKey;
use protocol::ErrorCode;
use runtime::Event;
use runtime::Runtime;

impl<R: Runtime> Shard<R> {
    /// Handles a change to the offsets of `key`: applies `step` and completes the delayed requests that are
    /// satisfied.
    pub(crate) fn moved(&mut self, key: PartitionKey, step: Step) {
        self.tell_in_sync(key);
        let Some(partition) = self.partitions.get(&key) else { return };
        if partition.is_restless() {
            self.restless.insert(key);
        }
        if let Some(proposal) = step.propose {
            self.others.proposals.propose(key, proposal);
        }
        let mut freed = Vec::new();
        self.waiters.passed(key, Line::End, partition.log.end().0, &mut freed);
        self.waiters.passed(key, Line::Local, partition.local_line(), &mut freed);
        if let Some(Advance { to, .. }) = step.advance {
            self.rt.observe(Event::HighWatermark { partition: key, to });
            self.waiters.passed(key, Line::Committed, to, &mut freed);
        }
        if self.deleting_until.is_some()
            && let Some(start) = self.low_watermark(key)
        {
            self.waiters.passed(key, Line::Deleted, start, &mut freed);
        }
        for parked in freed {
            match parked {
                Parked::Produce(acking) => acking.done(),
                Parked::Fetch(wake) => wake_fetch(&wake),
                Parked::Delete(deleting) => self.deleted(deleting),
            }
        }
    }

    pub(crate) fn line(&self, key: PartitionKey, line: Line) -> Offset {
        let Some(partition) = self.partitions.get(&key) else { return Offset::ZERO };
        match line {
            Line::Local => partition.local_line(),
            Line::Committed => partition.high_watermark(),
            Line::End => partition.log.end().0,
            Line::Deleted => self.low_watermark(key).unwrap_or(Offset::ZERO),
        }
    }

    pub(crate) fn expire(&mut self, now: Instant) {
        self.tail.expire(now);
        for (parked, open) in self.waiters.expire(now) {
            match parked {
                Parked::Produce(acking) => self.produce_expired(acking, open, now),
                Parked::Fetch(wake) => wake_fetch(&wake),
                Parked::Delete(deleting) => deleting.failed(&open, ErrorCode::RequestTimedOut),
            }
        }
        self.deleting_until = self.deleting_until.filter(|until| *until > now);
    }

    /// Fails the delayed requests of `key`.
    pub(crate) fn evict(&mut self, key: PartitionKey, code: ErrorCode) {
        self.evict_from(key, &[Line::Local, Line::Committed, Line::Deleted], code);
    }

    /// Fails or wakes the delayed requests that watch these offsets of `key`.
    pub(crate) fn evict_from(&mut self, key: PartitionKey, lines: &[Line], code: ErrorCode) {
        let freed = self.waiters.evict(key, lines, |parked| match parked {
            Parked::Produce(acking) => acking.refuse(key, code),
            Parked::Fetch(_) => {}
            Parked::Delete(deleting) => deleting.refuse(key, code),
        });
        for parked in freed {
            match parked {
                Parked::Produce(acking) => acking.done(),
                Parked::Fetch(wake) => wake_fetch(&wake),
                Parked::Delete(deleting) => self.deleted(deleting),
            }
        }
    }
}
