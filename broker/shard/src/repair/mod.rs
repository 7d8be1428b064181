//! A shard's open logs with damaged or suspected segments. `replication::segment_repair` asks for their steps
//! and runs them, `plan` chooses the steps, and `steps` begins and ends them.
//!
//! A failed read is only a suspicion, because its error may be transient or its log may have changed. An
//! inspection then decides. The log stays open and in the ISR throughout, and is not compacted.

pub mod plan;
pub mod steps;

use super::Shard;
use super::partition::Partition;
use log::{Action, Log};
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionKey};
use plan::{Obstacle, Plan, Step};
use runtime::{Disk, Runtime};
use std::collections::{BTreeMap, BTreeSet};

/// The time for which consumers or a truncation wait for a repair, before the broker takes another way.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// Size limit: the shard's partitions.
pub(crate) type Repairs = BTreeMap<PartitionKey, LogRepair>;

/// The repair of one log.
#[derive(Default)]
pub(crate) struct LogRepair {
    /// By base offset. Size limit: the log's segments.
    plans: BTreeMap<Offset, Plan>,
    /// When a read has last failed.
    reported_at: Instant,
    blocked: Option<BlockedTruncation>,
}

/// A truncation that would have to read a segment with a defect.
#[derive(Clone, Copy)]
struct BlockedTruncation {
    segment: Offset,
    /// The leader epoch in which the follower has to truncate.
    epoch: LeaderEpoch,
    since: Instant,
}

/// A log under repair, as its shard lists it.
pub struct PendingRepair {
    pub partition: PartitionKey,
    /// The segments whose inspection and whose copy have been due longest.
    pub due: [Option<Offset>; 2],
    /// If this replica leads and its repair takes long: an offset that it cannot serve.
    pub unserved: Option<Offset>,
    /// When a read has last failed.
    pub reported_at: Instant,
}

/// An open log that is known to be corrupt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RepairStatus {
    pub obstacle: Option<Obstacle>,
}

impl LogRepair {
    /// Drops the plans of segments that no longer exist, and the suspicions that have ended.
    fn prune<D: Disk>(&mut self, log: &Log<D>, now: Instant) {
        let first = log.first_needed();
        let bases: BTreeSet<Offset> =
            log.segment_bases().filter(|it| (first..log.end().0).contains(it)).collect();
        self.plans
            .retain(|base, plan| bases.contains(base) && (plan.step != Step::Confirm || now < plan.due));
    }

    /// The offset to hand the partition over for, if this replica leads.
    fn unserved<D: Disk>(&self, partition: &Partition<D>, now: Instant) -> Option<Offset> {
        // A handover takes this replica out of the ISR for a moment, which must not fail acks=all needlessly.
        let is_dispensable =
            partition.leader().ok()?.isr().members().count() > partition.config.min_insync_replicas as usize;
        let readable = partition
            .log
            .damaged_segments()
            .filter(|it| matches!(it.action, Action::Compare | Action::RebuildIndexes));
        let readable: BTreeSet<Offset> = readable.map(|it| it.offsets.start).collect();
        let (base, plan) = self.plans.iter().find(|(base, plan)| {
            !readable.contains(base)
                && now.since(plan.since) >= WAIT_MAX
                && (plan.obstacle.is_some() || (is_dispensable && plan.found_at.is_some()))
        })?;
        Some(plan.found_at.unwrap_or(*base).max(partition.log.start()))
    }

    /// Inspects all segments again, after the log has changed.
    fn restart(&mut self, now: Instant) {
        self.blocked = None;
        self.plans.values_mut().for_each(|plan| *plan = Plan::new(plan.step == Step::Confirm, now));
    }
}

