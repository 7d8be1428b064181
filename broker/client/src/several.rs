//! Builds Produce and Fetch requests for several partitions, and finds a partition in their responses.
//!
//! Adjacent partitions of the same topic share one topic entry. Results are looked up by topic and partition,
//! because a broker may return them in any order.

use crate::single::{FetchLimits, Topic};
use bytes::Bytes;
use model::{Offset, PartitionIndex};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
};

/// A partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicPartition {
    /// The topic.
    pub topic: Topic,
    /// The partition index.
    pub partition: PartitionIndex,
}

/// Builds a Produce request with one batch for each partition.
pub fn produce(batches: &[(TopicPartition, Bytes)], acks: i16, timeout_ms: i32) -> ProduceRequest {
    let mut topic_data: Vec<TopicProduceData> = Vec::new();
    for (TopicPartition { topic, partition }, batch) in batches {
        let data = PartitionProduceData { index: partition.0, records: Some(batch.clone()) };
        match topic_data.last_mut().filter(|last| last.name == topic.name) {
            Some(last) => last.partition_data.push(data),
            None => topic_data.push(TopicProduceData {
                name: topic.name.clone(),
                topic_id: topic.id.0,
                partition_data: vec![data],
            }),
        }
    }
    ProduceRequest { transactional_id: None, acks, timeout_ms, topic_data }
}

/// Finds the result for one partition in a Produce response.
pub fn produced<'a>(
    response: &'a ProduceResponse,
    target: &TopicPartition,
) -> Option<&'a PartitionProduceResponse> {
    response
        .responses
        .iter()
        // Old versions carry only the topic name, and new versions only the topic ID.
        .filter(|entry| {
            entry.name == target.topic.name || (entry.name.is_empty() && entry.topic_id == target.topic.id.0)
        })
        .flat_map(|entry| &entry.partition_responses)
        .find(|entry| entry.index == target.partition.0)
}

/// Builds a sessionless Fetch request with an offset for each partition. `limits.max_bytes` is also the limit
/// per partition.
pub fn fetch(wanted: &[(TopicPartition, Offset)], limits: FetchLimits) -> FetchRequest {
    let mut topics: Vec<FetchTopic> = Vec::new();
    for (TopicPartition { topic, partition }, from) in wanted {
        let wanted = FetchPartition {
            partition: partition.0,
            fetch_offset: from.0,
            partition_max_bytes: limits.max_bytes,
            ..Default::default()
        };
        match topics.last_mut().filter(|last| last.topic == topic.name) {
            Some(last) => last.partitions.push(wanted),
            None => topics.push(FetchTopic {
                topic: topic.name.clone(),
                topic_id: topic.id.0,
                partitions: vec![wanted],
            }),
        }
    }
    FetchRequest {
        max_wait_ms: limits.max_wait_ms,
        min_bytes: limits.min_bytes,
        max_bytes: limits.max_bytes,
        session_id: 0,
        session_epoch: -1,
        topics,
        ..Default::default()
    }
}

/// Finds the data for one partition in a Fetch response.
pub fn fetched<'a>(response: &'a FetchResponse, target: &TopicPartition) -> Option<&'a PartitionData> {
    response
        .responses
        .iter()
        .filter(|entry| {
            entry.topic == target.topic.name
                || (entry.topic.is_empty() && entry.topic_id == target.topic.id.0)
        })
        .flat_map(|entry| &entry.partitions)
        .find(|entry| entry.partition_index == target.partition.0)
}
