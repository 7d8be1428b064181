//! Builds requests for a single partition or topic, and extracts the result from their responses.
//!
//! Most requests from tests, peers and tools concern one partition, which the protocol wraps in nested lists.
//! The extractors return `None` if the response omits the partition. That is a broker bug, which the caller
//! must handle.

use crate::several::{self, TopicPartition};
use bytes::Bytes;
use model::{Offset, PartitionIndex, TopicId, Uuid};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::messages::fetch::{FetchRequest, FetchResponse, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic,
};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::produce::{PartitionProduceResponse, ProduceRequest, ProduceResponse};

/// A topic's name and ID. The request version determines which one is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// The topic name.
    pub name: String,
    /// The topic ID, or zero if it is unknown. Old request versions do not need it.
    pub id: TopicId,
}

/// The wait and size limits of a Fetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchLimits {
    /// The maximum time the broker waits for `min_bytes`, in milliseconds.
    pub max_wait_ms: i32,
    /// The number of bytes that the broker waits for.
    pub min_bytes: i32,
    /// The maximum number of bytes to return. The first batch is returned even if it is larger.
    pub max_bytes: i32,
}

/// Builds a Produce request with one batch.
pub fn produce(
    topic: &Topic,
    partition: PartitionIndex,
    acks: i16,
    timeout_ms: i32,
    batch: Bytes,
) -> ProduceRequest {
    several::produce(&[(TopicPartition { topic: topic.clone(), partition }, batch)], acks, timeout_ms)
}

/// Returns the partition's result from a Produce response.
pub fn produced(response: &ProduceResponse) -> Option<&PartitionProduceResponse> {
    response.responses.first()?.partition_responses.first()
}

/// Builds a sessionless Fetch request for one partition, starting at `from`.
pub fn fetch(topic: &Topic, partition: PartitionIndex, from: Offset, limits: FetchLimits) -> FetchRequest {
    several::fetch(&[(TopicPartition { topic: topic.clone(), partition }, from)], limits)
}

/// Returns the partition's data. Also returns `None` if the response has a top-level `error_code`.
pub fn fetched(response: &FetchResponse) -> Option<&PartitionData> {
    response.responses.first()?.partitions.first()
}

/// Builds a ListOffsets request for a timestamp, or for a special value (-1 for latest, -2 for earliest).
pub fn list_offsets(topic: &Topic, partition: PartitionIndex, timestamp: i64) -> ListOffsetsRequest {
    let wanted = ListOffsetsPartition { partition_index: partition.0, timestamp, ..Default::default() };
    let topic = ListOffsetsTopic { name: topic.name.clone(), partitions: vec![wanted] };
    ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() }
}

/// Returns the partition's result from a ListOffsets response.
pub fn listed(response: &ListOffsetsResponse) -> Option<&ListOffsetsPartitionResponse> {
    response.topics.first()?.partitions.first()
}

/// Builds a CreateTopics request for one topic with replication factor 1.
pub fn create_topic(
    name: &str,
    partitions: i32,
    configs: &[(String, String)],
    timeout_ms: i32,
) -> CreateTopicsRequest {
    let configs = configs
        .iter()
        .map(|(name, value)| CreatableTopicConfig { name: name.clone(), value: Some(value.clone()) })
        .collect();
    let topic = CreatableTopic {
        name: name.to_string(),
        num_partitions: partitions,
        replication_factor: 1,
        assignments: Vec::new(),
        configs,
    };
    CreateTopicsRequest { topics: vec![topic], timeout_ms, validate_only: false }
}

/// Returns the topic's result from a CreateTopics response.
pub fn created(response: &CreateTopicsResponse) -> Option<&CreatableTopicResult> {
    response.topics.first()
}

/// Builds a Metadata request for all topics: a null list from version 1 on, an empty list in version 0.
pub fn all_topics(version: i16) -> MetadataRequest {
    let topics = (version == 0).then(Vec::new);
    MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() }
}

/// Builds a Metadata request for one topic without auto-creation. Use version 4 or later, because older
/// versions would create the topic.
pub fn one_topic(name: &str) -> MetadataRequest {
    let topic = MetadataRequestTopic { topic_id: Uuid::ZERO, name: Some(name.to_string()) };
    MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation: false, ..Default::default() }
}
