//! The follower role of a shard: applies the data that replica fetchers deliver, and returns the next fetch
//! positions.
//!
//! ```text
//! new role ─▶ assigned ─▶ response ─┬─ records ─▶ appended ─┬─ page cache ─────────▶ new position at once
//!                                   │                       └─ durable ─▶ fsynced ─▶ new position
//!                                   ├─ logs diverge ─▶ truncated or reset ─────────▶ new position at once
//!                                   └─ no records, or cannot be applied now ───────▶ same position
//! ```
//!
//! Data fetched for an earlier role is dropped. A log is not truncated during a group commit or a log start
//! update (`syncs`, `trims`); the fetcher retries.

use super::messages::{Copied, CopiedPart, Copy, Next, Position, Want};
use crate::shard::Shard;
use bytes::Bytes;
use log::{AppendBatch, AppendError, SPAN_MAX, TruncateError};
use model::{Offset, PartitionKey, Timestamp};
use records::batch::{BatchHeader, Place, check_copied};
use replica::{Answer, Found, Step, Todo};
use runtime::{DiskError, DiskErrorKind, Event, Fence, Runtime};
use tracing::{error, info, warn};

impl<R: Runtime> Shard<R> {
    pub(crate) async fn copied(&mut self, copied: Copied) {
        let mut next = Vec::with_capacity(copied.parts.len());
        for part in copied.parts {
            let key = part.partition;
            next.push((key, self.take(part).await));
        }
        // If the fetcher has stopped, the partition has moved to another one.
        let _ = copied.reply.send(next);
    }

    /// Sends a partition's current fetch position to the fetchers, or unassigns it if it has none.
    pub(crate) fn want(&mut self, key: PartitionKey) {
        let from = self.partitions.get(&key).and_then(|partition| partition.position());
        self.others.wants.want(Want { partition: key, from });
    }

    async fn take(&mut self, part: CopiedPart) -> Next {
        let key = part.partition;
        if self.fences.is_fenced() {
            return Next::Gone;
        }
        let Some(partition) = self.partitions.get_mut(&key) else { return Next::Gone };
        let ours = |theirs: model::EpochEnd| partition.log.epoch_end_offset(theirs.epoch);
        let found = match &part.found {
            Copy::Records(bytes) => Found::Records { first: first_of(bytes, part.from) },
            Copy::Diverges(theirs) => Found::Diverges { theirs: *theirs, ours: ours(*theirs) },
            Copy::OutOfRange => Found::OutOfRange,
        };
        let answer =
            Answer { from: part.from, high_watermark: part.high_watermark, start: part.log_start, found };
        let Some(follower) = partition.follower(part.leader, part.epoch) else { return Next::Gone };
        let todo = follower.answered(&answer);
        let busy = self.syncs.covers(key) || self.trims.covers(key) || self.cleaning.swaps(key);
        let taken = match (todo, part.found) {
            (Todo::Append, Copy::Records(bytes)) => self.append_copied(key, bytes).await,
            (Todo::Cut(_) | Todo::StartOver(_) | Todo::AppendFrom(_), _) if busy => Ok(false),
            (Todo::AppendFrom(at), Copy::Records(bytes)) => match self.start_over(key, at).await {
                Ok(true) => self.append_copied(key, bytes).await,
                other => other,
            },
            (Todo::Cut(to), _) if self.lacks_what_is_below(key, to) => {
                self.start_over(key, part.log_start).await
            }
            (Todo::Cut(to), _) => self.cut(key, to).await,
            (Todo::StartOver(at), _) => self.start_over(key, at).await,
            // The leader's offset range has changed since it responded.
            (Todo::Nothing, Copy::OutOfRange) => Ok(false),
            _ => Ok(true),
        };
        match taken {
            Ok(true) => {}
            Ok(false) => return Next::Again,
            Err(why) => {
                self.fence(why);
                return Next::Gone;
            }
        }
        self.learn(key, &answer);
        let position = self.partitions[&key].position().map(|(_, position)| position);
        next(todo, answer.from, position)
    }

