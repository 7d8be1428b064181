//! Lists all declared messages behind one type, so that a test can loop over them.

use bytes::Bytes;
use protocol::messages::{
    add_offsets_to_txn, add_partitions_to_txn, add_raft_voter, allocate_producer_ids, alter_client_quotas,
    alter_configs, alter_partition, alter_partition_reassignments, alter_replica_log_dirs,
    alter_user_scram_credentials, api_versions, assign_replicas_to_dirs, begin_quorum_epoch,
    broker_heartbeat, broker_registration, consumer_group_describe, consumer_group_heartbeat,
    controller_registration, create_acls, create_delegation_token, create_partitions, create_topics,
    delete_acls, delete_groups, delete_records, delete_topics, describe_acls, describe_client_quotas,
    describe_cluster, describe_configs, describe_delegation_token, describe_groups, describe_log_dirs,
    describe_producers, describe_quorum, describe_topic_partitions, describe_transactions,
    describe_user_scram_credentials, elect_leaders, end_quorum_epoch, end_txn, envelope,
    expire_delegation_token, fetch, fetch_snapshot, find_coordinator, get_telemetry_subscriptions, heartbeat,
    incremental_alter_configs, init_producer_id, join_group, leave_group, list_config_resources, list_groups,
    list_offsets, list_partition_reassignments, list_transactions, metadata, offset_commit, offset_delete,
    offset_fetch, offset_for_leader_epoch, produce, push_telemetry, remove_raft_voter,
    renew_delegation_token, sasl_authenticate, sasl_handshake, streams_group_describe,
    streams_group_heartbeat, streams_group_topology_description_update, sync_group, txn_offset_commit,
    unregister_broker, unregister_controller, update_features, update_raft_voter, vote, write_txn_markers,
};
use protocol::messages::{
    alter_share_group_offsets, delete_share_group_offsets, delete_share_group_state,
    describe_share_group_offsets, initialize_share_group_state, read_share_group_state,
    read_share_group_state_summary, share_acknowledge, share_fetch, share_group_describe,
    share_group_heartbeat, write_share_group_state,
};
use protocol::{ApiKey, BodyError, Request};
use records::codec::{DecodeError, EncodeError, Reader, Writer};
use records::message::{Message, Schema};
use records::{consumer_group, consumer_protocol, control, group, metadata as log, streams_group};

/// A declared message.
#[derive(Clone, Copy)]
pub struct Subject {
    /// The folder of its schema.
    pub folder: &'static str,
    /// Its declared schema.
    pub schema: &'static Schema,
    /// Decodes a message for inspection.
    pub decode: fn(Bytes, i16) -> Result<Decoded, DecodeError>,
    /// Decodes a message and drops it, so that only the decoder allocates.
    pub decode_only: fn(Bytes, i16) -> Result<(), DecodeError>,
}

/// A decoded message.
pub struct Decoded {
    /// The number of unread bytes.
    pub left: usize,
    /// Encodes the message at a version.
    pub encode: Box<dyn Fn(i16) -> Result<Bytes, EncodeError>>,
    /// Whether these bytes at this version decode to the same message.
    pub reads_as: Box<dyn Fn(Bytes, i16) -> bool>,
}

fn subject<M: Message>(folder: &'static str) -> Subject {
    let decode_only = |bytes, version| M::decode(&mut Reader::new(bytes), version).map(drop);
    Subject { folder, schema: M::SCHEMA, decode: decode::<M>, decode_only }
}

fn decode<M: Message>(bytes: Bytes, version: i16) -> Result<Decoded, DecodeError> {
    let mut reader = Reader::new(bytes);
    let message = M::decode(&mut reader, version)?;
    let other = message.clone();
    Ok(Decoded {
        left: reader.remaining(),
        encode: Box::new(move |version| {
            let mut writer = Writer::new();
            message.encode(&mut writer, version)?;
            Ok(writer.into_bytes())
        }),
        reads_as: Box::new(move |bytes, version| {
            M::decode(&mut Reader::new(bytes), version).as_ref() == Ok(&other)
        }),
    })
}

