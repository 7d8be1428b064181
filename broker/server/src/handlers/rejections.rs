//! The responses that fail a whole request, for the APIs that need an operation on the cluster. They have the
//! form of Kafka's `getErrorResponse`, and contain nothing but what the request contained.

use super::common::denial::message;
use super::data::write_txn_markers;
use protocol::messages::{
    add_raft_voter, allocate_producer_ids, alter_client_quotas, alter_partition,
    alter_partition_reassignments as reassign, alter_replica_log_dirs as move_replicas,
    assign_replicas_to_dirs, begin_quorum_epoch, broker_heartbeat, broker_registration,
    controller_registration, create_acls, delete_acls, describe_acls, describe_client_quotas,
    describe_cluster, describe_log_dirs, describe_quorum, describe_user_scram_credentials as describe_users,
    elect_leaders, end_quorum_epoch, envelope, fetch, fetch_snapshot, list_config_resources,
    list_partition_reassignments as list_reassignments, remove_raft_voter, unregister_broker,
    unregister_controller, update_features, update_raft_voter, vote,
    write_txn_markers::WriteTxnMarkersRequest,
};
use protocol::{ErrorCode, Request};

/// A request that can fail as a whole.
pub trait Rejectable: Request {
    /// The response that fails the request with `code`.
    fn rejected(self, version: i16, code: ErrorCode) -> Self::Response;

    /// The number of results in that response. Each takes far more memory than its entry in the request, so
    /// the dispatcher limits them as the handler would.
    fn result_count(&self) -> usize {
        0
    }
}

/// Implements [`Rejectable`] for the APIs of the share coordinator, which have an error for each partition.
macro_rules! for_each_share_partition {
    ($($request:ty,)+) => {$(
        impl Rejectable for $request {
            fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
                super::share::state::rejected(self, code)
            }

            fn result_count(&self) -> usize {
                self.topics.iter().map(|topic| topic.partitions.len()).sum()
            }
        }
    )+};
}

for_each_share_partition! {
    protocol::messages::delete_share_group_state::DeleteShareGroupStateRequest,
    protocol::messages::initialize_share_group_state::InitializeShareGroupStateRequest,
    protocol::messages::read_share_group_state::ReadShareGroupStateRequest,
    protocol::messages::read_share_group_state_summary::ReadShareGroupStateSummaryRequest,
    protocol::messages::write_share_group_state::WriteShareGroupStateRequest,
}

/// Implements [`Rejectable`] with the top-level error code, and with the error message if a field follows.
macro_rules! at_top_level {
    ($($request:ty $(: $message:ident)?,)+) => {$(
        impl Rejectable for $request {
            fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
                type Response = <$request as Request>::Response;
                Response { error_code: code as i16, $($message: message(code),)? ..Default::default() }
            }
        }
    )+};
}

at_top_level! {
    allocate_producer_ids::AllocateProducerIdsRequest,
    alter_partition::AlterPartitionRequest,
    assign_replicas_to_dirs::AssignReplicasToDirsRequest,
    begin_quorum_epoch::BeginQuorumEpochRequest,
    broker_heartbeat::BrokerHeartbeatRequest,
    broker_registration::BrokerRegistrationRequest,
    controller_registration::ControllerRegistrationRequest: error_message,
    describe_acls::DescribeAclsRequest: error_message,
    describe_cluster::DescribeClusterRequest: error_message,
    describe_log_dirs::DescribeLogDirsRequest,
    describe_quorum::DescribeQuorumRequest: error_message,
    end_quorum_epoch::EndQuorumEpochRequest,
    envelope::EnvelopeRequest,
    fetch_snapshot::FetchSnapshotRequest,
    list_config_resources::ListConfigResourcesRequest,
    add_raft_voter::AddRaftVoterRequest: error_message,
    remove_raft_voter::RemoveRaftVoterRequest: error_message,
    update_raft_voter::UpdateRaftVoterRequest,
    unregister_broker::UnregisterBrokerRequest: error_message,
    unregister_controller::UnregisterControllerRequest: error_message,
    update_features::UpdateFeaturesRequest: error_message,
    vote::VoteRequest,
}

/// The first Fetch version whose response has an error of the whole request only at the top level.
const FETCH_TOP_LEVEL_ONLY_FROM: i16 = 13;

impl Rejectable for fetch::FetchRequest {
    fn result_count(&self) -> usize {
        self.topics.iter().map(|topic| 1 + topic.partitions.len()).sum()
    }

