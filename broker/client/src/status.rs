//! Collects cluster status with standard Kafka requests: live brokers, under-replicated partitions and
//! consumer lag.
//!
//! Each broker is queried for its own log sizes and groups. An unresponsive broker is reported as such and
//! does not prevent the others from being reported.

use crate::admin::{Admin, AdminError, PartitionDescription, TOPIC_RESOURCE, TopicDescription};
use crate::endpoint::Endpoint;
use crate::error::CallError;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_quorum::{
    AnsweredPartitionData, DescribeQuorumRequest, ReplicaState, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::metadata::{MetadataRequest, MetadataResponse};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};

/// The topic whose leader is the active controller.
const METADATA_TOPIC: &str = "__cluster_metadata";
/// The topic config for the minimum ISR size that `acks=all` requires.
const MIN_IN_SYNC: &str = "min.insync.replicas";
/// The timeout for DescribeQuorum. It is longer than a controller election takes.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(3);
/// A voter counts as caught up if it was caught up within this many milliseconds. Voters fetch twice a
/// second.
const CAUGHT_UP_MS: i64 = 5_000;
/// The ListOffsets timestamp for the latest offset.
const LATEST_TIMESTAMP: i64 = -1;

/// The current state of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterStatus {
    /// The cluster ID, if the broker reported one.
    pub cluster_id: Option<String>,
    /// The active controller, if any. Without one, the other fields show the metadata that the last
    /// controller committed.
    pub controller: Option<i32>,
    /// The controllers that lag behind the active controller or are offline.
    pub behind: Vec<i32>,
    /// The live brokers, plus the offline brokers that have replicas.
    pub brokers: Vec<BrokerStatus>,
    /// All topics, sorted by name.
    pub topics: Vec<TopicDescription>,
    /// The `min.insync.replicas` of topics with offline or under-replicated partitions, where the broker
    /// reported it.
    pub min_in_sync: BTreeMap<String, usize>,
    /// All groups, sorted by name.
    pub groups: Vec<GroupStatus>,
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
    /// The total lag in records, over all partitions with a committed offset.
    pub lag: u64,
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

/// The state of the controller quorum. It is empty if unknown.
#[derive(Default)]
struct Quorum {
    leader: Option<i32>,
    behind: Vec<i32>,
}

/// Offsets by topic and partition.
type PartitionOffsets = BTreeMap<(String, i32), i64>;

impl<R: Runtime> Admin<R> {
    /// Collects the cluster's status, querying every broker. The client needs Describe on the cluster.
    pub async fn status(&mut self) -> Result<ClusterStatus, AdminError> {
        let topics = self.topics().await?;
        let request = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
        let response = self.call(&request).await?;
        let Quorum { leader: controller, behind } = self.quorum(&response).await?;
        let min_in_sync = self.min_in_sync(&topics).await;
        let mut peers = self.peers(&response).await;
        let mut brokers = Vec::new();
        let mut groups = Vec::new();
        for (id, endpoint, peer) in &mut peers {
            let bytes = match peer {
                Some(peer) => {
                    groups.extend(peer.coordinated_groups(&topics).await);
                    peer.local_log_bytes().await
                }
                None => None,
            };
            brokers.push(BrokerStatus { id: *id, endpoint: Some(endpoint.clone()), bytes });
        }
        let replicas = topics.iter().flat_map(|topic| &topic.partitions).flat_map(|at| &at.replicas);
        let offline: BTreeSet<i32> =
            replicas.copied().filter(|id| brokers.iter().all(|broker| broker.id != *id)).collect();
        brokers.extend(offline.into_iter().map(|id| BrokerStatus { id, endpoint: None, bytes: None }));
        brokers.sort_by_key(|broker| broker.id);
        let end_offsets = end_offsets(&mut peers, &topics, &groups).await;
        let mut groups: Vec<GroupStatus> =
            groups.into_iter().map(|group| group.into_status(&end_offsets)).collect();
        groups.sort_by(|a, b| a.name.cmp(&b.name));
        let cluster_id = response.cluster_id;
        Ok(ClusterStatus { cluster_id, controller, behind, brokers, topics, min_in_sync, groups })
    }

