//! Serves one fetch whose session has been resolved: queries the shards, waits while there is too little
//! data, and responds.

use super::delay::{apply_replication_throttle, can_complete, wait_for_change, watched};
use super::follower;
use super::memory::{Allowance, Sizing};
use super::replica_selector::{eligible_replicas, preferred_read_replicas, redirect_to_leader};
use super::response::{LoadError, LoadedRecords, ResponseOptions, load, respond};
use super::session::{FetchSession, ResolvedFetch, SessionAction, TopicName};
use super::slots::{CountedRead, FetchSlot, ReadOptions, Readable, add_slots};
use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{RequestContext, ResponseResult, encode};
use crate::quotas::Throttle;
use crate::support::client_pools::ReadHistory;
use model::BrokerId;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse};
use shard::messages::fetch::WatchedOffset;
use shard::messages::fetch::{PartitionRead, Records, Wake};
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
    let allowed = (context.settings.fetch_bytes_max as usize).min(RESPONSE_BYTES_MAX);
    let quota = account.as_ref().map_or(usize::MAX, |account| account.window_amount(context));
    let bytes_max = usize::try_from(request.max_bytes).unwrap_or(0).min(allowed).min(quota);
    let read_committed = request.isolation_level == 1;
    let served_by = eligible_replicas(context, &request_ctx, &request);
    let options = ReadOptions { follower: follower(&request), served_by, read_committed };
    let pool = &context.pools.of_fetch(options.follower.is_some()).responses;
    let acl_changes = request_ctx.access.acl_changes();
    if let Some(session) = session_action.session() {
        session.authorize_again_after(acl_changes);
    }
    let mut fetch = PendingFetch {
        context,
        request_ctx: &request_ctx,
        request: &request,
        readable: &readable,
        options,
        acl_changes,
        sizing: Sizing { pool, history, bytes_max, first_batch: 0 },
        requested,
        slots: Vec::new(),
        throttle: None,
    };
    let Some(reads) = fetch.wait_for_records(&mut session_action, preempted).await else {
        // The partitions stay active, so the response to the next fetch has their changes.
        let session = session_action.into_session();
        let session_id = session.as_ref().map_or(0, FetchSession::id);
        let response = FetchResponse { session_id, ..FetchResponse::default() };
        return (encode(&request_ctx, &response, Vec::new()), session);
    };
    let (loaded, read_replicas) = fetch.load_records(reads).await;
    let slots = fetch.slots.into_iter().zip(read_replicas).collect();
    let options = ResponseOptions { read_committed, account, throttle: fetch.throttle };
    Box::pin(respond(context, request_ctx, options, slots, loaded, session_action)).await
}

/// A fetch whose records are not in memory yet.
struct PendingFetch<'a> {
    context: &'a Context,
    request_ctx: &'a RequestContext,
    request: &'a FetchRequest,
    readable: &'a Readable,
    options: ReadOptions,
    /// The number of ACL changes before the fetch was authorized.
    acl_changes: u64,
    sizing: Sizing<'a>,
    /// The partitions that have no slot yet.
    requested: Vec<(TopicName, FetchPartition)>,
    slots: Vec<FetchSlot>,
    /// The replication throttle that a follower's records are charged to.
    throttle: Option<Throttle>,
}

/// The shards' results, one for each slot, and the memory for their records.
struct Reads {
    found: Vec<Result<PartitionRead, ErrorCode>>,
    allowance: Allowance,
    /// The preferred read replica of each slot.
    read_replicas: Vec<Option<BrokerId>>,
}

