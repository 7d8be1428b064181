//! Describes both tiers of tiered topics.
//!
//! A Tidemark leader reports everything in DescribeLogDirs. For Apache Kafka, and for a client without
//! Describe on the cluster, the offsets come from ListOffsets, and the remote bytes stay unknown.

use super::routing::by_topic;
use super::{Admin, AdminError, TopicDescription, TopicPartition};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::messages::describe_corrupt_logs::{DescribeCorruptLogsRequest, TieredLog};
use protocol::messages::describe_log_dirs::DescribableLogDirTopic;
use std::collections::{BTreeMap, BTreeSet};

/// The topic config that enables tiered storage.
pub const TIERED_CONFIG: &str = model::config::TieredTopic::ENABLE;

/// The timestamps with which ListOffsets asks for the log start offset, the local start offset and the last
/// tiered offset.
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;

/// Both tiers of a partition, according to its leader. What the leader has not reported is `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionTiers {
    /// The first offset in either tier.
    pub log_start: Option<i64>,
    /// The first offset on the leader's disk.
    pub local_start: Option<i64>,
    /// The last offset in the object store. It is also `None` if the store has none.
    pub last_tiered: Option<i64>,
    /// The size of the leader's local segments.
    pub local_bytes: Option<u64>,
    /// The size of the segments in the object store. Some of them may also be local.
    pub remote_bytes: Option<u64>,
    /// What waits for its copy.
    pub copy_lag: Option<CopyLag>,
}

/// The closed segments that the leader has yet to copy to the object store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyLag {
    /// Their number.
    pub segments: u64,
    /// Their size.
    pub bytes: u64,
}

/// The state of some tiered topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TierReport {
    partitions: BTreeMap<TopicPartition, PartitionTiers>,
    /// The error of each broker that has a replica of the topics, and fails to use its object store.
    pub store_failures: BTreeMap<i32, String>,
}

/// Whether these configs of a topic enable tiered storage.
pub fn enables_tiering(configs: &BTreeMap<String, String>) -> bool {
    configs.get(TIERED_CONFIG).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

impl TierReport {
    /// What is known of a partition.
    pub fn of(&self, topic: &str, partition: i32) -> PartitionTiers {
        self.partitions.get(&TopicPartition::new(topic, partition)).copied().unwrap_or_default()
    }
}

impl From<&TieredLog> for PartitionTiers {
    fn from(log: &TieredLog) -> PartitionTiers {
        let known = |number: i64| u64::try_from(number).ok();
        let copy_lag = known(log.copy_lag_segments).zip(known(log.copy_lag_bytes));
        PartitionTiers {
            log_start: Some(log.log_start_offset),
            local_start: Some(log.local_start_offset),
            last_tiered: Some(log.last_tiered_offset).filter(|offset| *offset >= 0),
            local_bytes: known(log.local_bytes),
            remote_bytes: known(log.remote_bytes),
            copy_lag: copy_lag.map(|(segments, bytes)| CopyLag { segments, bytes }),
        }
    }
}

impl Admin {
    /// Describes the partitions of `topics`, which are tiered. A broker that fails leaves its part unknown.
    pub fn describe_tiers<'a>(
        &'a mut self,
        topics: &'a [TopicDescription],
    ) -> BoxFuture<'a, Result<TierReport, AdminError>> {
        Box::pin(async move {
            let (mut report, mut leaders, mut brokers) =
                (TierReport::default(), BTreeMap::new(), BTreeSet::new());
            if topics.is_empty() {
                return Ok(report);
            }
            for topic in topics {
                for (at, name) in topic.partitions.iter().zip(topic.topic_partitions()) {
                    leaders.extend(at.leader.map(|leader| (name, leader)));
                    brokers.extend(at.replicas.iter().copied());
                }
            }
            let named = |it: &TopicDescription| DescribableLogDirTopic {
                topic: it.name.clone(),
                partitions: Vec::new(),
            };
            let request = DescribeCorruptLogsRequest::of(topics.iter().map(named).collect());
            let responses =
                self.call_brokers(brokers.iter().map(|id| (*id, request.clone())).collect()).await;
            for (broker, response) in brokers.into_iter().zip(responses) {
                let Ok(response) = response else {
                    leaders.retain(|_, leader| *leader != broker);
                    continue;
                };
                for log in &response.tiered_logs {
                    let partition = TopicPartition::new(&log.topic, log.partition_index);
                    if leaders.get(&partition) == Some(&broker) {
                        leaders.remove(&partition);
                        report.partitions.insert(partition, log.into());
                    }
                }
                if !response.store_failure.is_empty() {
                    report.store_failures.insert(broker, response.store_failure);
                }
            }
            if !leaders.is_empty() {
                report.partitions.extend(self.list_tiers(&leaders).await?);
            }
            Ok(report)
        })
    }

    /// What Kafka's own requests show of these partitions, each of which has its leader.
    async fn list_tiers(
        &mut self,
        leaders: &BTreeMap<TopicPartition, i32>,
    ) -> Result<BTreeMap<TopicPartition, PartitionTiers>, AdminError> {
        let mut offsets = BTreeMap::new();
        for timestamp in [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED] {
            let partitions = leaders.keys().cloned().collect_by_insert();
            for (partition, listed) in self.list_offsets_at(partitions, None, timestamp, false).await? {
                // A broker that is too old for the timestamp may search for a record with it.
                let listed = listed.ok().flatten().filter(|it| it.timestamp_ms.is_none());
                offsets.extend(listed.map(|it| ((partition, timestamp), it.offset)));
            }
        }
        let request = |broker: &i32| {
            let led = leaders.iter().filter(|(_, leader)| *leader == broker).map(|(at, _)| at);
            let named = |topic, partitions| DescribableLogDirTopic { topic, partitions };
            (*broker, DescribeCorruptLogsRequest::of(by_topic(led, |at| at.partition, named)))
        };
        let brokers: BTreeSet<i32> = leaders.values().copied().collect_by_insert();
        let responses = self.call_brokers(brokers.iter().map(request).collect()).await;
        let mut sizes = BTreeMap::new();
        for topic in responses.into_iter().flatten().flat_map(|it| it.results).flat_map(|dir| dir.topics) {
            for log in topic.partitions.iter().filter(|log| !log.is_future_key) {
                sizes.insert(TopicPartition::new(&topic.name, log.partition_index), log.partition_size);
            }
        }
        let tiers = |at: &TopicPartition| {
            let offset = |timestamp| offsets.get(&(at.clone(), timestamp)).copied();
            PartitionTiers {
                log_start: offset(EARLIEST),
                local_start: offset(EARLIEST_LOCAL),
                last_tiered: offset(LATEST_TIERED),
                local_bytes: sizes.get(at).and_then(|size| u64::try_from(*size).ok()),
                ..PartitionTiers::default()
            }
        };
        Ok(leaders.keys().map(|at| (at.clone(), tiers(at))).collect_by_insert())
    }
}
