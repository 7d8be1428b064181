//! Test fixture: requests for the consumer group `g`.

use super::*;
use crate::cluster_fixture::TestCluster;
pub(super) use crate::log_fixture::Fixture;
use crate::{Client, GroupError, GroupRequest, GroupResponse, Groups, Join};
use records::consumer_protocol::{self, ConsumerProtocolSubscription, OwnedTopicPartition};
use std::collections::BTreeSet;

impl Fixture {
    pub(super) fn new() -> Fixture {
        Fixture::with_state(|groups, cluster| format!("{:?}", describe(groups, cluster)))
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

    /// The group, if it is a consumer group.
    pub(super) fn describe(&self) -> Option<GroupDescription> {
        describe(&self.groups, &self.cluster)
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
