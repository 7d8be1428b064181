//! The consumer's public handle. It performs I/O when the application polls it.

use super::config::{ConsumeError, ConsumeErrorKind, ConsumerConfig, IsolationLevel, Progress, Start};
use super::core::{Core, PartitionResult, TopicPartition};
use super::reading::Consumed;
use super::requests::{self, WireRequest};
use crate::cluster::{Cluster, ClusterConfig, Event, Peer};
use crate::environment::{ClientRuntime, ToClientRuntime};
use crate::error::CallError;
use crate::metadata::Metadata;
use crate::security::Security;
use model::time::Instant;
use protocol::ErrorCode;
use protocol::messages::fetch::FetchResponse;
use protocol::messages::list_offsets::ListOffsetsResponse;
use protocol::messages::offset_for_leader_epoch::OffsetForLeaderEpochResponse;
use std::collections::BTreeMap;

/// A response, with the ID of its request.
enum ConsumerResponse {
    Fetch(u64, Result<FetchResponse, CallError>),
    ListOffsets(u64, Result<ListOffsetsResponse, CallError>),
    EpochEnds(u64, Result<OffsetForLeaderEpochResponse, CallError>),
}

/// A consumer. It sends requests only while it is polled, but responses to earlier requests arrive in the
/// background.
pub struct Consumer {
    runtime: ClientRuntime,
    cluster: Cluster<ConsumerResponse>,
    core: Core,
    isolation: IsolationLevel,
    /// The time of the last metadata refresh caused by an unresponsive broker.
    last_suspected: Instant,
    /// The time up to which the timers have been processed. A timer that expires after it must wake the
    /// consumer, even if it has expired by the time that the wait begins.
    processed_until: Instant,
}

impl Consumer {
    /// Creates a consumer with no assigned partitions.
    pub fn new(runtime: impl ToClientRuntime, cluster: ClusterConfig, config: ConsumerConfig) -> Consumer {
        Consumer::with_isolation(runtime, cluster, config, IsolationLevel::default())
    }

    /// Like [`Consumer::new`], with an isolation level.
    pub fn with_isolation(
        runtime: impl ToClientRuntime,
        cluster: ClusterConfig,
        config: ConsumerConfig,
        isolation: IsolationLevel,
    ) -> Consumer {
        Consumer::secured(runtime, cluster, Security::default(), config, isolation)
    }

    /// Like [`Consumer::with_isolation`], with TLS or SASL. A failed login or certificate check fails the
    /// call that waits, and [`Security::last_failure`] names its cause. It stops no partition, so the next
    /// call tries again.
    pub fn secured(
        runtime: impl ToClientRuntime,
        cluster: ClusterConfig,
        security: Security,
        config: ConsumerConfig,
        isolation: IsolationLevel,
    ) -> Consumer {
        let runtime = runtime.to_client_runtime();
        let cluster = Cluster::secured(runtime.clone(), cluster, security);
        Consumer {
            runtime,
            cluster,
            core: Core::new(config),
            isolation,
            last_suspected: Instant(0),
            processed_until: Instant(0),
        }
    }

    /// Ends each poll once the [memory](Consumed::memory_bytes) of its records reaches `bytes`. Without this
    /// limit, a small compressed response can become a very large poll.
    pub fn limit_poll_bytes(&mut self, bytes: usize) {
        self.core.poll_bytes_max = bytes.max(1);
    }

    /// Starts reading a partition at `start`, replacing any existing position. Returns false if too many
    /// topics are tracked.
    pub fn assign(&mut self, topic: &str, partition: i32, start: Start) -> bool {
        let tracked = self.cluster.metadata_mut().want(topic);
        if tracked {
            self.core.assign((topic.to_string(), partition), start);
        }
        tracked
    }

    /// Resolves `start` to an offset without fetching records. Wait with [`Consumer::located`], then read the
    /// result with [`Consumer::position`].
    pub fn locate(&mut self, topic: &str, partition: i32, start: Start) -> bool {
        let tracked = self.cluster.metadata_mut().want(topic);
        if tracked {
            self.core.locate((topic.to_string(), partition), start);
        }
        tracked
    }

