//! Collects cluster status with standard Kafka requests: live brokers, under-replicated partitions and
//! consumer lag.
//!
//! The client queries the quorum, the log sizes and the groups concurrently. An unresponsive broker is
//! reported as such and does not prevent the others from being reported.

use crate::admin::{
    Admin, AdminError, LogDirDescription, LogDirDescriptions, PartitionDescription, QuorumDescription,
    TopicDescription, TotalLag,
};
use crate::endpoint::Endpoint;
use crate::error::CallError;
use futures_util::future::BoxFuture;
use futures_util::future::join3;
use std::collections::{BTreeMap, BTreeSet};

/// The topic config for the minimum ISR size that `acks=all` requires.
const MIN_IN_SYNC: &str = "min.insync.replicas";

/// The current state of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterStatus {
    /// The cluster ID, if the broker reported one.
    pub cluster_id: Option<String>,
    /// The active controller, if any. Without one, the other fields show the metadata that the last
    /// controller committed.
    pub controller: Option<i32>,
    /// The controllers that lag behind the active controller or are offline.
    pub behind: Vec<i32>,
    /// The number of voters in the controller quorum, or 0 if it is unknown.
    pub voters: usize,
    /// The live brokers, plus the offline brokers that have replicas.
    pub brokers: Vec<BrokerStatus>,
    /// All topics, sorted by name. Their partitions omit the replicas that a reassignment is adding.
    pub topics: Vec<TopicDescription>,
    /// The `min.insync.replicas` of topics with offline or under-replicated partitions, where the broker
    /// reported it.
    pub min_in_sync: BTreeMap<String, usize>,
    /// All groups, sorted by name.
    pub groups: Vec<GroupStatus>,
    /// The log directories of the live brokers.
    pub directories: LogDirDescriptions,
    /// The number of partitions that are being reassigned.
    pub moving_partitions: usize,
}

/// The current state of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerStatus {
    /// The broker ID.
    pub id: i32,
    /// The broker's endpoint, or `None` if it is offline.
    pub endpoint: Option<Endpoint>,
    /// The total size of its logs in bytes, or `None` if it did not respond.
    pub bytes: Option<u64>,
}

/// The current state of a consumer group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    /// The group ID.
    pub name: String,
    /// The group state as Kafka names it, such as `Stable`.
    pub state: String,
    /// The number of members.
    pub members: usize,
    /// The total lag in records, over all partitions with a committed offset or, in a share group, a start
    /// offset.
    pub lag: TotalLag,
}

impl ClusterStatus {
    /// Whether all controllers, brokers and replicas are online and in sync. Consumer lag is ignored.
    pub fn is_healthy(&self) -> bool {
        let mut partitions = self.topics.iter().flat_map(|topic| &topic.partitions);
        self.controller.is_some()
            && self.behind.is_empty()
            && self.brokers.iter().all(|broker| broker.bytes.is_some())
            && !partitions.any(PartitionDescription::is_offline_or_under_replicated)
    }

    /// Whether a partition's ISR is so small that its leader rejects `acks=all`. As in Kafka,
    /// `min.insync.replicas` is capped at the replication factor.
    pub fn is_under_min_isr(&self, topic: &str, at: &PartitionDescription) -> bool {
        self.min_in_sync.get(topic).is_some_and(|min| at.in_sync.len() < at.replicas.len().min(*min))
    }
}

impl Admin {
    /// Collects the cluster's status, querying every broker. The client needs Describe on the cluster.
    pub fn status(&mut self) -> BoxFuture<'_, Result<ClusterStatus, AdminError>> {
        Box::pin(async move {
            let metadata = self.metadata(Some(Vec::new()), false).await?;
            // A broker handles the requests of one connection in order, so each query has its own client.
            let mut for_sizes = self.connect_again().await?;
            let (quorum, logs, topics_and_groups) =
                join3(self.quorum(), for_sizes.log_dirs_of(None), self.topics_and_groups()).await;
            let (logs, (topics, moving_partitions, groups)) = (logs?, topics_and_groups?);
            let quorum = match quorum {
                Ok(quorum) => quorum,
                Err(error) if error.is_denied() => return Err(error),
                // An older Kafka has no DescribeQuorum and reports the controller in Metadata.
                Err(AdminError::Failed(CallError::Unspoken)) => {
                    let leader = Some(metadata.controller_id).filter(|id| *id >= 0);
                    QuorumDescription { leader, ..QuorumDescription::default() }
                }
                Err(_) => QuorumDescription::default(),
            };

            let replicas = topics.iter().flat_map(|topic| &topic.partitions).flat_map(|at| &at.replicas);
            let ids: BTreeSet<i32> =
                replicas.copied().chain(metadata.brokers.iter().map(|live| live.node_id)).collect();
            let brokers = ids.into_iter().map(|id| {
                let live = metadata.brokers.iter().find(|live| live.node_id == id);
                let endpoint = live.and_then(|live| Endpoint::from_response(&live.host, live.port));
                let directories = logs.get(&id).and_then(|logs| logs.as_ref().ok());
                let bytes = directories.map(|all| all.iter().map(LogDirDescription::stored_bytes).sum());
                BrokerStatus { id, endpoint, bytes }
            });
            let brokers = brokers.collect();
            Ok(ClusterStatus {
                cluster_id: metadata.cluster_id,
                controller: quorum.leader,
                behind: quorum.lagging_voters(),
                voters: quorum.voters.len(),
                brokers,
                min_in_sync: self.min_in_sync(&topics).await,
                topics,
                groups,
                directories: logs,
                moving_partitions,
            })
        })
    }

    /// Fetches `min.insync.replicas` for topics with offline or under-replicated partitions.
    async fn min_in_sync(&mut self, topics: &[TopicDescription]) -> BTreeMap<String, usize> {
        let is_degraded = |topic: &&TopicDescription| {
            topic.partitions.iter().any(PartitionDescription::is_offline_or_under_replicated)
        };
        let degraded: Vec<String> =
            topics.iter().filter(is_degraded).map(|topic| topic.name.clone()).collect();
        let values = self.topic_config_values(&degraded, &[MIN_IN_SYNC]).await.unwrap_or_default();
        values
            .into_iter()
            .filter_map(|(topic, values)| Some((topic, values.get(MIN_IN_SYNC)?.parse().ok()?)))
            .collect()
    }

    /// The topics, the number of their moving partitions, and the groups.
    async fn topics_and_groups(
        &mut self,
    ) -> Result<(Vec<TopicDescription>, usize, Vec<GroupStatus>), AdminError> {
        let (mut topics, moves) = self.topics_and_moves().await?;
        let moving_partitions = moves.exclude_adding(&mut topics);
        let listed = self.list_groups().await?.groups;
        let with_members: Vec<String> =
            listed.iter().filter(|group| !group.is_empty()).map(|group| group.id.clone()).collect();
        let described = self.describe_groups(&with_members).await?;
        let lags = self.listed_lags(&listed, Some(&topics)).await?;
        let groups = listed.into_iter().map(|group| {
            let description = described.get(&group.id).and_then(|group| group.as_ref().ok());
            GroupStatus {
                members: description.map_or(0, |group| group.members.len()),
                lag: lags
                    .get(&group.id)
                    .and_then(|lag| lag.as_ref().ok())
                    .map_or(TotalLag::Unknown, |lag| lag.total()),
                state: description.map_or(group.state, |group| group.state.clone()),
                name: group.id,
            }
        });
        Ok((topics, moving_partitions, groups.collect()))
    }
}

#[cfg(test)]
#[path = "status_test.rs"]
mod tests;
