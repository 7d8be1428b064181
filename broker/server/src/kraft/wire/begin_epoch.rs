//! BeginQuorumEpoch: a leader announces its new epoch to a voter.
//!
//! Version 1 is flexible and adds the receiver's key and the leader's endpoints.

use super::{
    InvalidResponse, LocalReplica, PARTITION, check_top, directory_id, leader_at, leader_id,
    metadata_partition, quorum_response, rejection_code, sender_epoch_and_id,
};
use controller::{METADATA_TOPIC, NodeEndpoint};
use model::{BrokerId, LeaderEpoch};
use protocol::ErrorCode;
use protocol::messages::begin_quorum_epoch::{
    AnsweredPartitionData, AnsweredTopicData, BeginQuorumEpochRequest, BeginQuorumEpochResponse,
    LeaderEndpoint, NodeEndpoint as LeaderAt, RequestedPartitionData, RequestedTopicData,
};
use raft::{ReplicaKey, Request, Response, ResponseBody};
use std::ops::RangeInclusive;

/// The supported versions.
pub const VERSIONS: RangeInclusive<i16> = 0..=1;

/// The first version with the leader's endpoints.
const ENDPOINTS: i16 = 1;

/// Builds the request that announces to `to` that this replica, `leader`, leads `epoch`.
pub fn request(
    local: &LocalReplica,
    to: ReplicaKey,
    version: i16,
    epoch: LeaderEpoch,
    leader: BrokerId,
) -> BeginQuorumEpochRequest {
    let partition = RequestedPartitionData {
        partition_index: PARTITION,
        voter_directory_id: directory_id(to.directory),
        leader_id: leader.0,
        leader_epoch: epoch.0,
    };
    let topic = RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let listener =
        |at: &NodeEndpoint| LeaderEndpoint { name: at.name.clone(), host: at.host.clone(), port: at.port };
    let listeners = local.endpoints.iter().filter(|_| version >= ENDPOINTS);
    BeginQuorumEpochRequest {
        cluster_id: local.cluster_text(),
        voter_id: to.id.0,
        topics: vec![topic],
        leader_endpoints: listeners.map(listener).collect(),
    }
}

/// Validates and converts a request. Returns the code for an [`error_response`] if it is invalid.
pub fn read(local: &LocalReplica, request: BeginQuorumEpochRequest) -> Result<Request, ErrorCode> {
    let BeginQuorumEpochRequest { cluster_id, voter_id, topics, .. } = request;
    local.check_cluster(cluster_id.as_deref())?;
    let partition = metadata_partition(topics, |t| (t.topic_name, t.partitions), |p| p.partition_index);
    let partition = partition.ok_or(ErrorCode::InvalidRequest)?;
    local.check_voter(voter_id, partition.voter_directory_id)?;
    let (epoch, leader) = sender_epoch_and_id(partition.leader_id, partition.leader_epoch)?;
    Ok(Request::BeginEpoch { epoch, leader })
}

/// Builds the response from the quorum's result, with the leader's endpoint if known.
pub fn response(
    version: i16,
    response: &Response,
    leader: Option<&NodeEndpoint>,
) -> BeginQuorumEpochResponse {
    if let Ok(body) = &response.body {
        assert_eq!(*body, ResponseBody::Noted, "unexpected result for BeginQuorumEpoch");
    }
    let partition = AnsweredPartitionData {
        partition_index: PARTITION,
        error_code: rejection_code(&response.body),
        leader_id: leader_id(response),
        leader_epoch: response.epoch.0,
    };
    let topic = AnsweredTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let node = leader_at(response, leader).filter(|_| version >= ENDPOINTS);
    let node = node.map(|(node_id, at)| LeaderAt { node_id, host: at.host.clone(), port: at.port });
    BeginQuorumEpochResponse {
        topics: vec![topic],
        node_endpoints: node.into_iter().collect(),
        ..BeginQuorumEpochResponse::default()
    }
}

/// The response to a request that [`read`] has rejected.
pub fn error_response(code: ErrorCode) -> BeginQuorumEpochResponse {
    BeginQuorumEpochResponse { error_code: code as i16, ..BeginQuorumEpochResponse::default() }
}

/// Validates and converts a response.
pub fn read_response(response: BeginQuorumEpochResponse) -> Result<Response, InvalidResponse> {
    check_top(response.error_code)?;
    let partition =
        metadata_partition(response.topics, |t| (t.topic_name, t.partitions), |p| p.partition_index);
    let partition = partition.ok_or(InvalidResponse::Partition)?;
    quorum_response(partition.error_code, partition.leader_id, partition.leader_epoch, ResponseBody::Noted)
}

#[cfg(test)]
#[path = "begin_epoch_test.rs"]
mod tests;
