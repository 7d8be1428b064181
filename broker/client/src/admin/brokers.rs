//! Describes the brokers, the controller quorum and the feature levels.

use super::{Admin, AdminError, TopicPartition, check};
use crate::endpoint::Endpoint;
use crate::error::CallError;
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_quorum::{
    AnsweredPartitionData, DescribeQuorumRequest, Node, ReplicaState, RequestedPartitionData,
    RequestedTopicData,
};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use std::collections::BTreeMap;

/// The topic whose leader is the active controller.
const METADATA_TOPIC: &str = "__cluster_metadata";
/// The timeout for DescribeQuorum. It is longer than a controller election takes.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(3);
/// A voter counts as caught up if it was caught up within this many milliseconds. Voters fetch twice a
/// second.
pub(super) const CAUGHT_UP_MS: i64 = 5_000;

/// A registered broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerDescription {
    /// The broker ID.
    pub id: i32,
    /// The advertised endpoint, if it is valid.
    pub endpoint: Option<Endpoint>,
    /// The broker's `broker.rack`.
    pub rack: Option<String>,
    /// Whether the controller has fenced the broker, which is then offline.
    pub is_fenced: bool,
}

/// The log of one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaLog {
    /// The partition.
    pub partition: TopicPartition,
    /// The size of the log's segments.
    pub bytes: u64,
    /// The number of offsets by which the log end is below the high watermark.
    pub offset_lag: i64,
}

/// The controller quorum, as the active controller sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumDescription {
    /// The active controller.
    pub leader: Option<i32>,
    /// The leader epoch.
    pub epoch: i32,
    /// The high watermark of the metadata log.
    pub high_watermark: i64,
    /// The controllers.
    pub voters: Vec<QuorumReplica>,
    /// The brokers that fetch the metadata log and do not vote.
    pub observers: Vec<QuorumReplica>,
}

/// A replica of the metadata log. Times are on the active controller's clock, since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumReplica {
    /// The node ID.
    pub id: i32,
    /// The log end offset, or -1 if it is unknown.
    pub log_end_offset: i64,
    /// The time of its last fetch.
    pub last_fetch_ms: Option<i64>,
    /// The last time at which it had the leader's whole log.
    pub last_caught_up_ms: Option<i64>,
}

impl QuorumDescription {
    /// The voters that lag behind the active controller or are offline.
    pub fn lagging_voters(&self) -> Vec<i32> {
        let caught_up = |voter: &QuorumReplica| voter.last_caught_up_ms.unwrap_or(-1);
        // The leader is always caught up, so the highest timestamp is the current time on its clock.
        let now = self.voters.iter().map(caught_up).max().unwrap_or_default();
        self.voters
            .iter()
            .filter(|voter| caught_up(voter) < now - CAUGHT_UP_MS)
            .map(|voter| voter.id)
            .collect()
    }
}

/// A feature with levels (KIP-584), such as `metadata.version`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Feature {
    /// The feature's name.
    pub name: String,
    /// The lowest level that the connected broker supports.
    pub min_level: i16,
    /// The highest level that the connected broker supports.
    pub max_level: i16,
    /// The level that the cluster uses, or 0 if the feature is off.
    pub finalized_level: i16,
}

