//! Unclean recovery (`controller::Recovery`, KIP-966). When no replica of a partition is known to be
//! complete, the active controller queries the replicas' log ends and elects the most complete one.
//!
//! ```text
//! a commit leaves partitions leaderless ─▶ all replicas are available, or timeout ─▶ query
//!                                       ─▶ all have responded, or timeout ─▶ elect
//! an unclean election is requested ─▶ query the available replicas ─▶ the caller runs the election
//! ```
//!
//! Kafka has no API for this. The query is OffsetForLeaderEpoch with replica ID -2, in the leaderless
//! epoch, which any Tidemark replica serves. An unreachable broker delays the election, and is elected only
//! if it would be without the comparison.

use super::Handle;
use crate::node_client::NodeClient;
use crate::node_security::NodeSecurity;
use controller::{Broker, ElectLeaders, Recovery};
use model::config::BrokerSettings;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, CollectByInsert, EpochEnd, Instant, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    DEBUGGER, OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::{debug, error, warn};

/// Capacity of the queue of requested elections. Further callers wait.
pub(super) const ELECTION_REQUESTS_MAX: usize = 16;
/// Maximum time that a recoverable partition waits for replicas that are down or do not respond.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a requested election repeats its queries. One that times out gets a second attempt.
const REQUESTED_ELECTION_TIMEOUT: Duration = Duration::from_millis(1500);
/// Timeout of one query.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// Minimum interval between attempts. A replica rejects the query while it opens its log.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);
/// Interval between comparisons while none of them finds a safe leader.
const BLOCKED_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum interval between the log messages about those partitions.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// Versions of OffsetForLeaderEpoch that have a replica ID.
const VERSIONS: RangeInclusive<i16> = 3..=4;

/// A requested unclean election, and the channel for the results of its log comparisons.
pub(super) type ElectionRequest = (ElectLeaders, oneshot::Sender<Vec<Recovery>>);

/// A query for one replica's log end.
struct LogEndQuery {
    /// Index of the recovery in the slice being compared.
    index: usize,
    topic: Arc<str>,
    partition: OffsetForLeaderPartition,
}

/// A replica's response to a [`LogEndQuery`].
enum LogEndResult {
    /// The requested epoch, and the end of the records up to it.
    UpTo(LeaderEpoch, EpochEnd),
    /// The same for the valid prefix of a corrupt log.
    Prefix(LeaderEpoch, EpochEnd),
}

/// The task's state.
pub(super) struct UncleanRecoveryManager<R: Runtime> {
    rt: R,
    /// The listener at which brokers are queried.
    listener: String,
    client_id: String,
    security: NodeSecurity,
    metadata: Handle,
    /// Deadline of each partition that needs recovery. Size limit: the leaderless partitions.
    deadlines: BTreeMap<PartitionKey, Instant>,
    /// The earliest time of the next log message about partitions without a safe leader.
    next_report: Instant,
}

impl<R: Runtime> UncleanRecoveryManager<R> {
    pub(super) fn new(
        rt: R,
        settings: &BrokerSettings,
        security: NodeSecurity,
        metadata: Handle,
    ) -> UncleanRecoveryManager<R> {
        let listener = settings.inter_broker_listener.clone();
        let client_id = format!("controller-{}-recovery", settings.node_id);
        let (deadlines, next_report) = (BTreeMap::new(), rt.now());
        UncleanRecoveryManager { rt, listener, client_id, security, metadata, deadlines, next_report }
    }

