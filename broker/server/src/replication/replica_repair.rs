//! Logs in which something is damaged that was stored whole: an unreadable sector, a batch that is not what was written, an end or a beginning that is gone.
//! Where others have all of the partition this broker gives its replica up, keeps what is left of it, and copies it anew.
//!
//! A start that follows a kill says that its replicas are as they were left before it has opened any. Where that is wrong, since the disk has
//! changed something, the log is not cut there but ends up here (`log::Recovery::killed`): nobody is led by what is left of it.
//!
//! ```text
//! found by a reader, or by a start ─▶ AssignReplicasToDirs: it is LOST ─┬─ nobody else can lead with everything ─▶ as before
//!                                                                       └─ committed: not in sync, not eligible, a later epoch
//!                     copied from the leader ◀── the log is set aside ◀── `metadata::holdings` hears of that by the metadata log
//! ```
//!
//! **No record is lost by it that the others have.** It costs a copy: if all of them fail before that is made anew, as page caches do with
//! the power, what was acknowledged is only in the log that is kept aside (`failing_disks_beside_sound_ones`, seed 129). A log is set aside
//! only after it is committed that nobody counts on it:
//!
//! * The controller writes that only where another replica leads from then on that has everything: one in sync, or eligible (KIP-966).
//!   This one is in no ISR and no ELR then, and its directory is LOST, so that nobody elects it.
//! * That begins another epoch, also where the leader stays. What this broker has said of the old log it has said in earlier ones. Whoever
//!   leads in the new one has forgotten it, refuses what comes late, and can't be taken in by the controller with what it had asked before.
//! * In the new epoch nothing is said of the old log: the shard has closed it before it hears of that epoch (`Holdings::leave`).
//! * A crash leaves the old log, or none under its name. Whichever a start finds, it counts for nothing until it has everything again.
//! * A request that comes late, or twice, takes a replica out that is whole by then. It is taken in again, and no log is touched: that
//!   depends on what this process has found.
//!
//! A replica that is open can be read but for the damaged place, and is waited for: it stays where too few would be in sync without it
//! (`min.insync.replicas`). One that can't be opened is of no use to anybody. Where others don't have all of it either, the process ends, as
//! it does where there is no other replica: somebody has to decide what is to become of it.
//!
//! A log that can't be opened because the disk does not give all of it back has some seconds: it is tried again meanwhile. Most often it is a
//! sector that is gone for good, and the rest of the disk is sound. But where more than eight logs can't be read, those included that are kept
//! aside already, the disk is failing, and a copy on it would help nobody: the process ends.

use super::fetcher::Cluster;
use crate::cluster::controller_channel::{Controller, Way};
use crate::shard::corruption::Damages;
use crate::shard::corruption::Found;
use crate::shard::corruption::State;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::storage::dir_failure::Fences;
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
use runtime::{Event, Fence, Runtime};
use std::collections::BTreeMap;
use std::sync::Weak;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, error, info, warn};

/// How long the controller may take.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// So long after it was asked about a log it is not asked again: until then its answer has had its effect.
const REST: Duration = Duration::from_secs(10);
/// Between two questions about a log that can't be opened.
const AGAIN: Duration = Duration::from_secs(1);
/// So long it is asked about such a log before the process ends: others may be on their way up, and have all of it.
const PATIENCE: Duration = Duration::from_secs(30);
/// So long nobody is asked about a log that can't be read: the disk may give it back, and others may be as unreadable.
const SETTLE: Duration = Duration::from_secs(3);
/// With more logs that can't be read, or are kept aside, the disk is failing.
const UNREADABLE_MAX: usize = 8;

/// A damaged log.
struct Case {
    state: State,
    /// Whether the controller is to be asked.
    is_new: bool,
    /// While this lives the controller is asked again and again.
    lasts: Weak<()>,
    /// Since when the controller refuses, or has not been asked.
    since: Instant,
    /// When it is looked at next.
    next: Instant,
}

/// The task's state.
struct Mender<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    fences: Fences,
    way: Way<R>,
    /// Bound: the partitions here.
    cases: BTreeMap<PartitionKey, Case>,
}

/// Sees to damaged logs until nobody can find any more.
pub fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    shards: Shards,
    fences: Fences,
    way: Way<R>,
    damages: Damages,
) {
    let mender = Mender { rt: rt.clone(), cluster, shards, fences, way, cases: BTreeMap::new() };
    rt.spawn_detached("damage", mender.run(damages.found));
}

impl<R: Runtime> Mender<R> {
    async fn run(mut self, mut found: mpsc::Receiver<Found>) {
        while !self.fences.is_fenced() {
            let next = self.cases.values().map(|case| case.next).min();
            tokio::select! { biased;
                found = found.recv() => match found {
                    Some(found) => self.found(found),
                    None => return,
                },
                () = self.rt.sleep_until(next.unwrap_or_default()), if next.is_some() => {}
            }
            let now = self.rt.now();
            let due = self.cases.iter().filter(|(_, case)| case.next <= now).map(|(key, _)| *key);
            for key in due.collect::<Vec<_>>() {
                if !self.fences.is_fenced() {
                    self.see_to(key).await;
                }
            }
        }
    }

    fn found(&mut self, Found { partition, state, lasts }: Found) {
        let now = self.rt.now();
        let next = if state == State::Unreadable { now + SETTLE } else { now };
        let new = Case { state, is_new: true, lasts: Weak::new(), since: now, next };
        let case = self.cases.entry(partition).or_insert(new);
        if let Some(lasts) = lasts {
            case.lasts = lasts;
        }
        if state != State::Open {
            // Of one that is open many readers may tell, some of them when it is closed already.
            (case.state, case.is_new) = (state, true);
        }
    }

