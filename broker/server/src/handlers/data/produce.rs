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
//!   the last five batches gets the original offset and timestamp, once it meets `acks`. Other violations get
//!   OUT_OF_ORDER_SEQUENCE_NUMBER or INVALID_PRODUCER_EPOCH. An unknown producer may start at any sequence
//!   (KIP-360). A batch that overtakes one with a retriable error must be retried with it; see the shard's
//!   sequence gate, and `unknown_topics`.
//! * After a pause of this process, acks=1 waits for the followers or for current metadata; see the shard's
//!   `pauses`. Before a planned change of leader it waits briefly too; see the shard's `handover`.
//! * The first batch of a transaction in a partition waits until the transaction coordinator has verified the
//!   partition or, from version 12 on, added it (KIP-890); see `transactional`. Transactional batches without
//!   a transactional ID, or of more than one producer, fail the whole request.
//! * A batch in format 0 or 1, a truncated batch and a batch that breaks a rule get INVALID_RECORD. From
//!   version 8 on, the response identifies the invalid records (KIP-467). `validation` checks compressed
//!   batches, and the shard checks the others.
//! * If the topic has schema validation, a record that breaks it gets INVALID_RECORD too; see `schemas`.
//!   So does a record that would replace a schema in `_schemas`; see `registry_topic`.
//! * `timeout_ms` limits the wait for followers, not the leader's own fsync.
//! * From version 13 on, topics are identified by ID (KIP-516).
//! * The request waits for a topic that this broker has fetched but is still opening: the client may have
//!   learned of it from another broker, and not all clients retry. Apache Kafka rejects the request.

mod admission;
mod appends;
mod own_writes;
mod registry_topic;
mod response;
mod schema_scan;
mod schemas;
mod transactional;
mod unapplied;
mod unknown_topics;
mod validation;

use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, decode, encode, find_topic,
};
use crate::handlers::connection_state::ConnectionState;
use crate::quotas;
use crate::quotas::QuotaType;
use admission::Admission;
use appends::{Appends, ProduceSlot};
use bytes::Bytes;
use controller::ClusterImage;
use model::PartitionIndex;
use model::time::Duration;
use own_writes::OwnWrites;
use protocol::ApiKey;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use response::{acknowledged, count_requests, respond};
use runtime::Acks;
use std::sync::Arc;
use unapplied::Unapplied;
use unknown_topics::UnknownTopics;
use validation::{RulesCache, Validator};

/// The state that one connection keeps between its produce requests.
#[derive(Default)]
pub struct ProduceState {
    rules: RulesCache,
    unknown_topics: UnknownTopics,
    unapplied: Unapplied,
    /// The connection's recent acks=0 writes.
    pub(crate) own_writes: OwnWrites,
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
    let request = decode(body, request_ctx.version)?;
    // No pool accounts for a pending produce response, so it must not keep a client id of up to 32 KiB.
    let request_ctx = RequestContext { client_id: None, ..request_ctx };
    apply(context, connection, request_ctx, throttle, request).await
}

/// Appends the request's batches. `throttle` is the client's throttle time for this request.
pub(in crate::handlers) async fn apply(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    throttle: Duration,
    request: ProduceRequest,
) -> Result<Outcome, RequestError> {
    let ConnectionState { produces: state, memory, meter, .. } = connection;
    check_entry_count(request.topic_data.iter().map(|topic| topic.partition_data.len()))?;
    let access = request_ctx.access();
    let producer =
        transactional::authorize(&access, &request).and_then(|()| transactional::producer(&request));
    let image = image_for_request(context, &request).await;
    let mut admission = Admission::new(&image, &request_ctx, &access, &request, producer);
    admission.verify_transaction(context, &request, memory).await;

    let acks = admission.acks.unwrap_or(Acks::Leader);
    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let appending = meter.as_mut().map(|meter| &mut meter.appending);
    let mut appends =
        Appends::new(context, acks, request_ctx.arrived + timeout, appending, &mut state.unapplied);
    let mut validator =
        Validator::new(context, &image, &access, &mut state.rules, memory, request_ctx.frame_len);
    state.unknown_topics.expire(request_ctx.arrived);
    let mut topic_responses = Vec::with_capacity(request.topic_data.len());
    for (at, topic) in request.topic_data.into_iter().enumerate() {
        topic_responses
            .push(appends.add_topic(at, topic, &admission, &mut validator, &mut state.unknown_topics).await);
    }
    appends.finish(request_ctx.frame_len, memory).await;

    let results = appends.results();
    if acks == Acks::None {
        return complete_without_response(context, &mut state.own_writes, &results.await);
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let slots = results.await;
        count_requests(&context, &slots);
        let events = acknowledged(&slots, acks);
        let throttle_time_ms = quotas::throttle_ms(throttle);
        let response =
            ProduceResponse { throttle_time_ms, ..respond(&context, &request_ctx, topic_responses, slots) };
        encode(&request_ctx, &response, events)
    })))
}

/// Completes an acks=0 request. An error closes the connection.
fn complete_without_response(
    context: &Context,
    own_writes: &mut OwnWrites,
    slots: &[ProduceSlot],
) -> Result<Outcome, RequestError> {
    let ends = slots.iter().filter_map(|slot| Some((slot.partition?, slot.result.as_ref().ok()?.end)));
    own_writes.add(ends, context.now());
    count_requests(context, slots);
    for error in slots.iter().filter_map(|slot| slot.result.as_ref().err()) {
        context.diagnostics.errors.count(ApiKey::Produce as i16, &[(error.code as i16, 1)]);
    }
    match slots.iter().find_map(|slot| slot.result.as_ref().err()) {
        Some(error) => Err(RequestError::UnacknowledgedProduce(error.code)),
        None => Ok(Outcome::NoResponse(Box::pin(async {}))),
    }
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
