//! Calls every advertised API as a client without rights. A new API fails this test until it has a case.

use super::fixture::{CONTROLLER, FOLLOWER, Fixture, LEADER, Listener, errors, run};
use super::requests::{self, Names};
use crate::admin_requests::set_configs;
use ::client::{Connection, single};
use bytes::Bytes;
use model::Instant;
use protocol::messages::*;
use protocol::{ApiKey, ErrorCode, Frame, Request};
use std::fmt::Debug;
use std::pin::Pin;

const TOPIC: ErrorCode = ErrorCode::TopicAuthorizationFailed;
const GROUP: ErrorCode = ErrorCode::GroupAuthorizationFailed;
const CLUSTER: ErrorCode = ErrorCode::ClusterAuthorizationFailed;
const TRANSACTION: ErrorCode = ErrorCode::TransactionalIdAuthorizationFailed;
const NO_TOKENS: ErrorCode = ErrorCode::DelegationTokenRequestNotAllowed;
/// The request succeeds, with whatever the client may see.
const FILTERED: ErrorCode = ErrorCode::None;

type Call = Box<dyn FnOnce(Connection, i16, Instant) -> Pin<Box<dyn Future<Output = String>>>>;

/// A request, and the only error that its response must have.
struct Case {
    expected: ErrorCode,
    request: String,
    call: Call,
}

fn case<Q: Request<Response: Debug> + Debug + 'static>(expected: ErrorCode, request: Q) -> Case {
    let shown = format!("{request:?}");
    let call: Call = Box::new(move |mut connection, version, deadline| {
        Box::pin(async move {
            let response = connection.call(version, &request, deadline).await;
            // A request without a response counts as NETWORK_EXCEPTION, which no case expects.
            response.map_or_else(|error| format!("error_code: 13, {error:?}"), |it| format!("{it:?}"))
        })
    });
    Case { expected, request: shown, call }
}

#[test]
fn client_without_rights_changes_nothing_and_learns_no_name_from_any_api() {
    run(1, |fixture| async move {
        let (before, mut failures) = (fixture.state().await, Vec::new());
        let (of_brokers, of_controllers) = (protocol::supported(), protocol::supported_by_controllers());
        for (listener, apis) in [(LEADER, of_brokers), (FOLLOWER, of_brokers), (CONTROLLER, of_controllers)] {
            for api in apis {
                for version in [api.served_min, api.max] {
                    check(&fixture, listener, api.key, version, &mut failures).await;
                }
            }
        }
        fixture.seconds(5).await;
        assert_eq!(fixture.state().await, before, "{}", failures.join("\n"));
        assert!(failures.is_empty(), "{}", failures.join("\n"));
    });
}

/// Sends the API's cases with names that exist and with names that do not.
async fn check(fixture: &Fixture, listener: Listener, key: ApiKey, version: i16, failures: &mut Vec<String>) {
    let existing = &fixture.existing;
    let absent = Names {
        topic: "absent-topic",
        group: "absent-group",
        transactional_id: "absent-transaction",
        ..existing.clone()
    };
    let mut responses = Vec::new();
    for names in [existing, &absent] {
        for Case { expected, request, call } in cases(key, version, listener == CONTROLLER, names) {
            let response = call(fixture.user.connect(listener).await, version, fixture.user.soon()).await;
            let context = format!("{key:?} v{version} on {listener:?}: {request} gets {response}");
            let expected = Vec::from_iter(Some(expected).filter(|code| *code != FILTERED));
            if errors(&response) != expected {
                failures.push(format!("expected {expected:?}, but {context}"));
            }
            let topic_id = format!("{:?}", existing.topic_id);
            let internal = ["__consumer_offsets", "__transaction_state"];
            for name in
                [existing.topic, existing.group, existing.transactional_id, &topic_id].iter().chain(&internal)
            {
                if response.contains(name) && !request.contains(name) {
                    failures.push(format!("{name} leaks from {context}"));
                }
            }
            responses.push(response.replace("absent-", "secret-"));
        }
    }
    let (for_existing, for_absent) = responses.split_at(responses.len() / 2);
    if for_existing != for_absent {
        failures.push(format!("{key:?} v{version} on {listener:?} reveals what exists: {responses:?}"));
    }
}

