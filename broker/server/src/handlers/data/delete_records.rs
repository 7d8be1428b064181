//! DeleteRecords (key 21): advances the log start offset of partitions on all replicas (KIP-107).
//!
//! * All versions. -1 means the high watermark. An offset above the high watermark gets OFFSET_OUT_OF_RANGE.
//!   An offset below the log start offset changes nothing and is not an error.
//! * The response has the lowest log start offset of the live replicas. It is sent when all of them have
//!   reached the requested offset, or with REQUEST_TIMED_OUT; the records are deleted in either case. The
//!   timeout is at least one second.
//! * A topic that is only compacted keeps the last record of every key, and gets POLICY_VIOLATION. A topic
//!   that the cluster depends on gets INVALID_TOPIC_EXCEPTION, as the coordinators' topics do in Kafka.
//! * If a request names a partition twice, the last offset counts, as in Kafka.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, decode, encode, find_topic,
};
use crate::handlers::connection_state::ConnectionState;
use crate::security::audit::Quoted;
use bytes::Bytes;
use controller::protection;
use model::security::{AclOperation, ResourceType};
use model::time::Duration;
use model::{Instant, Offset, PartitionIndex, PartitionKey, Uuid};
use protocol::messages::delete_records::{
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopicResult,
};
use protocol::{ApiKey, ErrorCode};
use shard::messages::Message;
use shard::messages::cleanup::{DeletePart, DeleteRecords, Deleted};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The offset that stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;

/// The minimum timeout. Unlike Kafka, the leader checkpoints the new log start offset before it applies it.
/// In Kafka a request with a zero timeout succeeds if there are no other replicas, and it must succeed here
/// too.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// Waits for the connection's own acks=0 writes, then applies the request.
pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    connection.produces.own_writes.wait(context).await;
    let request = decode(body, request_ctx.version)?;
    apply(context, request_ctx, request).await
}

async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DeleteRecordsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let deadline = request_ctx.arrived + timeout.max(TIMEOUT_MIN);
    let image = context.image();
    let mut topics = Vec::with_capacity(request.topics.len());
    // The position in the response of each partition that is sent to a shard.
    let mut slots: Vec<(usize, usize)> = Vec::new();
    let (requester, mut changes) = (request_ctx.requester(ApiKey::DeleteRecords), Vec::new());
    let mut by_shard: Vec<Vec<DeletePart>> = (0..context.shards.count()).map(|_| Vec::new()).collect();
    for (name, offsets) in last_offsets(request) {
        let known = find_topic(&image, &name, Uuid::ZERO);
        let is_allowed = access.authorize(AclOperation::Delete, ResourceType::Topic, &name);
        let is_needed =
            protection::dependency(&image, &name, context.settings.node_id, &context.settings.given)
                .is_some();
        let mut partitions = Vec::with_capacity(offsets.len());
        for (index, offset) in offsets {
            let error = match known.filter(|topic| topic.partitions.contains_key(&index)) {
                _ if !is_allowed => ErrorCode::TopicAuthorizationFailed,
                None => ErrorCode::UnknownTopicOrPartition,
                Some(_) if is_needed => ErrorCode::InvalidTopicException,
                Some(topic) => {
                    let key = PartitionKey { topic: topic.id, index };
                    let to = Some(offset).filter(|to| to.0 != HIGH_WATERMARK);
                    let part = DeletePart { slot: slots.len(), partition: key, to };
                    by_shard[context.shards.shard_of(key)].push(part);
                    let fields = format_args!("topic={} partition={index} before={offset}", Quoted(&name));
                    changes.push(requester.begin("deleted records", fields));
                    slots.push((topics.len(), partitions.len()));
                    // This error remains only if the shard has stopped.
                    ErrorCode::KafkaStorageError
                }
            };
            partitions.push(DeleteRecordsPartitionResult {
                partition_index: index.0,
                low_watermark: -1,
                error_code: error as i16,
            });
        }
        topics.push(DeleteRecordsTopicResult { name, partitions });
    }
    let waiting = send(context, by_shard, deadline).await;
    Ok(Outcome::Delayed(Box::pin(async move {
        for receiver in waiting {
            for Deleted { slot, result } in receiver.await.unwrap_or_default() {
                let (topic, partition) = slots[slot];
                let partition_result = &mut topics[topic].partitions[partition];
                partition_result.low_watermark = result.map_or(-1, |start| start.0);
                partition_result.error_code = result.err().unwrap_or(ErrorCode::None) as i16;
            }
        }
        for (change, (topic, partition)) in changes.into_iter().zip(slots) {
            change.end(ErrorCode::from_code(topics[topic].partitions[partition].error_code));
        }
        let response = DeleteRecordsResponse { topics, ..DeleteRecordsResponse::default() };
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// Sends each shard its partitions, and returns the receivers of the results.
async fn send(
    context: &Context,
    by_shard: Vec<Vec<DeletePart>>,
    deadline: Instant,
) -> Vec<oneshot::Receiver<Vec<Deleted>>> {
    let mut waiting = Vec::new();
    for (shard, parts) in by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
        let (done, receiver) = oneshot::channel();
        let delete = DeleteRecords { parts, deadline, done };
        context.shards.send(shard, Message::DeleteRecords(delete)).await;
        waiting.push(receiver);
    }
    waiting
}

/// The last offset that the request gives for each partition, by topic. Topics without partitions are left
/// out.
fn last_offsets(request: DeleteRecordsRequest) -> BTreeMap<String, BTreeMap<PartitionIndex, Offset>> {
    let mut topics: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for topic in request.topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
        let offsets =
            topic.partitions.iter().map(|it| (PartitionIndex(it.partition_index), Offset(it.offset)));
        topics.entry(topic.name).or_default().extend(offsets);
    }
    topics
}