/// A request type, as the broker decodes it.
#[derive(Clone, Copy)]
pub struct RequestType {
    /// Its API.
    pub key: ApiKey,
    /// Its declared schema.
    pub schema: &'static Schema,
    /// Decodes a request body and drops it.
    pub decode_only: fn(Bytes, i16) -> Result<(), BodyError>,
}

fn request_type<R: Request>() -> RequestType {
    RequestType {
        key: R::KEY,
        schema: R::SCHEMA,
        decode_only: |body, version| R::decode_body(body, version).map(drop),
    }
}

/// All request types.
pub fn requests() -> Vec<RequestType> {
    vec![
        request_type::<api_versions::ApiVersionsRequest>(),
        request_type::<create_topics::CreateTopicsRequest>(),
        request_type::<delete_topics::DeleteTopicsRequest>(),
        request_type::<describe_configs::DescribeConfigsRequest>(),
        request_type::<fetch::FetchRequest>(),
        request_type::<list_offsets::ListOffsetsRequest>(),
        request_type::<metadata::MetadataRequest>(),
        request_type::<vote::VoteRequest>(),
        request_type::<begin_quorum_epoch::BeginQuorumEpochRequest>(),
        request_type::<end_quorum_epoch::EndQuorumEpochRequest>(),
        request_type::<fetch_snapshot::FetchSnapshotRequest>(),
        request_type::<describe_quorum::DescribeQuorumRequest>(),
        request_type::<envelope::EnvelopeRequest>(),
        request_type::<broker_registration::BrokerRegistrationRequest>(),
        request_type::<broker_heartbeat::BrokerHeartbeatRequest>(),
        request_type::<add_raft_voter::AddRaftVoterRequest>(),
        request_type::<remove_raft_voter::RemoveRaftVoterRequest>(),
        request_type::<update_raft_voter::UpdateRaftVoterRequest>(),
        request_type::<unregister_broker::UnregisterBrokerRequest>(),
        request_type::<unregister_controller::UnregisterControllerRequest>(),
        request_type::<allocate_producer_ids::AllocateProducerIdsRequest>(),
        request_type::<assign_replicas_to_dirs::AssignReplicasToDirsRequest>(),
        request_type::<controller_registration::ControllerRegistrationRequest>(),
        request_type::<describe_cluster::DescribeClusterRequest>(),
        request_type::<init_producer_id::InitProducerIdRequest>(),
        request_type::<offset_for_leader_epoch::OffsetForLeaderEpochRequest>(),
        request_type::<elect_leaders::ElectLeadersRequest>(),
        request_type::<alter_partition::AlterPartitionRequest>(),
        request_type::<create_partitions::CreatePartitionsRequest>(),
        request_type::<list_partition_reassignments::ListPartitionReassignmentsRequest>(),
        request_type::<describe_topic_partitions::DescribeTopicPartitionsRequest>(),
        request_type::<incremental_alter_configs::IncrementalAlterConfigsRequest>(),
        request_type::<find_coordinator::FindCoordinatorRequest>(),
        request_type::<join_group::JoinGroupRequest>(),
        request_type::<sync_group::SyncGroupRequest>(),
        request_type::<heartbeat::HeartbeatRequest>(),
        request_type::<leave_group::LeaveGroupRequest>(),
        request_type::<offset_commit::OffsetCommitRequest>(),
        request_type::<offset_fetch::OffsetFetchRequest>(),
        request_type::<describe_groups::DescribeGroupsRequest>(),
        request_type::<list_groups::ListGroupsRequest>(),
        request_type::<delete_groups::DeleteGroupsRequest>(),
        request_type::<offset_delete::OffsetDeleteRequest>(),
        request_type::<delete_records::DeleteRecordsRequest>(),
        request_type::<alter_configs::AlterConfigsRequest>(),
        request_type::<alter_partition_reassignments::AlterPartitionReassignmentsRequest>(),
        request_type::<describe_log_dirs::DescribeLogDirsRequest>(),
        request_type::<describe_producers::DescribeProducersRequest>(),
        request_type::<alter_replica_log_dirs::AlterReplicaLogDirsRequest>(),
        request_type::<create_acls::CreateAclsRequest>(),
        request_type::<delete_acls::DeleteAclsRequest>(),
        request_type::<describe_acls::DescribeAclsRequest>(),
        request_type::<describe_user_scram_credentials::DescribeUserScramCredentialsRequest>(),
        request_type::<get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest>(),
        request_type::<push_telemetry::PushTelemetryRequest>(),
        request_type::<list_config_resources::ListConfigResourcesRequest>(),
        request_type::<describe_client_quotas::DescribeClientQuotasRequest>(),
        request_type::<alter_client_quotas::AlterClientQuotasRequest>(),
        request_type::<consumer_group_heartbeat::ConsumerGroupHeartbeatRequest>(),
        request_type::<consumer_group_describe::ConsumerGroupDescribeRequest>(),
        request_type::<streams_group_heartbeat::StreamsGroupHeartbeatRequest>(),
        request_type::<streams_group_describe::StreamsGroupDescribeRequest>(),
        request_type::<streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest>(
        ),
        request_type::<add_partitions_to_txn::AddPartitionsToTxnRequest>(),
        request_type::<add_offsets_to_txn::AddOffsetsToTxnRequest>(),
        request_type::<end_txn::EndTxnRequest>(),
        request_type::<write_txn_markers::WriteTxnMarkersRequest>(),
        request_type::<txn_offset_commit::TxnOffsetCommitRequest>(),
        request_type::<describe_transactions::DescribeTransactionsRequest>(),
        request_type::<list_transactions::ListTransactionsRequest>(),
        request_type::<update_features::UpdateFeaturesRequest>(),
        request_type::<sasl_handshake::SaslHandshakeRequest>(),
        request_type::<sasl_authenticate::SaslAuthenticateRequest>(),
        request_type::<alter_user_scram_credentials::AlterUserScramCredentialsRequest>(),
        request_type::<create_delegation_token::CreateDelegationTokenRequest>(),
        request_type::<renew_delegation_token::RenewDelegationTokenRequest>(),
        request_type::<expire_delegation_token::ExpireDelegationTokenRequest>(),
        request_type::<describe_delegation_token::DescribeDelegationTokenRequest>(),
        request_type::<produce::ProduceRequest>(),
    ]
}

