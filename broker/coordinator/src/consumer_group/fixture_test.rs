//! Test fixture: a coordinator with the group `g`, a cluster with the topic `t`, a clock and a log.
//!
//! Every record is committed at once. After each step, the fixture checks that the log restores the group.

use super::*;
use crate::cluster_fixture::TestCluster;
use crate::{
    Client, ClusterView, Commit, CommitOffset, Effects, GroupError, GroupRequest, GroupResponse, Groups,
    Join, Settings, Token,
};
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp, Uuid};
use records::consumer_protocol::{self, ConsumerProtocolSubscription, OwnedTopicPartition};
use records::group::GroupRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) struct Fixture {
    pub(super) groups: Groups,
    pub(super) cluster: TestCluster,
    pub(super) log: Vec<GroupRecord>,
    pub(super) responses: BTreeMap<Token, GroupResponse>,
    now: Instant,
    requests: u64,
}

impl Fixture {
    /// The topic `t` has 4 partitions, and there is no assignment interval.
    pub(super) fn new() -> Fixture {
        let mut cluster = TestCluster::default();
        cluster.set_topic("t", 4);
        cluster.set_config("g", "consumer.assignment.interval.ms", "0");
        let groups = Groups::new(Settings::default());
        let mut fixture = Fixture {
            groups,
            cluster,
            log: Vec::new(),
            responses: BTreeMap::new(),
            now: Instant(0),
            requests: 0,
        };
        fixture.fail_over();
        fixture
    }

    pub(super) fn send(&mut self, request: GroupRequest) -> Token {
        self.requests += 1;
        let (token, uuid) = (Token(self.requests), Uuid::from_random_bits(self.requests, self.requests));
        self.groups.set_cluster(Arc::new(self.cluster.clone()));
        let effects = self.groups.handle(token, request, self.now, self.wall(), uuid);
        self.apply(effects);
        token
    }

    pub(super) fn call(&mut self, request: GroupRequest) -> GroupResponse {
        let token = self.send(request);
        self.responses.remove(&token).expect("an immediate response")
    }

    pub(super) fn heartbeat(&mut self, request: Heartbeat) -> Result<HeartbeatReply, GroupError> {
        let records = self.log.len();
        let response = self.call(GroupRequest::Consumer(ConsumerRequest::Heartbeat(Box::new(request))));
        let GroupResponse::Consumer(ConsumerResponse::Heartbeat(result)) = response else {
            panic!("{response:?}")
        };
        assert!(result.is_ok() || self.log.len() == records, "a rejected heartbeat writes nothing");
        result.map_err(|rejection| rejection.error)
    }

    /// Sends a heartbeat, and returns the member epoch and the indexes of the assignment in the response.
    pub(super) fn step(&mut self, request: Heartbeat) -> (i32, Option<Vec<i32>>) {
        let reply = self.heartbeat(request).unwrap();
        (reply.epoch, reply.assignment.map(|partitions| partitions.iter().map(|it| it.index.0).collect()))
    }

    /// A heartbeat that reports these partitions of `t`.
    pub(super) fn owning(&self, member: &str, epoch: i32, indexes: &[i32]) -> Heartbeat {
        Heartbeat {
            owned: Some(indexes.iter().map(|index| self.key(*index)).collect()),
            ..beat(member, epoch)
        }
    }

    pub(super) fn key(&self, index: i32) -> PartitionKey {
        PartitionKey { topic: self.cluster.topic("t").unwrap().id, index: PartitionIndex(index) }
    }

    /// A commit for one partition of `t`.
    pub(super) fn commit(&self, member: &str, generation: i32, index: i32) -> Commit {
        let PartitionKey { topic: topic_id, index: partition } = self.key(index);
        let (offset, epoch) = (Offset(7), LeaderEpoch::UNKNOWN);
        let offsets = vec![CommitOffset {
            topic: "t".into(),
            topic_id,
            partition,
            offset,
            epoch,
            metadata: String::new(),
        }];
        Commit {
            group: "g".into(),
            member: member.into(),
            instance: None,
            generation,
            retention_ms: None,
            offsets,
        }
    }

    pub(super) fn committed(&mut self, request: GroupRequest) -> Result<(), GroupError> {
        let GroupResponse::Committed(results) = self.call(request) else { panic!() };
        results[0]
    }

