//! Converts between the consumer core's types and the protocol's requests and responses.

use super::aborted::AbortedTransactions;
use super::config::{ConsumerConfig, IsolationLevel};
use super::core::{PartitionResult, Query, TopicPartition};
use crate::metadata::Metadata;
use model::{LeaderEpoch, ProducerId, TopicId};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use std::collections::BTreeMap;

/// The last Fetch version that identifies topics by name. It is used when a topic ID is unknown.
const NAMED_VERSION: i16 = 12;
/// The replica ID that a consumer sends.
const CONSUMER_REPLICA_ID: i32 = -1;

/// A protocol request built from the core's query.
pub(super) enum WireRequest {
    /// A Fetch request and the highest version at which it may be sent.
    Fetch(FetchRequest, i16),
    ListOffsets(ListOffsetsRequest),
    EpochEnds(OffsetForLeaderEpochRequest),
}

pub(super) fn build(
    query: Query,
    config: &ConsumerConfig,
    isolation: IsolationLevel,
    metadata: &Metadata,
) -> WireRequest {
    match query {
        Query::Records(query) => fetch(query, config, isolation, metadata),
        Query::Offsets(query) => {
            let partition = |(index, epoch, timestamp): (i32, LeaderEpoch, i64)| ListOffsetsPartition {
                partition_index: index,
                current_leader_epoch: epoch.0,
                timestamp,
            };
            let topics = by_topic(query, partition);
            let topics = topics.map(|(name, partitions)| ListOffsetsTopic { name, partitions });
            let topics = topics.collect();
            WireRequest::ListOffsets(ListOffsetsRequest {
                replica_id: CONSUMER_REPLICA_ID,
                isolation_level: isolation.wire(),
                topics,
                ..ListOffsetsRequest::default()
            })
        }
        Query::EpochEnds(query) => {
            let partition = |(partition, epoch, last): (i32, LeaderEpoch, LeaderEpoch)| {
                OffsetForLeaderPartition { partition, current_leader_epoch: epoch.0, leader_epoch: last.0 }
            };
            let topics = by_topic(query, partition);
            let topics = topics.map(|(topic, partitions)| OffsetForLeaderTopic { topic, partitions });
            WireRequest::EpochEnds(OffsetForLeaderEpochRequest {
                replica_id: CONSUMER_REPLICA_ID,
                topics: topics.collect(),
            })
        }
    }
}

fn fetch(
    entries: Vec<(TopicPartition, LeaderEpoch, i64)>,
    config: &ConsumerConfig,
    isolation: IsolationLevel,
    metadata: &Metadata,
) -> WireRequest {
    let mut newest = i16::MAX;
    let partition = |(partition, epoch, offset): (i32, LeaderEpoch, i64)| FetchPartition {
        partition,
        current_leader_epoch: epoch.0,
        fetch_offset: offset,
        partition_max_bytes: config.partition_max_bytes,
        ..FetchPartition::default()
    };
    let mut topics = Vec::new();
    for (topic, partitions) in by_topic(entries, partition) {
        let id = metadata.topic(&topic).map_or(TopicId::default(), |known| known.id);
        if id == TopicId::default() {
            newest = NAMED_VERSION;
        }
        topics.push(FetchTopic { topic, topic_id: id.0, partitions });
    }
    let request = FetchRequest {
        max_wait_ms: i32::try_from(config.max_wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: config.min_bytes,
        max_bytes: config.max_bytes,
        isolation_level: isolation.wire(),
        session_id: 0,
        session_epoch: -1,
        topics,
        ..FetchRequest::default()
    };
    WireRequest::Fetch(request, newest)
}

/// Extracts the partition results of a Fetch response, and applies its leader hints to `metadata`.
pub(super) fn fetch_results(
    response: FetchResponse,
    isolation: IsolationLevel,
    metadata: &mut Metadata,
) -> BTreeMap<TopicPartition, PartitionResult> {
    for node in &response.node_endpoints {
        metadata.hint_node(node.node_id, &node.host, node.port);
    }
    let mut results = BTreeMap::new();
    if ErrorCode::from_code(response.error_code) != ErrorCode::None {
        return results;
    }
    for topic in response.responses {
        let name = match topic.topic.as_str() {
            "" => metadata.name(TopicId(topic.topic_id)).map(str::to_string),
            _ => Some(topic.topic),
        };
        // The topic ID is no longer known, because the topic was deleted.
        let Some(name) = name else { continue };
        for data in topic.partitions {
            let leader = &data.current_leader;
            metadata.hint(&name, data.partition_index, leader.leader_id, LeaderEpoch(leader.leader_epoch));
            results.insert((name.clone(), data.partition_index), records(data, isolation));
        }
    }
    results
}

fn records(data: PartitionData, isolation: IsolationLevel) -> PartitionResult {
    let stable = (isolation == IsolationLevel::ReadCommitted).then(|| {
        let aborted = data.aborted_transactions.iter().flatten();
        let aborted = aborted.map(|aborted| (aborted.first_offset, ProducerId(aborted.producer_id)));
        (data.last_stable_offset, AbortedTransactions::new(aborted))
    });
    match ErrorCode::from_code(data.error_code) {
        ErrorCode::None => PartitionResult::Records {
            high_watermark: data.high_watermark,
            records: data.records.into_bytes(),
            stable,
        },
        code => PartitionResult::Error(code),
    }
}

pub(super) fn listed(response: ListOffsetsResponse) -> BTreeMap<TopicPartition, PartitionResult> {
    let mut results = BTreeMap::new();
    for topic in response.topics {
        for listed in topic.partitions {
            let result = match ErrorCode::from_code(listed.error_code) {
                ErrorCode::None => PartitionResult::Offset {
                    offset: (listed.offset >= 0).then_some(listed.offset),
                    epoch: LeaderEpoch(listed.leader_epoch),
                },
                code => PartitionResult::Error(code),
            };
            results.insert((topic.name.clone(), listed.partition_index), result);
        }
    }
    results
}

pub(super) fn epoch_end_results(
    response: OffsetForLeaderEpochResponse,
) -> BTreeMap<TopicPartition, PartitionResult> {
    let mut results = BTreeMap::new();
    for topic in response.topics {
        for end in topic.partitions {
            let known = end.end_offset >= 0 && end.leader_epoch >= 0;
            let result = match ErrorCode::from_code(end.error_code) {
                ErrorCode::None => PartitionResult::EpochEnd(
                    known.then_some((LeaderEpoch(end.leader_epoch), end.end_offset)),
                ),
                code => PartitionResult::Error(code),
            };
            results.insert((topic.topic.clone(), end.partition), result);
        }
    }
    results
}

/// Groups partitions by topic, preserving the order of first appearance.
fn by_topic<A, B, T>(
    entries: Vec<(TopicPartition, A, B)>,
    partition: impl Fn((i32, A, B)) -> T,
) -> impl Iterator<Item = (String, Vec<T>)> {
    let mut topics: Vec<(String, Vec<T>)> = Vec::new();
    for ((topic, index), a, b) in entries {
        let entry = partition((index, a, b));
        match topics.iter_mut().find(|(known, _)| *known == topic) {
            Some((_, partitions)) => partitions.push(entry),
            None => topics.push((topic, vec![entry])),
        }
    }
    topics.into_iter()
}
