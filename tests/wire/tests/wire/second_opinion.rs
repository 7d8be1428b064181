//! Checks that the kafka-protocol crate, independently generated from Kafka 4.1's schemas, reads and writes
//! the same bytes.
//!
//! Each generated message is decoded and encoded by both codecs, and the results must be identical.
//! `round_trips` covers the versions that the crate lacks.

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::messages as theirs;
use kafka_protocol::protocol::{Decodable, Encodable, Message as TheirMessage};
use protocol::messages::{
    add_offsets_to_txn, add_partitions_to_txn, allocate_producer_ids, alter_client_quotas, alter_configs,
    alter_partition, alter_partition_reassignments, alter_replica_log_dirs, alter_user_scram_credentials,
    api_versions, assign_replicas_to_dirs, begin_quorum_epoch, broker_heartbeat, broker_registration,
    consumer_group_describe, consumer_group_heartbeat, controller_registration, create_acls,
    create_delegation_token, create_partitions, create_topics, delete_acls, delete_groups, delete_records,
    delete_topics, describe_acls, describe_client_quotas, describe_cluster, describe_configs,
    describe_delegation_token, describe_groups, describe_log_dirs, describe_producers, describe_quorum,
    describe_topic_partitions, describe_transactions, describe_user_scram_credentials, elect_leaders,
    end_quorum_epoch, end_txn, envelope, expire_delegation_token, fetch, fetch_snapshot, find_coordinator,
    heartbeat, incremental_alter_configs, init_producer_id, join_group, leave_group, list_config_resources,
    list_groups, list_offsets, list_partition_reassignments, list_transactions, metadata, offset_commit,
    offset_delete, offset_fetch, offset_for_leader_epoch, produce, renew_delegation_token, sasl_authenticate,
    sasl_handshake, sync_group, txn_offset_commit, unregister_broker, update_features, vote,
    write_txn_markers,
};
use protocol::{
    ApiKey, Frame, Message, Request, RequestHeader, request_header_version, response_header_version,
};
use records::codec::{Reader, Writer};
use tidemark_wire_tests::generate::{Rng, Style, message};
use tidemark_wire_tests::schema::load;

/// The number of messages per type and version.
const MESSAGES: usize = 200;

/// Compares the codecs and returns the version range that both support.
fn agree<Ours: Message, Theirs: TheirMessage + Encodable + Decodable>() -> (i16, i16) {
    agree_on::<Ours, Theirs>(|_, _| {})
}

/// Like `agree`, but `adapt` may modify each message first.
fn agree_on<Ours: Message, Theirs: TheirMessage + Encodable + Decodable>(
    adapt: impl Fn(&mut [u8], i16),
) -> (i16, i16) {
    let name = Ours::SCHEMA.name;
    let schema = &load("clients")[name];
    let min = schema.versions.min.max(Theirs::VERSIONS.min);
    let max = schema.versions.max.min(Theirs::VERSIONS.max);
    let mut rng = Rng::new(3);
    for version in min..=max {
        for _ in 0..MESSAGES {
            let mut bytes = message(schema, version, Style::Random, &mut rng);
            adapt(&mut bytes, version);
            let bytes = Bytes::from(bytes);

            let ours = Ours::decode(&mut Reader::new(bytes.clone()), version).unwrap();
            let mut writer = Writer::new();
            ours.encode(&mut writer, version).unwrap();

            let mut input = bytes.clone();
            let theirs =
                Theirs::decode(&mut input, version).unwrap_or_else(|e| panic!("{name} {version}: {e}"));
            assert!(!input.has_remaining(), "{name} {version}");
            let mut output = BytesMut::new();
            theirs.encode(&mut output, version).unwrap_or_else(|e| panic!("{name} {version}: {e}"));

            assert_eq!(writer.into_bytes(), output.freeze(), "{name} {version}");
        }
    }
    (min, max)
}