fn cases(key: ApiKey, version: i16, on_controller: bool, names: &Names) -> Vec<Case> {
    let cases = partition_cases(key, version, on_controller, names)
        .or_else(|| coordinator_cases(key, version, names))
        .or_else(|| share_case(key, names).map(|case| vec![case]))
        .or_else(|| admin_cases(key, version, on_controller, names))
        .or_else(|| {
            security_case(key, on_controller).or_else(|| node_case(key, names)).map(|case| vec![case])
        });
    cases.unwrap_or_else(|| panic!("{key:?} is advertised, but has no case for a client without rights"))
}

fn partition_cases(key: ApiKey, version: i16, on_controller: bool, names: &Names) -> Option<Vec<Case>> {
    let topic = names.topic.to_owned();
    Some(match key {
        ApiKey::Produce => vec![case(TOPIC, names.produce(false)), case(TRANSACTION, names.produce(true))],
        ApiKey::Fetch if on_controller => vec![case(CLUSTER, names.fetch(version, 2, 0))],
        ApiKey::Fetch => [-1, 2].map(|replica| case(TOPIC, names.fetch(version, replica, 0))).into(),
        ApiKey::ListOffsets => [-2, -1, 2].map(|replica| case(TOPIC, names.list_offsets(replica, -1))).into(),
        ApiKey::OffsetForLeaderEpoch => {
            use offset_for_leader_epoch::*;
            let topics = vec![OffsetForLeaderTopic { topic, partitions: vec![Default::default()] }];
            let request = |replica_id| OffsetForLeaderEpochRequest { replica_id, topics: topics.clone() };
            [-2, -1, 2].map(|replica| case(TOPIC, request(replica))).into()
        }
        ApiKey::DeleteRecords => {
            use delete_records::*;
            let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: -1 }];
            let topics = vec![DeleteRecordsTopic { name: topic, partitions }];
            vec![case(TOPIC, DeleteRecordsRequest { topics, timeout_ms: 1000 })]
        }
        ApiKey::DescribeProducers => {
            let topics = vec![describe_producers::TopicRequest { name: topic, partition_indexes: vec![0] }];
            vec![case(TOPIC, describe_producers::DescribeProducersRequest { topics })]
        }
        ApiKey::WriteTxnMarkers => {
            use write_txn_markers::*;
            let marker = new!(WritableTxnMarker {
                producer_id: names.producer.0,
                producer_epoch: names.producer.1,
                topics: vec![WritableTxnMarkerTopic { name: topic, partition_indexes: vec![0] }],
            });
            vec![case(CLUSTER, WriteTxnMarkersRequest { markers: vec![marker] })]
        }
        _ => return None,
    })
}

