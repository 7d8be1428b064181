//! Property test: with arbitrary requests and arbitrary log contents, the coordinator does not panic and
//! responds to every request.
//!
//! The requests follow no protocol. Members join twice, use other members' instance IDs, change assignors,
//! name old generations, and use rebalance timeouts from zero to weeks.

use crate::fixture::{Fixture, commit, subscription};
use crate::{GroupRequest, GroupResponse, Join, Leave, Member, Settings, Sync, Token};
use bytes::Bytes;
use model::time::Duration;
use proptest::prelude::*;
use records::group::{GroupMetadataKey, GroupMetadataValue, GroupRecord, MemberMetadata};
use std::collections::BTreeSet;

/// The identity that a request claims.
#[derive(Clone, Debug)]
struct Identity {
    /// An index into the issued member IDs: the leader's first, then from newest to oldest.
    id: Option<usize>,
    instance: Option<u8>,
    /// The generation, or `None` for the current one.
    generation: Option<i32>,
}

#[derive(Clone, Debug)]
enum Step {
    Join {
        identity: Identity,
        assignors: Vec<u8>,
        connect: bool,
        id_first: bool,
        skips: bool,
        rebalance_timeout_ms: i32,
    },
    Sync {
        identity: Identity,
        assignments: Vec<usize>,
    },
    Heartbeat(Identity),
    Leave(Vec<Identity>),
    Commit(Identity),
    Delete,
    Advance(u64),
    FailOver,
}

fn identity() -> impl Strategy<Value = Identity> {
    let (id, instance) = (prop::option::weighted(0.9, 0..4usize), prop::option::weighted(0.1, 0..2u8));
    (id, instance, prop::option::weighted(0.1, -1..6i32)).prop_map(|(id, instance, generation)| Identity {
        id,
        instance,
        generation,
    })
}

fn step() -> impl Strategy<Value = Step> {
    let assignors = prop_oneof![9 => Just(vec![0u8, 1]), 1 => prop::collection::vec(0..3u8, 0..4)];
    let rebalance_timeout = prop_oneof![1 => Just(0), 1 => Just(-1), 1 => Just(i32::MAX), 12 => 1..30_000i32];
    let join =
        (identity(), assignors, prop::bool::weighted(0.05), any::<bool>(), any::<bool>(), rebalance_timeout);
    prop_oneof![
        12 => join.prop_map(|(who, assignors, connect, id_first, skips, rebalance_timeout_ms)| {
            Step::Join { identity: who, assignors, connect, id_first, skips, rebalance_timeout_ms }
        }),
        12 => (identity(), prop::collection::vec(0..4usize, 0..4))
            .prop_map(|(who, assignments)| Step::Sync { identity: who, assignments }),
        8 => identity().prop_map(Step::Heartbeat),
        2 => prop::collection::vec(identity(), 0..3).prop_map(Step::Leave),
        3 => identity().prop_map(Step::Commit),
        1 => Just(Step::Delete),
        8 => (0..4_000u64).prop_map(Step::Advance),
        1 => Just(Step::FailOver),
    ]
}

/// A coordinator, and the member IDs that it has issued.
struct Harness {
    fixture: Fixture,
    ids: Vec<String>,
    leader: Option<String>,
    joining: Vec<Token>,
}

impl Harness {
    fn member(&self, identity: &Identity) -> Member {
        Member {
            group: "g".into(),
            member: self.id(identity.id),
            instance: identity.instance.map(|instance| instance.to_string()),
            generation: identity.generation.unwrap_or(self.fixture.latest_generation),
        }
    }

    fn id(&self, index: Option<usize>) -> String {
        let mut known = self.leader.iter().chain(self.ids.iter().rev());
        index.and_then(|index| known.nth(index)).cloned().unwrap_or_default()
    }

