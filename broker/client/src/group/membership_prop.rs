//! Property test of group membership with members that crash, hang or lose their connection, coordinator
//! failovers and lost responses. No partition has two owners at once, no record is skipped, and finally every
//! partition has an owner.

use super::*;
use crate::backoff::Backoff;
use crate::group::model::Model;
use crate::metadata::Freshness;
use proptest::prelude::*;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use std::collections::VecDeque;

const MS: Duration = Duration::from_millis(1);
const MEMBERS: usize = 3;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// A member's application polls.
    Poll {
        member: usize,
    },
    /// The coordinator receives a member's oldest request.
    Serve {
        member: usize,
    },
    /// The member receives its oldest response, or loses its connection.
    Deliver {
        member: usize,
        lost: bool,
    },
    Wait {
        ms: u64,
    },
    /// A member is killed and replaced by a new one.
    Crash {
        member: usize,
    },
    /// Another broker becomes the coordinator.
    FailOver,
    /// The topic gains a partition.
    AddPartition,
}

/// A member and its application.
struct Client {
    /// Distinguishes successive members at the same index.
    incarnation: u64,
    core: Membership,
    waits: bool,
    /// The partitions that the application believes it owns.
    reads: BTreeSet<TopicPartition>,
    /// The next offset to return for each partition.
    positions: BTreeMap<TopicPartition, i64>,
    /// The records returned by the last poll.
    handed: Vec<(TopicPartition, i64)>,
    requests: VecDeque<(i32, NumberedRequest)>,
    responses: VecDeque<(u64, GroupResponse)>,
}

struct World {
    config: GroupConfig,
    model: Model,
    metadata: Metadata,
    clients: Vec<Client>,
    incarnations: u64,
    partitions: i32,
    now: Instant,
    random: u64,
    /// The owner of each partition in each generation.
    owners: BTreeMap<(i32, TopicPartition), u64>,
    /// The records that applications have finished processing.
    done: BTreeSet<(TopicPartition, i64)>,
}

fn config(assignors: &[Assignor]) -> GroupConfig {
    GroupConfig {
        assignors: assignors.to_vec(),
        session_timeout: 1_000 * MS,
        heartbeat_interval: 100 * MS,
        poll_interval_max: 2_000 * MS,
        auto_commit: Some(200 * MS),
        backoff: Backoff { first: 10 * MS, most: 40 * MS },
        ..GroupConfig::new("g", vec!["t".into()])
    }
}

impl World {
    fn new(assignors: &[Assignor]) -> World {
        let config = config(assignors);
        let backoff = config.backoff;
        let freshness = Freshness { age_max: Duration::from_secs(300), patience: Duration::ZERO, backoff };
        let mut world = World {
            model: Model::new(config.clone()),
            config,
            metadata: Metadata::new(freshness),
            clients: Vec::new(),
            incarnations: 0,
            partitions: 3,
            now: Instant(0) + 1_000 * MS,
            random: 0,
            owners: BTreeMap::new(),
            done: BTreeSet::new(),
        };
        world.metadata.want("t");
        world.refresh_metadata();
        world.clients = (0..MEMBERS).map(|_| world.client()).collect();
        world
    }

    fn client(&mut self) -> Client {
        self.incarnations += 1;
        Client {
            incarnation: self.incarnations,
            core: Membership::new(self.config.clone(), self.now),
            waits: false,
            reads: BTreeSet::new(),
            positions: BTreeMap::new(),
            handed: Vec::new(),
            requests: VecDeque::new(),
            responses: VecDeque::new(),
        }
    }

