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
pub struct Place {
    /// The topic.
    pub topic: Topic,
    /// The partition index.
    pub partition: PartitionIndex,
}

/// Builds a Produce request with one batch for each partition.
pub fn produce(batches: &[(Place, Bytes)], acks: i16, timeout_ms: i32) -> ProduceRequest {
    let mut topic_data: Vec<TopicProduceData> = Vec::new();
    for (Place { topic, partition }, batch) in batches {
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
pub fn produced<'a>(response: &'a ProduceResponse, place: &Place) -> Option<&'a PartitionProduceResponse> {
    response
        .responses
        .iter()
        // Old versions carry only the topic name, and new versions only the topic ID.
        .filter(|told| {
            told.name == place.topic.name || (told.name.is_empty() && told.topic_id == place.topic.id.0)
        })
        .flat_map(|told| &told.partition_responses)
        .find(|told| told.index == place.partition.0)
}

/// Builds a sessionless Fetch request with an offset for each partition. `limits.max_bytes` is also the limit
/// per partition.
pub fn fetch(wanted: &[(Place, Offset)], limits: FetchLimits) -> FetchRequest {
    let mut topics: Vec<FetchTopic> = Vec::new();
    for (Place { topic, partition }, from) in wanted {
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
pub fn fetched<'a>(response: &'a FetchResponse, place: &Place) -> Option<&'a PartitionData> {
    response
        .responses
        .iter()
        .filter(|told| {
            told.topic == place.topic.name || (told.topic.is_empty() && told.topic_id == place.topic.id.0)
        })
        .flat_map(|told| &told.partitions)
        .find(|told| told.partition_index == place.partition.0)
}