/// All requests and responses, and the embedded messages of the consumer protocol.
pub fn messages() -> Vec<Subject> {
    vec![
        subject::<api_versions::ApiVersionsRequest>("clients"),
        subject::<api_versions::ApiVersionsResponse>("clients"),
        subject::<create_topics::CreateTopicsRequest>("clients"),
        subject::<create_topics::CreateTopicsResponse>("clients"),
        subject::<delete_topics::DeleteTopicsRequest>("clients"),
        subject::<delete_topics::DeleteTopicsResponse>("clients"),
        subject::<describe_configs::DescribeConfigsRequest>("clients"),
        subject::<describe_configs::DescribeConfigsResponse>("clients"),
        subject::<fetch::FetchRequest>("clients"),
        subject::<fetch::FetchResponse>("clients"),
        subject::<list_offsets::ListOffsetsRequest>("clients"),
        subject::<list_offsets::ListOffsetsResponse>("clients"),
        subject::<metadata::MetadataRequest>("clients"),
        subject::<metadata::MetadataResponse>("clients"),
        subject::<vote::VoteRequest>("clients"),
        subject::<vote::VoteResponse>("clients"),
        subject::<begin_quorum_epoch::BeginQuorumEpochRequest>("clients"),
        subject::<begin_quorum_epoch::BeginQuorumEpochResponse>("clients"),
        subject::<end_quorum_epoch::EndQuorumEpochRequest>("clients"),
        subject::<end_quorum_epoch::EndQuorumEpochResponse>("clients"),
        subject::<fetch_snapshot::FetchSnapshotRequest>("clients"),
        subject::<fetch_snapshot::FetchSnapshotResponse>("clients"),
        subject::<describe_quorum::DescribeQuorumRequest>("clients"),
        subject::<describe_quorum::DescribeQuorumResponse>("clients"),
        subject::<envelope::EnvelopeRequest>("clients"),
        subject::<envelope::EnvelopeResponse>("clients"),
        subject::<broker_registration::BrokerRegistrationRequest>("clients"),
        subject::<broker_registration::BrokerRegistrationResponse>("clients"),
        subject::<broker_heartbeat::BrokerHeartbeatRequest>("clients"),
        subject::<broker_heartbeat::BrokerHeartbeatResponse>("clients"),
        subject::<add_raft_voter::AddRaftVoterRequest>("clients"),
        subject::<add_raft_voter::AddRaftVoterResponse>("clients"),
        subject::<remove_raft_voter::RemoveRaftVoterRequest>("clients"),
        subject::<remove_raft_voter::RemoveRaftVoterResponse>("clients"),
        subject::<update_raft_voter::UpdateRaftVoterRequest>("clients"),
        subject::<update_raft_voter::UpdateRaftVoterResponse>("clients"),
        subject::<unregister_broker::UnregisterBrokerRequest>("clients"),
        subject::<unregister_broker::UnregisterBrokerResponse>("clients"),
        subject::<unregister_controller::UnregisterControllerRequest>("clients"),
        subject::<unregister_controller::UnregisterControllerResponse>("clients"),
        subject::<allocate_producer_ids::AllocateProducerIdsRequest>("clients"),
        subject::<allocate_producer_ids::AllocateProducerIdsResponse>("clients"),
        subject::<assign_replicas_to_dirs::AssignReplicasToDirsRequest>("clients"),
        subject::<assign_replicas_to_dirs::AssignReplicasToDirsResponse>("clients"),
        subject::<controller_registration::ControllerRegistrationRequest>("clients"),
        subject::<controller_registration::ControllerRegistrationResponse>("clients"),
        subject::<describe_cluster::DescribeClusterRequest>("clients"),
        subject::<describe_cluster::DescribeClusterResponse>("clients"),
        subject::<init_producer_id::InitProducerIdRequest>("clients"),
        subject::<init_producer_id::InitProducerIdResponse>("clients"),
        subject::<offset_for_leader_epoch::OffsetForLeaderEpochRequest>("clients"),
        subject::<offset_for_leader_epoch::OffsetForLeaderEpochResponse>("clients"),
        subject::<elect_leaders::ElectLeadersRequest>("clients"),
        subject::<elect_leaders::ElectLeadersResponse>("clients"),
        subject::<alter_partition::AlterPartitionRequest>("clients"),
        subject::<alter_partition::AlterPartitionResponse>("clients"),
        subject::<create_partitions::CreatePartitionsRequest>("clients"),
        subject::<create_partitions::CreatePartitionsResponse>("clients"),
        subject::<list_partition_reassignments::ListPartitionReassignmentsRequest>("clients"),
        subject::<list_partition_reassignments::ListPartitionReassignmentsResponse>("clients"),
        subject::<describe_topic_partitions::DescribeTopicPartitionsRequest>("clients"),
        subject::<describe_topic_partitions::DescribeTopicPartitionsResponse>("clients"),
        subject::<incremental_alter_configs::IncrementalAlterConfigsRequest>("clients"),
        subject::<incremental_alter_configs::IncrementalAlterConfigsResponse>("clients"),
        subject::<find_coordinator::FindCoordinatorRequest>("clients"),
        subject::<find_coordinator::FindCoordinatorResponse>("clients"),
        subject::<join_group::JoinGroupRequest>("clients"),
        subject::<join_group::JoinGroupResponse>("clients"),
        subject::<sync_group::SyncGroupRequest>("clients"),
        subject::<sync_group::SyncGroupResponse>("clients"),
        subject::<heartbeat::HeartbeatRequest>("clients"),
        subject::<heartbeat::HeartbeatResponse>("clients"),
        subject::<leave_group::LeaveGroupRequest>("clients"),
        subject::<leave_group::LeaveGroupResponse>("clients"),
        subject::<offset_commit::OffsetCommitRequest>("clients"),
        subject::<offset_commit::OffsetCommitResponse>("clients"),
        subject::<offset_fetch::OffsetFetchRequest>("clients"),
        subject::<offset_fetch::OffsetFetchResponse>("clients"),
        subject::<describe_groups::DescribeGroupsRequest>("clients"),
        subject::<describe_groups::DescribeGroupsResponse>("clients"),
        subject::<list_groups::ListGroupsRequest>("clients"),
        subject::<list_groups::ListGroupsResponse>("clients"),
        subject::<delete_groups::DeleteGroupsRequest>("clients"),
        subject::<delete_groups::DeleteGroupsResponse>("clients"),
        subject::<offset_delete::OffsetDeleteRequest>("clients"),
        subject::<offset_delete::OffsetDeleteResponse>("clients"),
        subject::<delete_records::DeleteRecordsRequest>("clients"),
        subject::<delete_records::DeleteRecordsResponse>("clients"),
        subject::<alter_configs::AlterConfigsRequest>("clients"),
        subject::<alter_configs::AlterConfigsResponse>("clients"),
        subject::<alter_partition_reassignments::AlterPartitionReassignmentsRequest>("clients"),
        subject::<alter_partition_reassignments::AlterPartitionReassignmentsResponse>("clients"),
        subject::<describe_log_dirs::DescribeLogDirsRequest>("clients"),
        subject::<describe_log_dirs::DescribeLogDirsResponse>("clients"),
        subject::<describe_producers::DescribeProducersRequest>("clients"),
        subject::<describe_producers::DescribeProducersResponse>("clients"),
        subject::<alter_replica_log_dirs::AlterReplicaLogDirsRequest>("clients"),
        subject::<alter_replica_log_dirs::AlterReplicaLogDirsResponse>("clients"),
        subject::<create_acls::CreateAclsRequest>("clients"),
        subject::<create_acls::CreateAclsResponse>("clients"),
        subject::<delete_acls::DeleteAclsRequest>("clients"),
        subject::<delete_acls::DeleteAclsResponse>("clients"),
        subject::<describe_acls::DescribeAclsRequest>("clients"),
        subject::<describe_acls::DescribeAclsResponse>("clients"),
        subject::<describe_user_scram_credentials::DescribeUserScramCredentialsRequest>("clients"),
        subject::<describe_user_scram_credentials::DescribeUserScramCredentialsResponse>("clients"),
        subject::<get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest>("clients"),
        subject::<get_telemetry_subscriptions::GetTelemetrySubscriptionsResponse>("clients"),
        subject::<push_telemetry::PushTelemetryRequest>("clients"),
        subject::<push_telemetry::PushTelemetryResponse>("clients"),
        subject::<list_config_resources::ListConfigResourcesRequest>("clients"),
        subject::<list_config_resources::ListConfigResourcesResponse>("clients"),
        subject::<describe_client_quotas::DescribeClientQuotasRequest>("clients"),
        subject::<describe_client_quotas::DescribeClientQuotasResponse>("clients"),
        subject::<alter_client_quotas::AlterClientQuotasRequest>("clients"),
        subject::<alter_client_quotas::AlterClientQuotasResponse>("clients"),
        subject::<consumer_group_heartbeat::ConsumerGroupHeartbeatRequest>("clients"),
        subject::<consumer_group_heartbeat::ConsumerGroupHeartbeatResponse>("clients"),
        subject::<consumer_group_describe::ConsumerGroupDescribeRequest>("clients"),
        subject::<consumer_group_describe::ConsumerGroupDescribeResponse>("clients"),
        subject::<streams_group_heartbeat::StreamsGroupHeartbeatRequest>("clients"),
        subject::<streams_group_heartbeat::StreamsGroupHeartbeatResponse>("clients"),
        subject::<streams_group_describe::StreamsGroupDescribeRequest>("clients"),
        subject::<streams_group_describe::StreamsGroupDescribeResponse>("clients"),
        subject::<streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest>(
            "clients",
        ),
        subject::<streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateResponse>(
            "clients",
        ),
        subject::<add_partitions_to_txn::AddPartitionsToTxnRequest>("clients"),
        subject::<add_partitions_to_txn::AddPartitionsToTxnResponse>("clients"),
        subject::<add_offsets_to_txn::AddOffsetsToTxnRequest>("clients"),
        subject::<add_offsets_to_txn::AddOffsetsToTxnResponse>("clients"),
        subject::<end_txn::EndTxnRequest>("clients"),
        subject::<end_txn::EndTxnResponse>("clients"),
        subject::<write_txn_markers::WriteTxnMarkersRequest>("clients"),
        subject::<write_txn_markers::WriteTxnMarkersResponse>("clients"),
        subject::<txn_offset_commit::TxnOffsetCommitRequest>("clients"),
        subject::<txn_offset_commit::TxnOffsetCommitResponse>("clients"),
        subject::<describe_transactions::DescribeTransactionsRequest>("clients"),
        subject::<describe_transactions::DescribeTransactionsResponse>("clients"),
        subject::<list_transactions::ListTransactionsRequest>("clients"),
        subject::<list_transactions::ListTransactionsResponse>("clients"),
        subject::<update_features::UpdateFeaturesRequest>("clients"),
        subject::<update_features::UpdateFeaturesResponse>("clients"),
        subject::<sasl_handshake::SaslHandshakeRequest>("clients"),
        subject::<sasl_handshake::SaslHandshakeResponse>("clients"),
        subject::<sasl_authenticate::SaslAuthenticateRequest>("clients"),
        subject::<sasl_authenticate::SaslAuthenticateResponse>("clients"),
        subject::<alter_user_scram_credentials::AlterUserScramCredentialsRequest>("clients"),
        subject::<alter_user_scram_credentials::AlterUserScramCredentialsResponse>("clients"),
        subject::<create_delegation_token::CreateDelegationTokenRequest>("clients"),
        subject::<create_delegation_token::CreateDelegationTokenResponse>("clients"),
        subject::<renew_delegation_token::RenewDelegationTokenRequest>("clients"),
        subject::<renew_delegation_token::RenewDelegationTokenResponse>("clients"),
        subject::<expire_delegation_token::ExpireDelegationTokenRequest>("clients"),
        subject::<expire_delegation_token::ExpireDelegationTokenResponse>("clients"),
        subject::<describe_delegation_token::DescribeDelegationTokenRequest>("clients"),
        subject::<describe_delegation_token::DescribeDelegationTokenResponse>("clients"),
        subject::<share_group_heartbeat::ShareGroupHeartbeatRequest>("clients"),
        subject::<share_group_heartbeat::ShareGroupHeartbeatResponse>("clients"),
        subject::<share_group_describe::ShareGroupDescribeRequest>("clients"),
        subject::<share_group_describe::ShareGroupDescribeResponse>("clients"),
        subject::<share_fetch::ShareFetchRequest>("clients"),
        subject::<share_fetch::ShareFetchResponse>("clients"),
        subject::<share_acknowledge::ShareAcknowledgeRequest>("clients"),
        subject::<share_acknowledge::ShareAcknowledgeResponse>("clients"),
        subject::<initialize_share_group_state::InitializeShareGroupStateRequest>("clients"),
        subject::<initialize_share_group_state::InitializeShareGroupStateResponse>("clients"),
        subject::<read_share_group_state::ReadShareGroupStateRequest>("clients"),
        subject::<read_share_group_state::ReadShareGroupStateResponse>("clients"),
        subject::<write_share_group_state::WriteShareGroupStateRequest>("clients"),
        subject::<write_share_group_state::WriteShareGroupStateResponse>("clients"),
        subject::<delete_share_group_state::DeleteShareGroupStateRequest>("clients"),
        subject::<delete_share_group_state::DeleteShareGroupStateResponse>("clients"),
        subject::<read_share_group_state_summary::ReadShareGroupStateSummaryRequest>("clients"),
        subject::<read_share_group_state_summary::ReadShareGroupStateSummaryResponse>("clients"),
        subject::<describe_share_group_offsets::DescribeShareGroupOffsetsRequest>("clients"),
        subject::<describe_share_group_offsets::DescribeShareGroupOffsetsResponse>("clients"),
        subject::<alter_share_group_offsets::AlterShareGroupOffsetsRequest>("clients"),
        subject::<alter_share_group_offsets::AlterShareGroupOffsetsResponse>("clients"),
        subject::<delete_share_group_offsets::DeleteShareGroupOffsetsRequest>("clients"),
        subject::<delete_share_group_offsets::DeleteShareGroupOffsetsResponse>("clients"),
        subject::<produce::ProduceRequest>("clients"),
        subject::<produce::ProduceResponse>("clients"),
        subject::<consumer_protocol::ConsumerProtocolSubscription>("clients"),
        subject::<consumer_protocol::ConsumerProtocolAssignment>("clients"),
    ]
}

