//! Tests group requests at different versions, and at the coordinator's design scale.

use super::coordinators::{code, commit, offsets};
use super::retention::{Fixture, run, topic};
use ::client::Connection;
use bytes::Bytes;
use protocol::ErrorCode;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_commit::OffsetCommitRequest;
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

const NODES: &[usize] = &[0, 1, 2];

impl Fixture {
    /// Creates group `g` with committed offset 5, and returns the node that coordinates all groups.
    async fn with_groups(&self) -> usize {
        self.in_sync(3).await;
        self.create_topic(offsets("2")).await;
        assert_eq!(self.commit(NODES, "g", 5).await, ErrorCode::None);
        self.coordinator().await
    }

    async fn coordinator(&self) -> usize {
        self.committed(NODES, "g").await;
        for node in 0..3 {
            let response = self.call(node, 7, &commit("g", 5)).await;
            if code(&response) == 0 {
                return node;
            }
        }
        panic!("no node is the coordinator");
    }
}

fn join(group: &str, member: &str) -> JoinGroupRequest {
    JoinGroupRequest { member_id: member.to_owned(), ..first_join(group, "any", 300_000) }
}

/// The JoinGroup request of a new member with one protocol.
pub(super) fn first_join(group: &str, protocol_type: &str, timeout_ms: i32) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: group.to_owned(),
        session_timeout_ms: timeout_ms,
        rebalance_timeout_ms: timeout_ms,
        protocol_type: protocol_type.to_owned(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".to_owned(), metadata: Bytes::new() }],
        ..JoinGroupRequest::default()
    }
}

