//! The offsets and the sizes of partitions, as their leaders report them.

use super::name_of;
use crate::prelude::*;
use client::admin::{Admin, OffsetRange, TopicPartition};
use model::CollectByInsert;
use protocol::messages::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use protocol::messages::metadata::MetadataResponseTopic;
use std::collections::{BTreeMap, BTreeSet};

/// A partition has no entry if its leader did not respond, and no size without Describe on the cluster.
pub(super) struct Usage {
    offsets: BTreeMap<TopicPartition, OffsetRange>,
    bytes: BTreeMap<TopicPartition, u64>,
}

impl Usage {
    pub async fn of(cx: &Context, admin: &mut Admin, topics: &[MetadataResponseTopic]) -> Result<Usage> {
        let (offsets, bytes) = tokio::join!(biased; offsets(admin, topics), sizes(cx, topics));
        Ok(Usage { offsets: offsets?, bytes })
    }

    pub fn offsets(&self, topic: &str, partition: i32) -> Option<&OffsetRange> {
        self.offsets.get(&TopicPartition::new(topic, partition))
    }

    /// The size of the leader's log.
    pub fn bytes(&self, topic: &str, partition: i32) -> Option<u64> {
        self.bytes.get(&TopicPartition::new(topic, partition)).copied()
    }

    /// The number of offsets and the bytes of a topic, each if it is known for all partitions.
    pub fn totals(&self, topic: &MetadataResponseTopic) -> (Option<i64>, Option<u64>) {
        let (name, indexes) = (name_of(topic), topic.partitions.iter().map(|it| it.partition_index));
        let offsets = indexes.clone().map(|index| self.offsets(name, index).map(|it| it.end - it.start));
        (offsets.sum(), indexes.map(|index| self.bytes(name, index)).sum())
    }
}

pub(super) async fn offsets(
    admin: &mut Admin,
    topics: &[MetadataResponseTopic],
) -> Result<BTreeMap<TopicPartition, OffsetRange>> {
    let led: Vec<TopicPartition> = leaders(topics).into_keys().collect();
    let ranges = admin.offset_ranges(&led).await?;
    Ok(ranges.into_iter().filter_map(|(partition, range)| Some((partition, range.ok()?))).collect_by_insert())
}

async fn sizes(cx: &Context, topics: &[MetadataResponseTopic]) -> BTreeMap<TopicPartition, u64> {
    let request = |broker: i32| {
        let wanted = topics.iter().map(|topic| {
            let led = topic.partitions.iter().filter(|it| it.leader_id == broker);
            DescribableLogDirTopic {
                topic: name_of(topic).to_owned(),
                partitions: led.map(|it| it.partition_index).collect(),
            }
        });
        (
            broker,
            DescribeLogDirsRequest { topics: Some(wanted.filter(|it| !it.partitions.is_empty()).collect()) },
        )
    };
    let brokers: BTreeSet<i32> = leaders(topics).into_values().collect_by_insert();
    let responses = cx.call_brokers(brokers.into_iter().map(request).collect()).await;
    let dirs = responses.into_iter().filter_map(|(_, response)| response.ok()).flat_map(|it| it.results);
    let mut sizes = BTreeMap::new();
    for topic in dirs.flat_map(|dir| dir.topics) {
        for log in topic.partitions.iter().filter(|log| !log.is_future_key) {
            sizes.insert(
                TopicPartition::new(&topic.name, log.partition_index),
                log.partition_size.max(0) as u64,
            );
        }
    }
    sizes
}

/// The leader of each partition that has one.
fn leaders(topics: &[MetadataResponseTopic]) -> BTreeMap<TopicPartition, i32> {
    let all = topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |partition| (name_of(topic), partition)));
    let led = all.filter(|(_, partition)| partition.leader_id >= 0);
    led.map(|(topic, it)| (TopicPartition::new(topic, it.partition_index), it.leader_id)).collect_by_insert()
}
