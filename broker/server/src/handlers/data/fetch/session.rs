//! Incremental fetch sessions (KIP-227). The client lists its partitions once; after that, requests and
//! responses contain only changes.
//!
//! ```text
//! request epoch   connection's session   result
//! -1              any                    no session; full response
//! 0               any                    new session with the listed partitions; full response
//! n               same ID, expects n     listed partitions added, forgotten ones removed; expects n + 1
//! n               another, or none       error
//! ```
//!
//! A session belongs to the connection that created it and ends with it. A client that continues it on
//! another connection gets FETCH_SESSION_ID_NOT_FOUND and creates a new one. A connection serves one fetch at
//! a time, so there is one copy of a session, and it records exactly what has been sent.
//!
//! A fetch reads only the session's *active* partitions. A partition becomes idle when the client has all of
//! its records and offsets, and active again when the client lists it or its shard reports a change
//! (`shard::watchers`). Idle partitions are also read in turn, once in each refresh period. That tells
//! a leader that its follower is alive, and a consumer that its replica has lost contact with the others.
//!
//! A follower that has received records lists or removes their partition in its next request. A request that
//! does neither was sent before that response arrived. It skips the partition, instead of getting the same
//! records again. So does a request that only raises the durable offset, except that the leader records that.

use model::time::Duration;
use model::{Instant, Offset, Uuid};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, PartitionData};
use shard::watchers::{Subscription, Watcher};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Maximum partitions in a session. A larger session is closed, and its client must send full fetches.
pub const PARTITIONS_MAX: usize = 200_000;

/// Maximum fetches per refresh period that read idle partitions. The others involve only the shards of the
/// active partitions.
const REFRESH_STEPS: u32 = 20;

/// The `partition_max_bytes` with which a session marks a partition whose records are on their way.
pub(super) const REPORT_ONLY: i32 = i32::MIN;

/// The first epoch of a session. The epoch also wraps around to this value.
const INITIAL_EPOCH: i32 = 1;

/// A topic as a request identifies it: by name or by ID, with the other field empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicName {
    /// The name, before version 13. All partitions share one copy, because it may be as long as the request.
    pub name: Arc<str>,
    /// The ID, from version 13 on.
    pub id: Uuid,
}

/// A partition of a session.
#[derive(Debug)]
struct CachedPartition {
    topic: TopicName,
    partition: FetchPartition,
    last_sent: Option<SentOffsets>,
    /// Its place in the order in which partitions are served.
    position: u64,
    /// Its index among the partitions of the current fetch, if it is active.
    slot: usize,
    subscription: Subscription,
    /// Whether it has a watcher whose notification has not been received.
    is_watched: bool,
    /// The number of the fetch that skips it, although it is active. 0 for none.
    skipped_by: u64,
    /// The same for the fetch that reads none of its records, and only reports its durable offset.
    reported_by: u64,
}

/// The offsets that were last sent for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SentOffsets {
    high_watermark: Offset,
    log_start: Offset,
}

/// A fetch session: the partitions that a client fetches repeatedly.
#[derive(Debug)]
pub struct FetchSession {
    id: i32,
    /// The expected epoch of the next request.
    epoch: i32,
    /// Whether topics are named by id.
    by_id: bool,
    is_follower: bool,
    /// The number of the current fetch, from 1.
    fetch: u64,
    /// The partitions, by an ID that is never reused.
    partitions: BTreeMap<u64, CachedPartition>,
    /// Each partition's ID. Invariant: it contains exactly the keys of `partitions`.
    ids: BTreeMap<(TopicName, i32), u64>,
    /// The IDs of the active partitions, by position. A partition that returned records moves to the end.
    active: BTreeMap<u64, u64>,
    /// The next ID or position.
    next: u64,
    /// The total length of the partitions' topic names.
    name_bytes: usize,
    /// The IDs of partitions that have changed.
    changes: (mpsc::UnboundedSender<u64>, mpsc::UnboundedReceiver<u64>),
    /// The partitions of the current fetch that need a watcher.
    unwatched: Vec<u64>,
    /// Partitions that became active during the current fetch, and that it does not read yet.
    activated: Vec<u64>,
    /// The time up to which refreshes have been done, and the ID below which they continue.
    refreshed: Option<(Instant, u64)>,
    /// The value of `Access::acl_changes` for which the idle partitions are authorized.
    acl_changes: u64,
}

