//! The task that runs the repairs of damaged segments (`shard::replicas`): one inspection and one copy at a
//! time.

use super::corrupt_leaders::{self, Unserved};
use super::fetcher::Cluster;
use super::peer_reads::PeerReads;
use crate::cluster::controller_channel::ControllerChannel;
use log::Replicas;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::Runtime;
use shard::corruption::CorruptionReporter;
use shard::handle::Shards;
use shard::messages::Message;
use shard::messages::repair::BeginStep;
use shard::messages::repair::Membership;
use shard::messages::repair::PendingRepair;
use std::collections::{BTreeMap, VecDeque};
use tokio::sync::{mpsc, oneshot};

/// Interval between rounds while any log is under repair.
const ROUND_INTERVAL: Duration = Duration::from_millis(250);

/// What the task remembers about one log.
#[derive(Default)]
struct History {
    /// When its last step was requested.
    served_at: Instant,
    is_denied: bool,
}

/// The end of a step's task: whether it was a copy, and whether a replica denied it, if it has run.
type Ended = (bool, Option<bool>);

struct SegmentRepairer<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    handovers: mpsc::Sender<Vec<Unserved>>,
    /// The inspections and the copies that were due in this round, at most one of each for a log.
    due: [VecDeque<(PartitionKey, Offset)>; 2],
    /// The logs of the running inspection and copy, by whether it is the copy.
    running: BTreeMap<bool, PartitionKey>,
    ended: mpsc::Sender<Ended>,
    /// Size limit: the logs under repair.
    history: BTreeMap<PartitionKey, History>,
}

/// Starts the task, which runs until the shards stop.
pub fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    shards: Shards,
    channel: ControllerChannel,
    corruption: CorruptionReporter,
) {
    let ((ended, receiver), running, history) = (mpsc::channel(2), BTreeMap::new(), BTreeMap::new());
    let (handovers, due) = (corrupt_leaders::start(rt, cluster.clone(), channel), Default::default());
    let repairer =
        SegmentRepairer { rt: rt.clone(), cluster, shards, handovers, due, running, ended, history };
    rt.spawn_detached("segment-repair", repairer.run(receiver, corruption));
}

impl<R: Runtime> SegmentRepairer<R> {
    async fn run(mut self, mut ended: mpsc::Receiver<Ended>, corruption: CorruptionReporter) {
        let (rt, mut next_round) = (self.rt.clone(), self.rt.now());
        loop {
            let is_round_due = tokio::select! { biased;
                Some(ended) = ended.recv() => self.step_ended(ended) || next_round <= rt.now(),
                () = corruption.segments_suspected(), if self.history.is_empty() => true,
                () = rt.sleep_until(next_round), if !self.history.is_empty() => true,
            };
            if is_round_due {
                let Some(logs) = self.list().await else { return };
                self.begin_round(logs);
                next_round = rt.now() + ROUND_INTERVAL;
            }
            // Inspections go first, because the other replicas' repairs rely on their results.
            for is_copy in [false, true] {
                while !self.running.contains_key(&is_copy)
                    && let Some((key, base)) = self.due[usize::from(is_copy)].pop_front()
                {
                    if !self.running.values().any(|running| *running == key) {
                        self.start_step(key, base, is_copy);
                    }
                }
            }
        }
    }

    /// Returns whether to begin the next round at once, because the step has run and no other waits.
    fn step_ended(&mut self, (is_copy, is_denied): Ended) -> bool {
        let history = self.running.remove(&is_copy).and_then(|key| self.history.get_mut(&key));
        if let Some((history, is_denied)) = history.zip(is_denied).filter(|_| is_copy) {
            history.is_denied = is_denied;
        }
        is_denied.is_some() && self.due[usize::from(is_copy)].is_empty()
    }

    async fn list(&mut self) -> Option<Vec<PendingRepair>> {
        let mut logs = Vec::new();
        for shard in 0..self.shards.count() {
            let (reply, listed) = oneshot::channel();
            self.shards.send(shard, Message::ListRepairs(reply)).await;
            logs.extend(listed.await.ok()?);
        }
        Some(logs)
    }

    /// Queues the due steps, first those of the logs that have waited longest.
    fn begin_round(&mut self, mut logs: Vec<PendingRepair>) {
        let mut before = std::mem::take(&mut self.history);
        self.history =
            logs.iter().map(|it| (it.partition, before.remove(&it.partition).unwrap_or_default())).collect();
        logs.sort_by_key(|log| self.history[&log.partition].served_at);
        self.due =
            [0, 1].map(|kind| logs.iter().filter_map(|it| Some((it.partition, it.due[kind]?))).collect());
        let unserved = logs.iter().filter_map(|it| Some((it.partition, it.unserved?, it.reported_at)));
        let _ = self.handovers.try_send(unserved.collect());
    }

    fn start_step(&mut self, key: PartitionKey, base: Offset, is_copy: bool) {
        let image = self.cluster.image.load();
        let Some((partition, peers)) =
            image.partition(key).zip(PeerReads::new(&self.rt, &self.cluster, &image, key))
        else {
            return;
        };
        let history = self.history.entry(key).or_default();
        history.served_at = self.rt.now();
        let membership = Membership {
            has_others: partition.replicas.len() > 1,
            is_in_sync: partition.isr.contains(&self.cluster.settings.node_id),
            are_all_in_sync: partition.isr.len() == partition.replicas.len(),
            are_all_running: peers.count() + 1 == partition.replicas.len(),
            is_denied: history.is_denied,
        };
        self.running.insert(is_copy, key);
        let (shards, ended, denied) = (self.shards.clone(), self.ended.clone(), peers.denied.clone());
        self.rt.spawn_detached("repair step", async move {
            let (reply, response) = oneshot::channel();
            let begin =
                BeginStep { partition: key, base, is_copy, membership, replicas: Box::new(peers), reply };
            shards.send(shards.shard_of(key), Message::BeginRepairStep(Box::new(begin))).await;
            let mut is_denied = None;
            if let Ok(work) = response.await {
                if let Some(bytes) = work.await {
                    shards.scrub.repairs.add(1);
                    shards.scrub.fetched_bytes.add(bytes);
                }
                is_denied = Some(denied.initialized());
            }
            // The task ends when the shards stop.
            let _ = ended.send((is_copy, is_denied)).await;
        });
    }
}
