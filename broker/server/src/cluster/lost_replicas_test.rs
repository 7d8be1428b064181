//! Tests of the controller's response.

use super::*;
use model::Uuid;
use protocol::ErrorCode;
use protocol::messages::assign_replicas_to_dirs::{
    AnsweredDirectoryData, AnsweredPartitionData, AnsweredTopicData,
};

#[test]
fn replica_is_lost_only_if_response_has_no_error() {
    let response = |error_code, of_partition: Option<i16>| {
        let partition = |error_code| AnsweredPartitionData { partition_index: 0, error_code };
        let partitions = of_partition.map(partition).into_iter().collect();
        let topics = vec![AnsweredTopicData { topic_id: Uuid([9; 16]), partitions }];
        let directories = vec![AnsweredDirectoryData { id: DirectoryId::LOST.0, topics }];
        AssignReplicasToDirsResponse { throttle_time_ms: 0, error_code, directories }
    };
    let is_lost =
        |response: &AssignReplicasToDirsResponse| accepted(response).is_ok_and(|keys| keys.len() == 1);
    assert!(is_lost(&response(0, Some(0))));
    assert!(!is_lost(&response(0, Some(ErrorCode::EligibleLeadersNotAvailable as i16))));
    assert!(!is_lost(&response(ErrorCode::NotController as i16, Some(0))));
    assert!(!is_lost(&response(0, None)));
}
