//! Fetch (key 1): returns records to consumers and followers, with long polling.
//!
//! * Versions 4 and up (KIP-896). From version 13 on, topics are identified by ID (KIP-516).
//! * Consumers get whole batches below the high watermark. The first batch of a response may exceed every
//!   limit, so that a consumer always makes progress (KIP-74).
//! * A response is shorter while response memory is in heavy use (`client_pools`), and never longer than a
//!   quota allows in its window.
//! * A partition that has more records than fit counts towards `min_bytes` with its whole limit, as in Kafka.
//! * The response is sent when there are `min_bytes`, when a known partition has an error, or after
//!   `max_wait_ms`. Unknown partitions get an error but do not end the wait. A fetch does not wait at the end
//!   of a sealed segment, because the next fetch can read on.
//! * A delayed fetch holds no data, and queries the shards again when it is woken. It counts the bytes that
//!   it has read from disk and continues after them, so it reads nothing more than twice: once to count it,
//!   and once for the response. A follower's fetch that reads from disk is not delayed.
//! * If the local log is corrupt and other replicas exist, the partition gets KAFKA_STORAGE_ERROR
//!   (NOT_LEADER_OR_FOLLOWER up to version 5). Clients refresh their metadata, and replica repair soon moves
//!   the leadership.
//! * A consumer that is ahead of the log resets its offset, often to the earliest. So only a leader that has
//!   confirmed its leadership reports this: a replaced leader may not know it yet, and may lack records that
//!   its successor has. If the leader has lost contact with the other replicas, a waiting consumer gets
//!   NOT_LEADER_OR_FOLLOWER when its wait ends.
//! * Followers read up to the log end offset, and their fetch offset reports their progress. If a request's
//!   last fetched epoch does not match this log, the response has the diverging epoch (KIP-595).
//! * Fetch sessions (KIP-227) belong to their connection. When all
//!   `max.incremental.fetch.session.cache.slots` are in use, a consumer gets session ID 0, and sessions that
//!   have been idle for two minutes are evicted.
//! * A follower's delayed fetch completes when its next fetch arrives, so that the report of its fsync does
//!   not wait for new records.
//! * If `replica.selector.class` enables it, a consumer that sends its rack is redirected to a replica in
//!   that rack (KIP-392). From version 11 on, every replica serves the records that it knows to be committed.
//!   A replica that cannot replicate sends caught-up consumers back to the leader; in Apache Kafka they get
//!   nothing new until their metadata is five minutes old.
//! * A `read_committed` consumer gets only batches below the last stable offset, and the list of the aborted
//!   transactions among them, whose records it skips (KIP-98).

pub(crate) mod delay;
mod memory;
pub(crate) mod replica_selector;
mod response;
pub(crate) mod session;

use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{
    BoxFuture, Outcome, RequestContext, RequestError, ResponseResult, check_entry_count, decode, encode,
    find_topic,
};
use crate::handlers::connection_state::ConnectionState;
use crate::handlers::data::fetch::delay::{
    apply_replication_throttle, can_complete, wait_for_change, watched,
};
use crate::quotas;
use crate::quotas::{QuotaType, Throttle};
use crate::shard::fetch::messages::{
    Fetch, FetchPart, Fetched, PartitionRead, Records, ReplicaFetch, ServingReplicas, Wake,
};
use crate::shard::fetch::watchers::Watcher;
use crate::shard::messages::Message;
use crate::shard::purgatory::WatchedOffset;
use crate::support::client_pools::ReadHistory;
use bytes::Bytes;
use memory::{Reserved, Sizing};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse};
use replica_selector::{is_stale_follower, nearest};
use response::{ResponseOptions, load, respond};
use session::{FetchSession, ResolvedFetch, SessionAction, TopicName};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::oneshot;

/// Maximum bytes of records in one response, regardless of the request and `fetch.max.bytes`. It bounds a
/// connection's memory.
const RESPONSE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The first version in which a consumer can fetch from a follower (KIP-392).
const FOLLOWERS_FROM: i16 = 11;

