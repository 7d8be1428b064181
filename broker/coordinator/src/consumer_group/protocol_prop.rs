//! Property test of a group with members of both protocols, under lost responses, timeouts, topic changes,
//! failovers and compaction.
//!
//! * No two clients that are members own the same partition.
//! * The log restores the group after every step (see the fixture).
//! * When the faults stop, the members own all partitions.

use super::fixture::*;
use super::*;
use crate::kind::GroupKind;
use crate::{GroupError, GroupRequest, GroupResponse, Leave, Sync, Token};
use model::time::Duration;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// Clients 0 to 2 use the consumer protocol, and 0 is static. Clients 3 and 4 are eager classic consumers.
const CLIENTS: usize = 5;
const CLASSIC_FROM: usize = 3;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The client sends its next request, and receives the response unless it is lost.
    Poll {
        client: usize,
        is_lost: bool,
    },
    /// The client finishes revoking partitions.
    Revoke(usize),
    Leave(usize),
    Wait(u64),
    AddPartition,
    FailOver {
        compacts: bool,
    },
}

#[derive(Default)]
struct Client {
    id: String,
    epoch: i32,
    /// The indexes of the last assignment, and of the partitions that the client still uses.
    assigned: BTreeSet<i32>,
    owned: BTreeSet<i32>,
    /// Whether the last request failed, so that the next one has all fields.
    has_failed: bool,
    /// For a classic client: its delayed request, and whether it has an assignment.
    pending: Option<Token>,
    is_synced: bool,
}

struct Model {
    fixture: Fixture,
    clients: Vec<Client>,
    partitions: i32,
    starts: usize,
}

impl Model {
    fn run(&mut self, step: Step) {
        match step {
            Step::Poll { client, is_lost } if client < CLASSIC_FROM => self.heartbeat(client, is_lost),
            Step::Poll { client, .. } => self.poll_classic(client),
            Step::Revoke(client) => self.clients[client].owned = self.clients[client].assigned.clone(),
            Step::Leave(index) => {
                let Client { id, .. } = std::mem::take(&mut self.clients[index]);
                match index {
                    0 => drop(self.fixture.heartbeat(with_instance(beat(&id, STATIC_LEAVE_EPOCH)))),
                    1..CLASSIC_FROM => drop(self.fixture.heartbeat(beat(&id, LEAVE_EPOCH))),
                    _ => {
                        drop(self.fixture.call(GroupRequest::Leave(Leave {
                            group: "g".into(),
                            members: vec![(id, None)],
                        })))
                    }
                }
            }
            Step::Wait(seconds) => self.fixture.advance(Duration::from_secs(seconds)),
            Step::AddPartition => {
                self.partitions += 1;
                self.fixture.cluster.set_topic("t", self.partitions);
            }
            Step::FailOver { compacts } => {
                let before = self.fixture.describe();
                if compacts {
                    self.fixture.compact();
                }
                self.fixture.fail_over();
                assert_eq!(self.fixture.describe(), before);
                self.clients.iter_mut().for_each(|client| client.pending = None);
            }
        }
        let owned = self.owned();
        assert!(owned.windows(2).all(|pair| pair[0] != pair[1]), "a partition has two owners: {owned:?}");
    }

    /// The sorted partitions of all clients that are members.
    fn owned(&self) -> Vec<i32> {
        let described = self.fixture.describe();
        let is_member =
            |client: &&Client| match self.fixture.groups.by_id.get("g").map(|group| (&group.kind, group)) {
                Some((GroupKind::Classic, group)) => group.members.get(&client.id).is_some(),
                _ => {
                    described.iter().flat_map(|group| &group.members).any(|member| member.member == client.id)
                }
            };
        let mut owned: Vec<i32> =
            self.clients.iter().filter(is_member).flat_map(|it| it.owned.clone()).collect();
        owned.sort_unstable();
        owned
    }

