//! Invariant I52: a quorum whose voters change never has two disjoint majorities (KIP-853).
//!
//! * Each voter set in a log differs from the previous one by at most one voter.
//! * A leader appends a new set only when the previous set and a record of its own epoch are committed.
//! * A leader was elected by a majority of the latest set in its log.
//! * A snapshot has the set that was committed at its end, or the initial set if the log has none there.
//! * An acknowledged change is committed, and the idle cluster describes the latest committed set.
//! * With auto-join, every controller ends up as a voter, and removes only the voters of its replaced disks.
//! * `controller_registrations` has the rule for UnregisterController.
//!
//! `committed` checks that each commit has a majority of the voter set.

use super::committed::METADATA;
use super::controller_registrations::{ControllerRegistrations, Step, UNREGISTERED};
use super::voter_files::{Replica, VoterFiles, Voters, is_majority, list};
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::{BrokerId, Instant, LeaderEpoch, Offset};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const ONE_CHANGE: Rule =
    Rule::new("one_change", "Each voter set in a log differs from the previous one by at most one voter.");
const PREVIOUS_COMMITTED: Rule = Rule::new(
    "previous_committed",
    "A leader appends a new set only when the previous one and a record of its own epoch are committed.",
);
const ELECTED: Rule =
    Rule::new("elected", "A majority of the latest set in a leader's log has voted for that leader.");
const SNAPSHOT: Rule = Rule::new("snapshot", "A snapshot has the set that was committed at its end.");
const ACKNOWLEDGED: Rule = Rule::new("acknowledged", "An acknowledged change of the voters is committed.");
const DESCRIBED: Rule = Rule::new(
    "described",
    "DescribeQuorum returns the committed set, also after a power loss on all machines.",
);
const AUTO_JOINED: Rule = Rule::new(
    "auto_joined",
    "With auto-join, each controller becomes a voter with its current disk, and only an operator removes that voter.",
);

/// What the harness or an operator has observed about the voters.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A node's files, after one of its events.
    Files(BrokerId, VoterFiles),
    /// AddRaftVoter or RemoveRaftVoter has succeeded.
    Changed { replica: Replica, added: bool },
    /// DescribeQuorum has returned these voters, and no change was in progress.
    Described(Voters),
    /// An operator is about to send RemoveRaftVoter.
    Removing(Replica),
    /// These controllers have auto-join, and the operator has waited for them without adding any.
    AutoJoined(Vec<BrokerId>),
    /// An operator changes the registration of this controller, which does not run.
    Registration(BrokerId, Step),
}

/// The state of the `voter_sets` checker.
#[derive(Default)]
pub(crate) struct VoterSets {
    nodes: BTreeMap<BrokerId, Node>,
    /// The replicas that have voted for each candidate of each epoch.
    votes: BTreeMap<(LeaderEpoch, BrokerId), BTreeSet<Replica>>,
    /// The set with which the nodes were formatted. The first leader appends it after some other records.
    initial: Option<Voters>,
    /// The committed sets by offset, each with the time of its commit.
    committed: BTreeMap<Offset, (Voters, Instant)>,
    high_watermark: Offset,
    /// The replicas whose removal an operator has requested.
    removals: BTreeSet<Replica>,
    registrations: ControllerRegistrations,
}

#[derive(Default)]
struct Node {
    files: VoterFiles,
    /// The epoch that the node has just won. Its files follow.
    elected: Option<LeaderEpoch>,
    leadership: Option<Leadership>,
}

#[derive(Default)]
struct Leadership {
    /// The offset of the epoch's first record.
    start: Option<Offset>,
    high_watermark: Offset,
}

impl Checker for VoterSets {
    identify!(
        "voter_sets",
        "I52",
        [
            ONE_CHANGE,
            PREVIOUS_COMMITTED,
            ELECTED,
            SNAPSHOT,
            ACKNOWLEDGED,
            DESCRIBED,
            AUTO_JOINED,
            UNREGISTERED,
        ]
    );

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Event { broker, event } => self.event(*broker, event, context.now()),
            Seen::Audited(Audited { began, what: Observation::Voters(observed), .. }) => match observed {
                Observed::Files(broker, files) => self.files(*broker, files, report),
                Observed::Changed { replica, added } => self.check_change(*replica, *added, *began, report),
                Observed::Described(voters) => self.check_description(voters, report),
                Observed::Removing(replica) => _ = self.removals.insert(*replica),
                Observed::AutoJoined(ids) => ids.iter().for_each(|id| self.check_auto_join(*id, report)),
                Observed::Registration(id, step) => {
                    self.registrations.see(*id, *step, *began, context.now(), report)
                }
            },
            _ => {}
        }
    }
}