    /// Runs for the life of the process. `leaderless` is notified of each commit that leaves a partition
    /// without a leader.
    pub(super) async fn run(
        mut self,
        leaderless: Arc<Notify>,
        mut requested: mpsc::Receiver<ElectionRequest>,
    ) {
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
            next = self.recover_due().await;
            self.rt.sleep_until(self.rt.now() + RETRY_BACKOFF).await;
        }
    }

    async fn for_request(&self, request: ElectLeaders) -> Vec<Recovery> {
        let found = self.metadata.read(move |view| view.controller.recoveries_for(&request)).await;
        let (mut recoveries, until) = (found.unwrap_or_default(), self.rt.now() + REQUESTED_ELECTION_TIMEOUT);
        loop {
            self.compare(&mut recoveries).await;
            if recoveries.iter().all(is_complete) || self.rt.now() >= until {
                return recoveries;
            }
            self.rt.sleep_until(self.rt.now() + RETRY_BACKOFF).await;
        }
    }

    /// Elects leaders for the partitions that are ready. Returns when to try again if nothing commits
    /// earlier.
    async fn recover_due(&mut self) -> Option<Instant> {
        let mut due = self.metadata.read(|view| view.controller.recoveries()).await.unwrap_or_default();
        let now = self.rt.now();
        let until = |key| self.deadlines.get(&key).copied().unwrap_or(now + RECOVERY_TIMEOUT);
        self.deadlines = due.iter().map(|recovery| (recovery.key, until(recovery.key))).collect_by_insert();
        let is_late = |recovery: &Recovery| now >= self.deadlines[&recovery.key];
        let waits_until = |recovery: &Recovery| {
            let deadline = self.deadlines[&recovery.key];
            recovery.awaits_until().map_or(deadline, |until| until.min(deadline))
        };
        let next = due.iter().map(waits_until).min();
        due.retain(|recovery| !recovery.awaits_others || now >= waits_until(recovery));
        if due.is_empty() {
            return next;
        }
        self.compare(&mut due).await;
        let compared = due.len();
        due.retain(|recovery| is_complete(recovery) || is_late(recovery));
        let (ready, blocked): (Vec<_>, Vec<_>) = due.into_iter().partition(Recovery::can_elect);
        self.report_blocked(&blocked, now);
        if !ready.is_empty() {
            self.elect(ready).await;
        }
        Some(if blocked.len() == compared { now + BLOCKED_INTERVAL } else { now })
    }

    /// Names the next step for the partitions that have no safe leader.
    fn report_blocked(&mut self, blocked: &[Recovery], now: Instant) {
        let Some(first) = blocked.first().filter(|_| now >= self.next_report) else { return };
        self.next_report = now + REPORT_INTERVAL;
        error!(
            partitions = blocked.len(),
            first = %format_args!("{}-{}", first.topic, first.key.index),
            "cannot elect a leader: the last one is corrupt, discarded, rolled back or on a new disk, and no \
             other replica is known to have all committed records, or a log directory is offline. Start the brokers that are down \
             and restore their offline log directories. If that does not help, run `tidemark cluster elect-leaders --unclean --topic TOPIC:PARTITION`, which elects the most complete replica and can \
             lose records"
        );
    }

    async fn elect(&self, recoveries: Vec<Recovery>) {
        let is_short = |recovery: &&Recovery| recovery.awaits_others || !is_complete(recovery);
        let short = recoveries.iter().filter(is_short).count();
        match self.metadata.decide(move |context| context.controller.recover(&recoveries)).await {
            Ok(committed) => {
                if short > 0 {
                    warn!(
                        partitions = short,
                        "elected leaders although some replicas did not report their log end"
                    );
                }
                if let Some((first, leader)) = committed.value.first() {
                    let partitions = committed.value.len();
                    warn!(partitions, %first, %leader, "unclean recovery elected the most complete replicas instead of the last known \
                     leaders");
                }
            }
            Err(rejection) => debug!(%rejection, "unclean recovery election failed"),
        }
    }

    /// Queries twice, because the last leader's response determines the next queries. The second pass skips
    /// brokers that did not respond.
    async fn compare(&self, recoveries: &mut [Recovery]) {
        let responded = self.query_replicas(recoveries, |_| true).await;
        self.query_replicas(recoveries, |id| responded.contains(id)).await;
    }

    /// Sends the open queries concurrently to the brokers that `filter` selects. Returns those that reported
    /// a log end.
    async fn query_replicas(
        &self,
        recoveries: &mut [Recovery],
        filter: impl Fn(&BrokerId) -> bool,
    ) -> BTreeSet<BrokerId> {
        let (mut pending, mut responded) = (Vec::new(), BTreeSet::new());
        for (id, (broker, queries)) in by_broker(recoveries).into_iter().filter(|(id, _)| filter(id)) {
            let Some(at) = broker.endpoint(&self.listener).or(broker.endpoints.first()) else { continue };
            let link =
                NodeClient::for_broker(self.rt.clone(), &self.security, at.clone(), self.client_id.clone());
            pending.push((id, self.rt.spawn("recovery", ends(link, queries))));
        }
        for (id, pending) in pending {
            for (index, result) in pending.await.unwrap_or_default() {
                match result {
                    LogEndResult::UpTo(epoch, end) => recoveries[index].record_epoch_end(id, epoch, end),
                    LogEndResult::Prefix(epoch, end) => recoveries[index].record_prefix_end(id, epoch, end),
                }
                responded.insert(id);
            }
        }
        responded
    }
}

