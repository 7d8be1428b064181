//! Tests of which read errors count as local corruption, and of the controller's response.

use super::*;
use crate::shard::corruption::damage_of;
use log::{InvalidBatch, ReadError};
use model::{Offset, Uuid};
use protocol::messages::assign_replicas_to_dirs::{
    AnsweredDirectoryData, AnsweredPartitionData, AnsweredTopicData,
};
use records::batch::BatchError;
use runtime::{DiskError, DiskErrorKind};
use std::path::PathBuf;

fn corrupt(flaw: InvalidBatch) -> ReadError {
    ReadError::Corrupt { path: PathBuf::new(), position: 0, flaw }
}

fn failed(kind: DiskErrorKind) -> ReadError {
    ReadError::Disk(DiskError { kind, op: "read", path: PathBuf::new(), detail: String::new() })
}

#[test]
fn errors_common_to_all_replicas_are_not_local_corruption() {
    let torn = InvalidBatch::Batch(BatchError::CrcMismatch { stored: 1, computed: 2 });
    let misplaced = InvalidBatch::Offset { found: Offset(1), expected: Offset(2) };
    let overwritten = InvalidBatch::Batch(BatchError::UnsupportedMagic(77));
    let unreadable = failed(DiskErrorKind::Unreadable);
    for corruption in [corrupt(torn), corrupt(misplaced), corrupt(overwritten), unreadable] {
        assert!(damage_of(&corruption).is_some(), "{corruption}");
    }
    let old = corrupt(InvalidBatch::Batch(BatchError::UnsupportedMagic(1)));
    for other in [old, failed(DiskErrorKind::NoSpace), ReadError::Gone, ReadError::Replaced] {
        assert!(damage_of(&other).is_none(), "{other}");
    }
}

#[test]
fn replica_is_lost_only_if_response_has_no_error() {
    let response = |error_code, of_partition: Option<i16>| {
        let partition = |error_code| AnsweredPartitionData { partition_index: 0, error_code };
        let partitions = of_partition.map(partition).into_iter().collect();
        let topics = vec![AnsweredTopicData { topic_id: Uuid([9; 16]), partitions }];
        let directories = vec![AnsweredDirectoryData { id: DirectoryId::LOST.0, topics }];
        AssignReplicasToDirsResponse { throttle_time_ms: 0, error_code, directories }
    };
    let is_lost = |response: &AssignReplicasToDirsResponse| accepted(response).len() == 1;
    assert!(is_lost(&response(0, Some(0))));
    assert!(!is_lost(&response(0, Some(ErrorCode::EligibleLeadersNotAvailable as i16))));
    assert!(!is_lost(&response(ErrorCode::NotController as i16, Some(0))));
    assert!(!is_lost(&response(0, None)));
}
