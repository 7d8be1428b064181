//! A shard's corrupt logs, from the first report to the repair of their segments (`repair`) or of the whole
//! replica (`replication::replica_repair`).
//!
//! ```text
//! found when open ─ marked as lost ─▶ removed, assigned ─▶ Corrupt ─┬─ a complete replica leads ─▶ repaired
//! found while opening, after any retries of a read ──────▶ Corrupt  └─ this replica is elected ──▶ repaired
//! ```
//!
//! Nothing on disk changes before the repair, so a restart finds the same corruption, and an operator can
//! still salvage the files. The state ends when the log is open again.

use super::repair::LogRepair;
use super::replica::{Corrupt, Opening, Replica};
use super::state::{Change, Replicas};
use crate::corruption::CorruptLogStatus;
use crate::messages::offsets::{Listing, OffsetQuery, OffsetRequester, Target};
use crate::messages::repair::PendingRepair;
use crate::messages::replica::Role;
use crate::store::{CorruptLog, Stage, Store};
use log::{Damage, ValidPrefix};
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Disk, Event};
use std::sync::Arc;
use tracing::warn;

impl Replicas {
    /// Records whether an open log lacks records that it cannot append, so that all of it has to be
    /// replicated again (`store::missing_prefix`, `store::outdated_logs`).
    pub fn set_lacks_records(&mut self, key: PartitionKey, lacks_records: bool) {
        self.set_damage(key, lacks_records.then_some(Damage::Start), |damage| damage == Damage::Start);
    }

    /// Records the damage of an open log that has none yet, or removes damage of the same kind.
    fn set_damage(&mut self, key: PartitionKey, damage: Option<Damage>, is_same_kind: fn(Damage) -> bool) {
        let Some(open) = self.map.open_mut(key) else { return };
        match (damage, open.damage) {
            (Some(_), None) => {
                open.damage = damage;
                self.suspects.insert(key);
                self.corruption.wake();
            }
            (None, Some(known)) if is_same_kind(known) => open.damage = None,
            _ => {}
        }
    }

    /// Drops the suspects that are neither corrupt nor under repair.
    fn prune_suspects(&mut self) {
        let is_suspect = |it: &Replica| {
            it.corruption().is_some()
                || it.as_open().is_some_and(|open| open.is_corrupt() || open.is_under_repair())
        };
        self.suspects.retain(|key| self.map.0.get(key).is_some_and(is_suspect));
    }

    /// The logs that the repair task has to report or to count.
    pub fn list_corrupt<D: Disk>(&mut self, store: &Store<D>) -> Vec<CorruptLogStatus> {
        self.prune_suspects();
        let status = |&key: &PartitionKey| {
            let Some(partition) = self.get(store, key) else {
                let is_unreadable = self.map.0.get(&key)?.corruption()?.is_unreadable;
                let refetched_bytes = self.follower_prefix(key).map(|prefix| prefix.rest_bytes());
                return Some(CorruptLogStatus {
                    partition: key,
                    is_open: false,
                    is_unreadable,
                    refetched_bytes,
                });
            };
            let from = match partition.damage? {
                damage @ Damage::Segment(at) if keeps_prefix(damage, partition.config.cleanup.compact) => at,
                _ => Offset::ZERO,
            };
            let refetched_bytes = Some(partition.log.size_bytes_from(from));
            Some(CorruptLogStatus { partition: key, is_open: true, is_unreadable: false, refetched_bytes })
        };
        self.suspects.iter().filter_map(status).collect()
    }

    /// The part of its valid prefix that a closed log keeps if it fetches the rest.
    fn follower_prefix(&self, key: PartitionKey) -> Option<ValidPrefix> {
        let (assignment, prefix) = self.map.closed(key)?;
        let is_kept =
            keeps_prefix(prefix.damage(), assignment.config.cleanup.compact) && !prefix.is_only_remote();
        Some(if is_kept { (**prefix).clone() } else { (**prefix).clone().into_nothing() })
    }

    /// Repairs a closed log, after the controller has found a complete leader. The replica must have seen its
    /// mark, or it could open the shorter log in an epoch in which it counts as complete.
    pub fn repair_as_follower(&mut self, key: PartitionKey, now: Instant) {
        if let Some((assignment, _)) = self.map.closed(key)
            && assignment.is_lost
            && matches!(assignment.role, Role::Follower { leader: Some(_), .. })
            && let Some(prefix) = self.follower_prefix(key)
        {
            self.start_repair(key, Arc::new(prefix), now);
        }
    }

    /// Repairs a closed log that the controller has elected although it was marked as lost.
    pub(super) fn repair_as_leader(&mut self, key: PartitionKey, now: Instant) {
        if let Some((assignment, prefix)) = self.map.closed(key) {
            warn!(topic = &*assignment.topic, partition = %key.index, end = %prefix.end(), "elected with the valid prefix of a corrupt log, which is the most complete replica");
            self.start_repair(key, prefix.clone(), now);
        }
    }