/// How long after losing contact with its leader a follower sends consumers back to the leader. By then the
/// leader no longer redirects consumers to it, and after an ordinary failure there is a new leader.
const LEADER_LOST_AFTER: Duration = Duration::from_secs(5);

/// How long a session is protected from eviction after its last use, as in Kafka.
const SESSION_EVICTION_AGE: Duration = Duration::from_secs(120);

/// The period in which each idle partition of a session is read once. It is well below the time after which a
/// silent follower counts as out of contact.
const REFRESH_PERIOD: Duration = Duration::from_secs(1);

/// One requested partition. Slots are in the order in which they are served.
struct FetchSlot {
    topic: TopicName,
    index: i32,
    /// The query for the partition's shard, or the error if the partition is unknown.
    part: Result<FetchPart, ErrorCode>,
    /// Whether its bytes count against the replication throttle.
    throttled: bool,
}

/// The records of one partition that a delayed fetch has read from disk, counted and dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct CountedRead {
    bytes: usize,
    /// One past the last record counted, if there was one.
    to: Option<Offset>,
}

impl CountedRead {
    /// The rest of `part` after the counted records. The earlier read has already checked the logs for
    /// divergence.
    fn remainder(self, part: FetchPart) -> FetchPart {
        let (from, last) = self.to.map_or((part.from, part.last), |to| (to, LeaderEpoch::UNKNOWN));
        FetchPart { from, last, bytes_max: part.bytes_max.saturating_sub(self.bytes), ..part }
    }
}

/// The state that one connection keeps between its fetches.
pub struct FetchState {
    /// The id of the next session.
    id: i32,
    /// Receives the session, if any, when the previous fetch has completed.
    session: Option<oneshot::Receiver<Option<SessionEntry>>>,
    /// Completes the previous delayed fetch, if it came from a follower.
    preempt: Option<oneshot::Sender<()>>,
    /// The time from which the session may be evicted. `None` if no consumer has fetched since the last
    /// eviction.
    stale_at: Option<Instant>,
    /// How the client has read its responses. The connection publishes it.
    history: Arc<Snapshot<ReadHistory>>,
}

/// A session and what it has reserved.
struct SessionEntry {
    session: FetchSession,
    reserved: Reserved,
}

/// The client of a fetch.
struct Requester {
    /// Its quota, if it has one.
    account: Option<ClientQuota>,
    history: ReadHistory,
}

impl FetchState {
    /// Creates the state for a new connection. `random` determines the first session ID.
    pub fn new(random: u64) -> FetchState {
        let id = (random as i32 & i32::MAX).max(1);
        FetchState { id, session: None, preempt: None, stale_at: None, history: Arc::default() }
    }

    /// Where the connection publishes how its client reads responses.
    pub fn history(&self) -> Arc<Snapshot<ReadHistory>> {
        self.history.clone()
    }

    /// The time to call [`FetchState::evict`], unless a fetch arrives first.
    pub fn stale_at(&self) -> Option<Instant> {
        self.stale_at
    }

    /// Evicts the idle session if no session slot is free. Its client creates a new session with a later
    /// fetch.
    pub fn evict(&mut self, context: &Context) {
        match context.fetch_session() {
            Some(_free) => self.stale_at = Some(context.now() + SESSION_EVICTION_AGE),
            None => (self.session, self.stale_at) = (None, None),
        }
    }
}

/// Checks the client's fetch quota, then applies the request. Client quotas do not apply to followers.
pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    connection.produces.own_writes.wait(context).await;
    let request = decode(body, request_ctx.version)?;
    connection.is_follower = follower(&request).is_some();
    let account =
        ClientQuota::of(context, &request_ctx, QuotaType::Fetch).filter(|_| !connection.is_follower);
    if connection.is_follower {
        connection.muted_until = None;
    }
    let throttle = match &account {
        Some(account) => account.charge(context, 0).await,
        None => Duration::ZERO,
    };
    connection.mute(context.now(), throttle);
    apply(context, &mut connection.fetches, request_ctx, (account, throttle), request).await
}

