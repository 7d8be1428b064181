//! The ACLs that Kafka requires for each API, with a request that needs them.

use super::entries::{of_group, transactional_batch};
use super::fixture::{Fixture, GROUP, GROUP_CONFIGS, NO_PARTITION, TOPIC, resource};
use super::messages::{Api, api};
use crate::workload::{BROKER_CONFIGS, TOPIC_CONFIGS};
use model::security::AclOperation::{
    self, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, IdempotentWrite,
    Read, Write,
};
use model::security::ResourceType::{self, Cluster, Group, Topic, TransactionalId};
use protocol::messages as m;
use serde_json::{Value, json};

const NO_NODE: i32 = 1_000_000;

pub(super) type Access = (AclOperation, ResourceType);

pub(super) struct Row {
    pub(super) api: Api,
    /// The changes to [`Fixture::request`].
    pub(super) changes: Value,
    /// The request needs all of these. The first that is missing selects the error code.
    pub(super) needs: Vec<Access>,
    /// An access that is sufficient alone.
    pub(super) alternative: Option<Access>,
}

impl Row {
    fn or(self, access: Access) -> Row {
        Row { alternative: Some(access), ..self }
    }

    fn with(self, changes: &Value) -> Row {
        Row { changes: changes.clone(), ..self }
    }
}

impl Api {
    fn needs(self, needs: &[Access]) -> Row {
        Row { api: self, changes: Value::Null, needs: needs.to_vec(), alternative: None }
    }
}

/// Requests that change nothing if they are permitted.
pub(super) fn without_effect(fixture: &Fixture) -> Vec<Row> {
    let unknown = &of_group(&fixture.partitions(&[NO_PARTITION], json!({})));
    let by_name = &json!({"topics": {"topic": TOPIC}});
    let mut rows = vec![
        api::<m::produce::ProduceRequest>()
            .needs(&[(Write, TransactionalId), (Write, Topic)])
            .with(&fixture.partitions(&[NO_PARTITION], transactional_batch())),
        api::<m::fetch::FetchRequest>().needs(&[(Read, Topic)]),
        api::<m::list_offsets::ListOffsetsRequest>().needs(&[(Describe, Topic)]),
        api::<m::metadata::MetadataRequest>().since(12).needs(&[(Describe, Topic)]),
        api::<m::delete_records::DeleteRecordsRequest>().needs(&[(Delete, Topic)]).with(unknown),
        api::<m::describe_producers::DescribeProducersRequest>().needs(&[(Read, Topic)]),
        api::<m::describe_topic_partitions::DescribeTopicPartitionsRequest>().needs(&[(Describe, Topic)]),
        api::<m::offset_for_leader_epoch::OffsetForLeaderEpochRequest>()
            .needs(&[(Describe, Topic)])
            .or((ClusterAction, Cluster)),
        api::<m::init_producer_id::InitProducerIdRequest>()
            .needs(&[(IdempotentWrite, Cluster)])
            .or((Write, Topic))
            .with(&json!({"transactional_id": null})),
        api::<m::offset_commit::OffsetCommitRequest>().needs(&[(Read, Group), (Read, Topic)]).with(unknown),
        api::<m::offset_fetch::OffsetFetchRequest>()
            .needs(&[(Describe, Group), (Describe, Topic)])
            .with(unknown),
        api::<m::offset_delete::OffsetDeleteRequest>().needs(&[(Delete, Group), (Read, Topic)]).with(unknown),
        api::<m::txn_offset_commit::TxnOffsetCommitRequest>()
            .needs(&[(Write, TransactionalId), (Read, Group), (Read, Topic)])
            .with(unknown),
        api::<m::add_partitions_to_txn::AddPartitionsToTxnRequest>()
            .until(3)
            .needs(&[(Write, TransactionalId), (Write, Topic)])
            .with(unknown),
        api::<m::describe_transactions::DescribeTransactionsRequest>().needs(&[(Describe, TransactionalId)]),
        api::<m::describe_groups::DescribeGroupsRequest>()
            .needs(&[(Describe, Group)])
            .with(&json!({"groups": GROUP})),
        api::<m::consumer_group_describe::ConsumerGroupDescribeRequest>().needs(&[(Describe, Group)]),
        api::<m::share_group_describe::ShareGroupDescribeRequest>().needs(&[(Describe, Group)]),
        api::<m::streams_group_describe::StreamsGroupDescribeRequest>().needs(&[(Describe, Group)]),
        api::<m::streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest>()
            .needs(&[(Read, Group)]),
        api::<m::create_topics::CreateTopicsRequest>()
            .needs(&[(Create, Topic)])
            .or((Create, Cluster))
            .with(by_name),
        api::<m::create_partitions::CreatePartitionsRequest>().needs(&[(Alter, Topic)]).with(by_name),
        api::<m::describe_log_dirs::DescribeLogDirsRequest>().since(3).needs(&[(Describe, Cluster)]),
        api::<m::list_partition_reassignments::ListPartitionReassignmentsRequest>()
            .needs(&[(Describe, Cluster)]),
        api::<m::describe_user_scram_credentials::DescribeUserScramCredentialsRequest>()
            .needs(&[(Describe, Cluster)]),
        api::<m::describe_client_quotas::DescribeClientQuotasRequest>().needs(&[(DescribeConfigs, Cluster)]),
        api::<m::list_config_resources::ListConfigResourcesRequest>().needs(&[(DescribeConfigs, Cluster)]),
    ];
    for (kind, name, on) in
        [(TOPIC_CONFIGS, TOPIC, Topic), (GROUP_CONFIGS, GROUP, Group), (BROKER_CONFIGS, "", Cluster)]
    {
        let changes = &resource(kind, name, json!({"configuration_keys": "retention.ms"}));
        rows.extend([
            api::<m::describe_configs::DescribeConfigsRequest>()
                .needs(&[(DescribeConfigs, on)])
                .with(changes),
            api::<m::alter_configs::AlterConfigsRequest>().needs(&[(AlterConfigs, on)]).with(changes),
            api::<m::incremental_alter_configs::IncrementalAlterConfigsRequest>()
                .needs(&[(AlterConfigs, on)])
                .with(changes),
        ]);
    }
    rows
}

