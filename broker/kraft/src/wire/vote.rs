//! Vote: a voter requests another's vote, or a pre-vote that changes no state.
//!
//! Version 1 adds the sender's and receiver's directory IDs, and version 2 pre-votes. A pre-vote cannot be
//! sent to an older peer; Kafka's replica then becomes a candidate at once.

use super::{
    InvalidResponse, LocalReplica, PARTITION, check_top, directory_id, leader_at, leader_id,
    metadata_partition, quorum_response, rejection_code, sender_key,
};
use controller::{METADATA_TOPIC, NodeEndpoint};
use model::{LeaderEpoch, Offset};
use protocol::ErrorCode;
use protocol::messages::vote::{
    AnsweredPartitionData, AnsweredTopicData, NodeEndpoint as LeaderAt, RequestedPartitionData,
    RequestedTopicData, VoteRequest, VoteResponse,
};
use raft::{EpochEnd, ReplicaKey, Response, ResponseBody, Vote};
use std::ops::RangeInclusive;

/// The supported versions.
pub const VERSIONS: RangeInclusive<i16> = 0..=2;

/// The first version with pre-votes.
pub(crate) const PRE_VOTE: i16 = 2;

/// The first version with the leader's endpoint.
const ENDPOINTS: i16 = 1;

/// Builds the request of `vote` for `to`. `None` for a pre-vote if the version does not support it.
pub fn request(local: &LocalReplica, to: ReplicaKey, version: i16, vote: &Vote) -> Option<VoteRequest> {
    let Vote { epoch, candidate, last, pre_vote } = *vote;
    if pre_vote && version < PRE_VOTE {
        return None;
    }
    let partition = RequestedPartitionData {
        partition_index: PARTITION,
        replica_epoch: epoch.0,
        replica_id: candidate.id.0,
        replica_directory_id: directory_id(candidate.directory),
        voter_directory_id: directory_id(to.directory),
        last_offset_epoch: last.epoch.0,
        last_offset: last.end.0,
        pre_vote,
    };
    let topic = RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    Some(VoteRequest { cluster_id: local.cluster_text(), voter_id: to.id.0, topics: vec![topic] })
}

/// Validates and converts a request. Returns the code for an [`error_response`] if it is invalid.
pub fn read(local: &LocalReplica, request: VoteRequest) -> Result<Vote, ErrorCode> {
    let VoteRequest { cluster_id, voter_id, topics } = request;
    local.check_cluster(cluster_id.as_deref())?;
    let partition = metadata_partition(topics, |t| (t.topic_name, t.partitions), |p| p.partition_index);
    let partition = partition.ok_or(ErrorCode::InvalidRequest)?;
    local.check_voter(voter_id, partition.voter_directory_id)?;
    let candidate = sender_key(partition.replica_id, partition.replica_directory_id)?;
    let (epoch, last_epoch, pre_vote) =
        (partition.replica_epoch, partition.last_offset_epoch, partition.pre_vote);
    // A candidate's epoch is later than that of its last record. For a pre-vote the two may be equal.
    let in_order = last_epoch < epoch || (pre_vote && last_epoch == epoch);
    if partition.last_offset < 0 || last_epoch < 0 || !in_order {
        return Err(ErrorCode::InvalidRequest);
    }
    let last = EpochEnd { epoch: LeaderEpoch(last_epoch), end: Offset(partition.last_offset) };
    Ok(Vote { epoch: LeaderEpoch(epoch), candidate, last, pre_vote })
}

/// Builds the response from the quorum's result, with the leader's endpoint if known.
pub fn response(version: i16, response: &Response, leader: Option<&NodeEndpoint>) -> VoteResponse {
    let vote_granted = match &response.body {
        Ok(ResponseBody::Vote { granted }) => *granted,
        Ok(other) => panic!("unexpected result for Vote: {other:?}"),
        Err(_) => false,
    };
    let partition = AnsweredPartitionData {
        partition_index: PARTITION,
        error_code: rejection_code(&response.body),
        leader_id: leader_id(response),
        leader_epoch: response.epoch.0,
        vote_granted,
    };
    let topic = AnsweredTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    let node = leader_at(response, leader).filter(|_| version >= ENDPOINTS);
    let node = node.map(|(node_id, at)| LeaderAt { node_id, host: at.host.clone(), port: at.port });
    VoteResponse {
        topics: vec![topic],
        node_endpoints: node.into_iter().collect(),
        ..VoteResponse::default()
    }
}

/// The response to a request that [`read`] has rejected.
pub fn error_response(code: ErrorCode) -> VoteResponse {
    VoteResponse { error_code: code as i16, ..VoteResponse::default() }
}

/// Validates and converts a response.
pub(crate) fn read_response(response: VoteResponse) -> Result<Response, InvalidResponse> {
    check_top(response.error_code)?;
    let partition =
        metadata_partition(response.topics, |t| (t.topic_name, t.partitions), |p| p.partition_index);
    let partition = partition.ok_or(InvalidResponse::Partition)?;
    let body = ResponseBody::Vote { granted: partition.vote_granted };
    quorum_response(partition.error_code, partition.leader_id, partition.leader_epoch, body)
}

#[cfg(test)]
#[path = "vote_test.rs"]
mod tests;
