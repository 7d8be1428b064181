//! ShareFetch (key 78): acknowledges records as ShareAcknowledge does, and acquires further ones.
//!
//! * Versions 1 to 2. Version 2 can acquire parts of batches (KIP-1206), and renew locks without fetching.
//! * The response is sent when the partitions have `min_bytes` from their first available records on, when
//!   the client must find another leader, or after `max_wait_ms`. No lock runs during that wait.
//! * Each request of a session starts at the next partition, so that all partitions get their turn.
//! * While the share coordinator is unavailable, a partition has no records and no error.
//! * The client needs Read on the group and on each topic. Fetch quotas apply.

use super::batch_size;
use super::routing::Failure;
use super::session::{self, Applied, MemberRequest, WireBatch};
use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{
    EncodedResponse, Outcome, RequestContext, RequestError, check_entry_count, decode, encode,
};
use crate::handlers::connection_state::ConnectionState;
use crate::handlers::data::leader_hints::LeaderHints;
use crate::quotas::{self, QuotaType};
use crate::share::{Acquire, Delivery, ShareError};
use crate::support::client_pools::{ReadHistory, UNPOOLED_BYTES};
use bytes::Bytes;
use coordinator::share_partition::{Acquired, Demand};
use model::time::Duration;
use model::{CollectByInsert, Instant, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::share_fetch::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchRequest, ShareFetchResponse,
    ShareFetchableTopicResponse,
};
use records::RecordBytes;
use records::batch::BatchHeader;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::mpsc;

/// Maximum bytes of records in one response, as for Fetch.
const RESPONSE_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Minimum time between two counts of the bytes for `min_bytes`. Each count reads them.
const MEASURE_INTERVAL: Duration = Duration::from_millis(10);
/// The acquire mode in which a member gets at most `max_records`.
const RECORD_LIMIT: i8 = 1;

/// What a request may acquire.
struct FetchLimits {
    demand: Demand,
    batch_size: i64,
    bytes_min: usize,
    bytes_max: usize,
    arrived: Instant,
    deadline: Instant,
    /// The position of the partition that comes first.
    rotation: usize,
}

/// The results of one partition.
#[derive(Default)]
struct PartitionResult {
    error: Option<ShareError>,
    acknowledge_error: Option<ShareError>,
    acquired: Vec<Acquired>,
    records: RecordBytes,
}

type Results = BTreeMap<PartitionKey, PartitionResult>;

pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let mut request: ShareFetchRequest = decode(body, request_ctx.version)?;
    request.max_wait_ms = connection.wait_within_session(request.max_wait_ms, request_ctx.arrived);
    let forgotten = request.forgotten_topics_data.iter().map(|topic| topic.partitions.len());
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()).chain(forgotten))?;
    let account = ClientQuota::of(context, &request_ctx, QuotaType::Fetch);
    let throttle = charge(context, account.as_ref(), 0).await;
    connection.mute(context.now(), throttle);
    let acl_changes = access.acl_changes();
    let history = *connection.fetches.history().load();
    let mut limits = limits(context, &request_ctx, &request, account.as_ref(), history);
    if !throttle.is_zero() {
        limits.demand.records = 0;
    }
    let applied = match member_request(request) {
        Ok(request) => {
            let named: Results = request
                .added
                .iter()
                .flatten()
                .map(|key| (*key, PartitionResult::default()))
                .collect_by_insert();
            session::apply(context, connection, &access, request).await.map(|applied| (applied, named))
        }
        Err(failure) => Err(failure),
    };
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let (mut applied, mut results) = match applied {
            Ok(applied) => applied,
            Err(failure) => {
                let response = rejection(&context, failure, limits.deadline).await;
                return encode(&request_ctx, &response, Vec::new());
            }
        };
        // A member that only waits for its write should hold no locks, which other members could use. With
        // more partitions it is faster to have their writes in flight together.
        if applied.acknowledged.0.len() >= applied.fetched.len() {
            await_acknowledgements(&mut applied, &mut results).await;
        }
        if limits.demand.records > 0 {
            await_min_bytes(&context, &applied, &limits).await;
            let is_authorized = || access.acl_changes() == acl_changes;
            fetch(&context, is_authorized, history, &applied, limits, &mut results).await;
        }
        await_acknowledgements(&mut applied, &mut results).await;
        let bytes = results.values().map(|result| result.records.len()).sum();
        let response = ShareFetchResponse {
            throttle_time_ms: quotas::throttle_ms(charge(&context, account.as_ref(), bytes).await),
            acquisition_lock_timeout_ms: applied.lock_timeout_ms,
            ..response(&context, &request_ctx, results)
        };
        let encoded = encode(&request_ctx, &response, Vec::new())?;
        let length = encoded.parts.iter().map(Bytes::len).sum();
        let lease = (length > UNPOOLED_BYTES).then(|| context.pools.clients.responses.charge(length));
        Ok(EncodedResponse { lease, ..encoded })
    })))
}

