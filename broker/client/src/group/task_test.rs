//! Tests the sequence and timing of a member's requests against a mock coordinator.

#![allow(clippy::disallowed_types)]

use crate::ClusterConfig;
use crate::consumer::{Consumed, ConsumerConfig, Progress};
use crate::endpoint::Endpoint;
use crate::group::{Assignment, Change, GroupConfig, Member, MemberError, Offsets, Polled};
use crate::mock_runtime::{self, MockHost, MockRuntime};
use model::time::Duration;
use model::{LeaderEpoch, Offset, Timestamp};
use protocol::messages::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorResponse};
use protocol::messages::heartbeat::HeartbeatResponse;
use protocol::messages::join_group::JoinGroupResponse;
use protocol::messages::leave_group::LeaveGroupResponse;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::messages::offset_commit::OffsetCommitResponse;
use protocol::messages::offset_fetch::{
    OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use protocol::messages::sync_group::SyncGroupResponse;
use protocol::{ApiKey, ErrorCode};
use records::batch::BatchBuilder;
use records::consumer_protocol::{self, AssignedTopicPartition, ConsumerProtocolAssignment};
use runtime::Runtime;
use std::sync::{Arc, Mutex};

const HOST: &str = "10.0.0.1:9092";
const APIS: [(ApiKey, i16); 10] = [
    (ApiKey::Metadata, 7),
    (ApiKey::Fetch, 11),
    (ApiKey::FindCoordinator, 4),
    (ApiKey::JoinGroup, 5),
    (ApiKey::SyncGroup, 3),
    (ApiKey::Heartbeat, 3),
    (ApiKey::LeaveGroup, 3),
    (ApiKey::OffsetCommit, 8),
    (ApiKey::OffsetFetch, 8),
    (ApiKey::ListOffsets, 5),
];

/// The requests that the broker received, except ApiVersions, Metadata and Fetch.
type RequestLog = Arc<Mutex<Vec<ApiKey>>>;

/// A broker with one three-record partition, committed at offset 2. It responds to JoinGroup with
/// `join_error` and assigns the partition to the member.
fn broker(received: RequestLog, join_error: ErrorCode) -> MockHost {
    Box::new(move |request| {
        let api = ApiKey::from_key(request.api_key).expect("known API key");
        if !matches!(api, ApiKey::ApiVersions | ApiKey::Metadata | ApiKey::Fetch) {
            received.lock().expect("mutex is not poisoned").push(api);
        }
        match api {
            ApiKey::ApiVersions => mock_runtime::api_versions(request, &APIS),
            ApiKey::Metadata => mock_runtime::respond(request, &metadata()),
            ApiKey::Fetch => mock_runtime::respond(request, &records()),
            ApiKey::FindCoordinator => {
                let found =
                    Coordinator { node_id: 1, host: "10.0.0.1".into(), port: 9092, ..Default::default() };
                mock_runtime::respond(
                    request,
                    &FindCoordinatorResponse { coordinators: vec![found], ..Default::default() },
                )
            }
            ApiKey::JoinGroup => mock_runtime::respond(
                request,
                &JoinGroupResponse {
                    error_code: join_error as i16,
                    generation_id: 4,
                    protocol_name: Some("range".into()),
                    leader: "other".into(),
                    member_id: "m".into(),
                    ..Default::default()
                },
            ),
            ApiKey::SyncGroup => {
                let topic = AssignedTopicPartition { topic: "t".into(), partitions: vec![0] };
                let given = ConsumerProtocolAssignment { assigned_partitions: vec![topic], user_data: None };
                let assignment = consumer_protocol::encode(&given).expect("the assignment encodes");
                mock_runtime::respond(request, &SyncGroupResponse { assignment, ..Default::default() })
            }
            ApiKey::OffsetFetch => mock_runtime::respond(request, &committed()),
            ApiKey::OffsetCommit => mock_runtime::respond(request, &OffsetCommitResponse::default()),
            ApiKey::Heartbeat => mock_runtime::respond(request, &HeartbeatResponse::default()),
            ApiKey::LeaveGroup => mock_runtime::respond(request, &LeaveGroupResponse::default()),
            other => panic!("unexpected request: {other:?}"),
        }
    })
}

fn metadata() -> MetadataResponse {
    let broker =
        MetadataResponseBroker { node_id: 1, host: "10.0.0.1".into(), port: 9092, ..Default::default() };
    let partition = MetadataResponsePartition { leader_id: 1, ..Default::default() };
    let topic =
        MetadataResponseTopic { name: Some("t".into()), partitions: vec![partition], ..Default::default() };
    MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() }
}

