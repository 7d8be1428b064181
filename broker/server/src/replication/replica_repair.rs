//! Repair of corrupt logs that cannot be opened, or that `segment_repair` cannot repair. The replica keeps
//! its valid prefix, sets the rest aside, and fetches it from the leader again.
//!
//! ```text
//! the shards' corrupt logs ─▶ AssignReplicasToDirs(LOST) ─┬─ a complete replica leads ─▶ repair
//!            ▲                                            └─ there is none ─┐
//!            └──────────────────────── a second later ◀─────────────────────┘
//! ```
//!
//! **A repair deletes no record, and shortens a log only when it no longer counts as a copy**
//! (`shard::replicas::corrupt_logs`):
//!
//! * The controller first removes the replica from the ISR and the ELR, and marks its directory as LOST. The
//!   mark stays, also through restarts, until the replica has caught up.
//! * That change bumps the leader epoch, even if the leader stays. The leader drops what it knew of the old
//!   log and rejects late fetches, and the controller rejects its earlier ISR proposals.
//! * The old log is never used in the new epoch, because the shard closes it first (`LocalReplicas::leave`).
//! * A late or duplicate request may remove a healthy replica from the ISR. It rejoins, and its log is
//!   untouched.
//!
//! An open log is readable except at the corruption, and commits wait for it. If the ISR would fall below
//! `min.insync.replicas` without it, it waits for the replicas outside the ISR, unless it leads and keeps one
//! from catching up. If more than eight logs are unreadable, the disk is failing and the process exits.

use super::fetcher::Cluster;
use crate::cluster::controller_channel::ControllerChannel;
use crate::cluster::lost_replicas::{self};
use controller::ClusterImage;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Event, OfflineReason, Runtime};
use shard::corruption::{CorruptLogStatus, CorruptionReceiver, CorruptionReport};
use shard::handle::Shards;
use shard::messages::Message;
use std::collections::{BTreeMap, BTreeSet};
use storage::dir_failure::LogDirFailure;
use storage::disk_space::DiskSpaceMonitor;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, error, warn};

/// Interval between rounds of requests while any log is corrupt.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum time between rounds, so that logs that are found together share a request.
const ROUND_PAUSE: Duration = Duration::from_millis(100);
/// Time after which an accepted report of a log that is still open is repeated.
const REPEAT_AFTER: Duration = Duration::from_secs(10);
/// Time for which a running follower may stay out of the ISR before a corrupt leader counts as the cause.
const CATCH_UP_TIME: Duration = Duration::from_secs(15);
/// Maximum number of unreadable logs before the disk counts as failing.
const UNREADABLE_MAX: usize = 8;

/// The task's state. Size limit of its collections: the corrupt logs.
struct ReplicaRepairer<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    dir_failure: LogDirFailure,
    space: DiskSpaceMonitor,
    channel: ControllerChannel,
    /// The open logs whose report was accepted, with the time to repeat it.
    accepted: BTreeMap<PartitionKey, Instant>,
    /// The logs of which the broker has logged why their repair waits.
    postponed: BTreeSet<PartitionKey>,
    /// The corrupt logs that this broker leads while a running follower is out of sync, and since when.
    lagging_since: BTreeMap<PartitionKey, Instant>,
    /// The disk space that each repair may take, until its replica is in the ISR again.
    reserved: BTreeMap<PartitionKey, u64>,
}

/// Starts the repair task, which runs until all senders are dropped or the log directory fails.
pub fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    shards: Shards,
    dir_failure: LogDirFailure,
    space: DiskSpaceMonitor,
    channel: ControllerChannel,
    receiver: CorruptionReceiver,
) {
    let repairer = ReplicaRepairer {
        rt: rt.clone(),
        cluster,
        shards,
        dir_failure,
        space,
        channel,
        accepted: BTreeMap::new(),
        postponed: BTreeSet::new(),
        lagging_since: BTreeMap::new(),
        reserved: BTreeMap::new(),
    };
    rt.spawn_detached("replica-repair", repairer.run(receiver.reports));
}

impl<R: Runtime> ReplicaRepairer<R> {
    async fn run(mut self, mut reports: mpsc::Receiver<CorruptionReport>) {
        let mut next: Option<Instant> = None;
        while !self.dir_failure.has_failed() {
            let mut found = Vec::new();
            let limit = reports.max_capacity();
            tokio::select! { biased;
                count = reports.recv_many(&mut found, limit) => if count == 0 { return },
                () = self.rt.sleep_until(next.unwrap_or_default()), if next.is_some() => {}
            }
            let logs = self.list(found).await;
            next = (!logs.is_empty()).then(|| self.rt.now() + ROUND_INTERVAL);
            self.round(logs).await;
            self.rt.sleep_until(self.rt.now() + ROUND_PAUSE).await;
        }
    }

    /// Passes new reports to the shards, and returns all of their corrupt logs.
    async fn list(&mut self, found: Vec<CorruptionReport>) -> Vec<CorruptLogStatus> {
        let mut logs = Vec::new();
        for shard in 0..self.shards.count() {
            let found =
                found.iter().flatten().copied().filter(|(key, _)| self.shards.shard_of(*key) == shard);
            let (reply, listed) = oneshot::channel();
            if self.shards.send(shard, Message::ListCorrupt { found: found.collect(), reply }).await {
                logs.extend(listed.await.unwrap_or_default());
            }
        }
        logs.sort_by_key(|log| log.partition);
        logs
    }

