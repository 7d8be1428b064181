//! Serves one fetch whose session has been resolved: queries the shards, waits while there is too little
//! data, and responds.

use super::delay::{apply_replication_throttle, can_complete, wait_for_change, watched};
use super::follower;
use super::memory::Sizing;
use super::replica_selector::{eligible_replicas, preferred_read_replicas, redirect_to_leader};
use super::response::{ResponseOptions, load, respond};
use super::session::{FetchSession, ResolvedFetch, SessionAction};
use super::slots::{CountedRead, Readable, add_slots};
use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{RequestContext, ResponseResult, encode};
use crate::shard::fetch::messages::{PartitionRead, Wake};
use crate::shard::purgatory::WatchedOffset;
use crate::support::client_pools::ReadHistory;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use tokio::sync::oneshot;

/// Maximum bytes of records in one response, regardless of the request and `fetch.max.bytes`. It bounds a
/// connection's memory.
const RESPONSE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The period in which each idle partition of a session is read once. It is well below the time after which a
/// silent follower counts as out of contact.
const REFRESH_PERIOD: Duration = Duration::from_secs(1);

/// The client of a fetch.
pub(super) struct Requester {
    /// Its quota, if it has one.
    pub(super) account: Option<ClientQuota>,
    pub(super) history: ReadHistory,
    pub(super) readable: Readable,
}

/// Returns the response, and the session if there is one.
pub(super) async fn serve(
    context: &Context,
    request_ctx: RequestContext,
    request: FetchRequest,
    ResolvedFetch { partitions: requested, mut session_action }: ResolvedFetch,
    preempted: oneshot::Receiver<()>,
    Requester { account, history, readable }: Requester,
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
    let acl_changes = request_ctx.access.acl_changes();
    if let Some(session) = session_action.session() {
        session.authorize_again_after(acl_changes);
    }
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
            (follower(&request), &readable),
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
            let read_replicas = preferred_read_replicas(context, &request.rack_id, &mut found);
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
            // The client chooses how long its fetch waits, so it could otherwise outlast a revocation.
            if request_ctx.access.acl_changes() != acl_changes {
                readable.withhold_denied(context, &slots, &mut found);
            }
            redirect_to_leader(context, &slots, &mut found);
            // Boxed, like `respond`, to keep the future of a delayed fetch small.
            match Box::pin(load(context, pool, &slots, found, allowance)).await {
                Ok(loaded) => break loaded,
                Err(first_batch) => sizing.first_batch = first_batch,
            }
        }
        (found, allowance) = sizing.query_and_lease(context, &slots, &[], Vec::new()).await;
        read_replicas = preferred_read_replicas(context, &request.rack_id, &mut found);
    };
    let slots = slots.into_iter().zip(read_replicas).collect();
    let terms = ResponseOptions { read_committed, account, throttle };
    Box::pin(respond(context, request_ctx, terms, slots, loaded, session_action)).await
}

/// Whether the requester has records that this log does not have.
fn has_diverged(found: &Result<PartitionRead, ErrorCode>) -> bool {
    found.as_ref().is_ok_and(|found| found.divergence.is_some())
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
