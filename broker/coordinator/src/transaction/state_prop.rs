//! Property test of the coordinator under any interleaving of requests, retries, commits and failovers.
//!
//! A request may use any id and epoch that a response has ever named, under either protocol, so every late
//! copy of a request is included. After every step:
//!
//! * replaying the log gives the coordinator's state;
//! * markers match a decision that is committed and not yet completed;
//! * an acknowledged EndTxn has its decision in the committed log;
//! * retries of a request that bumps the epoch get the same response, and an epoch ends only one way;
//! * no two new producers get the same id and epoch, and none gets the reserved epoch.
//!
//! Once the requests stop, every transaction completes and every request has exactly one response.

use super::*;
use crate::transaction::fixture::*;
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Action {
    /// InitProducerId, from a new producer or from the one that is this many back among the known ones.
    Init(Option<usize>),
    Add(usize, i32, Protocol),
    Verify(usize, i32),
    End(usize, bool, Protocol),
    Commit(usize),
    WriteMarkers,
    Pass(Duration),
    /// A new coordinator has this many uncommitted records, and takes this many committed ones for
    /// uncommitted.
    FailOver(usize, usize),
}

fn action() -> impl Strategy<Value = Action> {
    let back = || prop_oneof![4 => Just(0), 2 => Just(1), 1 => 2..5usize];
    let protocol = || prop_oneof![1 => Just(Protocol::Classic), 2 => Just(Protocol::EpochBump)];
    prop_oneof![
        2 => prop::option::of(back()).prop_map(Action::Init),
        5 => (back(), 0..3, protocol()).prop_map(|(back, index, protocol)| Action::Add(back, index, protocol)),
        1 => (back(), 0..3).prop_map(|(back, index)| Action::Verify(back, index)),
        5 => (back(), any::<bool>(), protocol()).prop_map(|(back, commit, it)| Action::End(back, commit, it)),
        6 => (1..4usize).prop_map(Action::Commit),
        4 => Just(Action::WriteMarkers),
        1 => prop_oneof![Just(HOLD_TIME), Just(TIMEOUT)].prop_map(Action::Pass),
        1 => (0..3usize, 0..3usize).prop_map(|(kept, unknown)| Action::FailOver(kept, unknown)),
    ]
}

struct Model {
    fixture: Fixture,
    /// The records that no coordinator can lose.
    durable: usize,
    known: Vec<Producer>,
    unanswered: BTreeMap<Token, Operation>,
    /// The first response to InitProducerId for each epoch.
    inits: BTreeMap<Producer, Producer>,
    /// The outcome and the response of the first acknowledged EndTxn that bumped each epoch.
    ends: BTreeMap<Producer, (bool, Producer)>,
}

impl Model {
    fn run(&mut self, action: Action) {
        let known = |back: usize| self.known[self.known.len().saturating_sub(back + 1)];
        let operation = match action {
            Action::Init(back) => Some(init(back.map(known))),
            Action::Add(back, index, protocol) => Some(add(known(back), &[index], protocol)),
            Action::Verify(back, index) => Some(verify(known(back), &[index])),
            Action::End(back, commit, protocol) => {
                Some(Operation::End { producer: known(back), commit, protocol })
            }
            _ => None,
        };
        if let Some(operation) = operation {
            self.unanswered.insert(self.fixture.send(operation.clone()), operation);
        }
        match action {
            Action::Commit(records) => self.fixture.commit(records),
            Action::WriteMarkers => drop(self.fixture.write_markers()),
            Action::Pass(time) => self.fixture.pass(time),
            Action::FailOver(kept, unknown) => {
                self.fixture.fail_over(self.durable + kept, self.durable.saturating_sub(unknown));
                self.unanswered.clear();
            }
            _ => {}
        }
        self.durable = self.durable.max(self.fixture.committed);
        self.check_state();
        let committed = self.fixture.committed;
        let is_sent =
            |(response, end): &mut (Response, usize)| response.when == When::Now || *end <= committed;
        for (response, end) in self.fixture.responses.extract_if(.., is_sent).collect::<Vec<_>>() {
            let operation = self.unanswered.remove(&response.token).expect("one response for each request");
            if let Ok(success) = response.result {
                self.check_success(&operation, success, end);
            }
        }
    }

