//! The replica fetcher for one leader. It sends fetches back to back, and sends one at once when a fetch
//! offset changes.
//!
//! A fetch waits at the leader until there are records. A second fetch ends that wait, so the leader learns
//! of a local fsync at once. At most two are in flight. The second needs the session ID, so the fetch that
//! begins a session does not wait.
//!
//! Small batches share one fsync of the journal, which ends soon. The next fetch waits for it, so that one
//! request reports all of them. If the disk is slow and the leader reads durable offsets, the next fetch
//! waits only for the append, and a further one reports the fsync. Large batches are fsynced while the other
//! partitions are fetched.
//!
//! A Kafka leader handles a connection's requests one at a time, so a second fetch would wait behind the
//! first. It gets one fetch at a time, and none that it may delay while a local fsync is running. The fetcher
//! waits for the fsync, and polls for the other partitions every [`FSYNC_WAIT_MAX`] meanwhile.
//!
//! After a long network partition a connection stays silent about as long again, because TCP retransmission
//! backs off. If an assignment arrives while a response is overdue, the fetcher therefore reconnects.

use super::copy_space::CopySpace;
use super::hand_over::HandOver;
use super::session::{FollowerSession, SessionRequest};
use super::throttle::FollowerThrottle;
use super::{Cluster, link};
use crate::quotas::Quotas;
use crate::replication::suspect_leaders::ContactLostAt;
use client::CallError;
use kraft::capabilities::Capability;
use kraft::node_client::{NodeClient, NodeClientError};
use model::limits::limits;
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
use shard::handle::Shards;
use shard::idle_fetch_wait::idle_fetch_wait;
use shard::messages::replica::{FetchPosition, ReplicatedPart, ReplicatedPayload};
use shard::remote_reads::MovedFetch;
use std::collections::VecDeque;
use std::future::Future;
use std::ops::RangeInclusive;
use std::pin::Pin;
use storage::deadline_timer::DeadlineTimer;
use tokio::sync::mpsc;
use tracing::{debug, warn};

/// Versions of Fetch. Version 15 is the first with the follower's broker epoch.
const FETCH: RangeInclusive<i16> = 15..=17;
/// Versions of ListOffsets.
const LIST_OFFSETS: RangeInclusive<i16> = 4..=9;
/// Maximum number of fetches in flight.
const IN_FLIGHT_MAX: usize = 2;
/// How long the next fetch waits for the shards to append and fsync the previous response's records.
const FSYNC_WAIT_MAX: Duration = Duration::from_millis(10);
/// Request timeout, in addition to the fetch's maximum wait.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Time past the fetch's maximum wait after which a response is overdue.
const OVERDUE_AFTER: Duration = Duration::from_secs(2);
/// Connect timeout. TCP backs off while a host is down, so a new attempt finds a restarted host sooner.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Backoff after a failure. It doubles from the minimum to the maximum.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// Interval between checks for a restart of the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The ListOffsets timestamp that selects the log start offset.
const EARLIEST: i64 = -2;

/// A partition and its fetch position; `None` stops fetching it.
pub(super) type PositionUpdate = (PartitionKey, Option<FetchPosition>);

type PendingResponse = Pin<Box<dyn Future<Output = Result<FetchResponse, CallError>> + Send>>;

/// A fetch in flight.
struct InFlightFetch {
    reply_future: PendingResponse,
    /// The request's sequence number.
    number: u64,
    /// Whether the request begins a session.
    begins: bool,
    /// When the response becomes overdue.
    due: Instant,
}

/// The task's state.
pub(super) struct ReplicaFetcher<R: Runtime> {
    rt: R,
    leader: BrokerId,
    cluster: Cluster,
    hand_over: HandOver,
    lost: ContactLostAt,
    /// The connection to the leader, and the leader's broker epoch when it was created.
    link: Option<(BrokerEpoch, NodeClient)>,
    session_state: FollowerSession,
    in_flight: VecDeque<InFlightFetch>,
    /// Number of consecutive failures.
    failures: u32,
    /// Whether an overdue fetch was abandoned since the last response. The next one then gets its full
    /// timeout, so that a slow link still makes progress.
    has_reconnected: bool,
    /// Whether the last response had no partitions.
    is_idle: bool,
    /// End of the current backoff.
    backoff_until: Instant,
    /// When the last response was handed to the shards.
    handed_over: Instant,
    /// The earliest time for a fetch that reports no fsync. The journal would not write its records sooner.
    fetches_ahead_at: Instant,
    throttling: FollowerThrottle,
    copy_space: CopySpace,
}

