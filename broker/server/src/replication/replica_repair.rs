//! Repair of corrupt replicas: logs with an unreadable sector, a corrupt batch, or a missing start or end. If
//! other replicas have the whole partition, this broker gives up its replica, quarantines the log and
//! replicates it again.
//!
//! After a kill, a broker registers its replicas as intact before it opens them. If one turns out to be
//! corrupt, recovery does not truncate it but reports it here (`log::Recovery::killed`), so that the
//! remainder never becomes the leader's log.
//!
//! ```text
//! found by a read or at startup ─▶ AssignReplicasToDirs(LOST) ─┬─ no other complete replica ─▶ no change
//!                                                              └─ committed: out of ISR and ELR, new epoch
//! replicated from the leader ◀── log quarantined ◀── `LocalReplicas` sees that in the metadata log
//! ```
//!
//! **A repair loses no record that the other replicas have.** It does remove one copy. If all others fail
//! before the new copy is complete, as page caches do in a power loss, acknowledged records remain only in
//! the quarantined log (see the scenario `disk_failures_on_some_replicas`). A log is quarantined only after
//! the controller has committed its removal:
//!
//! * The controller does so only if another replica with all committed records can lead: one in the ISR or
//!   the ELR (KIP-966) that has just responded from an open log. This replica is then in neither, and its
//!   directory is LOST, so it cannot be elected.
//! * The change bumps the leader epoch, even if the leader stays. All fetches for the old log belong to
//!   earlier epochs. The leader drops that state and rejects late fetches, and the controller rejects its
//!   earlier ISR proposals.
//! * The old log is never used in the new epoch, because the shard closes it first (`LocalReplicas::leave`).
//! * A crash leaves either the old log or none. In both cases the replica stays out of the ISR until it has
//!   caught up.
//! * A late or duplicate request may remove a healthy replica from the ISR. It rejoins, and its log is
//!   untouched, because only corruption found by this process leads to a quarantine.
//!
//! An open log is readable except at the corruption, and commits wait for it. It is kept if the ISR would
//! fall below `min.insync.replicas` without it. A log that cannot be opened is useless. If no other replica
//! is complete either, the process exits and an operator must decide what to do.
//!
//! If a read error prevents opening a log, the shard retries for a few seconds first. The usual cause is one
//! bad sector on a healthy disk. If more than eight logs are unreadable or quarantined, the disk is failing
//! and the process exits.

use super::fetcher::Cluster;
use crate::cluster::controller_channel::{ControllerChannel, ControllerTarget};
use crate::shard::corruption::{CorruptLogState, CorruptionReceiver, CorruptionReport};
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::storage::dir_failure::LogDirFailure;
use crate::storage::dir_rename;
use controller::{LoseReplicas, Partition, Topic};
use log::PartitionName;
use model::time::Duration;
use model::{DirectoryId, Instant, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, RequestedDirectoryData,
    RequestedPartitionData, RequestedTopicData,
};
use runtime::{Event, OfflineReason, Runtime};
use std::collections::BTreeMap;
use std::sync::Weak;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, error, info, warn};

/// Timeout of an AssignReplicasToDirs request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Minimum time between requests for one log, so that the first has taken effect.
const REQUEST_INTERVAL: Duration = Duration::from_secs(10);
/// Retry interval for a log that cannot be opened.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);
/// Time to retry for a log that cannot be opened before the process exits. A complete replica may still be
/// starting.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(30);
/// Delay before the first request for an unreadable log. The read error may be transient, or affect other
/// logs too.
const UNREADABLE_DELAY: Duration = Duration::from_secs(3);
/// Maximum number of unreadable or quarantined logs before the disk counts as failing.
const UNREADABLE_MAX: usize = 8;

/// Repair state of one corrupt log.
struct Repair {
    state: CorruptLogState,
    /// Whether a request to the controller is needed.
    is_new: bool,
    /// The request is repeated while this is alive.
    alive: Weak<()>,
    /// Start of the current series of attempts.
    since: Instant,
    /// Time of the next attempt.
    next: Instant,
}