    /// Waits until every partition has a known offset. Returns false if `deadline` passes first.
    pub async fn located(&mut self, deadline: Instant) -> Result<bool, ConsumeError> {
        loop {
            self.send_requests();
            if let Some(error) = self.next_error() {
                return Err(error);
            }
            if self.core.is_located() {
                return Ok(true);
            }
            if !self.step(deadline).await {
                return Ok(false);
            }
        }
    }

    /// Stops reading a partition.
    pub fn unassign(&mut self, topic: &str, partition: i32) {
        self.core.unassign(&(topic.to_string(), partition));
    }

    /// The cached cluster metadata.
    pub fn metadata(&self) -> &Metadata {
        self.cluster.metadata()
    }

    /// Describes the most recent connection failure.
    pub fn last_connection_error(&self) -> Option<String> {
        self.cluster.last_connection_error()
    }

    /// The next offset to read, if the partition is assigned and its position is known.
    pub fn position(&self, topic: &str, partition: i32) -> Option<i64> {
        self.core.position(&(topic.to_string(), partition))?.offset()
    }

    /// The position and its leader epoch, if the partition is assigned and they are known.
    pub fn progress(&self, topic: &str, partition: i32) -> Option<Progress> {
        self.core.position(&(topic.to_string(), partition))?.progress()
    }

    /// The position that ListOffsets returned, if the start was not an explicit offset or the position was
    /// reset.
    pub fn resolved_start(&self, topic: &str, partition: i32) -> Option<Progress> {
        self.core.position(&(topic.to_string(), partition))?.resolved_start()
    }