    async fn see_to(&mut self, key: PartitionKey) {
        let Case { state, is_new, since, .. } = self.cases[&key];
        let lasts = self.cases[&key].lasts.clone();
        let is_new = is_new || lasts.strong_count() > 0;
        let is_open = state == State::Open;
        // Its topic may be gone meanwhile, or the log open after all.
        if !is_new || !self.is_damaged(key, is_open).await {
            self.cases.remove(&key);
            return;
        }
        if state == State::Unreadable && self.is_disk_failing().await {
            error!(partition = %key, "too many logs can't be read: the disk is failing");
            return self.fence(Fence::Unreadable);
        }
        let lost = self.lose(key, is_open).await;
        let now = self.rt.now();
        if !lost && !is_open && now >= since + PATIENCE {
            error!(partition = %key, "nobody else has all of a log that can't be opened");
            self.fence(if state == State::Unreadable { Fence::Unreadable } else { Fence::Damaged });
        }
        // One that can't be opened is asked for until it can, or is another.
        let again = !lost && !is_open;
        let (since, next) = if again { (since, now + AGAIN) } else { (now, now + REST) };
        self.cases.insert(key, Case { state, is_new: again, lasts, since, next });
    }

    /// Whether more can't be read than a sector here and there explains.
    async fn is_disk_failing(&mut self) -> bool {
        let is_unreadable = |case: &&Case| case.is_new && case.state == State::Unreadable;
        let unreadable = self.cases.values().filter(is_unreadable).count();
        match dir_rename::kept(self.rt.disk()).await {
            Ok(kept) => unreadable + kept > UNREADABLE_MAX,
            Err(error) => {
                error!(%error, "the data directory can't be read");
                true
            }
        }
    }

    /// The process ends.
    fn fence(&self, why: Fence) {
        if self.fences.fence(why) {
            self.rt.observe(Event::Fenced(why));
        }
    }

    /// Whether a log that was found damaged is still here; its shard takes note of it.
    async fn is_damaged(&mut self, partition: PartitionKey, is_open: bool) -> bool {
        let (reply, answer) = oneshot::channel();
        let message = Message::Damaged { partition, is_new: is_open, reply };
        self.shards.send(self.shards.of(partition), message).await && answer.await.unwrap_or(false)
    }

    /// Has the controller count a replica as lost, where others can do without it. Whether it does.
    async fn lose(&mut self, key: PartitionKey, is_open: bool) -> bool {
        let image = self.cluster.image.load();
        let Some(topic) = image.topic(key.topic) else { return false };
        let Some(partition) = topic.partition(key.index) else { return false };
        if is_open && !self.is_dispensable(topic, partition) {
            warn!(partition = %key, "a log is damaged: it is kept, as too few are in sync without it");
            return false;
        }
        let name = PartitionName::new(&*topic.name, key.index);
        match dir_rename::may_keep(self.rt.disk(), &name).await {
            Ok(true) => {}
            Ok(false) => {
                warn!(dir = %name, "a log is damaged: there is no space to keep it, or another one is kept");
                return false;
            }
            Err(error) => {
                warn!(dir = %name, %error, "a log is damaged, and its directory can't be read");
                return false;
            }
        }
        let lost = self.ask(key).await;
        if lost {
            info!(dir = %name, "a log is damaged: others have all of it, and it is copied anew");
        }
        lost
    }

    /// Whether enough are in sync without this broker to go on.
    fn is_dispensable(&self, topic: &Topic, partition: &Partition) -> bool {
        let settings = &self.cluster.settings;
        let image = self.cluster.image.load();
        let config = image.topic_config(&topic.name, settings.node_id, &settings.given);
        let others = partition.isr.iter().filter(|id| **id != settings.node_id).count();
        others >= (config.min_insync_replicas as usize).min(partition.replicas.len())
    }

    async fn ask(&mut self, key: PartitionKey) -> bool {
        let (broker, epoch) = (self.cluster.settings.node_id, *self.cluster.epoch.load());
        let link = match self.way.controller() {
            None => return false,
            Some(Controller::Here(metadata)) => {
                let lost = metadata.lose_replicas(LoseReplicas { broker, epoch, partitions: [key].into() });
                return lost.await.is_ok_and(|outcomes| outcomes.iter().all(|(_, outcome)| outcome.is_ok()));
            }
            Some(Controller::There(link)) => link,
        };
        let partitions = vec![RequestedPartitionData { partition_index: key.index.0 }];
        let topics = vec![RequestedTopicData { topic_id: key.topic.0, partitions }];
        let directories = vec![RequestedDirectoryData { id: DirectoryId::LOST.0, topics }];
        let request = AssignReplicasToDirsRequest { broker_id: broker.0, broker_epoch: epoch.0, directories };
        let deadline = link.deadline(ANSWER_MAX);
        let answer = link.call(0..=0, deadline, |_| Some(request)).await;
        match answer {
            Ok((_, response)) => is_lost(&response),
            Err(error) => {
                debug!(?error, "the controller does not say what becomes of a damaged log");
                self.way.missed();
                false
            }
        }
    }
}

/// Whether the only partition that was asked about is lost.
fn is_lost(response: &AssignReplicasToDirsResponse) -> bool {
    let mut topics = response.directories.iter().flat_map(|directory| &directory.topics);
    let partition = topics.next().and_then(|topic| topic.partitions.first());
    response.error_code == ErrorCode::None as i16
        && partition.is_some_and(|partition| partition.error_code == ErrorCode::None as i16)
}

#[cfg(test)]
#[path = "replica_repair_test.rs"]
mod tests;