    /// Fetches `min.insync.replicas` for topics with offline or under-replicated partitions.
    async fn min_in_sync(&mut self, topics: &[TopicDescription]) -> BTreeMap<String, usize> {
        let is_degraded = |topic: &&TopicDescription| {
            topic.partitions.iter().any(PartitionDescription::is_offline_or_under_replicated)
        };
        let resource = |topic: &TopicDescription| DescribeConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name: topic.name.clone(),
            configuration_keys: Some(vec![MIN_IN_SYNC.to_owned()]),
        };
        let resources: Vec<_> = topics.iter().filter(is_degraded).map(resource).collect();
        if resources.is_empty() {
            return BTreeMap::new();
        }
        let request = DescribeConfigsRequest { resources, ..DescribeConfigsRequest::default() };
        let Ok(response) = self.call(&request).await else { return BTreeMap::new() };
        let values = response.results.into_iter().filter_map(|topic| {
            let config = topic.configs.into_iter().find(|config| config.name == MIN_IN_SYNC)?;
            Some((topic.resource_name, config.value?.parse::<usize>().ok()?))
        });
        values.collect()
    }

    /// Connects to each broker. The connection is `None` for an unreachable one.
    async fn peers(&self, metadata: &MetadataResponse) -> Vec<(i32, Endpoint, Option<Admin<R>>)> {
        let mut peers = Vec::new();
        for broker in &metadata.brokers {
            let Some(endpoint) = Endpoint::from_response(&broker.host, broker.port) else { continue };
            peers.push((broker.node_id, endpoint.clone(), self.connect_to(endpoint).await.ok()));
        }
        peers
    }

    /// Describes the quorum. With no active controller, the broker delays this response and all later ones on
    /// the same connection, so the request uses a separate connection and a short timeout.
    async fn quorum(&self, metadata: &MetadataResponse) -> Result<Quorum, AdminError> {
        let Ok(mut admin) = self.connect_with_timeout(QUORUM_TIMEOUT).await else {
            return Ok(Quorum::default());
        };
        let partitions = vec![RequestedPartitionData { partition_index: 0 }];
        let topics = vec![RequestedTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions }];
        Ok(match admin.call(&DescribeQuorumRequest { topics }).await {
            Ok(response) if response.error_code == ErrorCode::ClusterAuthorizationFailed as i16 => {
                return Err(AdminError::Refused { code: ErrorCode::ClusterAuthorizationFailed, words: None });
            }
            Ok(response) => {
                let partition = response.topics.first().and_then(|topic| topic.partitions.first());
                partition.map(Quorum::from_partition).unwrap_or_default()
            }
            // An older Kafka has no DescribeQuorum and reports the controller in Metadata.
            Err(AdminError::Failed(CallError::Unspoken)) => {
                Quorum { leader: Some(metadata.controller_id).filter(|id| *id >= 0), behind: Vec::new() }
            }
            Err(_) => Quorum::default(),
        })
    }

    async fn local_log_bytes(&mut self) -> Option<u64> {
        let response = self.call(&DescribeLogDirsRequest { topics: None }).await.ok()?;
        let logs = response
            .results
            .iter()
            .flat_map(|directory| &directory.topics)
            .flat_map(|topic| &topic.partitions);
        Some(logs.map(|log| log.partition_size.max(0).unsigned_abs()).sum())
    }

    /// The groups that this broker coordinates. Returns none if a request fails.
    async fn coordinated_groups(&mut self, topics: &[TopicDescription]) -> Vec<GroupOffsets> {
        let Ok(listed) = self.call(&ListGroupsRequest::default()).await else { return Vec::new() };
        let names: Vec<String> = listed.groups.into_iter().map(|group| group.group_id).collect();
        let request = DescribeGroupsRequest { groups: names, ..DescribeGroupsRequest::default() };
        let Ok(described) = self.call(&request).await else { return Vec::new() };
        let mut found = Vec::new();
        for group in described.groups {
            let committed = self.committed(&group.group_id, topics).await.unwrap_or_default();
            let (name, state, members) = (group.group_id, group.group_state, group.members.len());
            found.push(GroupOffsets { name, state, members, committed });
        }
        found
    }

    async fn committed(&mut self, group: &str, topics: &[TopicDescription]) -> Option<PartitionOffsets> {
        let group =
            OffsetFetchRequestGroup { group_id: group.to_owned(), topics: None, ..Default::default() };
        let request = OffsetFetchRequest { groups: vec![group], ..OffsetFetchRequest::default() };
        let response = self.call(&request).await.ok()?;
        let mut committed = PartitionOffsets::new();
        for topic in response.groups.into_iter().flat_map(|group| group.topics) {
            // From version 10 on, the response identifies the topic by ID.
            let named = topics.iter().find(|known| known.name == topic.name || known.id.0 == topic.topic_id);
            let Some(named) = named else { continue };
            for partition in topic.partitions.iter().filter(|partition| partition.committed_offset >= 0) {
                committed.insert((named.name.clone(), partition.partition_index), partition.committed_offset);
            }
        }
        Some(committed)
    }

    /// The latest offsets of partitions that this broker leads.
    async fn local_end_offsets(&mut self, partitions: &[(String, i32)]) -> PartitionOffsets {
        let topics = partitions.iter().map(|(name, index)| ListOffsetsTopic {
            name: name.clone(),
            partitions: vec![ListOffsetsPartition {
                partition_index: *index,
                timestamp: LATEST_TIMESTAMP,
                ..ListOffsetsPartition::default()
            }],
        });
        let request = ListOffsetsRequest { replica_id: -1, topics: topics.collect(), ..Default::default() };
        let Ok(response) = self.call(&request).await else { return PartitionOffsets::new() };
        let mut end_offsets = PartitionOffsets::new();
        for topic in response.topics {
            for partition in topic.partitions {
                if partition.error_code == ErrorCode::None as i16 {
                    end_offsets.insert((topic.name.clone(), partition.partition_index), partition.offset);
                }
            }
        }
        end_offsets
    }
}