/// Control records.
pub fn control_records() -> Vec<Subject> {
    vec![
        subject::<control::LeaderChangeMessage>("clients"),
        subject::<control::SnapshotHeaderRecord>("clients"),
        subject::<control::SnapshotFooterRecord>("clients"),
        subject::<control::KRaftVersionRecord>("clients"),
        subject::<control::VotersRecord>("clients"),
        subject::<control::EndTxnMarker>("clients"),
    ]
}

/// Records of the metadata log, without their frames.
pub fn metadata_records() -> Vec<Subject> {
    vec![
        subject::<log::RegisterBrokerRecord>("metadata"),
        subject::<log::UnregisterBrokerRecord>("metadata"),
        subject::<log::TopicRecord>("metadata"),
        subject::<log::PartitionRecord>("metadata"),
        subject::<log::ConfigRecord>("metadata"),
        subject::<log::PartitionChangeRecord>("metadata"),
        subject::<log::FenceBrokerRecord>("metadata"),
        subject::<log::UnfenceBrokerRecord>("metadata"),
        subject::<log::RemoveTopicRecord>("metadata"),
        subject::<log::DelegationTokenRecord>("metadata"),
        subject::<log::UserScramCredentialRecord>("metadata"),
        subject::<log::FeatureLevelRecord>("metadata"),
        subject::<log::ClientQuotaRecord>("metadata"),
        subject::<log::ProducerIdsRecord>("metadata"),
        subject::<log::BrokerRegistrationChangeRecord>("metadata"),
        subject::<log::AccessControlEntryRecord>("metadata"),
        subject::<log::RemoveAccessControlEntryRecord>("metadata"),
        subject::<log::NoOpRecord>("metadata"),
        subject::<log::ZkMigrationStateRecord>("metadata"),
        subject::<log::RemoveUserScramCredentialRecord>("metadata"),
        subject::<log::BeginTransactionRecord>("metadata"),
        subject::<log::EndTransactionRecord>("metadata"),
        subject::<log::AbortTransactionRecord>("metadata"),
        subject::<log::RemoveDelegationTokenRecord>("metadata"),
        subject::<log::RegisterControllerRecord>("metadata"),
        subject::<log::ClearElrRecord>("metadata"),
        subject::<log::UnregisterControllerRecord>("metadata"),
    ]
}

