//! How one partition changes: its new ISR, the replicas that may lead although they left it, and who leads.
//!
//! **Eligible leader replicas** (KIP-966). A leader does not commit while its ISR is smaller than
//! `min.insync.replicas`. So whoever leaves an ISR and makes it that small, or left it since, still has everything
//! that is committed: it is remembered in the ELR, and may lead when the ISR is empty.
//!
//! ```text
//!   ISR ≥ min.insync.replicas:   the ELR is empty
//!   ISR < min.insync.replicas:   ELR = (ELR ∪ old ISR) − new ISR − who lost data when it went down
//!   ISR empty:                   no leader, until a member of the ELR is available: then it is the ISR
//!   ISR and ELR empty:           nobody is known to have everything; when the last leader is available the
//!                                replicas' logs are compared (`recovery`), and whoever leads is to recover first
//! ```
//!
//! Members of the ELR that are not available stay in it. The last leader is remembered while there is none. Where the
//! feature is not finalized the last member of an ISR stays in it when it goes, as nobody else may have its records.
//!
//! **Replicas that move** (`reassignment`) have arrived when the ISR says so, whatever made it do that. Whoever loses his
//! replica then is in no ISR and no ELR any more, and a leader among them gives way. Where anybody goes the leader's epoch ends,
//! so that what he asks late is of the past.
//!
//! An *unclean* election, where the topic allows it, takes any replica that is available when nothing else is left: of several,
//! the one that a comparison names. What the leader lacks is lost: it alone is the ISR, and nobody is eligible.

use super::reassignment::Assignment;
use crate::image::replay::LEADER_UNCHANGED;
use crate::image::snapshot::{broker_ids, directory_ids};
use crate::image::topic::{LeaderRecovery, Partition};
use model::{BrokerId, PartitionKey};
use records::metadata::PartitionChangeRecord;

/// Who is preferred when several replicas may lead, and how far an election goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// The first replica; else as little change as possible.
    Preferred,
    /// The leader stays where it may.
    Online,
    /// As `Online`, and anybody when nobody may lead.
    Unclean,
}

/// What is known of the replicas' logs, for an election in which nobody is known to have everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compared {
    /// Nothing: where there is a choice, nobody is elected for now.
    NotYet,
    /// This one should lead. None: there is no saying, and the last leader does, or else the first replica that is available.
    Best(Option<BrokerId>),
}

/// What holds for all partitions of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    /// Eligible leader replicas are a finalized feature.
    pub elr: bool,
    /// `min.insync.replicas`: the size of an ISR below which nothing is committed, or all replicas where there are fewer.
    pub min_isr: usize,
    /// `unclean.leader.election.enable`.
    pub unclean: bool,
}

/// What a partition is to be.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    /// Its replicas. A move is ended here when it is over.
    pub assignment: Assignment,
    /// The ISR, before anybody is elected.
    pub isr: Vec<BrokerId>,
    /// Whether its leader has yet to recover.
    pub recovery: LeaderRecovery,
    /// A replica that may have lost records.
    pub lost: Option<BrokerId>,
    /// How a leader is elected.
    pub election: Election,
    /// Who is, if it is an unclean one.
    pub compared: Compared,
}

impl Target {
    /// What the partition is, with an election.
    pub(crate) fn of(partition: &Partition, election: Election) -> Target {
        let (assignment, isr) = (Assignment::of(partition), partition.isr.clone());
        Target {
            assignment,
            isr,
            recovery: partition.recovery,
            lost: None,
            election,
            compared: Compared::NotYet,
        }
    }
}