impl<R: Runtime> ReplicaFetcher<R> {
    pub(super) fn new(
        rt: R,
        leader: BrokerId,
        cluster: Cluster,
        shards: Shards,
        lost: ContactLostAt,
        quotas: Quotas,
    ) -> ReplicaFetcher<R> {
        ReplicaFetcher {
            rt,
            leader,
            copy_space: CopySpace::new(cluster.space.clone()),
            cluster,
            hand_over: HandOver::new(shards),
            lost,
            link: None,
            session_state: FollowerSession::default(),
            in_flight: VecDeque::new(),
            failures: 0,
            has_reconnected: false,
            is_idle: false,
            backoff_until: Instant::default(),
            handed_over: Instant::default(),
            fetches_ahead_at: Instant::default(),
            throttling: FollowerThrottle::new(quotas),
        }
    }

    /// Fetches until the assignment channel closes.
    pub(super) async fn run(mut self, mut wanted: mpsc::UnboundedReceiver<PositionUpdate>) {
        let rt = self.rt.clone();
        let mut timer = DeadlineTimer::new(&rt);
        let mut has_new_position = false;
        loop {
            let now = self.rt.now();
            self.session_state.wake(now);
            self.reconnect_if_restarted();
            if now >= self.not_before() && self.may_fetch() {
                self.send_fetch().await;
            }
            let backoff_until = self.may_fetch().then(|| self.not_before());
            let deadline = self
                .session_state
                .next_deadline()
                .into_iter()
                .chain(backoff_until.filter(|at| *at > now))
                .min();
            let is_overdue = std::mem::take(&mut has_new_position)
                && !self.has_reconnected
                && self.in_flight.front().is_some_and(|first| now >= first.due);
            let reply_future = async {
                match self.in_flight.front_mut() {
                    Some(InFlightFetch { reply_future, .. }) => reply_future.await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! { biased;
                update = wanted.recv() => match update {
                    Some(first) => has_new_position = self.update_positions(first, &mut wanted),
                    None => return,
                },
                reply = self.hand_over.next_reply() => {
                    for (part, next) in reply {
                        if part.resume(&mut self.session_state, next) {
                            self.back_off(part.partition, part.requested);
                        }
                    }
                }
                result = reply_future => self.fetch_ended(result).await,
                // This branch comes after the response's: a response that arrived while the task was busy is
                // not overdue.
                () = std::future::ready(()), if is_overdue => {
                    debug!(leader = %self.leader, "fetch response is overdue; reconnecting to the leader");
                    self.has_reconnected = true;
                    self.disconnect();
                }
                () = timer.until(deadline.unwrap_or_default()), if deadline.is_some() => {}
            }
        }
    }

    /// Applies all queued updates, so that one request reports the partitions of a group commit. Returns
    /// whether any partition has a new position.
    fn update_positions(
        &mut self,
        first: PositionUpdate,
        queued: &mut mpsc::UnboundedReceiver<PositionUpdate>,
    ) -> bool {
        let mut has_new_position = false;
        for (key, position) in std::iter::successors(Some(first), |_| queued.try_recv().ok()) {
            has_new_position |= position.is_some();
            match position {
                Some(position) => self.session_state.assign(key, position),
                None => self.session_state.remove(key),
            }
        }
        has_new_position
    }

    /// Handles the result of the oldest fetch in flight.
    async fn fetch_ended(&mut self, result: Result<FetchResponse, CallError>) {
        let InFlightFetch { number, begins, .. } =
            self.in_flight.pop_front().expect("the response belongs to a fetch in flight");
        match result {
            Ok(response) => {
                self.has_reconnected = false;
                if self.lost.load().is_some() {
                    self.lost.publish(None);
                }
                self.handle_response(response, number, begins).await;
            }
            Err(error) => self.failed(&error.to_string()),
        }
    }

    /// Reconnects at once if the leader has a new broker epoch. After a power loss the old connection reports
    /// no error, and its requests never get a response.
    fn reconnect_if_restarted(&mut self) {
        let Some((connected_epoch, _)) = &self.link else { return };
        if is_replaced(&self.cluster, self.leader, *connected_epoch) {
            self.disconnect();
            self.failures = 0;
            self.backoff_until = self.rt.now();
        }
    }

    /// Drops the connection, the session and the fetches in flight.
    fn disconnect(&mut self) {
        self.link = None;
        self.in_flight.clear();
        self.session_state.lost();
    }

    /// Whether the connected leader is a Kafka broker, where a second fetch does not interrupt the first.
    fn is_sequential(&self) -> bool {
        self.link.as_ref().is_some_and(|(_, link)| !link.has(Capability::OverlappingFetches))
    }

    /// The earliest time for the next fetch.
    fn not_before(&self) -> Instant {
        let session = &self.session_state;
        match session.is_awaiting() || (self.is_sequential() && session.is_processing()) {
            true => self.backoff_until.max(self.handed_over + FSYNC_WAIT_MAX),
            false if session.is_only_ahead() => self.backoff_until.max(self.fetches_ahead_at),
            false => self.backoff_until,
        }
    }

    fn may_fetch(&self) -> bool {
        match self.in_flight.len() {
            0 => !self.session_state.is_empty(),
            in_flight => {
                in_flight < IN_FLIGHT_MAX && !self.is_sequential() && self.session_state.has_updates()
            }
        }
    }

    async fn send_fetch(&mut self) {
        if self.link.is_none() {
            self.link = link(&self.rt, &self.cluster, self.leader);
        }
        let Some((_, link)) = &mut self.link else { return self.failed("it has no address") };
        if let Err(failure) = link.ready(link.deadline(CONNECT_TIMEOUT)).await {
            return self.failed(&format!("{failure:?}"));
        }
        let (sent_at, latency) = (self.rt.now(), self.cluster.journal.status().latency);
        let is_slow = latency >= Duration::from_micros(limits().early_fetch_micros);
        self.session_state.set_fetches_early(is_slow && link.has(Capability::DurableOffsets));
        self.fetches_ahead_at = sent_at + (latency / 2).min(FSYNC_WAIT_MAX);
        self.copy_space.delay_paused(&self.cluster, &mut self.session_state, sent_at);
        self.throttling.delay_throttled(&self.cluster, &mut self.session_state, self.rt.now()).await;
        let Some(fetch) = self.session_state.next_fetch() else { return };
        let (number, begins) = (fetch.number, fetch.epoch == 0);
        let mut wait = Duration::from_millis(self.cluster.settings.replication.fetch_wait_ms.into());
        if !link.has(Capability::OverlappingFetches) {
            // The response must arrive before a partition is due to be fetched again.
            let wanted_again = if self.session_state.is_processing() {
                Some(sent_at)
            } else {
                self.session_state.next_deadline()
            };
            wait = wanted_again.map_or(wait, |at| wait.min(at.max(sent_at).since(sent_at)));
        } else if self.session_state.lacks_id() {
            wait = Duration::ZERO;
        } else if self.is_idle && fetch.assigned.is_empty() {
            let brokers = self.cluster.image.load().brokers().filter(|broker| !broker.fenced).count();
            wait = idle_fetch_wait(&self.cluster.settings.replication, brokers);
        }
        let is_early = fetch.assigned.iter().any(|(_, position)| position.is_early());
        assert!(
            !is_early || link.has(Capability::DurableOffsets),
            "the leader would take the records as durable"
        );
        let request = request(&self.cluster, fetch, wait);
        match link.send(FETCH, |_| Some(request)).await {
            Ok((_, pending)) => {
                let reply_future = Box::pin(pending.response(sent_at + wait + REQUEST_TIMEOUT));
                let due = sent_at + wait + OVERDUE_AFTER;
                assert!(self.in_flight.len() < IN_FLIGHT_MAX, "too many fetches are in flight");
                assert!(
                    !begins || self.in_flight.is_empty(),
                    "a response of the last session is outstanding"
                );
                self.in_flight.push_back(InFlightFetch { reply_future, number, begins, due });
            }
            Err(NodeClientError::UnsupportedVersion) => {
                warn!(leader = %self.leader, "cannot fetch: the leader does not support the Fetch versions that followers need");
                self.failed("versions");
            }
            Err(NodeClientError::Failed(failure)) => self.failed(&format!("{failure:?}")),
        }
    }

    /// Handles a failed request: disconnects and backs off. The next fetch is a full one.
    fn failed(&mut self, why: &str) {
        debug!(leader = %self.leader, why, "fetch from the leader failed");
        if self.failures == 0 {
            self.lost.publish(Some(self.rt.now()));
        }
        self.disconnect();
        self.backoff_until = self.rt.now() + backoff(self.failures);
        self.failures += 1;
    }

    async fn handle_response(&mut self, response: FetchResponse, number: u64, begins: bool) {
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => {}
            ErrorCode::FetchSessionIdNotFound
            | ErrorCode::InvalidFetchSessionEpoch
            | ErrorCode::FetchSessionTopicIdError => {
                // Later requests in flight use the same session, so they fail too.
                return self.disconnect();
            }
            code => return self.failed(&code.to_string()),
        }
        (self.failures, self.is_idle) = (0, response.responses.is_empty());
        if begins {
            self.session_state.begun(response.session_id);
        }
        let mut parts = Vec::new();
        for topic in response.responses {
            for data in topic.partitions {
                let index = PartitionIndex(data.partition_index);
                let key = PartitionKey { topic: TopicId(topic.topic_id), index };
                let Some(requested) = self.session_state.requested_position(key, number) else { continue };
                if let Some(part) = self.handle_partition(key, requested, data).await {
                    parts.push((part, requested));
                }
            }
        }
        self.throttling.record_fetched(&self.cluster, &parts, self.rt.now()).await;
        self.copy_space.admit(&self.cluster, &mut self.session_state, &mut parts, self.rt.now());
        self.hand_over.send(&mut self.session_state, number, parts).await;
        self.handed_over = self.rt.now();
    }

    /// Converts one partition's response into input for its shard. `None` if the fetch must be retried.
    async fn handle_partition(
        &mut self,
        key: PartitionKey,
        requested: FetchPosition,
        data: PartitionData,
    ) -> Option<ReplicatedPart> {
        let part = |found| ReplicatedPart {
            partition: key,
            leader: self.leader,
            epoch: requested.epoch,
            from: requested.from,
            high_watermark: Offset(data.high_watermark),
            log_start: Offset(data.log_start_offset),
            found,
        };
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None if data.diverging_epoch.epoch >= 0 && data.diverging_epoch.end_offset >= 0 => {
                let epoch = LeaderEpoch(data.diverging_epoch.epoch);
                let end = Offset(data.diverging_epoch.end_offset);
                Some(part(ReplicatedPayload::Diverges(EpochEnd { epoch, end })))
            }
            ErrorCode::None => Some(part(ReplicatedPayload::Records(data.records.into_bytes()))),
            ErrorCode::OffsetOutOfRange => match self.leader_log_start(key, requested.epoch).await {
                Some(start) => Some(ReplicatedPart {
                    partition: key,
                    leader: self.leader,
                    epoch: requested.epoch,
                    from: requested.from,
                    high_watermark: start,
                    log_start: start,
                    found: ReplicatedPayload::OutOfRange,
                }),
                None => {
                    self.back_off(key, requested);
                    None
                }
            },
            ErrorCode::OffsetMovedToTieredStorage => {
                let fetch = MovedFetch { leader: self.leader, epoch: requested.epoch, from: requested.from };
                match &self.cluster.remote {
                    Some(remote) => remote.offset_moved(key, fetch),
                    None => {
                        warn!(partition = %key, "cannot replicate a tiered topic without tidemark.remote.storage.url")
                    }
                }
                self.back_off(key, requested);
                None
            }
            code => {
                debug!(partition = %key, %code, "fetch failed for a partition; will retry");
                self.back_off(key, requested);
                None
            }
        }
    }

