//! Unclean recovery (`controller::Recovery`, KIP-966). When no replica of a partition is known to be
//! complete, the active controller queries the replicas' log ends and elects the most complete one.
//!
//! ```text
//! a commit leaves partitions leaderless ─▶ all replicas are available, or timeout ─▶ query
//!                                       ─▶ all have responded, or timeout ─▶ elect
//! an unclean election is requested ─▶ query the available replicas ─▶ the caller runs the election
//! ```
//!
//! Kafka 4.3 has no API for this. The query is OffsetForLeaderEpoch with replica ID -2, in the leaderless
//! epoch, which any Tidemark replica serves. An unreachable broker delays the election, and is elected only
//! if it would be without the comparison.

use super::Handle;
use crate::support::node_client::Link;
use controller::{Broker, ElectLeaders, Recovery};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, EpochEnd, Instant, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    DEBUGGER, OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::{debug, warn};

/// Capacity of the queue of requested elections. Further callers wait.
pub(super) const REQUESTED_MAX: usize = 16;
/// Maximum time that a recoverable partition waits for replicas that are down or do not respond.
const PATIENCE: Duration = Duration::from_secs(10);
/// Maximum time that a requested election waits for the replicas.
const REQUESTED_PATIENCE: Duration = Duration::from_secs(1);
/// Timeout of one query.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// Minimum interval between attempts. A replica rejects the query while it opens its log.
const REST: Duration = Duration::from_millis(50);
/// Maximum number of partitions in one request.
const ASKED_MAX: usize = 10_000;
/// Versions of OffsetForLeaderEpoch that have a replica ID.
const VERSIONS: RangeInclusive<i16> = 3..=4;

/// A requested unclean election, and the channel for the results of its log comparisons.
pub(super) type Requested = (ElectLeaders, oneshot::Sender<Vec<Recovery>>);

/// A query for one replica's log end.
struct Question {
    /// Index of the recovery in the slice being compared.
    place: usize,
    topic: Arc<str>,
    partition: OffsetForLeaderPartition,
}

/// The task's state.
pub(super) struct Recoveries<R: Runtime> {
    rt: R,
    /// The listener at which brokers are queried.
    listener: String,
    client_id: String,
    metadata: Handle,
    /// Deadline of each partition that needs recovery. Bound: the leaderless partitions.
    patience: BTreeMap<PartitionKey, Instant>,
}

impl<R: Runtime> Recoveries<R> {
    pub(super) fn new(rt: R, settings: &BrokerSettings, metadata: Handle) -> Recoveries<R> {
        let listener = settings.inter_broker_listener.clone();
        let client_id = format!("controller-{}-recovery", settings.node_id);
        Recoveries { rt, listener, client_id, metadata, patience: BTreeMap::new() }
    }

    /// Runs for the life of the process. `leaderless` is notified of each commit that leaves a partition
    /// without a leader.
    pub(super) async fn run(mut self, leaderless: Arc<Notify>, mut requested: mpsc::Receiver<Requested>) {
        let mut next: Option<Instant> = None;
        loop {
            tokio::select! { biased;
                Some((request, reply)) = requested.recv() => {
                    // The caller may have stopped waiting.
                    let _ = reply.send(self.for_request(request).await);
                }
                () = leaderless.notified() => {}
                () = self.rt.sleep_until(next.unwrap_or_default()), if next.is_some() => {}
            }
            next = self.round().await;
            self.rt.sleep_until(self.rt.now() + REST).await;
        }
    }

    async fn for_request(&self, request: ElectLeaders) -> Vec<Recovery> {
        let looked = self.metadata.look(move |seen| seen.controller.recoveries_for(&request)).await;
        let (mut recoveries, until) = (looked.unwrap_or_default(), self.rt.now() + REQUESTED_PATIENCE);
        loop {
            self.compare(&mut recoveries).await;
            if recoveries.iter().all(is_over) || self.rt.now() >= until {
                return recoveries;
            }
            self.rt.sleep_until(self.rt.now() + REST).await;
        }
    }

    /// Elects leaders for the partitions that are ready. Returns when to try again if nothing commits
    /// earlier.
    async fn round(&mut self) -> Option<Instant> {
        let mut due = self.metadata.look(|seen| seen.controller.recoveries()).await.unwrap_or_default();
        let now = self.rt.now();
        let until = |key| self.patience.get(&key).copied().unwrap_or(now + PATIENCE);
        self.patience = due.iter().map(|recovery| (recovery.key, until(recovery.key))).collect();
        let is_late = |recovery: &Recovery| now >= self.patience[&recovery.key];
        due.retain(|recovery| !recovery.awaits_others || is_late(recovery));
        if due.is_empty() {
            return self.patience.values().copied().min();
        }
        self.compare(&mut due).await;
        due.retain(|recovery| is_over(recovery) || is_late(recovery));
        if !due.is_empty() {
            self.elect(due).await;
        }
        Some(now)
    }

