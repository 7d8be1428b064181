//! Property test of the transactional producer against model brokers.
//!
//! Requests are processed in any order, also long after the producer has given up on them. Responses are
//! lost, brokers return errors, transactions time out, another producer fences this one, epochs run out and
//! the cluster's `transaction.version` changes. At the end:
//!
//! * A transaction that was reported as committed is completely visible, and one that was reported as aborted
//!   or failed is not visible at all. Any other is one or the other.
//! * Each partition has its values once and in order.
//! * Without further faults, every call ends, and a producer without a fatal error commits again.

use super::*;
use crate::producer::core::ProduceBatches;
use crate::producer::retry_policy::Attempt;
use crate::producer::transaction::model::{Brokers, Client, OFFSETS, PARTITIONS, send_offset};
use proptest::prelude::*;

/// What the application does next. It begins a transaction first if none is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Send { partition: usize },
    SendOffset,
    Commit,
    Abort,
}

/// One step of a test case. `message` selects among the requests in the network.
#[derive(Clone, Copy, Debug)]
enum Step {
    Act(Action),
    /// The brokers process every request for which the producer waits, and write the markers.
    Progress,
    Process {
        message: usize,
    },
    /// The brokers process a request, but the producer gets no response or a retriable error.
    ProcessAndFail {
        message: usize,
        code: Option<ErrorCode>,
    },
    /// The producer stops waiting for a request, which stays in the network.
    GiveUp {
        message: usize,
    },
    /// A broker rejects a request without processing it.
    Reject {
        message: usize,
        code: ErrorCode,
    },
    WriteMarkers,
    Expire,
    Fence,
    SetVersion(i16),
    Wait {
        ms: u64,
    },
}

#[derive(Clone, Debug)]
enum Body {
    Coordinator(u64, Request),
    Produce(ProduceBatches),
}

#[derive(Clone, Debug)]
struct Message {
    body: Body,
    protocol: Protocol,
    awaited: bool,
}

#[derive(Debug, Default)]
struct Written {
    values: Vec<(usize, u64)>,
    /// Whether the application was told that the transaction is committed. `None` if it was not told.
    committed: Option<bool>,
}

#[derive(Debug)]
struct World {
    client: Client,
    brokers: Brokers,
    network: Vec<Message>,
    transactions: Vec<Written>,
    /// The call for whose result the application waits.
    calling: Option<Call>,
    is_open: bool,
    is_fatal: bool,
    next_value: u64,
}

impl World {
    fn new(version: i16, epoch: i16) -> World {
        let (client, brokers) = (Client::new(version), Brokers::new(version, epoch));
        let (network, transactions) = Default::default();
        let mut world = World {
            client,
            brokers,
            network,
            transactions,
            calling: None,
            is_open: false,
            is_fatal: false,
            next_value: 0,
        };
        world.call(Call::Init);
        world.send_requests();
        world
    }

    fn step(&mut self, step: Step) {
        match step {
            Step::Act(action) => self.act(action),
            Step::Progress => {
                while let Some(at) = self.network.iter().position(|message| message.awaited) {
                    self.step_message(at, |world, message| world.process(&message));
                }
                self.brokers.write_markers();
                self.client.now = self.client.now + Duration::from_millis(50);
            }
            Step::Process { message } => self.step_message(message, |world, message| world.process(&message)),
            Step::ProcessAndFail { message, code } => self.step_message(message, |world, message| {
                world.process(&Message { awaited: false, ..message.clone() });
                world.fail(&message, code);
            }),
            Step::GiveUp { message } => self.step_message(message, |world, message| {
                world.fail(&message, None);
                world.network.push(Message { awaited: false, ..message });
            }),
            Step::Reject { message, code } => {
                self.step_message(message, |world, message| world.fail(&message, Some(code)))
            }
            Step::WriteMarkers => self.brokers.write_markers(),
            Step::Expire => self.brokers.expire(),
            Step::Fence => _ = self.brokers.init(None),
            Step::SetVersion(version) => {
                self.brokers.transaction_version = version;
                self.client.manager.set_transaction_version(version);
            }
            Step::Wait { ms } => self.client.now = self.client.now + Duration::from_millis(ms),
        }
        self.send_requests();
    }

    fn step_message(&mut self, message: usize, step: impl FnOnce(&mut World, Message)) {
        if !self.network.is_empty() {
            let message = self.network.remove(message % self.network.len());
            step(self, message);
        }
    }