impl PendingFetch<'_> {
    /// Queries the shards until the fetch can complete. Returns `None` if the follower's next fetch has
    /// superseded this one and continues its session.
    async fn wait_for_records(
        &mut self,
        session_action: &mut SessionAction,
        preempted: oneshot::Receiver<()>,
    ) -> Option<Reads> {
        let PendingFetch { context, request, .. } = *self;
        let wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
        let deadline = self.request_ctx.arrived + wait;
        let mut may_wait = !wait.is_zero();
        let mut counted = Vec::new();
        let mut preempted = Some(preempted);
        loop {
            self.add_partitions(session_action.session()).await;
            let slots = &self.slots;
            counted.resize(slots.len(), CountedRead::default());
            let (watchers, has_idle) = match session_action.session() {
                Some(session) => {
                    (session.take_watchers(|slot| slots[slot].part.is_ok()), session.len() > slots.len())
                }
                None => (Vec::new(), false),
            };
            may_wait &= self.may_wait_for_known(has_idle);
            let partial = counted.iter().any(|counted: &CountedRead| counted.to.is_some());
            let (mut found, allowance) =
                self.sizing.query_and_lease(context, slots, &counted, watchers).await;
            // A fetch does not wait for more than its response may carry.
            let bytes_min = usize::try_from(request.min_bytes).unwrap_or(0).min(allowance.bytes_max);
            let read_replicas =
                preferred_read_replicas(context, self.request_ctx, &request.rack_id, &mut found);
            let is_redirected = read_replicas.iter().any(Option::is_some);
            if !may_wait
                || is_redirected
                || can_complete(&context.cold_reads, slots, &mut found, &mut counted, bytes_min).await
            {
                if !partial {
                    return Some(Reads { found, allowance, read_replicas });
                }
                drop((found, allowance));
                return Some(self.query().await);
            }
            // The new segment has the records already, so no change would end the wait.
            if found.iter().flatten().any(|found| matches!(found.records, Records::Replaced)) {
                may_wait = context.now() < deadline;
                continue;
            }
            // The delayed fetch holds no data.
            let (session, until) = (session_action.session(), super::remote::wait_end(&found, deadline));
            let watched = if session.is_none() { watched(slots, &found) } else { Vec::new() };
            // Until a watcher reports a change, a follower's idle partitions need no second read.
            let is_idle = |found: &Result<PartitionRead, _>| found.as_ref().is_ok_and(|found| found.is_idle);
            let keeps = self.options.follower.is_some() && session.is_some() && found.iter().all(is_idle);
            let unchanged = keeps.then_some(Reads { found, allowance, read_replicas });
            // The wait ends on new data, at `until`, or when the purgatory is full. The last of these allows
            // no further wait.
            let woken = tokio::select! { biased;
                woken = wait_for_change(context, session, self.threshold(), watched, until) => Some(woken),
                () = next_fetch_arrived(&mut preempted) => None,
            };
            // Only a response makes the partitions idle, so a superseded fetch also responds with them.
            if let Some(unchanged) = unchanged.filter(|_| woken != Some(Wake::Retry)) {
                return Some(unchanged);
            }
            if woken.is_none() && matches!(session_action, SessionAction::Continue(_)) {
                return None;
            }
            may_wait = (woken == Some(Wake::Retry) || context.now() >= until) && context.now() < deadline;
        }
    }

    /// An unknown partition cannot get records during the wait, and does not end it for a consumer's others.
    /// A follower may have learned of a new topic first, and the first commit needs its next fetch.
    fn may_wait_for_known(&self, has_idle: bool) -> bool {
        let known = self.slots.iter().filter(|slot| slot.part.is_ok()).count();
        (has_idle || known > 0) && (self.options.follower.is_none() || known == self.slots.len())
    }

    /// Adds slots for the requested partitions, and for those of the session that need a read.
    async fn add_partitions(&mut self, session: Option<&mut FetchSession>) {
        let PendingFetch { context, request_ctx, readable, options, .. } = *self;
        let first_new = self.slots.len();
        if let Some(session) = session {
            let lag_max = Duration::from_millis(context.settings.replication.lag_ms_max);
            let refresh_period = REFRESH_PERIOD.min(lag_max / 4);
            let next_slot = first_new + self.requested.len();
            self.requested.extend(session.further_partitions(next_slot, context.now(), refresh_period));
        }
        add_slots(context, request_ctx, readable, options, self.requested.drain(..), &mut self.slots);
        let of_new =
            apply_replication_throttle(context, options.follower, &mut self.slots[first_new..]).await;
        self.throttle = self.throttle.take().or(of_new);
    }

    /// The offset up to which the client may read.
    fn threshold(&self) -> WatchedOffset {
        match self.options.follower {
            Some(_) => WatchedOffset::End,
            None if self.options.read_committed => WatchedOffset::Stable,
            None => WatchedOffset::Committed,
        }
    }

    /// Queries the shards for the records from each slot's fetch offset on.
    async fn query(&self) -> Reads {
        let (mut found, allowance) =
            self.sizing.query_and_lease(self.context, &self.slots, &[], Vec::new()).await;
        let read_replicas =
            preferred_read_replicas(self.context, self.request_ctx, &self.request.rack_id, &mut found);
        Reads { found, allowance, read_replicas }
    }

    /// Reads the records that the client may get into memory. Also returns the preferred read replicas.
    async fn load_records(&mut self, mut reads: Reads) -> (LoadedRecords, Vec<Option<BrokerId>>) {
        let PendingFetch { context, request_ctx, .. } = *self;
        // Whether the metadata is current. Checked once, and only for a consumer that is ahead of this log.
        let mut is_current = None;
        loop {
            let Reads { mut found, allowance, mut read_replicas } = reads;
            redirect_to_leader(context, &self.slots, &mut found, &mut read_replicas);
            let is_ahead = |(slot, found)| is_ahead_of_replica(context, slot, found);
            if is_current.is_none() && self.slots.iter().zip(&found).any(is_ahead) {
                drop((found, allowance));
                is_current = Some(context.is_current(request_ctx.arrived).await);
            } else {
                if is_current == Some(false) {
                    self.withhold_unconfirmed_divergence(&mut found);
                }
                // The client chooses how long its fetch waits, so it could otherwise outlast a revocation.
                if request_ctx.access.acl_changes() != self.acl_changes {
                    self.readable.withhold_denied(context, &self.slots, &mut found);
                }
                // Boxed, like `respond`, to keep the future of a delayed fetch small.
                match Box::pin(load(context, self.sizing.pool, &self.slots, found, allowance)).await {
                    Ok(loaded) => return (loaded, read_replicas),
                    Err(LoadError::NoMemory(first_batch)) => self.sizing.first_batch = first_batch,
                    Err(LoadError::Replaced) => {}
                }
            }
            reads = self.query().await;
        }
    }

    /// Returns NOT_LEADER_OR_FOLLOWER wherever a successor of this leader may have the consumer's offset.
    /// While the controllers are down, the followers' fetches show that there is no successor.
    fn withhold_unconfirmed_divergence(&self, found: &mut [Result<PartitionRead, ErrorCode>]) {
        let lacks_controller = self.context.metadata.lacks_controller(self.context.now());
        let is_followed = |found: &PartitionRead| found.followed_since >= Some(self.request_ctx.arrived);
        for (slot, found) in self.slots.iter().zip(found) {
            let is_confirmed = lacks_controller && found.as_ref().is_ok_and(is_followed);
            if !is_confirmed && is_ahead_of_replica(self.context, slot, found) {
                *found = Err(ErrorCode::NotLeaderOrFollower);
            }
        }
    }
}

/// Whether a consumer has records that this log does not have, and that another replica may have.
fn is_ahead_of_replica(
    context: &Context,
    slot: &FetchSlot,
    found: &Result<PartitionRead, ErrorCode>,
) -> bool {
    let (Ok(part), Ok(found)) = (&slot.part, found) else { return false };
    part.replica.is_none()
        && found.divergence.is_some()
        && context.image().partition(part.partition).is_none_or(|known| known.replicas.len() > 1)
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