    /// Appends a leader's batches. Returns false if the disk is full or they do not continue the log.
    async fn append_copied(&mut self, key: PartitionKey, bytes: Bytes) -> Result<bool, Fence> {
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        let from = partition.log.end().0;
        let latest = partition.log.latest_epoch().unwrap_or(model::LeaderEpoch(0));
        let place = Place { from, epochs: latest..=partition.epoch(), holes: true };
        let batches = match check_copied(&bytes, place) {
            Ok(batches) => batches,
            Err(unfit) => {
                warn!(partition = %key, %unfit, "what the leader sent is not what comes next: it is asked again");
                return Ok(false);
            }
        };
        let whole = |(header, batch)| AppendBatch::whole(header, batch);
        let mut batches: Vec<AppendBatch> = batches.into_iter().map(whole).collect();
        // A few bytes can span many offsets, after compaction or through a producer's header. The rest is
        // fetched again.
        let first = batches.first().map_or(from, |first| first.header.base_offset);
        batches.truncate(batches.partition_point(|batch| batch.header.next_offset().0 - first.0 <= SPAN_MAX));
        let Some(AppendBatch { header: last, .. }) = batches.last() else { return Ok(true) };
        let (epoch, crc) = (last.leader_epoch, last.crc);
        let segment = partition.log.active_base();
        match partition.log.append_at(&batches, Timestamp(self.rt.wall_ms())).await {
            Ok(()) => {}
            Err(AppendError::NoSpace(error)) => {
                self.no_space(key, &error);
                return Ok(false);
            }
            Err(error) => {
                error!(partition = %key, %error, "append failed");
                return Err(Fence::WriteFailed);
            }
        }
        partition.traffic.copied(&batches);
        let end = partition.log.end();
        partition.following().expect("looked at by the caller").appended(end);
        self.rt.observe(Event::Appended { partition: key, epoch, base: from, end, crc });
        let rolled = partition.log.active_base() != segment;
        if rolled {
            self.rt.observe(Event::Rolled { partition: key, base: partition.log.active_base() });
        }
        self.sync_in_time(key, rolled);
        Ok(true)
    }

    /// Whether a truncation to `to` may leave the log without records that the leader has. Compaction may
    /// have removed a record in favor of a later one that is now truncated. Kafka leaves such a replica with
    /// neither.
    fn lacks_what_is_below(&self, key: PartitionKey, to: Offset) -> bool {
        let partition = &self.partitions[&key];
        // Committed records outside the active segment may be under compaction right now.
        let compacted = partition.high_watermark().min(partition.log.active_base());
        partition.config.cleanup.compact && to < partition.log.clean_to().max(compacted)
    }

    /// Truncates the records that the leader's log does not have.
    async fn cut(&mut self, key: PartitionKey, to: Offset) -> Result<bool, Fence> {
        self.trims.forget(key);
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        if to >= partition.log.end().0 {
            // Only an epoch without records is removed, so a crash cannot restore anything.
            partition.log.truncate(to).await.map_err(|error| cut_failed(key, &error))?;
            let ends = partition.ends();
            let _nothing = partition.following().expect("looked at by the caller").cut(ends);
            self.rt.observe(Event::Truncated { partition: key, end: ends.log });
            return Ok(true);
        }
        info!(partition = %key, %to, end = %partition.log.end(), "the log is cut where the leader's differs");
        // Lower the recovery point first, so that recovery validates the records written there later.
        let end = partition.log.end_if_cut(to).await;
        let mut points = crate::shard::points(partition);
        points.recovery_point = points.recovery_point.min(end);
        if let Err(error) = self.checkpoints.note_cut(points, end).await {
            return self.not_now(key, &error);
        }
        partition.renew();
        partition.log.truncate(to).await.map_err(|error| cut_failed(key, &error))?;
        let ends = partition.ends();
        let lost = partition.following().expect("looked at by the caller").cut(ends);
        if let Some(committed) = lost {
            warn!(partition = %key, %committed, "the leader lacks what was committed: it is cut off here too");
            self.note_high_watermarks();
        }
        self.rt.observe(Event::Truncated { partition: key, end: ends.log });
        Ok(true)
    }