impl Admin {
    /// The registered brokers, sorted by ID. A cluster older than Kafka 4.0 does not report fenced brokers.
    pub fn brokers(&mut self) -> BoxFuture<'_, Result<Vec<BrokerDescription>, AdminError>> {
        Box::pin(async move {
            let version = self.link.version::<DescribeClusterRequest>(i16::MAX);
            let include_fenced_brokers = version.is_some_and(|version| version >= 2);
            let response =
                self.call(&DescribeClusterRequest { include_fenced_brokers, ..Default::default() }).await?;
            check(response.error_code, response.error_message)?;
            let brokers = response.brokers.into_iter().map(|broker| BrokerDescription {
                id: broker.broker_id,
                endpoint: Endpoint::from_response(&broker.host, broker.port),
                rack: broker.rack,
                is_fenced: broker.is_fenced,
            });
            let mut brokers: Vec<BrokerDescription> = brokers.collect();
            brokers.sort_unstable_by_key(|broker| broker.id);
            Ok(brokers)
        })
    }

    /// Removes a broker's registration. Its replicas stay assigned to it.
    pub async fn unregister_broker(&mut self, broker_id: i32) -> Result<(), AdminError> {
        let request = UnregisterBrokerRequest { broker_id };
        let (response, was_repeated) = self.call_controller(&request, |response| response.error_code).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::BrokerIdNotRegistered if was_repeated => Ok(()),
            _ => check(response.error_code, response.error_message),
        }
    }

    /// Removes a controller's registration. It does not change the voters, and a running controller registers
    /// again. The cluster needs `metadata.version` 4.4-IV2.
    pub async fn unregister_controller(&mut self, controller_id: i32) -> Result<(), AdminError> {
        let request = UnregisterControllerRequest { controller_id };
        let (response, was_repeated) = self.call_controller(&request, |response| response.error_code).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::ControllerIdNotRegistered if was_repeated => Ok(()),
            _ => check(response.error_code, response.error_message),
        }
    }

    pub(super) async fn fenced_endpoints(&mut self) -> BTreeMap<i32, Endpoint> {
        let (fenced, live): (Vec<_>, Vec<_>) =
            self.brokers().await.unwrap_or_default().into_iter().partition(|broker| broker.is_fenced);
        // The replacement of a broker may have its endpoint.
        let own =
            fenced.into_iter().filter(|broker| live.iter().all(|other| other.endpoint != broker.endpoint));
        own.filter_map(|broker| Some((broker.id, broker.endpoint?))).collect_by_insert()
    }

    /// Describes the quorum. With no active controller, the broker delays this response and all later ones on
    /// the same connection, so the request uses a separate connection and times out after three seconds.
    pub fn quorum(&self) -> impl Future<Output = Result<QuorumDescription, AdminError>> + use<> {
        let connecting = self.connect_again();
        async move { connecting.await?.into_quorum().await }
    }

    fn into_quorum(self) -> BoxFuture<'static, Result<QuorumDescription, AdminError>> {
        Box::pin(async move { Ok(quorum_description(&self.describe_quorum().await?.0)) })
    }

    /// The metadata partition, and the voters' listeners.
    pub(super) async fn describe_quorum(mut self) -> Result<(AnsweredPartitionData, Vec<Node>), AdminError> {
        self.config.request_timeout = QUORUM_TIMEOUT;
        let partitions = vec![RequestedPartitionData { partition_index: 0 }];
        let topics = vec![RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions }];
        let response = self.call(&DescribeQuorumRequest { topics }).await?;
        check(response.error_code, response.error_message)?;
        let partition = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let partition = partition.ok_or_else(AdminError::omitted)?;
        check(partition.error_code, partition.error_message.clone())?;
        Ok((partition, response.nodes))
    }

    /// The features that the connected broker supports, sorted by name.
    pub fn features(&mut self) -> BoxFuture<'_, Result<Vec<Feature>, AdminError>> {
        Box::pin(async move {
            let response = self.call(&crate::link::api_versions_request()).await?;
            check(response.error_code, None)?;
            let finalized: BTreeMap<String, i16> = response
                .finalized_features
                .into_iter()
                .map(|level| (level.name, level.max_version_level))
                .collect_by_insert();
            let features = response.supported_features.into_iter().map(|supported| Feature {
                finalized_level: finalized.get(&supported.name).copied().unwrap_or(0),
                name: supported.name,
                min_level: supported.min_version,
                max_level: supported.max_version,
            });
            let mut features: Vec<Feature> = features.collect();
            features.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            Ok(features)
        })
    }

    /// Sets a feature's finalized level. `allow_downgrade` allows a lower level if no metadata is lost.
    pub async fn update_feature(
        &mut self,
        name: &str,
        level: i16,
        allow_downgrade: bool,
    ) -> Result<(), AdminError> {
        if self.link.version::<UpdateFeaturesRequest>(i16::MAX) == Some(0) {
            return Err(AdminError::Failed(CallError::Unspoken));
        }
        let update = FeatureUpdateKey {
            feature: name.to_owned(),
            max_version_level: level,
            // Kafka's UPGRADE and SAFE_DOWNGRADE.
            upgrade_type: if allow_downgrade { 2 } else { 1 },
            ..Default::default()
        };
        let timeout_ms = self.timeout_ms();
        let request =
            UpdateFeaturesRequest { timeout_ms, feature_updates: vec![update], validate_only: false };
        let (response, _) = self.call_controller(&request, |response| response.error_code).await?;
        check(response.error_code, response.error_message)?;
        response.results.into_iter().try_for_each(|result| check(result.error_code, result.error_message))
    }
}

fn quorum_description(partition: &AnsweredPartitionData) -> QuorumDescription {
    QuorumDescription {
        leader: Some(partition.leader_id).filter(|leader| *leader >= 0),
        epoch: partition.leader_epoch,
        high_watermark: partition.high_watermark,
        voters: partition.current_voters.iter().map(quorum_replica).collect(),
        observers: partition.observers.iter().map(quorum_replica).collect(),
    }
}

fn quorum_replica(state: &ReplicaState) -> QuorumReplica {
    let known = |timestamp: i64| (timestamp >= 0).then_some(timestamp);
    QuorumReplica {
        id: state.replica_id,
        log_end_offset: state.log_end_offset,
        last_fetch_ms: known(state.last_fetch_timestamp),
        last_caught_up_ms: known(state.last_caught_up_timestamp),
    }
}