    fn apply(&mut self, step: &Step) {
        let request = match step {
            Step::Join { identity, assignors, connect, id_first, skips, rebalance_timeout_ms } => {
                let Member { group, member, instance, .. } = self.member(identity);
                GroupRequest::Join(Join {
                    group,
                    member,
                    instance,
                    client: Default::default(),
                    session_timeout_ms: 6_000,
                    rebalance_timeout_ms: *rebalance_timeout_ms,
                    protocol_type: if *connect { "connect" } else { "consumer" }.into(),
                    protocols: assignors
                        .iter()
                        .map(|name| (name.to_string(), subscription(&["t"])))
                        .collect(),
                    id_first: *id_first,
                    can_skip_assignment: *skips,
                })
            }
            Step::Sync { identity, assignments } => GroupRequest::Sync(Sync {
                who: self.member(identity),
                protocol_type: None,
                protocol: None,
                assignments: assignments
                    .iter()
                    .map(|index| (self.id(Some(*index)), Bytes::from_static(b"x")))
                    .collect(),
            }),
            Step::Heartbeat(identity) => GroupRequest::Heartbeat(self.member(identity)),
            Step::Leave(all) => {
                let members = all
                    .iter()
                    .map(|identity| self.member(identity))
                    .map(|identity| (identity.member, identity.instance));
                GroupRequest::Leave(Leave { group: "g".into(), members: members.collect() })
            }
            Step::Commit(identity) => GroupRequest::Commit(commit(self.member(identity), 0, 1)),
            Step::Delete => GroupRequest::Delete("g".into()),
            Step::Advance(ms) => return self.fixture.advance(Duration::from_millis(*ms)),
            Step::FailOver => return self.fixture.fail_over(self.fixture.log.len()),
        };
        let joins = matches!(request, GroupRequest::Join(_));
        let token = self.fixture.send_and_commit(request);
        if joins {
            self.joining.push(token);
        }
    }

    /// Collects newly issued member IDs, and checks all invariants.
    fn check(&mut self) {
        for token in std::mem::take(&mut self.joining) {
            let id = match self.fixture.take_response(token) {
                Some(GroupResponse::Joined(Ok(joined))) => {
                    self.leader = Some(joined.leader);
                    joined.member
                }
                Some(GroupResponse::Joined(Err(rejected))) => rejected.member,
                _ => {
                    self.joining.push(token);
                    continue;
                }
            };
            if !id.is_empty() && !self.ids.contains(&id) {
                self.ids.push(id);
            }
        }
        self.fixture.check_log();
        self.fixture.groups.audit();
    }
}

/// A persisted generation that a correct coordinator would never write.
fn malformed_generation() -> impl Strategy<Value = GroupMetadataValue> {
    let name = || prop::option::of((0..3u8).prop_map(|name| name.to_string()));
    let timeout = prop_oneof![Just(-1), Just(0), 1..20_000i32];
    let member = (0..3u8, name(), timeout.clone(), timeout).prop_map(
        |(id, group_instance_id, rebalance_timeout, session_timeout)| MemberMetadata {
            // A real member never has an empty ID, but a record can.
            member_id: if id == 0 { String::new() } else { id.to_string() },
            group_instance_id,
            rebalance_timeout,
            session_timeout,
            ..Default::default()
        },
    );
    let generation = prop_oneof![Just(-1), Just(i32::MAX), Just(i32::MIN), 0..3i32];
    (generation, name(), name(), -1..1i64, prop::collection::vec(member, 0..4)).prop_map(
        |(generation, protocol, leader, current_state_timestamp, members)| GroupMetadataValue {
            protocol_type: "consumer".into(),
            generation,
            protocol,
            leader,
            current_state_timestamp,
            members,
        },
    )
}

proptest! {
    #[test]
    fn arbitrary_requests_cause_no_panic_and_all_get_responses(
        log in prop::option::of(malformed_generation()),
        size_max in prop_oneof![Just(2), Just(100)],
        steps in prop::collection::vec(step(), 1..200),
    ) {
        let mut fixture = Fixture::new(Settings { size_max, expiry_check_every: Duration::from_secs(24 * 3600), ..Settings::default() });
        let ids = vec!["0".into(), "1".into(), "2".into()];
        if let Some(value) = log {
            fixture.log.push(GroupRecord::Group(GroupMetadataKey { group: "g".into() }, Some(value)));
            fixture.fail_over(1);
        }
        let mut harness = Harness { fixture, ids, leader: None, joining: Vec::new() };
        harness.check();
        for step in &steps {
            harness.apply(step);
            harness.check();
        }
        // The longest rebalance timeout in any request is 25 days.
        harness.fixture.advance(Duration::from_secs(60 * 24 * 3600));
        harness.check();
        prop_assert_eq!(&harness.fixture.waiting, &BTreeSet::new());
    }
}
