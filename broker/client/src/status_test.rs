//! Tests the reported quorum and ISR state, and the short timeout when there is no active controller.

use super::*;
use crate::cluster::ClusterConfig;
use crate::mock_runtime::{self, MockHost, MockRuntime};
use model::time::{Duration, Instant};
use protocol::ApiKey;
use protocol::messages::describe_configs::{
    DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
};
use protocol::messages::describe_quorum::{
    AnsweredPartitionData, AnsweredTopicData, DescribeQuorumResponse, ReplicaState,
};
use protocol::messages::metadata::{MetadataResponse, MetadataResponsePartition, MetadataResponseTopic};
use runtime::Runtime;

const HOST: &str = "10.0.0.1:9092";

/// Returns the controller, the lagging controllers and the elapsed time when the broker responds to
/// DescribeQuorum with `quorum`.
fn observed(
    apis: &'static [(ApiKey, i16)],
    quorum: Option<DescribeQuorumResponse>,
) -> (Option<i32>, Vec<i32>, Duration) {
    let broker: MockHost = Box::new(move |request| match ApiKey::from_key(request.api_key) {
        Some(ApiKey::ApiVersions) => mock_runtime::api_versions(request, apis),
        Some(ApiKey::Metadata) => {
            mock_runtime::respond(request, &MetadataResponse { controller_id: 7, ..Default::default() })
        }
        Some(ApiKey::DescribeQuorum) => {
            quorum.as_ref().and_then(|quorum| mock_runtime::respond(request, quorum))
        }
        other => panic!("unexpected request: {other:?}"),
    });
    mock_runtime::run(&[], vec![(HOST, broker)], async |runtime: MockRuntime| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
        let mut admin = Admin::connect(runtime.clone(), config).await.unwrap();
        let status = admin.status().await.unwrap();
        (status.controller, status.behind, runtime.now() - Instant(0))
    })
}

#[test]
fn lagging_controllers_are_reported() {
    let voter = |(replica_id, last_caught_up_timestamp)| ReplicaState {
        replica_id,
        last_caught_up_timestamp,
        ..Default::default()
    };
    let voters = [(1, 99_600), (2, 100_000), (3, 60_000), (4, -1)];
    let partition = AnsweredPartitionData {
        leader_id: 2,
        current_voters: voters.into_iter().map(voter).collect(),
        ..Default::default()
    };
    let topic = AnsweredTopicData { partitions: vec![partition], ..Default::default() };
    let quorum = DescribeQuorumResponse { topics: vec![topic], ..Default::default() };
    let observed = observed(&[(ApiKey::Metadata, 7), (ApiKey::DescribeQuorum, 1)], Some(quorum));
    assert_eq!(observed, (Some(2), vec![3, 4], Duration::ZERO));
}

#[test]
fn missing_controller_is_reported_after_short_timeout() {
    let observed = observed(&[(ApiKey::Metadata, 7), (ApiKey::DescribeQuorum, 1)], None);
    assert_eq!(observed, (None, vec![], Duration::from_secs(3)));
}

#[test]
fn controller_comes_from_metadata_without_describe_quorum() {
    assert_eq!(observed(&[(ApiKey::Metadata, 7)], None), (Some(7), vec![], Duration::ZERO));
}

#[test]
fn partitions_under_min_isr_are_detected() {
    let partition = |(partition_index, isr_nodes)| MetadataResponsePartition {
        partition_index,
        leader_id: 1,
        replica_nodes: vec![1, 2, 3],
        isr_nodes,
        ..Default::default()
    };
    let in_sync = [(0, vec![1]), (1, vec![1, 2]), (2, vec![1, 2, 3])];
    let topic = MetadataResponseTopic {
        name: Some("tide".to_owned()),
        partitions: in_sync.into_iter().map(partition).collect(),
        ..Default::default()
    };
    let metadata = MetadataResponse { controller_id: 1, topics: vec![topic], ..Default::default() };
    let config = DescribeConfigsResourceResult {
        name: MIN_IN_SYNC.to_owned(),
        value: Some("2".to_owned()),
        ..Default::default()
    };
    let observed = DescribeConfigsResult {
        resource_name: "tide".to_owned(),
        configs: vec![config],
        ..Default::default()
    };
    let configs = DescribeConfigsResponse { results: vec![observed], ..Default::default() };
    let broker: MockHost = Box::new(move |request| match ApiKey::from_key(request.api_key) {
        Some(ApiKey::ApiVersions) => {
            mock_runtime::api_versions(request, &[(ApiKey::Metadata, 7), (ApiKey::DescribeConfigs, 4)])
        }
        Some(ApiKey::Metadata) => mock_runtime::respond(request, &metadata),
        Some(ApiKey::DescribeConfigs) => mock_runtime::respond(request, &configs),
        other => panic!("unexpected request: {other:?}"),
    });
    let status = mock_runtime::run(&[], vec![(HOST, broker)], async |runtime: MockRuntime| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
        Admin::connect(runtime, config).await.unwrap().status().await.unwrap()
    });
    let under_min_isr = status.topics[0].partitions.iter().map(|at| status.is_under_min_isr("tide", at));
    assert_eq!(under_min_isr.collect::<Vec<_>>(), [true, false, false]);
    assert!(!status.is_healthy());
}
