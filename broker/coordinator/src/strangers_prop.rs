//! Property test: with arbitrary requests and arbitrary log contents, the coordinator does not panic and
//! responds to every request.
//!
//! The requests follow no protocol. Members join twice, use other members' instance IDs, change assignors,
//! name old generations, and use rebalance timeouts from zero to weeks.

use crate::scene::{Scene, commit, subscription};
use crate::{Answer, Join, Leave, Member, Question, Settings, Sync, Token};
use bytes::Bytes;
use model::time::Duration;
use proptest::prelude::*;
use records::group::{GroupMetadataKey, GroupMetadataValue, GroupRecord, MemberMetadata};
use std::collections::BTreeSet;

/// The identity that a request claims.
#[derive(Clone, Debug)]
struct Who {
    /// An index into the issued member IDs: the leader's first, then from newest to oldest.
    id: Option<usize>,
    instance: Option<u8>,
    /// The generation, or `None` for the current one.
    generation: Option<i32>,
}

#[derive(Clone, Debug)]
enum Step {
    Join { who: Who, assignors: Vec<u8>, connect: bool, id_first: bool, skips: bool, patience_ms: i32 },
    Sync { who: Who, assignments: Vec<usize> },
    Heartbeat(Who),
    Leave(Vec<Who>),
    Commit(Who),
    Delete,
    Pass(u64),
    FailOver,
}

fn who() -> impl Strategy<Value = Who> {
    let (id, instance) = (prop::option::weighted(0.9, 0..4usize), prop::option::weighted(0.1, 0..2u8));
    (id, instance, prop::option::weighted(0.1, -1..6i32)).prop_map(|(id, instance, generation)| Who {
        id,
        instance,
        generation,
    })
}

fn step() -> impl Strategy<Value = Step> {
    let assignors = prop_oneof![9 => Just(vec![0u8, 1]), 1 => prop::collection::vec(0..3u8, 0..4)];
    let patience = prop_oneof![1 => Just(0), 1 => Just(-1), 1 => Just(i32::MAX), 12 => 1..30_000i32];
    let join = (who(), assignors, prop::bool::weighted(0.05), any::<bool>(), any::<bool>(), patience);
    prop_oneof![
        12 => join.prop_map(|(who, assignors, connect, id_first, skips, patience_ms)| {
            Step::Join { who, assignors, connect, id_first, skips, patience_ms }
        }),
        12 => (who(), prop::collection::vec(0..4usize, 0..4))
            .prop_map(|(who, assignments)| Step::Sync { who, assignments }),
        8 => who().prop_map(Step::Heartbeat),
        2 => prop::collection::vec(who(), 0..3).prop_map(Step::Leave),
        3 => who().prop_map(Step::Commit),
        1 => Just(Step::Delete),
        8 => (0..4_000u64).prop_map(Step::Pass),
        1 => Just(Step::FailOver),
    ]
}

/// A coordinator, and the member IDs that it has issued.
struct Street {
    scene: Scene,
    ids: Vec<String>,
    leader: Option<String>,
    joining: Vec<Token>,
}

impl Street {
    fn member(&self, who: &Who) -> Member {
        Member {
            group: "g".into(),
            member: self.id(who.id),
            instance: who.instance.map(|instance| instance.to_string()),
            generation: who.generation.unwrap_or(self.scene.told),
        }
    }

    fn id(&self, place: Option<usize>) -> String {
        let mut known = self.leader.iter().chain(self.ids.iter().rev());
        place.and_then(|place| known.nth(place)).cloned().unwrap_or_default()
    }

    fn take(&mut self, step: &Step) {
        let question = match step {
            Step::Join { who, assignors, connect, id_first, skips, patience_ms } => {
                let Member { group, member, instance, .. } = self.member(who);
                Question::Join(Join {
                    group,
                    member,
                    instance,
                    client: Default::default(),
                    session_timeout_ms: 6_000,
                    rebalance_timeout_ms: *patience_ms,
                    protocol_type: if *connect { "connect" } else { "consumer" }.into(),
                    protocols: assignors
                        .iter()
                        .map(|name| (name.to_string(), subscription(&["t"])))
                        .collect(),
                    id_first: *id_first,
                    can_skip_assignment: *skips,
                })
            }
            Step::Sync { who, assignments } => Question::Sync(Sync {
                who: self.member(who),
                protocol_type: None,
                protocol: None,
                assignments: assignments
                    .iter()
                    .map(|place| (self.id(Some(*place)), Bytes::from_static(b"x")))
                    .collect(),
            }),
            Step::Heartbeat(who) => Question::Heartbeat(self.member(who)),
            Step::Leave(all) => {
                let members = all.iter().map(|who| self.member(who)).map(|who| (who.member, who.instance));
                Question::Leave(Leave { group: "g".into(), members: members.collect() })
            }
            Step::Commit(who) => Question::Commit(commit(self.member(who), 0, 1)),
            Step::Delete => Question::Delete("g".into()),
            Step::Pass(ms) => return self.scene.pass(Duration::from_millis(*ms)),
            Step::FailOver => return self.scene.fail_over(self.scene.log.len()),
        };
        let joins = matches!(question, Question::Join(_));
        let token = self.scene.ask(question);
        if joins {
            self.joining.push(token);
        }
    }

    /// Collects newly issued member IDs, and checks all invariants.
    fn check(&mut self) {
        for token in std::mem::take(&mut self.joining) {
            let id = match self.scene.answer_to(token) {
                Some(Answer::Joined(Ok(joined))) => {
                    self.leader = Some(joined.leader);
                    joined.member
                }
                Some(Answer::Joined(Err(refused))) => refused.member,
                _ => {
                    self.joining.push(token);
                    continue;
                }
            };
            if !id.is_empty() && !self.ids.contains(&id) {
                self.ids.push(id);
            }
        }
        self.scene.check_log();
        self.scene.groups.audit();
    }
}

/// A persisted generation that a correct coordinator would never write.
fn odd_generation() -> impl Strategy<Value = GroupMetadataValue> {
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
    fn strangers_do_no_harm(
        log in prop::option::of(odd_generation()),
        size_max in prop_oneof![Just(2), Just(100)],
        steps in prop::collection::vec(step(), 1..200),
    ) {
        let mut scene = Scene::new(Settings { size_max, expiry_check_every: Duration::from_secs(24 * 3600), ..Settings::default() });
        let ids = vec!["0".into(), "1".into(), "2".into()];
        if let Some(value) = log {
            scene.log.push(GroupRecord::Group(GroupMetadataKey { group: "g".into() }, Some(value)));
            scene.fail_over(1);
        }
        let mut street = Street { scene, ids, leader: None, joining: Vec::new() };
        street.check();
        for step in &steps {
            street.take(step);
            street.check();
        }
        // The longest rebalance timeout in any request is 25 days.
        street.scene.pass(Duration::from_secs(60 * 24 * 3600));
        street.check();
        prop_assert_eq!(&street.scene.waiting, &BTreeSet::new());
    }
}
