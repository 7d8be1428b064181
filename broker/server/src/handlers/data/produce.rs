//! Produce (key 0): appends batches, and responds when they meet the request's `acks`.
//!
//! * Versions 3 and up (KIP-896). Older versions are rejected but still advertised, because clients infer the
//!   supported compression codecs from the range.
//! * At most one batch for each partition, in format 2, as Kafka requires from version 3 on.
//! * `acks` other than 0, 1 and -1 fails every existing partition. acks=0 gets no response, so a failure
//!   closes the connection, which is the only way to notify the client.
//! * Internal topics get INVALID_TOPIC_EXCEPTION, because coordinators trust their contents. Kafka allows the
//!   client ID `__admin_client` to write to them, but any client can use that ID.
//! * Batches of idempotent producers must have consecutive sequence numbers (KIP-98). A duplicate of one of
//!   the last five batches gets the original offset and timestamp, once it meets `acks`. An older duplicate
//!   that is known to be in the log gets DUPLICATE_SEQUENCE_NUMBER at the same point. Other violations get
//!   OUT_OF_ORDER_SEQUENCE_NUMBER or INVALID_PRODUCER_EPOCH. An unknown producer may start at any sequence
//!   (KIP-360). A batch that overtakes one with a retriable error, or one that still awaits a response
//!   elsewhere, must be retried with it; see the shard's sequence gate.
//! * The first batch of a transaction in a partition waits until the transaction coordinator has verified the
//!   partition or, from version 12 on, added it (KIP-890); see `transactional`. Transactional batches without
//!   a transactional ID, or of more than one producer, fail the whole request.
//! * A batch in format 0 or 1, a truncated batch and a batch that breaks a rule get INVALID_RECORD. From
//!   version 8 on, the response identifies the invalid records (KIP-467). `validation` checks compressed
//!   batches, and the shard checks the others.
//! * If the topic has schema validation, a record that breaks it gets INVALID_RECORD too; see `schemas`.
//! * `timeout_ms` limits the wait for followers, not the leader's own fsync.
//! * From version 13 on, topics are identified by ID (KIP-516).
//! * The request waits for a topic that this broker has fetched but is still opening: the client may have
//!   learned of it from another broker, and not all clients retry. Apache Kafka rejects the request.
//! * In `apply`, `throttle` is the client's throttle time for this request, and `appending` accumulates the
//!   time that shards spend on it.

mod own_writes;
mod schema_scan;
mod schemas;
mod transactional;
mod validation;

use super::leader_hints::{LeaderEndpoint, LeaderHints};
use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, decode, denial, encode, find_topic,
};
use crate::handlers::connection_state::ConnectionState;
use crate::quotas;
use crate::quotas::QuotaType;
use crate::shard::error_codes;
use crate::shard::messages::{
    AppendRejection, AppendedBatch, Message, Produce, ProducePart, Produced, TransactionCheck,
};
use crate::support::request_memory::Reservation;
use bytes::Bytes;
use controller::{ClusterImage, INTERNAL_TOPICS};
use model::security::AclOperation;
use model::time::Duration;
use model::{Instant, PartitionIndex, PartitionKey};
use own_writes::OwnWrites;
use protocol::ErrorCode;
use protocol::messages::produce::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceRequest,
    ProduceResponse, TopicProduceResponse,
};
use records::batch::ProduceValidationError;
use runtime::{Acks, Event};
use schema_scan::SchemaFault;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::oneshot;
use validation::{RulesCache, Validator};

/// The first version with leader hints (KIP-951).
const HINTS_FROM: i16 = 10;
/// The first version that identifies topics by ID.
const IDS_FROM: i16 = 13;

/// Maximum record errors in one response, in addition to the first of each partition. A small request can
/// contain millions of invalid records, and the response may have to wait for other partitions.
const FAULTS_MAX: usize = 1000;

/// One partition of the request, in request order.
struct ProduceSlot {
    /// The index of its topic in the request and in the response.
    topic: usize,
    index: i32,
    /// The partition's key, if the partition exists.
    partition: Option<PartitionKey>,
    result: Result<AppendedBatch, AppendRejection>,
    /// The records that schema validation has rejected.
    schema_faults: Vec<SchemaFault>,
}

