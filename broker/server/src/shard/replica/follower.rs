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
//! update (`syncs`, `log_start`), or before its records are set aside (`divergent_records`); the fetcher
//! retries.

use super::follower_append::LogBefore;
use super::messages::{
    FetchAssignment, FetchContinuation, FetchPosition, ReplicatedData, ReplicatedPart, ReplicatedPayload,
};
use crate::shard::Shard;
use crate::shard::inbox::Inbox;
use crate::shard::partition::Partition;
use crate::shard::pending_appends::PendingAppends;
use crate::storage::checkpoints::LogOffsets;
use bytes::Bytes;
use log::TruncateError;
use model::{Offset, PartitionKey};
use records::batch::BatchHeader;
use replica::{FetchOutcome, FollowerAction, LeaderResponse, Step};
use runtime::internal::Event;
use runtime::{Disk, DiskError, DiskErrorKind, OfflineReason, Runtime};
use tracing::{error, info, warn};

/// A leader's response for one partition, and the follower's decision.
struct Decision {
    key: PartitionKey,
    action: FollowerAction,
    response: LeaderResponse,
}

/// The state of an append during its write, with the index of its part.
type Appending = (usize, Decision, LogBefore);

/// The next step for each part of a response.
type Continuations = Vec<(PartitionKey, FetchContinuation)>;

impl<R: Runtime> Shard<R> {
    pub(crate) async fn apply_replicated(&mut self, inbox: &mut Inbox<'_, R>, replicated: ReplicatedData) {
        self.checkpoint_truncations(&replicated.parts).await;
        let mut next: Continuations = Vec::with_capacity(replicated.parts.len());
        let mut pending = PendingAppends::new();
        for part in replicated.parts {
            let key = part.partition;
            if pending.contains(key) || self.must_close_files(key) {
                self.finish_follower_appends(inbox, &mut pending, &mut next).await;
            }
            let continuation = self.apply_part(part, &mut pending, next.len()).await;
            next.push((key, continuation));
        }
        self.finish_follower_appends(inbox, &mut pending, &mut next).await;
        self.send_copy_requests();
        // If the fetcher has stopped, the partition has moved to another one.
        let _ = replicated.reply.send(next);
    }

    /// Writes the pending appends, and replaces the continuations of their parts.
    async fn finish_follower_appends(
        &mut self,
        inbox: &mut Inbox<'_, R>,
        pending: &mut PendingAppends<R, Appending>,
        next: &mut Continuations,
    ) {
        for (append, (index, decision, before), result) in self.write_pending(inbox, pending).await {
            let applied = self.replicated(append, before, result);
            next[index].1 = self.part_applied(&decision, applied);
        }
    }

    /// Sends a partition's current fetch position to the fetchers, or unassigns it if it has none.
    pub(crate) fn update_fetcher(&mut self, key: PartitionKey) {
        let from = self.partitions.get(&key).and_then(|partition| partition.position());
        self.others.assignments.assign(FetchAssignment { partition: key, from });
    }

    /// Sends all current fetch positions to the fetchers.
    pub(crate) fn update_fetchers(&self) {
        for (key, partition) in &self.partitions {
            self.others.assignments.assign(FetchAssignment { partition: *key, from: partition.position() });
        }
    }

