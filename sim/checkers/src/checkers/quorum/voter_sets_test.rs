//! Tests that `voter_sets` and `committed` report what could give a dynamic quorum two disjoint majorities.

use super::*;
use crate::checkers::quorum::committed::Committed;
use crate::checkers::support::history_builder::{B1, HistoryBuilder};
use crate::checkers::{Checkers, with_events};
use model::{BrokerId, DurableEnd, LogEnd, Uuid};

const EPOCH: LeaderEpoch = LeaderEpoch(1);
const BROKEN: [&str; 1] = ["voter_sets"];

fn replica(id: i32) -> Replica {
    (BrokerId(id), Uuid([id as u8; 16]))
}

fn set(ids: &[i32]) -> Voters {
    ids.iter().copied().map(replica).collect()
}

/// Five nodes, of which 1, 2 and 3 are the initial voters. Node 1 leads.
struct Quorum {
    history: HistoryBuilder,
    log: BTreeMap<Offset, Voters>,
}

impl Quorum {
    fn elected_by(voters: &[i32]) -> Quorum {
        let checkers = vec![with_events(VoterSets::default()), with_events(Committed::new(3))];
        let quorum = Quorum { history: HistoryBuilder::with(Checkers::with(checkers)), log: BTreeMap::new() };
        let vote = Event::Voted { partition: METADATA, epoch: EPOCH, candidate: B1 };
        let quorum = voters.iter().fold((1..=5).fold(quorum, Quorum::files), |it, id| it.event(*id, &vote));
        quorum.event(1, &Event::BecameLeader { partition: METADATA, epoch: EPOCH }).files(1)
    }

    /// The leader has committed the initial voters at offset 0.
    fn running() -> Quorum {
        Quorum::elected_by(&[1, 2]).appends(&[1, 2, 3]).commits(&[1, 2])
    }

    fn event(self, broker: i32, event: &Event) -> Quorum {
        Quorum { history: self.history.event_of(broker, event.clone()), ..self }
    }

    fn observed(self, observed: Observed) -> Quorum {
        Quorum { history: self.history.later(1).audited(1, Observation::Voters(observed)), ..self }
    }

    fn files(self, broker: i32) -> Quorum {
        self.files_with(broker, |_| {})
    }

    fn files_with(self, broker: i32, edit: impl FnOnce(&mut VoterFiles)) -> Quorum {
        let (directory, snapshot) = (Some(replica(broker).1), Some((Offset::ZERO, set(&[1, 2, 3]))));
        let mut files = VoterFiles { directory, vote: None, snapshot, log: self.log.clone() };
        edit(&mut files);
        self.observed(Observed::Files(BrokerId(broker), files))
    }

    /// All nodes append a voter set.
    fn appends(mut self, voters: &[i32]) -> Quorum {
        let base = Offset(self.log.len() as i64);
        self.log.insert(base, set(voters));
        let end = LogEnd(Offset(base.0 + 1));
        let appended = Event::Appended { partition: METADATA, epoch: EPOCH, base, end, crc: 0 };
        (1..=5).fold(self, |quorum, id| quorum.event(id, &appended).files(id))
    }

    /// The leader commits its log after these nodes have fsynced it.
    fn commits(self, durable_on: &[i32]) -> Quorum {
        let to = Offset(self.log.len() as i64);
        let synced = Event::Synced { partition: METADATA, end: DurableEnd(to) };
        let quorum = durable_on.iter().fold(self, |quorum, id| quorum.event(*id, &synced));
        quorum.event(1, &Event::HighWatermark { partition: METADATA, to })
    }

    #[track_caller]
    fn violates(self, checkers: &[&str]) {
        self.history.assert_violations(checkers);
    }
}

#[test]
fn leader_needs_a_majority_of_its_voters() {
    Quorum::elected_by(&[1, 3]).violates(&[]);
    Quorum::elected_by(&[1, 4, 5]).violates(&BROKEN);
}