async fn apply(
    context: &Arc<Context>,
    fetches: &mut FetchState,
    request_ctx: RequestContext,
    (account, throttle_time): (Option<ClientQuota>, Duration),
    mut request: FetchRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let (session_sender, session) = oneshot::channel();
    let before = fetches.session.replace(session);
    let (preempt, preempted) = oneshot::channel();
    if follower(&request).is_some()
        && let Some(before) = fetches.preempt.replace(preempt)
    {
        // The new fetch supersedes the previous one, which may have completed already.
        let _ = before.send(());
    }
    fetches.stale_at = follower(&request).is_none().then(|| request_ctx.arrived + SESSION_EVICTION_AGE);
    let id = fetches.id;
    fetches.id = id.checked_add(1).unwrap_or(1);
    let (context, history) = (context.clone(), fetches.history());
    let delayed: BoxFuture<ResponseResult> = Box::pin(async move {
        // A connection's fetches complete in order, so the previous one is done.
        let entry = match before {
            Some(before) => before.await.unwrap_or_default(),
            None => None,
        };
        let (session, reserved) = entry.map(|entry| (entry.session, entry.reserved)).unzip();
        let mut reserved = reserved.unwrap_or_default();
        let mut resolved = match session::resolve(session, &mut request, request_ctx.version, id) {
            Ok(resolved) => resolved,
            Err((code, session)) => {
                let entry = session.map(|session| SessionEntry { session, reserved });
                let _ = session_sender.send(entry);
                let response = FetchResponse { error_code: code as i16, ..FetchResponse::default() };
                return encode(&request_ctx, &response, Vec::new());
            }
        };
        if !throttle_time.is_zero() {
            // This client, or another that shares its quota, is throttled. An empty response creates no
            // session.
            let session = match resolved.session_action {
                SessionAction::Continue(session) => Some(session),
                SessionAction::Create(_) | SessionAction::Sessionless => None,
            };
            let session_id = session.as_ref().map_or(0, FetchSession::id);
            let _ = session_sender.send(session.map(|session| SessionEntry { session, reserved }));
            let throttle_time_ms = quotas::throttle_ms(throttle_time);
            let response = FetchResponse { throttle_time_ms, session_id, ..FetchResponse::default() };
            return encode(&request_ctx, &response, Vec::new());
        }
        let is_follower = follower(&request).is_some();
        if matches!(resolved.session_action, SessionAction::Create(_)) {
            // The session that this one replaces releases its slot first.
            reserved = Reserved::default();
            reserved.slot = if is_follower { None } else { context.fetch_session() };
        }
        let pool = &context.pools.of_fetch(is_follower).sessions;
        let keeps_session = resolved.session_action.session().is_some_and(|session| {
            (is_follower || reserved.slot.is_some())
                && reserved.fit(pool, session.len(), session.name_bytes())
        });
        if !keeps_session {
            (resolved, reserved) = (resolved.without_session(), Reserved::default());
        }
        let requester = Requester { account, history: *history.load() };
        let (response_result, session) =
            serve(&context, request_ctx, request, resolved, preempted, requester).await;
        // The connection may have ended.
        let _ = session_sender.send(session.map(|session| SessionEntry { session, reserved }));
        response_result
    });
    Ok(Outcome::Delayed(delayed))
}

