//! Computes the change to one partition: its ISR, its ELR and its leader.
//!
//! **Eligible leader replicas** (KIP-966). A leader does not commit while its ISR is smaller than
//! `min.insync.replicas`. A replica that leaves the ISR at or after that point therefore has all committed
//! records. It is kept in the ELR and can lead when the ISR is empty.
//!
//! ```text
//!   ISR ≥ min.insync.replicas:   the ELR is empty
//!   ISR < min.insync.replicas:   ELR = (ELR ∪ old ISR) − new ISR − replicas that may have lost data
//!   ISR empty:                   no leader until an ELR member is available, which then becomes the ISR
//!   ISR and ELR empty:           no replica is known to be complete; once the last leader is available, the
//!                                logs are compared (`unclean_recovery`); the new leader must recover
//! ```
//!
//! Unavailable replicas stay in the ELR. The last leader is recorded while the partition is leaderless. If
//! the feature is not finalized, the last ISR member stays in the ISR when it goes offline, because it may
//! have the only copy.
//!
//! **Reassignments** (`reassignment`) complete when the ISR satisfies them, whatever changed the ISR. Removed
//! replicas then leave the ISR and ELR, and a removed leader is replaced. Removing any replica bumps the
//! leader epoch, which fences its delayed requests.
//!
//! An *unclean* election, if the topic allows it, is the last resort and accepts any available original
//! replica. A log comparison chooses among several, and only a comparison can choose a replica that is being
//! added (`image::adding`). Records that the new leader lacks are lost: it becomes the whole ISR, and the ELR
//! is cleared.

use super::reassignment::Assignment;
use crate::image::replay::LEADER_UNCHANGED;
use crate::image::snapshot::{broker_ids, directory_ids};
use crate::image::topic::{LeaderRecovery, Partition};
use model::{BrokerId, DirectoryId, PartitionKey};
use records::metadata::PartitionChangeRecord;

/// The election strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// Elect the first replica if possible, and otherwise change as little as possible.
    Preferred,
    /// Keep the current leader if it is still eligible.
    Online,
    /// Like `Online`, but elect any available original replica if none is eligible.
    Unclean,
}

/// The result of comparing the replicas' logs, for an election with no replica that is known to be complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogComparison {
    /// The logs have not been compared. If there are several candidates, no leader is elected yet.
    Pending,
    /// The replica with the best log. With `None`, the last leader or else the first available original
    /// replica is elected.
    Best(Option<BrokerId>),
}

/// The election settings of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ElectionRules {
    /// Whether the ELR feature is finalized.
    pub elr: bool,
    /// `min.insync.replicas`: the ISR size needed to commit, capped at the replication factor.
    pub min_isr: usize,
    /// `unclean.leader.election.enable`.
    pub unclean: bool,
}

/// The requested state of a partition, before the election.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    /// The replica assignment. A finished reassignment is completed as part of the change.
    pub assignment: Assignment,
    /// The ISR before the election.
    pub isr: Vec<BrokerId>,
    /// The leader recovery state.
    pub recovery: LeaderRecovery,
    /// A replica that may have lost records.
    pub lost: Option<BrokerId>,
    /// The election strategy.
    pub election: Election,
    /// The log comparison for an unclean election.
    pub compared: LogComparison,
}

impl Target {
    /// A target with the partition's current state and the given election strategy.
    pub(crate) fn of_partition(partition: &Partition, election: Election) -> Target {
        let (assignment, isr) = (Assignment::of(partition), partition.isr.clone());
        Target {
            assignment,
            isr,
            recovery: partition.recovery,
            lost: None,
            election,
            compared: LogComparison::Pending,
        }
    }
}

/// The record that brings a partition to `target`, or `None` if nothing changes. `may_lead` returns whether a
/// replica is available.
pub(crate) fn change(
    key: PartitionKey,
    partition: &Partition,
    target: Target,
    rules: ElectionRules,
    may_lead: &dyn Fn(BrokerId) -> bool,
) -> Option<PartitionChangeRecord> {
    let Target { mut assignment, mut isr, mut recovery, lost, election, compared } = target;
    // Without the ELR feature, a leaderless partition's ISR may hold a replica that has lost its records.
    if partition.leader.is_some() || isr.iter().any(|id| may_lead(*id)) {
        complete(&mut assignment, &mut isr, rules);
    }
    let mut elr = match rules.elr {
        true => eligible(partition, &isr, lost, assignment.needed(rules.min_isr)),
        // An ELR left from when the feature was finalized is valid until this first change clears it.
        false => sorted(partition.elr.clone()),
    };
    elr.retain(|member| assignment.replicas.contains(member));
    let (leader, unclean) = elect(
        partition,
        Candidates { assignment: &assignment, isr: &isr, elr: &elr },
        election,
        compared,
        rules,
        may_lead,
    );
    if let Some(leader) = leader.filter(|_| leader != partition.leader) {
        if unclean {
            (isr, elr, recovery) = (vec![leader], Vec::new(), LeaderRecovery::Recovering);
        } else if elr.contains(&leader) {
            isr = vec![leader];
            elr.retain(|member| *member != leader);
        }
        // The new leader may complete a reassignment.
        complete(&mut assignment, &mut isr, rules);
        // If the new leader can commit alone, the ELR is invalid. The minimum ISR may have dropped since the
        // ELR grew.
        if isr.len() >= assignment.needed(rules.min_isr) {
            elr.clear();
        }
    }
    if !rules.elr {
        if isr.is_empty() {
            isr.extend(partition.isr.iter().filter(|id| assignment.replicas.contains(id)));
        }
        // A cancelled reassignment can remove the whole ISR, if the remaining ELR has enough copies.
        if isr.is_empty() && !partition.isr.is_empty() {
            isr.clone_from(&elr);
        }
        elr.clear();
    }
    let Assignment { replicas, directories, removing, adding } = assignment;
    let last_known = last_known(partition, leader, &replicas, &elr).filter(|_| rules.elr);
    let removes_replicas = partition.replicas.iter().any(|id| !replicas.contains(id));
    let record = PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        isr: (isr != partition.isr).then(|| broker_ids(&isr)),
        leader: match leader {
            same if same == partition.leader && !removes_replicas => LEADER_UNCHANGED,
            other => other.unwrap_or(BrokerId::NONE).0,
        },
        leader_recovery_state: match recovery {
            same if same == partition.recovery => -1,
            LeaderRecovery::Recovered => 0,
            LeaderRecovery::Recovering => 1,
        },
        eligible_leader_replicas: (elr != sorted(partition.elr.clone())).then(|| broker_ids(&elr)),
        last_known_elr: last_known,
        replicas: (replicas != partition.replicas).then(|| broker_ids(&replicas)),
        directories: (directories != partition.directories).then(|| directory_ids(&directories)),
        removing_replicas: (removing != partition.removing).then(|| broker_ids(&removing)),
        adding_replicas: (adding != partition.adding).then(|| broker_ids(&adding)),
    };
    let unchanged = PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        ..PartitionChangeRecord::default()
    };
    (record != unchanged).then_some(record)
}

