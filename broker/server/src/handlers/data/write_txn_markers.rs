//! WriteTxnMarkers (key 27): appends commit or abort markers to the partitions that this broker leads.
//! Transaction coordinators send it, and `kafka-transactions abort` for a hanging transaction.
//!
//! * Versions 1 and 2. Version 2 carries the transaction version, which makes the check of the producer
//!   epoch stricter (KIP-1228).
//! * A marker is acknowledged like a batch with acks=all. A repeated marker is appended again.
//! * A marker of an earlier transaction gets INVALID_PRODUCER_EPOCH, and one of an earlier coordinator gets
//!   TRANSACTION_COORDINATOR_FENCED. A partition without a replica here gets UNKNOWN_TOPIC_OR_PARTITION.
//! * The group coordinator writes the markers for `__consumer_offsets`, so that the offsets take effect
//!   before the response (KAFKA-17507). The other internal topics have no transactional records, so their
//!   markers succeed without a write.
//! * A classic marker that [may be late](super::late_markers) gets NOT_LEADER_OR_FOLLOWER.
//! * A negative producer ID or epoch gets INVALID_REQUEST.

use super::late_markers::LateMarkerCheck;
use crate::context::Context;
use crate::groups::OFFSETS_TOPIC;
use crate::handlers::common::{
    BoxFuture, Outcome, RequestContext, RequestError, check_entry_count, decode, encode,
};
use crate::handlers::connection_state::ConnectionState;
use crate::security::audit::Quoted;
use bytes::Bytes;
use controller::ClusterImage;
use model::time::Duration;
use model::{BrokerId, INTERNAL_TOPICS, PartitionIndex, PartitionKey, ProducerId};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use protocol::{ApiKey, ErrorCode};
use records::control::TransactionMarker;
use runtime::Acks;
use shard::messages::{Message, Produce, ProducePart, Produced, TransactionCheck};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// How long a marker waits for the followers: the default of `request.timeout.ms`, which Kafka uses.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Where the marker for one partition goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Route {
    Shard(PartitionKey),
    GroupCoordinator(PartitionIndex),
    /// Nothing is written, and this is the result.
    Respond(ErrorCode),
}

pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let request: WriteTxnMarkersRequest = decode(body, request_ctx.version)?;
    let topics = request.markers.iter().flat_map(|marker| &marker.topics);
    check_entry_count(topics.map(|topic| topic.partition_indexes.len()).chain([request.markers.len()]))?;
    let check =
        connection.markers.begin_request(request_ctx.client_id.as_deref(), &request.markers, context.image());
    let mut changes = BTreeMap::new();
    for (producer, topic, index) in forced_aborts(request_ctx.client_id.as_deref(), &request) {
        changes.entry((producer, topic.to_owned(), index)).or_insert_with(|| {
            let fields = format_args!("producer_id={producer} topic={} partition={index}", Quoted(&topic));
            request_ctx.requester(ApiKey::WriteTxnMarkers).begin("aborted transaction", fields)
        });
    }
    let written = start(context, request, check).await;
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = written.await;
        for ((producer, topic, index), change) in changes {
            change.end(code_of(&response, producer, &topic, index));
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// The producers and partitions of the abort markers that an administrator sends. The coordinators of
/// Tidemark and Kafka have the client IDs `broker-N-txn-markers` and `broker-N-txn-marker-sender`.
fn forced_aborts<'a>(
    client_id: Option<&str>,
    request: &'a WriteTxnMarkersRequest,
) -> Vec<(i64, &'a str, i32)> {
    if client_id.is_some_and(|id| id.starts_with("broker-") && id.contains("-txn-marker")) {
        return Vec::new();
    }
    let aborts = request.markers.iter().filter(|marker| !marker.transaction_result);
    aborts
        .flat_map(|marker| partitions(marker).map(|(topic, index)| (marker.producer_id, topic, index)))
        .collect()
}

/// One result of a response, which [`respond`] has sorted at each level.
fn code_of(response: &WriteTxnMarkersResponse, producer: i64, topic: &str, index: i32) -> ErrorCode {
    const COMPLETE: &str = "the response has each partition of the request";
    let markers = &response.markers;
    let topics =
        &markers[markers.binary_search_by_key(&producer, |it| it.producer_id).expect(COMPLETE)].topics;
    let results =
        &topics[topics.binary_search_by(|it| it.name.as_str().cmp(topic)).expect(COMPLETE)].partitions;
    let at = results.binary_search_by_key(&index, |it| it.partition_index).expect(COMPLETE);
    ErrorCode::from_code(results[at].error_code)
}

/// Writes markers for a transaction coordinator on this broker, without the network.
pub(crate) async fn write_markers(
    context: &Arc<Context>,
    request: WriteTxnMarkersRequest,
) -> WriteTxnMarkersResponse {
    start(context, request, None).await.await
}