    fn rejected(self, version: i16, code: ErrorCode) -> Self::Response {
        let error_code = code as i16;
        let partition = |requested: fetch::FetchPartition| fetch::PartitionData {
            partition_index: requested.partition,
            error_code,
            high_watermark: -1,
            ..Default::default()
        };
        let topics = self.topics.into_iter().filter(|_| version < FETCH_TOP_LEVEL_ONLY_FROM);
        let responses = topics.map(|topic| fetch::FetchableTopicResponse {
            topic: topic.topic,
            topic_id: topic.topic_id,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        Self::Response {
            error_code,
            session_id: self.session_id,
            responses: responses.collect(),
            ..Default::default()
        }
    }
}

impl Rejectable for alter_client_quotas::AlterClientQuotasRequest {
    fn result_count(&self) -> usize {
        self.entries.len()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let entries = self.entries.into_iter().map(|entry| alter_client_quotas::AnsweredEntryData {
            error_code: code as i16,
            error_message: message(code),
            entity: entry.entity,
        });
        Self::Response { entries: entries.collect(), ..Default::default() }
    }
}

impl Rejectable for describe_client_quotas::DescribeClientQuotasRequest {
    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        Self::Response {
            error_code: code as i16,
            error_message: message(code),
            entries: None,
            ..Default::default()
        }
    }
}

impl Rejectable for reassign::AlterPartitionReassignmentsRequest {
    fn result_count(&self) -> usize {
        self.topics.iter().map(|topic| 1 + topic.partitions.len()).sum()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let partition =
            |partition: reassign::ReassignablePartition| reassign::ReassignablePartitionResponse {
                partition_index: partition.partition_index,
                error_code: code as i16,
                error_message: message(code),
            };
        let topics = self.topics.into_iter().map(|topic| reassign::ReassignableTopicResponse {
            name: topic.name,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        let responses = topics.collect();
        Self::Response {
            error_code: code as i16,
            error_message: message(code),
            responses,
            ..Default::default()
        }
    }
}

impl Rejectable for list_reassignments::ListPartitionReassignmentsRequest {
    fn result_count(&self) -> usize {
        self.topics.iter().flatten().map(|topic| 1 + topic.partition_indexes.len()).sum()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let partition = |partition_index| list_reassignments::OngoingPartitionReassignment {
            partition_index,
            ..Default::default()
        };
        let topics =
            self.topics.into_iter().flatten().map(|topic| list_reassignments::OngoingTopicReassignment {
                name: topic.name,
                partitions: topic.partition_indexes.into_iter().map(partition).collect(),
            });
        let topics = topics.collect();
        Self::Response { error_code: code as i16, error_message: message(code), topics, ..Default::default() }
    }
}

impl Rejectable for move_replicas::AlterReplicaLogDirsRequest {
    fn result_count(&self) -> usize {
        self.dirs.iter().flat_map(|dir| &dir.topics).map(|topic| 1 + topic.partitions.len()).sum()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let partition = |partition_index| move_replicas::AlterReplicaLogDirPartitionResult {
            partition_index,
            error_code: code as i16,
        };
        let topics = self.dirs.into_iter().flat_map(|dir| dir.topics);
        let results = topics.map(|topic| move_replicas::AlterReplicaLogDirTopicResult {
            topic_name: topic.name,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        Self::Response { results: results.collect(), ..Default::default() }
    }
}

impl Rejectable for elect_leaders::ElectLeadersRequest {
    fn result_count(&self) -> usize {
        self.topic_partitions.iter().flatten().map(|topic| 1 + topic.partitions.len()).sum()
    }

    fn rejected(self, version: i16, code: ErrorCode) -> Self::Response {
        let partition = |partition_id| elect_leaders::PartitionResult {
            partition_id,
            error_code: code as i16,
            error_message: message(code),
        };
        let topics = self.topic_partitions.into_iter().flatten();
        let results = topics.map(|topic| elect_leaders::ReplicaElectionResult {
            topic: topic.topic,
            partition_result: topic.partitions.into_iter().map(partition).collect(),
        });
        // Version 0 has no top-level error code.
        let error_code = if version > 0 { code as i16 } else { 0 };
        Self::Response { error_code, replica_election_results: results.collect(), ..Default::default() }
    }
}

impl Rejectable for WriteTxnMarkersRequest {
    fn result_count(&self) -> usize {
        self.markers.iter().flat_map(|marker| &marker.topics).map(|topic| topic.partition_indexes.len()).sum()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        write_txn_markers::respond(&self, std::iter::repeat(code))
    }
}

impl Rejectable for create_acls::CreateAclsRequest {
    fn result_count(&self) -> usize {
        self.creations.len()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let result =
            |_| create_acls::AclCreationResult { error_code: code as i16, error_message: message(code) };
        Self::Response { results: self.creations.iter().map(result).collect(), ..Default::default() }
    }
}

impl Rejectable for delete_acls::DeleteAclsRequest {
    fn result_count(&self) -> usize {
        self.filters.len()
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let result = |_| delete_acls::DeleteAclsFilterResult {
            error_code: code as i16,
            error_message: message(code),
            ..Default::default()
        };
        Self::Response { filter_results: self.filters.iter().map(result).collect(), ..Default::default() }
    }
}

impl Rejectable for describe_users::DescribeUserScramCredentialsRequest {
    fn result_count(&self) -> usize {
        self.users.as_ref().map_or(0, Vec::len)
    }

    fn rejected(self, _: i16, code: ErrorCode) -> Self::Response {
        let result = |_| describe_users::DescribeUserScramCredentialsResult {
            error_code: code as i16,
            error_message: message(code),
            ..Default::default()
        };
        let results = self.users.iter().flatten().map(result).collect();
        Self::Response {
            error_code: code as i16,
            error_message: message(code),
            results,
            ..Default::default()
        }
    }
}
