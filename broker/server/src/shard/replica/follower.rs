//! What a shard does as a follower: it takes what fetchers have copied, and says where they are to go on.
//!
//! ```text
//! a role begins ─▶ wanted ─▶ copied ─┬─ records ─▶ appended ─┬─ page cache ──────────▶ wanted from there, at once
//!                                    │                       └─ durable ─▶ synced ──▶ wanted from there
//!                                    ├─ the logs part ─▶ cut, or begun anew ────────▶ wanted from there, at once
//!                                    └─ nothing new, or it can't be taken now ──────▶ as before
//! ```
//!
//! What a fetcher brings may be of a role that is over: then it is dropped. A log that a round is about (`syncs`, `trims`) is
//! not cut: the fetcher comes again.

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
        // A fetcher that is gone has left the partition to another.
        let _ = copied.reply.send(next);
    }

    /// Has a partition that is followed fetched from where it is, or from nobody.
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
            // What its leader said of its range is not true any more.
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

    /// Appends what a leader has sent. False when it can't be now, or is not what comes next.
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
        // Few bytes may span many offsets, after compaction or by what producers claim. The rest comes again.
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

    /// Whether a log that is cut at `to` may not have everything that its leader has below: where it was compacted, a record may be gone
    /// for the sake of one that is cut off. (Kafka leaves such a replica without either.)
    fn lacks_what_is_below(&self, key: PartitionKey, to: Offset) -> bool {
        let partition = &self.partitions[&key];
        // What is committed may be in the midst of being compacted, but for the active segment.
        let compacted = partition.high_watermark().min(partition.log.active_base());
        partition.config.cleanup.compact && to < partition.log.clean_to().max(compacted)
    }

    /// Cuts off what the leader's log does not have.
    async fn cut(&mut self, key: PartitionKey, to: Offset) -> Result<bool, Fence> {
        self.trims.forget(key);
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        if to >= partition.log.end().0 {
            // An epoch in which nothing was written: of that there is nothing on disk that could come back.
            partition.log.truncate(to).await.map_err(|error| cut_failed(key, &error))?;
            let ends = partition.ends();
            let _nothing = partition.following().expect("looked at by the caller").cut(ends);
            self.rt.observe(Event::Truncated { partition: key, end: ends.log });
            return Ok(true);
        }
        info!(partition = %key, %to, end = %partition.log.end(), "the log is cut where the leader's differs");
        // What is written in its place later must not be believed unchecked.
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

    /// Begins the log anew where the leader's begins, or where nothing agrees.
    async fn start_over(&mut self, key: PartitionKey, at: Offset) -> Result<bool, Fence> {
        self.trims.forget(key);
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        info!(partition = %key, %at, end = %partition.log.end(), "the log begins anew: nothing of it is in the leader's");
        // What is written there later must not be believed unchecked, nor taken for deleted.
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

    /// Learns what is committed, and lets go of what the leader has deleted.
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

    /// A log was not changed: for want of space, or for good.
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

/// Where to go on after what was fetched `from` there: never again from a place where the log does not end any more. A fetcher
/// may hear of such a place late, and would come with it for ever.
fn next(todo: Todo, from: Offset, position: Option<Position>) -> Next {
    match position {
        Some(position) if todo == Todo::Nothing && position.from == from => Next::Same,
        Some(position) => Next::From(position),
        None => Next::Later,
    }
}

/// Where the records begin that were fetched `from` there, if there are any.
fn first_of(bytes: &Bytes, from: Offset) -> Option<Offset> {
    // What is no batch is refused when it is to be appended.
    (!bytes.is_empty()).then(|| BatchHeader::parse(bytes).map_or(from, |first| first.base_offset))
}

fn failed(key: PartitionKey, error: &DiskError) -> Fence {
    error!(partition = %key, %error, "a log can't be changed");
    Fence::WriteFailed
}

fn cut_failed(key: PartitionKey, error: &TruncateError) -> Fence {
    error!(partition = %key, %error, "a log can't be cut");
    match error {
        // The next start looks at what is left from there on, and meets the same.
        TruncateError::Corrupt { .. } => Fence::Damaged,
        TruncateError::Disk(_) => Fence::WriteFailed,
    }
}

#[cfg(test)]
#[path = "follower_test.rs"]
mod tests;