    /// The high watermark in the partition's last Fetch response.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Option<i64> {
        self.core.position(&(topic.to_string(), partition))?.high_watermark()
    }

    /// The last stable offset in the partition's last Fetch response, with [`IsolationLevel::ReadCommitted`].
    pub fn last_stable_offset(&self, topic: &str, partition: i32) -> Option<i64> {
        self.core.position(&(topic.to_string(), partition))?.last_stable_offset()
    }

    /// Whether every partition was at its end as of its last fetch. The end is the high watermark or, with
    /// [`IsolationLevel::ReadCommitted`], the last stable offset.
    pub fn is_at_end(&self) -> bool {
        self.core.is_at_end()
    }

    /// Waits for the partition list of a topic. At `deadline`, returns the last topic error, or `None` if
    /// there was none.
    pub async fn partitions(
        &mut self,
        topic: &str,
        deadline: Instant,
    ) -> Result<Option<Vec<i32>>, ErrorCode> {
        if !self.cluster.metadata_mut().want(topic) {
            return Err(ErrorCode::InvalidRequest);
        }
        loop {
            self.send_requests();
            if let Some(known) = self.cluster.metadata().topic(topic) {
                return Ok(Some(known.partitions.keys().copied().collect()));
            }
            if let Some(error) = self.cluster.take_authentication_error() {
                return Err(error.code());
            }
            let error = self.cluster.metadata().error(topic);
            if let Some(fatal) = error.filter(|code| !code.is_retriable()) {
                return Err(fatal);
            }
            if !self.step(deadline).await {
                return error.map_or(Ok(None), Err);
            }
        }
    }

    /// Returns records as soon as any are available, in order within each partition, or an empty list at
    /// `deadline`. An error stops its partition until it is assigned again. Later polls still return the
    /// records of other partitions.
    ///
    /// This method is cancel-safe.
    pub async fn poll(&mut self, deadline: Instant) -> Result<Vec<Consumed>, ConsumeError> {
        loop {
            let records = self.core.poll();
            // Send the next fetch now, so that it overlaps with the processing of these records.
            self.send_requests();
            if !records.is_empty() {
                return Ok(records);
            }
            if let Some(error) = self.next_error() {
                return Err(error);
            }
            if !self.step(deadline).await {
                return Ok(Vec::new());
            }
        }
    }

    fn next_error(&mut self) -> Option<ConsumeError> {
        if let Some(error) = self.cluster.take_authentication_error() {
            self.core.authentication_failed(error.code());
        }
        let error = self.core.next_error()?;
        // If the application assigns the partition again, an ACL may allow it by then.
        if error.trouble == ConsumeErrorKind::Refused(ErrorCode::TopicAuthorizationFailed) {
            self.cluster.metadata_mut().clear_error(&error.topic);
        }
        Some(error)
    }

    /// Waits for an event or a timer. Returns false if the deadline has passed.
    async fn step(&mut self, deadline: Instant) -> bool {
        let wake = self.wake().min(deadline);
        let runtime = self.runtime.clone();
        tokio::select! {
            biased;
            event = self.cluster.event() => {
                self.handle_event(event);
                true
            }
            () = runtime.sleep_until(wake) => runtime.now() < deadline,
        }
    }

    fn handle_event(&mut self, event: Event<ConsumerResponse>) {
        let Some(response) = self.cluster.handle(event) else { return };
        let (request, results) = match response {
            ConsumerResponse::Fetch(request, result) => {
                let metadata = self.cluster.metadata_mut();
                (request, result.map(|response| requests::fetch_results(response, self.isolation, metadata)))
            }
            ConsumerResponse::ListOffsets(request, result) => (request, result.map(requests::listed)),
            ConsumerResponse::EpochEnds(request, result) => {
                (request, result.map(requests::epoch_end_results))
            }
        };
        // If the request failed, all of its partitions are retried.
        self.handle_results(request, results.unwrap_or_default());
    }

    fn handle_results(&mut self, request: u64, results: BTreeMap<TopicPartition, PartitionResult>) {
        let (now, random) = (self.runtime.now(), self.runtime.draw());
        if self.core.handle_response(request, results, now, random) {
            self.cluster.metadata_mut().stale();
        }
    }

    /// Sends all requests that can be sent now.
    fn send_requests(&mut self) {
        let now = self.runtime.now();
        self.processed_until = now;
        let unresponsive = self.core.unresponsive_brokers(now);
        if !unresponsive.is_empty() && self.last_suspected + self.core.config().patience <= now {
            self.last_suspected = now;
            self.cluster.suspect(unresponsive);
        }
        self.cluster.refresh_metadata();
        let (core, cluster) = (&mut self.core, &mut self.cluster);
        let nodes = core.nodes(cluster.metadata(), now).into_iter();
        let ready = nodes.filter(|node| cluster.ready(*node)).collect();
        for (node, outgoing) in core.next_requests(cluster.metadata(), now, &ready) {
            let (request, peer) = (outgoing.id, Peer::Node(node));
            let partitions = outgoing.query.partitions();
            let sent =
                match requests::build(outgoing.query, core.config(), self.isolation, cluster.metadata()) {
                    WireRequest::Fetch(body, newest) => cluster
                        .send(peer, newest, &body, move |result| ConsumerResponse::Fetch(request, result)),
                    WireRequest::ListOffsets(body) => cluster.send(peer, i16::MAX, &body, move |result| {
                        ConsumerResponse::ListOffsets(request, result)
                    }),
                    WireRequest::EpochEnds(body) => cluster.send(peer, i16::MAX, &body, move |result| {
                        ConsumerResponse::EpochEnds(request, result)
                    }),
                };
            let results: BTreeMap<TopicPartition, PartitionResult> = match sent {
                Ok(()) => continue,
                Err(CallError::Unspoken) => {
                    let unsupported = |key| (key, PartitionResult::Error(ErrorCode::UnsupportedVersion));
                    partitions.into_iter().map(unsupported).collect()
                }
                Err(_) => BTreeMap::new(),
            };
            core.handle_response(request, results, now, self.runtime.draw());
        }
    }

    /// The time of the next timer.
    fn wake(&self) -> Instant {
        let now = self.processed_until;
        let unresponsive = self.core.unresponsive_brokers(now);
        let recheck = (!unresponsive.is_empty()).then(|| self.last_suspected + self.core.config().patience);
        let nodes = self.cluster.metadata().nodes().keys();
        let retries = nodes.filter_map(|node| self.cluster.retry_at(*node));
        let all = self.core.wake(now).into_iter().chain(recheck).chain(retries).chain([self.cluster.wake()]);
        // Work that is already due but blocked waits for an event.
        all.filter(|at| *at > now).min().unwrap_or(Instant(u64::MAX))
    }
}
