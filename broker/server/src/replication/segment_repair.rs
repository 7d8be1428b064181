//! The task that runs the repairs of damaged segments (`shard::repair`): one inspection and one copy at a
//! time.
//!
//! A leader whose repair takes long hands the partition over if an in-sync replica serves the damaged offset.
//! It reports its replica as lost but keeps the log open, so it joins the ISR again with its next fetch.

use super::fetcher::Cluster;
use super::peer_reads::PeerReads;
use crate::cluster::controller_channel::ControllerChannel;
use crate::cluster::lost_replicas;
use crate::shard::corruption::CorruptionReporter;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::repair::PendingRepair;
use crate::shard::repair::plan::Membership;
use crate::shard::repair::steps::{BeginStep, is_served};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::Runtime;
use std::collections::BTreeMap;
use tokio::sync::{mpsc, oneshot};
use tracing::warn;

/// Interval between rounds while any log is under repair.
const ROUND_INTERVAL: Duration = Duration::from_millis(250);
/// The time until the next attempt at a handover, after a failed and after a successful one. If all replicas
/// have some damage, the leadership would otherwise keep moving.
const HANDOVER_PAUSE: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(20));

/// What the task remembers about one log.
#[derive(Default)]
struct History {
    /// When its last step was requested.
    served_at: Instant,
    is_denied: bool,
    handed_over_at: Option<Instant>,
    next_handover: Instant,
}

/// The end of a step's task: whether it was a copy, and whether a replica denied it, if it has run.
type Ended = (bool, Option<bool>);

struct SegmentRepairer<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    channel: ControllerChannel<R>,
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
    channel: ControllerChannel<R>,
    corruption: CorruptionReporter,
) {
    let ((ended, receiver), running, history) = (mpsc::channel(2), BTreeMap::new(), BTreeMap::new());
    let repairer = SegmentRepairer { rt: rt.clone(), cluster, shards, channel, running, ended, history };
    rt.spawn_detached("segment-repair", repairer.run(receiver, corruption));
}

impl<R: Runtime> SegmentRepairer<R> {
    async fn run(mut self, mut ended: mpsc::Receiver<Ended>, corruption: CorruptionReporter) {
        let (rt, mut round_at) = (self.rt.clone(), self.rt.now());
        loop {
            tokio::select! { biased;
                Some((is_copy, is_denied)) = ended.recv() => {
                    let history = self.running.remove(&is_copy).and_then(|key| self.history.get_mut(&key));
                    // A log whose step could not begin waits for the next round.
                    if let Some((history, is_denied)) = history.zip(is_denied) {
                        (history.is_denied, round_at) = (is_denied || (history.is_denied && !is_copy), rt.now());
                    }
                }
                () = corruption.segments_suspected(), if self.history.is_empty() => round_at = rt.now(),
                () = rt.sleep_until(round_at + ROUND_INTERVAL), if !self.history.is_empty() => round_at = rt.now(),
            }
            let Some(logs) = self.list().await else { return };
            self.round(logs, round_at).await;
        }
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

    /// Starts the steps of the logs that have waited longest, and have had none since `round_at`.
    async fn round(&mut self, mut logs: Vec<PendingRepair>, round_at: Instant) {
        let mut before = std::mem::take(&mut self.history);
        self.history =
            logs.iter().map(|it| (it.partition, before.remove(&it.partition).unwrap_or_default())).collect();
        logs.sort_by_key(|log| self.history[&log.partition].served_at);
        for PendingRepair { partition: key, due, .. } in &logs {
            let is_idle =
                self.history[key].served_at < round_at && !self.running.values().any(|it| it == key);
            // Inspections go first, because the other replicas' repairs rely on their results.
            let free = due.iter().filter(|(_, is_copy)| is_idle && !self.running.contains_key(is_copy));
            if let Some(&(base, is_copy)) = free.min_by_key(|(_, is_copy)| *is_copy) {
                self.start_step(*key, base, is_copy);
            }
        }
        for PendingRepair { partition: key, unserved, reported_at, .. } in logs {
            let History { handed_over_at, next_handover, .. } = self.history[&key];
            if let Some(offset) =
                unserved.filter(|_| handed_over_at < Some(reported_at) && next_handover <= round_at)
            {
                let has_moved = self.hand_over(key, offset).await;
                let (history, now) = (self.history.entry(key).or_default(), self.rt.now());
                history.next_handover = now + if has_moved { HANDOVER_PAUSE.1 } else { HANDOVER_PAUSE.0 };
                history.handed_over_at = has_moved.then_some(now).or(handed_over_at);
            }
        }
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
            is_denied: history.is_denied,
        };
        self.running.insert(is_copy, key);
        let (shards, ended, denied) = (self.shards.clone(), self.ended.clone(), peers.denied.clone());
        self.rt.spawn_detached("repair step", async move {
            let (reply, response) = oneshot::channel();
            let begin = BeginStep { partition: key, base, membership, replicas: Box::new(peers), reply };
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

    /// Returns whether another replica leads now.
    async fn hand_over(&mut self, key: PartitionKey, offset: Offset) -> bool {
        let image = self.cluster.image.load();
        let Some(mut peers) = PeerReads::new(&self.rt, &self.cluster, &image, key) else { return false };
        peers.keep_in_sync();
        let broker = (self.cluster.settings.node_id, *self.cluster.epoch.load());
        let has_moved = is_served(&mut peers, offset).await
            && lost_replicas::report(&mut self.channel, broker, &[key]).await.is_ok_and(|it| !it.is_empty());
        if has_moved {
            let topic = image.topic(key.topic).map_or("", |topic| &topic.name);
            warn!(topic, partition = %key.index, %offset, "handed a corrupt log's partition over to another replica");
        }
        has_moved
    }
}