    async fn round(&mut self, mut logs: Vec<CorruptLogStatus>) {
        if logs.iter().filter(|log| log.is_unreadable).count() > UNREADABLE_MAX {
            error!("too many unreadable logs: the disk is failing");
            if self.dir_failure.fail(OfflineReason::Unreadable) {
                self.rt.report(Event::Fenced(OfflineReason::Unreadable));
            }
            return;
        }
        let now = self.rt.now();
        self.accepted.retain(|_, until| now < *until);
        self.postponed.retain(|key| logs.binary_search_by_key(key, |log| log.partition).is_ok());
        self.lagging_since.retain(|key, _| self.postponed.contains(key));
        logs.retain(|log| {
            log.refetched_bytes.is_some() && !(log.is_open && self.accepted.contains_key(&log.partition))
        });
        if logs.is_empty() {
            return;
        }
        let (image, me) = (self.cluster.image.load(), self.cluster.settings.node_id);
        self.reserved.retain(|key, _| {
            let is_fetching =
                image.partition(*key).is_some_and(|it| it.replicas.contains(&me) && !it.isr.contains(&me));
            is_fetching && logs.binary_search_by_key(key, |log| log.partition).is_err()
        });
        let mut usable = self.space.usable_bytes().saturating_sub(self.reserved.values().sum());
        let (mut reported, mut repairable) = (Vec::new(), BTreeMap::new());
        for CorruptLogStatus { partition: key, is_open, refetched_bytes, .. } in logs {
            let (bytes, mut must_resign) = (refetched_bytes.unwrap_or(0), false);
            let obstacle = match image.partition(key) {
                Some(partition) if is_open && partition.replicas.len() == 1 => {
                    Some("it is the only replica. Stop the node and run `tidemark log salvage`")
                }
                _ if is_open && !self.is_dispensable(&image, key) && !self.blocks_follower(&image, key) => {
                    Some("the ISR would be too small without it")
                }
                partition if bytes > usable => {
                    must_resign = partition.is_some_and(|it| it.leader == Some(me));
                    Some("the disk has no space to fetch its records again")
                }
                _ => {
                    usable -= bytes;
                    repairable.insert(key, (is_open, bytes));
                    None
                }
            };
            if let Some(reason) = obstacle.filter(|_| self.postponed.insert(key)) {
                let topic = image.topic(key.topic).map_or("", |topic| &topic.name);
                warn!(topic, partition = %key.index, "postponing the repair of a corrupt log: {reason}");
            }
            // A closed log must leave the ISR in any case.
            reported.extend((!is_open || must_resign || obstacle.is_none()).then_some(key));
        }
        for keys in reported.chunks(limits().assignment_partitions) {
            for key in self.report_lost(keys).await {
                let Some(&(is_open, bytes)) = repairable.get(&key) else { continue };
                self.reserved.insert(key, bytes);
                if is_open {
                    self.accepted.insert(key, now + REPEAT_AFTER);
                } else {
                    self.shards.send(self.shards.shard_of(key), Message::Repair(key)).await;
                }
            }
        }
    }

    /// Whether this broker leads, another ISR member could, and a running follower does not catch up. That
    /// follower may need the corrupt records, so the ISR grows only under the other member.
    fn blocks_follower(&mut self, image: &ClusterImage, key: PartitionKey) -> bool {
        let (me, now) = (self.cluster.settings.node_id, self.rt.now());
        let is_lagging = image.partition(key).is_some_and(|partition| {
            let mut outside = partition.replicas.iter().filter(|id| !partition.isr.contains(id));
            partition.leader == Some(me)
                && partition.isr.len() > 1
                && outside.any(|id| image.broker(*id).is_some_and(|broker| broker.is_active()))
        });
        if !is_lagging {
            self.lagging_since.remove(&key);
        }
        is_lagging && now.since(*self.lagging_since.entry(key).or_insert(now)) >= CATCH_UP_TIME
    }

    /// Whether the ISR meets `min.insync.replicas` without this broker, or waiting would not help it.
    fn is_dispensable(&self, image: &ClusterImage, key: PartitionKey) -> bool {
        let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(key)) else {
            return false;
        };
        let settings = &self.cluster.settings;
        let config = image.topic_config(&topic.name, settings.node_id, &settings.given);
        let others = partition.isr.iter().filter(|id| **id != settings.node_id).count();
        others
            >= (config.min_insync_replicas as usize)
                .min(partition.min_isr_cap())
                .min(partition.replicas.len() - 1)
            || !partition.isr.contains(&settings.node_id)
    }

    /// Reports replicas to the controller. Returns those whose partition has a complete leader.
    async fn report_lost(&mut self, keys: &[PartitionKey]) -> Vec<PartitionKey> {
        let broker = (self.cluster.settings.node_id, *self.cluster.epoch.load());
        lost_replicas::report(&mut self.channel, broker, keys).await.unwrap_or_else(|failed| {
            let why = failed.why();
            debug!(why, "AssignReplicasToDirs request for corrupt logs failed");
            Vec::new()
        })
    }
}

#[cfg(test)]
#[path = "replica_repair_test.rs"]
mod tests;
