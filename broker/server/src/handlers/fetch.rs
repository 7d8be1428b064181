//! Fetch (key 1): records for consumers and followers, with long polls that data wakes.
//!
//! * Versions 4 and up (KIP-896). From version 13 on topics are named by id (KIP-516).
//! * Consumers see whole batches below the high watermark; the first batch of an answer comes whole even if it
//!   is longer than any limit, so that a consumer always gets on (KIP-74); while the memory for answers is taken, a long one waits.
//! * An answer leaves when there are `min_bytes`, when a known partition has an error, or after `max_wait_ms`;
//!   unknown partitions are answered along, but hold up nothing. Nobody waits at the end of an old segment: what is behind it
//!   is there, and comes with the next fetch. A parked fetch holds no data: woken by a
//!   watermark, it looks again. What it has read from disk and let go it counts, and looks behind it; so a fetch reads
//!   nothing from disk more than twice, however often it is woken: to count it, and for the answer. A follower gets at once
//!   what has to be read from disk.
//! * Where something is damaged on this broker's disk, and others have replicas, that is KAFKA_STORAGE_ERROR: clients ask who leads, which is
//!   another one soon (`damage`). Up to version 5 it is told as NOT_LEADER_OR_FOLLOWER.
//! * A consumer that has more than there is here begins elsewhere, many with the first record there is. So it hears that only from a
//!   leader that is sure to lead still: one that was replaced may not know it, and lack what its successor has. Nor does it wait
//!   there for ever: where nothing is heard of the other replicas it is sent to ask who leads when its time is up.
//! * Followers see everything, and say by it how far they are. Who tells the epoch of the record before, as they do, and has
//!   another one than this log is told where they part (KIP-595).
//! * Fetch sessions (KIP-227) live in their connection (`fetch_session`). When `max.incremental.fetch.session.cache.slots`
//!   are in use, a consumer is told to go on without one: session id 0. Those that have not been used for two minutes are evicted then.
//! * A follower's fetch that waits is answered when its next one comes: what it has synced must not wait for records.
//! * A consumer that tells its rack is sent to a replica in it (KIP-392), if `replica.selector.class` says so; and each
//!   replica serves consumers of version 11 and up with what it knows to be committed. One that can't copy any more sends those back who
//!   have all of that: in Apache Kafka they get nothing new until their metadata are five minutes old.
//! * There are no transactions yet: the last stable offset is the high watermark.

mod answer;

use super::nearest::{is_left_behind, nearest};
use super::{Answered, Asked, Later, Outcome, encode};
use crate::context::{ColdReads, Context};
use crate::fetch_session::{self, Keep, Session, TopicName};
use crate::memory::AnswerMemory;
use crate::quotas::{self, Account, Throttle};
use crate::shard::inbox::{
    Fetch, FetchPart, Fetched, Found, FromWhom, Message, Park, Records, ReplicaFetch, Wake,
};
use crate::waiters::Line;
use answer::{Terms, respond};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

/// Bytes of one answer, whatever client and `fetch.max.bytes` allow: what a connection may hold in memory for it.
const ANSWER_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Bytes of one answer while the memory for answers is taken.
const SPARING_BYTES_MAX: usize = 64 * 1024;

/// From this version on a consumer can be sent to a follower (KIP-392).
const FOLLOWERS_FROM: i16 = 11;

/// So long after it has lost touch with its leader a follower sends consumers back there. The leader sends nobody to it by then, and after an
/// ordinary failure another one leads.
const OUT_OF_TOUCH_AFTER: Duration = Duration::from_secs(5);

/// For so long a session is safe from eviction when it has been used, as in Kafka.
const SESSION_KEPT: Duration = Duration::from_secs(120);

/// One partition that is wanted, in the order in which they are served.
struct Slot {
    topic: TopicName,
    index: i32,
    /// What to ask its shard, or why there is nothing to ask.
    part: Result<FetchPart, ErrorCode>,
    /// Whether its bytes count for a throttle.
    throttled: bool,
}

/// What an answer may carry.
struct Allowance {
    /// Bytes of records at most, unless the first batch is longer.
    bytes_max: usize,
    /// The memory that they take; none if there was none.
    holds: Option<OwnedSemaphorePermit>,
    /// Whose memory that is.
    is_follower: bool,
}