/// Requests that the client sends only if the broker must deny them.
pub(super) fn with_effect(fixture: &Fixture) -> Vec<Row> {
    let unknown = fixture.partitions(&[NO_PARTITION], json!({}));
    let topics = &unknown["topics"];
    let member = &json!({
        "member_id": "member", "members": {"member_id": "member"}, "subscribed_topic_names": TOPIC,
        "topology": {"subtopologies": {"source_topics": TOPIC}}, "max_records": 1, "batch_size": 1,
    });
    let mut rows = vec![
        api::<m::join_group::JoinGroupRequest>().needs(&[(Read, Group)]).with(member),
        api::<m::sync_group::SyncGroupRequest>().until(4).needs(&[(Read, Group)]).with(member),
        api::<m::leave_group::LeaveGroupRequest>().needs(&[(Read, Group)]).with(member),
        api::<m::delete_groups::DeleteGroupsRequest>().needs(&[(Delete, Group)]),
        api::<m::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest>()
            .needs(&[(Read, Group), (Describe, Topic)])
            .with(member),
        api::<m::share_group_heartbeat::ShareGroupHeartbeatRequest>()
            .needs(&[(Read, Group), (Describe, Topic)])
            .with(member),
        api::<m::streams_group_heartbeat::StreamsGroupHeartbeatRequest>()
            .needs(&[(Read, Group), (Describe, Topic)])
            .with(member),
        api::<m::share_fetch::ShareFetchRequest>().needs(&[(Read, Group), (Read, Topic)]).with(member),
        api::<m::share_acknowledge::ShareAcknowledgeRequest>().needs(&[(Read, Group)]).with(member),
        api::<m::describe_share_group_offsets::DescribeShareGroupOffsetsRequest>()
            .needs(&[(Describe, Group), (Describe, Topic)])
            .with(&of_group(&unknown)),
        api::<m::alter_share_group_offsets::AlterShareGroupOffsetsRequest>().needs(&[(Read, Group)]),
        api::<m::delete_share_group_offsets::DeleteShareGroupOffsetsRequest>().needs(&[(Delete, Group)]),
        api::<m::write_txn_markers::WriteTxnMarkersRequest>()
            .needs(&[(ClusterAction, Cluster)])
            .or((Alter, Cluster))
            .with(&json!({"markers": unknown})),
        api::<m::alter_client_quotas::AlterClientQuotasRequest>()
            .needs(&[(AlterConfigs, Cluster)])
            .with(&json!({"entries": {}})),
    ];
    for entry in [json!({"name": TOPIC}), json!({"name": null, "topic_id": topics["topic_id"]})] {
        let delete = api::<m::delete_topics::DeleteTopicsRequest>();
        let delete = if entry["name"].is_null() { delete.since(6) } else { delete };
        rows.push(delete.needs(&[(Delete, Topic)]).with(&json!({"topic_names": TOPIC, "topics": entry})));
    }
    rows.extend(on_the_cluster(&unknown));
    rows
}