    fn start_repair(&mut self, key: PartitionKey, prefix: Arc<ValidPrefix>, now: Instant) {
        if let Some(Replica::Corrupt(corrupt)) = self.map.0.get_mut(&key)
            && let Corrupt { log, found } = &mut **corrupt
            && let Some((assignment, _)) = found.take()
        {
            let corruption = Some(CorruptLog { stage: Stage::Repairing(prefix), ..log.clone() });
            self.changes.push_back(Change::Event(Event::Left { partition: key }));
            self.queue(key, Opening { assignment, turn: None, corruption, waiting: Vec::new() }, now);
        }
    }

    /// The response to the controller's query about a log that is not open.
    pub fn closed_offset(&self, query: &OffsetQuery) -> Result<Listing, ErrorCode> {
        let closed = self.map.closed(query.partition).filter(|(it, _)| it.role.epoch() == query.epoch);
        match (closed, query.requester, query.target) {
            (Some((_, prefix)), _, Target::RecordsUpTo(epoch)) => {
                Ok(Listing::Incomplete(prefix.records_up_to(epoch)))
            }
            (Some(_), OffsetRequester::Debugger, _) => Err(ErrorCode::CorruptMessage),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Removes the mark of a log that may be outdated, if it leads, is empty, or has reached the leader's
    /// high watermark.
    pub(super) fn unmark_if_current<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        committed: Option<Offset>,
    ) {
        let Some(open) = self.map.open_mut(key).filter(|open| open.may_be_outdated) else { return };
        let Some((start, end)) = store.log(key).map(|log| (log.start(), log.end().0)) else { return };
        if committed.is_some_and(|committed| committed <= end) || start == end || open.leader().is_ok() {
            open.may_be_outdated = false;
            store.remove_outdated_mark(key);
        }
    }

    /// Ends a remote prefix on a broker that has no object store any more, and so no manager. `leader_start`
    /// is the log start offset in a response to a follower.
    pub(super) fn untier_without_store<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        leader_start: Option<Offset>,
    ) {
        let log =
            store.log(key).filter(|log| !self.has_remote && log.has_remote_prefix() && !log.is_tiered());
        let Some(own) = log.map(|log| log.start()) else { return };
        let Ok(partition) = self.online(store, key) else { return };
        match leader_start {
            _ if partition.is_corrupt() => {}
            None if partition.leader().is_ok() => store.request_start(key, own),
            Some(theirs) if theirs < own => self.refetch_remote_prefix(store, key),
            _ => {}
        }
    }

    /// Replicates a log again, because only another replica has its remote prefix.
    pub fn refetch_remote_prefix<D: Disk>(&mut self, store: &Store<D>, key: PartitionKey) {
        if let Some(log) = store.log(key).filter(|log| log.has_remote_prefix()) {
            warn!(partition = %log.name(), local_start = %log.start(), "another replica has earlier records that this one cannot read from an object store; replicating the log again");
            self.set_lacks_records(key, true);
        }
    }

    /// Records a failed read in the segment that has `offset`.
    pub fn suspect<D: Disk>(&mut self, store: &Store<D>, key: PartitionKey, offset: Offset, now: Instant) {
        let (Some(open), Some(log)) = (self.map.open_mut(key), store.log(key)) else { return };
        let base = log.segment_bases().take_while(|base| *base <= offset).last();
        let Some(base) = base.filter(|base| *base >= log.first_needed()) else { return };
        open.repair.get_or_insert_default().suspect(base, base == log.active_base(), now);
        self.suspects.insert(key);
        self.corruption.wake_segment_repair();
    }

    /// The repair of an open log, if it has one.
    pub fn repair_mut(&mut self, key: PartitionKey) -> Option<&mut LogRepair> {
        self.map.open_mut(key)?.repair.as_deref_mut()
    }

    /// Lists the repairs that remain.
    pub fn list_repairs<D: Disk>(&mut self, store: &Store<D>, now: Instant) -> Vec<PendingRepair> {
        self.prune_suspects();
        let mut pending = Vec::new();
        for key in self.suspects.clone() {
            let (Some(open), Some(log)) = (self.map.open_mut(key), store.log(key)) else { continue };
            let Some(mut repair) = open.repair.take() else { continue };
            let suffix = repair.prune(log, open.epoch(), now);
            if !repair.plans.is_empty() {
                let min = log.topic_config().min_insync_replicas as usize;
                let leader = open.leader().ok().filter(|_| suffix.is_none());
                let unserved =
                    leader.and_then(|it| repair.unserved(log, it.isr().members().count() > min, now));
                pending.push(repair.pending(key, unserved, now));
                open.repair = Some(repair);
            }
            self.set_damage(key, suffix.map(Damage::Segment), |damage| matches!(damage, Damage::Segment(_)));
        }
        pending
    }
}

/// Whether a follower continues from the valid prefix. In a compacted log, the leader may have removed a
/// tombstone or a transaction marker that follows the prefix and applies to a record in it.
fn keeps_prefix(damage: Damage, is_compacted: bool) -> bool {
    damage == Damage::End || (damage != Damage::Start && !is_compacted)
}
