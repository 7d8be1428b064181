//! Fetch of the metadata log. The fetch offset also reports the follower's progress.
//!
//! Kafka's replicas send the newest common version. Version 12 is the first with the last fetched epoch,
//! which divergence detection needs. Version 13 identifies the topic by ID, 15 moves the replica ID into a
//! structure, and 17 adds the replica's directory ID. From 18 on the follower sends its high watermark, so
//! that the leader responds at once when it changes. The default, the maximum offset, disables that.
//!
//! Fetch sessions and minimum sizes are ignored, because Kafka's replicas use neither.

use super::batches::ExpectedPosition;
use super::{
    BYTES_MAX, InvalidResponse, LocalReplica, PARTITION, batches, check_top, directory_id, epoch_and_leader,
    leader_at, leader_id, only, rejection, rejection_code, sender_key,
};
use controller::{METADATA_TOPIC, NodeEndpoint};
use model::time::Duration;
use model::{LeaderEpoch, Offset, Uuid};
use protocol::ErrorCode;
use protocol::messages::fetch::{
    EpochEndOffset, FetchPartition, FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse,
    LeaderIdAndEpoch, NodeEndpoint as LeaderAt, PartitionData, ReplicaState, SnapshotId as WireSnapshotId,
};
use raft::{EpochEnd, Fetch, Records, Response, ResponseBody, SnapshotId};
use records::RecordBytes;
use std::ops::RangeInclusive;

/// The versions that can fetch the metadata log.
pub const VERSIONS: RangeInclusive<i16> = 12..=18;

/// The first version that names topics by id.
const TOPIC_IDS: i16 = 13;
/// The first version with the `replica_state` structure.
const REPLICA_STATE: i16 = 15;
/// The first version that carries the leader's endpoint. Version 16 has the field, but Kafka's replicas leave
/// it empty.
const ENDPOINTS: i16 = 17;

/// A validated Fetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParsedFetch {
    /// The request for the Raft core.
    pub fetch: Fetch,
    /// Maximum bytes of records in the response, at most [`BYTES_MAX`]. The first batch may exceed it.
    pub bytes_max: usize,
}

/// The log data for a Fetch response.
#[derive(Clone, Debug)]
pub struct LogData {
    /// The batches from the fetch offset on; empty for any other kind of result.
    pub records: RecordBytes,
    /// The log start offset.
    pub log_start: Offset,
}

/// Builds the request for `fetch`.
pub fn request(local: &LocalReplica, version: i16, fetch: &Fetch) -> FetchRequest {
    let Fetch { replica, epoch, from, last_epoch, high_watermark, wait } = *fetch;
    let bytes_max = local.fetch_limits.log;
    let partition = FetchPartition {
        partition: PARTITION,
        current_leader_epoch: epoch.0,
        fetch_offset: from.0,
        last_fetched_epoch: last_epoch.0,
        partition_max_bytes: bytes_max,
        replica_directory_id: directory_id(replica.directory),
        high_watermark: high_watermark.map_or(-1, |offset| offset.0),
        ..FetchPartition::default()
    };
    let (topic, topic_id) = named(version);
    let in_state = version >= REPLICA_STATE;
    FetchRequest {
        cluster_id: local.cluster_text(),
        replica_id: if in_state { -1 } else { replica.id.0 },
        replica_state: ReplicaState {
            replica_id: if in_state { replica.id.0 } else { -1 },
            ..ReplicaState::default()
        },
        max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
        max_bytes: bytes_max,
        topics: vec![FetchTopic { topic, topic_id, partitions: vec![partition] }],
        ..FetchRequest::default()
    }
}

/// Validates and converts a request. Returns the code for an [`error_response`] if it is invalid.
pub fn read(local: &LocalReplica, version: i16, request: FetchRequest) -> Result<ParsedFetch, ErrorCode> {
    // Kafka's controllers also advertise the older versions, and reject them in this way.
    if version < *VERSIONS.start() {
        return Err(ErrorCode::InvalidRequest);
    }
    if version > *VERSIONS.end() {
        return Err(ErrorCode::UnsupportedVersion);
    }
    local.check_cluster(request.cluster_id.as_deref())?;
    let named = named(version);
    let topic = only(request.topics).filter(|topic| (&topic.topic, topic.topic_id) == (&named.0, named.1));
    let partition = topic.and_then(|topic| only(topic.partitions));
    let partition = partition.filter(|partition| partition.partition == PARTITION);
    let partition = partition.ok_or(ErrorCode::InvalidRequest)?;
    let id = if version >= REPLICA_STATE { request.replica_state.replica_id } else { request.replica_id };
    let replica = sender_key(id, partition.replica_directory_id)?;
    let FetchPartition { current_leader_epoch, last_fetched_epoch, fetch_offset, high_watermark, .. } =
        partition;
    let in_order = 0 <= last_fetched_epoch && last_fetched_epoch <= current_leader_epoch;
    let wait_ms = u64::try_from(request.max_wait_ms).map_err(|_| ErrorCode::InvalidRequest)?;
    if fetch_offset < 0 || !in_order {
        return Err(ErrorCode::InvalidRequest);
    }
    let fetch = Fetch {
        replica,
        epoch: LeaderEpoch(current_leader_epoch),
        from: Offset(fetch_offset),
        last_epoch: LeaderEpoch(last_fetched_epoch),
        high_watermark: (high_watermark >= 0).then_some(Offset(high_watermark)),
        wait: Duration::from_millis(wait_ms),
    };
    let bytes_max = usize::try_from(request.max_bytes).unwrap_or(0).min(BYTES_MAX);
    Ok(ParsedFetch { fetch, bytes_max })
}