async fn serve(
    context: &Context,
    request_ctx: RequestContext,
    request: FetchRequest,
    ResolvedFetch { partitions: requested, mut session_action }: ResolvedFetch,
    preempted: oneshot::Receiver<()>,
    Requester { account, history }: Requester,
) -> (ResponseResult, Option<FetchSession>) {
    let wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
    let allowed = (context.settings.fetch_bytes_max as usize).min(RESPONSE_BYTES_MAX);
    let quota = account.as_ref().map_or(usize::MAX, |account| account.window_amount(context));
    let bytes_max = usize::try_from(request.max_bytes).unwrap_or(0).min(allowed).min(quota);
    let bytes_min = usize::try_from(request.min_bytes).unwrap_or(0);
    let eligible_replicas = eligible_replicas(context, &request_ctx, &request);
    let (mut slots, mut requested, mut throttle) = (Vec::new(), requested, None);
    let deadline = request_ctx.arrived + wait;
    let read_committed = request.isolation_level == 1;
    let threshold = match follower(&request) {
        Some(_) => WatchedOffset::End,
        None if read_committed => WatchedOffset::Stable,
        None => WatchedOffset::Committed,
    };
    let mut may_wait = !wait.is_zero();
    let mut counted = Vec::new();
    let lag_max = Duration::from_millis(context.settings.replication.lag_ms_max);
    let refresh_period = REFRESH_PERIOD.min(lag_max / 4);
    let mut preempted = Some(preempted);
    let is_follower = follower(&request).is_some();
    let pool = &context.pools.of_fetch(is_follower).responses;
    let mut sizing = Sizing { pool, history, bytes_max, first_batch: 0 };
    let (mut found, mut allowance, mut read_replicas) = loop {
        let first_new = slots.len();
        if let Some(session) = session_action.session() {
            requested.extend(session.further_partitions(
                first_new + requested.len(),
                context.now(),
                refresh_period,
            ));
        }
        add_slots(
            context,
            &request_ctx,
            follower(&request),
            (eligible_replicas, read_committed),
            requested.drain(..),
            &mut slots,
        );
        let of_new = apply_replication_throttle(context, follower(&request), &mut slots[first_new..]).await;
        throttle = throttle.or(of_new);
        counted.resize(slots.len(), CountedRead::default());
        let (watchers, has_idle) = match session_action.session() {
            Some(session) => {
                (session.take_watchers(|slot| slots[slot].part.is_ok()), session.len() > slots.len())
            }
            None => (Vec::new(), false),
        };
        // An unknown partition cannot get records during the wait, and does not end the wait for the others.
        may_wait &= has_idle || slots.iter().any(|slot| slot.part.is_ok());
        let partial = counted.iter().any(|counted: &CountedRead| counted.to.is_some());
        let (mut found, allowance) = sizing.query_and_lease(context, &slots, &counted, watchers).await;
        // A fetch does not wait for more than its response may carry.
        let bytes_min = bytes_min.min(allowance.bytes_max);
        let read_replicas = preferred_read_replicas(context, &request.rack_id, &mut found);
        let is_redirected = read_replicas.iter().any(Option::is_some);
        if !may_wait
            || is_redirected
            || can_complete(&context.cold_reads, &slots, &mut found, &mut counted, bytes_min).await
        {
            if !partial {
                break (found, allowance, read_replicas);
            }
            drop((found, allowance));
            let (mut found, allowance) = sizing.query_and_lease(context, &slots, &[], Vec::new()).await;
            let read_replicas = super::fetch::preferred_read_replicas(context, &request.rack_id, &mut found);
            break (found, allowance, read_replicas);
        }
        // The delayed fetch holds no data.
        let watched = if session_action.session().is_none() { watched(&slots, &found) } else { Vec::new() };
        // Until a watcher reports a change, a follower's idle partitions need no second read.
        let is_idle = |found: &Result<PartitionRead, _>| found.as_ref().is_ok_and(|found| found.is_idle);
        let keeps = is_follower && session_action.session().is_some() && found.iter().all(is_idle);
        let unchanged = keeps.then_some((found, allowance, read_replicas));
        // The wait ends on new data, at the deadline, or when the purgatory is full. Only new data allows
        // another wait.
        let woken = tokio::select! { biased;
            woken = wait_for_change(context, session_action.session(), (threshold, watched), deadline) => Some(woken),
            () = next_fetch_arrived(&mut preempted) => None,
        };
        // Only a response makes the partitions idle, so a superseded fetch also responds with them.
        if let Some(unchanged) = unchanged.filter(|_| woken != Some(Wake::Retry)) {
            break unchanged;
        }
        if woken.is_none()
            && let SessionAction::Continue(session) = session_action
        {
            // The partitions stay active, so the response to the next fetch has their changes.
            let response = FetchResponse { session_id: session.id(), ..FetchResponse::default() };
            return (encode(&request_ctx, &response, Vec::new()), Some(session));
        }
        may_wait = woken == Some(Wake::Retry) && context.now() < deadline;
    };
    // Whether this broker is sure to lead still. Checked once, and only for a consumer that is ahead
    // of its log.
    let mut leads = None;
    let loaded = loop {
        if !is_follower && leads.is_none() && found.iter().any(has_diverged) {
            drop((found, allowance));
            leads = Some(context.is_current(request_ctx.arrived).await);
        } else {
            let is_current = leads.unwrap_or(true);
            for found in found.iter_mut().filter(|found| !is_current && has_diverged(found)) {
                *found = Err(ErrorCode::NotLeaderOrFollower);
            }
            redirect_to_leader(context, &slots, &mut found);
            // Boxed, like `respond`, to keep the future of a delayed fetch small.
            match Box::pin(load(context, pool, &slots, found, allowance)).await {
                Ok(loaded) => break loaded,
                Err(first_batch) => sizing.first_batch = first_batch,
            }
        }
        (found, allowance) = sizing.query_and_lease(context, &slots, &[], Vec::new()).await;
        read_replicas = super::fetch::preferred_read_replicas(context, &request.rack_id, &mut found);
    };
    let slots = slots.into_iter().zip(read_replicas).collect();
    let terms = ResponseOptions { read_committed, account, throttle };
    Box::pin(respond(context, request_ctx, terms, slots, loaded, session_action)).await
}

