//! Tests the group coordinator when it cannot commit (too few in-sync replicas, or a full disk), and when a
//! topic is deleted during a coordinator failover.

mod commit_limit;
mod dead_letters;
mod full_disk;
mod share_state;
mod share_truncation;

use super::retention::{CREATE, Fixture, SMALL, run, topic};
use crate::admin_requests;
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic, OffsetCommitResponse,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use std::path::Path;

/// Versions that identify topics by name and take one group.
const DELETE: i16 = 3;
const COMMIT: i16 = 7;
const FETCH: i16 = 7;

/// Maximum number of attempts to reach the coordinator.
const TRIES: usize = 600;

impl Fixture {
    pub(super) async fn create_topic(&self, topic: CreatableTopic) {
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
        let response = self.call(0, CREATE, &request).await;
        assert_eq!(ErrorCode::from_code(response.topics[0].error_code), ErrorCode::None);
    }

    /// Deletes the topic for which the groups commit offsets.
    async fn delete_topic(&self) {
        let topic_names = vec![topic().name];
        let request = DeleteTopicsRequest { topic_names, timeout_ms: 10_000, ..Default::default() };
        let response = self.call(0, DELETE, &request).await;
        assert_eq!(ErrorCode::from_code(response.responses[0].error_code), ErrorCode::None);
    }

    /// Sends the request to each of `nodes` repeatedly, until one is the coordinator and has loaded the
    /// groups.
    pub(super) async fn call_coordinator<Q: protocol::Request>(
        &self,
        nodes: &[usize],
        version: i16,
        request: &Q,
        code: impl Fn(&Q::Response) -> i16,
    ) -> (Q::Response, ErrorCode) {
        for node in nodes.iter().cycle().take(TRIES) {
            let soon = self.client.now() + Duration::from_secs(60);
            if let Ok(response) = self.connect(*node).await.call(version, request, soon).await {
                match ErrorCode::from_code(code(&response)) {
                    ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress => {}
                    code => return (response, code),
                }
            }
            self.world.sleep(Duration::from_millis(100)).await;
        }
        panic!("no node became the coordinator");
    }

    /// Commits an offset for a group without members.
    pub(super) async fn commit(&self, nodes: &[usize], group: &str, offset: i64) -> ErrorCode {
        self.call_coordinator(nodes, COMMIT, &commit(group, offset), code).await.1
    }

    /// Like `commit`, but sends one request to one node.
    async fn commit_once(&self, node: usize, group: &str, offset: i64) -> ErrorCode {
        let response = self.call(node, COMMIT, &commit(group, offset)).await;
        ErrorCode::from_code(code(&response))
    }

    /// Fetches a group's committed offset.
    pub(super) async fn committed(&self, nodes: &[usize], group: &str) -> i64 {
        let request_topic = OffsetFetchRequestTopic { name: topic().name, partition_indexes: vec![0] };
        let request = OffsetFetchRequest {
            group_id: group.to_owned(),
            topics: Some(vec![request_topic]),
            ..Default::default()
        };
        let (response, code) =
            self.call_coordinator(nodes, FETCH, &request, |response| response.error_code).await;
        assert_eq!(code, ErrorCode::None);
        response.topics[0].partitions[0].committed_offset
    }
}

/// The offsets topic, with one partition and the given `min.insync.replicas`.
pub(super) fn offsets(min_insync: &str) -> CreatableTopic {
    admin_requests::create("__consumer_offsets", 1, 3, &[("min.insync.replicas", min_insync)])
        .topics
        .remove(0)
}

pub(super) fn commit(group: &str, offset: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        committed_offset: offset,
        committed_metadata: Some(String::new()),
        ..Default::default()
    };
    let request_topic =
        OffsetCommitRequestTopic { name: topic().name, partitions: vec![partition], ..Default::default() };
    OffsetCommitRequest { group_id: group.to_owned(), topics: vec![request_topic], ..Default::default() }
}

pub(super) fn code(response: &OffsetCommitResponse) -> i16 {
    response.topics[0].partitions[0].error_code
}

