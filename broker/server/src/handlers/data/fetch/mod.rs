//! Fetch (key 1): returns records to consumers and followers, with long polling.
//!
//! * Versions 4 and up (KIP-896). From version 13 on, topics are identified by ID (KIP-516).
//! * Consumers get whole batches below the high watermark. The first batch of a response may exceed every
//!   limit, so that a consumer always makes progress (KIP-74).
//! * A response is shorter while response memory is in heavy use (`pools.rs`), and never longer than a quota
//!   allows in its window.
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
//! * There are no transactions yet: the last stable offset is the high watermark.

pub(crate) mod delay;
mod memory;
pub(crate) mod replica_selector;
mod response;
pub(crate) mod session;

use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::client_quota::Account;
use crate::handlers::common::decode;
use crate::handlers::common::find_topic;
use crate::handlers::common::{Answered, Later, Outcome, encode};
use crate::handlers::connection_state::Conversation;
use crate::handlers::data::fetch::delay::hold_back;
use crate::handlers::data::fetch::delay::is_worth_answering;
use crate::handlers::data::fetch::delay::park;
use crate::handlers::data::fetch::delay::watched;
use crate::quotas;
use crate::quotas::Limited;
use crate::quotas::Throttle;
use crate::shard::fetch::messages::{
    Fetch, FetchPart, Fetched, Found, FromWhom, Records, ReplicaFetch, Wake,
};
use crate::shard::messages::Message;
use crate::shard::purgatory::Line;
use crate::support::client_pools::ReadHistory;
use bytes::Bytes;
use memory::{Reserved, Sizing};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse};
use replica_selector::{is_left_behind, nearest};
use response::{Terms, load, respond};
use session::{Keep, Session, TopicName};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::oneshot;

/// Maximum bytes of records in one response, regardless of the request and `fetch.max.bytes`. It bounds a
/// connection's memory.
const ANSWER_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The first version in which a consumer can fetch from a follower (KIP-392).
const FOLLOWERS_FROM: i16 = 11;

/// How long after losing contact with its leader a follower sends consumers back to the leader. By then the
/// leader no longer redirects consumers to it, and after an ordinary failure there is a new leader.
const OUT_OF_TOUCH_AFTER: Duration = Duration::from_secs(5);

/// How long a session is protected from eviction after its last use, as in Kafka.
const SESSION_KEPT: Duration = Duration::from_secs(120);

/// One requested partition. Slots are in the order in which they are served.
struct Slot {
    topic: TopicName,
    index: i32,
    /// The query for the partition's shard, or the error if the partition is unknown.
    part: Result<FetchPart, ErrorCode>,
    /// Whether its bytes count against the replication throttle.
    throttled: bool,
}

/// The records of one partition that a delayed fetch has read from disk, counted and dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Counted {
    bytes: usize,
    /// One past the last record counted, if there was one.
    to: Option<Offset>,
}

impl Counted {
    /// The rest of `part` after the counted records. The earlier read has already checked the logs for
    /// divergence.
    fn behind(self, part: FetchPart) -> FetchPart {
        let (from, last) = self.to.map_or((part.from, part.last), |to| (to, LeaderEpoch::UNKNOWN));
        FetchPart { from, last, bytes_max: part.bytes_max.saturating_sub(self.bytes), ..part }
    }
}

/// The state that one connection keeps between its fetches.
pub struct Fetches {
    /// The id of the next session.
    id: i32,
    /// Receives the session, if any, when the previous fetch has completed.
    session: Option<oneshot::Receiver<Option<Held>>>,
    /// Completes the previous delayed fetch, if it came from a follower.
    hurry: Option<oneshot::Sender<()>>,
    /// The time from which the session may be evicted. `None` if no consumer has fetched since the last
    /// eviction.
    stale_at: Option<Instant>,
    /// How the client has read its responses. The connection publishes it.
    history: Arc<Snapshot<ReadHistory>>,
}

/// A session and what it has reserved.
struct Held {
    session: Session,
    reserved: Reserved,
}

/// The client of a fetch.
struct Requester {
    /// Its quota, if it has one.
    account: Option<Account>,
    history: ReadHistory,
}