    fn check_state(&self) {
        let (fixture, replayed) = (&self.fixture, self.fixture.replayed());
        // Records of version 0 lack the tagged fields.
        if fixture.environment.transaction_version > 0 {
            assert_eq!(replayed.describe(ID), fixture.core.describe(ID));
        }
        assert_eq!(replayed.metadata_bytes(), fixture.core.metadata_bytes());
        assert!(fixture.markers.len() <= 1);
        if let Some(markers) = fixture.markers.first() {
            for record in &fixture.log[fixture.committed - 1..] {
                let value = record.value.as_ref().unwrap();
                assert!(value.state.is_completing(), "{markers:?} for {value:?}");
                assert_eq!(transitions::is_committed(value), Some(markers.commit));
                assert_eq!(producer(value.producer_id.0, value.producer_epoch), markers.producer);
                assert_eq!(value.partitions, markers.partitions);
            }
        }
    }

    /// `end` is the length of the log when the response was generated.
    fn check_success(&mut self, operation: &Operation, success: Success, end: usize) {
        assert!(end <= self.durable, "{operation:?} succeeded on records that may be lost");
        let Success::Producer(next) = success else { return };
        assert!((0..i16::MAX).contains(&next.epoch));
        match *operation {
            Operation::Init { current: None, .. } => assert!(!self.known.contains(&next)),
            Operation::Init { current: Some(current), .. } => {
                assert_eq!(*self.inits.entry(current).or_insert(next), next);
            }
            Operation::End { producer: sender, commit, protocol } => {
                let bump = i16::from(protocol == Protocol::EpochBump);
                let values = self.fixture.log[..end].iter().filter_map(|record| record.value.as_ref());
                // As in Kafka, a classic EndTxn with the result of a bump counts as a retry. If the bump gave
                // the producer a new id, the decision has the old id and the reserved epoch.
                let rotated = self.ends.iter().find(|(old, (_, new))| {
                    protocol == Protocol::Classic && *new == sender && old.id != sender.id
                });
                let rotated = rotated.map(|(old, _)| (old.id, i16::MAX));
                let mut decisions = values.filter(|value| {
                    let decided = (value.producer_id, value.producer_epoch);
                    value.state.is_completing()
                        && (decided == (sender.id, sender.epoch + bump) || Some(decided) == rotated)
                });
                assert!(
                    decisions.any(|value| transitions::is_committed(value) == Some(commit)),
                    "{operation:?}"
                );
                if protocol == Protocol::EpochBump {
                    assert_eq!(*self.ends.entry(sender).or_insert((commit, next)), (commit, next));
                }
            }
            _ => unreachable!("only InitProducerId and EndTxn return a producer"),
        }
        if !self.known.contains(&next) {
            self.known.push(next);
        }
    }
}

proptest! {
    #[test]
    fn transaction_invariants_hold_under_retries_and_failovers(
        actions in prop::collection::vec(action(), 1..120),
        level in 0..=2i16,
        epoch in prop_oneof![Just(0), 32760..=32766i16],
    ) {
        let (fixture, first) = Fixture::at_epoch(level, epoch);
        let (unanswered, inits, ends) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut model = Model { fixture, durable: 1, known: vec![first], unanswered, inits, ends };
        actions.into_iter().for_each(|action| model.run(action));
        for _ in 0..3 {
            for action in [Action::Pass(TIMEOUT), Action::Commit(usize::MAX), Action::WriteMarkers] {
                model.run(action);
            }
        }
        prop_assert!(!is_unfinished(model.fixture.value()), "{:?}", model.fixture.value());
        prop_assert!(model.unanswered.is_empty(), "{:?}", model.unanswered);
        prop_assert!(model.fixture.core.deadlines.is_empty() && model.fixture.core.unsent.is_empty());
    }
}