    async fn elect(&self, recoveries: Vec<Recovery>) {
        let is_short = |recovery: &&Recovery| recovery.awaits_others || !is_over(recovery);
        let short = recoveries.iter().filter(is_short).count();
        match self.metadata.decide(move |desk| desk.controller.recover(&recoveries)).await {
            Ok(committed) => {
                if short > 0 {
                    warn!(
                        partitions = short,
                        "leaders are elected though not all replicas have told what they have"
                    );
                }
                if let Some((first, leader)) = committed.value.first() {
                    let partitions = committed.value.len();
                    warn!(partitions, %first, %leader, "replicas that have most are elected in the place of last leaders");
                }
            }
            Err(refusal) => debug!(%refusal, "nobody is elected by what replicas have told"),
        }
    }

    /// Queries twice, because the last leader's response determines the next queries. The second pass skips
    /// brokers that did not respond.
    async fn compare(&self, recoveries: &mut [Recovery]) {
        let heard = self.ask(recoveries, |_| true).await;
        self.ask(recoveries, |id| heard.contains(id)).await;
    }

    /// Sends the open queries concurrently to the brokers that `filter` selects. Returns those that reported
    /// a log end.
    async fn ask(&self, recoveries: &mut [Recovery], whom: impl Fn(&BrokerId) -> bool) -> BTreeSet<BrokerId> {
        let (mut asking, mut heard) = (Vec::new(), BTreeSet::new());
        for (id, (broker, questions)) in by_broker(recoveries).into_iter().filter(|(id, _)| whom(id)) {
            let Some(at) = broker.endpoint(&self.listener).or(broker.endpoints.first()) else { continue };
            let link = Link::new(self.rt.clone(), at.clone(), self.client_id.clone());
            asking.push((id, self.rt.spawn("recovery", answers(link, questions))));
        }
        for (id, asking) in asking {
            for (place, up_to, end) in asking.await.unwrap_or_default() {
                recoveries[place].told(id, up_to, end);
                heard.insert(id);
            }
        }
        heard
    }
}

fn is_over(recovery: &Recovery) -> bool {
    recovery.questions().next().is_none()
}

fn by_broker(recoveries: &[Recovery]) -> BTreeMap<BrokerId, (Arc<Broker>, Vec<Question>)> {
    let mut by_broker = BTreeMap::new();
    for (place, recovery) in recoveries.iter().enumerate() {
        for (broker, up_to) in recovery.questions() {
            let partition = OffsetForLeaderPartition {
                partition: recovery.key.index.0,
                current_leader_epoch: recovery.epoch.0,
                leader_epoch: up_to.0,
            };
            let (_, questions) = by_broker.entry(broker.id).or_insert_with(|| (broker.clone(), Vec::new()));
            questions.push(Question { place, topic: recovery.topic.clone(), partition });
        }
    }
    by_broker
}

/// Queries one broker. Returns the recovery index, requested epoch and epoch end of each valid result.
async fn answers<R: Runtime>(
    mut link: Link<R>,
    questions: Vec<Question>,
) -> Vec<(usize, LeaderEpoch, EpochEnd)> {
    let mut answers = Vec::new();
    for questions in questions.chunks(ASKED_MAX) {
        let topics =
            questions.chunk_by(|one, next| one.topic == next.topic).map(|of_topic| OffsetForLeaderTopic {
                topic: of_topic[0].topic.to_string(),
                partitions: of_topic.iter().map(|question| question.partition.clone()).collect(),
            });
        let request = OffsetForLeaderEpochRequest { replica_id: DEBUGGER, topics: topics.collect() };
        let response = match link.call(VERSIONS, link.deadline(ANSWER_MAX), |_| Some(request)).await {
            Ok((_, response)) => response,
            Err(error) => {
                debug!(broker = %link.to().host, ?error, "it does not say where its logs end");
                break;
            }
        };
        // Tidemark responds in request order.
        let told =
            response.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |told| (topic, told)));
        for (Question { place, topic, partition }, (of, told)) in questions.iter().zip(told) {
            let is_it = *of.topic == **topic && told.partition == partition.partition;
            if is_it && told.error_code == ErrorCode::None as i16 && told.end_offset >= 0 {
                let end = EpochEnd { epoch: LeaderEpoch(told.leader_epoch), end: Offset(told.end_offset) };
                answers.push((*place, LeaderEpoch(partition.leader_epoch), end));
            }
        }
    }
    answers
}
