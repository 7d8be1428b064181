//! The APIs that the test sends: their schemas, and what each one changes in a broker.

use crate::case::Step;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use tidemark_wire_tests::schema::{self, Schema};

/// The state that a request changes. It determines what the test waits for afterwards, and whether a case can
/// continue after the responses differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing that a later request can observe.
    None,
    /// A partition's log, or the state of a share-partition.
    Log,
    /// Cluster metadata, which a Kafka broker applies after the controller has responded.
    Metadata,
    /// A group or its offsets.
    Group,
    /// A group, and the response may wait for other members.
    Rebalance,
    /// A transaction, whose markers a coordinator writes after it has responded.
    Transaction,
}

/// Every API that the generators may use.
pub const APIS: &[(&str, Effect)] = &[
    ("AddOffsetsToTxn", Effect::Transaction),
    ("AddPartitionsToTxn", Effect::Transaction),
    ("AddRaftVoter", Effect::None),
    ("AlterClientQuotas", Effect::Metadata),
    ("AlterConfigs", Effect::Metadata),
    ("AlterPartitionReassignments", Effect::Metadata),
    ("AlterReplicaLogDirs", Effect::None),
    ("AlterShareGroupOffsets", Effect::Group),
    ("AlterUserScramCredentials", Effect::Metadata),
    ("ApiVersions", Effect::None),
    ("ConsumerGroupDescribe", Effect::None),
    ("ConsumerGroupHeartbeat", Effect::Group),
    ("CreateAcls", Effect::Metadata),
    ("CreateDelegationToken", Effect::Metadata),
    ("CreatePartitions", Effect::Metadata),
    ("CreateTopics", Effect::Metadata),
    ("DeleteAcls", Effect::Metadata),
    ("DeleteGroups", Effect::Group),
    ("DeleteRecords", Effect::Log),
    ("DeleteShareGroupOffsets", Effect::Group),
    ("DeleteShareGroupState", Effect::Log),
    ("DeleteTopics", Effect::Metadata),
    ("DescribeAcls", Effect::None),
    ("DescribeClientQuotas", Effect::None),
    ("DescribeCluster", Effect::None),
    ("DescribeConfigs", Effect::None),
    ("DescribeDelegationToken", Effect::None),
    ("DescribeGroups", Effect::None),
    ("DescribeLogDirs", Effect::None),
    ("DescribeProducers", Effect::None),
    ("DescribeQuorum", Effect::None),
    ("DescribeShareGroupOffsets", Effect::None),
    ("DescribeTopicPartitions", Effect::None),
    ("DescribeTransactions", Effect::None),
    ("DescribeUserScramCredentials", Effect::None),
    ("ElectLeaders", Effect::None),
    ("EndTxn", Effect::Transaction),
    ("ExpireDelegationToken", Effect::Metadata),
    ("Fetch", Effect::None),
    ("FindCoordinator", Effect::None),
    ("GetTelemetrySubscriptions", Effect::None),
    ("Heartbeat", Effect::None),
    ("IncrementalAlterConfigs", Effect::Metadata),
    ("InitProducerId", Effect::Transaction),
    ("InitializeShareGroupState", Effect::Log),
    ("JoinGroup", Effect::Rebalance),
    ("LeaveGroup", Effect::Group),
    ("ListConfigResources", Effect::None),
    ("ListGroups", Effect::None),
    ("ListOffsets", Effect::None),
    ("ListPartitionReassignments", Effect::None),
    ("ListTransactions", Effect::None),
    ("Metadata", Effect::Metadata),
    ("OffsetCommit", Effect::Group),
    ("OffsetDelete", Effect::Group),
    ("OffsetFetch", Effect::None),
    ("OffsetForLeaderEpoch", Effect::None),
    ("Produce", Effect::Log),
    ("PushTelemetry", Effect::None),
    ("ReadShareGroupState", Effect::Log),
    ("ReadShareGroupStateSummary", Effect::None),
    ("RemoveRaftVoter", Effect::None),
    ("RenewDelegationToken", Effect::Metadata),
    ("SaslAuthenticate", Effect::None),
    ("SaslHandshake", Effect::None),
    ("ShareAcknowledge", Effect::Log),
    ("ShareFetch", Effect::Log),
    ("ShareGroupDescribe", Effect::None),
    ("ShareGroupHeartbeat", Effect::Group),
    ("StreamsGroupDescribe", Effect::None),
    ("StreamsGroupHeartbeat", Effect::Group),
    ("StreamsGroupTopologyDescriptionUpdate", Effect::None),
    ("SyncGroup", Effect::Rebalance),
    ("TxnOffsetCommit", Effect::Group),
    ("UnregisterBroker", Effect::None),
    ("UnregisterController", Effect::None),
    ("UpdateFeatures", Effect::None),
    ("WriteShareGroupState", Effect::Log),
    ("WriteTxnMarkers", Effect::Log),
];

static SCHEMAS: LazyLock<BTreeMap<String, Schema>> = LazyLock::new(|| schema::load("clients"));

/// The state that this request changes.
pub fn effect(step: &Step) -> Effect {
    let body = &step.body;
    if body["ValidateOnly"] == true || body["validateOnly"] == true {
        return Effect::None;
    }
    // Later requests of a fetch session depend on the earlier ones.
    if step.api == "Fetch" && !body["SessionEpoch"].is_null() {
        return Effect::Log;
    }
    let row = APIS.iter().find(|(name, _)| *name == step.api);
    row.unwrap_or_else(|| panic!("{} is missing in apis::APIS", step.api)).1
}

/// The schema of an API's request.
pub fn request(api: &str) -> &'static Schema {
    &SCHEMAS[&format!("{api}Request")]
}

/// The schema of an API's response.
pub fn response(api: &str) -> &'static Schema {
    &SCHEMAS[&format!("{api}Response")]
}
