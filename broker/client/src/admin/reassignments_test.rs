//! Tests the results of a cancellation.

use super::*;
use crate::cluster::ClusterConfig;
use crate::endpoint::Endpoint;
use crate::mock_runtime::{self, MockHost, MockRuntime};
use protocol::ApiKey;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsResponse, ReassignablePartitionResponse, ReassignableTopicResponse,
};

const HOST: &str = "10.0.0.1:9092";

#[test]
fn reassignment_that_ends_before_its_cancellation_is_no_failure() {
    use ErrorCode as E;
    let codes =
        [E::None, E::NoReassignmentInProgress, E::UnknownTopicOrPartition, E::InvalidReplicaAssignment];
    let result = |(partition_index, code): (i32, E)| ReassignablePartitionResponse {
        partition_index,
        error_code: code as i16,
        error_message: None,
    };
    let topic = ReassignableTopicResponse {
        name: "t".to_owned(),
        partitions: (0..).zip(codes).map(result).collect(),
    };
    let response = AlterPartitionReassignmentsResponse { responses: vec![topic], ..Default::default() };
    let broker: MockHost = Box::new(move |request| match ApiKey::from_key(request.api_key) {
        Some(ApiKey::ApiVersions) => {
            mock_runtime::api_versions(request, &[(ApiKey::AlterPartitionReassignments, 0)])
        }
        _ => mock_runtime::respond(request, &response),
    });
    let results = mock_runtime::run(&[], vec![(HOST, broker)], async |runtime: MockRuntime| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOST).unwrap(), "test");
        let partitions = [0, 1, 2, 3].map(|index| TopicPartition::new("t", index));
        Admin::connect(runtime, config).await.unwrap().cancel_reassignments(&partitions).await.unwrap()
    });
    let results: Vec<_> = results.iter().map(|(at, result)| (at.partition, result.is_ok())).collect();
    assert_eq!(results, [(0, true), (3, false)]);
}