/// The task's state.
struct ReplicaRepairer<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    dir_failure: LogDirFailure,
    channel: ControllerChannel<R>,
    /// Size limit: the local partitions.
    repairs: BTreeMap<PartitionKey, Repair>,
}

/// Starts the repair task, which runs until all senders are dropped or the log directory fails.
pub fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    shards: Shards,
    dir_failure: LogDirFailure,
    channel: ControllerChannel<R>,
    receiver: CorruptionReceiver,
) {
    let repairer =
        ReplicaRepairer { rt: rt.clone(), cluster, shards, dir_failure, channel, repairs: BTreeMap::new() };
    rt.spawn_detached("damage", repairer.run(receiver.report));
}

impl<R: Runtime> ReplicaRepairer<R> {
    async fn run(mut self, mut report: mpsc::Receiver<CorruptionReport>) {
        while !self.dir_failure.has_failed() {
            let next = self.repairs.values().map(|repair| repair.next).min();
            tokio::select! { biased;
                report = report.recv() => match report {
                    Some(report) => self.report(report),
                    None => return,
                },
                () = self.rt.sleep_until(next.unwrap_or_default()), if next.is_some() => {}
            }
            let now = self.rt.now();
            let due = self.repairs.iter().filter(|(_, repair)| repair.next <= now).map(|(key, _)| *key);
            for key in due.collect::<Vec<_>>() {
                if !self.dir_failure.has_failed() {
                    self.try_repair(key).await;
                }
            }
        }
    }

    fn report(&mut self, CorruptionReport { partition, state, alive }: CorruptionReport) {
        let now = self.rt.now();
        let next = if state == CorruptLogState::Unreadable { now + UNREADABLE_DELAY } else { now };
        let new = Repair { state, is_new: true, alive: Weak::new(), since: now, next };
        let repair = self.repairs.entry(partition).or_insert(new);
        if let Some(alive) = alive {
            repair.alive = alive;
        }
        if state != CorruptLogState::Open {
            // Readers may still report a log as open after it has been closed, so `Open` never overrides.
            (repair.state, repair.is_new) = (state, true);
        }
    }

    async fn try_repair(&mut self, key: PartitionKey) {
        let Repair { state, is_new, since, .. } = self.repairs[&key];
        let alive = self.repairs[&key].alive.clone();
        let is_new = is_new || alive.strong_count() > 0;
        let is_open = state == CorruptLogState::Open;
        // The topic may have been deleted, or the log opened, in the meantime.
        if !is_new || !self.is_corrupt(key, is_open).await {
            self.repairs.remove(&key);
            return;
        }
        if state == CorruptLogState::Unreadable && self.is_disk_failing().await {
            error!(partition = %key, "too many unreadable logs: the disk is failing");
            return self.fail_dir(OfflineReason::Unreadable);
        }
        let lost = self.give_up_replica(key, is_open).await;
        let now = self.rt.now();
        if !lost && !is_open && now >= since + REPAIR_TIMEOUT {
            error!(partition = %key, "cannot open a corrupt log, and no other replica is complete; stopping");
            self.fail_dir(if state == CorruptLogState::Unreadable {
                OfflineReason::Unreadable
            } else {
                OfflineReason::Damaged
            });
        }
        // For a log that cannot be opened, retry until it opens or is replaced.
        let retry = !lost && !is_open;
        let (since, next) = if retry { (since, now + RETRY_BACKOFF) } else { (now, now + REQUEST_INTERVAL) };
        self.repairs.insert(key, Repair { state, is_new: retry, alive, since, next });
    }

    /// Whether there are more unreadable logs than isolated bad sectors explain.
    async fn is_disk_failing(&mut self) -> bool {
        let is_unreadable = |repair: &&Repair| repair.is_new && repair.state == CorruptLogState::Unreadable;
        let unreadable = self.repairs.values().filter(is_unreadable).count();
        match dir_rename::quarantined_count(self.rt.disk()).await {
            Ok(kept) => unreadable + kept > UNREADABLE_MAX,
            Err(error) => {
                error!(%error, "the data directory can't be read");
                true
            }
        }
    }