/// A SyncGroup request in which the leader uses each member's ID as its assignment.
fn sync(group: &str, joined: &JoinGroupResponse) -> SyncGroupRequest {
    let own =
        |id: &String| SyncGroupRequestAssignment { member_id: id.clone(), assignment: id.clone().into() };
    SyncGroupRequest {
        group_id: group.to_owned(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        assignments: joined.members.iter().map(|member| own(&member.member_id)).collect(),
        ..SyncGroupRequest::default()
    }
}

#[test]
fn unknown_group_error_depends_on_request_version() {
    run(130, &[], |fixture| async move {
        let mut connection = fixture.connect(fixture.with_groups().await).await;
        let (member_id, generation_id_or_member_epoch) = ("m".to_owned(), 3);
        let request = OffsetCommitRequest { member_id, generation_id_or_member_epoch, ..commit("none", 1) };
        for (version, result) in [(8, ErrorCode::IllegalGeneration), (9, ErrorCode::GroupIdNotFound)] {
            assert_eq!(
                code(&connection.call(version, &request, fixture.soon()).await.unwrap()),
                result as i16
            );
        }
        let request = DescribeGroupsRequest { groups: vec!["none".to_owned()], ..Default::default() };
        for (version, result) in [(5, ErrorCode::None), (6, ErrorCode::GroupIdNotFound)] {
            let group = connection.call(version, &request, fixture.soon()).await.unwrap().groups.remove(0);
            assert_eq!((group.group_state.as_str(), group.error_code), ("Dead", result as i16));
        }
    });
}

#[test]
fn offsets_are_removed_by_offset_delete_or_commit_retention_time() {
    run(131, &[], |fixture| async move {
        let node = fixture.with_groups().await;
        let mut connection = fixture.connect(node).await;
        for (group, retention_time_ms) in [("brief", 1000), ("lasting", -1)] {
            let request = OffsetCommitRequest { retention_time_ms, ..commit(group, 6) };
            assert_eq!(code(&connection.call(4, &request, fixture.soon()).await.unwrap()), 0);
        }
        let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
        let topics = vec![OffsetDeleteRequestTopic { name: topic().name, partitions }];
        let request = OffsetDeleteRequest { group_id: "g".to_owned(), topics };
        assert_eq!(connection.call(0, &request, fixture.soon()).await.unwrap().error_code, 0);
        assert_eq!(fixture.committed(&[node], "g").await, -1);
        // `offsets.retention.check.interval.ms`.
        fixture.seconds(601).await;
        assert_eq!(fixture.committed(NODES, "brief").await, -1);
        assert_eq!(fixture.committed(NODES, "lasting").await, 6);
    });
}

#[test]
fn rejoining_static_leader_skips_assignment_at_every_version() {
    run(132, &[], |fixture| async move {
        let mut connection = fixture.connect(fixture.with_groups().await).await;
        let request = JoinGroupRequest { group_instance_id: Some("i".to_owned()), ..join("s", "") };
        let first = connection.call(9, &request, fixture.soon()).await.unwrap();
        assert_eq!(connection.call(3, &sync("s", &first), fixture.soon()).await.unwrap().error_code, 0);
        let result = connection.call(9, &request, fixture.soon()).await.unwrap();
        assert!(result.skip_assignment && result.leader == result.member_id, "{result:?}");
        // Older versions have no `skip_assignment`, so the response names another member as leader (KIP-814).
        let result = connection.call(8, &request, fixture.soon()).await.unwrap();
        assert!(result.error_code == 0 && result.leader != result.member_id, "{result:?}");
        assert_eq!(result.generation_id, first.generation_id);
    });
}

/// Joins a thousand members to `big` and returns their responses. They share a few connections, because the
/// brokers have few file descriptors.
async fn join_thousand_members(fixture: &Fixture, connections: &mut [Connection]) -> Vec<JoinGroupResponse> {
    let leader = connections[0].call(1, &join("big", ""), fixture.soon()).await.unwrap();
    let mut joins = Vec::new();
    for member in 1..1000 {
        joins.push(connections[member % connections.len()].send(1, &join("big", "")).await.unwrap());
    }
    fixture.seconds(2).await;
    joins.insert(0, connections[0].send(1, &join("big", &leader.member_id)).await.unwrap());
    let mut joined = Vec::new();
    for join in joins {
        joined.push(join.response(fixture.soon()).await.unwrap());
    }
    joined
}

#[test]
fn ten_thousand_groups_and_thousand_member_group_survive_power_loss() {
    run(133, &[], |fixture| async move {
        let node = fixture.with_groups().await;
        let mut connections = Vec::new();
        for _ in 0..10 {
            connections.push(fixture.connect(node).await);
        }
        for hundred in 0..100 {
            let mut commits = Vec::new();
            for group in hundred * 100..(hundred + 1) * 100 {
                commits.push(connections[0].send(7, &commit(&format!("g{group}"), group)).await.unwrap());
            }
            for commit in commits {
                assert_eq!(code(&commit.response(fixture.soon()).await.unwrap()), 0);
            }
        }
        let joined = join_thousand_members(&fixture, &mut connections).await;
        assert_eq!(joined[0].members.len(), 1000);
        for member in &joined {
            let given = connections[0].call(1, &sync("big", member), fixture.soon()).await.unwrap();
            assert_eq!((given.error_code, &given.assignment[..]), (0, member.member_id.as_bytes()));
        }

        fixture.nodes.iter().for_each(|node| node.power_loss());
        (0..3).for_each(|node| fixture.boot(node));
        fixture.in_sync(3).await;
        let node = fixture.coordinator().await;
        let mut connection = fixture.connect(node).await;
        let listed = connection.call(1, &ListGroupsRequest::default(), fixture.soon()).await.unwrap();
        assert_eq!(listed.groups.len(), 10_002);
        for group in [0, 4_999, 9_999] {
            assert_eq!(fixture.committed(&[node], &format!("g{group}")).await, group);
        }
        for JoinGroupResponse { member_id, generation_id, .. } in joined {
            let beat =
                HeartbeatRequest { group_id: "big".into(), member_id, generation_id, ..Default::default() };
            assert_eq!(connection.call(1, &beat, fixture.soon()).await.unwrap().error_code, 0);
        }
    });
}
