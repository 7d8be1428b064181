//! One row per API: its ACL, its handler on each type of listener, and the memory that it holds.
//!
//! `docs/apis.md` is generated from this table.

use super::api_spec::Acl::{self, Cluster, Group, Resource, Topic, TransactionalId};
use super::api_spec::BrokerRoute::{self, Local, Stateful};
use super::api_spec::ControllerRoute::{self, Quorum};
use super::api_spec::Operation::*;
use super::api_spec::PendingMemory::{self, RequestAndResponse};
use super::api_spec::{ApiSpec, api};
use super::common::decode;
use super::{admin, controller, data, envelope, group, transaction};
use protocol::ApiKey;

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
    api(ApiKey::Produce, Topic(Write))
        .on_broker(Stateful(stateful!(data::produce::handle)))
        .holding(PendingMemory::None),
    api(ApiKey::Fetch, Topic(Read))
        .on_broker(Stateful(stateful!(data::fetch::handle)))
        .on_controller(Quorum(handler!(controller::quorum::fetch))),
    api(ApiKey::ListOffsets, Topic(Describe)).on_broker(Stateful(stateful!(data::list_offsets::handle))),
    api(ApiKey::DeleteRecords, Topic(Delete)).on_broker(Stateful(stateful!(data::delete_records::handle))),
    api(ApiKey::InitProducerId, Cluster(IdempotentWrite))
        .on_broker(Local(handler!(data::init_producer_id::apply))),
    api(ApiKey::OffsetForLeaderEpoch, Topic(Describe))
        .on_broker(Local(handler!(data::offset_for_leader_epoch::apply))),
    api(ApiKey::DescribeProducers, Topic(Read))
        .on_broker(Local(handler!(sync data::describe_producers::apply))),
    api(ApiKey::WriteTxnMarkers, Cluster(ClusterAction))
        .on_broker(Local(handler!(data::write_txn_markers::apply))),
    // Groups.
    api(ApiKey::FindCoordinator, Group(Describe)).on_broker(Local(handler!(group::find_coordinator::apply))),
    api(ApiKey::JoinGroup, Group(Read)).on_broker(Local(handler!(group::join_group::apply))),
    api(ApiKey::SyncGroup, Group(Read)).on_broker(Local(handler!(group::sync_group::apply))),
    api(ApiKey::Heartbeat, Group(Read)).on_broker(Local(handler!(group::heartbeat::apply))),
    api(ApiKey::LeaveGroup, Group(Read)).on_broker(Local(handler!(group::leave_group::apply))),
    api(ApiKey::OffsetCommit, Group(Read)).on_broker(Local(handler!(group::offset_commit::apply))),
    api(ApiKey::TxnOffsetCommit, Group(Read)).on_broker(Local(handler!(group::txn_offset_commit::apply))),
    api(ApiKey::OffsetFetch, Group(Describe))
        .on_broker(Local(handler!(group::offset_fetch::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::OffsetDelete, Group(Delete)).on_broker(Local(handler!(group::offset_delete::apply))),
    api(ApiKey::DescribeGroups, Group(Describe))
        .on_broker(Local(handler!(group::describe_groups::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::ListGroups, Group(Describe))
        .on_broker(Local(handler!(group::list_groups::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::DeleteGroups, Group(Delete)).on_broker(Local(handler!(group::delete_groups::apply))),
    // Transactions.
    api(ApiKey::AddPartitionsToTxn, TransactionalId(Write))
        .on_broker(Local(handler!(transaction::add_partitions_to_txn::apply))),
    api(ApiKey::AddOffsetsToTxn, TransactionalId(Write))
        .on_broker(Local(handler!(transaction::add_offsets_to_txn::apply))),
    api(ApiKey::EndTxn, TransactionalId(Write)).on_broker(Local(handler!(transaction::end_txn::apply))),
    api(ApiKey::DescribeTransactions, TransactionalId(Describe))
        .on_broker(Local(handler!(transaction::describe_transactions::apply)))
        .holding(RequestAndResponse),
    api(ApiKey::ListTransactions, TransactionalId(Describe))
        .on_broker(Local(handler!(transaction::list_transactions::apply)))
        .holding(RequestAndResponse),
    // Reads of this node's metadata image.
    api(ApiKey::ApiVersions, Acl::None)
        .on_broker(BrokerRoute::Dispatcher)
        .on_controller(ControllerRoute::Dispatcher),
    api(ApiKey::Metadata, Topic(Describe)).on_broker(Local(handler!(admin::metadata::apply))),
    api(ApiKey::DescribeTopicPartitions, Topic(Describe))
        .on_broker(Local(handler!(sync admin::describe_topic_partitions::apply))),
    api(ApiKey::DescribeCluster, Acl::None)
        .on_broker(Local(handler!(sync admin::describe_cluster::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::describe_cluster::apply))),
    api(ApiKey::DescribeConfigs, Resource(DescribeConfigs))
        .on_broker(Local(handler!(sync admin::describe_configs::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::describe_configs::apply))),
    api(ApiKey::ListConfigResources, Cluster(DescribeConfigs))
        .on_broker(Local(handler!(sync admin::list_config_resources::apply))),
    api(ApiKey::DescribeClientQuotas, Cluster(DescribeConfigs))
        .on_broker(Local(handler!(sync admin::describe_client_quotas::apply))),
    api(ApiKey::DescribeLogDirs, Cluster(Describe))
        .on_broker(Local(handler!(admin::describe_log_dirs::apply))),
    api(ApiKey::ListPartitionReassignments, Cluster(Describe))
        .on_broker(Local(handler!(sync admin::list_partition_reassignments::apply)))
        .on_controller(ControllerRoute::Local(handler!(sync admin::list_partition_reassignments::apply)))
        .forwarded_by_kafka(),
    // Placeholders: the responses are those of a Kafka broker with no authorizer, no users and one log
    // directory.
    api(ApiKey::DescribeAcls, Cluster(Describe))
        .on_broker(Local(handler!(sync admin::security_disabled::describe_acls))),
    api(ApiKey::CreateAcls, Cluster(Alter))
        .on_broker(Local(handler!(sync admin::security_disabled::create_acls))),
    api(ApiKey::DeleteAcls, Cluster(Alter))
        .on_broker(Local(handler!(sync admin::security_disabled::delete_acls))),
    api(ApiKey::DescribeUserScramCredentials, Cluster(Describe))
        .on_broker(Local(handler!(sync admin::security_disabled::describe_user_scram_credentials))),
    api(ApiKey::AlterReplicaLogDirs, Cluster(Alter))
        .on_broker(Local(handler!(sync admin::alter_replica_log_dirs::apply))),
    // Admin requests to the active controller.
    api(ApiKey::CreateTopics, Topic(Create))
        .forwarded(ControllerRoute::Write(handler!(controller::create_topics::apply))),
    api(ApiKey::DeleteTopics, Topic(Delete))
        .forwarded(ControllerRoute::Write(handler!(controller::delete_topics::apply))),
    api(ApiKey::CreatePartitions, Topic(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::create_partitions::apply))),
    api(ApiKey::AlterPartitionReassignments, Cluster(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::alter_partition_reassignments::apply))),
    api(ApiKey::AlterClientQuotas, Cluster(AlterConfigs))
        .forwarded(ControllerRoute::Write(handler!(controller::alter_client_quotas::apply))),
    api(ApiKey::AlterConfigs, Resource(AlterConfigs))
        .forwarded(ControllerRoute::Write(handler!(controller::alter_configs::apply))),
    api(ApiKey::IncrementalAlterConfigs, Resource(AlterConfigs))
        .forwarded(ControllerRoute::Write(handler!(controller::incremental_alter_configs::apply))),
    api(ApiKey::ElectLeaders, Cluster(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::elect_leaders::apply))),
    api(ApiKey::UnregisterBroker, Cluster(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::unregister_broker::apply))),
    api(ApiKey::UpdateFeatures, Cluster(Alter))
        .forwarded(ControllerRoute::Write(handler!(controller::update_features::apply))),
    api(ApiKey::DescribeQuorum, Cluster(Describe))
        .forwarded(ControllerRoute::Local(handler!(controller::describe_quorum::apply))),
    // Requests between nodes.
    api(ApiKey::Vote, Cluster(ClusterAction)).on_controller(Quorum(handler!(controller::quorum::vote))),
    api(ApiKey::BeginQuorumEpoch, Cluster(ClusterAction))
        .on_controller(Quorum(handler!(controller::quorum::begin_epoch))),
    api(ApiKey::EndQuorumEpoch, Cluster(ClusterAction))
        .on_controller(Quorum(handler!(controller::quorum::end_epoch))),
    api(ApiKey::FetchSnapshot, Cluster(ClusterAction))
        .on_controller(Quorum(handler!(controller::quorum::fetch_snapshot))),
    api(ApiKey::BrokerHeartbeat, Cluster(ClusterAction))
        .on_controller(Quorum(handler!(controller::broker_heartbeat::apply))),
    api(ApiKey::BrokerRegistration, Cluster(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::broker_registration::apply))),
    api(ApiKey::ControllerRegistration, Cluster(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::controller_registration::apply))),
    api(ApiKey::AlterPartition, Cluster(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::alter_partition::apply))),
    api(ApiKey::AllocateProducerIds, Cluster(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::allocate_producer_ids::apply)))
        .forwarded_by_kafka(),
    api(ApiKey::AssignReplicasToDirs, Cluster(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(controller::assign_replicas_to_dirs::apply))),
    api(ApiKey::Envelope, Cluster(ClusterAction))
        .on_controller(ControllerRoute::Local(handler!(envelope::apply))),
];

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