/// A fetch request, resolved against its session.
#[derive(Debug)]
pub struct ResolvedFetch {
    /// The partitions to read, in the order in which they are served.
    pub partitions: Vec<(TopicName, FetchPartition)>,
    /// What happens to the session.
    pub session_action: SessionAction,
}

impl ResolvedFetch {
    fn sessionless(partitions: Vec<(TopicName, FetchPartition)>) -> ResolvedFetch {
        ResolvedFetch { partitions, session_action: SessionAction::Sessionless }
    }

    /// Ends the session, if there is one, so that the response contains all partitions.
    pub fn without_session(self) -> ResolvedFetch {
        match self.session_action {
            SessionAction::Sessionless => self,
            SessionAction::Create(session) | SessionAction::Continue(session) => {
                ResolvedFetch::sessionless(session.into_partitions())
            }
        }
    }
}

/// What happens to the session when the response is sent.
#[derive(Debug)]
pub enum SessionAction {
    /// There is no session. The response contains all partitions.
    Sessionless,
    /// A session is created if a slot is free. The response contains all partitions.
    Create(FetchSession),
    /// The session continues. The response contains only the partitions that changed.
    Continue(FetchSession),
}

impl SessionAction {
    /// The session to keep for the next fetch, if there is one.
    pub(super) fn into_session(self) -> Option<FetchSession> {
        match self {
            SessionAction::Sessionless => None,
            SessionAction::Create(session) | SessionAction::Continue(session) => Some(session),
        }
    }

    /// The session, if there is one.
    pub fn session(&mut self) -> Option<&mut FetchSession> {
        match self {
            SessionAction::Sessionless => None,
            SessionAction::Create(session) | SessionAction::Continue(session) => Some(session),
        }
    }
}

impl FetchSession {
    fn begin(id: i32, by_id: bool, partitions: Vec<(TopicName, FetchPartition)>) -> FetchSession {
        let mut session = FetchSession {
            id,
            epoch: INITIAL_EPOCH,
            by_id,
            is_follower: false,
            fetch: 0,
            partitions: BTreeMap::new(),
            ids: BTreeMap::new(),
            active: BTreeMap::new(),
            next: 0,
            name_bytes: 0,
            changes: mpsc::unbounded_channel(),
            unwatched: Vec::new(),
            activated: Vec::new(),
            refreshed: None,
            acl_changes: 0,
        };
        for (topic, partition) in partitions {
            session.upsert(topic, partition);
        }
        session
    }

    /// The session ID, never 0.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// The number of partitions in the session.
    pub fn len(&self) -> usize {
        self.partitions.len()
    }

    /// Whether the session has no partitions.
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// The total length of the topic names of its partitions.
    pub fn name_bytes(&self) -> usize {
        self.name_bytes
    }

    /// Ends the session, and returns all its partitions in the order in which they are served.
    pub fn into_partitions(self) -> Vec<(TopicName, FetchPartition)> {
        let mut all: Vec<CachedPartition> = self.partitions.into_values().collect();
        all.sort_unstable_by_key(|cached| cached.position);
        all.into_iter().map(|cached| (cached.topic, cached.partition)).collect()
    }

    /// Adds or updates a partition. An update clears the last sent offsets, because the client may have
    /// ignored them: they came with a diverging epoch, or after it had sent another request.
    fn upsert(&mut self, topic: TopicName, partition: FetchPartition) {
        let key = (topic.clone(), partition.partition);
        match self.ids.get(&key) {
            Some(id) => {
                let cached = self.partitions.get_mut(id).expect("an indexed partition is in the session");
                let durable_offset = cached.partition.durable_offset;
                let is_report = durable_offset != partition.durable_offset
                    && cached.partition == FetchPartition { durable_offset, ..partition };
                cached.reported_by = if is_report { cached.skipped_by } else { 0 };
                (cached.partition, cached.last_sent) = (partition, None);
                cached.skipped_by = 0;
                self.active.insert(cached.position, *id);
            }
            None => {
                let id = self.next;
                self.next += 1;
                self.name_bytes += topic.name.len();
                self.ids.insert(key, id);
                self.active.insert(id, id);
                let subscription = Subscription::new(id, self.changes.0.clone());
                let (last_sent, position, slot, is_watched) = (None, id, 0, false);
                let cached = CachedPartition {
                    topic,
                    partition,
                    last_sent,
                    position,
                    slot,
                    subscription,
                    is_watched,
                    skipped_by: 0,
                    reported_by: 0,
                };
                self.partitions.insert(id, cached);
            }
        }
    }