fn coordinator_cases(key: ApiKey, version: i16, names: &Names) -> Option<Vec<Case>> {
    let one = match key {
        ApiKey::FindCoordinator => {
            let key_types = [(0, GROUP, 0), (1, TRANSACTION, 1), (2, CLUSTER, 6)]
                .into_iter()
                .filter(|it| version >= it.2);
            return Some(
                key_types.map(|(it, code, _)| case(code, names.find_coordinator(version, it))).collect(),
            );
        }
        ApiKey::InitProducerId => {
            let [idempotent, transactional] = [false, true].map(|it| names.init_producer_id(it));
            return Some(vec![case(CLUSTER, idempotent), case(TRANSACTION, transactional)]);
        }
        ApiKey::JoinGroup => case(GROUP, names.join_group()),
        ApiKey::SyncGroup => case(GROUP, names.sync_group()),
        ApiKey::Heartbeat => {
            let member_id = names.member.clone();
            case(GROUP, new!(heartbeat::HeartbeatRequest { group_id: names.group.into(), member_id }))
        }
        ApiKey::LeaveGroup => case(GROUP, names.leave_group(version)),
        ApiKey::OffsetCommit => case(GROUP, names.offset_commit()),
        ApiKey::OffsetFetch => case(GROUP, names.offset_fetch(version, version > 1)),
        ApiKey::OffsetDelete => case(GROUP, names.offset_delete()),
        ApiKey::DescribeGroups => case(GROUP, names.describe_groups()),
        ApiKey::ConsumerGroupHeartbeat => case(
            GROUP,
            new!(consumer_group_heartbeat::ConsumerGroupHeartbeatRequest {
                group_id: names.group.into(),
                member_id: names.member.clone(),
                member_epoch: 1
            }),
        ),
        ApiKey::StreamsGroupHeartbeat => case(
            GROUP,
            new!(streams_group_heartbeat::StreamsGroupHeartbeatRequest {
                group_id: names.group.into(),
                member_id: names.member.clone(),
                member_epoch: 1
            }),
        ),
        ApiKey::StreamsGroupTopologyDescriptionUpdate => case(
            GROUP,
            new!(streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest {
                group_id: names.group.into()
            }),
        ),
        ApiKey::StreamsGroupDescribe => case(
            GROUP,
            new!(streams_group_describe::StreamsGroupDescribeRequest { group_ids: vec![names.group.into()] }),
        ),
        ApiKey::ConsumerGroupDescribe => case(
            GROUP,
            new!(consumer_group_describe::ConsumerGroupDescribeRequest {
                group_ids: vec![names.group.into()]
            }),
        ),
        ApiKey::ListGroups => case(FILTERED, list_groups::ListGroupsRequest::default()),
        ApiKey::DeleteGroups => {
            case(GROUP, delete_groups::DeleteGroupsRequest { groups_names: vec![names.group.into()] })
        }
        ApiKey::TxnOffsetCommit => case(TRANSACTION, names.txn_offset_commit()),
        ApiKey::AddPartitionsToTxn => {
            case(if version < 4 { TRANSACTION } else { CLUSTER }, names.add_partitions(version))
        }
        ApiKey::AddOffsetsToTxn => case(TRANSACTION, names.add_offsets()),
        ApiKey::EndTxn => {
            let (transactional_id, (producer_id, producer_epoch)) =
                (names.transactional_id.into(), names.producer);
            case(
                TRANSACTION,
                end_txn::EndTxnRequest { transactional_id, producer_id, producer_epoch, committed: true },
            )
        }
        ApiKey::DescribeTransactions => case(TRANSACTION, names.describe_transactions()),
        ApiKey::ListTransactions => case(FILTERED, list_transactions::ListTransactionsRequest::default()),
        _ => return None,
    };
    Some(vec![one])
}

fn share_case(key: ApiKey, names: &Names) -> Option<Case> {
    /// A request to the share coordinator for one partition.
    macro_rules! state {
        ($api:ident::$request:ident, $topic:ident) => {{
            let topic = $api::$topic { topic_id: names.topic_id, partitions: vec![Default::default()] };
            case(CLUSTER, $api::$request { group_id: names.group.into(), topics: vec![topic] })
        }};
    }
    Some(match key {
        ApiKey::ShareGroupHeartbeat => case(GROUP, names.share_heartbeat()),
        ApiKey::ShareGroupDescribe => case(GROUP, names.share_describe()),
        ApiKey::ShareFetch => case(GROUP, names.share_fetch()),
        ApiKey::ShareAcknowledge => case(GROUP, names.share_acknowledge()),
        ApiKey::DescribeShareGroupOffsets => case(GROUP, names.describe_share_offsets()),
        ApiKey::AlterShareGroupOffsets => case(GROUP, names.alter_share_offsets()),
        ApiKey::DeleteShareGroupOffsets => case(GROUP, names.delete_share_offsets()),
        ApiKey::InitializeShareGroupState => {
            state!(initialize_share_group_state::InitializeShareGroupStateRequest, InitializeStateData)
        }
        ApiKey::ReadShareGroupState => {
            state!(read_share_group_state::ReadShareGroupStateRequest, ReadStateData)
        }
        ApiKey::WriteShareGroupState => {
            state!(write_share_group_state::WriteShareGroupStateRequest, WriteStateData)
        }
        ApiKey::DeleteShareGroupState => {
            state!(delete_share_group_state::DeleteShareGroupStateRequest, DeleteStateData)
        }
        ApiKey::ReadShareGroupStateSummary => {
            state!(read_share_group_state_summary::ReadShareGroupStateSummaryRequest, ReadStateSummaryData)
        }
        _ => return None,
    })
}