/// The change that makes a partition what it is to be, or none when it is that already. `may_lead` says which
/// replicas are available.
pub(crate) fn change(
    key: PartitionKey,
    partition: &Partition,
    target: Target,
    rules: Rules,
    may_lead: &dyn Fn(BrokerId) -> bool,
) -> Option<PartitionChangeRecord> {
    let Target { mut assignment, mut isr, mut recovery, lost, election, compared } = target;
    complete(&mut assignment, &mut isr, rules);
    let mut elr = match rules.elr {
        true => eligible(partition, &isr, lost, rules.min_isr.min(assignment.replicas.len())),
        // Of when the feature was finalized. The first change forgets it, until then it holds.
        false => sorted(partition.elr.clone()),
    };
    elr.retain(|member| assignment.replicas.contains(member));
    let (leader, unclean) =
        elect(partition, &assignment.replicas, (&isr, &elr), (election, compared), rules, may_lead);
    if let Some(leader) = leader.filter(|_| leader != partition.leader) {
        if unclean {
            (isr, elr, recovery) = (vec![leader], Vec::new(), LeaderRecovery::Recovering);
        } else if elr.contains(&leader) {
            isr = vec![leader];
            elr.retain(|member| *member != leader);
        }
        // He may be all that a move has waited for.
        complete(&mut assignment, &mut isr, rules);
        // Where he may commit alone, nobody is eligible besides: fewer have to be in sync than when the ELR grew.
        if isr.len() >= rules.min_isr.min(assignment.replicas.len()) {
            elr.clear();
        }
    }
    if !rules.elr {
        elr.clear();
        if isr.is_empty() {
            isr.clone_from(&partition.isr);
        }
    }
    let Assignment { replicas, directories, removing, adding } = assignment;
    let last_known = last_known(partition, leader, &replicas, &elr).filter(|_| rules.elr);
    let leaves = partition.replicas.iter().any(|id| !replicas.contains(id));
    let record = PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        isr: (isr != partition.isr).then(|| broker_ids(&isr)),
        leader: match leader {
            same if same == partition.leader && !leaves => LEADER_UNCHANGED,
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
    let nothing = PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        ..PartitionChangeRecord::default()
    };
    (record != nothing).then_some(record)
}

/// Ends a move that is over.
fn complete(assignment: &mut Assignment, isr: &mut Vec<BrokerId>, rules: Rules) {
    if let Some(completed) = assignment.completed(isr, rules.min_isr) {
        isr.retain(|member| completed.replicas.contains(member));
        *assignment = completed;
    }
}

/// Who led last, where that becomes another: known while nobody leads.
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
    // Whoever led last may have no replica any more. Another one that had everything will do.
    let has_replica = last.iter().all(|id| replicas.contains(id));
    let last = if has_replica { last } else { elr.first().copied().into_iter().collect() };
    (last != *known).then(|| broker_ids(&last))
}

/// The replicas outside of `isr` that have everything committed, ascending.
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

/// Who leads, and whether it may lack what is committed.
fn elect(
    partition: &Partition,
    replicas: &[BrokerId],
    (isr, elr): (&[BrokerId], &[BrokerId]),
    (election, compared): (Election, Compared),
    rules: Rules,
    may_lead: &dyn Fn(BrokerId) -> bool,
) -> (Option<BrokerId>, bool) {
    let set = if isr.is_empty() { elr } else { isr };
    let eligible = |id: &BrokerId| set.contains(id) && may_lead(*id);
    let first = |of: &[BrokerId]| of.iter().copied().find(|id| eligible(id));
    let preferred = match election {
        Election::Preferred => first(&replicas[..1]),
        Election::Online | Election::Unclean => None,
    };
    let stays = || partition.leader.filter(|leader| eligible(leader));
    if let Some(leader) = preferred.or_else(stays).or_else(|| first(replicas)) {
        return (Some(leader), false);
    }
    let last = match partition.last_known_elr.as_slice() {
        [last] if rules.elr && set.is_empty() && may_lead(*last) => Some(*last),
        _ => None,
    };
    let anybody = || match election {
        Election::Unclean => replicas.iter().copied().find(|id| may_lead(*id)),
        Election::Preferred | Election::Online => None,
    };
    let Some(unclean) = last.or_else(anybody) else { return (None, true) };
    let is_rival = |id: &BrokerId| *id != unclean && (election != Election::Unclean || may_lead(*id));
    let leader = match compared {
        // Without eligible replicas the ISR would go on saying of whoever has gone that it has everything.
        Compared::NotYet => Some(unclean).filter(|_| !rules.elr || !replicas.iter().any(is_rival)),
        Compared::Best(best) => best.filter(|id| replicas.contains(id) && may_lead(*id)).or(Some(unclean)),
    };
    (leader, true)
}

#[cfg(test)]
#[path = "partition_change_test.rs"]
mod tests;

#[cfg(test)]
#[path = "partition_change_prop.rs"]
mod properties;