impl VoterSets {
    fn event(&mut self, broker: BrokerId, event: &Event, now: Instant) {
        // A static quorum has no nodes here.
        let Some(node) = self.nodes.get_mut(&broker) else { return };
        match event {
            Event::Voted { partition: METADATA, epoch, candidate } => {
                let replica = node.files.directory.map(|directory| (broker, directory));
                self.votes.entry((*epoch, *candidate)).or_default().extend(replica);
            }
            Event::BecameLeader { partition: METADATA, epoch } => {
                (node.elected, node.leadership) = (Some(*epoch), Some(Leadership::default()));
            }
            Event::BecameFollower { partition: METADATA, .. }
            | Event::Recovered { partition: METADATA, .. } => node.leadership = None,
            Event::Appended { partition: METADATA, base, .. } => {
                if let Some(leadership) = &mut node.leadership {
                    leadership.start.get_or_insert(*base);
                }
            }
            Event::HighWatermark { partition: METADATA, to } => {
                if let Some(leadership) = &mut node.leadership {
                    leadership.high_watermark = *to;
                }
                if *to > self.high_watermark {
                    let sets = node.files.log.range(self.high_watermark..*to);
                    self.committed.extend(sets.map(|(offset, voters)| (*offset, (voters.clone(), now))));
                    self.high_watermark = *to;
                }
            }
            _ => {}
        }
    }

    /// The set that is in effect after the committed records below `end`.
    fn set_below(&self, end: Offset) -> Option<&Voters> {
        self.committed.range(..end).next_back().map(|(_, (voters, _))| voters).or(self.initial.as_ref())
    }

    fn files(&mut self, broker: BrokerId, files: &VoterFiles, report: &mut Report) {
        // A process may have died between persisting a vote and reporting it.
        if let Some((vote, directory)) = files.vote.zip(files.directory) {
            self.votes.entry(vote).or_default().insert((broker, directory));
        }
        if let Some((Offset::ZERO, voters)) = &files.snapshot
            && !voters.is_empty()
        {
            self.initial.get_or_insert_with(|| voters.clone());
        }
        report.evaluated_if(files.snapshot.as_ref().is_some_and(|(end, _)| *end > Offset::ZERO), SNAPSHOT);
        if let Some((end, voters)) = files.snapshot.as_ref().filter(|(end, _)| *end > Offset::ZERO)
            && self.set_below(*end) != Some(voters)
        {
            report.violation(format!(
                "broker {broker}: snapshot {end} has the voters {}, which were not committed there",
                list(voters)
            ));
        }
        let node = self.nodes.entry(broker).or_default();
        for (offset, voters) in files.log.iter().filter(|(at, set)| node.files.log.get(at) != Some(set)) {
            let Some(previous) = files.below(*offset).filter(|previous| *previous != voters) else {
                continue;
            };
            let change = format!("the voters {} to {} at offset {offset}", list(previous), list(voters));
            report.evaluated(ONE_CHANGE);
            if previous.symmetric_difference(voters).count() > 1 {
                report.violation(format!("the log of broker {broker} changes {change} in one step"));
            }
            report.evaluated_if(node.leadership.is_some(), PREVIOUS_COMMITTED);
            if let Some(Leadership { start, high_watermark }) = node.leadership
                && (start.is_none_or(|start| start >= high_watermark)
                    || files.log.range(..offset).any(|(earlier, _)| *earlier >= high_watermark))
            {
                report.violation(format!(
                    "broker {broker} changed {change} before it had committed the previous set and a record \
                     of its epoch: its high watermark is {high_watermark}"
                ));
            }
        }
        if let Some(epoch) = node.elected.take() {
            let votes = self.votes.entry((epoch, broker)).or_default();
            let voters = files.latest().cloned().unwrap_or_default();
            report.evaluated(ELECTED);
            if !is_majority(votes, &voters) {
                report.violation(format!(
                    "broker {broker} became leader of epoch {epoch} with the votes of {}, but its voters are {}",
                    list(votes),
                    list(&voters)
                ));
            }
        }
        node.files = files.clone();
    }

    /// A set that was the latest committed one at some time during the request must reflect the change.
    fn check_change(&self, replica: Replica, added: bool, began: Instant, report: &mut Report) {
        report.evaluated(ACKNOWLEDGED);
        for (voters, committed_at) in self.committed.values().rev() {
            if voters.contains(&replica) == added {
                return;
            }
            if *committed_at < began {
                break;
            }
        }
        let change = if added { "addition" } else { "removal" };
        report.violation(format!("the {change} of voter {} was acknowledged, but not committed", replica.0));
    }

    fn check_auto_join(&self, id: BrokerId, report: &mut Report) {
        report.evaluated(AUTO_JOINED);
        let replica = self.nodes.get(&id).and_then(|node| Some((id, node.files.directory?)));
        let is_in = |set: &Voters| replica.is_some_and(|replica| set.contains(&replica));
        let was_voter: Vec<bool> = self.committed.values().map(|(voters, _)| is_in(voters)).collect();
        if was_voter.last() != Some(&true) {
            report.violation(format!("controller {id} has not joined the voters with its current disk"));
        } else if !was_voter.is_sorted() && !is_in(&self.removals) {
            report.violation(format!("voter {id} was removed, but no operator had requested that"));
        }
    }

    fn check_description(&self, voters: &Voters, report: &mut Report) {
        let committed = self.committed.values().next_back().map(|(set, _)| set.clone()).unwrap_or_default();
        report.evaluated(DESCRIBED);
        if committed != *voters {
            report.violation(format!(
                "DescribeQuorum returned the voters {}, but {} are committed",
                list(voters),
                list(&committed)
            ));
        }
    }
}

#[cfg(test)]
#[path = "voter_sets_test.rs"]
mod tests;