#[test]
fn requests_and_responses_are_the_same_bytes() {
    assert_eq!(agree::<api_versions::ApiVersionsRequest, theirs::ApiVersionsRequest>(), (0, 4));
    assert_eq!(agree::<api_versions::ApiVersionsResponse, theirs::ApiVersionsResponse>(), (0, 4));
    assert_eq!(agree::<create_topics::CreateTopicsRequest, theirs::CreateTopicsRequest>(), (2, 7));
    assert_eq!(agree::<create_topics::CreateTopicsResponse, theirs::CreateTopicsResponse>(), (2, 7));
    assert_eq!(agree::<delete_topics::DeleteTopicsRequest, theirs::DeleteTopicsRequest>(), (1, 6));
    assert_eq!(agree::<delete_topics::DeleteTopicsResponse, theirs::DeleteTopicsResponse>(), (1, 6));
    assert_eq!(agree::<describe_configs::DescribeConfigsRequest, theirs::DescribeConfigsRequest>(), (1, 4));
    assert_eq!(agree::<describe_configs::DescribeConfigsResponse, theirs::DescribeConfigsResponse>(), (1, 4));
    assert_eq!(agree::<fetch::FetchRequest, theirs::FetchRequest>(), (4, 18));
    assert_eq!(agree::<fetch::FetchResponse, theirs::FetchResponse>(), (4, 18));
    assert_eq!(agree::<list_offsets::ListOffsetsRequest, theirs::ListOffsetsRequest>(), (1, 10));
    assert_eq!(agree::<list_offsets::ListOffsetsResponse, theirs::ListOffsetsResponse>(), (1, 10));
    assert_eq!(agree::<metadata::MetadataRequest, theirs::MetadataRequest>(), (0, 13));
    assert_eq!(agree::<metadata::MetadataResponse, theirs::MetadataResponse>(), (0, 13));
    assert_eq!(agree::<vote::VoteRequest, theirs::VoteRequest>(), (0, 2));
    assert_eq!(agree::<vote::VoteResponse, theirs::VoteResponse>(), (0, 2));
    assert_eq!(
        agree::<begin_quorum_epoch::BeginQuorumEpochRequest, theirs::BeginQuorumEpochRequest>(),
        (0, 1)
    );
    assert_eq!(
        agree::<begin_quorum_epoch::BeginQuorumEpochResponse, theirs::BeginQuorumEpochResponse>(),
        (0, 1)
    );
    assert_eq!(agree::<end_quorum_epoch::EndQuorumEpochRequest, theirs::EndQuorumEpochRequest>(), (0, 1));
    assert_eq!(agree::<end_quorum_epoch::EndQuorumEpochResponse, theirs::EndQuorumEpochResponse>(), (0, 1));
    assert_eq!(agree::<fetch_snapshot::FetchSnapshotRequest, theirs::FetchSnapshotRequest>(), (0, 1));
    assert_eq!(agree::<fetch_snapshot::FetchSnapshotResponse, theirs::FetchSnapshotResponse>(), (0, 1));
    assert_eq!(agree::<describe_quorum::DescribeQuorumRequest, theirs::DescribeQuorumRequest>(), (0, 2));
    assert_eq!(agree::<describe_quorum::DescribeQuorumResponse, theirs::DescribeQuorumResponse>(), (0, 2));
    assert_eq!(agree::<envelope::EnvelopeRequest, theirs::EnvelopeRequest>(), (0, 0));
    assert_eq!(agree::<envelope::EnvelopeResponse, theirs::EnvelopeResponse>(), (0, 0));
    assert_eq!(
        agree::<broker_registration::BrokerRegistrationRequest, theirs::BrokerRegistrationRequest>(),
        (0, 4)
    );
    assert_eq!(
        agree::<broker_registration::BrokerRegistrationResponse, theirs::BrokerRegistrationResponse>(),
        (0, 4)
    );
    assert_eq!(agree::<broker_heartbeat::BrokerHeartbeatRequest, theirs::BrokerHeartbeatRequest>(), (0, 1));
    assert_eq!(agree::<broker_heartbeat::BrokerHeartbeatResponse, theirs::BrokerHeartbeatResponse>(), (0, 1));
    assert_eq!(
        agree::<unregister_broker::UnregisterBrokerRequest, theirs::UnregisterBrokerRequest>(),
        (0, 0)
    );
    assert_eq!(
        agree::<unregister_broker::UnregisterBrokerResponse, theirs::UnregisterBrokerResponse>(),
        (0, 0)
    );
    assert_eq!(
        agree::<allocate_producer_ids::AllocateProducerIdsRequest, theirs::AllocateProducerIdsRequest>(),
        (0, 0)
    );
    assert_eq!(
        agree::<allocate_producer_ids::AllocateProducerIdsResponse, theirs::AllocateProducerIdsResponse>(),
        (0, 0)
    );
    assert_eq!(
        agree::<assign_replicas_to_dirs::AssignReplicasToDirsRequest, theirs::AssignReplicasToDirsRequest>(),
        (0, 0)
    );
    assert_eq!(
        agree::<assign_replicas_to_dirs::AssignReplicasToDirsResponse, theirs::AssignReplicasToDirsResponse>(
        ),
        (0, 0)
    );
    assert_eq!(
        agree::<controller_registration::ControllerRegistrationRequest, theirs::ControllerRegistrationRequest>(
        ),
        (0, 0)
    );
    assert_eq!(
        agree::<
            controller_registration::ControllerRegistrationResponse,
            theirs::ControllerRegistrationResponse,
        >(),
        (0, 0)
    );
    assert_eq!(agree::<describe_cluster::DescribeClusterRequest, theirs::DescribeClusterRequest>(), (0, 2));
    assert_eq!(agree::<describe_cluster::DescribeClusterResponse, theirs::DescribeClusterResponse>(), (0, 2));
    assert_eq!(agree::<init_producer_id::InitProducerIdRequest, theirs::InitProducerIdRequest>(), (0, 5));
    assert_eq!(agree::<init_producer_id::InitProducerIdResponse, theirs::InitProducerIdResponse>(), (0, 6));
    assert_eq!(
        agree::<offset_for_leader_epoch::OffsetForLeaderEpochRequest, theirs::OffsetForLeaderEpochRequest>(),
        (2, 4)
    );
    assert_eq!(
        agree::<offset_for_leader_epoch::OffsetForLeaderEpochResponse, theirs::OffsetForLeaderEpochResponse>(
        ),
        (2, 4)
    );
    assert_eq!(agree::<elect_leaders::ElectLeadersRequest, theirs::ElectLeadersRequest>(), (0, 2));
    assert_eq!(agree::<elect_leaders::ElectLeadersResponse, theirs::ElectLeadersResponse>(), (0, 2));
    assert_eq!(agree::<alter_partition::AlterPartitionRequest, theirs::AlterPartitionRequest>(), (2, 3));
    assert_eq!(agree::<alter_partition::AlterPartitionResponse, theirs::AlterPartitionResponse>(), (2, 3));
    assert_eq!(
        agree::<create_partitions::CreatePartitionsRequest, theirs::CreatePartitionsRequest>(),
        (0, 3)
    );
    assert_eq!(
        agree::<create_partitions::CreatePartitionsResponse, theirs::CreatePartitionsResponse>(),
        (0, 3)
    );
    assert_eq!(
        agree::<
            list_partition_reassignments::ListPartitionReassignmentsRequest,
            theirs::ListPartitionReassignmentsRequest,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<
            list_partition_reassignments::ListPartitionReassignmentsResponse,
            theirs::ListPartitionReassignmentsResponse,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<
            describe_topic_partitions::DescribeTopicPartitionsRequest,
            theirs::DescribeTopicPartitionsRequest,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<
            describe_topic_partitions::DescribeTopicPartitionsResponse,
            theirs::DescribeTopicPartitionsResponse,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<
            incremental_alter_configs::IncrementalAlterConfigsRequest,
            theirs::IncrementalAlterConfigsRequest,
        >(),
        (0, 1)
    );
    assert_eq!(
        agree::<
            incremental_alter_configs::IncrementalAlterConfigsResponse,
            theirs::IncrementalAlterConfigsResponse,
        >(),
        (0, 1)
    );
    assert_eq!(agree::<find_coordinator::FindCoordinatorRequest, theirs::FindCoordinatorRequest>(), (0, 6));
    assert_eq!(agree::<find_coordinator::FindCoordinatorResponse, theirs::FindCoordinatorResponse>(), (0, 6));
    assert_eq!(agree::<join_group::JoinGroupRequest, theirs::JoinGroupRequest>(), (0, 9));
    assert_eq!(agree::<join_group::JoinGroupResponse, theirs::JoinGroupResponse>(), (0, 9));
    assert_eq!(agree::<sync_group::SyncGroupRequest, theirs::SyncGroupRequest>(), (0, 5));
    assert_eq!(agree::<sync_group::SyncGroupResponse, theirs::SyncGroupResponse>(), (0, 5));
    assert_eq!(agree::<heartbeat::HeartbeatRequest, theirs::HeartbeatRequest>(), (0, 4));
    assert_eq!(agree::<heartbeat::HeartbeatResponse, theirs::HeartbeatResponse>(), (0, 4));
    assert_eq!(agree::<leave_group::LeaveGroupRequest, theirs::LeaveGroupRequest>(), (0, 5));
    assert_eq!(agree::<leave_group::LeaveGroupResponse, theirs::LeaveGroupResponse>(), (0, 5));
    assert_eq!(agree::<offset_commit::OffsetCommitRequest, theirs::OffsetCommitRequest>(), (2, 9));
    assert_eq!(agree::<offset_commit::OffsetCommitResponse, theirs::OffsetCommitResponse>(), (2, 10));
    assert_eq!(agree::<offset_fetch::OffsetFetchRequest, theirs::OffsetFetchRequest>(), (1, 9));
    assert_eq!(agree::<offset_fetch::OffsetFetchResponse, theirs::OffsetFetchResponse>(), (1, 10));
    assert_eq!(agree::<describe_groups::DescribeGroupsRequest, theirs::DescribeGroupsRequest>(), (0, 6));
    assert_eq!(agree::<describe_groups::DescribeGroupsResponse, theirs::DescribeGroupsResponse>(), (0, 6));
    assert_eq!(agree::<list_groups::ListGroupsRequest, theirs::ListGroupsRequest>(), (0, 5));
    assert_eq!(agree::<list_groups::ListGroupsResponse, theirs::ListGroupsResponse>(), (0, 5));
    assert_eq!(agree::<delete_groups::DeleteGroupsRequest, theirs::DeleteGroupsRequest>(), (0, 2));
    assert_eq!(agree::<delete_groups::DeleteGroupsResponse, theirs::DeleteGroupsResponse>(), (0, 2));
    assert_eq!(agree::<offset_delete::OffsetDeleteRequest, theirs::OffsetDeleteRequest>(), (0, 0));
    assert_eq!(agree::<offset_delete::OffsetDeleteResponse, theirs::OffsetDeleteResponse>(), (0, 0));
    assert_eq!(agree::<delete_records::DeleteRecordsRequest, theirs::DeleteRecordsRequest>(), (0, 2));
    assert_eq!(agree::<delete_records::DeleteRecordsResponse, theirs::DeleteRecordsResponse>(), (0, 2));
    assert_eq!(agree::<alter_configs::AlterConfigsRequest, theirs::AlterConfigsRequest>(), (0, 2));
    assert_eq!(agree::<alter_configs::AlterConfigsResponse, theirs::AlterConfigsResponse>(), (0, 2));
    assert_eq!(
        agree::<
            alter_partition_reassignments::AlterPartitionReassignmentsRequest,
            theirs::AlterPartitionReassignmentsRequest,
        >(),
        (0, 1)
    );
    assert_eq!(
        agree::<
            alter_partition_reassignments::AlterPartitionReassignmentsResponse,
            theirs::AlterPartitionReassignmentsResponse,
        >(),
        (0, 1)
    );
    assert_eq!(agree::<describe_log_dirs::DescribeLogDirsRequest, theirs::DescribeLogDirsRequest>(), (1, 4));
    assert_eq!(
        agree::<describe_log_dirs::DescribeLogDirsResponse, theirs::DescribeLogDirsResponse>(),
        (1, 4)
    );
    assert_eq!(
        agree::<describe_producers::DescribeProducersRequest, theirs::DescribeProducersRequest>(),
        (0, 0)
    );
    assert_eq!(
        agree::<describe_producers::DescribeProducersResponse, theirs::DescribeProducersResponse>(),
        (0, 0)
    );
    assert_eq!(
        agree::<alter_replica_log_dirs::AlterReplicaLogDirsRequest, theirs::AlterReplicaLogDirsRequest>(),
        (1, 2)
    );
    assert_eq!(
        agree::<alter_replica_log_dirs::AlterReplicaLogDirsResponse, theirs::AlterReplicaLogDirsResponse>(),
        (1, 2)
    );
    assert_eq!(agree::<create_acls::CreateAclsRequest, theirs::CreateAclsRequest>(), (1, 3));
    assert_eq!(agree::<create_acls::CreateAclsResponse, theirs::CreateAclsResponse>(), (1, 3));
    assert_eq!(agree::<delete_acls::DeleteAclsRequest, theirs::DeleteAclsRequest>(), (1, 3));
    assert_eq!(agree::<delete_acls::DeleteAclsResponse, theirs::DeleteAclsResponse>(), (1, 3));
    assert_eq!(agree::<describe_acls::DescribeAclsRequest, theirs::DescribeAclsRequest>(), (1, 3));
    assert_eq!(agree::<describe_acls::DescribeAclsResponse, theirs::DescribeAclsResponse>(), (1, 3));
    assert_eq!(
        agree::<
            describe_user_scram_credentials::DescribeUserScramCredentialsRequest,
            theirs::DescribeUserScramCredentialsRequest,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<
            describe_user_scram_credentials::DescribeUserScramCredentialsResponse,
            theirs::DescribeUserScramCredentialsResponse,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<list_config_resources::ListConfigResourcesRequest, theirs::ListConfigResourcesRequest>(),
        (0, 1)
    );
    assert_eq!(
        agree::<list_config_resources::ListConfigResourcesResponse, theirs::ListConfigResourcesResponse>(),
        (0, 1)
    );
    assert_eq!(
        agree::<describe_client_quotas::DescribeClientQuotasRequest, theirs::DescribeClientQuotasRequest>(),
        (0, 1)
    );
    assert_eq!(
        agree::<describe_client_quotas::DescribeClientQuotasResponse, theirs::DescribeClientQuotasResponse>(),
        (0, 1)
    );
    assert_eq!(
        agree::<alter_client_quotas::AlterClientQuotasRequest, theirs::AlterClientQuotasRequest>(),
        (0, 1)
    );
    assert_eq!(
        agree::<alter_client_quotas::AlterClientQuotasResponse, theirs::AlterClientQuotasResponse>(),
        (0, 1)
    );
    assert_eq!(
        agree::<consumer_group_heartbeat::ConsumerGroupHeartbeatRequest, theirs::ConsumerGroupHeartbeatRequest>(
        ),
        (0, 1)
    );
    assert_eq!(
        agree::<
            consumer_group_heartbeat::ConsumerGroupHeartbeatResponse,
            theirs::ConsumerGroupHeartbeatResponse,
        >(),
        (0, 1)
    );
    assert_eq!(
        agree::<consumer_group_describe::ConsumerGroupDescribeRequest, theirs::ConsumerGroupDescribeRequest>(
        ),
        (0, 1)
    );
    assert_eq!(
        agree::<consumer_group_describe::ConsumerGroupDescribeResponse, theirs::ConsumerGroupDescribeResponse>(
        ),
        (0, 1)
    );
    assert_eq!(
        agree::<add_partitions_to_txn::AddPartitionsToTxnRequest, theirs::AddPartitionsToTxnRequest>(),
        (0, 5)
    );
    assert_eq!(
        agree::<add_partitions_to_txn::AddPartitionsToTxnResponse, theirs::AddPartitionsToTxnResponse>(),
        (0, 5)
    );
    assert_eq!(agree::<add_offsets_to_txn::AddOffsetsToTxnRequest, theirs::AddOffsetsToTxnRequest>(), (0, 4));
    assert_eq!(
        agree::<add_offsets_to_txn::AddOffsetsToTxnResponse, theirs::AddOffsetsToTxnResponse>(),
        (0, 4)
    );
    assert_eq!(agree::<end_txn::EndTxnRequest, theirs::EndTxnRequest>(), (0, 5));
    assert_eq!(agree::<end_txn::EndTxnResponse, theirs::EndTxnResponse>(), (0, 5));
    assert_eq!(agree::<write_txn_markers::WriteTxnMarkersRequest, theirs::WriteTxnMarkersRequest>(), (1, 1));
    assert_eq!(
        agree::<write_txn_markers::WriteTxnMarkersResponse, theirs::WriteTxnMarkersResponse>(),
        (1, 1)
    );
    assert_eq!(agree::<txn_offset_commit::TxnOffsetCommitRequest, theirs::TxnOffsetCommitRequest>(), (0, 5));
    assert_eq!(
        agree::<txn_offset_commit::TxnOffsetCommitResponse, theirs::TxnOffsetCommitResponse>(),
        (0, 5)
    );
    assert_eq!(
        agree::<describe_transactions::DescribeTransactionsRequest, theirs::DescribeTransactionsRequest>(),
        (0, 0)
    );
    assert_eq!(
        agree::<describe_transactions::DescribeTransactionsResponse, theirs::DescribeTransactionsResponse>(),
        (0, 0)
    );
    assert_eq!(
        agree::<list_transactions::ListTransactionsRequest, theirs::ListTransactionsRequest>(),
        (0, 2)
    );
    assert_eq!(
        agree::<list_transactions::ListTransactionsResponse, theirs::ListTransactionsResponse>(),
        (0, 2)
    );
    assert_eq!(agree::<update_features::UpdateFeaturesRequest, theirs::UpdateFeaturesRequest>(), (0, 2));
    assert_eq!(agree::<update_features::UpdateFeaturesResponse, theirs::UpdateFeaturesResponse>(), (0, 2));
    assert_eq!(agree::<produce::ProduceRequest, theirs::ProduceRequest>(), (3, 13));
    assert_eq!(agree::<produce::ProduceResponse, theirs::ProduceResponse>(), (3, 13));
}

