//! ListOffsets (key 2): finds offsets by timestamp, and the start and end of a log.
//!
//! * Versions 1 and up (KIP-896). Special timestamps: -1 (latest) and -2 (earliest) in all versions, -3 (max
//!   timestamp) from 7 on (KIP-734), -4 (earliest local) from 8 on, -5 (latest tiered) from 9 on (KIP-1005),
//!   and -6 (earliest pending upload) from 11 on (KIP-1023). Other negative values fail their partition.
//! * A duplicated partition gets one result, INVALID_REQUEST. That error takes precedence over an unsupported
//!   timestamp (UNSUPPORTED_VERSION), which takes precedence over an unknown partition.
//! * Without tiered storage the earliest local offset is the earliest, and the tiered ones do not exist.
//! * A batch that cannot be read (an earlier release may have stored one) yields its first offset and its max
//!   timestamp.
//! * Clients see no record at or above the high watermark. A new leader whose high watermark may still lag
//!   its predecessor's returns OFFSET_NOT_AVAILABLE, or LEADER_NOT_AVAILABLE below version 5 (KIP-207).
//!   Replicas see the whole log, and replica ID -2 (`DEBUGGING_REPLICA_ID`) sees the whole log of any
//!   replica. Both need ClusterAction for that, and otherwise count as consumers. Kafka requires only
//!   Describe.
//! * With `read_committed`, the last stable offset takes the place of the high watermark.

use super::offset_queries::OffsetQueries;
use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, decode, encode, find_topic,
};
use crate::handlers::connection_state::ConnectionState;
use crate::support::decompression::SizeClass;
use crate::support::request_memory::Reservation;
use bytes::Bytes;
use kraft::tiered_topics;
use model::security::{AclOperation, ResourceType};
use model::time::Duration;
use model::{Instant, LeaderEpoch, PartitionIndex, PartitionKey, Timestamp};
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
    ListOffsetsTopicResponse,
};
use shard::messages::offsets::{FoundOffset, Listing, OffsetRequester, OffsetSearch, Target};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// The replica ID of a consumer.
const CONSUMER: i32 = -1;
/// The time for the lookups in the object store, if the request has no timeout. Kafka has the same default.
const REMOTE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum searches for one partition. If the log changes during each, the client gets a retriable error.
const SEARCHES_MAX: usize = 8;

/// Waits for the connection's own acks=0 writes, then applies the request.
pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    connection.produces.own_writes.wait(context).await;
    let request = decode(body, request_ctx.version)?;
    apply(context, &mut connection.memory, request_ctx, request).await
}