impl Fetches {
    /// Creates the state for a new connection. `random` determines the first session ID.
    pub fn new(drawn: u64) -> Fetches {
        let id = (drawn as i32 & i32::MAX).max(1);
        Fetches { id, session: None, hurry: None, stale_at: None, history: Arc::default() }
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
            Some(_free) => self.stale_at = Some(context.now() + SESSION_KEPT),
            None => (self.session, self.stale_at) = (None, None),
        }
    }
}

/// Checks the client's fetch quota, then applies the request. Client quotas do not apply to followers.
pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut Conversation,
    asked: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    connection.produces.own_writes.wait(context).await;
    let request = decode(body, asked.version)?;
    connection.is_follower = follower(&request).is_some();
    let account = Account::of(context, &asked, Limited::Fetched).filter(|_| !connection.is_follower);
    if connection.is_follower {
        connection.muted_until = None;
    }
    let throttle = match &account {
        Some(account) => account.charge(context, 0).await,
        None => Duration::ZERO,
    };
    connection.mute(context.now(), throttle);
    apply(context, &mut connection.fetches, asked, (account, throttle), request).await
}

async fn apply(
    context: &Arc<Context>,
    fetches: &mut Fetches,
    asked: RequestContext,
    (account, owed): (Option<Account>, Duration),
    mut request: FetchRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let (give, session) = oneshot::channel();
    let before = fetches.session.replace(session);
    let (hurry, hurried) = oneshot::channel();
    if follower(&request).is_some()
        && let Some(before) = fetches.hurry.replace(hurry)
    {
        // The new fetch supersedes the previous one, which may have completed already.
        let _ = before.send(());
    }
    fetches.stale_at = follower(&request).is_none().then(|| asked.arrived + SESSION_KEPT);
    let id = fetches.id;
    fetches.id = id.checked_add(1).unwrap_or(1);
    let (context, history) = (context.clone(), fetches.history());
    let answer: Later<Answered> = Box::pin(async move {
        // A connection's fetches complete in order, so the previous one is done.
        let held = match before {
            Some(before) => before.await.unwrap_or_default(),
            None => None,
        };
        let (session, reserved) = held.map(|held| (held.session, held.reserved)).unzip();
        let mut reserved = reserved.unwrap_or_default();
        let ask = match session::ask(session, &mut request, asked.version, id) {
            Ok(ask) => ask,
            Err((code, session)) => {
                let held = session.map(|session| Held { session, reserved });
                let _ = give.send(held);
                let response = FetchResponse { error_code: code as i16, ..FetchResponse::default() };
                return encode(&asked, &response, Vec::new());
            }
        };
        if !owed.is_zero() {
            // This client, or another that shares its quota, is throttled. An empty response creates no
            // session.
            let session = match ask.keep {
                Keep::Continue(session) => Some(session),
                Keep::Begin(_) | Keep::Nothing => None,
            };
            let session_id = session.as_ref().map_or(0, Session::id);
            let _ = give.send(session.map(|session| Held { session, reserved }));
            let throttle_time_ms = quotas::throttle_ms(owed);
            let response = FetchResponse { throttle_time_ms, session_id, ..FetchResponse::default() };
            return encode(&asked, &response, Vec::new());
        }
        let is_follower = follower(&request).is_some();
        if matches!(ask.keep, Keep::Begin(_)) {
            // The session that this one replaces releases its slot first.
            reserved = Reserved::default();
            reserved.slot = if is_follower { None } else { context.fetch_session() };
        }
        let keep = match ask.keep {
            Keep::Nothing => Keep::Nothing,
            Keep::Begin(_) if !is_follower && reserved.slot.is_none() => Keep::Nothing,
            keep if reserved.fit(&context.pools.of_fetch(is_follower).sessions, &ask.partitions) => keep,
            _ => Keep::Nothing,
        };
        if matches!(keep, Keep::Nothing) {
            reserved = Reserved::default();
        }
        let requester = Requester { account, history: *history.load() };
        let (answered, session) =
            serve(&context, asked, request, ask.partitions, keep, hurried, requester).await;
        // The connection may have ended.
        let _ = give.send(session.map(|session| Held { session, reserved }));
        answered
    });
    Ok(Outcome::Later(answer))
}

