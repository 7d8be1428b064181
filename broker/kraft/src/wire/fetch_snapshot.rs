//! FetchSnapshot: a follower that is below the leader's log start offset requests a chunk of a snapshot.
//!
//! Version 1 adds the follower's directory ID and the leader's endpoint.
//!
//! A Kafka 4.1 leader fails to serialize partition-level errors, because they have no records field.
//! SNAPSHOT_NOT_FOUND and the others arrive as a top-level UNKNOWN_SERVER_ERROR, without an epoch.

use super::{
    BYTES_MAX, InvalidResponse, LocalReplica, PARTITION, check_top, directory_id, epoch_and_leader,
    leader_at, leader_id, metadata_partition, only, rejection, rejection_code, sender_key,
};
use controller::{METADATA_TOPIC, NodeEndpoint};
use model::{LeaderEpoch, Offset};
use protocol::ErrorCode;
use protocol::messages::fetch_snapshot::{
    AnsweredPartitionSnapshot, AnsweredSnapshotId, AnsweredTopicSnapshot, FetchSnapshotRequest,
    FetchSnapshotResponse, LeaderIdAndEpoch, NodeEndpoint as LeaderAt, RequestedPartitionSnapshot,
    RequestedSnapshotId, RequestedTopicSnapshot,
};
use raft::{FetchSnapshot, Rejection, Response, ResponseBody, SnapshotId, SnapshotPiece};
use std::ops::RangeInclusive;

/// The supported versions.
pub const VERSIONS: RangeInclusive<i16> = 0..=1;

/// The first version with the leader's endpoint.
const ENDPOINTS: i16 = 1;

/// A validated FetchSnapshot request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParsedFetchSnapshot {
    /// The request for the Raft core.
    pub fetch: FetchSnapshot,
    /// Maximum size of the chunk in bytes: at least 1, at most [`BYTES_MAX`].
    pub bytes_max: usize,
}

/// Builds the request for `fetch`.
pub fn request(local: &LocalReplica, fetch: &FetchSnapshot) -> FetchSnapshotRequest {
    let FetchSnapshot { replica, epoch, id, position } = *fetch;
    let partition = RequestedPartitionSnapshot {
        partition: PARTITION,
        current_leader_epoch: epoch.0,
        snapshot_id: RequestedSnapshotId { end_offset: id.end.0, epoch: id.epoch.0 },
        position: signed(position),
        replica_directory_id: directory_id(replica.directory),
    };
    FetchSnapshotRequest {
        cluster_id: local.cluster_text(),
        replica_id: replica.id.0,
        max_bytes: local.fetch_limits.snapshot,
        topics: vec![RequestedTopicSnapshot { name: METADATA_TOPIC.to_owned(), partitions: vec![partition] }],
    }
}

/// Validates and converts a request. Returns the code for an [`error_response`] if it is invalid.
pub fn read(local: &LocalReplica, request: FetchSnapshotRequest) -> Result<ParsedFetchSnapshot, ErrorCode> {
    local.check_cluster(request.cluster_id.as_deref())?;
    let topic = only(request.topics).ok_or(ErrorCode::InvalidRequest)?;
    let partition = only(topic.partitions).ok_or(ErrorCode::InvalidRequest)?;
    if topic.name != METADATA_TOPIC || partition.partition != PARTITION {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }
    let replica = sender_key(request.replica_id, partition.replica_directory_id)?;
    let position = u64::try_from(partition.position).map_err(|_| ErrorCode::PositionOutOfRange)?;
    // With empty chunks the follower would repeat the request forever.
    let bytes_max = usize::try_from(request.max_bytes).ok().filter(|bytes| *bytes > 0);
    let bytes_max = bytes_max.ok_or(ErrorCode::InvalidRequest)?.min(BYTES_MAX);
    let RequestedSnapshotId { end_offset, epoch } = partition.snapshot_id;
    let fetch = FetchSnapshot {
        replica,
        epoch: LeaderEpoch(partition.current_leader_epoch),
        id: SnapshotId { end: Offset(end_offset), epoch: LeaderEpoch(epoch) },
        position,
    };
    Ok(ParsedFetchSnapshot { fetch, bytes_max })
}

