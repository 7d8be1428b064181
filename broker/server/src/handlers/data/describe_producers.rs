//! DescribeProducers (key 61): who has produced to a partition with a producer id (KIP-664). kafka-transactions asks for it.
//!
//! * Version 0. Every replica answers, from what its own log tells it; a broker that has none says NOT_LEADER_OR_FOLLOWER.
//! * Whoever has been silent for `producer.id.expiration.ms` is not active any more.
//! * Of a request for many partitions those are INVALID_REQUEST whose producers have no room in the answer: each shard tells of as
//!   many as one partition may have. Kafka has no limit.

use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::find_topic;
use crate::handlers::common::{Outcome, encode};
use crate::shard::messages::Message;
use crate::shard::produce::describe_producers::{ActiveProducer, DescribeProducers, Described};
use controller::check_topic_name;
use log::producers::PRODUCERS_MAX;
use model::{PartitionIndex, PartitionKey, Uuid};
use protocol::ErrorCode;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState, TopicResponse,
};
use std::sync::Arc;
use tokio::sync::oneshot;

/// What is said of a partition whose producers have no room.
const NO_ROOM: &str = "too many producers for one answer: ask for fewer partitions";

pub(crate) fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: DescribeProducersRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.topics.iter().map(|topic| topic.partition_indexes.len()))?;
    let context = context.clone();
    // Large answers are made one after the other, when each is about to leave.
    Ok(Outcome::Later(Box::pin(async move {
        let response = describe(&context, request).await;
        encode(&asked, &response, Vec::new())
    })))
}

async fn describe(context: &Context, request: DescribeProducersRequest) -> DescribeProducersResponse {
    let image = context.image();
    let mut topics: Vec<TopicResponse> = Vec::with_capacity(request.topics.len());
    // Where the answer has each partition that a shard is asked about.
    let mut slots: Vec<(usize, usize)> = Vec::new();
    let mut by_shard: Vec<Vec<(usize, PartitionKey)>> = vec![Vec::new(); context.shards.count()];
    for topic in request.topics {
        let valid = check_topic_name(&topic.name).is_ok();
        let known = find_topic(&image, &topic.name, Uuid::ZERO);
        let mut partitions = Vec::with_capacity(topic.partition_indexes.len());
        for partition_index in topic.partition_indexes {
            let index = PartitionIndex(partition_index);
            let error = match known.filter(|topic| topic.partitions.contains_key(&index)) {
                _ if !valid => ErrorCode::InvalidTopicException,
                None => ErrorCode::UnknownTopicOrPartition,
                Some(topic) => {
                    let key = topic.key(index);
                    by_shard[context.shards.of(key)].push((slots.len(), key));
                    slots.push((topics.len(), partitions.len()));
                    // Stands only if the shard is gone.
                    ErrorCode::KafkaStorageError
                }
            };
            partitions.push(PartitionResponse {
                partition_index,
                error_code: error as i16,
                ..PartitionResponse::default()
            });
        }
        topics.push(TopicResponse { name: topic.name, partitions });
    }
    let mut waiting = Vec::new();
    for (shard, parts) in by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
        let (reply, answer) = oneshot::channel();
        let describe = DescribeProducers { parts, producers_max: PRODUCERS_MAX, reply };
        context.shards.send(shard, Message::DescribeProducers(describe)).await;
        waiting.push(answer);
    }
    for answer in waiting {
        for Described { slot, result } in answer.await.unwrap_or_default() {
            let (topic, partition) = slots[slot];
            tell(&mut topics[topic].partitions[partition], result);
        }
    }
    DescribeProducersResponse { topics, ..DescribeProducersResponse::default() }
}

/// Writes down what a shard knows.
fn tell(answer: &mut PartitionResponse, result: Result<Vec<ActiveProducer>, ErrorCode>) {
    match result {
        Ok(producers) => {
            answer.error_code = ErrorCode::None as i16;
            answer.active_producers = producers.into_iter().map(state).collect();
        }
        Err(code) => {
            answer.error_code = code as i16;
            answer.error_message = (code == ErrorCode::InvalidRequest).then(|| NO_ROOM.to_owned());
        }
    }
}

fn state(producer: ActiveProducer) -> ProducerState {
    ProducerState {
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.into(),
        last_sequence: producer.last_sequence,
        last_timestamp: producer.timestamp.0,
        coordinator_epoch: producer.coordinator_epoch,
        current_txn_start_offset: producer.transaction.map_or(-1, |first| first.0),
    }
}

#[cfg(test)]
#[path = "describe_producers_test.rs"]
mod tests;
