//! The follower role: applies the data that replica fetchers deliver, and returns the next fetch positions.
//!
//! ```text
//! new role ─▶ assigned ─▶ response ─┬─ records ─▶ appended ─┬─ page cache ─────────▶ new position at once
//!                                   │                       └─ durable ─▶ fsynced ─▶ new position
//!                                   ├─ logs diverge ─▶ truncated or reset ─────────▶ new position at once
//!                                   └─ no records, or cannot be applied now ───────▶ same position
//! ```
//!
//! A small durable append also has an early position, from which the follower fetches during the fsync.
//!
//! Data fetched for an earlier role is dropped. A truncation waits for the log's other I/O, and until its
//! records are set aside.

use super::open::{DivergentCopy, RoleState, ends};
use super::partition::Partition;
use super::state::{Change, Replicas};
use crate::messages::replica::{FetchContinuation, FetchPosition, ReplicatedPart, ReplicatedPayload};
use crate::store::{
    Append, Decision, NotApplied, Operation, PartId, Progress, Removal, Resource, Sequel, Source, Store,
    has_every_offset,
};
use bytes::Bytes;
use log::{AppendBatch, Log, SPAN_MAX};
use model::{
    INTERNAL_TOPICS, Instant, LeaderEpoch, Offset, PartitionKey, REMOTE_LOG_METADATA_TOPIC, SCHEMAS_TOPIC,
    Timestamp,
};
use records::batch::{BatchHeader, ExpectedRange, check_replicated};
use replica::{DivergentRecords, FetchOutcome, FollowerAction, LeaderResponse, Step};
use runtime::{Disk, Event};
use sync::Generation;
use tracing::warn;

/// What a follower does with a response.
struct Plan {
    decision: Decision,
    removal: Option<Removal>,
    /// The records that it has to set aside first.
    divergent: Option<DivergentRecords>,
    /// Whether the leader's offset range has changed since it responded.
    must_retry: bool,
}

