//! One row per API: its ACL, its handler on each type of listener, and the memory that it holds.
//!
//! `docs/reference/apis.md` is generated from this table.

use super::api_spec::Acl::{self, Resources};
use super::api_spec::BrokerRoute::{self, Local, Stateful};
use super::api_spec::ControllerRoute::{self, Quorum};
use super::api_spec::PendingMemory::{self, RequestAndResponse};
use super::api_spec::{ApiSpec, api, cluster, cluster_either};
use super::common::decode;
use super::{
    admin, bind_session, controller, data, envelope, group, handover, inspect, security, share, streams,
    transaction,
};
use model::security::AclOperation::*;
use protocol::ApiKey;
use protocol::messages::*;

/// Wraps a function that takes a decoded message. `sync` marks a function that is not `async`.
macro_rules! handler {
    (sync $function:path) => {
        |shared, request, body| {
            Box::pin(async move {
                let message = decode(body, request.version)?;
                $function(shared, request, message)
            })
        }
    };
    ($function:path) => {
        |shared, request, body| {
            Box::pin(async move {
                let message = decode(body, request.version)?;
                $function(shared, request, message).await
            })
        }
    };
}

/// Wraps a function that also takes the state of the connection. It decodes the body itself, after any wait.
macro_rules! stateful {
    ($function:path) => {
        |shared, connection, request, body| Box::pin($function(shared, connection, request, body))
    };
}

