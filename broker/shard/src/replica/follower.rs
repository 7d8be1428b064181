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
//! Data fetched for an earlier role is dropped. A truncation waits for the log's other I/O, and until its
//! records are set aside (`divergent_records`).

use super::fetch_responses::PartId;
use super::messages::{
    FetchAssignment, FetchContinuation, FetchPosition, ReplicatedData, ReplicatedPart, ReplicatedPayload,
};
use super::truncation::{Removal, Sequel};
use crate::Shard;
use crate::operations::queues::Resource;
use crate::operations::{Operation, Progress};
use crate::partition::Partition;
use bytes::Bytes;
use model::{Offset, PartitionKey};
use records::batch::BatchHeader;
use replica::{FetchOutcome, FollowerAction, LeaderResponse, Step};
use runtime::{Disk, DiskError, OfflineReason, Runtime};
use tracing::warn;

/// A leader's response for one partition, and the follower's decision.
pub(crate) struct Decision {
    pub(super) id: PartId,
    pub(super) key: PartitionKey,
    action: FollowerAction,
    pub response: LeaderResponse,
}

impl<R: Runtime> Shard<R> {
    /// Adds the parts of a response to their partitions' queues.
    pub(crate) fn receive_replicated(&mut self, ReplicatedData { parts, reply }: ReplicatedData) {
        for (id, part) in self.fetch_responses.add(reply, parts.len()).zip(parts) {
            self.operations.push(part.partition, Operation::Replicate(id, part));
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

    /// Begins to apply a leader's response for one partition.
    pub(crate) fn apply_part(&mut self, id: PartId, part: ReplicatedPart) -> Progress {
        let key = part.partition;
        let partition = self.partitions.get(&key).filter(|_| !self.dir.failure.has_failed());
        let Some((partition, follower)) =
            partition.and_then(|it| Some((it, it.follower(part.leader, part.epoch)?)))
        else {
            self.fetch_responses.record(id, FetchContinuation::Stop);
            return Progress::Done;
        };
        let response = leader_response(partition, &part);
        // An assignment that the fetcher received late can have replaced a newer position.
        let is_current = follower.position() == Some(response.from);
        let action = match part.found {
            ReplicatedPayload::Tiered(_) if is_current => FollowerAction::StartOver(part.log_start),
            _ => keeping_remote_prefix(follower.handle_response(&response), partition, &response),
        };
        let divergent = follower.divergent_records(&response, partition.config.cleanup.compact);
        let removal = match action {
            FollowerAction::Cut(to) => Some(self.removal_from(key, to, part.log_start)),
            FollowerAction::StartOver(at) | FollowerAction::AppendFrom(at) => Some(Removal::All(at)),
            FollowerAction::Append | FollowerAction::Nothing => None,
        };
        let truncated = if let Some(Removal::RecordsFrom(to)) = removal { Some(to) } else { None };
        if divergent
            .map(|records| records.from)
            .or(truncated)
            .is_some_and(|to| self.blocks_truncation(key, to))
        {
            self.fetch_responses.record(id, FetchContinuation::Again);
            return Progress::Done;
        }
        if removal.is_some()
            && let Some(resource) = self.lacking(key, &[Resource::UnusedFiles, Resource::ActiveFile])
        {
            return Progress::Blocked(resource, Operation::Replicate(id, part));
        }
        if let Some(records) = divergent.filter(|records| !self.divergent.is_done(key, *records)) {
            return self.set_aside(id, key, records);
        }
        // The leader's offset range has changed since it responded.
        let must_retry = is_current && matches!(part.found, ReplicatedPayload::OutOfRange);
        let decision = Decision { id, key, action, response };
        let sequel = match (action, part.found) {
            (FollowerAction::Append | FollowerAction::AppendFrom(_), ReplicatedPayload::Records(bytes)) => {
                Sequel::Append(bytes)
            }
            (_, ReplicatedPayload::Tiered(remote)) => Sequel::SkipTo(remote),
            _ => Sequel::None,
        };
        match (removal, sequel) {
            (Some(removal), sequel) => return self.begin_truncation(removal, decision, sequel),
            (None, Sequel::Append(batches)) => return self.append_replicated(decision, &batches),
            (None, Sequel::SkipTo(_)) => self.update_fetcher(key),
            (None, Sequel::None) => {}
        }
        self.part_applied(&decision, Ok(!must_retry));
        Progress::Done
    }

    /// Records the fetcher's next step. `applied` is false if the data cannot be applied now.
    pub(super) fn part_applied(&mut self, decision: &Decision, applied: Result<bool, OfflineReason>) {
        let Decision { id, key, action, ref response } = *decision;
        let step = match applied {
            Ok(true) => {
                self.adopt_leader_offsets(key, response);
                next(action, response.from, self.partitions[&key].position().map(|(_, position)| position))
            }
            Ok(false) => FetchContinuation::Again,
            Err(why) => {
                self.fail_dir(why);
                FetchContinuation::Stop
            }
        };
        self.fetch_responses.record(id, step);
    }

    /// Applies the leader's high watermark and log start offset.
    pub(super) fn adopt_leader_offsets(&mut self, key: PartitionKey, response: &LeaderResponse) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        if !matches!(response.found, FetchOutcome::Records { .. }) {
            return;
        }
        let lacks_start = partition.compare_start(response.start);
        let (advance, _) = partition.follower_mut().expect("checked by the caller").update_offsets(response);
        let start = response.start.min(partition.high_watermark());
        let start = (start > partition.log.log_start()).then_some(start);
        if let Some(lacks_start) = lacks_start {
            self.set_lacks_records(key, lacks_start);
        }
        self.unmark_if_current(key, Some(response.high_watermark));
        self.untier_without_store(key, Some(response.start));
        if let Some(start) = start {
            self.log_starts.request(key, start);
        }
        if let Some(advance) = advance {
            self.offsets_changed(key, Step { advance: Some(advance), ..Step::default() });
        }
    }

    pub(super) fn no_space(&mut self, key: PartitionKey, error: &DiskError) {
        if self.full.record(self.rt.now(), error) {
            warn!(partition = %key, %error, "cannot replicate: {}", error.shortage());
        }
    }
}

/// Adapts an action that would discard a log with a remote prefix.
fn keeping_remote_prefix<D: Disk>(
    action: FollowerAction,
    partition: &Partition<D>,
    response: &LeaderResponse,
) -> FollowerAction {
    let (FollowerAction::StartOver(at) | FollowerAction::AppendFrom(at)) = action else { return action };
    match response.found {
        _ if !partition.log.has_remote_prefix() => action,
        // The prefix agrees. This replica may be in the ISR, and must keep its committed offsets.
        FetchOutcome::Diverges { .. } if at == partition.log.start() => FollowerAction::Cut(at),
        // A log that began there would give up remote segments that the leader still has.
        _ if at > response.start => FollowerAction::StartOver(response.start),
        _ => action,
    }
}

fn leader_response<D: Disk>(partition: &Partition<D>, part: &ReplicatedPart) -> LeaderResponse {
    let found = match &part.found {
        ReplicatedPayload::Records(bytes) => FetchOutcome::Records { first: first_of(bytes, part.from) },
        ReplicatedPayload::Diverges(theirs) => {
            FetchOutcome::Diverges { theirs: *theirs, ours: partition.log.epoch_end_offset(theirs.epoch) }
        }
        ReplicatedPayload::OutOfRange | ReplicatedPayload::Tiered(_) => FetchOutcome::OutOfRange,
    };
    LeaderResponse { from: part.from, high_watermark: part.high_watermark, start: part.log_start, found }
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

#[cfg(test)]
#[path = "follower_test.rs"]
mod tests;