    /// Backs off exponentially: a full disk stays full, and a leader needs seconds to open thousands of logs.
    fn back_off(&mut self, key: PartitionKey, position: FetchPosition) {
        let failures = self.session_state.record_failure(key, position);
        self.session_state.delay(key, position, self.rt.now() + backoff(failures));
    }

    /// Requests the leader's log start offset.
    async fn leader_log_start(&mut self, key: PartitionKey, epoch: LeaderEpoch) -> Option<Offset> {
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
        let (connected_epoch, link) = self.link.as_mut()?;
        let deadline = link.deadline(REQUEST_TIMEOUT);
        let (_, response) = tokio::select! { biased;
            result = link.call(LIST_OFFSETS, deadline, |_| Some(request)) => result.ok()?,
            // The main loop is blocked during this call, so watch for a leader restart here.
            () = replaced(&self.rt, &self.cluster, self.leader, *connected_epoch) => return None,
        };
        let partition = response.topics.first()?.partitions.first()?;
        (partition.error_code == 0 && partition.offset >= 0).then_some(Offset(partition.offset))
    }
}

/// Whether the leader's broker epoch is no longer `connected_epoch`.
fn is_replaced(cluster: &Cluster, leader: BrokerId, connected_epoch: BrokerEpoch) -> bool {
    cluster.image.load().broker(leader).is_some_and(|present| present.epoch != connected_epoch)
}