const APIS: &[ApiSpec] = &[
    // Partitions.
    api(ApiKey::Produce, Resources("Write on each topic, and on the transactional id"))
        .on_broker(Stateful(stateful!(data::produce::handle)))
        .holding(PendingMemory::None),
    api(ApiKey::Fetch, Resources("Read on each topic; ClusterAction on the cluster for a follower"))
        .on_broker(Stateful(stateful!(data::fetch::handle)))
        .on_controller(Quorum(handler!(controller::quorum::fetch)))
        .controller_acl(cluster::<fetch::FetchRequest>(ClusterAction)),
    api(ApiKey::ListOffsets, Resources("Describe on each topic")).on_broker(Stateful(stateful!(data::list_offsets::handle))),
    api(ApiKey::DeleteRecords, Resources("Delete on each topic")).on_broker(Stateful(stateful!(data::delete_records::handle))),
    api(ApiKey::InitProducerId, Resources("Write on the transactional id; without one, IdempotentWrite on the cluster or Write on any topic"))
        .on_broker(Local(handler!(data::init_producer_id::apply))),
    api(ApiKey::OffsetForLeaderEpoch, Resources("Describe on each topic, or ClusterAction on the cluster"))
        .on_broker(Local(handler!(data::offset_for_leader_epoch::apply))),
    api(ApiKey::DescribeProducers, Resources("Read on each topic"))
        .on_broker(Local(handler!(sync data::describe_producers::apply))),
    api(ApiKey::WriteTxnMarkers, cluster_either::<write_txn_markers::WriteTxnMarkersRequest>(ClusterAction, Alter))
        .on_broker(Stateful(stateful!(data::write_txn_markers::handle))),
    // Groups.
    api(ApiKey::FindCoordinator, Resources("Describe on each group or transactional id")).on_broker(Local(handler!(group::find_coordinator::apply))),
    api(ApiKey::JoinGroup, Resources("Read on the group")).on_broker(Local(handler!(group::join_group::apply))),
    api(ApiKey::SyncGroup, Resources("Read on the group")).on_broker(Local(handler!(group::sync_group::apply))),
    api(ApiKey::Heartbeat, Resources("Read on the group")).on_broker(Local(handler!(group::heartbeat::apply))),
    api(ApiKey::LeaveGroup, Resources("Read on the group")).on_broker(Local(handler!(group::leave_group::apply))),
    api(ApiKey::OffsetCommit, Resources("Read on the group and on each topic")).on_broker(Local(handler!(group::offset_commit::apply))),
    api(ApiKey::TxnOffsetCommit, Resources("Write on the transactional id, and Read on the group and on each topic")).on_broker(Local(handler!(group::txn_offset_commit::apply))),
    api(ApiKey::OffsetFetch, Resources("Describe on each group and topic"))
        .on_broker(Local(handler!(group::offset_fetch::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::OffsetDelete, Resources("Delete on the group, and Read on each topic")).on_broker(Local(handler!(group::offset_delete::apply))),
    api(ApiKey::DescribeGroups, Resources("Describe on each group"))
        .on_broker(Local(handler!(group::describe_groups::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::ConsumerGroupHeartbeat, Resources("Read on the group, and Describe on each subscribed topic"))
        .on_broker(Local(handler!(group::consumer_group_heartbeat::apply))),
    api(ApiKey::ConsumerGroupDescribe, Resources("Describe on each group and on its assigned topics"))
        .on_broker(Local(handler!(group::consumer_group_describe::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::ListGroups, Resources("Describe on each listed group, or on the cluster"))
        .on_broker(Local(handler!(group::list_groups::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::DeleteGroups, Resources("Delete on each group")).on_broker(Local(handler!(group::delete_groups::apply))),
    // Share groups.
    api(ApiKey::ShareGroupHeartbeat, Resources("Read on the group, and Describe on each topic")).on_broker(Local(handler!(share::heartbeat::apply))),
    api(ApiKey::ShareGroupDescribe, Resources("Describe on each group, and on its assigned topics")).on_broker(Local(handler!(share::describe::apply))),
    api(ApiKey::ShareFetch, Resources("Read on the group and on each topic")).on_broker(Stateful(stateful!(share::fetch::handle))),
    api(ApiKey::ShareAcknowledge, Resources("Read on the group and on each topic")).on_broker(Stateful(stateful!(share::acknowledge::handle))),
    api(ApiKey::DescribeShareGroupOffsets, Resources("Describe on each group and topic")).on_broker(Local(handler!(share::describe_offsets::apply))),
    api(ApiKey::AlterShareGroupOffsets, Resources("Read on the group and on each topic")).on_broker(Local(handler!(sync share::change_offsets::alter))),
    api(ApiKey::DeleteShareGroupOffsets, Resources("Delete on the group, and Read on each topic")).on_broker(Local(handler!(sync share::change_offsets::delete))),
    api(ApiKey::InitializeShareGroupState, cluster::<initialize_share_group_state::InitializeShareGroupStateRequest>(ClusterAction))
        .on_broker(Local(handler!(share::state::apply::<initialize_share_group_state::InitializeShareGroupStateRequest>))),
    api(ApiKey::ReadShareGroupState, cluster::<read_share_group_state::ReadShareGroupStateRequest>(ClusterAction))
        .on_broker(Local(handler!(share::state::apply::<read_share_group_state::ReadShareGroupStateRequest>))),
    api(ApiKey::WriteShareGroupState, cluster::<write_share_group_state::WriteShareGroupStateRequest>(ClusterAction))
        .on_broker(Local(handler!(share::state::apply::<write_share_group_state::WriteShareGroupStateRequest>))),
    api(ApiKey::DeleteShareGroupState, cluster::<delete_share_group_state::DeleteShareGroupStateRequest>(ClusterAction))
        .on_broker(Stateful(stateful!(share::state::delete))),
    api(ApiKey::ReadShareGroupStateSummary, cluster::<read_share_group_state_summary::ReadShareGroupStateSummaryRequest>(ClusterAction))
        .on_broker(Local(handler!(share::state::apply::<read_share_group_state_summary::ReadShareGroupStateSummaryRequest>))),
    // Streams groups.
    api(ApiKey::StreamsGroupHeartbeat, Resources("Read on the group, Describe on each topic, and Create on missing internal topics"))
        .on_broker(Local(handler!(streams::heartbeat::apply))),
    api(ApiKey::StreamsGroupDescribe, Resources("Describe on each group and on its topics"))
        .on_broker(Local(handler!(streams::describe::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::StreamsGroupTopologyDescriptionUpdate, Resources("Read on the group"))
        .on_broker(Local(handler!(streams::topology_description::apply))),
    // Transactions.
    api(ApiKey::AddPartitionsToTxn, Resources("Write on the transactional id and on each topic; ClusterAction on the cluster from version 4 on"))
        .on_broker(Local(handler!(transaction::add_partitions_to_txn::apply))),
    api(ApiKey::AddOffsetsToTxn, Resources("Write on the transactional id, and Read on the group"))
        .on_broker(Local(handler!(transaction::add_offsets_to_txn::apply))),
    api(ApiKey::EndTxn, Resources("Write on the transactional id")).on_broker(Local(handler!(transaction::end_txn::apply))),
    api(ApiKey::DescribeTransactions, Resources("Describe on each transactional id and listed topic"))
        .on_broker(Local(handler!(transaction::describe_transactions::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::ListTransactions, Resources("Describe on each listed transactional id"))
        .on_broker(Local(handler!(transaction::list_transactions::apply)))
        .holding(RequestAndResponse),
    // `network/login` serves these during a login.
    api(ApiKey::SaslHandshake, Acl::None)
        .on_broker(Local(handler!(sync admin::sasl::handshake)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::sasl::handshake))),
    api(ApiKey::SaslAuthenticate, Acl::None)
        .on_broker(Local(handler!(sync admin::sasl::authenticate)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::sasl::authenticate))),
    // The metrics of clients.
    api(ApiKey::GetTelemetrySubscriptions, Acl::None).on_broker(Stateful(stateful!(admin::telemetry::get_subscriptions))),
    api(ApiKey::PushTelemetry, Acl::None).on_broker(Stateful(stateful!(admin::telemetry::push))),
    // Reads of this node's metadata image.
    api(ApiKey::ApiVersions, Acl::None)
        .on_broker(BrokerRoute::Dispatcher)
        .on_controller(ControllerRoute::Dispatcher),
    api(ApiKey::Metadata, Resources("Describe on each topic; to create one, Create on it or on the cluster")).on_broker(Local(handler!(admin::metadata::apply))),
    api(ApiKey::DescribeTopicPartitions, Resources("Describe on each topic"))
        .on_broker(Local(handler!(sync admin::describe_topic_partitions::apply))),
    api(ApiKey::DescribeCluster, Acl::None)
        .on_broker(Local(handler!(sync admin::describe_cluster::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::describe_cluster::apply)))
        .controller_acl(cluster::<describe_cluster::DescribeClusterRequest>(Alter)),
    api(ApiKey::DescribeConfigs, Resources("DescribeConfigs on each topic or group, otherwise on the cluster"))
        .on_broker(Local(handler!(sync admin::describe_configs::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::describe_configs::apply))),
    api(ApiKey::ListConfigResources, cluster::<list_config_resources::ListConfigResourcesRequest>(DescribeConfigs))
        .on_broker(Local(handler!(sync admin::list_config_resources::apply))),
    api(ApiKey::DescribeClientQuotas, cluster::<describe_client_quotas::DescribeClientQuotasRequest>(DescribeConfigs))
        .on_broker(Local(handler!(sync admin::describe_client_quotas::apply))),
    api(ApiKey::DescribeLogDirs, cluster::<describe_log_dirs::DescribeLogDirsRequest>(Describe))
        .on_broker(Local(handler!(admin::describe_log_dirs::apply))),
    api(ApiKey::ListPartitionReassignments, cluster::<list_partition_reassignments::ListPartitionReassignmentsRequest>(Describe))
        .on_broker(Local(handler!(sync admin::list_partition_reassignments::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::list_partition_reassignments::apply)))
        .forwarded_by_kafka(),
    api(ApiKey::AlterReplicaLogDirs, cluster::<alter_replica_log_dirs::AlterReplicaLogDirsRequest>(Alter))
        .on_broker(Local(handler!(sync admin::alter_replica_log_dirs::apply))),
    // Admin requests to the active controller.
    api(ApiKey::CreateTopics, Resources("Create on each topic, or on the cluster"))
        .forwarded(ControllerRoute::Write(handler!(controller::create_topics::apply))),
    api(ApiKey::DeleteTopics, Resources("Delete on each topic, or on the cluster"))
        .forwarded(ControllerRoute::Write(handler!(controller::delete_topics::apply))),
    api(ApiKey::CreatePartitions, Resources("Alter on each topic"))
        .forwarded(ControllerRoute::Write(handler!(controller::create_partitions::apply))),
    api(ApiKey::AlterPartitionReassignments, cluster::<alter_partition_reassignments::AlterPartitionReassignmentsRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::alter_partition_reassignments::apply))),
    api(ApiKey::AlterClientQuotas, cluster::<alter_client_quotas::AlterClientQuotasRequest>(AlterConfigs))
        .forwarded(ControllerRoute::Write(handler!(controller::alter_client_quotas::apply))),
    api(ApiKey::AlterConfigs, Resources("AlterConfigs on each topic or group, otherwise on the cluster; Write or AlterConfigs on a new dead-letter topic"))
        .forwarded(ControllerRoute::Write(handler!(controller::alter_configs::apply))),
    api(ApiKey::IncrementalAlterConfigs, Resources("AlterConfigs on each topic or group, otherwise on the cluster; Write or AlterConfigs on a new dead-letter topic"))
        .forwarded(ControllerRoute::Write(handler!(controller::incremental_alter_configs::apply))),
    api(ApiKey::ElectLeaders, cluster::<elect_leaders::ElectLeadersRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::elect_leaders::apply))),
    api(ApiKey::UnregisterBroker, cluster::<unregister_broker::UnregisterBrokerRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::unregister_broker::apply))),
    api(ApiKey::UnregisterController, cluster::<unregister_controller::UnregisterControllerRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::unregister_controller::apply))),
    api(ApiKey::UpdateFeatures, cluster::<update_features::UpdateFeaturesRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::update_features::apply))),
    api(ApiKey::DescribeQuorum, cluster::<describe_quorum::DescribeQuorumRequest>(Describe))
        .forwarded(ControllerRoute::Local(handler!(controller::describe_quorum::apply))),
    api(ApiKey::AddRaftVoter, cluster::<add_raft_voter::AddRaftVoterRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::raft_voters::add))),
    api(ApiKey::RemoveRaftVoter, cluster::<remove_raft_voter::RemoveRaftVoterRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::raft_voters::remove))),
    // Requests between nodes.
    api(ApiKey::UpdateRaftVoter, cluster::<update_raft_voter::UpdateRaftVoterRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::raft_voters::update))),
    api(ApiKey::Vote, cluster::<vote::VoteRequest>(ClusterAction)).on_controller(Quorum(handler!(controller::quorum::vote))),
    api(ApiKey::BeginQuorumEpoch, cluster::<begin_quorum_epoch::BeginQuorumEpochRequest>(ClusterAction))
        .on_controller(Quorum(handler!(controller::quorum::begin_epoch))),
    api(ApiKey::EndQuorumEpoch, cluster::<end_quorum_epoch::EndQuorumEpochRequest>(ClusterAction))
        .on_controller(Quorum(handler!(controller::quorum::end_epoch))),
    api(ApiKey::FetchSnapshot, cluster::<fetch_snapshot::FetchSnapshotRequest>(ClusterAction))
        .on_controller(Quorum(handler!(controller::quorum::fetch_snapshot))),
    api(ApiKey::BrokerHeartbeat, cluster::<broker_heartbeat::BrokerHeartbeatRequest>(ClusterAction))
        .on_controller(Quorum(handler!(controller::broker_heartbeat::apply))),
    api(ApiKey::BrokerRegistration, cluster::<broker_registration::BrokerRegistrationRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::broker_registration::apply))),
    api(ApiKey::ControllerRegistration, cluster::<controller_registration::ControllerRegistrationRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::controller_registration::apply))),
    api(ApiKey::AlterPartition, cluster::<alter_partition::AlterPartitionRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::alter_partition::apply))),
    api(ApiKey::AllocateProducerIds, cluster::<allocate_producer_ids::AllocateProducerIdsRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::allocate_producer_ids::apply)))
        .forwarded_by_kafka(),
    api(ApiKey::AssignReplicasToDirs, cluster::<assign_replicas_to_dirs::AssignReplicasToDirsRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::assign_replicas_to_dirs::apply))),
    api(ApiKey::Envelope, cluster::<protocol::messages::envelope::EnvelopeRequest>(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(envelope::apply))),
    // ACLs, SCRAM credentials and delegation tokens.
    api(ApiKey::DescribeAcls, cluster::<describe_acls::DescribeAclsRequest>(Describe))
        .on_broker(Local(handler!(sync security::describe_acls::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync security::describe_acls::apply))),
    api(ApiKey::CreateAcls, cluster::<create_acls::CreateAclsRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(security::create_acls::apply))),
    api(ApiKey::DeleteAcls, cluster::<delete_acls::DeleteAclsRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(security::delete_acls::apply))),
    api(ApiKey::DescribeUserScramCredentials, cluster::<describe_user_scram_credentials::DescribeUserScramCredentialsRequest>(Describe))
        .on_broker(Local(handler!(sync security::describe_user_scram_credentials::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync security::controller_listener::describe_credentials)))
        .controller_acl(Acl::None),
    api(ApiKey::AlterUserScramCredentials, cluster::<alter_user_scram_credentials::AlterUserScramCredentialsRequest>(Alter))
        .forwarded(ControllerRoute::Write(handler!(security::alter_user_scram_credentials::apply))),
    api(ApiKey::CreateDelegationToken, Resources("CreateTokens on the owner, if that is another user"))
        .forwarded(ControllerRoute::Write(handler!(security::create_delegation_token::apply))),
    api(ApiKey::RenewDelegationToken, Acl::None)
        .forwarded(ControllerRoute::Write(handler!(security::token_expiry::renew))),
    api(ApiKey::ExpireDelegationToken, Acl::None)
        .forwarded(ControllerRoute::Write(handler!(security::token_expiry::expire))),
    api(ApiKey::DescribeDelegationToken, Resources("Describe on each token of others, or DescribeTokens on its owner"))
        .on_broker(Local(handler!(sync security::describe_delegation_token::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync security::controller_listener::describe_tokens)))
        .controller_acl(Acl::None),
];

