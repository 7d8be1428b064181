//! Kafka's API keys, and the APIs and versions that brokers and controllers support.

use records::codec::ALLOCATION_FACTOR;
use records::message::{Message, Versions};

use crate::messages::{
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
use crate::messages::{
    alter_share_group_offsets, delete_share_group_offsets, delete_share_group_state,
    describe_share_group_offsets, initialize_share_group_state, read_share_group_state,
    read_share_group_state_summary, share_acknowledge, share_fetch, share_group_describe,
    share_group_heartbeat, write_share_group_state,
};

macro_rules! api_keys {
    ($($name:ident = $key:literal),* $(,)?) => {
        /// An API of the Kafka protocol. `ApiKey::X as i16` is its key. Kafka 4.0 removed keys 4 to 7.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(i16)]
        pub enum ApiKey {
            $( #[doc = concat!("Key ", $key, ".")] $name = $key, )*
        }

        impl ApiKey {
            /// Every API, by ascending key.
            pub const ALL: &'static [ApiKey] = &[$(ApiKey::$name),*];

            /// The API with this key, if any.
            pub fn from_key(key: i16) -> Option<ApiKey> {
                match key {
                    $( $key => Some(ApiKey::$name), )*
                    _ => None,
                }
            }
        }
    };
}

api_keys! {
    Produce = 0, Fetch = 1, ListOffsets = 2, Metadata = 3, OffsetCommit = 8, OffsetFetch = 9, FindCoordinator = 10,
    JoinGroup = 11, Heartbeat = 12, LeaveGroup = 13, SyncGroup = 14, DescribeGroups = 15, ListGroups = 16,
    SaslHandshake = 17, ApiVersions = 18, CreateTopics = 19, DeleteTopics = 20, DeleteRecords = 21,
    InitProducerId = 22, OffsetForLeaderEpoch = 23, AddPartitionsToTxn = 24, AddOffsetsToTxn = 25, EndTxn = 26,
    WriteTxnMarkers = 27, TxnOffsetCommit = 28, DescribeAcls = 29, CreateAcls = 30, DeleteAcls = 31,
    DescribeConfigs = 32, AlterConfigs = 33, AlterReplicaLogDirs = 34, DescribeLogDirs = 35, SaslAuthenticate = 36,
    CreatePartitions = 37, CreateDelegationToken = 38, RenewDelegationToken = 39, ExpireDelegationToken = 40,
    DescribeDelegationToken = 41, DeleteGroups = 42, ElectLeaders = 43, IncrementalAlterConfigs = 44,
    AlterPartitionReassignments = 45, ListPartitionReassignments = 46, OffsetDelete = 47,
    DescribeClientQuotas = 48, AlterClientQuotas = 49, DescribeUserScramCredentials = 50,
    AlterUserScramCredentials = 51, Vote = 52, BeginQuorumEpoch = 53, EndQuorumEpoch = 54, DescribeQuorum = 55,
    AlterPartition = 56, UpdateFeatures = 57, Envelope = 58, FetchSnapshot = 59, DescribeCluster = 60,
    DescribeProducers = 61, BrokerRegistration = 62, BrokerHeartbeat = 63, UnregisterBroker = 64,
    DescribeTransactions = 65, ListTransactions = 66, AllocateProducerIds = 67, ConsumerGroupHeartbeat = 68,
    ConsumerGroupDescribe = 69, ControllerRegistration = 70, GetTelemetrySubscriptions = 71, PushTelemetry = 72,
    AssignReplicasToDirs = 73, ListConfigResources = 74, DescribeTopicPartitions = 75, ShareGroupHeartbeat = 76,
    ShareGroupDescribe = 77, ShareFetch = 78, ShareAcknowledge = 79, AddRaftVoter = 80, RemoveRaftVoter = 81,
    UpdateRaftVoter = 82, InitializeShareGroupState = 83, ReadShareGroupState = 84, WriteShareGroupState = 85,
    DeleteShareGroupState = 86, ReadShareGroupStateSummary = 87, StreamsGroupHeartbeat = 88,
    StreamsGroupDescribe = 89, DescribeShareGroupOffsets = 90, AlterShareGroupOffsets = 91,
    DeleteShareGroupOffsets = 92, StreamsGroupTopologyDescriptionUpdate = 93, UnregisterController = 94,
}

impl ApiKey {
    /// The flexible versions of the API's messages (KIP-482). `None` for an API that is not declared here.
    pub fn flexible(self) -> Option<Versions> {
        let schema = match self {
            ApiKey::Produce => produce::ProduceRequest::SCHEMA,
            ApiKey::Fetch => fetch::FetchRequest::SCHEMA,
            ApiKey::ListOffsets => list_offsets::ListOffsetsRequest::SCHEMA,
            ApiKey::Metadata => metadata::MetadataRequest::SCHEMA,
            ApiKey::OffsetCommit => offset_commit::OffsetCommitRequest::SCHEMA,
            ApiKey::OffsetFetch => offset_fetch::OffsetFetchRequest::SCHEMA,
            ApiKey::FindCoordinator => find_coordinator::FindCoordinatorRequest::SCHEMA,
            ApiKey::JoinGroup => join_group::JoinGroupRequest::SCHEMA,
            ApiKey::Heartbeat => heartbeat::HeartbeatRequest::SCHEMA,
            ApiKey::LeaveGroup => leave_group::LeaveGroupRequest::SCHEMA,
            ApiKey::SyncGroup => sync_group::SyncGroupRequest::SCHEMA,
            ApiKey::DescribeGroups => describe_groups::DescribeGroupsRequest::SCHEMA,
            ApiKey::ListGroups => list_groups::ListGroupsRequest::SCHEMA,
            ApiKey::ApiVersions => api_versions::ApiVersionsRequest::SCHEMA,
            ApiKey::CreateTopics => create_topics::CreateTopicsRequest::SCHEMA,
            ApiKey::DeleteTopics => delete_topics::DeleteTopicsRequest::SCHEMA,
            ApiKey::DeleteRecords => delete_records::DeleteRecordsRequest::SCHEMA,
            ApiKey::InitProducerId => init_producer_id::InitProducerIdRequest::SCHEMA,
            ApiKey::OffsetForLeaderEpoch => offset_for_leader_epoch::OffsetForLeaderEpochRequest::SCHEMA,
            ApiKey::AddPartitionsToTxn => add_partitions_to_txn::AddPartitionsToTxnRequest::SCHEMA,
            ApiKey::AddOffsetsToTxn => add_offsets_to_txn::AddOffsetsToTxnRequest::SCHEMA,
            ApiKey::EndTxn => end_txn::EndTxnRequest::SCHEMA,
            ApiKey::WriteTxnMarkers => write_txn_markers::WriteTxnMarkersRequest::SCHEMA,
            ApiKey::TxnOffsetCommit => txn_offset_commit::TxnOffsetCommitRequest::SCHEMA,
            ApiKey::DescribeAcls => describe_acls::DescribeAclsRequest::SCHEMA,
            ApiKey::CreateAcls => create_acls::CreateAclsRequest::SCHEMA,
            ApiKey::DeleteAcls => delete_acls::DeleteAclsRequest::SCHEMA,
            ApiKey::DescribeUserScramCredentials => {
                describe_user_scram_credentials::DescribeUserScramCredentialsRequest::SCHEMA
            }
            ApiKey::DescribeConfigs => describe_configs::DescribeConfigsRequest::SCHEMA,
            ApiKey::AlterConfigs => alter_configs::AlterConfigsRequest::SCHEMA,
            ApiKey::AlterReplicaLogDirs => alter_replica_log_dirs::AlterReplicaLogDirsRequest::SCHEMA,
            ApiKey::DescribeLogDirs => describe_log_dirs::DescribeLogDirsRequest::SCHEMA,
            ApiKey::CreatePartitions => create_partitions::CreatePartitionsRequest::SCHEMA,
            ApiKey::DeleteGroups => delete_groups::DeleteGroupsRequest::SCHEMA,
            ApiKey::ElectLeaders => elect_leaders::ElectLeadersRequest::SCHEMA,
            ApiKey::IncrementalAlterConfigs => {
                incremental_alter_configs::IncrementalAlterConfigsRequest::SCHEMA
            }
            ApiKey::AlterPartitionReassignments => {
                alter_partition_reassignments::AlterPartitionReassignmentsRequest::SCHEMA
            }
            ApiKey::ListPartitionReassignments => {
                list_partition_reassignments::ListPartitionReassignmentsRequest::SCHEMA
            }
            ApiKey::OffsetDelete => offset_delete::OffsetDeleteRequest::SCHEMA,
            ApiKey::DescribeClientQuotas => describe_client_quotas::DescribeClientQuotasRequest::SCHEMA,
            ApiKey::AlterClientQuotas => alter_client_quotas::AlterClientQuotasRequest::SCHEMA,
            ApiKey::Vote => vote::VoteRequest::SCHEMA,
            ApiKey::BeginQuorumEpoch => begin_quorum_epoch::BeginQuorumEpochRequest::SCHEMA,
            ApiKey::EndQuorumEpoch => end_quorum_epoch::EndQuorumEpochRequest::SCHEMA,
            ApiKey::DescribeQuorum => describe_quorum::DescribeQuorumRequest::SCHEMA,
            ApiKey::AlterPartition => alter_partition::AlterPartitionRequest::SCHEMA,
            ApiKey::UpdateFeatures => update_features::UpdateFeaturesRequest::SCHEMA,
            ApiKey::Envelope => envelope::EnvelopeRequest::SCHEMA,
            ApiKey::FetchSnapshot => fetch_snapshot::FetchSnapshotRequest::SCHEMA,
            ApiKey::DescribeCluster => describe_cluster::DescribeClusterRequest::SCHEMA,
            ApiKey::DescribeProducers => describe_producers::DescribeProducersRequest::SCHEMA,
            ApiKey::BrokerRegistration => broker_registration::BrokerRegistrationRequest::SCHEMA,
            ApiKey::BrokerHeartbeat => broker_heartbeat::BrokerHeartbeatRequest::SCHEMA,
            ApiKey::AddRaftVoter => add_raft_voter::AddRaftVoterRequest::SCHEMA,
            ApiKey::RemoveRaftVoter => remove_raft_voter::RemoveRaftVoterRequest::SCHEMA,
            ApiKey::UpdateRaftVoter => update_raft_voter::UpdateRaftVoterRequest::SCHEMA,
            ApiKey::UnregisterBroker => unregister_broker::UnregisterBrokerRequest::SCHEMA,
            ApiKey::UnregisterController => unregister_controller::UnregisterControllerRequest::SCHEMA,
            ApiKey::DescribeTransactions => describe_transactions::DescribeTransactionsRequest::SCHEMA,
            ApiKey::ListTransactions => list_transactions::ListTransactionsRequest::SCHEMA,
            ApiKey::AllocateProducerIds => allocate_producer_ids::AllocateProducerIdsRequest::SCHEMA,
            ApiKey::ConsumerGroupHeartbeat => consumer_group_heartbeat::ConsumerGroupHeartbeatRequest::SCHEMA,
            ApiKey::ConsumerGroupDescribe => consumer_group_describe::ConsumerGroupDescribeRequest::SCHEMA,
            ApiKey::StreamsGroupHeartbeat => streams_group_heartbeat::StreamsGroupHeartbeatRequest::SCHEMA,
            ApiKey::StreamsGroupDescribe => streams_group_describe::StreamsGroupDescribeRequest::SCHEMA,
ApiKey::StreamsGroupTopologyDescriptionUpdate => streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest::SCHEMA,
            ApiKey::ControllerRegistration => controller_registration::ControllerRegistrationRequest::SCHEMA,
            ApiKey::GetTelemetrySubscriptions => {
                get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest::SCHEMA
            }
            ApiKey::PushTelemetry => push_telemetry::PushTelemetryRequest::SCHEMA,
            ApiKey::AssignReplicasToDirs => assign_replicas_to_dirs::AssignReplicasToDirsRequest::SCHEMA,
            ApiKey::ListConfigResources => list_config_resources::ListConfigResourcesRequest::SCHEMA,
            ApiKey::DescribeTopicPartitions => {
                describe_topic_partitions::DescribeTopicPartitionsRequest::SCHEMA
            }
            ApiKey::SaslHandshake => sasl_handshake::SaslHandshakeRequest::SCHEMA,
            ApiKey::SaslAuthenticate => sasl_authenticate::SaslAuthenticateRequest::SCHEMA,
            ApiKey::AlterUserScramCredentials => {
                alter_user_scram_credentials::AlterUserScramCredentialsRequest::SCHEMA
            }
            ApiKey::CreateDelegationToken => create_delegation_token::CreateDelegationTokenRequest::SCHEMA,
            ApiKey::RenewDelegationToken => renew_delegation_token::RenewDelegationTokenRequest::SCHEMA,
            ApiKey::ExpireDelegationToken => expire_delegation_token::ExpireDelegationTokenRequest::SCHEMA,
            ApiKey::DescribeDelegationToken => {
                describe_delegation_token::DescribeDelegationTokenRequest::SCHEMA
            }
            ApiKey::ShareGroupHeartbeat => share_group_heartbeat::ShareGroupHeartbeatRequest::SCHEMA,
            ApiKey::ShareGroupDescribe => share_group_describe::ShareGroupDescribeRequest::SCHEMA,
            ApiKey::ShareFetch => share_fetch::ShareFetchRequest::SCHEMA,
            ApiKey::ShareAcknowledge => share_acknowledge::ShareAcknowledgeRequest::SCHEMA,
            ApiKey::InitializeShareGroupState => {
                initialize_share_group_state::InitializeShareGroupStateRequest::SCHEMA
            }
            ApiKey::ReadShareGroupState => read_share_group_state::ReadShareGroupStateRequest::SCHEMA,
            ApiKey::WriteShareGroupState => write_share_group_state::WriteShareGroupStateRequest::SCHEMA,
            ApiKey::DeleteShareGroupState => delete_share_group_state::DeleteShareGroupStateRequest::SCHEMA,
            ApiKey::ReadShareGroupStateSummary => {
                read_share_group_state_summary::ReadShareGroupStateSummaryRequest::SCHEMA
            }
            ApiKey::DescribeShareGroupOffsets => {
                describe_share_group_offsets::DescribeShareGroupOffsetsRequest::SCHEMA
            }
            ApiKey::AlterShareGroupOffsets => {
                alter_share_group_offsets::AlterShareGroupOffsetsRequest::SCHEMA
            }
            ApiKey::DeleteShareGroupOffsets => {
                delete_share_group_offsets::DeleteShareGroupOffsetsRequest::SCHEMA
            }
        };
        Some(schema.flexible)
    }
}

/// Bytes that decoding a Produce request may allocate per byte of its body. Batches are slices of the frame,
/// and a real producer sends a batch of at least 68 bytes for every partition, so names and entries need less
/// than twice the request size. Only a request that lists partitions without batches exceeds this.
const PRODUCE_FACTOR: usize = 2;

impl ApiKey {
    /// Bytes that decoding a request may allocate for each byte of its body, beyond
    /// [`records::codec::ALLOCATION_FREE`].
    pub(crate) fn decoded_factor(self) -> usize {
        match self {
            ApiKey::Produce => PRODUCE_FACTOR,
            _ => ALLOCATION_FACTOR,
        }
    }

    /// The maximum bytes that decoding a request body may allocate, excluding
    /// [`records::codec::ALLOCATION_FREE`]. The caller reserves this much before decoding. A request that
    /// needs more fails to decode.
    pub fn decoding_bytes_max(self, body_len: usize) -> usize {
        body_len.saturating_mul(self.decoded_factor())
    }
}

/// The supported version range of one API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Supported {
    /// The API.
    pub key: ApiKey,
    /// The lowest version advertised in an ApiVersions response.
    pub min: i16,
    /// The highest version.
    pub max: i16,
    /// The lowest version that is actually served. Equals `min` except for Produce.
    pub served_min: i16,
}

impl Supported {
    /// True when a request of this version may be decoded and served.
    pub fn accepts(&self, version: i16) -> bool {
        self.served_min <= version && version <= self.max
    }

    const fn of(key: ApiKey, versions: Versions) -> Supported {
        Supported { key, min: versions.min, max: versions.max, served_min: versions.min }
    }
}

/// The APIs of a broker listener, sorted by key: exactly those that have a handler.
///
/// Produce is advertised from version 0 although versions below 3 are rejected (KAFKA-18659), because older
/// librdkafka versions infer compression support from the range.
pub fn supported() -> &'static [Supported] {
    const TABLE: &[Supported] = &[
        Supported { min: 0, ..Supported::of(ApiKey::Produce, produce::ProduceRequest::SCHEMA.versions) },
        Supported::of(ApiKey::Fetch, fetch::FetchRequest::SCHEMA.versions),
        Supported::of(ApiKey::ListOffsets, list_offsets::ListOffsetsRequest::SCHEMA.versions),
        Supported::of(ApiKey::Metadata, metadata::MetadataRequest::SCHEMA.versions),
        Supported::of(ApiKey::OffsetCommit, offset_commit::OffsetCommitRequest::SCHEMA.versions),
        Supported::of(ApiKey::OffsetFetch, offset_fetch::OffsetFetchRequest::SCHEMA.versions),
        Supported::of(ApiKey::FindCoordinator, find_coordinator::FindCoordinatorRequest::SCHEMA.versions),
        Supported::of(ApiKey::JoinGroup, join_group::JoinGroupRequest::SCHEMA.versions),
        Supported::of(ApiKey::Heartbeat, heartbeat::HeartbeatRequest::SCHEMA.versions),
        Supported::of(ApiKey::LeaveGroup, leave_group::LeaveGroupRequest::SCHEMA.versions),
        Supported::of(ApiKey::SyncGroup, sync_group::SyncGroupRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeGroups, describe_groups::DescribeGroupsRequest::SCHEMA.versions),
        Supported::of(ApiKey::ListGroups, list_groups::ListGroupsRequest::SCHEMA.versions),
        Supported::of(ApiKey::SaslHandshake, sasl_handshake::SaslHandshakeRequest::SCHEMA.versions),
        Supported::of(ApiKey::ApiVersions, api_versions::ApiVersionsRequest::SCHEMA.versions),
        Supported::of(ApiKey::CreateTopics, create_topics::CreateTopicsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DeleteTopics, delete_topics::DeleteTopicsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DeleteRecords, delete_records::DeleteRecordsRequest::SCHEMA.versions),
        // Version 6 is unstable in Kafka 4.3, which does not advertise it by default.
        Supported {
            max: 5,
            ..Supported::of(ApiKey::InitProducerId, init_producer_id::InitProducerIdRequest::SCHEMA.versions)
        },
        Supported::of(
            ApiKey::OffsetForLeaderEpoch,
            offset_for_leader_epoch::OffsetForLeaderEpochRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AddPartitionsToTxn,
            add_partitions_to_txn::AddPartitionsToTxnRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::AddOffsetsToTxn, add_offsets_to_txn::AddOffsetsToTxnRequest::SCHEMA.versions),
        Supported::of(ApiKey::EndTxn, end_txn::EndTxnRequest::SCHEMA.versions),
        Supported::of(ApiKey::WriteTxnMarkers, write_txn_markers::WriteTxnMarkersRequest::SCHEMA.versions),
        Supported::of(ApiKey::TxnOffsetCommit, txn_offset_commit::TxnOffsetCommitRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeAcls, describe_acls::DescribeAclsRequest::SCHEMA.versions),
        Supported::of(ApiKey::CreateAcls, create_acls::CreateAclsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DeleteAcls, delete_acls::DeleteAclsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeConfigs, describe_configs::DescribeConfigsRequest::SCHEMA.versions),
        Supported::of(ApiKey::AlterConfigs, alter_configs::AlterConfigsRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::AlterReplicaLogDirs,
            alter_replica_log_dirs::AlterReplicaLogDirsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::DescribeLogDirs, describe_log_dirs::DescribeLogDirsRequest::SCHEMA.versions),
        Supported::of(ApiKey::SaslAuthenticate, sasl_authenticate::SaslAuthenticateRequest::SCHEMA.versions),
        Supported::of(ApiKey::CreatePartitions, create_partitions::CreatePartitionsRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::CreateDelegationToken,
            create_delegation_token::CreateDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::RenewDelegationToken,
            renew_delegation_token::RenewDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ExpireDelegationToken,
            expire_delegation_token::ExpireDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DescribeDelegationToken,
            describe_delegation_token::DescribeDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::DeleteGroups, delete_groups::DeleteGroupsRequest::SCHEMA.versions),
        Supported::of(ApiKey::ElectLeaders, elect_leaders::ElectLeadersRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::IncrementalAlterConfigs,
            incremental_alter_configs::IncrementalAlterConfigsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterPartitionReassignments,
            alter_partition_reassignments::AlterPartitionReassignmentsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ListPartitionReassignments,
            list_partition_reassignments::ListPartitionReassignmentsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::OffsetDelete, offset_delete::OffsetDeleteRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::DescribeClientQuotas,
            describe_client_quotas::DescribeClientQuotasRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterClientQuotas,
            alter_client_quotas::AlterClientQuotasRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DescribeUserScramCredentials,
            describe_user_scram_credentials::DescribeUserScramCredentialsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterUserScramCredentials,
            alter_user_scram_credentials::AlterUserScramCredentialsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::DescribeQuorum, describe_quorum::DescribeQuorumRequest::SCHEMA.versions),
        Supported::of(ApiKey::UpdateFeatures, update_features::UpdateFeaturesRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeCluster, describe_cluster::DescribeClusterRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::DescribeProducers,
            describe_producers::DescribeProducersRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::UnregisterBroker, unregister_broker::UnregisterBrokerRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::DescribeTransactions,
            describe_transactions::DescribeTransactionsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::ListTransactions, list_transactions::ListTransactionsRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::ConsumerGroupHeartbeat,
            consumer_group_heartbeat::ConsumerGroupHeartbeatRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ConsumerGroupDescribe,
            consumer_group_describe::ConsumerGroupDescribeRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::GetTelemetrySubscriptions,
            get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::PushTelemetry, push_telemetry::PushTelemetryRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::ListConfigResources,
            list_config_resources::ListConfigResourcesRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DescribeTopicPartitions,
            describe_topic_partitions::DescribeTopicPartitionsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ShareGroupHeartbeat,
            share_group_heartbeat::ShareGroupHeartbeatRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ShareGroupDescribe,
            share_group_describe::ShareGroupDescribeRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::ShareFetch, share_fetch::ShareFetchRequest::SCHEMA.versions),
        Supported::of(ApiKey::ShareAcknowledge, share_acknowledge::ShareAcknowledgeRequest::SCHEMA.versions),
        Supported::of(ApiKey::AddRaftVoter, add_raft_voter::AddRaftVoterRequest::SCHEMA.versions),
        Supported::of(ApiKey::RemoveRaftVoter, remove_raft_voter::RemoveRaftVoterRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::InitializeShareGroupState,
            initialize_share_group_state::InitializeShareGroupStateRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ReadShareGroupState,
            read_share_group_state::ReadShareGroupStateRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::WriteShareGroupState,
            write_share_group_state::WriteShareGroupStateRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DeleteShareGroupState,
            delete_share_group_state::DeleteShareGroupStateRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ReadShareGroupStateSummary,
            read_share_group_state_summary::ReadShareGroupStateSummaryRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::StreamsGroupHeartbeat,
            streams_group_heartbeat::StreamsGroupHeartbeatRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::StreamsGroupDescribe,
            streams_group_describe::StreamsGroupDescribeRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DescribeShareGroupOffsets,
            describe_share_group_offsets::DescribeShareGroupOffsetsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterShareGroupOffsets,
            alter_share_group_offsets::AlterShareGroupOffsetsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DeleteShareGroupOffsets,
            delete_share_group_offsets::DeleteShareGroupOffsetsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::StreamsGroupTopologyDescriptionUpdate,
            streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest::SCHEMA
                .versions,
        ),
        Supported::of(
            ApiKey::UnregisterController,
            unregister_controller::UnregisterControllerRequest::SCHEMA.versions,
        ),
    ];
    TABLE
}