/// Keys and values of `__consumer_offsets`, without their type or version prefix.
pub fn group_records() -> Vec<Subject> {
    vec![
        subject::<group::LegacyOffsetCommitKey>("groups"),
        subject::<group::LegacyOffsetCommitValue>("groups"),
        subject::<group::OffsetCommitKey>("groups"),
        subject::<group::OffsetCommitValue>("groups"),
        subject::<group::GroupMetadataKey>("groups"),
        subject::<group::GroupMetadataValue>("groups"),
        subject::<consumer_group::ConsumerGroupCurrentMemberAssignmentKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupCurrentMemberAssignmentValue>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupMemberMetadataKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupMemberMetadataValue>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupMetadataKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupMetadataValue>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupPartitionMetadataKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupPartitionMetadataValue>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupRegularExpressionKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupRegularExpressionValue>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupTargetAssignmentMemberKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupTargetAssignmentMemberValue>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupTargetAssignmentMetadataKey>("consumer-groups"),
        subject::<consumer_group::ConsumerGroupTargetAssignmentMetadataValue>("consumer-groups"),
        subject::<streams_group::StreamsGroupCurrentMemberAssignmentKey>("streams-groups"),
        subject::<streams_group::StreamsGroupCurrentMemberAssignmentValue>("streams-groups"),
        subject::<streams_group::StreamsGroupMemberMetadataKey>("streams-groups"),
        subject::<streams_group::StreamsGroupMemberMetadataValue>("streams-groups"),
        subject::<streams_group::StreamsGroupMetadataKey>("streams-groups"),
        subject::<streams_group::StreamsGroupMetadataValue>("streams-groups"),
        subject::<streams_group::StreamsGroupTargetAssignmentMemberKey>("streams-groups"),
        subject::<streams_group::StreamsGroupTargetAssignmentMemberValue>("streams-groups"),
        subject::<streams_group::StreamsGroupTargetAssignmentMetadataKey>("streams-groups"),
        subject::<streams_group::StreamsGroupTargetAssignmentMetadataValue>("streams-groups"),
        subject::<streams_group::StreamsGroupTopologyKey>("streams-groups"),
        subject::<streams_group::StreamsGroupTopologyValue>("streams-groups"),
    ]
}