/// Hands the markers to the shards and the group coordinators. The returned future waits for their results.
async fn start(
    context: &Context,
    request: WriteTxnMarkersRequest,
    check: Option<LateMarkerCheck>,
) -> BoxFuture<WriteTxnMarkersResponse> {
    let (image, wall) = (context.image(), context.wall());
    // One code for each partition of the request, in order.
    let mut codes = Vec::new();
    let mut by_shard: Vec<Vec<ProducePart>> = (0..context.shards.count()).map(|_| Vec::new()).collect();
    let mut for_groups = Vec::new();
    for requested in &request.markers {
        let (marker, transaction_version) = (marker_of(requested), requested.transaction_version);
        let batch = marker.batch(wall);
        for (topic, index) in partitions(requested) {
            let slot = codes.len();
            // The result replaces this error, unless the shard has stopped.
            codes.push(ErrorCode::KafkaStorageError);
            match route(&image, context.settings.node_id, &marker, (topic, PartitionIndex(index))) {
                Route::Respond(code) => codes[slot] = code,
                _ if check
                    .as_ref()
                    .is_some_and(|it| it.may_be_late(requested, topic, PartitionIndex(index))) =>
                {
                    codes[slot] = ErrorCode::NotLeaderOrFollower;
                }
                Route::GroupCoordinator(index) => for_groups.push((slot, index, marker, transaction_version)),
                Route::Shard(partition) => by_shard[context.shards.shard_of(partition)].push(ProducePart {
                    slot,
                    partition,
                    batch: batch.clone(),
                    keeps_alive: batch.len(),
                    zstd: false,
                    validated: None,
                    faults_max: 1,
                    led_in: None,
                    base_offset: None,
                    transaction: TransactionCheck::Marker { transaction_version },
                }),
            }
        }
    }
    let deadline = context.now() + TIMEOUT;
    let mut from_shards = Vec::new();
    for (shard, parts) in by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
        let ((applied, _), (done, results)) = (oneshot::channel(), oneshot::channel());
        let (acks, has_request_quota, memory) = (Acks::All, false, None);
        let produce = Produce { parts, acks, has_request_quota, deadline, applied, memory, done };
        context.shards.send(shard, Message::Produce(produce)).await;
        from_shards.push(results);
    }
    let mut from_groups = Vec::with_capacity(for_groups.len());
    for (slot, index, marker, transaction_version) in for_groups {
        from_groups.push((slot, context.coordinators.write_marker(index, marker, transaction_version).await));
    }
    Box::pin(async move {
        for results in from_shards {
            for Produced { slot, result } in results.await.unwrap_or_default() {
                codes[slot] = result.map_or_else(|rejection| rejection.code, |_| ErrorCode::None);
            }
        }
        for (slot, pending) in from_groups {
            codes[slot] = pending.response().await.map_or_else(group_error, |_| ErrorCode::None);
        }
        respond(&request, codes)
    })
}

fn marker_of(requested: &WritableTxnMarker) -> TransactionMarker {
    TransactionMarker {
        producer_id: ProducerId(requested.producer_id),
        producer_epoch: requested.producer_epoch,
        coordinator_epoch: requested.coordinator_epoch,
        committed: requested.transaction_result,
    }
}

fn partitions(marker: &WritableTxnMarker) -> impl Iterator<Item = (&str, i32)> {
    marker.topics.iter().flat_map(|topic| topic.partition_indexes.iter().map(|index| (&*topic.name, *index)))
}

fn route(
    image: &ClusterImage,
    me: BrokerId,
    marker: &TransactionMarker,
    (name, index): (&str, PartitionIndex),
) -> Route {
    let is_replica = |topic: &&Arc<controller::Topic>| {
        topic.partition(index).is_some_and(|partition| partition.replicas.contains(&me))
    };
    match image.topic_named(name).filter(is_replica) {
        None => Route::Respond(ErrorCode::UnknownTopicOrPartition),
        Some(_) if marker.producer_id.0 < 0 || marker.producer_epoch < 0 => {
            Route::Respond(ErrorCode::InvalidRequest)
        }
        Some(_) if name == OFFSETS_TOPIC => Route::GroupCoordinator(index),
        Some(_) if INTERNAL_TOPICS.contains(&name) => Route::Respond(ErrorCode::None),
        Some(topic) => Route::Shard(topic.key(index)),
    }
}

/// Maps the errors of a group coordinator that is not ready to one that transaction coordinators retry.
fn group_error(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::NotCoordinator
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress => ErrorCode::NotLeaderOrFollower,
        code => code,
    }
}

/// Builds the response, with one result for each producer and partition. If the request repeats one, an
/// error takes precedence.
pub(crate) fn respond(
    request: &WriteTxnMarkersRequest,
    codes: impl IntoIterator<Item = ErrorCode>,
) -> WriteTxnMarkersResponse {
    let requested =
        request.markers.iter().flat_map(|marker| partitions(marker).map(|at| (marker.producer_id, at)));
    let mut results: BTreeMap<i64, BTreeMap<&str, BTreeMap<i32, ErrorCode>>> = BTreeMap::new();
    for ((producer_id, (topic, index)), code) in requested.zip(codes) {
        let result =
            results.entry(producer_id).or_default().entry(topic).or_default().entry(index).or_insert(code);
        if code != ErrorCode::None {
            *result = code;
        }
    }
    let partition = |(partition_index, code): (i32, ErrorCode)| WritableTxnMarkerPartitionResult {
        partition_index,
        error_code: code as i16,
    };
    let topic = |(name, codes): (&str, BTreeMap<_, _>)| WritableTxnMarkerTopicResult {
        name: name.to_owned(),
        partitions: codes.into_iter().map(partition).collect(),
    };
    let markers = results.into_iter().map(|(producer_id, topics)| WritableTxnMarkerResult {
        producer_id,
        topics: topics.into_iter().map(topic).collect(),
    });
    WriteTxnMarkersResponse { markers: markers.collect() }
}

#[cfg(test)]
#[path = "write_txn_markers_test.rs"]
mod tests;