impl Allowance {
    /// Sees to memory for so many bytes in all: how long a first batch is may be known only when it has been read. Whether there is some.
    fn stretch(&mut self, memory: &AnswerMemory, bytes: usize) -> bool {
        let bytes = bytes.min(AnswerMemory::BYTES_MAX);
        let held = self.holds.as_ref().map_or(0, |holds| holds.num_permits() * 1024);
        if bytes <= held.max(SPARING_BYTES_MAX) {
            return true;
        }
        let Some(more) = memory.take(self.is_follower, bytes - held) else { return false };
        match &mut self.holds {
            Some(holds) => holds.merge(more),
            None => self.holds = Some(more),
        }
        true
    }
}

/// What a fetch has read from disk of one partition, counted and let go.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Counted {
    bytes: usize,
    /// One past the last record counted, if there was one.
    to: Option<Offset>,
}

impl Counted {
    /// What is left of `part`. The logs were found to agree when it was read.
    fn behind(self, part: FetchPart) -> FetchPart {
        let (from, last) = self.to.map_or((part.from, part.last), |to| (to, LeaderEpoch::UNKNOWN));
        FetchPart { from, last, bytes_max: part.bytes_max.saturating_sub(self.bytes), ..part }
    }
}

/// What the fetches of one connection leave for the next one.
pub struct Fetches {
    /// The id of the next session.
    id: i32,
    /// The session, once the fetch before has been answered; none where there is none.
    session: Option<oneshot::Receiver<Option<Held>>>,
    /// Ends the wait of the fetch before, if that is a follower's.
    hurry: Option<oneshot::Sender<()>>,
    /// When the session may be evicted; none where no consumer has fetched since that was done.
    stale_at: Option<Instant>,
}

/// A session, and its place among those that there may be at once; followers need none.
struct Held {
    session: Session,
    place: Option<OwnedSemaphorePermit>,
}

impl Fetches {
    /// Of a connection that has just been accepted. `drawn`: where its sessions' ids begin.
    pub fn new(drawn: u64) -> Fetches {
        Fetches { id: (drawn as i32 & i32::MAX).max(1), session: None, hurry: None, stale_at: None }
    }

    /// When [`Fetches::evict`] is due, unless a fetch comes before.
    pub fn stale_at(&self) -> Option<Instant> {
        self.stale_at
    }

    /// Gives up a session that nobody uses, if there is no place for another one. Its client begins anew when it is back.
    pub fn evict(&mut self, context: &Context) {
        match context.fetch_session() {
            Some(_free) => self.stale_at = Some(context.now() + SESSION_KEPT),
            None => (self.session, self.stale_at) = (None, None),
        }
    }
}