    /// Applies the part with this index. If its append becomes pending, the result is provisional.
    async fn apply_part(
        &mut self,
        part: ReplicatedPart,
        pending: &mut PendingAppends<R, Appending>,
        index: usize,
    ) -> FetchContinuation {
        let key = part.partition;
        if !matches!(&part.found, ReplicatedPayload::Records(bytes) if bytes.is_empty()) {
            self.reserve_file(key).await;
        }
        if self.dir_failure.has_failed() {
            return FetchContinuation::Stop;
        }
        let Some(partition) = self.partitions.get_mut(&key) else { return FetchContinuation::Stop };
        let response = leader_response(partition, &part);
        let Some(follower) = partition.follower(part.leader, part.epoch) else {
            return FetchContinuation::Stop;
        };
        let action = follower.handle_response(&response);
        // An assignment that the fetcher received late can have replaced a newer position.
        let is_current = follower.position() == Some(response.from);
        let divergent = follower.divergent_records(&response, partition.config.cleanup.compact);
        let removes_records = matches!(
            action,
            FollowerAction::Cut(_) | FollowerAction::StartOver(_) | FollowerAction::AppendFrom(_)
        );
        if removes_records && !self.may_truncate(key).await {
            return FetchContinuation::Again;
        }
        if let Some(records) = divergent.filter(|records| !self.divergent.is_done(key, *records)) {
            return self.set_aside(key, records).await;
        }
        let applied = match (action, &part.found) {
            (FollowerAction::AppendFrom(at), ReplicatedPayload::Records(_)) => self.start_over(key, at).await,
            (FollowerAction::Cut(to), _) if self.truncation_may_lose_keys(key, to) => {
                self.start_over(key, part.log_start).await
            }
            (FollowerAction::Cut(to), _) => self.truncate(key, to).await,
            (FollowerAction::StartOver(at), _) => self.start_over(key, at).await,
            // The leader's offset range has changed since it responded.
            (FollowerAction::Nothing, ReplicatedPayload::OutOfRange) if is_current => Ok(false),
            _ => Ok(true),
        };
        let decision = Decision { key, action, response };
        match (applied, action, &part.found) {
            (
                Ok(true),
                FollowerAction::Append | FollowerAction::AppendFrom(_),
                ReplicatedPayload::Records(bytes),
            ) => self.append_replicated(decision, bytes, pending, index).await,
            _ => self.part_applied(&decision, applied),
        }
    }

    /// Whether nothing uses the log's files, and they have all batches.
    async fn may_truncate(&mut self, key: PartitionKey) -> bool {
        !self.uses_files(key) && self.write_buffer(key).await && !self.dir_failure.has_failed()
    }

    fn uses_files(&self, key: PartitionKey) -> bool {
        self.group_commit.covers(key) || self.log_starts.covers(key) || self.cleaning.swaps(key)
    }