    /// Fails the log directory, which ends the process.
    fn fail_dir(&self, why: OfflineReason) {
        if self.dir_failure.fail(why) {
            self.rt.observe(Event::Fenced(why));
        }
    }

    /// Reports the corruption to the shard. Returns whether the corrupt log is still there.
    async fn is_corrupt(&mut self, partition: PartitionKey, is_open: bool) -> bool {
        let (reply, result) = oneshot::channel();
        let message = Message::CheckCorrupt { partition, is_new: is_open, reply };
        self.shards.send(self.shards.shard_of(partition), message).await && result.await.unwrap_or(false)
    }

    /// Requests that the controller mark the replica as lost, if the partition can do without it. Returns
    /// whether it did.
    async fn give_up_replica(&mut self, key: PartitionKey, is_open: bool) -> bool {
        let image = self.cluster.image.load();
        let Some(topic) = image.topic(key.topic) else { return false };
        let Some(partition) = topic.partition(key.index) else { return false };
        if is_open && !self.is_dispensable(topic, partition) {
            warn!(partition = %key, "keeping a corrupt log: the ISR would be too small without it");
            return false;
        }
        let name = PartitionName::new(&*topic.name, key.index);
        match dir_rename::can_quarantine(self.rt.disk(), &name).await {
            Ok(true) => {}
            Ok(false) => {
                warn!(dir = %name, "cannot quarantine a corrupt log: not enough disk space, or an earlier copy is still \
                 quarantined");
                return false;
            }
            Err(error) => {
                warn!(dir = %name, %error, "cannot quarantine a corrupt log: its directory is unreadable");
                return false;
            }
        }
        let lost = self.send_lost(key).await;
        if lost {
            info!(dir = %name, "giving up a corrupt log; it will be replicated again from a complete replica");
        }
        lost
    }

    /// Whether the ISR meets `min.insync.replicas` without this broker.
    fn is_dispensable(&self, topic: &Topic, partition: &Partition) -> bool {
        let settings = &self.cluster.settings;
        let image = self.cluster.image.load();
        let config = image.topic_config(&topic.name, settings.node_id, &settings.given);
        let others = partition.isr.iter().filter(|id| **id != settings.node_id).count();
        others >= (config.min_insync_replicas as usize).min(partition.replicas.len())
    }

    async fn send_lost(&mut self, key: PartitionKey) -> bool {
        let (broker, epoch) = (self.cluster.settings.node_id, *self.cluster.epoch.load());
        let link = match self.channel.controller() {
            None => return false,
            Some(ControllerTarget::Local(metadata)) => {
                let lost = metadata.lose_replicas(LoseReplicas { broker, epoch, partitions: [key].into() });
                return lost.await.is_ok_and(|outcomes| outcomes.iter().all(|(_, outcome)| outcome.is_ok()));
            }
            Some(ControllerTarget::Remote(link)) => link,
        };
        let partitions = vec![RequestedPartitionData { partition_index: key.index.0 }];
        let topics = vec![RequestedTopicData { topic_id: key.topic.0, partitions }];
        let directories = vec![RequestedDirectoryData { id: DirectoryId::LOST.0, topics }];
        let request = AssignReplicasToDirsRequest { broker_id: broker.0, broker_epoch: epoch.0, directories };
        let deadline = link.deadline(REQUEST_TIMEOUT);
        let result = link.call(0..=0, deadline, |_| Some(request)).await;
        match result {
            Ok((_, response)) => is_lost(&response),
            Err(error) => {
                debug!(?error, "AssignReplicasToDirs request for a corrupt log failed");
                self.channel.request_failed();
                false
            }
        }
    }
}

/// Whether the controller marked the one requested partition as lost.
fn is_lost(response: &AssignReplicasToDirsResponse) -> bool {
    let mut topics = response.directories.iter().flat_map(|directory| &directory.topics);
    let partition = topics.next().and_then(|topic| topic.partitions.first());
    response.error_code == ErrorCode::None as i16
        && partition.is_some_and(|partition| partition.error_code == ErrorCode::None as i16)
}

#[cfg(test)]
#[path = "replica_repair_test.rs"]
mod tests;
