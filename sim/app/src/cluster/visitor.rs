//! The simulator's own member of a group. It takes its share of the partitions, reads nothing, and leaves.

use super::Cluster;
use super::groups::JOIN_MS;
use super::operator::GROUP;
use bytes::Bytes;
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::describe_groups::DescribedGroup;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::sync_group::SyncGroupRequest;
use records::consumer_protocol::{self, ConsumerProtocolSubscription};

/// A member's ID starts with its client ID. The usual assignors give a single partition to the lowest ID.
const CLIENT_ID: &str = "0-tidemark-sim";
/// Its session timeout and its rebalance timeout.
const MEMBER_TIMEOUT_MS: i32 = 10_000;
/// The time for which it keeps its partitions: two heartbeats of the others in the consumer protocol.
const STAY_MS: u64 = 1000;
const HEARTBEAT_MS: u64 = 100;

impl Cluster {
    pub(super) async fn visit_classic_group(&self, group: &str) -> Option<()> {
        let DescribedGroup { protocol_type, protocol_data, members, .. } =
            self.describe_classic(group).await?;
        // The subscriptions of Kafka Streams and of other protocols identify a process, so a copy is invalid.
        let stays = protocol_type == consumer_protocol::PROTOCOL_TYPE && protocol_data != "stream";
        let metadata = members.first()?.member_metadata.clone();
        let metadata =
            if protocol_data.contains("sticky") { without_partitions(metadata)? } else { metadata };
        let mut join = JoinGroupRequest {
            group_id: group.into(),
            session_timeout_ms: MEMBER_TIMEOUT_MS,
            rebalance_timeout_ms: MEMBER_TIMEOUT_MS,
            protocol_type,
            protocols: vec![JoinGroupRequestProtocol { name: protocol_data, metadata }],
            ..Default::default()
        };
        let coordinator = self.operator.coordinator(GROUP, group).await?;
        join.member_id = self.operator.call_as(CLIENT_ID, coordinator, &join).await?.member_id;
        let visit = async {
            // Cooperative members hand their partitions over in a second rebalance.
            if self.stay_for_generation(&join).await == Some(ErrorCode::RebalanceInProgress) {
                self.stay_for_generation(&join).await;
            }
        };
        tokio::select! {
            biased;
            () = visit => {}
            () = self.sleep_ms(JOIN_MS), if !stays => {}
        }
        self.remove(group, "classic", &join.member_id).await
    }

    /// Returns the error that has ended the stay early. It cannot act as the group's leader.
    async fn stay_for_generation(&self, join: &JoinGroupRequest) -> Option<ErrorCode> {
        let group = &join.group_id;
        let joined = self.call_coordinator(group, join).await;
        let joined = joined.filter(|it| it.error_code == 0 && it.leader != it.member_id)?;
        let sync = SyncGroupRequest {
            group_id: group.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id,
            protocol_type: joined.protocol_type,
            protocol_name: joined.protocol_name,
            ..Default::default()
        };
        self.call_coordinator(group, &sync).await?;
        let SyncGroupRequest { group_id, generation_id, member_id, .. } = sync;
        let heartbeat = HeartbeatRequest { group_id, generation_id, member_id, group_instance_id: None };
        for _ in 0..STAY_MS / HEARTBEAT_MS {
            match self.call_coordinator(group, &heartbeat).await?.error_code {
                0 => self.sleep_ms(HEARTBEAT_MS).await,
                code => return Some(ErrorCode::from_code(code)),
            }
        }
        None
    }

    pub(super) async fn visit_consumer_group(&self, group: &str) -> Option<()> {
        let member = self.describe_consumers(group).await?.pop()?;
        let join = ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: format!("{CLIENT_ID}-{}", self.world.now_nanos()),
            rebalance_timeout_ms: MEMBER_TIMEOUT_MS,
            subscribed_topic_names: Some(member.subscribed_topic_names),
            subscribed_topic_regex: member.subscribed_topic_regex.filter(|regex| !regex.is_empty()),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        self.call_coordinator(group, &join).await;
        self.sleep_ms(STAY_MS).await;
        self.remove(group, "consumer", &join.member_id).await
    }
}

/// A subscription to the same topics that owns nothing.
fn without_partitions(subscription: Bytes) -> Option<Bytes> {
    let ConsumerProtocolSubscription { topics, .. } = consumer_protocol::decode(subscription).ok()?;
    consumer_protocol::encode(&ConsumerProtocolSubscription { topics, ..Default::default() }).ok()
}