/// Whether the requester has records that this log does not have.
fn has_diverged(found: &Result<PartitionRead, ErrorCode>) -> bool {
    found.as_ref().is_ok_and(|found| found.divergence.is_some())
}

/// Which replicas may serve the request.
fn eligible_replicas(
    context: &Context,
    request_ctx: &RequestContext,
    request: &FetchRequest,
) -> ServingReplicas {
    if follower(request).is_some() || request_ctx.version < FOLLOWERS_FROM {
        ServingReplicas::Leader
    } else if context.settings.replication.by_rack && !request.rack_id.is_empty() {
        ServingReplicas::Nearest
    } else {
        ServingReplicas::Any
    }
}

/// Returns the preferred read replica for each slot, and drops the records of the slots that have one.
fn preferred_read_replicas(
    context: &Context,
    rack: &str,
    found: &mut [Result<PartitionRead, ErrorCode>],
) -> Vec<Option<BrokerId>> {
    let image = context.image();
    let one = |found: &mut Result<PartitionRead, ErrorCode>| {
        let found = found.as_mut().ok()?;
        let nearest = nearest(&image, context.settings.node_id, rack, &found.followers)?;
        (found.records, found.is_isolated) = (Records::None, false);
        Some(nearest)
    };
    found.iter_mut().map(one).collect()
}

/// Sends caught-up consumers back to the leader if this follower may get no new records for a long time.
fn redirect_to_leader(
    context: &Context,
    slots: &[FetchSlot],
    found: &mut [Result<PartitionRead, ErrorCode>],
) {
    let all = slots.iter().zip(found);
    let mut idle = all
        .filter_map(|(slot, found)| Some((slot.part.as_ref().ok()?, found.as_mut().ok()?)))
        .filter(|(part, found)| !found.is_led && part.from >= found.read_limit)
        .peekable();
    if idle.peek().is_none() {
        return;
    }
    let (now, image) = (context.now(), context.image());
    let lost = context.suspect_leaders.lost_for(now, LEADER_LOST_AFTER);
    // With a full disk, this broker does not even learn that it has left the ISR.
    let is_stuck = context.metadata.is_stuck(now);
    for (part, found) in idle {
        found.is_isolated =
            is_stuck || is_stale_follower(&image, context.settings.node_id, part.partition, &lost);
    }
}

/// Completes when the follower's next fetch arrives. Never completes for a consumer.
async fn next_fetch_arrived(preempted: &mut Option<oneshot::Receiver<()>>) {
    let came = match preempted {
        Some(preempted) => preempted.await.is_ok(),
        None => false,
    };
    *preempted = None;
    if !came {
        std::future::pending().await
    }
}