async fn apply(
    context: &Arc<Context>,
    memory: &mut Reservation,
    request_ctx: RequestContext,
    request: ListOffsetsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let duplicates = duplicates(&request.topics);
    let timeout_ms = u64::try_from(request.timeout_ms).ok().filter(|ms| *ms > 0);
    let deadline = request_ctx.arrived + timeout_ms.map_or(REMOTE_TIMEOUT, Duration::from_millis);
    let image = context.image();
    let mut topics: Vec<ListOffsetsTopicResponse> = Vec::with_capacity(request.topics.len());
    let is_node = request.replica_id != CONSUMER && access.allows_cluster(AclOperation::ClusterAction);
    let replica_id = if is_node { request.replica_id } else { CONSUMER };
    let requester = requester(replica_id, request.isolation_level);
    let (mut queries, mut searches) = (OffsetQueries::new(context, requester), BTreeMap::new());
    for (at, topic) in request.topics.into_iter().enumerate() {
        let known = find_topic(&image, &topic.name, model::Uuid::ZERO);
        let is_allowed = access.authorize(AclOperation::Describe, ResourceType::Topic, &topic.name);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for (position, partition) in topic.partitions.into_iter().enumerate() {
            let index = PartitionIndex(partition.partition_index);
            let known = known.filter(|topic| topic.partitions.contains_key(&index));
            let error = match (
                duplicates.get(&(at, position)),
                target(partition.timestamp, request_ctx.version),
                known,
            ) {
                _ if !is_allowed => ErrorCode::TopicAuthorizationFailed,
                (Some(Duplicate::Again), ..) => continue,
                (Some(Duplicate::First), ..) => ErrorCode::InvalidRequest,
                (None, Err(code), _) => code,
                (None, Ok(_), None) => ErrorCode::UnknownTopicOrPartition,
                (None, Ok(target), Some(topic)) => {
                    let key = PartitionKey { topic: topic.id, index };
                    let position = (topics.len(), partitions.len());
                    let epoch = LeaderEpoch(partition.current_leader_epoch);
                    let target = for_topic(target, || tiered_topics::is_tiered(&image, &topic.name));
                    queries.push(context, position, key, epoch, target);
                    if matches!(target, Target::At(_) | Target::MaxTimestamp) {
                        searches.insert(position, (key, epoch, target));
                    }
                    // This error remains only if the shard has stopped.
                    ErrorCode::KafkaStorageError
                }
            };
            partitions.push(ListOffsetsPartitionResponse {
                partition_index: index.0,
                error_code: error as i16,
                ..ListOffsetsPartitionResponse::default()
            });
        }
        topics.push(ListOffsetsTopicResponse { name: topic.name, partitions });
    }
    for ((topic, partition), result) in queries.run(context).await {
        let query = searches.remove(&(topic, partition));
        let found = resolve(context, memory, (requester, deadline), query, result).await;
        set_result(&mut topics[topic].partitions[partition], found, request_ctx.version);
    }
    let response = ListOffsetsResponse { topics, ..ListOffsetsResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

fn set_result(
    response: &mut ListOffsetsPartitionResponse,
    found: Result<Option<FoundOffset>, ErrorCode>,
    version: i16,
) {
    response.error_code = ErrorCode::None as i16;
    match found {
        Ok(Some(found)) => {
            response.offset = found.offset.0;
            response.timestamp = found.timestamp.0;
            // The field exists from version 4 on, and is not ignorable in earlier versions.
            if version >= 4 {
                response.leader_epoch = found.epoch.0;
            }
        }
        // No record matches: the fields keep their default of -1.
        Ok(None) => {}
        // Older clients don't know that code.
        Err(ErrorCode::OffsetNotAvailable) if version < 5 => {
            response.error_code = ErrorCode::LeaderNotAvailable as i16;
        }
        Err(code) => response.error_code = code as i16,
    }
}

/// Completes a shard's result. If compaction or retention has removed a segment since the shard planned its
/// search, sends `query` again. Only the object store is subject to the `deadline`.
async fn resolve(
    context: &Context,
    memory: &mut Reservation,
    (requester, deadline): (OffsetRequester, Instant),
    query: Option<(PartitionKey, LeaderEpoch, Target)>,
    mut listing: Result<Listing, ErrorCode>,
) -> Result<Option<FoundOffset>, ErrorCode> {
    for _ in 0..SEARCHES_MAX {
        let found = match listing? {
            Listing::Remote(pending) => tokio::select! { biased;
                found = pending => found,
                () = context.sleep_until(deadline) => Err(ErrorCode::RequestTimedOut),
            },
            local => Ok(local),
        };
        let result = match found {
            Ok(Listing::Known(known)) => return Ok(known),
            Ok(Listing::Incomplete(_) | Listing::Remote(_)) => break,
            Ok(Listing::Search(search)) => run_search(context, memory, &search).await,
            Err(code) => Err(code),
        };
        let is_outdated = matches!(result, Err(ErrorCode::NotLeaderOrFollower | ErrorCode::OffsetOutOfRange));
        let Some((key, epoch, target)) = query.filter(|_| is_outdated) else { return result };
        let mut queries = OffsetQueries::new(context, requester);
        queries.push(context, (0, 0), key, epoch, target);
        listing = queries.run(context).await.into_iter().next().ok_or(ErrorCode::KafkaStorageError)?.1;
    }
    Err(ErrorCode::NotLeaderOrFollower)
}

/// Runs a search in the smallest size class that is large enough for it.
async fn run_search(
    context: &Context,
    memory: &mut Reservation,
    search: &OffsetSearch,
) -> Result<Option<FoundOffset>, ErrorCode> {
    for class in SizeClass::ALL {
        if !context.request_memory.move_to_slow(memory) && class != SizeClass::Small {
            return Err(ErrorCode::RequestTimedOut);
        }
        let _slot =
            if class == SizeClass::Small { None } else { Some(context.decompression.slot(class).await) };
        let _open = context.cold_reads.acquire().await;
        if let Some(found) = search((class != SizeClass::Large).then(|| class.limits())).await {
            return found;
        }
    }
    unreachable!("a search without limits has a result")
}

/// One entry of a partition that a request lists more than once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Duplicate {
    /// The first entry, which gets the result.
    First,
    /// A later entry, which is skipped.
    Again,
}

/// Finds the entries of duplicated partitions. The key is the topic's position in the request and the
/// partition's position in the topic.
fn duplicates(topics: &[ListOffsetsTopic]) -> BTreeMap<(usize, usize), Duplicate> {
    let mut seen = BTreeMap::new();
    let mut duplicates = BTreeMap::new();
    for (at, topic) in topics.iter().enumerate() {
        for (position, partition) in topic.partitions.iter().enumerate() {
            match seen.entry((topic.name.as_str(), partition.partition_index)) {
                Entry::Vacant(entry) => drop(entry.insert((at, position))),
                Entry::Occupied(first) => {
                    duplicates.insert(*first.get(), Duplicate::First);
                    duplicates.insert((at, position), Duplicate::Again);
                }
            }
        }
    }
    duplicates
}

/// The kind of requester, from the request's fields.
fn requester(replica_id: i32, isolation_level: i8) -> OffsetRequester {
    match replica_id {
        0.. => OffsetRequester::Replica,
        -2 => OffsetRequester::Debugger,
        _ if isolation_level == 1 => OffsetRequester::CommittedConsumer,
        _ => OffsetRequester::Consumer,
    }
}

/// A topic without tiered storage has no offsets in the store, but the leader still checks the request.
fn for_topic(target: Target, is_tiered: impl Fn() -> bool) -> Target {
    match target {
        Target::LatestTiered | Target::EarliestPendingUpload if !is_tiered() => Target::Nothing,
        target => target,
    }
}

/// The lookup that a timestamp selects. Negative timestamps are special values, each with a minimum version.
fn target(timestamp: i64, version: i16) -> Result<Target, ErrorCode> {
    match timestamp {
        0.. => Ok(Target::At(Timestamp(timestamp))),
        -1 => Ok(Target::Latest),
        -2 => Ok(Target::Earliest),
        -3 if version >= 7 => Ok(Target::MaxTimestamp),
        -4 if version >= 8 => Ok(Target::EarliestLocal),
        -5 if version >= 9 => Ok(Target::LatestTiered),
        -6 if version >= 11 => Ok(Target::EarliestPendingUpload),
        _ => Err(ErrorCode::UnsupportedVersion),
    }
}

#[cfg(test)]
#[path = "list_offsets_test.rs"]
mod tests;