async fn serve(
    context: &Context,
    asked: RequestContext,
    request: FetchRequest,
    wanted: Vec<(TopicName, FetchPartition)>,
    keep: Keep,
    hurried: oneshot::Receiver<()>,
    Requester { account, history }: Requester,
) -> (Answered, Option<Session>) {
    let wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
    let allowed = (context.settings.fetch_bytes_max as usize).min(ANSWER_BYTES_MAX);
    let quota = account.as_ref().map_or(usize::MAX, |account| account.window_amount(context));
    let bytes_max = usize::try_from(request.max_bytes).unwrap_or(0).min(allowed).min(quota);
    let bytes_min = usize::try_from(request.min_bytes).unwrap_or(0);
    let from_whom = from_whom(context, &asked, &request);
    let mut slots = slots(context, &asked, follower(&request), from_whom, wanted);
    let throttle = hold_back(context, follower(&request), &mut slots).await;
    let deadline = asked.arrived + wait;
    let line = if follower(&request).is_some() { Line::End } else { Line::Committed };
    // An unknown partition cannot get records during the wait, and does not end the wait for the others.
    let mut may_wait = !wait.is_zero() && slots.iter().any(|slot| slot.part.is_ok());
    let mut counted = vec![Counted::default(); slots.len()];
    let mut hurried = Some(hurried);
    let is_follower = follower(&request).is_some();
    let pool = &context.pools.of_fetch(is_follower).responses;
    let mut sizing = Sizing { pool, history, bytes_max, first_batch: 0 };
    let (mut found, mut allowance, mut elsewhere) = loop {
        let partial = counted.iter().any(|counted| counted.to.is_some());
        let (mut found, allowance) = sizing.look(context, &slots, &counted).await;
        // A fetch does not wait for more than its response may carry.
        let bytes_min = bytes_min.min(allowance.bytes_max);
        let elsewhere = elsewhere(context, &request.rack_id, &mut found);
        let is_sent = elsewhere.iter().any(Option::is_some);
        if !may_wait
            || is_sent
            || is_worth_answering(&context.cold_reads, &slots, &mut found, &mut counted, bytes_min).await
        {
            if !partial {
                break (found, allowance, elsewhere);
            }
            drop((found, allowance));
            let (mut found, allowance) = sizing.look(context, &slots, &[]).await;
            let elsewhere = super::fetch::elsewhere(context, &request.rack_id, &mut found);
            break (found, allowance, elsewhere);
        }
        let watched = watched(&slots, found);
        drop(allowance);
        // The wait ends on new data, at the deadline, or when the purgatory is full. Only new data allows
        // another wait.
        let woken = tokio::select! { biased;
            woken = park(context, line, watched, deadline) => woken,
            () = hurry(&mut hurried) => Wake::GiveUp,
        };
        may_wait = woken == Wake::Look && context.now() < deadline;
    };
    // Whether this broker is sure to lead still. RequestContext once, and only for a consumer that is ahead of its log.
    let mut leads = None;
    let loaded = loop {
        if !is_follower && leads.is_none() && found.iter().any(parts) {
            drop((found, allowance));
            leads = Some(context.is_current(asked.arrived).await);
        } else {
            let is_current = leads.unwrap_or(true);
            for found in found.iter_mut().filter(|found| !is_current && parts(found)) {
                *found = Err(ErrorCode::NotLeaderOrFollower);
            }
            send_back(context, &slots, &mut found);
            // Boxed, like `respond`, to keep the future of a delayed fetch small.
            match Box::pin(load(context, pool, &slots, found, allowance)).await {
                Ok(loaded) => break loaded,
                Err(first_batch) => sizing.first_batch = first_batch,
            }
        }
        (found, allowance) = sizing.look(context, &slots, &[]).await;
        elsewhere = super::fetch::elsewhere(context, &request.rack_id, &mut found);
    };
    let slots = slots.into_iter().zip(elsewhere).collect();
    let terms = Terms { read_committed: request.isolation_level == 1, account, throttle };
    Box::pin(respond(context, asked, terms, slots, loaded, keep)).await
}

/// Whether the requester has records that this log does not have.
fn parts(found: &Result<Found, ErrorCode>) -> bool {
    found.as_ref().is_ok_and(|found| found.parting.is_some())
}

/// Which replicas may serve the request.
fn from_whom(context: &Context, asked: &RequestContext, request: &FetchRequest) -> FromWhom {
    if follower(request).is_some() || asked.version < FOLLOWERS_FROM {
        FromWhom::Leader
    } else if context.settings.replication.by_rack && !request.rack_id.is_empty() {
        FromWhom::Nearest
    } else {
        FromWhom::Any
    }
}