#[test]
fn one_voter_changes_at_a_time() {
    Quorum::running().appends(&[1, 2, 3, 4]).commits(&[1, 2, 4]).appends(&[1, 2, 4]).violates(&[]);
    Quorum::running().appends(&[1, 2, 4]).violates(&BROKEN);
    Quorum::running().appends(&[1, 2, 3, 4]).appends(&[1, 2, 3, 4, 5]).violates(&BROKEN);
}

#[test]
fn new_leader_commits_a_record_before_it_changes_the_voters() {
    Quorum::elected_by(&[1, 2]).appends(&[1, 2]).violates(&BROKEN);
}

#[test]
fn commit_needs_a_majority_of_the_new_set() {
    Quorum::running().appends(&[1, 2, 3, 4]).commits(&[1, 2, 5]).violates(&["committed"]);
    Quorum::running().appends(&[2, 3]).commits(&[1, 2]).violates(&["committed"]);
    Quorum::running().appends(&[1, 2]).commits(&[1, 2]).appends(&[1]).commits(&[1]).violates(&[]);
}

#[test]
fn replaced_disk_does_not_count_as_the_voter() {
    let replaced =
        Quorum::running().appends(&[1, 2]).files_with(2, |files| files.directory = Some(Uuid([9; 16])));
    replaced.commits(&[1, 2]).violates(&["committed"]);
}

#[test]
fn snapshot_has_the_committed_voters() {
    for (voters, violations) in [(&[1, 2, 3][..], &[][..]), (&[1, 2], &BROKEN)] {
        let snapshot = Some((Offset(1), set(voters)));
        let quorum = Quorum::running().appends(&[1, 2]).files_with(2, |files| files.snapshot = snapshot);
        quorum.violates(violations);
    }
}

#[test]
fn snapshot_before_the_first_voters_record_has_the_initial_voters() {
    for (voters, violations) in [(&[1, 2, 3][..], &[][..]), (&[1, 2], &BROKEN)] {
        let snapshot = Some((Offset(1), set(voters)));
        Quorum::elected_by(&[1, 2]).files_with(2, |files| files.snapshot = snapshot).violates(violations);
    }
}

#[test]
fn responses_reflect_the_committed_voters() {
    let pending = || Quorum::running().appends(&[1, 2]);
    for observed in
        [Observed::Changed { replica: replica(3), added: false }, Observed::Described(set(&[1, 2]))]
    {
        pending().commits(&[1, 2]).observed(observed.clone()).violates(&[]);
        pending().observed(observed).violates(&BROKEN);
    }
}

#[test]
fn auto_join_adds_every_controller_and_removes_none() {
    let joined = |quorum: Quorum, ids: &[i32]| {
        quorum.observed(Observed::AutoJoined(ids.iter().copied().map(BrokerId).collect()))
    };
    joined(Quorum::running(), &[1, 2, 3]).violates(&[]);
    joined(Quorum::running(), &[4]).violates(&BROKEN);
    let replaced = Quorum::running().files_with(3, |files| files.directory = Some(Uuid([9; 16])));
    joined(replaced, &[3]).violates(&BROKEN);
    let rejoined = |quorum: Quorum| {
        joined(quorum.appends(&[1, 2]).commits(&[1, 2]).appends(&[1, 2, 3]).commits(&[1, 2]), &[3])
    };
    rejoined(Quorum::running()).violates(&BROKEN);
    rejoined(Quorum::running().observed(Observed::Removing(replica(3)))).violates(&[]);
}

#[test]
fn registration_lasts_exactly_until_it_is_removed() {
    use Step::*;
    let after_registration = |steps: &[Step]| {
        let steps = [Registering, Registered, Unregistering].iter().chain(steps);
        steps.fold(Quorum::running(), |quorum, step| {
            quorum.observed(Observed::Registration(BrokerId(9), *step))
        })
    };
    after_registration(&[Unregistered, Unregistering, NotRegistered]).violates(&[]);
    after_registration(&[Unregistered, Unregistering, Unregistered]).violates(&BROKEN);
    after_registration(&[Unsupported, Unregistering, NotRegistered]).violates(&BROKEN);
    // A request without a response may have taken effect.
    after_registration(&[Unregistering, NotRegistered]).violates(&[]);
    after_registration(&[Unregistered, Registering, Unregistering, Unregistered]).violates(&[]);
}
