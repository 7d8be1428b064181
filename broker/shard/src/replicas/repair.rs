//! The repair of an open log with damaged or suspected segments. `replication::segment_repair` asks for its
//! steps and runs them, `repair_plan` chooses the steps, and the cleanup begins and ends them.
//!
//! A failed read is only a suspicion, because its error may be transient or its log may have changed. An
//! inspection then decides. The log stays open and in the ISR throughout, and is not compacted.

use super::repair_plan::{Plan, Step};
use crate::messages::repair::{Obstacle, PendingRepair};
use log::{Action, Log};
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionKey};
use runtime::Disk;
use std::collections::{BTreeMap, BTreeSet};

/// The time for which consumers or a truncation wait for a repair, before the broker takes another way.
const WAIT_MAX: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub struct LogRepair {
    /// By base offset. Size limit: the log's segments.
    pub plans: BTreeMap<Offset, Plan>,
    /// When a read has last failed.
    reported_at: Instant,
    blocked: Option<BlockedTruncation>,
}

/// A truncation that would have to read a segment with a defect.
#[derive(Clone, Copy, Debug)]
struct BlockedTruncation {
    segment: Offset,
    /// The leader epoch in which the follower has to truncate.
    epoch: LeaderEpoch,
    since: Instant,
}

impl LogRepair {
    /// Records a failed read in the segment at `base`.
    pub(super) fn suspect(&mut self, base: Offset, is_active: bool, now: Instant) {
        self.reported_at = now;
        self.plans
            .entry(base)
            .and_modify(|plan| plan.reported_again(now))
            .or_insert(Plan::new(is_active, now));
    }

    /// Inspects all segments again, after the log has changed.
    pub fn restart(&mut self, now: Instant) {
        self.blocked = None;
        self.plans.values_mut().for_each(|plan| *plan = Plan::new(plan.step == Step::Confirm, now));
    }

    pub(super) fn obstacle(&self) -> Option<Obstacle> {
        self.plans.values().filter_map(|plan| plan.obstacle).max()
    }

    /// Whether a truncation has to wait, because it would fail on a corrupt segment. `damaged` is the first
    /// one that it would read.
    pub(super) fn blocks_truncation(
        &mut self,
        damaged: Option<Offset>,
        epoch: LeaderEpoch,
        now: Instant,
    ) -> bool {
        let since = self.blocked.map_or(now, |it| it.since);
        self.blocked = damaged.map(|segment| BlockedTruncation { segment, epoch, since });
        let is_undecided =
            |it: &Plan| it.step == Step::Inspect && it.found_at.is_none() && now.since(it.since) < WAIT_MAX;
        self.blocked.is_some() || self.plans.values().any(is_undecided)
    }

    /// Drops the plans of segments that no longer exist, and the suspicions that have ended. Returns the
    /// segment from which the log has to be replicated again, if there is one.
    pub(super) fn prune<D: Disk>(
        &mut self,
        log: &Log<D>,
        epoch: LeaderEpoch,
        now: Instant,
    ) -> Option<Offset> {
        let needed = log.first_needed()..log.end().0;
        let bases: BTreeSet<Offset> = log.segment_bases().filter(|it| needed.contains(it)).collect();
        self.plans
            .retain(|base, plan| bases.contains(base) && (plan.step != Step::Confirm || now < plan.due));
        self.blocked.take_if(|it| it.epoch != epoch || !self.plans.contains_key(&it.segment));
        let blocked = self.blocked.filter(|it| now.since(it.since) >= WAIT_MAX).map(|it| it.segment);
        let given_up = self.plans.iter().filter(|(_, plan)| plan.replaces_suffix).map(|(base, _)| *base);
        given_up.chain(blocked).min()
    }

    /// The offset for which a leader hands its partition over. `is_dispensable` is whether acks=all would
    /// succeed without it, because a handover takes it out of the ISR for a moment.
    pub(super) fn unserved<D: Disk>(
        &self,
        log: &Log<D>,
        is_dispensable: bool,
        now: Instant,
    ) -> Option<Offset> {
        let readable =
            log.damaged_segments().filter(|it| matches!(it.action, Action::Compare | Action::RebuildIndexes));
        let readable: BTreeSet<Offset> = readable.map(|it| it.offsets.start).collect();
        let (base, plan) = self.plans.iter().find(|(base, plan)| {
            !readable.contains(base)
                && now.since(plan.since) >= WAIT_MAX
                && (plan.obstacle.is_some() || (is_dispensable && plan.found_at.is_some()))
        })?;
        Some(plan.found_at.unwrap_or(*base).max(log.start()))
    }

    pub(super) fn pending(
        &self,
        partition: PartitionKey,
        unserved: Option<Offset>,
        now: Instant,
    ) -> PendingRepair {
        let due = [false, true].map(|is_copy| {
            let due = self.plans.iter().filter(|(_, it)| it.due <= now && it.step.is_copy() == is_copy);
            due.min_by_key(|(_, plan)| plan.due).map(|(base, _)| *base)
        });
        PendingRepair { partition, due, unserved, reported_at: self.reported_at }
    }
}