fn admin_cases(key: ApiKey, version: i16, on_controller: bool, names: &Names) -> Option<Vec<Case>> {
    let topic = names.topic.to_owned();
    let configs = [
        (TOPIC, (2, names.topic), "retention.ms", "1"),
        (GROUP, (32, names.group), "consumer.session.timeout.ms", "50000"),
        (CLUSTER, (4, ""), "log.retention.ms", "1"),
        (CLUSTER, (8, "1"), "root", "FATAL"),
        (CLUSTER, (16, "subscription"), "interval.ms", "1000"),
    ];
    Some(match key {
        ApiKey::ApiVersions => vec![case(
            FILTERED,
            new!(api_versions::ApiVersionsRequest {
                client_software_name: "a".into(),
                client_software_version: "1".into()
            }),
        )],
        ApiKey::GetTelemetrySubscriptions => {
            let client_instance_id = model::Uuid::from_random_bits(7, 7);
            vec![case(
                FILTERED,
                get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest { client_instance_id },
            )]
        }
        ApiKey::PushTelemetry => {
            vec![case(ErrorCode::InvalidRequest, push_telemetry::PushTelemetryRequest::default())]
        }
        ApiKey::Metadata => {
            let all =
                metadata::MetadataRequest { allow_auto_topic_creation: true, ..single::all_topics(version) };
            let mut cases = vec![case(TOPIC, names.metadata()), case(FILTERED, all)];
            let by_id = vec![metadata::MetadataRequestTopic { topic_id: names.topic_id, name: None }];
            cases.extend(
                (version >= 12).then(|| case(TOPIC, new!(metadata::MetadataRequest { topics: Some(by_id) }))),
            );
            cases
        }
        ApiKey::DescribeTopicPartitions => {
            use describe_topic_partitions::*;
            let named = new!(DescribeTopicPartitionsRequest { topics: vec![TopicRequest { name: topic }] });
            // A full page has a cursor, which names the next topic.
            let all = new!(DescribeTopicPartitionsRequest { response_partition_limit: 1 });
            vec![case(TOPIC, named), case(FILTERED, all)]
        }
        ApiKey::DescribeCluster => {
            vec![case(
                if on_controller { CLUSTER } else { FILTERED },
                describe_cluster::DescribeClusterRequest::default(),
            )]
        }
        ApiKey::DescribeConfigs => configs.map(|it| case(it.0, requests::describe_configs(it.1))).into(),
        ApiKey::AlterConfigs => {
            configs.map(|it| case(it.0, requests::replace_configs(it.1, it.2, it.3))).into()
        }
        ApiKey::IncrementalAlterConfigs => {
            configs.map(|it| case(it.0, set_configs(it.1, &[(it.2, it.3)]))).into()
        }
        ApiKey::CreateTopics => vec![case(TOPIC, single::create_topic(&topic, 1, &[], 10_000))],
        ApiKey::DeleteTopics => {
            [false, true].map(|by_id| case(TOPIC, names.delete_topic(version, by_id))).into()
        }
        ApiKey::CreatePartitions => {
            let topics =
                vec![create_partitions::CreatePartitionsTopic { name: topic, count: 2, assignments: None }];
            vec![case(TOPIC, new!(create_partitions::CreatePartitionsRequest { topics }))]
        }
        _ => vec![cluster_case(key, version, topic)?],
    })
}