#[test]
fn control_records_are_the_same_bytes() {
    use records::control as ours;
    // Their decoder uses the message's `version` field to decode nested structs, so it must equal the message
    // version.
    let same_version = |bytes: &mut [u8], version: i16| bytes[..2].copy_from_slice(&version.to_be_bytes());
    assert_eq!(agree_on::<ours::LeaderChangeMessage, theirs::LeaderChangeMessage>(same_version), (0, 1));
    assert_eq!(agree_on::<ours::VotersRecord, theirs::VotersRecord>(same_version), (0, 0));
    assert_eq!(agree::<ours::SnapshotHeaderRecord, theirs::SnapshotHeaderRecord>(), (0, 0));
    assert_eq!(agree::<ours::SnapshotFooterRecord, theirs::SnapshotFooterRecord>(), (0, 0));
    assert_eq!(agree::<ours::KRaftVersionRecord, theirs::KRaftVersionRecord>(), (0, 0));
    assert_eq!(agree::<ours::EndTxnMarker, theirs::EndTxnMarker>(), (0, 0));
}

#[test]
fn header_versions_are_the_same() {
    for request in tidemark_wire_tests::subject::requests() {
        assert_eq!(request.key.flexible(), Some(request.schema.flexible), "{:?}", request.key);
        let Ok(key) = theirs::ApiKey::try_from(request.key as i16) else {
            let name = request.schema.name;
            assert!(
                name.starts_with("Streams") || name == "UnregisterControllerRequest",
                "the library lacks {name}"
            );
            continue;
        };
        for version in request.schema.versions.min..=request.schema.versions.max {
            let ours = (
                request_header_version(request.key as i16, version),
                response_header_version(request.key, version),
            );
            let theirs = (key.request_header_version(version), key.response_header_version(version));
            assert_eq!(ours, theirs, "{:?} {version}", request.key);
        }
    }
}

