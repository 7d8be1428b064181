//! Invariant I90: a partition has one owner at a time, and only its owner commits for it.
//!
//! A member does not know when its session expires, and a deposed coordinator may still accept its
//! heartbeats. So two members may believe that they own a partition. But an acknowledged commit proves that
//! the member was in the group, and so had to release its partitions before another member could get them.

use super::deletions::Deletions;
use super::{CommitResult, Observed, Partition, Partitions, observed};
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;
use std::collections::BTreeMap;

const ONE_PER_EPOCH: Rule = Rule::new(
    "one_per_epoch",
    "In one epoch, a partition or task is assigned to one member. The epochs start again if the group \
     converts without members, or is deleted on request or without members and offsets.",
);
const RELEASED_FIRST: Rule = Rule::new(
    "released_first",
    "Another member gets it only after its owner has released it or was removed.",
);
const EPOCH_GROWS: Rule =
    Rule::new("epoch_grows", "The epoch of a member that owns partitions never decreases.");
const STALE_COMMIT: Rule = Rule::new(
    "stale_commit",
    "A member cannot commit after it has left, in a future epoch, or for a released partition in an old \
     epoch.",
);
const NOT_FENCED: Rule = Rule::new(
    "not_fenced",
    "A member that follows the protocol is not fenced and can commit, except at a replaced coordinator or \
     while a clock drifts.",
);
const WARMUP: Rule = Rule::new(
    "warmup",
    "Only a member that reports task offsets gets a warm-up task, and only for a stateful task.",
);

/// The state of the `one_owner` checker.
#[derive(Default)]
pub(crate) struct OneOwner {
    members: BTreeMap<String, Member>,
    /// The instance ID, or else the member ID, that has got each partition in each epoch, and the time of
    /// its heartbeat.
    owners: BTreeMap<(Partition, i32), (String, Instant)>,
    deletions: Deletions,
}

#[derive(Default)]
struct Member {
    /// The epoch of the last successful heartbeat.
    epoch: i32,
    /// The partitions that the last heartbeat reported.
    reported: Partitions,
    /// The partitions that each lost heartbeat reported. Such a heartbeat may release all others.
    lost: Vec<Partitions>,
    /// When the member gave up the last of them.
    lost_at: Instant,
    /// The partitions that the coordinator may count as the member's, each with the lowest epoch in which
    /// it may have assigned them.
    may_own: BTreeMap<Partition, i32>,
    /// The partitions that the member has got and has not released.
    holds: BTreeMap<Partition, Hold>,
}

struct Hold {
    since: Instant,
    epoch: i32,
    /// Another member that has got the partition since then, and when.
    successor: Option<(String, Instant)>,
}

impl Checker for OneOwner {
    identify!(
        "one_owner",
        "I90",
        [ONE_PER_EPOCH, RELEASED_FIRST, EPOCH_GROWS, STALE_COMMIT, NOT_FENCED, WARMUP]
    );

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((id, sent, observed)) = observed(seen) else { return };
        let member = self.members.entry(id.to_owned()).or_default();
        match observed {
            Observed::Sending { owned } => {
                member.holds.retain(|partition, _| owned.contains(partition));
                member.reported = owned.clone();
            }
            Observed::Lost => {
                member.lost.push(member.reported.clone());
                member.lost_at = context.now();
            }
            Observed::Accepted { instance, epoch, epochs_restart, assigned } => {
                member.accept(id, *epoch, assigned.as_ref(), sent, context, report);
                for partition in assigned.iter().flatten() {
                    let may_restart = |since: Instant| {
                        *epochs_restart || self.deletions.is_possible(&partition.0, since.min(sent), context)
                    };
                    let owner = instance.as_deref().unwrap_or(id);
                    let previous = self.owners.insert((partition.clone(), *epoch), (owner.to_owned(), sent));
                    if !may_restart(previous.as_ref().map_or(sent, |(_, since)| *since)) {
                        report.evaluated(ONE_PER_EPOCH);
                        if let Some((first, _)) = previous.filter(|(first, _)| first != owner) {
                            report.violation(format!(
                                "{first} and {owner} both got {partition:?} in epoch {epoch}"
                            ));
                        }
                    }
                    // A replaced coordinator may repeat an assignment of an earlier epoch.
                    let (is_current, has_order) =
                        (!context.had_replaced_leader(OFFSETS_TOPIC, sent), !may_restart(sent));
                    let replaces =
                        |hold: &Hold| hold.since < sent && (is_current || has_order && hold.epoch < *epoch);
                    self.assign(id, partition, context.now(), *epoch, replaces);
                }
            }
            Observed::Warmup { task, is_stateful, reports_offsets } => {
                report.evaluated(WARMUP);
                if !(*is_stateful && *reports_offsets) {
                    report.violation(format!("{id} got {task:?}, for which it cannot report a lag"));
                }
            }
            Observed::Invalid(what) => report.violation(format!("{id} {what}")),
            Observed::Fenced => {
                if member.must_stay(sent, context) {
                    report.evaluated(NOT_FENCED);
                    report.violation(format!("{id} was fenced although it had followed the protocol"));
                }
            }
            Observed::Commit { epoch, partition, result: CommitResult::Acknowledged, .. } => {
                for (topic, _) in member.holds.keys().chain([partition]) {
                    self.deletions.committed(topic, sent, context);
                }
                report.evaluated(RELEASED_FIRST);
                if member.lost.is_empty() {
                    report.evaluated(STALE_COMMIT);
                }
                member
                    .check_commit(id, *epoch, partition, sent)
                    .into_iter()
                    .for_each(|it| report.violation(it));
            }
            Observed::Deleting(deletion) => self.deletions.begin(deletion),
            Observed::Deleted(_, result) => self.deletions.end(*result, context.now()),
            Observed::Commit { .. } | Observed::Fetched { .. } => {}
        }
    }
}