/// Completes a reassignment if the ISR satisfies it.
fn complete(assignment: &mut Assignment, isr: &mut Vec<BrokerId>, rules: ElectionRules) {
    if let Some(completed) = assignment.completed(isr, rules.min_isr) {
        isr.retain(|member| completed.replicas.contains(member));
        *assignment = completed;
    }
}

/// The new last known leader, or `None` if it is unchanged. It is set only while the partition is leaderless.
fn last_known(
    partition: &Partition,
    leader: Option<BrokerId>,
    replicas: &[BrokerId],
    elr: &[BrokerId],
) -> Option<Vec<i32>> {
    let known = &partition.last_known_elr;
    let last = match leader {
        Some(_) if leader == partition.leader => return None,
        Some(_) => Vec::new(),
        None if known.is_empty() => partition.leader.into_iter().collect(),
        None => known.clone(),
    };
    // If the last leader is no longer a replica, an ELR member takes its place.
    let has_replica = last.iter().all(|id| replicas.contains(id));
    let last = if has_replica { last } else { elr.first().copied().into_iter().collect() };
    (last != *known).then(|| broker_ids(&last))
}

/// The replicas outside `isr` that have all committed records, in ascending order.
fn eligible(
    partition: &Partition,
    isr: &[BrokerId],
    lost: Option<BrokerId>,
    min_isr: usize,
) -> Vec<BrokerId> {
    if isr.len() >= min_isr {
        return Vec::new();
    }
    let known = partition.elr.iter().chain(&partition.isr).copied();
    sorted(known.filter(|id| !isr.contains(id) && Some(*id) != lost).collect())
}

fn sorted(mut ids: Vec<BrokerId>) -> Vec<BrokerId> {
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// The replicas among which an election chooses, as they are after the change.
struct Candidates<'a> {
    assignment: &'a Assignment,
    isr: &'a [BrokerId],
    elr: &'a [BrokerId],
}

/// Returns the new leader, and whether it may lack committed records.
fn elect(
    partition: &Partition,
    Candidates { assignment, isr, elr }: Candidates<'_>,
    election: Election,
    compared: LogComparison,
    rules: ElectionRules,
    may_lead: &dyn Fn(BrokerId) -> bool,
) -> (Option<BrokerId>, bool) {
    let replicas = assignment.replicas.as_slice();
    let set = if isr.is_empty() { elr } else { isr };
    let eligible = |id: &BrokerId| set.contains(id) && may_lead(*id);
    let first = |candidates: &[BrokerId]| candidates.iter().copied().find(|id| eligible(id));
    let preferred = match election {
        Election::Preferred => first(&replicas[..1]),
        Election::Online | Election::Unclean => None,
    };
    let stays = || partition.leader.filter(|leader| eligible(leader));
    if let Some(leader) = preferred.or_else(stays).or_else(|| first(replicas)) {
        return (Some(leader), false);
    }
    if let LogComparison::Best(Some(best)) = compared
        && replicas.contains(&best)
        && may_lead(best)
    {
        return (Some(best), true);
    }
    let last = match partition.last_known_elr.as_slice() {
        [last] if rules.elr && set.is_empty() && may_lead(*last) => Some(*last),
        _ => None,
    };
    let any_available = || match election {
        Election::Unclean => assignment.original_replicas().find(|id| may_lead(*id)),
        Election::Preferred | Election::Online => None,
    };
    let Some(unclean) = last.or_else(any_available) else { return (None, true) };
    let may_have_records = |id| may_lead(id) || partition.directory(id) == Some(DirectoryId::LOST);
    let is_rival = |id: &BrokerId| *id != unclean && (election != Election::Unclean || may_have_records(*id));
    let leader = match compared {
        // Without the ELR feature, waiting would leave an offline replica in the ISR as if it were complete.
        LogComparison::Pending => Some(unclean).filter(|_| !rules.elr || !replicas.iter().any(is_rival)),
        LogComparison::Best(_) => Some(unclean),
    };
    (leader, true)
}

#[cfg(test)]
#[path = "partition_change_test.rs"]
mod tests;

#[cfg(test)]
#[path = "partition_change_prop.rs"]
mod properties;