impl Replicas {
    /// Begins to apply a leader's response for one partition. Each part gets one [`Change::Applied`].
    pub fn apply_part<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        (id, part): (PartId, ReplicatedPart),
        wall: &dyn Fn() -> Timestamp,
        now: Instant,
    ) -> Progress {
        let key = part.partition;
        let Some(plan) = self.online(store, key).ok().and_then(|partition| plan(&partition, id, &part))
        else {
            return self.reply_to_fetcher(id, FetchContinuation::Stop);
        };
        let Plan { decision, removal, divergent, must_retry } = plan;
        let truncated = if let Some(Removal::RecordsFrom(to)) = removal { Some(to) } else { None };
        let from = divergent.map(|records| records.from).or(truncated);
        if from.is_some_and(|from| self.blocks_truncation(store, key, from, now)) {
            return self.reply_to_fetcher(id, FetchContinuation::Again);
        }
        if removal.is_some()
            && let Some(resource) = store.lacking(key, &[Resource::UnusedFiles, Resource::ActiveFile], now)
        {
            return Progress::Blocked(resource, Operation::Replicate(id, part));
        }
        if let Some(progress) = divergent.and_then(|records| self.set_aside(store, id, key, records)) {
            return progress;
        }
        let sequel = match (decision.action, part.found) {
            (FollowerAction::Append | FollowerAction::AppendFrom(_), ReplicatedPayload::Records(bytes)) => {
                Sequel::Append(bytes)
            }
            (_, ReplicatedPayload::Tiered(remote)) => Sequel::SkipTo(remote),
            _ => Sequel::None,
        };
        match removal {
            Some(removal) => self.truncate(store, removal, decision, sequel),
            None if must_retry => self.reply_to_fetcher(id, FetchContinuation::Again),
            None => self.continue_part(store, decision, Ok(sequel), wall, now),
        }
    }

    /// Continues with a response after the truncation that it needs, if any.
    pub fn continue_part<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        decision: Decision,
        sequel: Result<Sequel, NotApplied>,
        wall: &dyn Fn() -> Timestamp,
        now: Instant,
    ) -> Progress {
        match &sequel {
            Ok(Sequel::Append(batches)) => {
                return self.append_replicated(store, decision, batches, wall, now);
            }
            Ok(Sequel::SkipTo(_)) => self.update_fetcher(store, decision.key),
            _ => {}
        }
        self.part_applied(store, &decision, sequel.map(drop))
    }

    /// Reports the fetcher's next step.
    fn part_applied<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        &Decision { id, key, action, ref response }: &Decision,
        applied: Result<(), NotApplied>,
    ) -> Progress {
        let step = match applied {
            Ok(()) => next(action, response.from, self.adopt_leader_offsets(store, key, response)),
            Err(NotApplied::NoSpace) => FetchContinuation::Again,
            Err(NotApplied::DirectoryFailed) => FetchContinuation::Stop,
        };
        // An earlier fsync may have just sent an assignment, which a reply could overtake.
        if matches!(step, FetchContinuation::From(position) if position.is_early()) {
            self.update_fetcher(store, key);
            return self.reply_to_fetcher(id, FetchContinuation::Later);
        }
        self.reply_to_fetcher(id, step)
    }

    fn reply_to_fetcher(&mut self, id: PartId, next: FetchContinuation) -> Progress {
        self.changes.push_back(Change::Applied(id, next));
        Progress::Done
    }

    /// Applies the leader's high watermark and log start offset. Returns the fetch position.
    fn adopt_leader_offsets<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        response: &LeaderResponse,
    ) -> Option<FetchPosition> {
        let mut replica = self.get_mut(store, key)?;
        let (position, ours) =
            (replica.open.position(replica.log).map(|(_, it)| it), replica.log.log_start());
        if !matches!(response.found, FetchOutcome::Records { .. }) {
            return position;
        }
        let missing = replica.log.missing_prefix();
        let lacks_start = missing.as_ref().map(|missing| missing.is_confirmed(ours, response.start));
        missing.take_if(|_| lacks_start == Some(false));
        let (advance, _) = replica.open.follower_mut().update_offsets(response);
        if advance.is_some() {
            replica.changed(Step { advance, ..Step::default() });
        }
        let start = response.start.min(replica.open.high_watermark());
        let (may_be_outdated, has_remote_prefix) =
            (replica.open.may_be_outdated, replica.log.has_remote_prefix());
        lacks_start.into_iter().for_each(|lacks_start| self.set_lacks_records(key, lacks_start));
        if may_be_outdated || has_remote_prefix {
            self.unmark_if_current(store, key, Some(response.high_watermark));
            self.untier_without_store(store, key, Some(response.start));
        }
        if start > ours {
            store.request_start(key, start);
        }
        position
    }

    fn blocks_truncation<D: Disk>(
        &mut self,
        store: &Store<D>,
        key: PartitionKey,
        to: Offset,
        now: Instant,
    ) -> bool {
        let (Some(open), Some(log)) = (self.map.open_mut(key), store.log(key)) else { return false };
        let epoch = open.epoch();
        open.repair.as_mut().is_some_and(|repair| repair.blocks_truncation(log.damage_from(to), epoch, now))
    }

    /// Requests a copy of the records, unless one is running or has just failed. Returns `None` if the
    /// follower may truncate them.
    fn set_aside<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        id: PartId,
        key: PartitionKey,
        records: DivergentRecords,
    ) -> Option<Progress> {
        let divergent = &mut self.map.open_mut(key)?.divergent;
        Some(match *divergent {
            Some((copied, DivergentCopy::Done)) if copied == records => return None,
            _ if store.is_setting_aside(key) => self.reply_to_fetcher(id, FetchContinuation::Later),
            Some((_, DivergentCopy::Failed)) => {
                *divergent = None;
                self.reply_to_fetcher(id, FetchContinuation::Again)
            }
            _ => {
                *divergent = Some((records, DivergentCopy::Copying));
                self.changes.push_back(Change::Applied(id, FetchContinuation::Later));
                store.set_aside(key, records)
            }
        })
    }

    /// Lets the follower fetch again after a copy. Its log may have been truncated or removed meanwhile.
    pub fn copy_ended<D: Disk>(&mut self, store: &Store<D>, key: PartitionKey, may_truncate: bool) {
        if let Some((_, copy)) = self.map.open_mut(key).and_then(|open| open.divergent.as_mut()) {
            *copy = if may_truncate { DivergentCopy::Done } else { DivergentCopy::Failed };
        }
        self.update_fetcher(store, key);
    }

    fn truncate<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        removal: Removal,
        decision: Decision,
        sequel: Sequel,
    ) -> Progress {
        if let Some(open) = self.map.open_mut(decision.key).filter(|_| removal.removes_records()) {
            open.copy = Generation::default();
            // A complete copy stays valid, because the truncation may find the disk full and be repeated.
            open.divergent.take_if(|(_, copy)| *copy != DivergentCopy::Done);
            self.changes.push_back(Change::Altered(decision.key));
        }
        store.truncate(removal, decision, sequel)
    }

    /// Passes the log's offsets to the replication state, after a truncation has made this `removal`.
    pub fn log_truncated<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        removal: Option<Removal>,
        now: Instant,
    ) {
        self.changes.push_back(Change::Altered(key));
        let (Some(removal), Some(open), Some(log)) = (removal, self.map.open_mut(key), store.log(key)) else {
            return;
        };
        let (ends, follower) = (ends(log), open.follower_mut());
        if let Removal::All(_) = removal {
            follower.started_over(ends);
            store.report_high_watermarks([(key, follower.high_watermark())]);
        } else if follower.truncated(ends).is_some() {
            store.report_high_watermarks([(key, follower.high_watermark())]);
        }
        self.changes.push_back(Change::Event(Event::Truncated { partition: key, end: ends.log }));
        if removal.removes_records() {
            open.divergent = None;
            open.repair.iter_mut().for_each(|repair| repair.restart(now));
            self.changes.push_back(Change::Event(Event::Synced { partition: key, end: ends.durable }));
        }
    }

    /// Begins the append of a leader's batches.
    fn append_replicated<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        decision: Decision,
        bytes: &Bytes,
        wall: &dyn Fn() -> Timestamp,
        now: Instant,
    ) -> Progress {
        let (id, key) = (decision.id, decision.key);
        self.unmark_if_current(store, key, None);
        let Some(partition) = self.get(store, key) else {
            return self.reply_to_fetcher(id, FetchContinuation::Stop);
        };
        match plan_replicated(&partition, bytes) {
            None => {}
            Some(batches) if batches.is_empty() => return self.part_applied(store, &decision, Ok(())),
            Some(batches) if is_outdated(&partition, &batches) => self.set_lacks_records(key, true),
            Some(batches) if store.space().rejects_records() && !may_use_reserve(&partition, &batches) => {
                // The leader's log start offset may free space.
                self.adopt_leader_offsets(store, key, &decision.response);
            }
            Some(batches) => {
                let source = Source::Leader(decision, partition.log.end().0);
                return store.append(Append { key, batches, wall: wall(), source }, now);
            }
        }
        self.reply_to_fetcher(id, FetchContinuation::Again)
    }

    /// Applies the result of a follower's append at `base`.
    pub fn follower_appended<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        (decision, base): (&Decision, Offset),
        batches: &[AppendBatch],
        result: Result<(), NotApplied>,
    ) {
        if let (Ok(()), Some(replica), [.., last]) = (result, self.get_mut(store, decision.key), batches) {
            let (epoch, crc, end) = (last.header.leader_epoch, last.header.crc, replica.log.end());
            replica.open.traffic().replicated(batches);
            replica.open.follower_mut().appended(end);
            replica.changes.push_back(Change::Event(Event::Appended {
                partition: decision.key,
                epoch,
                base,
                end,
                crc,
            }));
        }
        let _done = self.part_applied(store, decision, result);
    }
}