async fn rejection(
    context: &Context,
    Failure { code, message }: Failure,
    deadline: Instant,
) -> ShareFetchResponse {
    if code == ErrorCode::ShareSessionLimitReached {
        // As in Kafka, because clients retry without a backoff.
        wait_until(context, deadline).await;
    }
    ShareFetchResponse { error_code: code as i16, error_message: message, ..Default::default() }
}

fn limits(
    context: &Context,
    request_ctx: &RequestContext,
    request: &ShareFetchRequest,
    account: Option<&ClientQuota>,
    history: ReadHistory,
) -> FetchLimits {
    let allowed = [
        usize::try_from(request.max_bytes).unwrap_or(0),
        context.settings.fetch_bytes_max as usize,
        account.map_or(usize::MAX, |account| account.window_amount(context)),
        history.response_bytes_max(&context.pools.clients.responses.usage()),
    ];
    let bytes_max = allowed.into_iter().fold(RESPONSE_BYTES_MAX, usize::min);
    FetchLimits {
        demand: Demand {
            records: request.max_records.into(),
            whole_batches: request.share_acquire_mode != RECORD_LIMIT,
        },
        batch_size: request.batch_size.into(),
        bytes_min: usize::try_from(request.min_bytes).unwrap_or(0).min(bytes_max),
        bytes_max,
        arrived: request_ctx.arrived,
        deadline: request_ctx.arrived
            + Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)),
        rotation: usize::try_from(request.share_session_epoch).unwrap_or(0),
    }
}

fn member_request(request: ShareFetchRequest) -> Result<MemberRequest, Failure> {
    if request.is_renew_ack
        && [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms] != [0; 4]
    {
        let message = "maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true.";
        return Err(Failure::new(ErrorCode::InvalidRequest, message));
    }
    let mut added = BTreeSet::new();
    let mut acknowledgements: BTreeMap<PartitionKey, Vec<WireBatch>> = BTreeMap::new();
    for topic in request.topics {
        for partition in topic.partitions {
            let key = session::key(topic.topic_id, partition.partition_index);
            added.insert(key);
            for batch in partition.acknowledgement_batches {
                let batch = (batch.first_offset, batch.last_offset, batch.acknowledge_types);
                acknowledgements.entry(key).or_default().push(batch);
            }
        }
    }
    let forgotten = request.forgotten_topics_data.iter();
    let forgotten =
        forgotten.flat_map(|topic| topic.partitions.iter().map(|index| session::key(topic.topic_id, *index)));
    Ok(MemberRequest {
        group: request.group_id,
        member: request.member_id,
        epoch: request.share_session_epoch,
        may_renew: request.is_renew_ack,
        added: Some(added),
        forgotten: forgotten.collect(),
        acknowledgements,
    })
}

async fn await_acknowledgements(applied: &mut Applied, results: &mut Results) {
    for (key, error) in applied.acknowledged.take_results().await {
        results.entry(key).or_default().acknowledge_error = error;
    }
}

/// Waits until the session's partitions have `min_bytes` together, one of them has an error, or the deadline.
async fn await_min_bytes(context: &Context, Applied { fetched, .. }: &Applied, limits: &FetchLimits) {
    if limits.bytes_min <= 1 || fetched.is_empty() {
        return;
    }
    let (wake, mut woken) = mpsc::channel(fetched.len());
    let (mut slots, mut sizes, mut total) = (Vec::from_iter(0..fetched.len()), vec![0; fetched.len()], 0);
    loop {
        for slot in slots.drain(..) {
            let Ok(handle) = &fetched[slot].1 else { return };
            let Ok(size) = handle.measure(limits.bytes_min, (slot, wake.clone())).await else { return };
            total = total - std::mem::replace(&mut sizes[slot], size) + size;
            if total >= limits.bytes_min {
                return;
            }
        }
        tokio::select! { biased;
            () = wait_until(context, limits.deadline) => return,
            _ = async {
                context.sleep_until(context.now() + MEASURE_INTERVAL).await;
                woken.recv_many(&mut slots, fetched.len()).await
            } => {}
        }
    }
}