pub(super) async fn apply(
    context: &Arc<Context>,
    fetches: &mut Fetches,
    asked: Asked,
    (account, owed): (Option<Account>, Duration),
    mut request: FetchRequest,
) -> Result<Outcome, String> {
    super::check_named(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let (give, session) = oneshot::channel();
    let before = fetches.session.replace(session);
    let (hurry, hurried) = oneshot::channel();
    if follower(&request).is_some()
        && let Some(before) = fetches.hurry.replace(hurry)
    {
        // What it waits for is known to its asker now, or comes with this one. It may have been answered.
        let _ = before.send(());
    }
    fetches.stale_at = follower(&request).is_none().then(|| asked.arrived + SESSION_KEPT);
    let id = fetches.id;
    fetches.id = id.checked_add(1).unwrap_or(1);
    let context = context.clone();
    let answer: Later<Answered> = Box::pin(async move {
        // Fetches of a connection are answered one after the other: the one before is done.
        let held = match before {
            Some(before) => before.await.unwrap_or_default(),
            None => None,
        };
        let (session, place) = held.map(|held| (held.session, held.place)).unzip();
        let ask = match fetch_session::ask(session, &mut request, asked.version, id) {
            Ok(ask) => ask,
            Err((code, session)) => {
                let held = session.map(|session| Held { session, place: place.flatten() });
                let _ = give.send(held);
                let response = FetchResponse { error_code: code as i16, ..FetchResponse::default() };
                return encode(&asked, &response, Vec::new());
            }
        };
        if !owed.is_zero() {
            // It, or another that shares its quota, was told to wait. An empty answer begins no session.
            let session = match ask.keep {
                Keep::Continue(session) => Some(session),
                Keep::Begin(_) | Keep::Nothing => None,
            };
            let session_id = session.as_ref().map_or(0, Session::id);
            let _ = give.send(session.map(|session| Held { session, place: place.flatten() }));
            let throttle_time_ms = quotas::throttle_ms(owed);
            let response = FetchResponse { throttle_time_ms, session_id, ..FetchResponse::default() };
            return encode(&asked, &response, Vec::new());
        }
        let (keep, place) = match ask.keep {
            Keep::Begin(session) if follower(&request).is_some() => (Keep::Begin(session), None),
            Keep::Begin(session) => match context.fetch_session() {
                Some(place) => (Keep::Begin(session), Some(place)),
                None => (Keep::Nothing, None),
            },
            keep => (keep, place.flatten()),
        };
        let (answered, session) =
            serve(&context, asked, request, ask.partitions, keep, hurried, account).await;
        // The connection may have ended.
        let _ = give.send(session.map(|session| Held { session, place }));
        answered
    });
    Ok(Outcome::Later(answer))
}

async fn serve(
    context: &Context,
    asked: Asked,
    request: FetchRequest,
    wanted: Vec<(TopicName, FetchPartition)>,
    keep: Keep,
    hurried: oneshot::Receiver<()>,
    account: Option<Account>,
) -> (Answered, Option<Session>) {
    let wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
    let allowed = (context.settings.fetch_bytes_max as usize).min(ANSWER_BYTES_MAX);
    let bytes_max = usize::try_from(request.max_bytes).unwrap_or(0).min(allowed);
    // More than it may carry can't be worth answering for.
    let bytes_min = usize::try_from(request.min_bytes).unwrap_or(0).min(bytes_max);
    let from_whom = from_whom(context, &asked, &request);
    let mut slots = slots(context, &asked, follower(&request), from_whom, wanted);
    let throttle = hold_back(context, follower(&request), &mut slots).await;
    let deadline = asked.arrived + wait;
    let line = if follower(&request).is_some() { Line::End } else { Line::Committed };
    // A partition that is not known can't get records while we wait, and holds up nobody who can.
    let mut may_wait = !wait.is_zero() && slots.iter().any(|slot| slot.part.is_ok());
    let mut counted = vec![Counted::default(); slots.len()];
    let mut hurried = Some(hurried);
    let is_follower = follower(&request).is_some();
    let (found, elsewhere, allowance) = loop {
        let partial = counted.iter().any(|counted| counted.to.is_some());
        let (mut found, allowance) = look_within(context, &slots, &counted, bytes_max, is_follower).await;
        // Whole batches hardly ever fill what little there may be.
        let bytes_min = if allowance.holds.is_some() { bytes_min } else { bytes_min.min(1) };
        let elsewhere = elsewhere(context, &request.rack_id, &mut found);
        let is_sent = elsewhere.iter().any(Option::is_some);
        if !may_wait
            || is_sent
            || is_worth_answering(&context.cold_reads, &slots, &mut found, &mut counted, bytes_min).await
        {
            if !partial {
                break (found, elsewhere, allowance);
            }
            drop((found, allowance));
            let (mut found, allowance) = look_within(context, &slots, &[], bytes_max, is_follower).await;
            let elsewhere = self::elsewhere(context, &request.rack_id, &mut found);
            break (found, elsewhere, allowance);
        }
        let watched = watched(&slots, found);
        drop(allowance);
        // Woken by data, by its deadline, or because nothing more may be parked: then this look is the last one.
        let woken = tokio::select! { biased;
            woken = park(context, line, watched, deadline) => woken,
            () = hurry(&mut hurried) => Wake::GiveUp,
        };
        may_wait = woken == Wake::Look && context.now() < deadline;
    };
    let (mut found, elsewhere, allowance) = match is_follower || !found.iter().any(parts) {
        true => (found, elsewhere, allowance),
        false => {
            drop((found, allowance));
            let is_current = context.is_current(asked.arrived).await;
            let (mut found, allowance) = look_within(context, &slots, &[], bytes_max, is_follower).await;
            for found in found.iter_mut().filter(|found| !is_current && parts(found)) {
                *found = Err(ErrorCode::NotLeaderOrFollower);
            }
            let elsewhere = self::elsewhere(context, &request.rack_id, &mut found);
            (found, elsewhere, allowance)
        }
    };
    send_back(context, &slots, &mut found);
    let slots = slots.into_iter().zip(elsewhere).collect();
    let terms = Terms { read_committed: request.isolation_level == 1, allowance, account, throttle };
    // On the heap, so that a parked fetch has no room for it yet.
    Box::pin(respond(context, asked, terms, slots, found, keep)).await
}

/// Whether the asker has what this log has not.
fn parts(found: &Result<Found, ErrorCode>) -> bool {
    found.as_ref().is_ok_and(|found| found.parting.is_some())
}

/// Who may serve the request.
fn from_whom(context: &Context, asked: &Asked, request: &FetchRequest) -> FromWhom {
    if follower(request).is_some() || asked.version < FOLLOWERS_FROM {
        FromWhom::Leader
    } else if context.settings.replication.by_rack && !request.rack_id.is_empty() {
        FromWhom::Nearest
    } else {
        FromWhom::Any
    }
}

/// For each slot the replica that its consumer is sent to, if it is to be: then nothing is served here.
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

/// Has consumers ask who leads that have everything there is on this follower, where nothing may come for long.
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
    // Without space it does not even hear that it is not in sync.
    let is_stuck = context.metadata.is_stuck(now);
    for (part, found) in idle {
        found.is_alone = is_stuck || is_left_behind(&image, context.settings.node_id, part.partition, &lost);
    }
}