impl OneOwner {
    /// Records that a heartbeat has assigned a partition to a member.
    fn assign(
        &mut self,
        id: &str,
        partition: &Partition,
        now: Instant,
        epoch: i32,
        replaces: impl Fn(&Hold) -> bool,
    ) {
        for (other, member) in &mut self.members {
            if other == id {
                member.holds.entry(partition.clone()).or_insert(Hold { since: now, successor: None, epoch });
            } else if let Some(hold) = member.holds.get_mut(partition).filter(|hold| replaces(hold)) {
                hold.successor.get_or_insert((id.to_owned(), now));
            }
        }
    }
}

impl Member {
    /// Applies the response to a heartbeat that the coordinator has accepted.
    fn accept(
        &mut self,
        id: &str,
        epoch: i32,
        assigned: Option<&Partitions>,
        sent: Instant,
        context: &Context,
        report: &mut Report,
    ) {
        if !self.reported.is_empty() && self.lost.is_empty() {
            report.evaluated(EPOCH_GROWS);
            if (0..self.epoch).contains(&epoch) {
                report.violation(format!("{id} went back from epoch {} to {epoch}", self.epoch));
            }
        }
        if assigned.is_some() {
            self.expire_lost_heartbeats(sent, context);
        }
        let with_epoch = |partition: &Partition| {
            (partition.clone(), self.may_own.get(partition).copied().unwrap_or(self.epoch).min(epoch))
        };
        self.may_own = self.reported.iter().chain(assigned.into_iter().flatten()).map(with_epoch).collect();
        self.epoch = epoch;
        if self.must_stay(sent, context) {
            report.evaluated(NOT_FENCED);
        }
    }

    /// Whether nothing since `time` lets a coordinator reject the member within its session timeout.
    fn must_stay(&self, time: Instant, context: &Context) -> bool {
        self.lost.is_empty()
            && !context.had_replaced_leader(OFFSETS_TOPIC, time)
            && !context.conditions.faults.kinds_since(&[FaultKind::ClockDrift], time)
    }

    /// Ends the exemption for lost heartbeats, if none of them can arrive after `time`.
    fn expire_lost_heartbeats(&mut self, time: Instant, context: &Context) {
        if !context.conditions.faults.may_delay(self.lost_at, time) {
            let lost = std::mem::take(&mut self.lost);
            self.holds.retain(|held, _| lost.iter().all(|owned| owned.contains(held)));
        }
    }

    fn check_commit(&self, id: &str, epoch: i32, partition: &Partition, sent: Instant) -> Option<String> {
        if self.epoch < 0 && self.lost.is_empty() {
            return Some(format!("{id} committed for {partition:?} after it had left the group"));
        }
        if epoch < self.may_own.get(partition).copied().unwrap_or(self.epoch) && self.lost.is_empty() {
            return Some(format!(
                "{id} committed for {partition:?} in the stale epoch {epoch}, after its release"
            ));
        }
        let mut held =
            self.holds.iter().filter(|(held, _)| self.lost.iter().all(|owned| owned.contains(held)));
        held.find_map(|(held, hold)| {
            let (other, _) = hold.successor.as_ref().filter(|(_, got_at)| *got_at < sent)?;
            Some(format!("{id} could commit after {other} had got {held:?}, which {id} had not released"))
        })
    }
}