/// Builds the response from the quorum's result and the log data, with the leader's endpoint if known. Any
/// batches in the quorum's result are ignored.
pub fn response(
    version: i16,
    response: &Response,
    read: LogData,
    leader: Option<&NodeEndpoint>,
) -> FetchResponse {
    let mut partition = PartitionData {
        partition_index: PARTITION,
        error_code: rejection_code(&response.body),
        high_watermark: -1,
        log_start_offset: read.log_start.0,
        current_leader: LeaderIdAndEpoch { leader_id: leader_id(response), leader_epoch: response.epoch.0 },
        ..PartitionData::default()
    };
    match &response.body {
        Ok(ResponseBody::Records(records)) => {
            partition.high_watermark = records.high_watermark.map_or(-1, |offset| offset.0);
            partition.records = read.records;
        }
        Ok(ResponseBody::Diverging(EpochEnd { epoch, end })) => {
            partition.diverging_epoch = EpochEndOffset { epoch: epoch.0, end_offset: end.0 };
        }
        Ok(ResponseBody::Snapshot(SnapshotId { end, epoch })) => {
            partition.snapshot_id = WireSnapshotId { end_offset: end.0, epoch: epoch.0 };
        }
        Ok(other) => panic!("unexpected result for Fetch: {other:?}"),
        Err(_) => {}
    }
    let (topic, topic_id) = named(version);
    let node = leader_at(response, leader).filter(|_| version >= ENDPOINTS);
    let node = node.map(|(node_id, at)| LeaderAt {
        node_id,
        host: at.host.clone(),
        port: i32::from(at.port),
        rack: None,
    });
    FetchResponse {
        responses: vec![FetchableTopicResponse { topic, topic_id, partitions: vec![partition] }],
        node_endpoints: node.into_iter().collect(),
        ..FetchResponse::default()
    }
}

/// The response to a request that [`read`](fn@read) has rejected.
pub fn error_response(code: ErrorCode) -> FetchResponse {
    FetchResponse { error_code: code as i16, ..FetchResponse::default() }
}

/// Validates and converts the response to `sent`, including its records.
pub(crate) fn read_response(
    version: i16,
    sent: &Fetch,
    response: FetchResponse,
) -> Result<Response, InvalidResponse> {
    check_top(response.error_code)?;
    let named = named(version);
    let topic =
        only(response.responses).filter(|topic| (&topic.topic, topic.topic_id) == (&named.0, named.1));
    let partition = topic.and_then(|topic| only(topic.partitions));
    let partition = partition.filter(|partition| partition.partition_index == PARTITION);
    let partition = partition.ok_or(InvalidResponse::Partition)?;
    let rejected = rejection(partition.error_code)?;
    let LeaderIdAndEpoch { leader_id, leader_epoch } = partition.current_leader;
    let (epoch, leader) = epoch_and_leader(leader_id, leader_epoch)?;
    let body = match rejected {
        Ok(()) => Ok(served(sent, epoch, partition)?),
        Err(rejection) => Err(rejection),
    };
    Ok(Response { epoch, leader, body })
}

/// Extracts the diverging epoch, the snapshot ID or the records, checking in the same order as Kafka.
fn served(
    sent: &Fetch,
    epoch: LeaderEpoch,
    partition: PartitionData,
) -> Result<ResponseBody, InvalidResponse> {
    let EpochEndOffset { epoch: diverging, end_offset } = partition.diverging_epoch;
    if (diverging, end_offset) != (-1, -1) {
        if diverging < 0 || end_offset < 0 {
            return Err(InvalidResponse::Number("diverging epoch"));
        }
        return Ok(ResponseBody::Diverging(EpochEnd {
            epoch: LeaderEpoch(diverging),
            end: Offset(end_offset),
        }));
    }
    let WireSnapshotId { end_offset, epoch: snapshot_epoch } = partition.snapshot_id;
    if (snapshot_epoch, end_offset) != (-1, -1) {
        if snapshot_epoch < 0 || end_offset < 0 {
            return Err(InvalidResponse::Number("snapshot id"));
        }
        return Ok(ResponseBody::Snapshot(SnapshotId {
            end: Offset(end_offset),
            epoch: LeaderEpoch(snapshot_epoch),
        }));
    }
    let position = ExpectedPosition { from: sent.from, epochs: sent.last_epoch..=epoch };
    let batches =
        batches::check(partition.records.into_bytes(), position).map_err(InvalidResponse::Records)?;
    let high_watermark = (partition.high_watermark >= 0).then_some(Offset(partition.high_watermark));
    Ok(ResponseBody::Records(Records { from: sent.from, high_watermark, batches }))
}

/// The metadata topic's name and ID, as `version` encodes them.
fn named(version: i16) -> (String, Uuid) {
    if version >= TOPIC_IDS {
        (String::new(), Uuid::METADATA_TOPIC)
    } else {
        (METADATA_TOPIC.to_owned(), Uuid::ZERO)
    }
}

#[cfg(test)]
#[path = "fetch_test.rs"]
mod tests;
