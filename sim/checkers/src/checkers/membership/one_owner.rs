//! Invariant I90: a partition has one owner at a time, and only its owner commits for it.
//!
//! A member does not know when its session expires, and a deposed coordinator may still accept its
//! heartbeats. So two members may believe that they own a partition. But an acknowledged commit proves that
//! the member was in the group, and so had to release its partitions before another member could get them.

use super::{CommitResult, Observed, Partition, Partitions, observed};
use crate::checkers::{Checker, Context, Report, Seen};
use std::collections::BTreeMap;

/// The state of the `one_owner` checker.
#[derive(Default)]
pub(crate) struct OneOwner {
    members: BTreeMap<String, Member>,
    /// The instance ID, or else the member ID, that has got each partition in each epoch.
    owners: BTreeMap<(Partition, i32), String>,
}

#[derive(Default)]
struct Member {
    /// The epoch of the last successful heartbeat.
    epoch: i32,
    /// The partitions that the last heartbeat reported.
    reported: Partitions,
    /// The partitions that each lost heartbeat reported. Such a heartbeat may release all others.
    lost: Vec<Partitions>,
    /// The partitions that the coordinator may count as the member's, each with the lowest epoch in which
    /// it may have assigned them.
    may_own: BTreeMap<Partition, i32>,
    /// The partitions that the member has got and has not released.
    holds: BTreeMap<Partition, Hold>,
}

struct Hold {
    since: u64,
    epoch: i32,
    /// Another member that has got the partition since then, and when.
    successor: Option<(String, u64)>,
}

impl Checker for OneOwner {
    fn name(&self) -> &'static str {
        "one_owner"
    }

    fn invariant(&self) -> &'static str {
        "I90"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((id, sent, observed)) = observed(seen) else { return };
        let member = self.members.entry(id.to_owned()).or_default();
        match observed {
            Observed::Sending { owned } => {
                member.holds.retain(|partition, _| owned.contains(partition));
                member.reported = owned.clone();
            }
            Observed::Lost => member.lost.push(member.reported.clone()),
            Observed::Accepted { instance, epoch, epochs_restart, assigned } => {
                if (0..member.epoch).contains(epoch) && !member.reported.is_empty() && member.lost.is_empty()
                {
                    report.violation(format!("{id} went back from epoch {} to {epoch}", member.epoch));
                }
                let with_epoch = |partition: &Partition| {
                    (
                        partition.clone(),
                        member.may_own.get(partition).copied().unwrap_or(member.epoch).min(*epoch),
                    )
                };
                member.may_own =
                    member.reported.iter().chain(assigned.iter().flatten()).map(with_epoch).collect();
                member.epoch = *epoch;
                // A deposed coordinator may repeat an assignment of an earlier epoch.
                let replaces = |hold: &Hold| {
                    hold.since < sent
                        && (context.conditions.undisturbed_since(sent)
                            || (hold.epoch < *epoch && !epochs_restart))
                };
                for partition in assigned.iter().flatten() {
                    let owner = instance.as_deref().unwrap_or(id);
                    let first = self.owners.entry((partition.clone(), *epoch)).or_insert(owner.to_owned());
                    if first != owner && !epochs_restart {
                        report.violation(format!(
                            "{first} and {owner} both got {partition:?} in epoch {epoch}"
                        ));
                    }
                    self.assign(id, partition, context.now, *epoch, replaces);
                }
            }
            Observed::Invalid(what) => report.violation(format!("{id} {what}")),
            Observed::Fenced => {
                let conditions = &context.conditions;
                if member.lost.is_empty() && conditions.undisturbed_since(sent) && !conditions.unsteady_clocks
                {
                    report.violation(format!("{id} was fenced although it had followed the protocol"));
                }
            }
            Observed::Commit { epoch, partition, result: CommitResult::Acknowledged, .. } => {
                member
                    .check_commit(id, *epoch, partition, sent)
                    .into_iter()
                    .for_each(|it| report.violation(it));
            }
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
        now: u64,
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
    fn check_commit(&self, id: &str, epoch: i32, partition: &Partition, sent: u64) -> Option<String> {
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