/// The APIs of a controller listener, sorted by key: quorum requests, broker requests, and forwarded admin
/// requests. Fetch serves only the metadata log.
pub fn supported_by_controllers() -> &'static [Supported] {
    const TABLE: &[Supported] = &[
        Supported::of(ApiKey::Fetch, fetch::FetchRequest::SCHEMA.versions),
        Supported::of(ApiKey::SaslHandshake, sasl_handshake::SaslHandshakeRequest::SCHEMA.versions),
        Supported::of(ApiKey::ApiVersions, api_versions::ApiVersionsRequest::SCHEMA.versions),
        Supported::of(ApiKey::CreateTopics, create_topics::CreateTopicsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DeleteTopics, delete_topics::DeleteTopicsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeAcls, describe_acls::DescribeAclsRequest::SCHEMA.versions),
        Supported::of(ApiKey::CreateAcls, create_acls::CreateAclsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DeleteAcls, delete_acls::DeleteAclsRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeConfigs, describe_configs::DescribeConfigsRequest::SCHEMA.versions),
        Supported::of(ApiKey::AlterConfigs, alter_configs::AlterConfigsRequest::SCHEMA.versions),
        Supported::of(ApiKey::SaslAuthenticate, sasl_authenticate::SaslAuthenticateRequest::SCHEMA.versions),
        Supported::of(ApiKey::CreatePartitions, create_partitions::CreatePartitionsRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::CreateDelegationToken,
            create_delegation_token::CreateDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::RenewDelegationToken,
            renew_delegation_token::RenewDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ExpireDelegationToken,
            expire_delegation_token::ExpireDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DescribeDelegationToken,
            describe_delegation_token::DescribeDelegationTokenRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::ElectLeaders, elect_leaders::ElectLeadersRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::IncrementalAlterConfigs,
            incremental_alter_configs::IncrementalAlterConfigsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterPartitionReassignments,
            alter_partition_reassignments::AlterPartitionReassignmentsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ListPartitionReassignments,
            list_partition_reassignments::ListPartitionReassignmentsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterClientQuotas,
            alter_client_quotas::AlterClientQuotasRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::DescribeUserScramCredentials,
            describe_user_scram_credentials::DescribeUserScramCredentialsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AlterUserScramCredentials,
            alter_user_scram_credentials::AlterUserScramCredentialsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::Vote, vote::VoteRequest::SCHEMA.versions),
        Supported::of(ApiKey::BeginQuorumEpoch, begin_quorum_epoch::BeginQuorumEpochRequest::SCHEMA.versions),
        Supported::of(ApiKey::EndQuorumEpoch, end_quorum_epoch::EndQuorumEpochRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeQuorum, describe_quorum::DescribeQuorumRequest::SCHEMA.versions),
        Supported::of(ApiKey::AlterPartition, alter_partition::AlterPartitionRequest::SCHEMA.versions),
        Supported::of(ApiKey::UpdateFeatures, update_features::UpdateFeaturesRequest::SCHEMA.versions),
        Supported::of(ApiKey::Envelope, envelope::EnvelopeRequest::SCHEMA.versions),
        Supported::of(ApiKey::FetchSnapshot, fetch_snapshot::FetchSnapshotRequest::SCHEMA.versions),
        Supported::of(ApiKey::DescribeCluster, describe_cluster::DescribeClusterRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::BrokerRegistration,
            broker_registration::BrokerRegistrationRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::BrokerHeartbeat, broker_heartbeat::BrokerHeartbeatRequest::SCHEMA.versions),
        Supported::of(ApiKey::UnregisterBroker, unregister_broker::UnregisterBrokerRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::AllocateProducerIds,
            allocate_producer_ids::AllocateProducerIdsRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::ControllerRegistration,
            controller_registration::ControllerRegistrationRequest::SCHEMA.versions,
        ),
        Supported::of(
            ApiKey::AssignReplicasToDirs,
            assign_replicas_to_dirs::AssignReplicasToDirsRequest::SCHEMA.versions,
        ),
        Supported::of(ApiKey::AddRaftVoter, add_raft_voter::AddRaftVoterRequest::SCHEMA.versions),
        Supported::of(ApiKey::RemoveRaftVoter, remove_raft_voter::RemoveRaftVoterRequest::SCHEMA.versions),
        Supported::of(ApiKey::UpdateRaftVoter, update_raft_voter::UpdateRaftVoterRequest::SCHEMA.versions),
        Supported::of(
            ApiKey::UnregisterController,
            unregister_controller::UnregisterControllerRequest::SCHEMA.versions,
        ),
    ];
    TABLE
}
