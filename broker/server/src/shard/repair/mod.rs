//! A shard's open logs with damaged or suspected segments. `replication::segment_repair` asks for their steps
//! and runs them, `plan` chooses the steps, and `steps` begins and ends them.
//!
//! A failed read is only a suspicion, because its error may be transient or its log may have changed. An
//! inspection then decides. The log stays open and in the ISR throughout, and is not compacted.

pub(crate) mod plan;
pub(crate) mod steps;

use super::Shard;
use log::{Action, Log};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use plan::{Obstacle, Plan, Step};
use runtime::{Disk, Runtime};
use std::collections::{BTreeMap, BTreeSet};

/// The time for which consumers or a truncation wait for a repair, before the broker takes another way.
const PATIENCE: Duration = Duration::from_secs(3);

/// Size limit: the shard's partitions.
pub(crate) type Repairs = BTreeMap<PartitionKey, LogRepair>;

/// The repair of one log.
#[derive(Default)]
pub(crate) struct LogRepair {
    /// By base offset. Size limit: the log's segments.
    plans: BTreeMap<Offset, Plan>,
    /// The first offset that each inspected segment cannot serve.
    found: BTreeMap<Offset, Offset>,
    since: Instant,
    /// When a read has last failed.
    reported_at: Instant,
    /// The segment with a defect that a truncation would have to read.
    blocks_truncation: Option<Offset>,
}

/// A log under repair, as its shard lists it.
pub struct PendingRepair {
    pub partition: PartitionKey,
    /// The segments whose next steps are due, each with whether that step is a copy.
    pub due: Vec<(Offset, bool)>,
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
        self.found.retain(|base, _| self.plans.contains_key(base));
        self.blocks_truncation.take_if(|base| !self.plans.contains_key(base));
    }

    /// Inspects all segments again, after the log has changed.
    fn restart(&mut self, now: Instant) {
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
        let repair =
            self.repairs.entry(key).or_insert_with(|| LogRepair { since: now, ..LogRepair::default() });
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
        repair.blocks_truncation = self.partitions[&key].log.damage_from(to);
        let is_undecided =
            |(base, plan): (_, &Plan)| plan.step == Step::Inspect && !repair.found.contains_key(base);
        repair.blocks_truncation.is_some()
            || (self.rt.now().since(repair.since) < PATIENCE && repair.plans.iter().any(is_undecided))
    }

    /// Lists the repairs that remain.
    pub(crate) fn list_repairs(&mut self) -> Vec<PendingRepair> {
        let (now, mut pending) = (self.rt.now(), Vec::new());
        for (key, mut repair) in std::mem::take(&mut self.repairs) {
            let partition = &self.partitions[&key];
            repair.prune(&partition.log, now);
            let takes_long = now.since(repair.since) >= PATIENCE;
            let given_up =
                repair.plans.iter().filter(|(_, plan)| plan.replaces_suffix).map(|(base, _)| *base);
            let suffix = given_up.chain(repair.blocks_truncation.filter(|_| takes_long)).min();
            let unserved = (partition.log.damaged_segments())
                .find(|it| matches!(it.action, Action::ReplaceBatches | Action::ReplaceSegment))
                .and_then(|it| Some(partition.log.start().max(*repair.found.get(&it.offsets.start)?)))
                .filter(|_| takes_long && suffix.is_none() && partition.leader().is_ok());
            self.set_corrupt_suffix(key, suffix);
            if !repair.plans.is_empty() {
                let due = repair.plans.iter().filter(|(_, plan)| plan.due <= now);
                let due = due
                    .map(|(base, it)| (*base, matches!(it.step, Step::Copy(_) | Step::CopyPrefix(_))))
                    .collect();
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
        let repair =
            self.repairs.get(&key).filter(|_| self.partitions[&key].log.damaged_segments().next().is_some());
        let obstacle = repair.and_then(|it| it.plans.values().filter_map(|plan| plan.obstacle).max());
        (repair.is_some() || self.is_open_and_corrupt(key)).then_some(RepairStatus { obstacle })
    }
}