fn committed() -> OffsetFetchResponse {
    let partition = OffsetFetchResponsePartitions {
        committed_offset: 2,
        metadata: Some(String::new()),
        ..Default::default()
    };
    let topic =
        OffsetFetchResponseTopics { name: "t".into(), partitions: vec![partition], ..Default::default() };
    let group = OffsetFetchResponseGroup { group_id: "g".into(), topics: vec![topic], error_code: 0 };
    OffsetFetchResponse { groups: vec![group], ..Default::default() }
}

/// One batch, offsets 0 to 2.
fn records() -> FetchResponse {
    let mut batch = BatchBuilder::new(Offset(0), LeaderEpoch(0));
    (0..3).for_each(|_| batch.push(Timestamp(0), None, Some(b"v")));
    let data = PartitionData { high_watermark: 3, records: batch.build().into(), ..Default::default() };
    let topic = FetchableTopicResponse { topic: "t".into(), partitions: vec![data], ..Default::default() };
    FetchResponse { responses: vec![topic], ..Default::default() }
}

fn member(runtime: &MockRuntime) -> Member {
    let cluster = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
    let group = GroupConfig::new("g", vec!["t".into()]);
    Member::start(runtime, cluster, ConsumerConfig::default(), group).unwrap()
}

async fn poll(runtime: &MockRuntime, member: &mut Member) -> Result<Polled, MemberError> {
    member.poll(runtime.now() + Duration::from_secs(10)).await
}

fn run(join_error: ErrorCode, test: impl AsyncFnOnce(MockRuntime, Member)) -> Vec<ApiKey> {
    let received = RequestLog::default();
    mock_runtime::run(
        &[],
        vec![(HOST, broker(received.clone(), join_error))],
        async |runtime: MockRuntime| {
            let member = member(&runtime);
            test(runtime, member).await;
        },
    );
    std::mem::take(&mut received.lock().expect("mutex is not poisoned"))
}

#[test]
fn member_resumes_at_committed_offset_and_commits_before_leaving() {
    let received = run(ErrorCode::None, async |runtime, mut member| {
        let key = ("t".to_string(), 0);
        let added = vec![(key, Some(Progress { offset: 2, leader_epoch: -1 }))];
        let assigned = Change::Assigned(Assignment { generation: 4, kept: vec![], added });
        assert_eq!(poll(&runtime, &mut member).await, Ok(Polled::Change(assigned)));
        let Ok(Polled::Records(records)) = poll(&runtime, &mut member).await else { panic!("no records") };
        assert_eq!(records.iter().map(|record| record.offset).collect::<Vec<_>>(), [2]);
        member.leave(runtime.now() + Duration::from_secs(10)).await;
    });
    use ApiKey::*;
    assert_eq!(received, [FindCoordinator, JoinGroup, SyncGroup, OffsetFetch, OffsetCommit, LeaveGroup]);
}

#[test]
fn heartbeats_continue_between_polls() {
    let received = run(ErrorCode::None, async |runtime, mut member| {
        poll(&runtime, &mut member).await.unwrap();
        runtime.sleep_until(runtime.now() + Duration::from_secs(31)).await;
    });
    assert_eq!(received.iter().filter(|api| **api == ApiKey::Heartbeat).count(), 10);
}

#[test]
fn poll_returns_fatal_join_error() {
    run(ErrorCode::GroupMaxSizeReached, async |runtime, mut member| {
        let result = Err(MemberError::Refused(ErrorCode::GroupMaxSizeReached));
        assert_eq!(poll(&runtime, &mut member).await, result);
    });
}

#[test]
fn commit_before_joining_is_not_sent() {
    let received = run(ErrorCode::None, async |runtime, mut member| {
        let offsets = Offsets::from([(("t".to_string(), 0), Progress { offset: 1, leader_epoch: -1 })]);
        let result = member.commit(&offsets, runtime.now() + Duration::from_secs(1)).await;
        assert_eq!(result, Err(crate::group::CommitError::NotOwned));
    });
    assert!(!received.contains(&ApiKey::OffsetCommit));
}

#[test]
fn record_progress_is_next_offset_and_epoch() {
    let record = Consumed {
        topic: "t".into(),
        partition: 1,
        offset: 4,
        timestamp_ms: 0,
        leader_epoch: 2,
        key: None,
        value: None,
        headers: vec![],
    };
    assert_eq!(record.progress(), Progress { offset: 5, leader_epoch: 2 });
}

#[test]
fn poll_change_reports_the_assignment_and_consumes_no_record() {
    run(ErrorCode::None, async |runtime, mut member| {
        let soon = || runtime.now() + Duration::from_secs(2);
        assert!(matches!(member.poll_change(soon()).await, Ok(Some(Change::Assigned(_)))));
        let deadline = soon();
        assert_eq!(member.poll_change(deadline).await, Ok(None));
        assert!(runtime.now() >= deadline, "the record at offset 2 must not end the poll");
    });
}