    fn remove(&mut self, topic: &TopicName, partition: i32) {
        if let Some(cached) =
            self.ids.remove(&(topic.clone(), partition)).and_then(|id| self.partitions.remove(&id))
        {
            self.active.remove(&cached.position);
            self.name_bytes -= topic.name.len();
        }
    }

    /// Begins a fetch, and returns the partitions that it reads.
    fn begin_fetch(&mut self) -> Vec<(TopicName, FetchPartition)> {
        self.receive_changes();
        self.unwatched.clear();
        self.fetch += 1;
        self.activated.clear();
        self.activated.extend(self.active.values());
        self.take_activated(0)
    }

    /// Makes all partitions active if the ACLs have changed since the last fetch, so that the current fetch
    /// authorizes them again.
    pub fn authorize_again_after(&mut self, acl_changes: u64) {
        if std::mem::replace(&mut self.acl_changes, acl_changes) == acl_changes {
            return;
        }
        for (id, cached) in &self.partitions {
            if self.active.insert(cached.position, *id).is_none() {
                self.activated.push(*id);
            }
        }
    }

    /// Returns further partitions for the current fetch, which has `slots` so far: those that have changed,
    /// and the idle ones whose turn it is, given that each is read once per `period`.
    pub fn further_partitions(
        &mut self,
        slots: usize,
        now: Instant,
        period: Duration,
    ) -> Vec<(TopicName, FetchPartition)> {
        self.receive_changes();
        let (until, mut cursor) = self.refreshed.unwrap_or((now, 0));
        if now.since(until) < period / REFRESH_STEPS {
            self.refreshed = Some((until, cursor));
            return self.take_activated(slots);
        }
        let each = (period / self.len().max(1) as u32).max(Duration::from_nanos(1));
        let due = (now.since(until).as_nanos() / each.as_nanos()).min(self.len() as u128) as usize;
        // A follower keeps removing and adding its busy partitions, which gives them higher IDs. In ascending
        // order, the cursor would follow those and never return to the idle ones.
        let in_turn = self.partitions.range(cursor..).chain(self.partitions.range(..cursor)).rev();
        for (id, cached) in in_turn.take(due) {
            cursor = *id;
            if self.active.insert(cached.position, *id).is_none() {
                self.activated.push(*id);
            }
        }
        self.refreshed = Some((if due == self.len() { now } else { until + each * due as u32 }, cursor));
        self.take_activated(slots)
    }

    fn take_activated(&mut self, first_slot: usize) -> Vec<(TopicName, FetchPartition)> {
        let mut taken = Vec::with_capacity(self.activated.len());
        for id in self.activated.drain(..) {
            let cached = self.partitions.get_mut(&id).expect("no partition is removed during a fetch");
            if cached.skipped_by == self.fetch {
                continue;
            }
            cached.slot = first_slot + taken.len();
            if !cached.is_watched {
                self.unwatched.push(id);
            }
            let mut partition = cached.partition.clone();
            if cached.reported_by == self.fetch {
                partition.partition_max_bytes = REPORT_ONLY;
            }
            taken.push((cached.topic.clone(), partition));
        }
        taken
    }

    /// Creates the watchers that the current fetch lacks, each with its slot. `is_known` is whether a slot is
    /// sent to a shard.
    pub fn take_watchers(&mut self, is_known: impl Fn(usize) -> bool) -> Vec<(usize, Watcher)> {
        let watch = |id| {
            let cached = self.partitions.get_mut(&id).filter(|cached| is_known(cached.slot))?;
            cached.is_watched = true;
            Some((cached.slot, cached.subscription.watcher()))
        };
        self.unwatched.drain(..).filter_map(watch).collect()
    }

    /// Waits until a partition has changed. Cancel-safe.
    pub async fn changed(&mut self) {
        let id = self.changes.1.recv().await.expect("the session has a sender");
        self.apply_change(id);
    }

    fn receive_changes(&mut self) {
        while let Ok(id) = self.changes.1.try_recv() {
            self.apply_change(id);
        }
    }

    fn apply_change(&mut self, id: u64) {
        // The client may have removed the partition.
        let Some(cached) = self.partitions.get_mut(&id) else { return };
        cached.is_watched = false;
        match self.active.insert(cached.position, id) {
            Some(_) if cached.skipped_by == self.fetch => {}
            Some(_) => self.unwatched.push(id),
            None => self.activated.push(id),
        }
    }