#[test]
fn request_header_is_the_same_bytes() {
    for version in [7, 12] {
        for client_id in [None, Some(""), Some("a client")] {
            let frame =
                Frame::request(77, client_id, version, &metadata::MetadataRequest::default()).unwrap();
            let frame = Bytes::from(frame.concat());
            let mut header = theirs::RequestHeader::default();
            header.request_api_key = ApiKey::Metadata as i16;
            header.request_api_version = version;
            header.correlation_id = 77;
            header.client_id =
                client_id.map(|id| kafka_protocol::protocol::StrBytes::from_string(id.to_owned()));
            let mut theirs = BytesMut::new();
            header.encode(&mut theirs, request_header_version(ApiKey::Metadata as i16, version)).unwrap();
            assert_eq!(frame[4..4 + theirs.len()], theirs[..]);

            let (ours, body) = RequestHeader::decode(frame.slice(4..)).unwrap();
            assert_eq!((ours.api_version, ours.client_id.as_deref()), (version, client_id));
            let request = metadata::MetadataRequest::decode_body(body, version).unwrap();
            assert_eq!(request, metadata::MetadataRequest::default());
        }
    }
}

#[test]
fn authentication_messages_agree() {
    assert_eq!(agree::<sasl_handshake::SaslHandshakeRequest, theirs::SaslHandshakeRequest>(), (0, 1));
    assert_eq!(agree::<sasl_handshake::SaslHandshakeResponse, theirs::SaslHandshakeResponse>(), (0, 1));
    assert_eq!(
        agree::<sasl_authenticate::SaslAuthenticateRequest, theirs::SaslAuthenticateRequest>(),
        (0, 2)
    );
    assert_eq!(
        agree::<sasl_authenticate::SaslAuthenticateResponse, theirs::SaslAuthenticateResponse>(),
        (0, 2)
    );
    assert_eq!(
        agree::<
            alter_user_scram_credentials::AlterUserScramCredentialsRequest,
            theirs::AlterUserScramCredentialsRequest,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<
            alter_user_scram_credentials::AlterUserScramCredentialsResponse,
            theirs::AlterUserScramCredentialsResponse,
        >(),
        (0, 0)
    );
    assert_eq!(
        agree::<create_delegation_token::CreateDelegationTokenRequest, theirs::CreateDelegationTokenRequest>(
        ),
        (1, 3)
    );
    assert_eq!(
        agree::<create_delegation_token::CreateDelegationTokenResponse, theirs::CreateDelegationTokenResponse>(
        ),
        (1, 3)
    );
    assert_eq!(
        agree::<renew_delegation_token::RenewDelegationTokenRequest, theirs::RenewDelegationTokenRequest>(),
        (1, 2)
    );
    assert_eq!(
        agree::<renew_delegation_token::RenewDelegationTokenResponse, theirs::RenewDelegationTokenResponse>(),
        (1, 2)
    );
    assert_eq!(
        agree::<expire_delegation_token::ExpireDelegationTokenRequest, theirs::ExpireDelegationTokenRequest>(
        ),
        (1, 2)
    );
    assert_eq!(
        agree::<expire_delegation_token::ExpireDelegationTokenResponse, theirs::ExpireDelegationTokenResponse>(
        ),
        (1, 2)
    );
    assert_eq!(
        agree::<
            describe_delegation_token::DescribeDelegationTokenRequest,
            theirs::DescribeDelegationTokenRequest,
        >(),
        (1, 3)
    );
    assert_eq!(
        agree::<
            describe_delegation_token::DescribeDelegationTokenResponse,
            theirs::DescribeDelegationTokenResponse,
        >(),
        (1, 3)
    );
}