/// Returns the preferred read replica for each slot, and drops the records of the slots that have one.
fn elsewhere(context: &Context, rack: &str, found: &mut [Result<Found, ErrorCode>]) -> Vec<Option<BrokerId>> {
    let image = context.image();
    let one = |found: &mut Result<Found, ErrorCode>| {
        let found = found.as_mut().ok()?;
        let nearest = nearest(&image, context.settings.node_id, rack, &found.followers)?;
        (found.records, found.is_alone) = (Records::None, false);
        Some(nearest)
    };
    found.iter_mut().map(one).collect()
}

/// Sends caught-up consumers back to the leader if this follower may get no new records for a long time.
fn send_back(context: &Context, slots: &[Slot], found: &mut [Result<Found, ErrorCode>]) {
    let all = slots.iter().zip(found);
    let mut idle = all
        .filter_map(|(slot, found)| Some((slot.part.as_ref().ok()?, found.as_mut().ok()?)))
        .filter(|(part, found)| !found.is_led && part.from >= found.line)
        .peekable();
    if idle.peek().is_none() {
        return;
    }
    let (now, image) = (context.now(), context.image());
    let lost = context.doubts.lost_for(now, OUT_OF_TOUCH_AFTER);
    // With a full disk, this broker does not even learn that it has left the ISR.
    let is_stuck = context.metadata.is_stuck(now);
    for (part, found) in idle {
        found.is_alone = is_stuck || is_left_behind(&image, context.settings.node_id, part.partition, &lost);
    }
}

/// Completes when the follower's next fetch arrives. Never completes for a consumer.
async fn hurry(hurried: &mut Option<oneshot::Receiver<()>>) {
    let came = match hurried {
        Some(hurried) => hurried.await.is_ok(),
        None => false,
    };
    *hurried = None;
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

/// Resolves the requested partitions against the metadata image.
fn slots(
    context: &Context,
    asked: &RequestContext,
    follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    from_whom: FromWhom,
    wanted: Vec<(TopicName, FetchPartition)>,
) -> Vec<Slot> {
    let image = context.image();
    // As in Kafka, every negative epoch means none.
    let epoch = |epoch| LeaderEpoch(epoch).max(LeaderEpoch::UNKNOWN);
    let mut slots = Vec::with_capacity(wanted.len());
    for (topic, partition) in wanted {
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
                    held_back: false,
                }),
                from_whom,
            }),
            None if asked.version >= 13 => Err(ErrorCode::UnknownTopicId),
            _ => Err(ErrorCode::UnknownTopicOrPartition),
        };
        slots.push(Slot { topic, index: index.0, part, throttled: false });
    }
    slots
}

/// Queries the shards for the records after those already `counted`. Returns one result for each slot.
async fn look(
    context: &Context,
    slots: &[Slot],
    counted: &[Counted],
    bytes_max: usize,
) -> Vec<Result<Found, ErrorCode>> {
    let mut by_shard: Vec<Vec<FetchPart>> = (0..context.shards.count()).map(|_| Vec::new()).collect();
    for part in slots.iter().filter_map(|slot| slot.part.as_ref().ok()) {
        let counted = counted.get(part.slot).copied().unwrap_or_default();
        by_shard[context.shards.of(part.partition)].push(counted.behind(*part));
    }
    let mut answers = Vec::new();
    for (shard, parts) in by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
        let (reply, answer) = oneshot::channel();
        context.shards.send(shard, Message::Fetch(Fetch { parts, bytes_max, reply })).await;
        answers.push(answer);
    }
    // The slots of a stopped shard keep this error.
    let mut found: Vec<Result<Found, ErrorCode>> =
        slots.iter().map(|slot| Err(slot.part.err().unwrap_or(ErrorCode::KafkaStorageError))).collect();
    for answer in answers {
        for Fetched { slot, result } in answer.await.unwrap_or_default() {
            found[slot] = result;
        }
    }
    found
}

/// The throttle of the followers that fetch from this broker, if `leader.replication.throttled.rate` is set.
fn leader_throttle(context: &Context) -> Option<Throttle> {
    let per_second = context.request_settings().led_per_second?;
    Some(Throttle::new(Limited::Led, per_second, context.image(), context.settings.node_id))
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
