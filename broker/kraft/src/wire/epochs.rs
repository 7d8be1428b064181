//! BeginQuorumEpoch and EndQuorumEpoch: a leader announces its new epoch, or its resignation, to a voter.
//!
//! Version 1 is flexible and adds the leader's endpoints, the receiver's key and the successors' directory
//! IDs. Tidemark leaves those IDs empty, which Kafka reads as "any", because a node has only one.

use super::{
    InvalidResponse, LocalReplica, PARTITION, check_top, directory_id, leader_at, leader_id,
    metadata_partition, quorum_response, rejection_code, sender_epoch_and_id,
};
use controller::{METADATA_TOPIC, NodeEndpoint};
use model::{BrokerId, LeaderEpoch, Uuid};
use protocol::ErrorCode;
use raft::{ReplicaKey, Request, Response, ResponseBody};
use std::ops::RangeInclusive;

/// The first version with the leader's endpoints and with successors as replica keys.
const ENDPOINTS: i16 = 1;

/// The two responses have the same fields in different types.
macro_rules! responses {
    ($response:ident) => {
        /// Builds the response from the quorum's result, with the leader's endpoint if known.
        pub fn response(version: i16, response: &Response, leader: Option<&NodeEndpoint>) -> $response {
            if let Ok(body) = &response.body {
                assert_eq!(*body, ResponseBody::Noted, "unexpected result for an epoch announcement");
            }
            let partition = AnsweredPartitionData {
                partition_index: PARTITION,
                error_code: rejection_code(&response.body),
                leader_id: leader_id(response),
                leader_epoch: response.epoch.0,
            };
            let topic =
                AnsweredTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
            let node = leader_at(response, leader).filter(|_| version >= ENDPOINTS);
            let node = node.map(|(node_id, at)| LeaderAt { node_id, host: at.host.clone(), port: at.port });
            $response {
                topics: vec![topic],
                node_endpoints: node.into_iter().collect(),
                ..$response::default()
            }
        }

        /// The response to a request that [`read`] has rejected.
        pub fn error_response(code: ErrorCode) -> $response {
            $response { error_code: code as i16, ..$response::default() }
        }

        /// Validates and converts a response.
        pub(crate) fn read_response(response: $response) -> Result<Response, InvalidResponse> {
            check_top(response.error_code)?;
            let partition =
                metadata_partition(response.topics, |t| (t.topic_name, t.partitions), |p| p.partition_index);
            let partition = partition.ok_or(InvalidResponse::Partition)?;
            let AnsweredPartitionData { error_code, leader_id, leader_epoch, .. } = partition;
            quorum_response(error_code, leader_id, leader_epoch, ResponseBody::Noted)
        }
    };
}

#[path = "."]
pub mod begin_epoch {
    use super::*;
    use protocol::messages::begin_quorum_epoch::{
        AnsweredPartitionData, AnsweredTopicData, BeginQuorumEpochRequest, BeginQuorumEpochResponse,
        LeaderEndpoint, NodeEndpoint as LeaderAt, RequestedPartitionData, RequestedTopicData,
    };

    /// The supported versions.
    pub const VERSIONS: RangeInclusive<i16> = 0..=1;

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
        let listener = |at: &NodeEndpoint| LeaderEndpoint {
            name: at.name.clone(),
            host: at.host.clone(),
            port: at.port,
        };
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

    responses!(BeginQuorumEpochResponse);

    #[cfg(test)]
    #[path = "begin_epoch_test.rs"]
    mod tests;
}

#[path = "."]
pub mod end_epoch {
    use super::*;
    use protocol::messages::end_quorum_epoch::{
        AnsweredPartitionData, AnsweredTopicData, EndQuorumEpochRequest, EndQuorumEpochResponse,
        LeaderEndpoint, NodeEndpoint as LeaderAt, ReplicaInfo, RequestedPartitionData, RequestedTopicData,
    };

    /// The supported versions.
    pub const VERSIONS: RangeInclusive<i16> = 0..=1;

    /// Builds the request in which this replica, `leader`, resigns from `epoch`. `successors` are in order of
    /// preference.
    pub fn request(
        local: &LocalReplica,
        version: i16,
        epoch: LeaderEpoch,
        leader: BrokerId,
        successors: &[BrokerId],
    ) -> EndQuorumEpochRequest {
        let (mut preferred_successors, mut preferred_candidates) = (Vec::new(), Vec::new());
        if version < ENDPOINTS {
            preferred_successors.extend(successors.iter().map(|id| id.0));
        } else {
            let replica =
                |id: &BrokerId| ReplicaInfo { candidate_id: id.0, candidate_directory_id: Uuid::ZERO };
            preferred_candidates.extend(successors.iter().map(replica));
        }
        let partition = RequestedPartitionData {
            partition_index: PARTITION,
            leader_id: leader.0,
            leader_epoch: epoch.0,
            preferred_successors,
            preferred_candidates,
        };
        let topic = RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
        let listener = |at: &NodeEndpoint| LeaderEndpoint {
            name: at.name.clone(),
            host: at.host.clone(),
            port: at.port,
        };
        let listeners = local.endpoints.iter().filter(|_| version >= ENDPOINTS);
        EndQuorumEpochRequest {
            cluster_id: local.cluster_text(),
            topics: vec![topic],
            leader_endpoints: listeners.map(listener).collect(),
        }
    }

    /// Validates and converts a request. Returns the code for an [`error_response`] if it is invalid.
    pub fn read(local: &LocalReplica, request: EndQuorumEpochRequest) -> Result<Request, ErrorCode> {
        let EndQuorumEpochRequest { cluster_id, topics, .. } = request;
        local.check_cluster(cluster_id.as_deref())?;
        let partition = metadata_partition(topics, |t| (t.topic_name, t.partitions), |p| p.partition_index);
        let partition = partition.ok_or(ErrorCode::InvalidRequest)?;
        let (epoch, leader) = sender_epoch_and_id(partition.leader_id, partition.leader_epoch)?;
        // Each version has only one of the two lists.
        let candidates = partition.preferred_candidates.iter().map(|replica| replica.candidate_id);
        let successors =
            partition.preferred_successors.iter().copied().chain(candidates).map(BrokerId).collect();
        Ok(Request::EndEpoch { epoch, leader, successors })
    }

    responses!(EndQuorumEpochResponse);

    #[cfg(test)]
    #[path = "end_epoch_test.rs"]
    mod tests;
}