/// The admin APIs that need an operation on the cluster.
fn cluster_case(key: ApiKey, version: i16, topic: String) -> Option<Case> {
    Some(match key {
        ApiKey::ListConfigResources => {
            case(CLUSTER, list_config_resources::ListConfigResourcesRequest::default())
        }
        ApiKey::DescribeClientQuotas => {
            case(CLUSTER, describe_client_quotas::DescribeClientQuotasRequest::default())
        }
        // Before version 3 the response has no top-level error code, and is empty.
        ApiKey::DescribeLogDirs => case(
            if version < 3 { FILTERED } else { CLUSTER },
            describe_log_dirs::DescribeLogDirsRequest { topics: None },
        ),
        ApiKey::DescribeQuorum => case(CLUSTER, requests::describe_quorum()),
        ApiKey::AddRaftVoter => case(CLUSTER, add_raft_voter::AddRaftVoterRequest::default()),
        ApiKey::RemoveRaftVoter => case(CLUSTER, remove_raft_voter::RemoveRaftVoterRequest::default()),
        ApiKey::UpdateRaftVoter => case(CLUSTER, update_raft_voter::UpdateRaftVoterRequest::default()),
        ApiKey::UnregisterBroker => {
            case(CLUSTER, unregister_broker::UnregisterBrokerRequest { broker_id: 2 })
        }
        ApiKey::UnregisterController => {
            case(CLUSTER, unregister_controller::UnregisterControllerRequest { controller_id: 2 })
        }
        ApiKey::ListPartitionReassignments => case(
            CLUSTER,
            new!(list_partition_reassignments::ListPartitionReassignmentsRequest { topics: None }),
        ),
        ApiKey::AlterPartitionReassignments => {
            use alter_partition_reassignments::*;
            let partitions = vec![ReassignablePartition { partition_index: 0, replicas: Some(vec![2]) }];
            let topics = vec![ReassignableTopic { name: topic, partitions }];
            case(CLUSTER, new!(AlterPartitionReassignmentsRequest { topics }))
        }
        ApiKey::AlterReplicaLogDirs => {
            use alter_replica_log_dirs::*;
            let topics = vec![AlterReplicaLogDirTopic { name: topic, partitions: vec![0] }];
            case(
                CLUSTER,
                AlterReplicaLogDirsRequest { dirs: vec![AlterReplicaLogDir { path: "/".into(), topics }] },
            )
        }
        ApiKey::AlterClientQuotas => {
            use alter_client_quotas::*;
            let entity = vec![EntityData { entity_type: "user".into(), entity_name: None }];
            let ops = vec![OpData { key: "producer_byte_rate".into(), value: 1.0, remove: false }];
            case(
                CLUSTER,
                new!(AlterClientQuotasRequest { entries: vec![RequestedEntryData { entity, ops }] }),
            )
        }
        ApiKey::ElectLeaders => {
            let topics = vec![elect_leaders::TopicPartitions { topic, partitions: vec![0] }];
            case(CLUSTER, new!(elect_leaders::ElectLeadersRequest { topic_partitions: Some(topics) }))
        }
        ApiKey::UpdateFeatures => {
            let update = new!(update_features::FeatureUpdateKey {
                feature: "transaction.version".into(),
                max_version_level: 2
            });
            case(CLUSTER, new!(update_features::UpdateFeaturesRequest { feature_updates: vec![update] }))
        }
        _ => return None,
    })
}

