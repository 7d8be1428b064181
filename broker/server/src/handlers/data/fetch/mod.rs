//! Fetch (key 1): returns records to consumers and followers, with long polling.
//!
//! * Versions 4 and up (KIP-896). From version 13 on, topics are identified by ID (KIP-516).
//! * Consumers get whole batches below the high watermark. The first batch of a response may exceed every
//!   limit, so that a consumer always makes progress (KIP-74).
//! * A response is shorter while response memory is in heavy use (`client_pools`), and never longer than a
//!   quota allows in its window.
//! * A partition that has more records than fit counts towards `min_bytes` with its whole limit, as in Kafka.
//! * The response is sent when there are `min_bytes`, when a known partition has an error, or after
//!   `max_wait_ms`. Unknown partitions get an error, but end only a follower's wait. A fetch does not wait at
//!   the end of a sealed segment, because the next fetch can read on.
//! * A delayed fetch holds no data, and queries the shards again when it is woken. It counts the bytes that
//!   it has read from disk and continues after them, so it reads nothing more than twice: once to count it,
//!   and once for the response. A follower's fetch that reads from disk is not delayed.
//! * If the local log is corrupt and other replicas exist, the partition gets KAFKA_STORAGE_ERROR
//!   (NOT_LEADER_OR_FOLLOWER up to version 5). Clients refresh their metadata, and replica repair soon moves
//!   the leadership.
//! * A consumer that is ahead of the log resets its offset, often to the earliest. So only a partition's only
//!   replica, or a leader that has confirmed its leadership, reports this: a replaced leader may not know it
//!   yet, and may lack records that its successor has. If the leader has lost contact with the other
//!   replicas, a waiting consumer that sends a leader epoch gets NOT_LEADER_OR_FOLLOWER when its wait ends.
//! * Followers read up to the log end offset, and their fetch offset reports their progress. If a request's
//!   last fetched epoch does not match this log, the response has the diverging epoch (KIP-595).
//! * Fetch sessions (KIP-227) belong to their connection. When all
//!   `max.incremental.fetch.session.cache.slots` are in use, a consumer gets session ID 0, and sessions that
//!   have been idle for two minutes are evicted.
//! * A follower's delayed fetch completes when its next fetch arrives, so that the report of its fsync does
//!   not wait for new records. If the two cross, the second does not repeat the records of the first.
//! * If `replica.selector.class` enables it, a consumer that sends its rack is redirected to a replica in
//!   that rack (KIP-392). From version 11 on, every replica serves the records that it knows to be committed.
//!   A replica that cannot replicate redirects such consumers to the leader once they are caught up; in
//!   Apache Kafka they get nothing new until their metadata is five minutes old.
//! * A `read_committed` consumer gets only batches below the last stable offset, and the list of the aborted
//!   transactions among them, whose records it skips (KIP-98).
//! * A consumer needs Read on each topic. A change of the ACLs applies to its session, and to a fetch that is
//!   waiting. A follower needs ClusterAction: without it, the client counts as a consumer that may read
//!   nothing.

pub(crate) mod delay;
mod memory;
pub(crate) mod remote;
mod replica_selector;
mod response;
mod serve;
pub(crate) mod session;
mod slots;

use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{
    BoxFuture, Outcome, RequestContext, RequestError, ResponseResult, check_entry_count, decode, encode,
};
use crate::handlers::connection_state::ConnectionState;
use crate::quotas;
use crate::quotas::QuotaType;
use crate::support::client_pools::ReadHistory;
use bytes::Bytes;
use memory::Reserved;
use model::security::AclOperation;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant};
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use serve::{Requester, serve};
use session::{FetchSession, ResolvedFetch, SessionAction};
use slots::Readable;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::oneshot;

/// How long a session is protected from eviction after its last use, as in Kafka.
const SESSION_EVICTION_AGE: Duration = Duration::from_secs(120);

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

/// A client's fetch quota when its request arrives.
struct FetchQuota {
    account: Option<ClientQuota>,
    /// Zero unless the quota is exceeded.
    throttle_time: Duration,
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
    let mut request: FetchRequest = decode(body, request_ctx.version)?;
    request.max_wait_ms = connection.wait_within_session(request.max_wait_ms, request_ctx.arrived);
    let access = request_ctx.access();
    let readable = match follower(&request) {
        None => Readable::Topics(access),
        Some(_) if access.authorize_cluster(AclOperation::ClusterAction) => Readable::Everything,
        Some(_) => {
            (request.replica_id, request.replica_state.replica_id) = (-1, -1);
            Readable::Nothing
        }
    };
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
    apply(
        context,
        &mut connection.fetches,
        request_ctx,
        FetchQuota { account, throttle_time: throttle },
        readable,
        request,
    )
    .await
}

async fn apply(
    context: &Arc<Context>,
    fetches: &mut FetchState,
    request_ctx: RequestContext,
    FetchQuota { account, throttle_time }: FetchQuota,
    readable: Readable,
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
        let reserved = reserved.unwrap_or_default();
        let resolved = match session::resolve(session, &mut request, request_ctx.version, id) {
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
        let (resolved, reserved) =
            reserve_session(&context, follower(&request).is_some(), resolved, reserved);
        let requester = Requester { account, history: *history.load(), readable };
        let (response_result, session) =
            serve(&context, request_ctx, request, resolved, preempted, requester).await;
        // The connection may have ended.
        let _ = session_sender.send(session.map(|session| SessionEntry { session, reserved }));
        response_result
    });
    Ok(Outcome::Delayed(delayed))
}

/// Reserves a slot and memory for the fetch's session. If either is short, the fetch gets no session.
fn reserve_session(
    context: &Context,
    is_follower: bool,
    mut resolved: ResolvedFetch,
    mut reserved: Reserved,
) -> (ResolvedFetch, Reserved) {
    if matches!(resolved.session_action, SessionAction::Create(_)) {
        // The session that this one replaces releases its slot first.
        reserved = Reserved::default();
        reserved.slot = if is_follower { None } else { context.fetch_session() };
    }
    let pool = &context.pools.of_fetch(is_follower).sessions;
    let keeps_session = resolved.session_action.session().is_some_and(|session| {
        (is_follower || reserved.slot.is_some()) && reserved.fit(pool, session.len(), session.name_bytes())
    });
    if keeps_session { (resolved, reserved) } else { (resolved.without_session(), Reserved::default()) }
}

/// The ID of the fetching follower, and its broker epoch if the request has one. `None` for a consumer.
pub(crate) fn follower(request: &FetchRequest) -> Option<(BrokerId, Option<BrokerEpoch>)> {
    let state = &request.replica_state;
    let id = request.replica_id.max(state.replica_id);
    let epoch = Some(state.replica_epoch).filter(|epoch| *epoch >= 0).map(BrokerEpoch);
    (id >= 0).then_some((BrokerId(id), epoch))
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