/// `None` unless the replica follows the part's leader in its epoch.
fn plan<D: Disk>(partition: &Partition<'_, D>, id: PartId, part: &ReplicatedPart) -> Option<Plan> {
    let RoleState::Follower(follower) = &partition.role else { return None };
    if follower.leader() != Some(part.leader) || follower.epoch() != part.epoch {
        return None;
    }
    let response = leader_response(partition.log, part);
    // An assignment that the fetcher received late can have replaced a newer position.
    let is_current = follower.position() == Some(response.from);
    let action = match part.found {
        ReplicatedPayload::Tiered(_) if is_current => FollowerAction::StartOver(part.log_start),
        _ => keeping_remote_prefix(follower.handle_response(&response), partition.log, &response),
    };
    let divergent = follower.divergent_records(&response, partition.config.cleanup.compact);
    let removal = match action {
        FollowerAction::Cut(to) => Some(removal_from(partition, to, part.log_start)),
        FollowerAction::StartOver(at) | FollowerAction::AppendFrom(at) => Some(Removal::All(at)),
        FollowerAction::Append | FollowerAction::Nothing => None,
    };
    let must_retry = is_current && matches!(part.found, ReplicatedPayload::OutOfRange);
    Some(Plan {
        decision: Decision { id, key: partition.key, action, response },
        removal,
        divergent,
        must_retry,
    })
}