    /// Lowers the checkpoints for all truncations of a response with one write. Each truncation still
    /// requests its own update, which then needs no write.
    async fn checkpoint_truncations(&mut self, parts: &[ReplicatedPart]) {
        let mut truncations = Vec::new();
        for part in parts.iter().filter(|part| !matches!(part.found, ReplicatedPayload::Records(_))) {
            let key = part.partition;
            let Some(partition) = self.partitions.get(&key).filter(|_| !self.uses_files(key)) else {
                continue;
            };
            let Some(follower) = partition.follower(part.leader, part.epoch) else { continue };
            let response = leader_response(partition, part);
            let divergent = follower.divergent_records(&response, partition.config.cleanup.compact);
            if divergent.is_some_and(|records| !self.divergent.is_done(key, records)) {
                continue;
            }
            truncations.push(match follower.handle_response(&response) {
                FollowerAction::Cut(to) if self.truncation_may_lose_keys(key, to) => {
                    (offsets_for_reset(partition, part.log_start), part.log_start)
                }
                FollowerAction::Cut(to) if to < partition.log.end().0 => {
                    offsets_for_truncation(partition, to).await
                }
                FollowerAction::StartOver(at) => (offsets_for_reset(partition, at), at),
                _ => continue,
            });
        }
        if truncations.len() > 1 {
            // Otherwise a report after the first truncation would raise the high watermarks of the others.
            self.checkpoint_high_watermarks();
            if let Err(error) = self.checkpoints.record_truncations(truncations).await
                && error.kind != DiskErrorKind::NoSpace
            {
                error!(%error, "cannot lower the checkpoints of truncated logs");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }

    /// Begins the append of a leader's batches.
    async fn append_replicated(
        &mut self,
        decision: Decision,
        bytes: &Bytes,
        pending: &mut PendingAppends<R, Appending>,
        index: usize,
    ) -> FetchContinuation {
        let (append, before) = match self.plan_replicated(decision.key, bytes) {
            Some((append, before)) if !append.batches.is_empty() => (append, before),
            planned => return self.part_applied(&decision, Ok(planned.is_some())),
        };
        if self.rejects_replicated(&append) {
            // The leader's log start offset may free space.
            self.adopt_leader_offsets(decision.key, &decision.response);
            return FetchContinuation::Again;
        }
        let begun = self.begin_append(pending, append, (index, decision, before), true, self.rt.now()).await;
        let Some((append, (_, decision, _), result)) = begun else { return FetchContinuation::Again };
        let applied = self.replicated(append, before, result);
        self.part_applied(&decision, applied)
    }

    /// The fetcher's next step. `applied` is false if the data cannot be applied now.
    fn part_applied(
        &mut self,
        decision: &Decision,
        applied: Result<bool, OfflineReason>,
    ) -> FetchContinuation {
        let Decision { key, action, ref response } = *decision;
        match applied {
            Ok(true) => {}
            Ok(false) => return FetchContinuation::Again,
            Err(why) => {
                self.fail_dir(why);
                return FetchContinuation::Stop;
            }
        }
        self.adopt_leader_offsets(key, response);
        let position = self.partitions[&key].position().map(|(_, position)| position);
        next(action, response.from, position)
    }

    /// Whether a truncation to `to` may leave the log without records that the leader has. Compaction may
    /// have removed a record in favor of a later one that is now truncated. Kafka leaves such a replica with
    /// neither.
    fn truncation_may_lose_keys(&self, key: PartitionKey, to: Offset) -> bool {
        let partition = &self.partitions[&key];
        // Committed records outside the active segment may be under compaction right now.
        let compacted = partition.high_watermark().min(partition.log.active_base());
        partition.config.cleanup.compact && to < partition.log.clean_to().max(compacted)
    }

    /// Truncates the records that the leader's log does not have.
    async fn truncate(&mut self, key: PartitionKey, to: Offset) -> Result<bool, OfflineReason> {
        self.log_starts.cancel(key);
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        if to >= partition.log.end().0 {
            // Only an epoch without records is removed, so a crash cannot restore anything.
            partition.log.truncate(to).await.map_err(|error| truncation_failed(key, &error))?;
            let ends = partition.ends();
            let _nothing = partition.follower_mut().expect("checked by the caller").truncated(ends);
            self.rt.report(Event::Truncated { partition: key, end: ends.log });
            return Ok(true);
        }
        info!(partition = %key, %to, end = %partition.log.end(), "truncating the log where it diverges from the leader's");
        let (points, end) = offsets_for_truncation(partition, to).await;
        if let Err(error) = self.checkpoints.record_truncation(points, end).await {
            return self.handle_disk_error(key, &error);
        }
        partition.invalidate_reads();
        partition.log.truncate(to).await.map_err(|error| truncation_failed(key, &error))?;
        let ends = partition.ends();
        let lost = partition.follower_mut().expect("checked by the caller").truncated(ends);
        if lost.is_some() {
            self.checkpoint_high_watermarks();
        }
        self.divergent.forget(key);
        self.rt.report(Event::Truncated { partition: key, end: ends.log });
        self.rt.report(Event::Synced { partition: key, end: ends.durable });
        Ok(true)
    }

    /// Replaces the log with an empty one at `at`: the leader's log start, or the offset from which the logs
    /// diverge.
    async fn start_over(&mut self, key: PartitionKey, at: Offset) -> Result<bool, OfflineReason> {
        self.log_starts.cancel(key);
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        info!(partition = %key, %at, end = %partition.log.end(), "discarding the whole log and replicating it again from the leader");
        let points = offsets_for_reset(partition, at);
        if let Err(error) = self.checkpoints.record_truncation(points, at).await {
            return self.handle_disk_error(key, &error);
        }
        partition.invalidate_reads();
        if let Err(error) = partition.log.reset_to(at).await {
            return self.handle_disk_error(key, &error);
        }
        self.checkpoints.record(crate::shard::log_offsets(partition));
        let ends = partition.ends();
        partition.follower_mut().expect("checked by the caller").started_over(ends);
        self.divergent.forget(key);
        self.checkpoint_high_watermarks();
        self.rt.report(Event::Truncated { partition: key, end: ends.log });
        self.rt.report(Event::Synced { partition: key, end: ends.durable });
        Ok(true)
    }

    /// Applies the leader's high watermark and log start offset.
    fn adopt_leader_offsets(&mut self, key: PartitionKey, response: &LeaderResponse) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        if !matches!(response.found, FetchOutcome::Records { .. }) {
            return;
        }
        let lacks_start = partition.compare_start(response.start);
        let (advance, start) =
            partition.follower_mut().expect("checked by the caller").update_offsets(response);
        if let Some(lacks_start) = lacks_start {
            self.set_lacks_start(key, lacks_start);
        }
        if let Some(start) = start {
            self.log_starts.request(key, start);
        }
        if let Some(advance) = advance {
            self.offsets_changed(key, Step { advance: Some(advance), ..Step::default() });
        }
    }

    /// Handles a disk error that prevented a change to a log. Only a full disk allows a retry.
    fn handle_disk_error(&mut self, key: PartitionKey, error: &DiskError) -> Result<bool, OfflineReason> {
        if error.kind != DiskErrorKind::NoSpace {
            return Err(failed(key, error));
        }
        self.no_space(key, error);
        Ok(false)
    }

    pub(super) fn no_space(&mut self, key: PartitionKey, error: &DiskError) {
        if self.full.record(self.rt.now(), error) {
            warn!(partition = %key, %error, "cannot replicate: {}", error.shortage());
        }
    }
}

fn leader_response<D: Disk>(partition: &Partition<D>, part: &ReplicatedPart) -> LeaderResponse {
    let found = match &part.found {
        ReplicatedPayload::Records(bytes) => FetchOutcome::Records { first: first_of(bytes, part.from) },
        ReplicatedPayload::Diverges(theirs) => {
            FetchOutcome::Diverges { theirs: *theirs, ours: partition.log.epoch_end_offset(theirs.epoch) }
        }
        ReplicatedPayload::OutOfRange => FetchOutcome::OutOfRange,
    };
    LeaderResponse { from: part.from, high_watermark: part.high_watermark, start: part.log_start, found }
}

/// The offsets to checkpoint before a truncation to `to`, and the log end after it. The recovery point is
/// lowered first, so that recovery validates the records written there later.
async fn offsets_for_truncation<D: Disk>(partition: &Partition<D>, to: Offset) -> (LogOffsets, Offset) {
    let end = partition.log.end_after_truncation(to).await;
    let mut points = crate::shard::log_offsets(partition);
    points.recovery_point = points.recovery_point.min(end);
    (points, end)
}

/// The offsets to checkpoint before a reset to `at`. Both are lowered first, so that recovery validates later
/// records and does not treat them as deleted.
fn offsets_for_reset<D: Disk>(partition: &Partition<D>, at: Offset) -> LogOffsets {
    let mut points = crate::shard::log_offsets(partition);
    points.recovery_point = points.recovery_point.min(at);
    points.log_start = points.log_start.min(at);
    points
}

/// The next step after a fetch from `from`. If the log no longer ends there, the fetcher gets the current
/// position, because it may have received a stale one and would use it forever.
fn next(action: FollowerAction, from: Offset, position: Option<FetchPosition>) -> FetchContinuation {
    match position {
        Some(position) if action == FollowerAction::Nothing && position.from == from => {
            FetchContinuation::Same
        }
        Some(position) => FetchContinuation::From(position),
        None => FetchContinuation::Later,
    }
}

/// Base offset of the first batch fetched from `from`, if there is one.
fn first_of(bytes: &Bytes, from: Offset) -> Option<Offset> {
    // Invalid bytes are rejected later, by the append.
    (!bytes.is_empty()).then(|| BatchHeader::parse(bytes).map_or(from, |first| first.base_offset))
}

fn failed(key: PartitionKey, error: &DiskError) -> OfflineReason {
    error!(partition = %key, %error, "cannot modify a log");
    OfflineReason::WriteFailed
}

fn truncation_failed(key: PartitionKey, error: &TruncateError) -> OfflineReason {
    error!(partition = %key, %error, "cannot truncate a log");
    match error {
        // The next start recovers the log from that offset and finds the same corruption.
        TruncateError::Corrupt { .. } => OfflineReason::Damaged,
        TruncateError::Disk(_) => OfflineReason::WriteFailed,
    }
}

#[cfg(test)]
#[path = "follower_test.rs"]
mod tests;