    fn act(&mut self, action: Action) {
        // After a timeout, the application may abort instead of repeating its call.
        if self.is_fatal || (self.calling.is_some() && !(action == Action::Abort && self.is_open)) {
            return;
        }
        if !self.is_open {
            self.call(Call::Begin);
        }
        let Some(written) = self.transactions.last_mut().filter(|_| self.is_open) else { return };
        self.next_value += 1;
        match action {
            Action::Send { partition } => {
                written.values.push((partition, self.next_value));
                self.client.push(partition, self.next_value);
            }
            Action::SendOffset => {
                written.values.push((OFFSETS, self.next_value));
                self.call(send_offset(self.next_value));
            }
            Action::Commit => self.call(Call::Commit),
            Action::Abort => self.call(Call::Abort),
        }
    }

    fn call(&mut self, call: Call) {
        match self.client.call(call.clone()) {
            Some(Err(TransactionError::InvalidState(_))) => {
                assert_eq!((call, &self.calling), (Call::Abort, &Some(Call::Commit)))
            }
            Some(result) => self.on_result(call, result),
            None => self.calling = Some(call),
        }
    }

    fn on_result(&mut self, call: Call, result: Result<(), TransactionError>) {
        self.calling = None;
        self.is_fatal = matches!(result, Err(TransactionError::Fatal(_)));
        let committed = match (&call, &result) {
            (Call::Begin, Ok(())) => {
                self.is_open = true;
                return self.transactions.push(Written::default());
            }
            (Call::Init | Call::Begin, _) | (Call::SendOffsets(..), Ok(())) => return,
            (Call::Commit, Ok(())) => true,
            (Call::Commit, Err(error)) if error.may_be_committed() => return,
            _ => false,
        };
        self.is_open = result.is_err();
        let reported = self.transactions.last_mut().unwrap().committed.replace(committed);
        assert!(reported.is_none_or(|reported| reported == committed), "the outcome has changed");
    }

    fn send_requests(&mut self) {
        let mut bodies =
            Vec::from_iter(self.client.next_request().map(|(id, request)| Body::Coordinator(id, request)));
        bodies.extend(std::iter::from_fn(|| self.client.next_batches()).map(Body::Produce));
        let protocol = self.client.manager.protocol();
        self.network.extend(bodies.into_iter().map(|body| Message { body, protocol, awaited: true }));
        if let Some(result) = self.client.result() {
            let call = self.calling.take().expect("a result belongs to a call");
            self.on_result(call, result);
        }
    }

    fn process(&mut self, message: &Message) {
        match &message.body {
            Body::Coordinator(id, request) => {
                let response = self.brokers.handle(request, message.protocol);
                if message.awaited {
                    self.client.respond(*id, response);
                }
            }
            Body::Produce(ProduceBatches { request, batches }) => {
                let attempts = batches.iter().map(|(key, batch)| {
                    (key.clone(), self.brokers.produce(key.1 as usize, batch, message.protocol))
                });
                let (attempts, moment) = (attempts.collect(), self.client.moment());
                if message.awaited {
                    self.client.records.handle_response(*request, attempts, &Attempt::Lost, moment);
                }
            }
        }
    }

    /// Gives the producer an error, or no response for `None`.
    fn fail(&mut self, message: &Message, code: Option<ErrorCode>) {
        match &message.body {
            _ if !message.awaited => {}
            Body::Coordinator(id, _) => {
                self.client.respond(*id, code.map_or(Response::Lost, Response::Error))
            }
            Body::Produce(ProduceBatches { request, .. }) => {
                let attempt = code.map_or(Attempt::Lost, |code| Attempt::Rejected { code, message: None });
                let moment = self.client.moment();
                self.client.records.handle_response(*request, BTreeMap::new(), &attempt, moment);
            }
        }
    }

    /// Runs without faults until the call has ended and the network is empty.
    fn settle(&mut self) {
        for _ in 0..1_000 {
            if self.calling.is_none() && self.network.is_empty() {
                return;
            }
            [Step::Progress, Step::Process { message: 0 }].into_iter().for_each(|step| self.step(step));
        }
        panic!("the producer does not settle: {self:#?}");
    }