/// A request of Tidemark's brokers inside an Envelope, which broker listeners serve but do not advertise.
pub(super) static BIND_SESSION: ApiSpec =
    api(ApiKey::Envelope, cluster::<protocol::messages::envelope::EnvelopeRequest>(ClusterAction))
        .on_broker(Stateful(stateful!(bind_session::handle)));

/// The console's query of another node, also inside an Envelope. All listeners serve it as a broker does.
pub(super) static INSPECT: ApiSpec =
    api(ApiKey::Envelope, cluster::<protocol::messages::envelope::EnvelopeRequest>(ClusterAction))
        .on_broker(Local(handler!(inspect::apply)));

/// The active controller's notice of a planned change of leader, also inside an Envelope.
pub(super) static HANDOVER: ApiSpec =
    api(ApiKey::Envelope, cluster::<protocol::messages::envelope::EnvelopeRequest>(ClusterAction))
        .on_broker(Local(handler!(handover::apply)));

/// One more than the highest API key in Kafka, rounded up.
const KEYS: usize = 128;

/// [`APIS`], indexed by API key.
const BY_KEY: [Option<&ApiSpec>; KEYS] = {
    let mut by_key = [None; KEYS];
    let mut row = 0;
    while row < APIS.len() {
        assert!(by_key[APIS[row].key as usize].is_none(), "an API has two rows");
        by_key[APIS[row].key as usize] = Some(&APIS[row]);
        row += 1;
    }
    by_key
};

/// The row of the API with this key, if any listener serves it.
pub(super) fn find(key: i16) -> Option<&'static ApiSpec> {
    *BY_KEY.get(usize::try_from(key).ok()?)?
}

#[cfg(test)]
#[path = "api_table_test.rs"]
mod tests;