impl Quorum {
    fn from_partition(partition: &AnsweredPartitionData) -> Quorum {
        let caught_up = |voter: &ReplicaState| voter.last_caught_up_timestamp;
        // The leader is always caught up, so the highest timestamp is the current time on its clock.
        let now = partition.current_voters.iter().map(caught_up).max().unwrap_or_default();
        let is_behind = |voter: &&ReplicaState| caught_up(voter) < now - CAUGHT_UP_MS;
        Quorum {
            leader: Some(partition.leader_id).filter(|leader| *leader >= 0),
            behind: partition.current_voters.iter().filter(is_behind).map(|voter| voter.replica_id).collect(),
        }
    }
}

/// A group and its committed offsets, before its lag is computed.
struct GroupOffsets {
    name: String,
    state: String,
    members: usize,
    committed: PartitionOffsets,
}

impl GroupOffsets {
    fn into_status(self, end_offsets: &PartitionOffsets) -> GroupStatus {
        let lags = self.committed.iter().filter_map(|(key, at)| Some((end_offsets.get(key)? - at).max(0)));
        let lag = lags.map(i64::unsigned_abs).sum();
        GroupStatus { name: self.name, state: self.state, members: self.members, lag }
    }
}

/// Queries the leaders for the latest offsets of the partitions that `groups` read.
async fn end_offsets<R: Runtime>(
    peers: &mut [(i32, Endpoint, Option<Admin<R>>)],
    topics: &[TopicDescription],
    groups: &[GroupOffsets],
) -> PartitionOffsets {
    let read: BTreeSet<&(String, i32)> = groups.iter().flat_map(|group| group.committed.keys()).collect();
    let mut by_leader: BTreeMap<i32, Vec<(String, i32)>> = BTreeMap::new();
    for topic in topics {
        for partition in &topic.partitions {
            let key = (topic.name.clone(), partition.index);
            if let Some(leader) = partition.leader.filter(|_| read.contains(&key)) {
                by_leader.entry(leader).or_default().push(key);
            }
        }
    }
    let mut end_offsets = PartitionOffsets::new();
    for (id, _, peer) in peers {
        if let (Some(peer), Some(led)) = (peer, by_leader.get(id)) {
            end_offsets.extend(peer.local_end_offsets(led).await);
        }
    }
    end_offsets
}

#[cfg(test)]
#[path = "status_test.rs"]
mod tests;