/// The state that one connection keeps between its produce requests.
#[derive(Default)]
pub struct ProduceState {
    rules: RulesCache,
    /// The connection's recent acks=0 writes.
    pub(crate) own_writes: OwnWrites,
}

/// Hands the parts of one request to their shards.
struct Appends<'a> {
    context: &'a Context,
    acks: Acks,
    deadline: Instant,
    /// Where to add the time that shards spend on the request.
    appending: Option<&'a mut Duration>,
    by_shard: Vec<Vec<ProducePart>>,
    /// The results of the parts that were sent.
    results: Vec<oneshot::Receiver<Vec<Produced>>>,
}

impl Appends<'_> {
    /// Sends the parts collected so far, and waits until each is appended or rejected.
    async fn flush(&mut self) {
        let mut applied = Vec::new();
        for (shard, parts) in self.by_shard.iter_mut().enumerate().filter(|(_, parts)| !parts.is_empty()) {
            let (applied_tx, applied_rx) = oneshot::channel();
            let (done, result) = oneshot::channel();
            let (parts, acks, deadline) = (std::mem::take(parts), self.acks, self.deadline);
            // An acks=0 request is not charged: its batches are appended together with other clients'.
            let has_request_quota = self.appending.is_some() && acks != Acks::None;
            let produce = Produce { parts, acks, has_request_quota, deadline, applied: applied_tx, done };
            self.context.shards.send(shard, Message::Produce(produce)).await;
            applied.push(applied_rx);
            self.results.push(result);
        }
        for applied in applied {
            // A shard that has stopped does not respond, and its slots keep their error.
            let took = applied.await.unwrap_or_default();
            if let Some(appending) = &mut self.appending {
                **appending += took;
            }
        }
    }
}

/// Charges the client's produce quota, then applies the request.
pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let throttle = match ClientQuota::of(context, &request_ctx, QuotaType::Produce) {
        Some(account) => account.charge(context, request_ctx.frame_len).await,
        None => Duration::ZERO,
    };
    connection.mute(context.now(), throttle);
    let throttle = throttle.max(request_ctx.throttle);
    let appending = connection.meter.as_mut().map(|meter| &mut meter.appending);
    let request = decode(body, request_ctx.version)?;
    // No pool accounts for a pending produce response, so it must not keep a client id of up to 32 KiB.
    let request_ctx = RequestContext { client_id: None, ..request_ctx };
    apply(
        context,
        (&mut connection.produces, &mut connection.memory),
        request_ctx,
        throttle,
        appending,
        request,
    )
    .await
}