/// Completes when a later fetch has come, if one that ends the wait can come.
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

/// The follower that asks, with its incarnation if it says; none for a consumer.
pub(super) fn follower(request: &FetchRequest) -> Option<(BrokerId, Option<BrokerEpoch>)> {
    let state = &request.replica_state;
    let id = request.replica_id.max(state.replica_id);
    let epoch = Some(state.replica_epoch).filter(|epoch| *epoch >= 0).map(BrokerEpoch);
    (id >= 0).then_some((BrokerId(id), epoch))
}

/// Resolves the partitions that are wanted.
fn slots(
    context: &Context,
    asked: &Asked,
    follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    from_whom: FromWhom,
    wanted: Vec<(TopicName, FetchPartition)>,
) -> Vec<Slot> {
    let image = context.image();
    let mut slots = Vec::with_capacity(wanted.len());
    for (topic, partition) in wanted {
        let known = super::topic(&image, &topic.name, topic.id);
        let index = PartitionIndex(partition.partition);
        let part = match known {
            Some(topic) if topic.partitions.contains_key(&index) => Ok(FetchPart {
                slot: slots.len(),
                partition: PartitionKey { topic: topic.id, index },
                epoch: LeaderEpoch(partition.current_leader_epoch),
                from: Offset(partition.fetch_offset),
                last: LeaderEpoch(partition.last_fetched_epoch),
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

/// Has throttled partitions give nothing to a follower that is behind, while such followers have got too much.
async fn hold_back(
    context: &Context,
    follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    slots: &mut [Slot],
) -> Option<Throttle> {
    let (id, _) = follower?;
    let mut throttle = Throttle::leading(context)?;
    for slot in &mut *slots {
        slot.throttled = slot.part.as_ref().is_ok_and(|part| throttle.concerns(part.partition, id));
    }
    if !slots.iter().any(|slot| slot.throttled) {
        return None;
    }
    let owed = throttle.charge(&context.quotas, 0, context.now()).await;
    for slot in slots.iter_mut().filter(|slot| slot.throttled && !owed.is_zero()) {
        let replica = slot.part.as_mut().ok().and_then(|part| part.replica.as_mut());
        replica.expect("a follower asks").held_back = true;
    }
    Some(throttle)
}

/// Looks, and takes memory for what there is, before any of it is read from disk. Without any the answer gets a little.
async fn look_within(
    context: &Context,
    slots: &[Slot],
    counted: &[Counted],
    bytes_max: usize,
    is_follower: bool,
) -> (Vec<Result<Found, ErrorCode>>, Allowance) {
    let found = look(context, slots, counted, bytes_max).await;
    let bytes = |found: &Found| match found.records {
        Records::Memory { bytes, .. } => bytes,
        Records::Disk { bytes_max, .. } => bytes_max,
        Records::None => 0,
    };
    let (sum, longest) = found
        .iter()
        .flatten()
        .map(bytes)
        .fold((0, 0), |(sum, longest), bytes| (bytes.saturating_add(sum), bytes.max(longest)));
    // Each shard keeps to the limit by itself; the answer does too, but for its first batch.
    let holds = context.answer_memory.take(is_follower, sum.min(bytes_max.max(longest)));
    if holds.is_some() {
        return (found, Allowance { bytes_max, holds, is_follower });
    }
    drop(found);
    let bytes_max = bytes_max.min(SPARING_BYTES_MAX);
    (look(context, slots, counted, bytes_max).await, Allowance { bytes_max, holds, is_follower })
}

/// Asks the shards what there is, behind what is `counted` (by slot). One answer for each slot.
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
    // A shard that is gone answers nothing: its slots keep this error.
    let mut found: Vec<Result<Found, ErrorCode>> =
        slots.iter().map(|slot| Err(slot.part.err().unwrap_or(ErrorCode::KafkaStorageError))).collect();
    for answer in answers {
        for Fetched { slot, result } in answer.await.unwrap_or_default() {
            found[slot] = result;
        }
    }
    found
}

/// Whether `found` has `bytes_min` with what is `counted`, or a known partition has an error, a log that parts from the
/// asker's, or records that the next fetch finds without waiting. Only reading tells how much a cold read gives: those
/// that matter are read, counted, and kept for the answer.
///
/// A follower gets at once what is read from disk. Counted and looked behind, it would be taken to have it: a follower has all
/// that is below where it fetches from.
async fn is_worth_answering(
    reads: &ColdReads,
    slots: &[Slot],
    found: &mut [Result<Found, ErrorCode>],
    counted: &mut [Counted],
    bytes_min: usize,
) -> bool {
    let urgent = |(slot, found): (&Slot, &Result<Found, ErrorCode>)| match found {
        Ok(found) => found.parting.is_some(),
        Err(_) => slot.part.is_ok(),
    };
    if slots.iter().zip(found.iter()).any(urgent) {
        return true;
    }
    let in_memory = |found: &Found| match found.records {
        Records::Memory { bytes, .. } => bytes,
        Records::None | Records::Disk { .. } => 0,
    };
    let mut bytes: usize = found.iter().flatten().map(in_memory).sum();
    bytes += counted.iter().map(|counted| counted.bytes).sum::<usize>();
    let is_follower = slots.iter().any(|slot| slot.part.is_ok_and(|part| part.replica.is_some()));
    for (slot, counted) in found.iter_mut().zip(counted) {
        if bytes >= bytes_min {
            break;
        }
        let Ok(Found { records, line, .. }) = slot else { continue };
        if !matches!(records, Records::Disk { .. }) {
            continue;
        }
        if let Records::Disk { read, .. } = std::mem::replace(records, Records::None) {
            let _open = reads.place().await;
            match read.await {
                Ok((batches, _)) if batches.is_empty() => {}
                Ok((batches, to)) => {
                    bytes += batches.len();
                    *counted = Counted { bytes: counted.bytes + batches.len(), to: Some(to) };
                    *records = Records::Memory { bytes: batches.len(), pieces: vec![batches], to };
                    if to < *line || is_follower {
                        return true;
                    }
                }
                Err(code) => {
                    *slot = Err(code);
                    return true;
                }
            }
        }
    }
    bytes >= bytes_min
}

/// The lines that a look saw. What it found is let go: whoever waits holds no data.
fn watched(slots: &[Slot], found: Vec<Result<Found, ErrorCode>>) -> Vec<(PartitionKey, Offset)> {
    let seen = |(slot, found): (&Slot, Result<Found, ErrorCode>)| {
        Some((slot.part.ok()?.partition, found.ok()?.line))
    };
    slots.iter().zip(found).filter_map(seen).collect()
}

/// Waits until a shard says that one of the `watched` lines has moved, or that waiting is over. What is
/// still parked in other shards is dead from then on, and theirs to sweep.
async fn park(
    context: &Context,
    line: Line,
    watched: Vec<(PartitionKey, Offset)>,
    deadline: Instant,
) -> Wake {
    let (wake, mut woken) = mpsc::channel(1);
    let mut by_shard: Vec<Vec<(PartitionKey, Offset)>> = vec![Vec::new(); context.shards.count()];
    for (partition, seen) in watched {
        by_shard[context.shards.of(partition)].push((partition, seen));
    }
    for (shard, beyond) in by_shard.into_iter().enumerate().filter(|(_, beyond)| !beyond.is_empty()) {
        // A shard that is gone drops its sender; when all are gone the wait is over.
        context.shards.send(shard, Message::Park(Park { line, beyond, deadline, wake: wake.clone() })).await;
    }
    drop(wake);
    woken.recv().await.unwrap_or(Wake::GiveUp)
}

#[cfg(test)]
#[path = "fetch_test.rs"]
mod tests;