    /// Runs a transaction without faults. Returns whether it was committed.
    fn commit_one(&mut self) -> bool {
        let before = self.transactions.len();
        for action in
            [Action::Send { partition: 0 }, Action::Send { partition: 1 }, Action::SendOffset, Action::Commit]
        {
            self.step(Step::Act(action));
            self.settle();
        }
        self.transactions.get(before).is_some_and(|written| written.committed == Some(true))
    }

    fn check(&mut self) {
        self.brokers.expire();
        self.brokers.write_markers();
        let partitions = &self.brokers.partitions;
        for Written { values, committed } in &self.transactions {
            let is_visible =
                |(partition, value): &&(usize, u64)| partitions[*partition].committed.contains(value);
            let visible = values.iter().filter(is_visible).count();
            let expected = if committed.unwrap_or(visible > 0) { values.len() } else { 0 };
            assert_eq!(visible, expected, "{values:?} was reported as {committed:?}: {partitions:?}");
        }
        for partition in &partitions[..PARTITIONS] {
            assert!(partition.committed.is_sorted_by(|a, b| a < b), "{:?}", partition.committed);
        }
        assert!(partitions.iter().all(|partition| partition.open.is_empty()), "a transaction never ends");
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    use ErrorCode as E;
    let action = prop_oneof![
        6 => (0..PARTITIONS).prop_map(|partition| Action::Send { partition }),
        2 => Just(Action::SendOffset),
        3 => Just(Action::Commit),
        2 => Just(Action::Abort),
    ];
    let after = prop::sample::select(vec![None, None, Some(E::NotCoordinator), Some(E::RequestTimedOut)]);
    let before = vec![E::CoordinatorLoadInProgress, E::ConcurrentTransactions, E::TransactionAbortable];
    let step = prop_oneof![
        60 => action.prop_map(Step::Act),
        50 => Just(Step::Progress),
        25 => (0..8usize).prop_map(|message| Step::Process { message }),
        10 => (0..8usize, after).prop_map(|(message, code)| Step::ProcessAndFail { message, code }),
        15 => (0..8usize).prop_map(|message| Step::GiveUp { message }),
        4 => (0..8usize, prop::sample::select(before)).prop_map(|(message, code)| Step::Reject { message, code }),
        10 => Just(Step::WriteMarkers),
        2 => Just(Step::Expire),
        1 => Just(Step::Fence),
        1 => (0..=2i16).prop_map(Step::SetVersion),
        3 => (0..4_000u64).prop_map(|ms| Step::Wait { ms }),
    ];
    prop::collection::vec(step, 1..150)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    #[test]
    fn transactions_are_atomic_and_end_as_reported(
        steps in steps(),
        version in 1..=2i16,
        epoch in prop_oneof![Just(0), i16::MAX - 5..i16::MAX],
    ) {
        let mut world = World::new(version, epoch);
        steps.into_iter().for_each(|step| world.step(step));
        world.settle();
        // A late request may have ended the producer's epoch, which only the next abort reveals.
        for action in [Action::Send { partition: 0 }, Action::Abort] {
            world.step(Step::Act(action));
            world.settle();
        }
        prop_assert!(world.commit_one() || world.is_fatal, "{world:#?}");
        world.check();
    }
}

#[test]
fn every_transaction_commits_without_faults() {
    for (version, epoch) in [(0, 0), (2, 0), (2, i16::MAX - 4)] {
        let mut world = World::new(version, epoch);
        world.settle();
        assert!((0..8).all(|_| world.commit_one()), "{world:#?}");
        world.check();
    }
}

/// KAFKA-17754: under the old protocol, a late EndTxn must not commit a part of the next transaction.
#[test]
fn late_commit_does_not_end_next_transaction() {
    let mut world = World::new(1, 0);
    world.settle();
    world.step(Step::Act(Action::Send { partition: 0 }));
    world.settle();
    [Step::Act(Action::Commit), Step::GiveUp { message: 0 }].into_iter().for_each(|step| world.step(step));
    let late = world.network.remove(0);
    world.settle();
    world.step(Step::Act(Action::Send { partition: 0 }));
    (0..5).for_each(|_| world.step(Step::Progress));
    assert_eq!(world.brokers.partitions[0].open.len(), 1);
    world.process(&late);
    world.step(Step::Act(Action::Abort));
    world.settle();
    assert!(!world.is_fatal);
    world.check();
}