fn security_case(key: ApiKey, on_controller: bool) -> Option<Case> {
    let only_on_brokers = |code| if on_controller { ErrorCode::UnknownServerError } else { code };
    Some(match key {
        ApiKey::DescribeAcls => case(
            CLUSTER,
            new!(describe_acls::DescribeAclsRequest {
                resource_type_filter: 1,
                pattern_type_filter: 1,
                operation: 1,
                permission_type: 1,
            }),
        ),
        ApiKey::CreateAcls => {
            let everything = new!(create_acls::AclCreation {
                resource_type: 2,
                resource_name: "*".into(),
                principal: "User:*".into(),
                host: "*".into(),
                operation: 2,
                permission_type: 3,
            });
            case(CLUSTER, create_acls::CreateAclsRequest { creations: vec![everything] })
        }
        ApiKey::DeleteAcls => case(CLUSTER, requests::delete_all_acls()),
        ApiKey::DescribeUserScramCredentials => case(
            only_on_brokers(CLUSTER),
            describe_user_scram_credentials::DescribeUserScramCredentialsRequest { users: None },
        ),
        ApiKey::AlterUserScramCredentials => {
            use alter_user_scram_credentials::*;
            let (salt, salted_password) = (Bytes::from_static(b"salt"), Bytes::from_static(&[7; 32]));
            let user = ScramCredentialUpsertion {
                name: "mallory".into(),
                mechanism: 1,
                iterations: 4096,
                salt,
                salted_password,
            };
            case(CLUSTER, new!(AlterUserScramCredentialsRequest { upsertions: vec![user] }))
        }
        ApiKey::CreateDelegationToken => {
            case(NO_TOKENS, create_delegation_token::CreateDelegationTokenRequest::default())
        }
        ApiKey::RenewDelegationToken => {
            case(NO_TOKENS, renew_delegation_token::RenewDelegationTokenRequest::default())
        }
        ApiKey::ExpireDelegationToken => {
            case(NO_TOKENS, expire_delegation_token::ExpireDelegationTokenRequest::default())
        }
        ApiKey::DescribeDelegationToken => case(
            only_on_brokers(NO_TOKENS),
            describe_delegation_token::DescribeDelegationTokenRequest::default(),
        ),
        ApiKey::SaslHandshake => {
            case(ErrorCode::IllegalSaslState, sasl_handshake::SaslHandshakeRequest::default())
        }
        ApiKey::SaslAuthenticate => {
            case(ErrorCode::IllegalSaslState, sasl_authenticate::SaslAuthenticateRequest::default())
        }
        _ => return None,
    })
}

/// The APIs between nodes. The dispatcher denies them before a handler looks at their fields.
fn node_case(key: ApiKey, names: &Names) -> Option<Case> {
    Some(match key {
        ApiKey::Vote => case(CLUSTER, vote::VoteRequest::default()),
        ApiKey::BeginQuorumEpoch => case(CLUSTER, begin_quorum_epoch::BeginQuorumEpochRequest::default()),
        ApiKey::EndQuorumEpoch => case(CLUSTER, end_quorum_epoch::EndQuorumEpochRequest::default()),
        ApiKey::FetchSnapshot => case(CLUSTER, fetch_snapshot::FetchSnapshotRequest::default()),
        ApiKey::BrokerRegistration => {
            case(CLUSTER, new!(broker_registration::BrokerRegistrationRequest { broker_id: 3 }))
        }
        ApiKey::BrokerHeartbeat => {
            case(CLUSTER, new!(broker_heartbeat::BrokerHeartbeatRequest { broker_id: 2, want_fence: true }))
        }
        ApiKey::ControllerRegistration => {
            case(CLUSTER, new!(controller_registration::ControllerRegistrationRequest { controller_id: 1 }))
        }
        ApiKey::AlterPartition => {
            case(CLUSTER, new!(alter_partition::AlterPartitionRequest { broker_id: 1 }))
        }
        ApiKey::AllocateProducerIds => {
            case(CLUSTER, new!(allocate_producer_ids::AllocateProducerIdsRequest { broker_id: 1 }))
        }
        ApiKey::AssignReplicasToDirs => {
            case(CLUSTER, new!(assign_replicas_to_dirs::AssignReplicasToDirsRequest { broker_id: 1 }))
        }
        ApiKey::Envelope => {
            let frame = Frame::request(0, None, 5, &names.delete_topic(5, false)).unwrap().concat();
            let envelope = envelope::EnvelopeRequest {
                request_data: Bytes::from(frame).slice(4..),
                request_principal: Some(Bytes::from_static(b"\x00\x00\x05User\x0aANONYMOUS\x00\x00")),
                client_host_address: Bytes::from_static(&[10, 0, 0, 3]),
            };
            case(CLUSTER, envelope)
        }
        _ => return None,
    })
}