/// Keys and values of share groups in `__consumer_offsets` and `__share_group_state`.
pub fn share_records() -> Vec<Subject> {
    use records::{share_group, share_state};
    vec![
        subject::<share_group::ShareGroupMemberMetadataKey>("share"),
        subject::<share_group::ShareGroupMemberMetadataValue>("share"),
        subject::<share_group::ShareGroupMetadataKey>("share"),
        subject::<share_group::ShareGroupMetadataValue>("share"),
        subject::<share_group::ShareGroupTargetAssignmentMetadataKey>("share"),
        subject::<share_group::ShareGroupTargetAssignmentMetadataValue>("share"),
        subject::<share_group::ShareGroupTargetAssignmentMemberKey>("share"),
        subject::<share_group::ShareGroupTargetAssignmentMemberValue>("share"),
        subject::<share_group::ShareGroupCurrentMemberAssignmentKey>("share"),
        subject::<share_group::ShareGroupCurrentMemberAssignmentValue>("share"),
        subject::<share_group::ShareGroupStatePartitionMetadataKey>("share"),
        subject::<share_group::ShareGroupStatePartitionMetadataValue>("share"),
        subject::<share_state::ShareSnapshotKey>("share"),
        subject::<share_state::ShareSnapshotValue>("share"),
        subject::<share_state::ShareUpdateKey>("share"),
        subject::<share_state::ShareUpdateValue>("share"),
    ]
}

/// The values of `__remote_log_metadata`.
pub fn remote_log_records() -> Vec<Subject> {
    use records::remote_log;
    vec![
        subject::<remote_log::RemoteLogSegmentMetadataRecord>("storage"),
        subject::<remote_log::RemoteLogSegmentMetadataUpdateRecord>("storage"),
        subject::<remote_log::RemotePartitionDeleteMetadataRecord>("storage"),
    ]
}

/// All declared messages.
pub fn all() -> Vec<Subject> {
    [
        messages(),
        control_records(),
        metadata_records(),
        group_records(),
        share_records(),
        remote_log_records(),
    ]
    .concat()
}