    fn refresh_metadata(&mut self) {
        let broker = MetadataResponseBroker { host: "b".into(), port: 1, ..Default::default() };
        let partition = |partition_index| MetadataResponsePartition { partition_index, ..Default::default() };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            partitions: (0..self.partitions).map(partition).collect(),
            ..Default::default()
        };
        let response = MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() };
        self.metadata.update(&response, self.now, 0);
    }

    fn step(&mut self, step: Step) {
        self.random += 7;
        match step {
            Step::Poll { member } => self.poll(member),
            Step::Serve { member } => {
                if let Some((node, NumberedRequest { id: request, body: question })) =
                    self.clients[member].requests.pop_front()
                {
                    let caller = (self.clients[member].incarnation, request);
                    match node == self.model.node {
                        true => self.model.handle(caller, question, self.now),
                        false => self.queue_response(caller, GroupResponse::Error(ErrorCode::NotCoordinator)),
                    }
                }
            }
            Step::Deliver { member, lost } => self.deliver(member, lost),
            Step::Wait { ms } => self.now = self.now + Duration::from_millis(ms),
            Step::Crash { member } => self.clients[member] = self.client(),
            Step::FailOver => {
                self.model.fail_over(self.now);
                (0..MEMBERS).for_each(|member| self.deliver(member, true));
            }
            Step::AddPartition => {
                self.partitions += 1;
                self.refresh_metadata();
            }
        }
        self.model.tick(self.now);
        for (caller, response) in self.model.responses() {
            self.queue_response(caller, response);
        }
        (0..MEMBERS).for_each(|member| self.run_member(member));
    }

    fn queue_response(&mut self, (incarnation, request): (u64, u64), response: GroupResponse) {
        if let Some(client) = self.clients.iter_mut().find(|client| client.incarnation == incarnation) {
            client.responses.push_back((request, response));
        }
    }

    fn deliver(&mut self, member: usize, lost: bool) {
        let client = &mut self.clients[member];
        if lost {
            client.requests.clear();
            client.responses.clear();
            client.core.lose_coordinator(self.now, self.random);
        } else if let Some((request, response)) = client.responses.pop_front() {
            client.core.handle_response(request, response, self.now, self.random);
        }
    }

    fn poll(&mut self, member: usize) {
        let client = &mut self.clients[member];
        if !client.waits {
            client.core.polled(self.now);
            self.done.extend(client.handed.drain(..));
            client.reads.retain(|partition| {
                client.core.held().contains(partition) || client.core.lost.contains(partition)
            });
            client.waits = true;
        }
    }

    /// Runs one iteration of the member task's loop.
    fn run_member(&mut self, member: usize) {
        let client = &mut self.clients[member];
        let change = client.waits.then(|| client.core.next_change(self.now)).flatten();
        client.waits &= change.is_none();
        client.core.tick(self.now, self.random);
        if let Some(reason) = client.core.wants_commit(self.now).filter(|_| client.waits) {
            let read = |partition: &TopicPartition| Progress {
                offset: client.positions[partition],
                leader_epoch: -1,
            };
            let offsets =
                client.core.held().iter().map(|partition| (partition.clone(), read(partition))).collect();
            client.core.commit(reason, offsets, self.now);
        }
        client.core.on_metadata(&self.metadata);
        if client.core.coordinator().needs_lookup(self.now) {
            client.core.coordinator_found(self.model.node, self.now);
        }
        if let Some(node) = client.core.coordinator().node() {
            while let Some(request) = client.core.next_request_to_send(self.now) {
                client.requests.push_back((node, request));
            }
        }
        match change {
            Some(change) => self.apply_change(member, change),
            None => self.read(member),
        }
    }

    /// Returns one record to an application that is waiting in a poll, if it owns a partition.
    fn read(&mut self, member: usize) {
        let client = &mut self.clients[member];
        let next = client.core.held().iter().min_by_key(|partition| client.positions[*partition]).cloned();
        if let Some(partition) = next.filter(|_| client.waits && client.core.may_return_records()) {
            let position = client.positions.get_mut(&partition).expect("an owned partition has a position");
            client.handed.push((partition, *position));
            *position += 1;
            client.waits = false;
        }
    }

    fn apply_change(&mut self, member: usize, change: Change) {
        match change {
            Change::Lost(places) => {
                places.iter().for_each(|partition| _ = self.clients[member].reads.remove(partition))
            }
            Change::Revoked(_) => {}
            Change::Assigned(assignment) => {
                let incarnation = self.clients[member].incarnation;
                for partition in
                    assignment.kept.iter().chain(assignment.added.iter().map(|(partition, _)| partition))
                {
                    let owner =
                        *self.owners.entry((assignment.generation, partition.clone())).or_insert(incarnation);
                    assert_eq!(
                        owner, incarnation,
                        "{partition:?} has two owners in generation {}",
                        assignment.generation
                    );
                }
                for (partition, read) in assignment.added {
                    self.begin(member, partition, read.map_or(0, |read| read.offset));
                }
            }
        }
    }

    fn begin(&mut self, member: usize, partition: TopicPartition, from: i64) {
        let skipped = (0..from).find(|offset| !self.done.contains(&(partition.clone(), *offset)));
        assert_eq!(skipped, None, "an unprocessed record was skipped: {partition:?} resumes at {from}");
        // An evicted member may not know it yet. It can still read, but it cannot commit.
        let is_member = |client: &Client| self.model.has_member(&client.core.identity.member);
        for (at, other) in self.clients.iter().enumerate().filter(|(at, _)| *at != member) {
            let both =
                is_member(&self.clients[member]) && is_member(other) && other.reads.contains(&partition);
            assert!(!both, "{partition:?} is also read by member {at}");
        }
        let client = &mut self.clients[member];
        client.positions.insert(partition.clone(), from);
        client.reads.insert(partition);
    }

    fn settle(&mut self) {
        for _ in 0..150 {
            for member in 0..MEMBERS {
                let steps =
                    [Step::Poll { member }, Step::Serve { member }, Step::Deliver { member, lost: false }];
                steps.into_iter().for_each(|step| self.step(step));
            }
            self.step(Step::Wait { ms: 20 });
        }
    }

    fn check(&self) {
        for partition in 0..self.partitions {
            let partition = ("t".to_string(), partition);
            let readers = self.clients.iter().filter(|client| client.core.held().contains(&partition));
            assert_eq!(readers.count(), 1, "readers of {partition:?}");
        }
        let shares = || self.clients.iter().map(|client| client.core.held().len());
        assert!(
            shares().max() <= shares().min().map(|least| least + 1),
            "{:?}",
            shares().collect::<Vec<_>>()
        );
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let member = 0..MEMBERS;
    let step = prop_oneof![
        12 => member.clone().prop_map(|member| Step::Poll { member }),
        14 => member.clone().prop_map(|member| Step::Serve { member }),
        14 => (member.clone(), prop::bool::weighted(0.05)).prop_map(|(member, lost)| Step::Deliver { member, lost }),
        6 => prop_oneof![9 => 0..60u64, 1 => 500..2_500u64].prop_map(|ms| Step::Wait { ms }),
        1 => member.prop_map(|member| Step::Crash { member }),
        1 => Just(Step::FailOver),
        1 => Just(Step::AddPartition),
    ];
    prop::collection::vec(step, 1..250)
}

fn run(assignors: &[Assignor], steps: Vec<Step>) {
    let mut world = World::new(assignors);
    for step in steps {
        world.step(step);
    }
    world.settle();
    world.check();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn eager_members_converge_to_balanced_assignment(steps in steps()) {
        run(&[Assignor::Range, Assignor::CooperativeSticky], steps);
    }

    #[test]
    fn cooperative_members_converge_to_balanced_assignment(steps in steps()) {
        run(&[Assignor::CooperativeSticky], steps);
    }
}