/// What a truncation to `to` has to remove. Compaction may have removed a record in favor of a later one
/// that is now truncated. Kafka leaves such a replica with neither, and this one fetches the log again.
fn removal_from<D: Disk>(partition: &Partition<'_, D>, to: Offset, leader_start: Offset) -> Removal {
    // Committed records outside the active segment may be under compaction right now.
    let compacted = partition.high_watermark().min(partition.log.active_base());
    if partition.config.cleanup.compact && to < partition.log.clean_to().max(compacted) {
        Removal::All(leader_start)
    } else if to < partition.log.end().0 {
        Removal::RecordsFrom(to)
    } else {
        Removal::EpochsFrom(to)
    }
}

/// Adapts an action that would discard a log with a remote prefix.
fn keeping_remote_prefix<D: Disk>(
    action: FollowerAction,
    log: &Log<D>,
    response: &LeaderResponse,
) -> FollowerAction {
    let (FollowerAction::StartOver(at) | FollowerAction::AppendFrom(at)) = action else { return action };
    match response.found {
        _ if !log.has_remote_prefix() => action,
        // The prefix agrees. This replica may be in the ISR, and must keep its committed offsets.
        FetchOutcome::Diverges { .. } if at == log.start() => FollowerAction::Cut(at),
        // A log that began there would give up remote segments that the leader still has.
        _ if at > response.start => FollowerAction::StartOver(response.start),
        _ => action,
    }
}

fn leader_response<D: Disk>(log: &Log<D>, part: &ReplicatedPart) -> LeaderResponse {
    let found = match &part.found {
        ReplicatedPayload::Records(bytes) => FetchOutcome::Records { first: first_of(bytes, part.from) },
        ReplicatedPayload::Diverges(theirs) => {
            FetchOutcome::Diverges { theirs: *theirs, ours: log.epoch_end_offset(theirs.epoch) }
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

/// Validates a leader's batches, which may be none. Returns `None` if they do not continue the log.
fn plan_replicated<D: Disk>(partition: &Partition<'_, D>, bytes: &Bytes) -> Option<Vec<AppendBatch>> {
    let from = partition.log.end().0;
    let latest = partition.log.latest_epoch().unwrap_or(LeaderEpoch(0));
    let place = ExpectedRange { from, epochs: latest..=partition.epoch(), holes: true };
    let batches = match check_replicated(bytes, place) {
        Ok(batches) => batches,
        Err(invalid) => {
            warn!(partition = %partition.key, %invalid, "the fetched batches do not continue the log; fetching again");
            return None;
        }
    };
    let whole = |(header, batch)| AppendBatch::whole(header, batch);
    let mut batches: Vec<AppendBatch> = batches.into_iter().map(whole).collect();
    // A few bytes can span many offsets, after compaction or through a producer's header. The rest is
    // fetched again.
    let first = batches.first().map_or(from, |first| first.header.base_offset);
    batches.truncate(batches.partition_point(|batch| batch.header.next_offset().0 - first.0 <= SPAN_MAX));
    Some(batches)
}

/// Whether the log may be an older copy, and must not be continued with these batches.
fn is_outdated<D: Disk>(partition: &Partition<'_, D>, batches: &[AppendBatch]) -> bool {
    let end = partition.log.end().0;
    let is_outdated = partition.may_be_outdated && !has_every_offset(end, batches.iter().map(|it| it.header));
    if is_outdated && !partition.is_corrupt() {
        warn!(partition = %partition.log.name(), %end, "the log may be from an older copy, and the leader has \
         compacted later records, which may include tombstones; replicating it again");
    }
    is_outdated
}

/// What coordinators write, the list of the remote segments, and transaction markers may use the reserve of
/// a full disk.
fn may_use_reserve<D: Disk>(partition: &Partition<'_, D>, batches: &[AppendBatch]) -> bool {
    let topic = partition.log.name().topic.as_str();
    INTERNAL_TOPICS.contains(&topic)
        || [SCHEMAS_TOPIC, REMOTE_LOG_METADATA_TOPIC].contains(&topic)
        || batches.iter().all(|batch| batch.header.is_control())
}

#[cfg(test)]
#[path = "follower_test.rs"]
mod tests;