async fn apply(
    context: &Arc<Context>,
    (state, memory): (&mut ProduceState, &mut Reservation),
    request_ctx: RequestContext,
    throttle: Duration,
    appending: Option<&mut Duration>,
    request: ProduceRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topic_data.iter().map(|topic| topic.partition_data.len()))?;
    let partitions: usize = request.topic_data.iter().map(|topic| topic.partition_data.len()).sum();
    let faults_max = 1 + FAULTS_MAX / partitions.max(1);
    let acks = match request.acks {
        0 => Ok(Acks::None),
        1 => Ok(Acks::Leader),
        -1 => Ok(Acks::All),
        _ => Err(ErrorCode::InvalidRequiredAcks),
    };
    let access = request_ctx.access();
    let producer =
        transactional::authorize(&access, &request).and_then(|()| transactional::producer(&request));
    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let mut topic_responses = Vec::with_capacity(request.topic_data.len());
    let mut slots = Vec::new();
    let mut appends = Appends {
        context,
        acks: acks.unwrap_or(Acks::Leader),
        deadline: request_ctx.arrived + timeout,
        appending,
        by_shard: (0..context.shards.count()).map(|_| Vec::new()).collect(),
        results: Vec::new(),
    };
    let image = image_for_request(context, &request).await;
    // The positions of the topics that the client may not write to.
    let mut denied = BTreeSet::new();
    if access.is_enforced() && producer.is_ok() {
        denied.extend(request.topic_data.iter().enumerate().filter_map(|(at, topic)| {
            let known = find_topic(&image, &topic.name, topic.topic_id);
            let requested = (&*topic.name, request_ctx.version >= IDS_FROM);
            denial::is_topic_denied(&access, AclOperation::Write, known, requested).then_some(at)
        }));
    }
    let checks = match producer {
        Ok(Some(producer)) if acks.is_ok() => {
            let request = (&request, request_ctx.version);
            // Boxed, to keep the future of other requests small.
            Box::pin(transactional::verify_batches((context, &image), request, &denied, producer, memory))
                .await
        }
        _ => transactional::Checks::new(),
    };
    let mut validator = Validator::new(context, &image, &mut state.rules, memory, request_ctx.frame_len);
    for (at, topic) in request.topic_data.into_iter().enumerate() {
        let known = find_topic(&image, &topic.name, topic.topic_id);
        let reserved = known.is_some_and(|topic| INTERNAL_TOPICS.contains(&&*topic.name));
        for data in topic.partition_data {
            let slot = slots.len();
            let partition = known
                .filter(|topic| topic.partitions.contains_key(&PartitionIndex(data.index)))
                .map(|topic| PartitionKey { topic: topic.id, index: PartitionIndex(data.index) });
            let unknown = if request_ctx.version >= IDS_FROM {
                ErrorCode::UnknownTopicId
            } else {
                ErrorCode::UnknownTopicOrPartition
            };
            let part: Result<ProducePart, AppendRejection> = match (partition, acks) {
                _ if producer.is_err() => Err(producer.expect_err("checked").into()),
                _ if denied.contains(&at) => Err(ErrorCode::TopicAuthorizationFailed.into()),
                (None, _) if known.is_some() => Err(ErrorCode::UnknownTopicOrPartition.into()),
                (None, _) => Err(unknown.into()),
                (Some(_), Err(code)) => {
                    let batch = data.records.unwrap_or_default();
                    let topic = known.expect("the partition's topic");
                    Err(validator
                        .framing_error(topic, &batch, request_ctx.version >= 7)
                        .unwrap_or(code.into()))
                }
                (Some(_), Ok(_)) if reserved => Err(ErrorCode::InvalidTopicException.into()),
                (Some(partition), Ok(_)) => Ok(ProducePart {
                    slot,
                    partition,
                    batch: data.records.unwrap_or_default(),
                    keeps_alive: request_ctx.frame_len,
                    zstd: request_ctx.version >= 7,
                    validated: None,
                    faults_max,
                    led_in: None,
                    base_offset: None,
                    transaction: checks.get(&slot).copied().unwrap_or_default(),
                }),
            };
            // The shard's result replaces this error, unless the shard has stopped.
            let mut result = Err(ErrorCode::KafkaStorageError.into());
            match part {
                Ok(mut part) => {
                    let held = match part.transaction {
                        TransactionCheck::Failed(_) => None,
                        _ => validator.validate(known.expect("the partition's topic"), &mut part).await,
                    };
                    appends.by_shard[context.shards.shard_of(part.partition)].push(part);
                    if held.is_some() {
                        appends.flush().await;
                    }
                }
                Err(error) => result = Err(error),
            }
            let schema_faults = validator.take_schema_faults();
            slots.push(ProduceSlot { topic: at, index: data.index, partition, result, schema_faults });
        }
        topic_responses.push(TopicProduceResponse {
            name: topic.name,
            topic_id: topic.topic_id,
            ..TopicProduceResponse::default()
        });
    }
    appends.flush().await;
    let Appends { acks, results, .. } = appends;
    let complete = async move {
        for done in results {
            for Produced { slot, result } in done.await.unwrap_or_default() {
                slots[slot].result = result;
            }
        }
        slots
    };
    if acks == Acks::None {
        let slots = complete.await;
        let ends = slots.iter().filter_map(|slot| Some((slot.partition?, slot.result.as_ref().ok()?.end)));
        state.own_writes.add(ends, context.now());
        return match slots.iter().find_map(|slot| slot.result.as_ref().err()) {
            Some(error) => Err(RequestError::UnacknowledgedProduce(error.code)),
            None => Ok(Outcome::NoResponse(Box::pin(async {}))),
        };
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let slots = complete.await;
        let events = acknowledged(&slots, acks);
        let throttle_time_ms = quotas::throttle_ms(throttle);
        let response =
            ProduceResponse { throttle_time_ms, ..respond(&context, &request_ctx, topic_responses, slots) };
        encode(&request_ctx, &response, events)
    })))
}