/// The ID of the fetching follower, and its broker epoch if the request has one. `None` for a consumer.
pub(crate) fn follower(request: &FetchRequest) -> Option<(BrokerId, Option<BrokerEpoch>)> {
    let state = &request.replica_state;
    let id = request.replica_id.max(state.replica_id);
    let epoch = Some(state.replica_epoch).filter(|epoch| *epoch >= 0).map(BrokerEpoch);
    (id >= 0).then_some((BrokerId(id), epoch))
}

/// Resolves the requested partitions against the metadata image, and appends them to `slots`.
fn add_slots(
    context: &Context,
    request_ctx: &RequestContext,
    follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    (eligible_replicas, read_committed): (ServingReplicas, bool),
    requested: impl ExactSizeIterator<Item = (TopicName, FetchPartition)>,
    slots: &mut Vec<FetchSlot>,
) {
    let image = context.image();
    // As in Kafka, every negative epoch means none.
    let epoch = |epoch| LeaderEpoch(epoch).max(LeaderEpoch::UNKNOWN);
    slots.reserve(requested.len());
    for (topic, partition) in requested {
        let known = find_topic(&image, &topic.name, topic.id);
        let index = PartitionIndex(partition.partition);
        let part = match known {
            Some(topic) if topic.partitions.contains_key(&index) => Ok(FetchPart {
                slot: slots.len(),
                partition: PartitionKey { topic: topic.id, index },
                epoch: epoch(partition.current_leader_epoch),
                from: Offset(partition.fetch_offset),
                last: epoch(partition.last_fetched_epoch),
                bytes_max: usize::try_from(partition.partition_max_bytes).unwrap_or(0),
                replica: follower.map(|(id, broker)| ReplicaFetch {
                    id,
                    broker,
                    start: Offset(partition.log_start_offset),
                    throttled: false,
                }),
                served_by: eligible_replicas,
                read_committed,
            }),
            None if request_ctx.version >= 13 => Err(ErrorCode::UnknownTopicId),
            _ => Err(ErrorCode::UnknownTopicOrPartition),
        };
        slots.push(FetchSlot { topic, index: index.0, part, throttled: false });
    }
}

/// Queries the shards for the records after those already `counted`. Returns one result for each slot.
async fn query_shards(
    context: &Context,
    slots: &[FetchSlot],
    counted: &[CountedRead],
    mut watchers: Vec<(usize, Watcher)>,
    bytes_max: usize,
) -> Vec<Result<PartitionRead, ErrorCode>> {
    let mut by_shard: Vec<(Vec<FetchPart>, Vec<_>)> = Vec::new();
    by_shard.resize_with(context.shards.count(), Default::default);
    watchers.sort_unstable_by_key(|(slot, _)| std::cmp::Reverse(*slot));
    for part in slots.iter().filter_map(|slot| slot.part.as_ref().ok()) {
        let (parts, own) = &mut by_shard[context.shards.shard_of(part.partition)];
        own.extend(
            watchers.pop_if(|(slot, _)| *slot == part.slot).map(|(_, watcher)| (parts.len(), watcher)),
        );
        parts.push(counted.get(part.slot).copied().unwrap_or_default().remainder(*part));
    }
    let mut receivers = Vec::new();
    for (shard, (parts, watchers)) in
        by_shard.into_iter().enumerate().filter(|(_, (parts, _))| !parts.is_empty())
    {
        let (reply, receiver) = oneshot::channel();
        context.shards.send(shard, Message::Fetch(Fetch { parts, watchers, bytes_max, reply })).await;
        receivers.push(receiver);
    }
    // The slots of a stopped shard keep this error.
    let mut found: Vec<Result<PartitionRead, ErrorCode>> =
        slots.iter().map(|slot| Err(slot.part.err().unwrap_or(ErrorCode::KafkaStorageError))).collect();
    for receiver in receivers {
        for Fetched { slot, result } in receiver.await.unwrap_or_default() {
            found[slot] = result;
        }
    }
    found
}

/// The throttle of the followers that fetch from this broker, if `leader.replication.throttled.rate` is set.
fn leader_throttle(context: &Context) -> Option<Throttle> {
    let per_second = context.request_settings().led_per_second?;
    Some(Throttle::new(QuotaType::LeaderReplication, per_second, context.image(), context.settings.node_id))
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
