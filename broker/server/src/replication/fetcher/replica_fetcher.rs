//! The replica fetcher for one leader. It sends fetches back to back, and sends one at once when a fetch
//! offset changes.
//!
//! A fetch waits at the leader until there are records. A second fetch ends that wait, so the leader learns
//! of a local fsync at once. At most two are in flight.
//!
//! A Kafka leader handles a connection's requests one at a time, so a second fetch would wait behind the
//! first. It gets one fetch at a time, and none that it may delay while a local fsync is running. The fetcher
//! waits for the fsync, and polls for the other partitions every [`FSYNC_WAIT_MAX`] meanwhile.
//!
//! After a long network partition a connection stays silent about as long again, because TCP retransmission
//! backs off. If an assignment arrives while a response is overdue, the fetcher therefore reconnects.

use super::session::{Ask, Plan};
use super::throttle::Throttling;
use super::{Cluster, link};
use crate::quotas::Quotas;
use crate::replication::suspect_leaders::Lost;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::replica::messages::{Copied, CopiedPart, Copy, Next, Position};
use crate::support::node_client::{Link, LinkError};
use client::CallError;
use model::time::Duration;
use model::{
    BrokerEpoch, BrokerId, EpochEnd, Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey, TopicId,
};
use protocol::ErrorCode;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic, PartitionData, ReplicaState,
};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use runtime::Runtime;
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::ops::RangeInclusive;
use std::pin::Pin;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, warn};

/// Versions of Fetch. Version 15 is the first with the follower's broker epoch.
const FETCH: RangeInclusive<i16> = 15..=17;
/// Versions of ListOffsets.
const LIST_OFFSETS: RangeInclusive<i16> = 4..=9;
/// Maximum number of fetches in flight.
const UNDER_WAY_MAX: usize = 2;
/// How long the next fetch from a Kafka leader waits for the fsync of the previous response's records.
const FSYNC_WAIT_MAX: Duration = Duration::from_millis(10);
/// Request timeout, in addition to the fetch's maximum wait.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// Time past the fetch's maximum wait after which a response is overdue.
const OVERDUE_AFTER: Duration = Duration::from_secs(2);
/// Connect timeout. TCP backs off while a host is down, so a new attempt finds a restarted host sooner.
const CONNECT_MAX: Duration = Duration::from_secs(2);
/// Backoff after a failure. It doubles from the minimum to the maximum.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// Interval between checks for a restart of the leader.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The ListOffsets timestamp that selects the log start offset.
const EARLIEST: i64 = -2;

/// A partition and its fetch position; `None` stops fetching it.
pub(super) type Wanted = (PartitionKey, Option<Position>);

type Answer = Pin<Box<dyn Future<Output = Result<FetchResponse, CallError>> + Send>>;

/// A fetch in flight.
struct UnderWay {
    answer: Answer,
    /// The request's sequence number.
    number: u64,
    /// Whether the request begins a session.
    begins: bool,
    /// When the response becomes overdue.
    due: Instant,
}

/// The task's state.
pub(super) struct Line<R: Runtime> {
    rt: R,
    leader: BrokerId,
    cluster: Cluster,
    shards: Shards,
    lost: Lost,
    /// The connection to the leader, and the leader's broker epoch when it was created.
    link: Option<(BrokerEpoch, Link<R>)>,
    plan: Plan,
    under_way: VecDeque<UnderWay>,
    /// Number of consecutive failures.
    failures: u32,
    /// Whether an overdue fetch was abandoned since the last response. The next one then gets its full
    /// timeout, so that a slow link still makes progress.
    has_redialled: bool,
    /// End of the current backoff.
    paused: Instant,
    /// When the last response was handed to the shards.
    handed_over: Instant,
    throttling: Throttling,
}

impl<R: Runtime> Line<R> {
    pub(super) fn new(
        rt: R,
        leader: BrokerId,
        cluster: Cluster,
        shards: Shards,
        lost: Lost,
        quotas: Quotas,
    ) -> Line<R> {
        Line {
            rt,
            leader,
            cluster,
            shards,
            lost,
            link: None,
            plan: Plan::default(),
            under_way: VecDeque::new(),
            failures: 0,
            has_redialled: false,
            paused: Instant::default(),
            handed_over: Instant::default(),
            throttling: Throttling::new(quotas),
        }
    }