    /// The group, if it is a consumer group.
    pub(super) fn describe(&self) -> Option<GroupDescription> {
        describe(&self.groups, &self.cluster)
    }

    pub(super) fn advance(&mut self, time: Duration) {
        let until = self.now + time;
        while let Some(next) = self.groups.next_deadline().filter(|next| *next <= until) {
            self.now = self.now.max(next);
            let effects = self.groups.tick(self.now, self.wall());
            self.apply(effects);
        }
        self.now = until;
    }

    pub(super) fn fail_over(&mut self) {
        self.groups = self.replayed();
        let effects = self.groups.loaded(self.now, self.wall());
        self.apply(effects);
    }

    /// Keeps the last record of each key, unless it is a tombstone.
    pub(super) fn compact(&mut self) {
        let mut seen = BTreeSet::new();
        self.log.reverse();
        self.log.retain(|record| {
            let (key, value) = record.encode().unwrap();
            seen.insert(key) && value.is_some()
        });
        self.log.reverse();
    }

    fn replayed(&self) -> Groups {
        let mut groups = Groups::new(Settings::default());
        groups.set_cluster(Arc::new(self.cluster.clone()));
        self.log.iter().for_each(|record| groups.replay(record));
        assert_eq!(groups.unreadable_records(), 0);
        groups
    }

    fn apply(&mut self, effects: Effects) {
        let count = effects.records.len();
        self.log.extend(effects.records);
        self.groups.committed(count);
        self.responses.extend(effects.answers.into_iter().map(|it| (it.token, it.answer)));
        if count > 0 {
            assert_eq!(
                describe(&self.replayed(), &self.cluster),
                self.describe(),
                "the log restores the group"
            );
        }
    }

    fn wall(&self) -> Timestamp {
        Timestamp((self.now - Instant(0)).as_millis() as i64)
    }
}

fn describe(groups: &Groups, cluster: &TestCluster) -> Option<GroupDescription> {
    let crate::kind::GroupKind::Consumer(group) = &groups.by_id.get("g")?.kind else { return None };
    Some(group.describe(cluster))
}

/// A heartbeat without changes.
pub(super) fn beat(member: &str, epoch: i32) -> Heartbeat {
    Heartbeat { group: "g".into(), member: member.into(), epoch, ..Heartbeat::default() }
}

/// A heartbeat that joins and subscribes to `t`.
pub(super) fn join(member: &str) -> Heartbeat {
    let (topics, owned) = (Some(BTreeSet::from(["t".to_owned()])), Some(Partitions::new()));
    Heartbeat { rebalance_timeout_ms: Some(10_000), topics, owned, ..beat(member, JOIN_EPOCH) }
}

pub(super) fn with_instance(request: Heartbeat) -> Heartbeat {
    Heartbeat { instance: Some("i".into()), ..request }
}

/// A JoinGroup of a member that subscribes to `t` and owns these partitions.
pub(super) fn classic_join(member: &str, owned: &[i32]) -> Join {
    let subscription = ConsumerProtocolSubscription {
        topics: vec!["t".into()],
        owned_partitions: vec![OwnedTopicPartition { topic: "t".into(), partitions: owned.to_vec() }],
        ..ConsumerProtocolSubscription::default()
    };
    Join {
        group: "g".into(),
        member: member.into(),
        instance: None,
        client: Client::default(),
        session_timeout_ms: 45_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), consumer_protocol::encode(&subscription).unwrap())],
        id_first: false,
        can_skip_assignment: true,
    }
}

/// An assignment of the classic protocol with these partitions of `t`.
pub(super) fn classic_assignment(partitions: Vec<i32>) -> bytes::Bytes {
    let assigned_partitions =
        vec![consumer_protocol::AssignedTopicPartition { topic: "t".into(), partitions }];
    consumer_protocol::encode(&consumer_protocol::ConsumerProtocolAssignment {
        assigned_partitions,
        user_data: None,
    })
    .unwrap()
}

/// The partition indexes in an assignment of the classic protocol.
pub(super) fn classic_indexes(assignment: bytes::Bytes) -> Vec<i32> {
    let assignment: consumer_protocol::ConsumerProtocolAssignment =
        consumer_protocol::decode(assignment).unwrap_or_default();
    assignment.assigned_partitions.into_iter().flat_map(|topic| topic.partitions).collect()
}
