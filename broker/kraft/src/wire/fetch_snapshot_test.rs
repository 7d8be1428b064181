//! Tests of invalid FetchSnapshot requests and responses.

use super::*;
use crate::wire::tests::{PORTIONS, local};
use bytes::Bytes;
use model::BrokerId;
use raft::ReplicaKey;

const ID: SnapshotId = SnapshotId { end: Offset(100), epoch: LeaderEpoch(4) };

const FETCH: FetchSnapshot = FetchSnapshot {
    replica: ReplicaKey { id: BrokerId(2), directory: None },
    epoch: LeaderEpoch(5),
    id: ID,
    position: 7,
};

/// Reads a valid request after applying `change` to it.
fn changed(change: impl FnOnce(&mut FetchSnapshotRequest)) -> Result<ParsedFetchSnapshot, ErrorCode> {
    let mut request = request(&local(2, None), &FETCH);
    change(&mut request);
    read(&local(1, Some(1)), request)
}

#[test]
fn request_for_other_cluster_or_topic_is_rejected() {
    assert_eq!(
        changed(|_| {}),
        Ok(ParsedFetchSnapshot { fetch: FETCH, bytes_max: PORTIONS.snapshot as usize })
    );
    let cluster = changed(|request| request.cluster_id = Some("that".into()));
    assert_eq!(cluster, Err(ErrorCode::InconsistentClusterId));
    for (change, code) in [
        ((|request| request.topics.clear()) as fn(&mut FetchSnapshotRequest), ErrorCode::InvalidRequest),
        (|request| request.topics.push(request.topics[0].clone()), ErrorCode::InvalidRequest),
        (|request| request.topics[0].partitions.clear(), ErrorCode::InvalidRequest),
        (|request| request.replica_id = -1, ErrorCode::InvalidRequest),
        (|request| request.max_bytes = 0, ErrorCode::InvalidRequest),
        (|request| request.max_bytes = -1, ErrorCode::InvalidRequest),
        (|request| request.topics[0].name = "t".into(), ErrorCode::UnknownTopicOrPartition),
        (|request| request.topics[0].partitions[0].partition = 1, ErrorCode::UnknownTopicOrPartition),
        (|request| request.topics[0].partitions[0].position = -1, ErrorCode::PositionOutOfRange),
    ] {
        assert_eq!(changed(change), Err(code));
    }
    assert_eq!(changed(|request| request.max_bytes = 9).unwrap().bytes_max, 9);
    assert_eq!(changed(|request| request.max_bytes = i32::MAX).unwrap().bytes_max, BYTES_MAX);
}

/// Reads a response with a five-byte chunk after applying `change` to it.
fn read_changed(
    change: impl FnOnce(&mut AnsweredPartitionSnapshot),
) -> Result<Result<ResponseBody, Rejection>, InvalidResponse> {
    let piece = SnapshotPiece { id: ID, size: 12, position: 7, bytes: Bytes::from_static(b"piece") };
    let body = Ok(ResponseBody::SnapshotPiece(piece));
    let response = Response { epoch: LeaderEpoch(5), leader: Some(BrokerId(1)), body };
    let mut sent = super::response(1, &response, None);
    change(&mut sent.topics[0].partitions[0]);
    read_response(sent).map(|response| response.body)
}

#[test]
fn chunk_must_lie_within_its_snapshot() {
    assert!(
        matches!(read_changed(|_| {}), Ok(Ok(ResponseBody::SnapshotPiece(piece))) if piece.bytes == "piece")
    );
    assert_eq!(read_changed(|piece| piece.position = 8), Err(InvalidResponse::Number("position")));
    assert_eq!(read_changed(|piece| piece.position = i64::MAX), Err(InvalidResponse::Number("position")));
    assert_eq!(read_changed(|piece| piece.position = -1), Err(InvalidResponse::Number("position")));
    assert_eq!(read_changed(|piece| piece.size = -1), Err(InvalidResponse::Number("size")));
    assert_eq!(read_changed(|piece| piece.index = 1), Err(InvalidResponse::Partition));
    assert_eq!(
        read_changed(|piece| piece.current_leader.leader_epoch = -1),
        Err(InvalidResponse::Number("leader epoch"))
    );
}

#[test]
fn missing_snapshot_is_reported_by_error_code_or_negative_id() {
    let not_found = Ok(Err(Rejection::SnapshotNotFound));
    assert_eq!(read_changed(|piece| piece.error_code = 98), not_found);
    assert_eq!(read_changed(|piece| piece.snapshot_id.epoch = -1), not_found);
    assert_eq!(read_changed(|piece| piece.snapshot_id.end_offset = -1), not_found);
}

/// Kafka returns this error for the partition and omits the leader. The default values must not be read as a
/// leader and epoch.
#[test]
fn unknown_topic_error_carries_no_epoch() {
    let unknown = read_changed(|piece| {
        piece.error_code = 3;
        piece.current_leader = LeaderIdAndEpoch::default();
    });
    assert_eq!(unknown, Err(InvalidResponse::Rejected(ErrorCode::UnknownTopicOrPartition)));
    let invalid = error_response(ErrorCode::UnknownTopicOrPartition);
    assert_eq!(read_response(invalid), Err(InvalidResponse::Rejected(ErrorCode::UnknownTopicOrPartition)));
}