/// Completes when the leader has a new broker epoch.
async fn replaced<R: Runtime>(rt: &R, cluster: &Cluster, leader: BrokerId, connected_epoch: BrokerEpoch) {
    while !is_replaced(cluster, leader, connected_epoch) {
        rt.sleep_until(rt.now() + POLL_INTERVAL).await;
    }
}

/// Backoff after a failure that follows `failures` consecutive ones.
fn backoff(failures: u32) -> Duration {
    (BACKOFF_MIN * (1 << failures.min(16))).min(BACKOFF_MAX)
}

fn request(cluster: &Cluster, fetch: SessionRequest, wait: Duration) -> FetchRequest {
    let SessionRequest { session, epoch, assigned: wanted, forgotten, .. } = fetch;
    let settings = &cluster.settings.replication;
    let mut topics: Vec<FetchTopic> = Vec::new();
    // A replica in a full directory fetches to learn of deletions. Without a log start offset, the leader
    // does not propose it for the ISR.
    let is_offline = cluster.is_directory_offline();
    for (key, position) in wanted {
        if topics.last().is_none_or(|last| last.topic_id != key.topic.0) {
            topics.push(FetchTopic { topic_id: key.topic.0, ..FetchTopic::default() });
        }
        let partition = FetchPartition {
            partition: key.index.0,
            current_leader_epoch: position.epoch.0,
            fetch_offset: position.from.0,
            durable_offset: if position.is_early() { position.durable.0 } else { -1 },
            last_fetched_epoch: position.last.0,
            log_start_offset: if is_offline { -1 } else { position.start.0 },
            partition_max_bytes: settings.fetch_bytes_max as i32,
            ..FetchPartition::default()
        };
        topics.last_mut().expect("just pushed").partitions.push(partition);
    }
    let mut forgotten_topics: Vec<ForgottenTopic> = Vec::new();
    for key in forgotten {
        if forgotten_topics.last().is_none_or(|last| last.topic_id != key.topic.0) {
            forgotten_topics.push(ForgottenTopic { topic_id: key.topic.0, ..ForgottenTopic::default() });
        }
        forgotten_topics.last_mut().expect("just pushed").partitions.push(key.index.0);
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
        forgotten_topics_data: forgotten_topics,
        ..FetchRequest::default()
    }
}