/// The requests of [`with_effect`] that need one ACL on the cluster. `unknown` names a missing partition.
fn on_the_cluster(unknown: &Value) -> Vec<Row> {
    let topics = &unknown["topics"];
    let changes = &json!({
        "topics": topics, "topic_partitions": topics, "dirs": unknown, "broker_id": NO_NODE,
        "voter_id": NO_NODE, "filters": {}, "deletions": {"name": "absent"}, "key_type": 2,
        "coordinator_keys": GROUP, "controller_id": NO_NODE,
    });
    let of_administrators = [
        api::<m::alter_partition_reassignments::AlterPartitionReassignmentsRequest>(),
        api::<m::alter_replica_log_dirs::AlterReplicaLogDirsRequest>(),
        api::<m::elect_leaders::ElectLeadersRequest>(),
        api::<m::unregister_broker::UnregisterBrokerRequest>(),
        api::<m::unregister_controller::UnregisterControllerRequest>(),
        api::<m::update_features::UpdateFeaturesRequest>(),
        api::<m::add_raft_voter::AddRaftVoterRequest>(),
        api::<m::remove_raft_voter::RemoveRaftVoterRequest>(),
        api::<m::delete_acls::DeleteAclsRequest>(),
        api::<m::alter_user_scram_credentials::AlterUserScramCredentialsRequest>(),
    ];
    let of_brokers = [
        api::<m::add_partitions_to_txn::AddPartitionsToTxnRequest>().since(4),
        api::<m::find_coordinator::FindCoordinatorRequest>().since(6),
        api::<m::initialize_share_group_state::InitializeShareGroupStateRequest>(),
        api::<m::read_share_group_state::ReadShareGroupStateRequest>(),
        api::<m::write_share_group_state::WriteShareGroupStateRequest>(),
        api::<m::delete_share_group_state::DeleteShareGroupStateRequest>(),
        api::<m::read_share_group_state_summary::ReadShareGroupStateSummaryRequest>(),
    ];
    let mut rows = Vec::from(of_administrators.map(|api| api.needs(&[(Alter, Cluster)]).with(changes)));
    rows.extend(of_brokers.map(|api| api.needs(&[(ClusterAction, Cluster)]).with(changes)));
    rows
}

/// As [`with_effect`], for a controller listener.
pub(super) fn of_controllers() -> Vec<Row> {
    let changes =
        &json!({"topics": [], "cluster_id": "other", "broker_id": NO_NODE, "controller_id": NO_NODE});
    let apis = [
        api::<m::vote::VoteRequest>(),
        api::<m::begin_quorum_epoch::BeginQuorumEpochRequest>(),
        api::<m::end_quorum_epoch::EndQuorumEpochRequest>(),
        api::<m::fetch_snapshot::FetchSnapshotRequest>(),
        api::<m::update_raft_voter::UpdateRaftVoterRequest>(),
        api::<m::broker_heartbeat::BrokerHeartbeatRequest>(),
        api::<m::broker_registration::BrokerRegistrationRequest>(),
        api::<m::controller_registration::ControllerRegistrationRequest>(),
        api::<m::alter_partition::AlterPartitionRequest>(),
        api::<m::allocate_producer_ids::AllocateProducerIdsRequest>(),
        api::<m::assign_replicas_to_dirs::AssignReplicasToDirsRequest>(),
    ];
    apis.map(|api| api.needs(&[(ClusterAction, Cluster)]).with(changes)).into()
}