    fn heartbeat(&mut self, index: usize, is_lost: bool) {
        let client = &mut self.clients[index];
        if client.id.is_empty() {
            self.starts += 1;
            client.id = format!("member-{}", self.starts);
        }
        let owned = Some(client.owned.iter().map(|index| self.fixture.key(*index)).collect());
        let base = if client.epoch == JOIN_EPOCH || client.has_failed {
            join(&client.id)
        } else {
            beat(&client.id, 0)
        };
        let request =
            Heartbeat { epoch: client.epoch, owned, instance: (index == 0).then(|| "i".into()), ..base };
        let result = self.fixture.heartbeat(request);
        client.has_failed = is_lost;
        match result {
            _ if is_lost => {}
            Ok(reply) => {
                client.epoch = reply.epoch;
                if let Some(assignment) = reply.assignment {
                    client.assigned = assignment.iter().map(|it| it.index.0).collect();
                    client.owned.extend(&client.assigned);
                }
            }
            Err(GroupError::UnknownMemberId | GroupError::GroupIdNotFound) if client.epoch != JOIN_EPOCH => {
                *client = Client { id: client.id.clone(), ..Client::default() };
            }
            Err(error) => panic!("a correct client got {error:?}"),
        }
    }

    fn poll_classic(&mut self, index: usize) {
        let client = &mut self.clients[index];
        let who = crate::fixture::member("g", &client.id, client.epoch);
        let token = *client.pending.get_or_insert_with(|| match client.is_synced {
            true => self.fixture.send(GroupRequest::Heartbeat(who)),
            false => self.fixture.send(GroupRequest::Join(classic_join(&client.id, &[]))),
        });
        let Some(response) = self.fixture.responses.remove(&token) else { return };
        client.pending = None;
        let error = match response {
            GroupResponse::Alive(Ok(())) => return,
            GroupResponse::Joined(Ok(joined)) => {
                (client.id, client.epoch) = (joined.member, joined.generation);
                let share = |at| {
                    classic_assignment((at as i32..self.partitions).step_by(joined.members.len()).collect())
                };
                let assignments =
                    joined.members.iter().enumerate().map(|(at, it)| (it.0.clone(), share(at))).collect();
                let who = crate::fixture::member("g", &client.id, client.epoch);
                let sync = Sync { who, protocol_type: None, protocol: None, assignments };
                client.pending = Some(self.fixture.send(GroupRequest::Sync(sync)));
                return;
            }
            GroupResponse::Synced(Ok(synced)) => {
                client.assigned = classic_indexes(synced.assignment).into_iter().collect();
                (client.owned, client.is_synced) = (client.assigned.clone(), true);
                return;
            }
            GroupResponse::Alive(Err(error)) | GroupResponse::Synced(Err(error)) => error,
            GroupResponse::Joined(Err(error)) => error.refusal,
            other => panic!("{other:?}"),
        };
        let id = if error == GroupError::UnknownMemberId { String::new() } else { client.id.clone() };
        *client = Client { id, ..Client::default() };
    }
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        16 => (0..CLIENTS, prop::bool::weighted(0.2)).prop_map(|(client, is_lost)| Step::Poll { client, is_lost }),
        4 => (0..CLASSIC_FROM).prop_map(Step::Revoke),
        4 => (0..CLIENTS).prop_map(Step::Leave),
        2 => (1..20u64).prop_map(Step::Wait),
        1 => Just(Step::AddPartition),
        2 => any::<bool>().prop_map(|compacts| Step::FailOver { compacts }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn partitions_have_one_owner_and_the_group_converges(steps in prop::collection::vec(step(), 0..80), interval in 0..2u32) {
        let clients = (0..CLIENTS).map(|_| Client::default()).collect();
        let mut model = Model { fixture: Fixture::new(), clients, partitions: 4, starts: 0 };
        model.fixture.cluster.set_config("g", "consumer.assignment.interval.ms", &(interval * 1000).to_string());
        steps.into_iter().for_each(|step| model.run(step));
        // Long enough for the sessions of abandoned members to expire.
        for _ in 0..30 {
            for client in 0..CLIENTS {
                model.run(Step::Poll { client, is_lost: false });
                model.run(Step::Revoke(client));
            }
            model.run(Step::Wait(2));
        }
        let group = model.fixture.describe().unwrap();
        prop_assert_eq!((group.state, group.members.len()), ("Stable", CLIENTS));
        prop_assert_eq!(model.owned(), (0..model.partitions).collect::<Vec<_>>());
    }
}
