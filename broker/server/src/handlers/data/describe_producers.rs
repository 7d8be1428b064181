//! DescribeProducers (key 61): lists the active producers of partitions and their open transactions
//! (KIP-664). kafka-transactions uses it to find hanging transactions.
//!
//! * Version 0. Any replica responds, from its own log. A broker without a replica returns
//!   NOT_LEADER_OR_FOLLOWER.
//! * A producer that has been idle for `producer.id.expiration.ms` is no longer active.
//! * Each shard reports at most as many producers as one partition may have. Partitions beyond that limit get
//!   INVALID_REQUEST. Kafka has no such limit.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, denial, encode, find_topic,
};
use crate::security::Access;
use controller::check_topic_name;
use log::producers::PRODUCERS_MAX;
use model::security::{AclOperation, ResourceType};
use model::{PartitionIndex, PartitionKey, Uuid};
use protocol::ErrorCode;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState, TopicResponse,
};
use shard::messages::Message;
use shard::messages::producers::{ActiveProducer, DescribeProducers, Described};
use std::sync::Arc;
use tokio::sync::oneshot;

/// The error message for a partition whose producers exceed the response's limit.
const TOO_MANY_PRODUCERS: &str = "too many producers for one response: request fewer partitions";

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeProducersRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partition_indexes.len()))?;
    let context = context.clone();
    // The response may be large, so it is built only when the connection is ready to send it.
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = describe(&context, &access, request).await;
        encode(&request_ctx, &response, Vec::new())
    })))
}

async fn describe(
    context: &Context,
    access: &Access,
    request: DescribeProducersRequest,
) -> DescribeProducersResponse {
    let image = context.image();
    let mut topics: Vec<TopicResponse> = Vec::with_capacity(request.topics.len());
    // The position in the response of each partition that is sent to a shard.
    let mut slots: Vec<(usize, usize)> = Vec::new();
    let mut by_shard: Vec<Vec<(usize, PartitionKey)>> = vec![Vec::new(); context.shards.count()];
    for topic in request.topics {
        let valid = check_topic_name(&topic.name).is_ok();
        let is_denied = valid && !access.authorize(AclOperation::Read, ResourceType::Topic, &topic.name);
        let known = find_topic(&image, &topic.name, Uuid::ZERO);
        let mut partitions = Vec::with_capacity(topic.partition_indexes.len());
        for partition_index in topic.partition_indexes {
            let index = PartitionIndex(partition_index);
            let error = match known.filter(|topic| topic.partitions.contains_key(&index)) {
                _ if !valid => ErrorCode::InvalidTopicException,
                _ if is_denied => ErrorCode::TopicAuthorizationFailed,
                None => ErrorCode::UnknownTopicOrPartition,
                Some(topic) => {
                    let key = topic.key(index);
                    by_shard[context.shards.shard_of(key)].push((slots.len(), key));
                    slots.push((topics.len(), partitions.len()));
                    // This error remains only if the shard has stopped.
                    ErrorCode::KafkaStorageError
                }
            };
            partitions.push(PartitionResponse {
                partition_index,
                error_code: error as i16,
                error_message: if is_denied { denial::message(error) } else { None },
                ..PartitionResponse::default()
            });
        }
        topics.push(TopicResponse { name: topic.name, partitions });
    }
    let mut waiting = Vec::new();
    for (shard, parts) in by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
        let (reply, response) = oneshot::channel();
        let describe = DescribeProducers { parts, producers_max: PRODUCERS_MAX, reply };
        context.shards.send(shard, Message::DescribeProducers(describe)).await;
        waiting.push(response);
    }
    for response in waiting {
        for Described { slot, result } in response.await.unwrap_or_default() {
            let (topic, partition) = slots[slot];
            set_result(&mut topics[topic].partitions[partition], result);
        }
    }
    DescribeProducersResponse { topics, ..DescribeProducersResponse::default() }
}

/// Copies a shard's result into the partition's response.
fn set_result(response: &mut PartitionResponse, result: Result<Vec<ActiveProducer>, ErrorCode>) {
    match result {
        Ok(producers) => {
            response.error_code = ErrorCode::None as i16;
            response.active_producers = producers.into_iter().map(state).collect();
        }
        Err(code) => {
            response.error_code = code as i16;
            response.error_message =
                (code == ErrorCode::InvalidRequest).then(|| TOO_MANY_PRODUCERS.to_owned());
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