/// Builds the response from the quorum's result, with the leader's endpoint if known. The caller has added
/// the chunk's bytes to the result.
pub fn response(version: i16, response: &Response, leader: Option<&NodeEndpoint>) -> FetchSnapshotResponse {
    let mut partition = AnsweredPartitionSnapshot {
        index: PARTITION,
        error_code: rejection_code(&response.body),
        current_leader: LeaderIdAndEpoch { leader_id: leader_id(response), leader_epoch: response.epoch.0 },
        ..AnsweredPartitionSnapshot::default()
    };
    match &response.body {
        Ok(ResponseBody::SnapshotPiece(SnapshotPiece { id, size, position, bytes })) => {
            partition.snapshot_id = AnsweredSnapshotId { end_offset: id.end.0, epoch: id.epoch.0 };
            (partition.size, partition.position) = (signed(*size), signed(*position));
            partition.unaligned_records = bytes.clone();
        }
        Ok(other) => panic!("unexpected result for FetchSnapshot: {other:?}"),
        Err(_) => {}
    }
    let topic = AnsweredTopicSnapshot { name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let node = leader_at(response, leader).filter(|_| version >= ENDPOINTS);
    let node = node.map(|(node_id, at)| LeaderAt { node_id, host: at.host.clone(), port: at.port });
    FetchSnapshotResponse {
        topics: vec![topic],
        node_endpoints: node.into_iter().collect(),
        ..FetchSnapshotResponse::default()
    }
}

/// The response to a request that [`read`] has rejected.
pub fn error_response(code: ErrorCode) -> FetchSnapshotResponse {
    FetchSnapshotResponse { error_code: code as i16, ..FetchSnapshotResponse::default() }
}

/// Validates and converts a response.
pub(crate) fn read_response(response: FetchSnapshotResponse) -> Result<Response, InvalidResponse> {
    check_top(response.error_code)?;
    let partition = metadata_partition(response.topics, |t| (t.name, t.partitions), |p| p.index);
    let partition = partition.ok_or(InvalidResponse::Partition)?;
    let rejected = rejection(partition.error_code)?;
    let LeaderIdAndEpoch { leader_id, leader_epoch } = partition.current_leader;
    let (epoch, leader) = epoch_and_leader(leader_id, leader_epoch)?;
    let body = match rejected {
        Ok(()) => piece(partition)?.map(ResponseBody::SnapshotPiece),
        Err(rejection) => Err(rejection),
    };
    Ok(Response { epoch, leader, body })
}

fn piece(partition: AnsweredPartitionSnapshot) -> Result<Result<SnapshotPiece, Rejection>, InvalidResponse> {
    let AnsweredSnapshotId { end_offset, epoch } = partition.snapshot_id;
    if end_offset < 0 || epoch < 0 {
        // Kafka can report a missing snapshot this way, without an error code.
        return Ok(Err(Rejection::SnapshotNotFound));
    }
    let id = SnapshotId { end: Offset(end_offset), epoch: LeaderEpoch(epoch) };
    let size = u64::try_from(partition.size).map_err(|_| InvalidResponse::Number("size"))?;
    let position = u64::try_from(partition.position).map_err(|_| InvalidResponse::Number("position"))?;
    let bytes = partition.unaligned_records;
    // Both are below 2^63.
    if position + bytes.len() as u64 > size {
        return Err(InvalidResponse::Number("position"));
    }
    Ok(Ok(SnapshotPiece { id, size, position, bytes }))
}

/// Converts a file size or position, which always fits an int64.
fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).expect("a length within a file")
}

#[cfg(test)]
#[path = "fetch_snapshot_test.rs"]
mod tests;