impl<R: Runtime> Shard<R> {
    /// Records a failed read in the segment that has `offset`.
    pub(crate) fn suspect_segment(&mut self, key: PartitionKey, offset: Offset) {
        let (Some(partition), now) = (self.partitions.get(&key), self.rt.now()) else { return };
        let log = &partition.log;
        let base = log.segment_bases().take_while(|base| *base <= offset).last();
        let Some(base) = base.filter(|base| *base >= log.first_needed()) else { return };
        let repair = self.repairs.entry(key).or_default();
        repair.reported_at = now;
        let plan = repair.plans.entry(base).and_modify(|plan| plan.reported_again(now));
        plan.or_insert(Plan::new(base == log.active_base(), now));
        self.others.corruption.wake_segment_repair();
    }

    /// Plans the repair of the defects with which a log was opened.
    pub(crate) fn plan_repairs(&mut self, key: PartitionKey) {
        let damaged = Vec::from_iter(self.partitions[&key].log.damaged_segments());
        damaged.into_iter().for_each(|segment| self.suspect_segment(key, segment.offsets.start));
    }

    /// Records that the log was truncated or reset.
    pub(crate) fn restart_repair(&mut self, key: PartitionKey) {
        self.repairs.get_mut(&key).into_iter().for_each(|repair| repair.restart(self.rt.now()));
    }

    /// Whether a truncation to `to` has to wait, because it would fail on a corrupt segment.
    pub(crate) fn blocks_truncation(&mut self, key: PartitionKey, to: Offset) -> bool {
        let Some(repair) = self.repairs.get_mut(&key) else { return false };
        let (partition, now) = (&self.partitions[&key], self.rt.now());
        let (epoch, since) = (partition.epoch(), repair.blocked.map_or(now, |it| it.since));
        repair.blocked =
            partition.log.damage_from(to).map(|segment| BlockedTruncation { segment, epoch, since });
        let is_undecided =
            |it: &Plan| it.step == Step::Inspect && it.found_at.is_none() && now.since(it.since) < WAIT_MAX;
        repair.blocked.is_some() || repair.plans.values().any(is_undecided)
    }

    /// Lists the repairs that remain.
    pub(crate) fn list_repairs(&mut self) -> Vec<PendingRepair> {
        let (now, mut pending) = (self.rt.now(), Vec::new());
        for (key, mut repair) in std::mem::take(&mut self.repairs) {
            let partition = &self.partitions[&key];
            repair.prune(&partition.log, now);
            repair
                .blocked
                .take_if(|it| it.epoch != partition.epoch() || !repair.plans.contains_key(&it.segment));
            let blocked = repair.blocked.filter(|it| now.since(it.since) >= WAIT_MAX).map(|it| it.segment);
            let given_up =
                repair.plans.iter().filter(|(_, plan)| plan.replaces_suffix).map(|(base, _)| *base);
            let suffix = given_up.chain(blocked).min();
            let unserved = repair.unserved(partition, now).filter(|_| suffix.is_none());
            self.set_corrupt_suffix(key, suffix);
            if !repair.plans.is_empty() {
                let due = [false, true].map(|is_copy| {
                    let due =
                        repair.plans.iter().filter(|(_, it)| it.due <= now && it.step.is_copy() == is_copy);
                    due.min_by_key(|(_, plan)| plan.due).map(|(base, _)| *base)
                });
                pending.push(PendingRepair {
                    partition: key,
                    due,
                    unserved,
                    reported_at: repair.reported_at,
                });
                self.repairs.insert(key, repair);
            }
        }
        pending
    }

    /// The status of an open log, if it is known to be corrupt.
    pub(crate) fn repair_status(&self, key: PartitionKey) -> Option<RepairStatus> {
        let repair = self.repairs.get(&key);
        let is_damaged = repair.is_some() && self.partitions[&key].log.damaged_segments().next().is_some();
        let obstacle = repair.and_then(|it| it.plans.values().filter_map(|plan| plan.obstacle).max());
        (is_damaged || obstacle.is_some() || self.is_open_and_corrupt(key))
            .then_some(RepairStatus { obstacle })
    }
}
