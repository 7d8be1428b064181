//! The consumer's public handle. It performs I/O when the application polls it.

use super::config::{ConsumeError, ConsumerConfig, Progress, Start};
use super::core::{Core, Place, Told};
use super::reading::Consumed;
use super::requests::{self, Question};
use crate::cluster::{Cluster, ClusterConfig, Event, Peer};
use crate::error::CallError;
use crate::metadata::Metadata;
use model::time::Instant;
use protocol::ErrorCode;
use protocol::messages::fetch::FetchResponse;
use protocol::messages::list_offsets::ListOffsetsResponse;
use protocol::messages::offset_for_leader_epoch::OffsetForLeaderEpochResponse;
use runtime::Runtime;
use std::collections::BTreeMap;

/// A response, with the ID of its request.
enum Answer {
    Fetched(u64, Result<FetchResponse, CallError>),
    Listed(u64, Result<ListOffsetsResponse, CallError>),
    Ended(u64, Result<OffsetForLeaderEpochResponse, CallError>),
}

/// A consumer. It sends requests only while it is polled, but responses to earlier requests arrive in the
/// background.
pub struct Consumer<R: Runtime> {
    runtime: R,
    cluster: Cluster<R, Answer>,
    core: Core,
    /// The time of the last metadata refresh caused by an unresponsive broker.
    suspected: Instant,
}

impl<R: Runtime> Consumer<R> {
    /// Creates a consumer with no assigned partitions.
    pub fn new(runtime: R, cluster: ClusterConfig, config: ConsumerConfig) -> Consumer<R> {
        let cluster = Cluster::new(runtime.clone(), cluster);
        Consumer { runtime, cluster, core: Core::new(config), suspected: Instant(0) }
    }

    /// Starts reading a partition at `start`, replacing any existing position. Returns false if too many
    /// topics are tracked.
    pub fn assign(&mut self, topic: &str, partition: i32, start: Start) -> bool {
        let followed = self.cluster.metadata_mut().want(topic);
        if followed {
            self.core.assign((topic.to_string(), partition), start);
        }
        followed
    }

    /// Resolves `start` to an offset without fetching records. Wait with [`Consumer::located`], then read the
    /// result with [`Consumer::position`].
    pub fn locate(&mut self, topic: &str, partition: i32, start: Start) -> bool {
        let followed = self.cluster.metadata_mut().want(topic);
        if followed {
            self.core.locate((topic.to_string(), partition), start);
        }
        followed
    }

    /// Waits until every partition has a known offset. Returns false if `deadline` passes first.
    pub async fn located(&mut self, deadline: Instant) -> Result<bool, ConsumeError> {
        loop {
            self.turn();
            if let Some(error) = self.core.next_error() {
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
    pub fn trouble(&self) -> Option<String> {
        self.cluster.trouble()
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
    pub fn found(&self, topic: &str, partition: i32) -> Option<Progress> {
        self.core.position(&(topic.to_string(), partition))?.found()
    }

    /// The high watermark in the partition's last Fetch response.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Option<i64> {
        self.core.position(&(topic.to_string(), partition))?.high_watermark()
    }

    /// Whether every partition was at its high watermark as of its last fetch.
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
            self.turn();
            if let Some(known) = self.cluster.metadata().topic(topic) {
                return Ok(Some(known.partitions.keys().copied().collect()));
            }
            let told = self.cluster.metadata().error(topic);
            if let Some(refused) = told.filter(|code| !code.is_retriable()) {
                return Err(refused);
            }
            if !self.step(deadline).await {
                return told.map_or(Ok(None), Err);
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
            self.turn();
            if !records.is_empty() {
                return Ok(records);
            }
            if let Some(error) = self.core.next_error() {
                return Err(error);
            }
            if !self.step(deadline).await {
                return Ok(Vec::new());
            }
        }
    }

    /// Waits for an event or a timer. Returns false if the deadline has passed.
    async fn step(&mut self, deadline: Instant) -> bool {
        let wake = self.wake().min(deadline);
        let runtime = self.runtime.clone();
        tokio::select! {
            biased;
            event = self.cluster.event() => {
                self.happened(event);
                true
            }
            () = runtime.sleep_until(wake) => runtime.now() < deadline,
        }
    }

    fn happened(&mut self, event: Event<R, Answer>) {
        let Some(answer) = self.cluster.handle(event) else { return };
        let (request, told) = match answer {
            Answer::Fetched(request, result) => {
                let metadata = self.cluster.metadata_mut();
                (request, result.map(|answer| requests::fetched(answer, metadata)))
            }
            Answer::Listed(request, result) => (request, result.map(requests::listed)),
            Answer::Ended(request, result) => (request, result.map(requests::ended)),
        };
        // If the request failed, all of its partitions are retried.
        self.answered(request, told.unwrap_or_default());
    }

    fn answered(&mut self, request: u64, told: BTreeMap<Place, Told>) {
        let (now, draw) = (self.runtime.now(), self.runtime.draw());
        if self.core.answered(request, told, now, draw) {
            self.cluster.metadata_mut().stale();
        }
    }

    /// Sends all requests that can be sent now.
    fn turn(&mut self) {
        let now = self.runtime.now();
        let silent = self.core.suspects(now);
        if !silent.is_empty() && self.suspected + self.core.config().patience <= now {
            self.suspected = now;
            self.cluster.suspect(silent);
        }
        self.cluster.turn();
        let (core, cluster) = (&mut self.core, &mut self.cluster);
        let nodes = core.nodes(cluster.metadata(), now).into_iter();
        let ready = nodes.filter(|node| cluster.ready(*node)).collect();
        for (node, ask) in core.asks(cluster.metadata(), now, &ready) {
            let (request, peer) = (ask.request, Peer::Node(node));
            let partitions = ask.what.places();
            let sent = match requests::question(ask.what, core.config(), cluster.metadata()) {
                Question::Fetch(question, newest) => {
                    cluster.ask(peer, newest, &question, move |result| Answer::Fetched(request, result))
                }
                Question::ListOffsets(question) => {
                    cluster.ask(peer, i16::MAX, &question, move |result| Answer::Listed(request, result))
                }
                Question::Ends(question) => {
                    cluster.ask(peer, i16::MAX, &question, move |result| Answer::Ended(request, result))
                }
            };
            let told: BTreeMap<Place, Told> = match sent {
                Ok(()) => continue,
                Err(CallError::Unspoken) => {
                    let unspoken = |place| (place, Told::Error(ErrorCode::UnsupportedVersion));
                    partitions.into_iter().map(unspoken).collect()
                }
                Err(_) => BTreeMap::new(),
            };
            core.answered(request, told, now, self.runtime.draw());
        }
    }

    /// The time of the next timer.
    fn wake(&self) -> Instant {
        let now = self.runtime.now();
        let silent = self.core.suspects(now);
        let suspicion = (!silent.is_empty()).then(|| self.suspected + self.core.config().patience);
        let nodes = self.cluster.metadata().nodes().keys();
        let retries = nodes.filter_map(|node| self.cluster.retry_at(*node));
        let all =
            self.core.wake(now).into_iter().chain(suspicion).chain(retries).chain([self.cluster.wake()]);
        // Work that is already due but blocked waits for an event.
        all.filter(|at| *at > now).min().unwrap_or(Instant(u64::MAX))
    }
}
