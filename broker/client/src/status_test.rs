//! Tests the reported quorum and ISR state, and the short timeout when there is no active controller.

use super::*;
use crate::cluster::ClusterConfig;
use crate::stage::{self, Answering, Stage};
use model::time::Instant;
use protocol::ApiKey;
use protocol::messages::describe_configs::{
    DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
};
use protocol::messages::describe_quorum::{AnsweredTopicData, DescribeQuorumResponse};
use protocol::messages::metadata::{MetadataResponsePartition, MetadataResponseTopic};

const HOST: &str = "10.0.0.1:9092";

/// Returns the controller, the lagging controllers and the elapsed time when the broker responds to
/// DescribeQuorum with `quorum`.
fn told(
    apis: &'static [(ApiKey, i16)],
    quorum: Option<DescribeQuorumResponse>,
) -> (Option<i32>, Vec<i32>, Duration) {
    let broker: Answering = Box::new(move |asked| match ApiKey::from_key(asked.api_key) {
        Some(ApiKey::ApiVersions) => stage::hello(asked, apis),
        Some(ApiKey::Metadata) => {
            stage::answer(asked, &MetadataResponse { controller_id: 7, ..Default::default() })
        }
        Some(ApiKey::DescribeQuorum) => quorum.as_ref().and_then(|quorum| stage::answer(asked, quorum)),
        other => panic!("nobody offers {other:?}"),
    });
    stage::run(&[], vec![(HOST, broker)], async |stage: Stage| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
        let mut admin = Admin::connect(stage.clone(), config).await.unwrap();
        let status = admin.status().await.unwrap();
        (status.controller, status.behind, stage.now() - Instant(0))
    })
}

#[test]
fn controllers_that_are_behind_are_told() {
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
    let told = told(&[(ApiKey::Metadata, 7), (ApiKey::DescribeQuorum, 1)], Some(quorum));
    assert_eq!(told, (Some(2), vec![3, 4], Duration::ZERO));
}

#[test]
fn a_cluster_without_a_controller_is_told_of_soon() {
    let told = told(&[(ApiKey::Metadata, 7), (ApiKey::DescribeQuorum, 1)], None);
    assert_eq!(told, (None, vec![], CONTROLLER_MAX));
}

#[test]
fn whoever_has_no_quorum_tells_the_controller_with_the_brokers() {
    assert_eq!(told(&[(ApiKey::Metadata, 7)], None), (Some(7), vec![], Duration::ZERO));
}

#[test]
fn partitions_with_too_few_replicas_in_sync_are_known() {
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
    let told = DescribeConfigsResult {
        resource_name: "tide".to_owned(),
        configs: vec![config],
        ..Default::default()
    };
    let configs = DescribeConfigsResponse { results: vec![told], ..Default::default() };
    let broker: Answering = Box::new(move |asked| match ApiKey::from_key(asked.api_key) {
        Some(ApiKey::ApiVersions) => {
            stage::hello(asked, &[(ApiKey::Metadata, 7), (ApiKey::DescribeConfigs, 4)])
        }
        Some(ApiKey::Metadata) => stage::answer(asked, &metadata),
        Some(ApiKey::DescribeConfigs) => stage::answer(asked, &configs),
        other => panic!("nobody offers {other:?}"),
    });
    let status = stage::run(&[], vec![(HOST, broker)], async |stage: Stage| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
        Admin::connect(stage, config).await.unwrap().status().await.unwrap()
    });
    let short = status.topics[0].partitions.iter().map(|at| status.is_short("tide", at));
    assert_eq!(short.collect::<Vec<_>>(), [true, false, false]);
    assert!(!status.is_well());
}