    /// Records the response data of one partition. Returns whether it must be sent, because it has records or
    /// has changed. `is_idle` is from the shard's read.
    pub fn record_response(&mut self, topic: &TopicName, data: &PartitionData, is_idle: bool) -> bool {
        let key = (topic.clone(), data.partition_index);
        let Some(id) = self.ids.get(&key).copied() else { return true };
        let cached = self.partitions.get_mut(&id).expect("an indexed partition is in the session");
        let offsets = SentOffsets {
            high_watermark: Offset(data.high_watermark),
            log_start: Offset(data.log_start_offset),
        };
        let must_send =
            data.error_code != 0 || data.diverging_epoch.epoch >= 0 || data.preferred_read_replica >= 0;
        let changed = cached.last_sent != Some(offsets);
        // The first response after an error must include the partition.
        cached.last_sent = Some(offsets).filter(|_| data.error_code == 0);
        if is_idle && !must_send && cached.is_watched {
            self.active.remove(&cached.position);
        }
        if data.records.is_empty() {
            return must_send || changed;
        }
        if self.is_follower {
            cached.skipped_by = self.fetch + 1;
        }
        self.active.remove(&std::mem::replace(&mut cached.position, self.next));
        self.active.insert(self.next, id);
        self.next += 1;
        true
    }
}

/// Resolves a request against the connection's session. The session ends unless it is returned. `id` is the
/// ID for a new session.
///
/// Errors apply to the whole request: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
/// FETCH_SESSION_TOPIC_ID_ERROR.
#[expect(clippy::result_large_err, reason = "both variants hold the session")]
pub fn resolve(
    session: Option<FetchSession>,
    request: &mut FetchRequest,
    version: i16,
    id: i32,
) -> Result<ResolvedFetch, (ErrorCode, Option<FetchSession>)> {
    let by_id = version >= 13;
    let named = named(request);
    match request.session_epoch {
        -1 => return Ok(ResolvedFetch::sessionless(named)),
        0 if named.is_empty() || named.len() > PARTITIONS_MAX => {
            return Ok(ResolvedFetch::sessionless(named));
        }
        0 => {
            let mut session = FetchSession::begin(id, by_id, named);
            session.is_follower = super::follower(request).is_some();
            let partitions = session.begin_fetch();
            return Ok(ResolvedFetch { partitions, session_action: SessionAction::Create(session) });
        }
        _ => {}
    }
    let mut session = match session {
        Some(session) if session.id == request.session_id => session,
        other => return Err((ErrorCode::FetchSessionIdNotFound, other)),
    };
    if request.session_epoch != session.epoch {
        return Err((ErrorCode::InvalidFetchSessionEpoch, Some(session)));
    }
    if by_id != session.by_id {
        return Err((ErrorCode::FetchSessionTopicIdError, None));
    }
    session.epoch = if session.epoch == i32::MAX { INITIAL_EPOCH } else { session.epoch + 1 };
    for (topic, partition) in named {
        session.upsert(topic, partition);
    }
    for forgotten in std::mem::take(&mut request.forgotten_topics_data) {
        let topic = TopicName { name: forgotten.topic.into(), id: forgotten.topic_id };
        for partition in forgotten.partitions {
            session.remove(&topic, partition);
        }
    }
    if session.is_empty() || session.len() > PARTITIONS_MAX {
        return Ok(ResolvedFetch::sessionless(session.into_partitions()));
    }
    let partitions = session.begin_fetch();
    Ok(ResolvedFetch { partitions, session_action: SessionAction::Continue(session) })
}

/// The partitions that a request names. As in Kafka, the last entry of a repeated partition takes the place
/// of the first.
fn named(request: &mut FetchRequest) -> Vec<(TopicName, FetchPartition)> {
    let mut named = Vec::new();
    let mut positions = BTreeMap::new();
    for topic in std::mem::take(&mut request.topics) {
        let name = TopicName { name: topic.topic.into(), id: topic.topic_id };
        // Names are compared once for each topic entry: they may be long.
        let positions: &mut BTreeMap<i32, usize> = positions.entry(name.clone()).or_default();
        for partition in topic.partitions {
            let position = *positions.entry(partition.partition).or_insert(named.len());
            match named.get_mut(position) {
                Some(first) => *first = (name.clone(), partition),
                None => named.push((name.clone(), partition)),
            }
        }
    }
    named
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