/// Acquires records from the session's partitions, and waits while there are none.
async fn fetch(
    context: &Context,
    is_authorized: impl Fn() -> bool,
    history: ReadHistory,
    Applied { member, fetched, .. }: &Applied,
    FetchLimits { mut demand, batch_size, mut bytes_max, arrived, deadline, rotation, .. }: FetchLimits,
    results: &mut Results,
) {
    let (wake, mut woken) = mpsc::channel(fetched.len().max(1));
    let mut slots: Vec<usize> = (0..fetched.len()).map(|at| (at + rotation) % fetched.len()).collect();
    let (mut deliveries, mut may_wait) = (Vec::new(), !fetched.is_empty());
    let pool = &context.pools.clients.responses;
    loop {
        // Locks must not run while the fetch waits for memory, so it waits first.
        if pool.try_take(UNPOOLED_BYTES).is_none() {
            drop(pool.take(UNPOOLED_BYTES, history.class.ticket(context.now())).await);
        }
        for slot in slots.drain(..) {
            let ((key, handle), at_least_one) = (&fetched[slot], deliveries.is_empty());
            // The client chooses how long its fetch waits, so it could otherwise outlast a revocation.
            may_wait &= is_authorized();
            if demand.records <= 0 || (bytes_max == 0 && !at_least_one) || !is_authorized() {
                break;
            }
            let wake = (slot, wake.clone());
            let request = Acquire { member: member.clone(), demand, bytes_max, at_least_one, arrived, wake };
            match async { handle.as_ref().map_err(|code| ShareError::from(*code))?.acquire(request).await }
                .await
            {
                Ok(None) | Err(ShareError { code: ErrorCode::CoordinatorNotAvailable, .. }) => {}
                Ok(Some(delivery)) => {
                    demand.records -= delivery.acquired.iter().map(|it| it.last - it.first + 1).sum::<i64>();
                    bytes_max = bytes_max.saturating_sub(delivery.records.len());
                    deliveries.push((*key, delivery));
                }
                Err(error) => {
                    may_wait &= error.code == ErrorCode::UnknownServerError;
                    results.entry(*key).or_default().error = Some(error);
                }
            }
        }
        if !deliveries.is_empty() || !may_wait {
            break;
        }
        tokio::select! { biased;
            () = wait_until(context, deadline) => break,
            _ = woken.recv_many(&mut slots, fetched.len()) => {}
        }
    }
    for (key, Delivery { mut acquired, records, confirmed }) in deliveries {
        if demand.whole_batches {
            let headers = records.segments().filter_map(|batch| BatchHeader::parse(batch).ok());
            acquired = batch_size::split(acquired, headers.map(|header| header.base_offset.0), batch_size);
        }
        let result = results.entry(key).or_default();
        match confirmed.result().await {
            Ok(()) => (result.error, result.acquired, result.records) = (None, acquired, records),
            Err(error) => {
                result.error = Some(error).filter(|it| it.code != ErrorCode::CoordinatorNotAvailable)
            }
        }
    }
}

async fn wait_until(context: &Context, deadline: Instant) {
    tokio::select! { biased;
        () = context.closing() => {}
        () = context.sleep_until(deadline) => {}
    }
}

async fn charge(context: &Context, account: Option<&ClientQuota>, bytes: usize) -> Duration {
    match account {
        Some(account) => account.charge(context, bytes).await,
        None => Duration::ZERO,
    }
}

fn response(context: &Context, request_ctx: &RequestContext, results: Results) -> ShareFetchResponse {
    let image = context.image();
    let mut hints = LeaderHints::new(&image, request_ctx.listener_name(context));
    let mut responses: Vec<ShareFetchableTopicResponse> = Vec::new();
    for (key, PartitionResult { error, acknowledge_error, acquired, records }) in results {
        let (error_code, error_message) = session::error_fields(error);
        let (acknowledge_error_code, acknowledge_error_message) = session::error_fields(acknowledge_error);
        let (leader_id, leader_epoch) = session::leader_hint(&mut hints, key, error);
        let range = |it: Acquired| AcquiredRecords {
            first_offset: it.first,
            last_offset: it.last,
            delivery_count: it.deliveries,
        };
        let partition = PartitionData {
            partition_index: key.index.0,
            error_code,
            error_message,
            acknowledge_error_code,
            acknowledge_error_message,
            current_leader: LeaderIdAndEpoch { leader_id, leader_epoch },
            records,
            acquired_records: acquired.into_iter().map(range).collect(),
        };
        match responses.last_mut().filter(|topic| topic.topic_id == key.topic.0) {
            Some(topic) => topic.partitions.push(partition),
            None => responses
                .push(ShareFetchableTopicResponse { topic_id: key.topic.0, partitions: vec![partition] }),
        }
    }
    let endpoints = hints.nodes().map(|it| NodeEndpoint {
        node_id: it.id.0,
        host: it.host,
        port: it.port.into(),
        rack: it.rack,
    });
    ShareFetchResponse { responses, node_endpoints: endpoints.collect(), ..Default::default() }
}