fn is_complete(recovery: &Recovery) -> bool {
    recovery.pending_queries().next().is_none()
}

fn by_broker(recoveries: &[Recovery]) -> BTreeMap<BrokerId, (Arc<Broker>, Vec<LogEndQuery>)> {
    let mut by_broker = BTreeMap::new();
    for (index, recovery) in recoveries.iter().enumerate() {
        for (broker, up_to) in recovery.pending_queries() {
            let partition = OffsetForLeaderPartition {
                partition: recovery.key.index.0,
                current_leader_epoch: recovery.epoch.0,
                leader_epoch: up_to.0,
            };
            let (_, queries) = by_broker.entry(broker.id).or_insert_with(|| (broker.clone(), Vec::new()));
            queries.push(LogEndQuery { index, topic: recovery.topic.clone(), partition });
        }
    }
    by_broker
}

/// Queries one broker. Returns each valid result with its recovery index.
async fn ends(mut link: NodeClient, queries: Vec<LogEndQuery>) -> Vec<(usize, LogEndResult)> {
    let mut ends = Vec::new();
    for queries in queries.chunks(limits().request_partitions) {
        let topics =
            queries.chunk_by(|one, next| one.topic == next.topic).map(|of_topic| OffsetForLeaderTopic {
                topic: of_topic[0].topic.to_string(),
                partitions: of_topic.iter().map(|query| query.partition.clone()).collect(),
            });
        let request = OffsetForLeaderEpochRequest { replica_id: DEBUGGER, topics: topics.collect() };
        let response = match link.call(VERSIONS, link.deadline(REQUEST_TIMEOUT), |_| Some(request)).await {
            Ok((_, response)) => response,
            Err(error) => {
                debug!(broker = %link.to().host, ?error, "OffsetForLeaderEpoch request for unclean recovery failed");
                break;
            }
        };
        // Tidemark responds in request order.
        let result = response
            .topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |result| (topic, result)));
        for (LogEndQuery { index, topic, partition }, (of, result)) in queries.iter().zip(result) {
            let is_it = *of.topic == **topic && result.partition == partition.partition;
            if is_it && result.end_offset >= 0 {
                let end =
                    EpochEnd { epoch: LeaderEpoch(result.leader_epoch), end: Offset(result.end_offset) };
                let result = match ErrorCode::from_code(result.error_code) {
                    ErrorCode::None => LogEndResult::UpTo(LeaderEpoch(partition.leader_epoch), end),
                    ErrorCode::CorruptMessage => {
                        LogEndResult::Prefix(LeaderEpoch(partition.leader_epoch), end)
                    }
                    _ => continue,
                };
                ends.push((*index, result));
            }
        }
    }
    ends
}