#[test]
fn coordinator_loads_groups_while_below_min_isr() {
    run(60, &[], |fixture| async move {
        // After a kill it would wait for the other eligible replica, so it shuts down cleanly.
        fixture.nodes[0].kill();
        fixture.boot_for(0, Some(90));
        fixture.seconds(5).await;
        fixture.in_sync(3).await;
        fixture.create_topic(offsets("2")).await;
        for group in ["g", "h"] {
            assert_eq!(fixture.commit(&[0, 1, 2], group, 5).await, ErrorCode::None);
        }
        // Wait until all replicas have learned and checkpointed the high watermark.
        fixture.seconds(10).await;
        (1..3).for_each(|node| fixture.nodes[node].kill());
        fixture.in_sync(1).await;
        assert_eq!(fixture.commit(&[0], "g", 6).await, ErrorCode::CoordinatorNotAvailable);
        assert_eq!(fixture.committed(&[0], "g").await, 5, "offset 6 is not committed and may be lost");
        fixture.nodes[0].ended().await;
        fixture.boot(0);
        // The restarted coordinator cannot know whether offset 6 of `g` was acknowledged, so use `h`.
        assert_eq!(fixture.committed(&[0], "h").await, 5);
        assert_eq!(fixture.commit(&[0], "h", 7).await, ErrorCode::CoordinatorNotAvailable);
        (1..3).for_each(|node| fixture.boot(node));
        fixture.in_sync(3).await;
        fixture.seconds(5).await;
        for (group, offset) in [("g", 6), ("h", 7)] {
            assert_eq!(fixture.committed(&[0, 1, 2], group).await, offset);
        }
    });
}

#[test]
fn coordinator_with_full_disk_serves_fetches_and_backs_off_writes() {
    run(61, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.create_topic(offsets("1")).await;
        assert_eq!(fixture.commit(&[0, 1, 2], "g", 5).await, ErrorCode::None);
        fixture.seconds(5).await;
        (1..3).for_each(|node| fixture.nodes[node].kill());
        fixture.in_sync(1).await;
        assert_eq!(fixture.committed(&[0], "g").await, 5);
        let disk = fixture.nodes[0].disk();
        disk.adjust(|params| params.capacity_bytes = 1);
        let mut tried = 0;
        for _ in 0..100 {
            fixture.world.sleep(Duration::from_millis(200)).await;
            match fixture.commit_once(0, "g", 6).await {
                // A failed write makes the coordinator reload its groups.
                ErrorCode::NotCoordinator => tried += 1,
                code => assert_eq!(code, ErrorCode::CoordinatorNotAvailable),
            }
            assert_eq!(fixture.committed(&[0], "g").await, 5);
        }
        assert!((2..15).contains(&tried), "{tried} write attempts in 20 s");
        disk.adjust(|params| params.capacity_bytes = 0);
        fixture.seconds(6).await;
        assert_eq!(fixture.commit(&[0], "g", 7).await, ErrorCode::None);
        assert_eq!(fixture.committed(&[0], "g").await, 7);
    });
}

/// The coordinator is paused when the topic is deleted. Its successor learns of the deletion before it loads
/// the groups.
#[test]
fn offsets_of_deleted_topic_are_removed_after_coordinator_failover() {
    run(62, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![2, 3] }];
        let offsets =
            CreatableTopic { num_partitions: -1, replication_factor: -1, assignments, ..offsets("1") };
        fixture.create_topic(offsets).await;
        // The coordinator must have the metadata of both topics.
        fixture.seconds(1).await;
        assert_eq!(fixture.commit(&[1], "g", 5).await, ErrorCode::None);
        fixture.nodes[1].pause();
        fixture.delete_topic().await;
        // Wait until the new coordinator has loaded the groups and written the tombstones.
        fixture.committed(&[2], "g").await;
        fixture.seconds(5).await;
        assert_eq!(fixture.committed(&[2], "g").await, -1);
    });
}

#[test]
fn groups_load_from_compacted_offsets_log() {
    run(63, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let mut offsets = offsets("2");
        for (name, value) in [SMALL, ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01")] {
            offsets.configs.push(CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
        }
        fixture.create_topic(offsets).await;
        assert_eq!(fixture.commit(&[0, 1, 2], "once", 7).await, ErrorCode::None);
        for offset in 0..400 {
            assert_eq!(fixture.commit(&[0, 1, 2], "often", offset).await, ErrorCode::None);
        }
        fixture.seconds(10).await;
        for node in &fixture.nodes {
            let live = node.disk().live();
            let is_log = |path: &Path| {
                path.starts_with("__consumer_offsets-0") && path.extension() == Some("log".as_ref())
            };
            let bytes: u64 = live.files().filter(|(path, _)| is_log(path)).map(|(_, len)| len).sum();
            assert!(bytes < 12_000, "{bytes} bytes remain of more than 40,000 written");
            node.power_loss();
        }
        (0..3).for_each(|node| fixture.boot(node));
        assert_eq!(fixture.committed(&[0, 1, 2], "once").await, 7);
        assert_eq!(fixture.committed(&[0, 1, 2], "often").await, 399);
    });
}
