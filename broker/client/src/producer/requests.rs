//! Converts between the producer core's types and Produce requests and responses.

use super::config::ProducerConfig;
use super::core::{ProduceBatches, TopicPartition};
use super::retry_policy::{Attempt, indicates_stale_metadata};
use crate::metadata::Metadata;
use crate::several;
use crate::single::Topic;
use model::{LeaderEpoch, PartitionIndex, TopicId};
use protocol::ErrorCode;
use protocol::messages::produce::{PartitionProduceResponse, ProduceRequest, ProduceResponse};
use std::collections::BTreeMap;

/// The last Produce version that identifies topics by name. It is used when a topic ID is unknown.
const NAMED_VERSION: i16 = 12;

/// Builds the request, and returns it with the highest version at which it may be sent.
pub(super) fn build(
    outgoing: ProduceBatches,
    config: &ProducerConfig,
    metadata: &Metadata,
) -> (ProduceRequest, i16) {
    let mut newest = i16::MAX;
    let mut resolve = |(name, partition): TopicPartition| {
        let id = metadata.topic(&name).map_or(TopicId::default(), |topic| topic.id);
        if id == TopicId::default() {
            newest = NAMED_VERSION;
        }
        several::TopicPartition { topic: Topic { name, id }, partition: PartitionIndex(partition) }
    };
    let batches: Vec<_> = outgoing.batches.into_iter().map(|(at, batch)| (resolve(at), batch)).collect();
    let timeout_ms = i32::try_from(config.replicas_timeout.as_millis()).unwrap_or(i32::MAX);
    (several::produce(&batches, config.acks.wire(), timeout_ms), newest)
}

/// Extracts the result of each batch and applies leader hints. A leadership error without a usable hint marks
/// the metadata as stale.
pub(super) fn read(response: &ProduceResponse, metadata: &mut Metadata) -> BTreeMap<TopicPartition, Attempt> {
    for node in &response.node_endpoints {
        metadata.hint_node(node.node_id, &node.host, node.port);
    }
    let mut attempts = BTreeMap::new();
    for topic in &response.responses {
        let name = match topic.name.as_str() {
            "" => metadata.name(TopicId(topic.topic_id)).map(str::to_string),
            name => Some(name.to_string()),
        };
        // The topic ID is no longer known because the topic was deleted, so the outcome is unknown.
        let Some(name) = name else { continue };
        for result in &topic.partition_responses {
            attempts.insert((name.clone(), result.index), attempt(result));
            let leader = &result.current_leader;
            let hint_applied =
                metadata.hint(&name, result.index, leader.leader_id, LeaderEpoch(leader.leader_epoch));
            if !hint_applied && indicates_stale_metadata(ErrorCode::from_code(result.error_code)) {
                metadata.stale();
            }
        }
    }
    attempts
}

fn attempt(result: &PartitionProduceResponse) -> Attempt {
    match ErrorCode::from_code(result.error_code) {
        ErrorCode::None => {
            Attempt::Acknowledged { base: (result.base_offset >= 0).then_some(result.base_offset) }
        }
        code => Attempt::Rejected { code, message: result.error_message.clone() },
    }
}

#[cfg(test)]
#[path = "requests_test.rs"]
mod tests;