/// Returns the metadata image. If a requested partition is unknown, first waits briefly for this broker to
/// apply pending metadata.
async fn image_for_request(context: &Context, request: &ProduceRequest) -> Arc<ClusterImage> {
    let image = context.image();
    let all_known = request.topic_data.iter().all(|topic| {
        let known = find_topic(&image, &topic.name, topic.topic_id);
        let mut indexes = topic.partition_data.iter().map(|data| PartitionIndex(data.index));
        known.is_some_and(|known| indexes.all(|index| known.partitions.contains_key(&index)))
    });
    if all_known {
        return image;
    }
    context.catch_up().await;
    context.image()
}

fn respond(
    context: &Context,
    request_ctx: &RequestContext,
    mut topics: Vec<TopicProduceResponse>,
    slots: Vec<ProduceSlot>,
) -> ProduceResponse {
    let image = context.image();
    let mut hints = LeaderHints::new(&image, request_ctx.listener_name(context));
    for ProduceSlot { topic, index, partition, result, schema_faults } in slots {
        let mut response = PartitionProduceResponse { index, ..PartitionProduceResponse::default() };
        match result {
            Ok(AppendedBatch { base: None, .. }) => {
                // Clients treat this error as success without an offset. Any other error would make them
                // retry until they time out.
                response.error_code = ErrorCode::DuplicateSequenceNumber as i16;
                response.base_offset = -1;
            }
            Ok(appended @ AppendedBatch { base: Some(base), .. }) => {
                response.base_offset = base.0;
                response.log_append_time_ms = appended.log_append_time.0;
                response.log_start_offset = appended.log_start.0;
            }
            Err(error) => {
                response.error_code = error.code as i16;
                response.error_message =
                    error.reason.map(|why| why.to_string()).or(error.message.map(str::to_owned));
                response.record_errors = error.faults.into_iter().filter_map(record_error).collect();
                if error.code == ErrorCode::InvalidRecord && !schema_faults.is_empty() {
                    response.error_message = Some(schema_faults[0].reason.clone());
                    response.record_errors = schema_faults.into_iter().map(schema_error).collect();
                }
                response.base_offset = -1;
                response.log_start_offset = error.log_start.map_or(-1, |start| start.0);
                if error.code == ErrorCode::NotLeaderOrFollower
                    && request_ctx.version >= HINTS_FROM
                    && let Some((leader, epoch)) = partition.and_then(|partition| hints.leader(partition))
                {
                    response.current_leader = LeaderIdAndEpoch { leader_id: leader.0, leader_epoch: epoch.0 };
                }
            }
        }
        topics[topic].partition_responses.push(response);
    }
    let endpoint = |node: LeaderEndpoint| NodeEndpoint {
        node_id: node.id.0,
        host: node.host,
        port: i32::from(node.port),
        rack: node.rack,
    };
    let node_endpoints = hints.nodes().map(endpoint).collect();
    ProduceResponse { responses: topics, node_endpoints, ..ProduceResponse::default() }
}

/// The response entry for one invalid record of a rejected batch.
fn record_error(why: ProduceValidationError) -> Option<BatchIndexAndErrorMessage> {
    let batch_index = error_codes::record(why)?;
    Some(BatchIndexAndErrorMessage { batch_index, batch_index_error_message: Some(why.to_string()) })
}

fn schema_error(SchemaFault { index, reason }: SchemaFault) -> BatchIndexAndErrorMessage {
    BatchIndexAndErrorMessage { batch_index: index, batch_index_error_message: Some(reason) }
}

fn acknowledged(slots: &[ProduceSlot], acks: Acks) -> Vec<Event> {
    let event = |slot: &ProduceSlot| {
        let (partition, appended) = (slot.partition?, slot.result.as_ref().ok()?);
        // For a duplicate whose offset is no longer cached, the event states only that the log up to `end`
        // meets `acks`.
        let base = appended.base.unwrap_or(appended.end);
        Some(Event::Acknowledged { partition, base, end: appended.end, acks })
    };
    slots.iter().filter_map(event).collect()
}
