//! Tests for converting reassignment requests and results.

use super::*;
use controller::Reason;

#[test]
fn null_replicas_cancel_a_reassignment() {
    let partition = |partition_index, replicas| ReassignablePartition { partition_index, replicas };
    let partitions = vec![partition(0, Some(vec![2, 3])), partition(1, None)];
    let topics = vec![ReassignableTopic { name: "a".to_owned(), partitions }];
    let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
    let requested = controller_request(request);
    assert!(requested.allow_factor_change, "allowed unless the request forbids it");
    let (name, partitions) = &requested.topics[0];
    assert_eq!((name.as_str(), &partitions[0].replicas), ("a", &Some(vec![2, 3])));
    assert_eq!((partitions[1].index, &partitions[1].replicas), (1, &None));
}

#[test]
fn response_has_a_result_for_each_partition() {
    let rejection = ApiError { reason: Reason::NoReassignmentInProgress, message: "no".to_owned() };
    let response = topic(("a".to_owned(), vec![(0, Ok(())), (1, Err(rejection))]));
    let codes: Vec<_> = response.partitions.iter().map(|it| (it.partition_index, it.error_code)).collect();
    assert_eq!(codes, [(0, 0), (1, 85)]);
    assert_eq!(response.partitions[0].error_message, None);
}
