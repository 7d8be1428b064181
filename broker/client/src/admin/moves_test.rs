//! Tests that a replica that is being added does not count for a cluster's health.

use super::*;
use crate::cluster::ClusterConfig;
use crate::endpoint::Endpoint;
use crate::mock_runtime::{self, MockHost, MockRuntime};
use crate::status::ClusterStatus;
use protocol::ApiKey;
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsResponse, OngoingPartitionReassignment, OngoingTopicReassignment,
};
use protocol::messages::metadata::{MetadataResponse, MetadataResponsePartition, MetadataResponseTopic};
use runtime::Runtime;
use sync::Locked;

const HOST: &str = "10.0.0.1:9092";

/// The status of a cluster whose partition has `replicas` and `in_sync`, and its number of moving partitions.
/// `lists` says which successive lists have a reassignment from 1, 2 to 3, 2. Further ones get no response.
fn status(replicas: &[i32], in_sync: &[i32], lists: &[bool]) -> ClusterStatus {
    let (replica_nodes, isr_nodes) = (replicas.to_vec(), in_sync.to_vec());
    let partitions =
        vec![MetadataResponsePartition { leader_id: 2, replica_nodes, isr_nodes, ..Default::default() }];
    let topics = vec![MetadataResponseTopic { name: Some("t".to_owned()), partitions, ..Default::default() }];
    let metadata = MetadataResponse { controller_id: 1, topics, ..Default::default() };
    let partitions = vec![OngoingPartitionReassignment {
        partition_index: 0,
        replicas: vec![3, 2, 1],
        adding_replicas: vec![3],
        removing_replicas: vec![1],
    }];
    let moving = OngoingTopicReassignment { name: "t".to_owned(), partitions };
    let lists = Locked::new(Vec::from(lists).into_iter());
    let broker: MockHost = Box::new(move |request| match ApiKey::from_key(request.api_key) {
        Some(ApiKey::ApiVersions) => mock_runtime::api_versions(
            request,
            &[(ApiKey::Metadata, 7), (ApiKey::ListPartitionReassignments, 0)],
        ),
        Some(ApiKey::Metadata) => mock_runtime::respond(request, &metadata),
        Some(ApiKey::ListPartitionReassignments) => {
            let topics = Vec::from_iter(lists.with(Iterator::next)?.then(|| moving.clone()));
            mock_runtime::respond(
                request,
                &ListPartitionReassignmentsResponse { topics, ..Default::default() },
            )
        }
        other => panic!("unexpected request: {other:?}"),
    });
    mock_runtime::run(&[], vec![(HOST, broker)], async |runtime: MockRuntime| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
        let mut admin = Admin::connect(runtime.clone(), config).await.unwrap();
        let status = admin.status().await.unwrap();
        assert!(runtime.now() - model::Instant(0) <= LIST_TIMEOUT);
        status
    })
}

/// The replicas that are out of sync, the replication factor, and the number of moving partitions.
fn summary(status: ClusterStatus) -> (Vec<i32>, usize, usize) {
    let partition = &status.topics[0].partitions[0];
    (partition.missing().collect(), partition.replicas.len(), status.moving_partitions)
}

#[test]
fn only_an_original_replica_makes_a_moving_partition_under_replicated() {
    assert_eq!(summary(status(&[3, 2, 1], &[1, 2], &[true, true])), (vec![], 2, 1));
    assert_eq!(summary(status(&[3, 2, 1], &[2], &[true, true])), (vec![1], 2, 1));
}

#[test]
fn reassignment_may_start_or_complete_between_the_requests() {
    assert_eq!(summary(status(&[3, 2, 1], &[1, 2], &[false, true])), (vec![], 2, 1));
    assert_eq!(summary(status(&[3, 2, 1], &[1, 2], &[true, false])), (vec![], 2, 1));
    assert_eq!(summary(status(&[3, 2], &[2], &[true, false])), (vec![3], 2, 0));
}

#[test]
fn all_replicas_count_if_the_cluster_does_not_list_reassignments() {
    assert_eq!(summary(status(&[3, 2, 1], &[1, 2], &[])), (vec![3], 3, 0));
}