    /// Replaces the log with an empty one at `at`: the leader's log start, or the offset from which the logs
    /// diverge.
    async fn start_over(&mut self, key: PartitionKey, at: Offset) -> Result<bool, Fence> {
        self.trims.forget(key);
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        info!(partition = %key, %at, end = %partition.log.end(), "the log begins anew: nothing of it is in the leader's");
        // Lower both checkpoints first, so that recovery validates later records and does not treat them as
        // deleted.
        let mut points = crate::shard::points(partition);
        points.recovery_point = points.recovery_point.min(at);
        points.log_start = points.log_start.min(at);
        if let Err(error) = self.checkpoints.note_cut(points, at).await {
            return self.not_now(key, &error);
        }
        partition.renew();
        if let Err(error) = partition.log.start_over(at).await {
            return self.not_now(key, &error);
        }
        self.checkpoints.note(crate::shard::points(partition));
        let ends = partition.ends();
        partition.following().expect("looked at by the caller").started_over(ends);
        self.note_high_watermarks();
        self.rt.observe(Event::Truncated { partition: key, end: ends.log });
        self.rt.observe(Event::Synced { partition: key, end: ends.durable });
        Ok(true)
    }

    /// Applies the leader's high watermark and log start offset.
    fn learn(&mut self, key: PartitionKey, answer: &Answer) {
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        if !matches!(answer.found, Found::Records { .. }) {
            return;
        }
        partition.compare_start(answer.start);
        let (advance, start) = partition.following().expect("looked at by the caller").learned(answer);
        if let Some(start) = start {
            self.trims.want(key, start);
        }
        if let Some(advance) = advance {
            self.moved(key, Step { advance: Some(advance), ..Step::default() });
        }
    }

    /// Handles a disk error that prevented a change to a log. Only a full disk allows a retry.
    fn not_now(&mut self, key: PartitionKey, error: &DiskError) -> Result<bool, Fence> {
        if error.kind != DiskErrorKind::NoSpace {
            return Err(failed(key, error));
        }
        self.no_space(key, error);
        Ok(false)
    }

    fn no_space(&mut self, key: PartitionKey, error: &DiskError) {
        if self.full.met(self.rt.now()) {
            warn!(partition = %key, %error, "the disk is full: nothing is copied");
        }
    }
}

/// The next step after a fetch from `from`. If the log no longer ends there, the fetcher gets the current
/// position, because it may have received a stale one and would use it forever.
fn next(todo: Todo, from: Offset, position: Option<Position>) -> Next {
    match position {
        Some(position) if todo == Todo::Nothing && position.from == from => Next::Same,
        Some(position) => Next::From(position),
        None => Next::Later,
    }
}

/// Base offset of the first batch fetched from `from`, if there is one.
fn first_of(bytes: &Bytes, from: Offset) -> Option<Offset> {
    // Invalid bytes are rejected later, by the append.
    (!bytes.is_empty()).then(|| BatchHeader::parse(bytes).map_or(from, |first| first.base_offset))
}

fn failed(key: PartitionKey, error: &DiskError) -> Fence {
    error!(partition = %key, %error, "a log can't be changed");
    Fence::WriteFailed
}

fn cut_failed(key: PartitionKey, error: &TruncateError) -> Fence {
    error!(partition = %key, %error, "a log can't be cut");
    match error {
        // The next start recovers the log from that offset and finds the same corruption.
        TruncateError::Corrupt { .. } => Fence::Damaged,
        TruncateError::Disk(_) => Fence::WriteFailed,
    }
}

#[cfg(test)]
#[path = "follower_test.rs"]
mod tests;