    /// Fetches until the assignment channel closes.
    pub(super) async fn run(mut self, mut wanted: mpsc::UnboundedReceiver<Wanted>) {
        let rt = self.rt.clone();
        let mut is_wanted_anew = false;
        loop {
            let now = self.rt.now();
            self.plan.wake(now);
            self.forget_the_dead();
            if now >= self.not_before() && self.may_ask() {
                self.ask().await;
            }
            let paused = (!self.plan.is_empty() && self.under_way.is_empty()).then(|| self.not_before());
            let deadline = self.plan.next_deadline().into_iter().chain(paused.filter(|at| *at > now)).min();
            let is_held_up = std::mem::take(&mut is_wanted_anew)
                && !self.has_redialled
                && self.under_way.front().is_some_and(|first| now >= first.due);
            let answer = async {
                match self.under_way.front_mut() {
                    Some(UnderWay { answer, .. }) => answer.await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! { biased;
                want = wanted.recv() => {
                    if want.is_none() {
                        return;
                    }
                    // One group commit updates several partitions. Drain them all into one request.
                    let mut next = want;
                    while let Some((key, position)) = next {
                        is_wanted_anew |= position.is_some();
                        match position {
                            Some(position) => self.plan.want(key, position),
                            None => self.plan.leave(key),
                        }
                        next = wanted.try_recv().ok();
                    }
                }
                answer = answer => {
                    let UnderWay { number, begins, .. } = self.under_way.pop_front().expect("just answered");
                    match answer {
                        Ok(response) => {
                            self.has_redialled = false;
                            if self.lost.load().is_some() {
                                self.lost.publish(None);
                            }
                            self.answered(response, number, begins).await;
                        }
                        Err(error) => self.failed(&error.to_string()),
                    }
                }
                // This branch comes after the response's: a response that arrived while the task was busy is
                // not overdue.
                () = std::future::ready(()), if is_held_up => {
                    debug!(leader = %self.leader, "a fetch is overdue: the leader is dialled anew");
                    self.has_redialled = true;
                    self.hang_up();
                }
                () = rt.sleep_until(deadline.unwrap_or_default()), if deadline.is_some() => {}
            }
        }
    }

    /// Reconnects at once if the leader has a new broker epoch. After a power loss the old connection reports
    /// no error, and its requests never get a response.
    fn forget_the_dead(&mut self) {
        let Some((asked, _)) = &self.link else { return };
        if is_replaced(&self.cluster, self.leader, *asked) {
            self.hang_up();
            self.failures = 0;
            self.paused = self.rt.now();
        }
    }

    /// Drops the connection, the session and the fetches in flight.
    fn hang_up(&mut self) {
        self.link = None;
        self.under_way.clear();
        self.plan.lost();
    }

    /// Whether the connected leader is a Kafka broker, where a second fetch does not interrupt the first.
    fn is_sequential(&self) -> bool {
        self.link.as_ref().is_some_and(|(_, link)| !link.is_to_tidemark())
    }

    /// The earliest time for the next fetch.
    fn not_before(&self) -> Instant {
        match self.is_sequential() && self.plan.has_in_hand() {
            true => self.paused.max(self.handed_over + FSYNC_WAIT_MAX),
            false => self.paused,
        }
    }

    fn may_ask(&self) -> bool {
        match self.under_way.len() {
            0 => !self.plan.is_empty(),
            under_way => under_way < UNDER_WAY_MAX && !self.is_sequential() && self.plan.has_news(),
        }
    }

    async fn ask(&mut self) {
        if self.link.is_none() {
            self.link = link(&self.rt, &self.cluster, self.leader);
        }
        let Some((_, link)) = &mut self.link else { return self.failed("it has no address") };
        if let Err(failure) = link.ready(link.deadline(CONNECT_MAX)).await {
            return self.failed(&format!("{failure:?}"));
        }
        let asked = self.rt.now();
        self.throttling.hold_back(&self.cluster, &mut self.plan, self.rt.now()).await;
        let Some(ask) = self.plan.ask() else { return };
        let (number, begins) = (ask.number, ask.epoch == 0);
        let mut wait = Duration::from_millis(self.cluster.settings.replication.fetch_wait_ms.into());
        if !link.is_to_tidemark() {
            // The response must arrive before a partition is due to be fetched again.
            let wanted_again = if self.plan.has_in_hand() { Some(asked) } else { self.plan.next_deadline() };
            wait = wanted_again.map_or(wait, |at| wait.min(at.max(asked).since(asked)));
        }
        let request = request(&self.cluster, ask, wait);
        match link.send(FETCH, |_| Some(request)).await {
            Ok((_, pending)) => {
                let answer = Box::pin(pending.answer(asked + wait + ANSWER_MAX));
                let due = asked + wait + OVERDUE_AFTER;
                self.under_way.push_back(UnderWay { answer, number, begins, due });
            }
            Err(LinkError::Unspoken) => {
                warn!(leader = %self.leader, "it does not speak the versions of Fetch that followers need");
                self.failed("versions");
            }
            Err(LinkError::Failed(failure)) => self.failed(&format!("{failure:?}")),
        }
    }

    /// Handles a failed request: disconnects and backs off. The next fetch is a full one.
    fn failed(&mut self, why: &str) {
        debug!(leader = %self.leader, why, "a leader can't be fetched from");
        if self.failures == 0 {
            self.lost.publish(Some(self.rt.now()));
        }
        self.hang_up();
        self.paused = self.rt.now() + pause(self.failures);
        self.failures += 1;
    }

    async fn answered(&mut self, response: FetchResponse, number: u64, begins: bool) {
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => {}
            ErrorCode::FetchSessionIdNotFound
            | ErrorCode::InvalidFetchSessionEpoch
            | ErrorCode::FetchSessionTopicIdError => {
                // Later requests in flight use the same session, so they fail too.
                return self.hang_up();
            }
            code => return self.failed(&code.to_string()),
        }
        self.failures = 0;
        if begins {
            self.plan.begun(response.session_id);
        }
        let mut parts = Vec::new();
        for topic in response.responses {
            for data in topic.partitions {
                let index = PartitionIndex(data.partition_index);
                let key = PartitionKey { topic: TopicId(topic.topic_id), index };
                let Some(asked) = self.plan.asked(key, number) else { continue };
                if let Some(part) = self.judge(key, asked, data).await {
                    parts.push((part, asked));
                }
            }
        }
        self.hand_over(parts).await;
        self.handed_over = self.rt.now();
    }

    /// Converts one partition's response into input for its shard. `None` if the fetch must be retried.
    async fn judge(&mut self, key: PartitionKey, asked: Position, data: PartitionData) -> Option<CopiedPart> {
        let part = |found| CopiedPart {
            partition: key,
            leader: self.leader,
            epoch: asked.epoch,
            from: asked.from,
            high_watermark: Offset(data.high_watermark),
            log_start: Offset(data.log_start_offset),
            found,
        };
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None if data.diverging_epoch.epoch >= 0 && data.diverging_epoch.end_offset >= 0 => {
                let epoch = LeaderEpoch(data.diverging_epoch.epoch);
                let end = Offset(data.diverging_epoch.end_offset);
                Some(part(Copy::Diverges(EpochEnd { epoch, end })))
            }
            ErrorCode::None => Some(part(Copy::Records(data.records.into_bytes()))),
            ErrorCode::OffsetOutOfRange => match self.start(key, asked.epoch).await {
                Some(start) => Some(CopiedPart {
                    partition: key,
                    leader: self.leader,
                    epoch: asked.epoch,
                    from: asked.from,
                    high_watermark: start,
                    log_start: start,
                    found: Copy::OutOfRange,
                }),
                None => {
                    self.rest(key, asked, 0);
                    None
                }
            },
            code => {
                debug!(partition = %key, %code, "a partition can't be fetched now");
                self.rest(key, asked, 0);
                None
            }
        }
    }

    fn rest(&mut self, key: PartitionKey, position: Position, failures: u32) {
        self.plan.rest(key, position, self.rt.now() + pause(failures));
    }

    /// Requests the leader's log start offset.
    async fn start(&mut self, key: PartitionKey, epoch: LeaderEpoch) -> Option<Offset> {
        let request = ListOffsetsRequest {
            replica_id: self.cluster.settings.node_id.0,
            topics: vec![ListOffsetsTopic {
                name: self.cluster.image.load().topic(key.topic)?.name.to_string(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: key.index.0,
                    current_leader_epoch: epoch.0,
                    timestamp: EARLIEST,
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let (asked, link) = self.link.as_mut()?;
        let deadline = link.deadline(ANSWER_MAX);
        let (_, response) = tokio::select! { biased;
            answered = link.call(LIST_OFFSETS, deadline, |_| Some(request)) => answered.ok()?,
            // The main loop is blocked during this call, so watch for a leader restart here.
            () = replaced(&self.rt, &self.cluster, self.leader, *asked) => return None,
        };
        let partition = response.topics.first()?.partitions.first()?;
        (partition.error_code == 0 && partition.offset >= 0).then_some(Offset(partition.offset))
    }

    /// Passes fetched data to the shards and applies the next position of each partition. No assignments are
    /// read meanwhile, which keeps a shard's messages in order.
    async fn hand_over(&mut self, parts: Vec<(CopiedPart, Position)>) {
        let mut by_shard: BTreeMap<usize, Vec<CopiedPart>> = BTreeMap::new();
        let mut asked = BTreeMap::new();
        self.throttling.copied(&self.cluster, &parts, self.rt.now()).await;
        for (part, position) in parts {
            asked.insert(part.partition, position);
            if !matches!(&part.found, Copy::Records(bytes) if bytes.is_empty()) {
                self.plan.in_hand(part.partition);
            }
            by_shard.entry(self.shards.of(part.partition)).or_default().push(part);
        }
        let mut answers = Vec::new();
        for (shard, parts) in by_shard {
            let (reply, answer) = oneshot::channel();
            self.shards.send(shard, Message::Copied(Copied { parts, reply })).await;
            answers.push(answer);
        }
        for answer in answers {
            for (key, next) in answer.await.unwrap_or_default() {
                let position = asked[&key];
                match next {
                    Next::From(position) => self.plan.want(key, position),
                    Next::Same => self.plan.want(key, position),
                    Next::Again => {
                        // Back off exponentially: a full disk stays full, and the leader would resend the
                        // same data fifty times a second.
                        let times = self.plan.refused(key, position);
                        self.rest(key, position, times);
                    }
                    // The shard sends, or has sent, a new assignment.
                    Next::Later => {}
                    Next::Gone => self.plan.leave(key),
                }
            }
        }
    }
}

/// Whether the leader's broker epoch is no longer `connected_epoch`.
fn is_replaced(cluster: &Cluster, leader: BrokerId, asked: BrokerEpoch) -> bool {
    cluster.image.load().broker(leader).is_some_and(|present| present.epoch != asked)
}

/// Completes when the leader has a new broker epoch.
async fn replaced<R: Runtime>(rt: &R, cluster: &Cluster, leader: BrokerId, asked: BrokerEpoch) {
    while !is_replaced(cluster, leader, asked) {
        rt.sleep_until(rt.now() + LOOK_EVERY).await;
    }
}

/// Backoff after a failure that follows `failures` consecutive ones.
fn pause(failures: u32) -> Duration {
    (PAUSE_MIN * (1 << failures.min(16))).min(PAUSE_MAX)
}

fn request(cluster: &Cluster, ask: Ask, wait: Duration) -> FetchRequest {
    let Ask { session, epoch, wanted, forgotten, .. } = ask;
    let settings = &cluster.settings.replication;
    let mut topics: Vec<FetchTopic> = Vec::new();
    for (key, position) in wanted {
        if topics.last().is_none_or(|last| last.topic_id != key.topic.0) {
            topics.push(FetchTopic { topic_id: key.topic.0, ..FetchTopic::default() });
        }
        let partition = FetchPartition {
            partition: key.index.0,
            current_leader_epoch: position.epoch.0,
            fetch_offset: position.from.0,
            last_fetched_epoch: position.last.0,
            log_start_offset: position.start.0,
            partition_max_bytes: settings.fetch_bytes_max as i32,
            ..FetchPartition::default()
        };
        topics.last_mut().expect("just pushed").partitions.push(partition);
    }
    let mut gone: Vec<ForgottenTopic> = Vec::new();
    for key in forgotten {
        if gone.last().is_none_or(|last| last.topic_id != key.topic.0) {
            gone.push(ForgottenTopic { topic_id: key.topic.0, ..ForgottenTopic::default() });
        }
        gone.last_mut().expect("just pushed").partitions.push(key.index.0);
    }
    FetchRequest {
        replica_state: ReplicaState {
            replica_id: cluster.settings.node_id.0,
            replica_epoch: cluster.epoch.load().0,
        },
        max_wait_ms: wait.as_millis() as i32,
        min_bytes: settings.fetch_bytes_min as i32,
        max_bytes: settings.fetch_response_bytes_max as i32,
        session_id: session,
        session_epoch: epoch,
        topics,
        forgotten_topics_data: gone,
        ..FetchRequest::default()
    }
}
