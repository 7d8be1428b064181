//! Local replicas: opens, closes and reconfigures the partitions of one log directory to match the metadata
//! image. `log_dirs` chooses each replica's directory.
//!
//! ```text
//! first image with this incarnation ─▶ unassigned directories are renamed ─▶ shards open logs
//! every later image ─▶ shards close removed logs ─▶ their directories are renamed ─▶ shards open logs
//! ```
//!
//! The directory of a deleted topic is deleted, and so is that of an in-sync replica that a new copy
//! replaces. Any other removed replica is first compared with the leader (`replication::removed_replicas`),
//! as is the old log of a replica that is added again (`added_replicas`). A directory of an unknown topic is
//! a stray and is kept for the operator. A corrupt log that the controller has marked as lost is closed and
//! assigned again, for its repair (`replication::replica_repair`).
//!
//! The steps run in order, so a directory name has one user at a time, and a recreated topic starts empty.
//! Nothing is done until the image has this incarnation, because an earlier image may be older than the data
//! on disk. A deletion may use the whole disk reserve, and is retried every second if that is not enough.
//! Until then, a shard that opens a log under that name renames the old directory itself.

mod configs;
mod renames;

use super::added_replicas::AddedReplicas;
use controller::{Changes, ClusterImage, LeaderRecovery, PartitionChange};
use kraft::tiered_topics;
use log::PartitionName;
use model::config::BrokerSettings;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey, TopicId};
use protocol::ErrorCode;
use replica::{Isr, Leadership};
use runtime::{Event, OfflineReason, Runtime};
use shard::handle::Shards;
use shard::messages::Message;
use shard::messages::replica::{AssignReplica, RemoveReplica, Role};
use shard::topic_stats::TopicStatsRegistry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use storage::dir_rename;
use storage::dir_rename::RenameTo;
use storage::disk_full::DiskFullReporter;
use storage::log_dir::LogDir;
use storage::placements::Placed;
use sync::Locked;
use tokio::sync::oneshot;
use tracing::error;

/// The replicas in one log directory, and the handles needed to change them.
pub struct LocalReplicas<R: Runtime> {
    pub(crate) rt: R,
    pub(crate) settings: BrokerSettings,
    /// The directory's shards.
    pub(crate) shards: Shards,
    pub(crate) dir: Arc<LogDir<R::Disk>>,
    /// The directory's position in `log.dirs`.
    pub(crate) index: usize,
    full: DiskFullReporter,
    /// The last image applied to the shards; `None` until an image has this incarnation.
    pub(crate) applied_image: Option<ClusterImage>,
    /// The replicas that the shards have.
    pub(crate) held: BTreeSet<PartitionKey>,
    /// The brokers eligible for an ISR, as last sent to the shards.
    pub(crate) brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    /// `producer.id.expiration.ms`, as last sent to the shards.
    pub(crate) producer_expiration_ms: u64,
    /// Removed partitions whose directories may still exist. Size limit: the partitions that this broker had.
    pub(crate) pending_deletion: BTreeMap<PartitionName, RemovedDir>,
    pub(super) added: AddedReplicas,
    /// The per-topic counters that the shards of all directories update.
    traffic: Arc<Locked<TopicStatsRegistry>>,
}

/// The directory of a removed replica.
pub(crate) struct RemovedDir {
    topic: TopicId,
    /// Whether it may have committed records that no other replica has.
    may_be_needed: bool,
    /// Whether the replica continues in another log directory.
    is_duplicate: bool,
    /// The time for which it stays after its rename: `file.delete.delay.ms` if its topic was deleted.
    delay_ms: u64,
}

/// A shard has stopped, or the log directory has failed.
pub(crate) struct ShardStopped;

type ShardReply = oneshot::Receiver<Result<(), ErrorCode>>;

impl<R: Runtime> LocalReplicas<R> {
    /// Creates the state of the directory at `index`, with no open replica. `shards` are those of the broker.
    pub fn new(
        rt: &R,
        settings: &BrokerSettings,
        shards: &Shards,
        (index, dir): (usize, Arc<LogDir<R::Disk>>),
        traffic: Arc<Locked<TopicStatsRegistry>>,
    ) -> LocalReplicas<R> {
        LocalReplicas {
            rt: rt.clone(),
            settings: settings.clone(),
            shards: shards.of_dir(index),
            dir,
            index,
            full: DiskFullReporter::default(),
            applied_image: None,
            held: BTreeSet::new(),
            brokers: Arc::default(),
            producer_expiration_ms: settings.producers.expiration_ms,
            pending_deletion: BTreeMap::new(),
            added: AddedReplicas::default(),
            traffic,
        }
    }

    /// Applies the image to the shards, with the placements that follow from it. The caller may already have
    /// the `changes` since the last call.
    pub(crate) async fn apply_image(
        &mut self,
        image: &ClusterImage,
        placed: &Placed,
        changes: Option<Changes>,
    ) -> Result<(), ShardStopped> {
        let before = match self.applied_image.take() {
            Some(before) => before,
            None => {
                self.rename_strays(image, placed).await?;
                if is_being_added(image, self.settings.node_id) {
                    self.added = AddedReplicas::load(&self.dir.disk).await;
                }
                ClusterImage::new(image.cluster_id().clone())
            }
        };
        let mut changes = changes.unwrap_or_else(|| image.changes_since(&before));
        self.leave(&before, &changes.partitions, placed).await?;
        changes.partitions.retain(|change| self.held.contains(&change.key));
        self.close_outdated(image, &changes.partitions).await?;
        self.configure(&before, image, &changes).await?;
        self.send_producer_expiration(image).await?;
        self.send_eligible_brokers(image).await?;
        self.assign(image, &changes.partitions).await?;
        self.replace_outdated(image).await?;
        // From here on, a directory with that name belongs to the newly assigned partition.
        self.pending_deletion
            .retain(|name, _| key_of(image, name).is_none_or(|key| !self.held.contains(&key)));
        self.applied_image = Some(image.clone());
        Ok(())
    }

    /// Updates the set of held replicas. Closes the logs of removed replicas and of corrupt replicas marked
    /// as lost, and renames the directories of the removed ones.
    async fn leave(
        &mut self,
        before: &ClusterImage,
        changes: &[PartitionChange],
        placed: &Placed,
    ) -> Result<(), ShardStopped> {
        let (me, mut leaving) = (self.settings.node_id, Vec::new());
        for change in changes {
            let is_replica = change.after.as_ref().is_some_and(|partition| partition.is_replica(me));
            let is_removed = !is_replica || placed.dir_of(change.key) != Some(self.index);
            if is_removed {
                self.added.forget(change.key);
                if !self.held.remove(&change.key) {
                    continue;
                }
                let may_be_needed = is_replica || !is_clean_removal(change, me) || lowers_factor(change);
                let delay_ms = match change.after {
                    Some(_) => 0,
                    None => {
                        tiered_topics::log_config(before, &change.topic, &self.settings).file_delete_delay_ms
                    }
                };
                let removed =
                    RemovedDir { topic: change.key.topic, may_be_needed, is_duplicate: false, delay_ms };
                self.pending_deletion.insert(name_of(change), removed);
            } else if self.held.insert(change.key) || !self.is_given_up(change).await? {
                continue;
            }
            let (done, left) = oneshot::channel();
            let removal = RemoveReplica { partition: change.key, is_corrupt: !is_removed, done };
            self.send(change.key, Message::RemoveReplica(removal)).await?;
            leaving.push(left);
        }
        if !leaving.is_empty() {
            self.wait_all(leaving).await?;
            self.traffic.with(TopicStatsRegistry::sweep);
        }
        self.delete_pending().await
    }

    /// Finds the old logs of the replicas that are being added, and closes those that must be renamed.
    async fn close_outdated(
        &mut self,
        image: &ClusterImage,
        changes: &[PartitionChange],
    ) -> Result<(), ShardStopped> {
        let me = self.settings.node_id;
        let mut unconfirmed = Vec::new();
        for change in changes {
            let is_compacted =
                || tiered_topics::log_config(image, &change.topic, &self.settings).cleanup.compact;
            if self.added.may_be_outdated(change, me, is_compacted) {
                unconfirmed.push(change);
            }
        }
        if unconfirmed.is_empty() {
            return Ok(());
        }
        // Without a listing, each replica may have an old log.
        let dirs = dir_rename::dirs(&self.dir.disk).await.ok();
        let mut closing = Vec::new();
        for change in unconfirmed {
            if dirs.as_ref().is_some_and(|dirs| !dirs.contains(&name_of(change).to_string())) {
                self.added.starts_empty(change);
            } else if self.added.has_old_log(change) {
                let (done, closed) = oneshot::channel();
                let removal = RemoveReplica { partition: change.key, is_corrupt: false, done };
                self.send(change.key, Message::RemoveReplica(removal)).await?;
                closing.push(closed);
            }
        }
        self.wait_all(closing).await
    }

    /// Renames the old logs of added replicas, assigns those replicas, and checkpoints the copies.
    async fn replace_outdated(&mut self, image: &ClusterImage) -> Result<(), ShardStopped> {
        if !self.added.outdated.is_empty() {
            let names = self.added.outdated.values().map(name_of).collect();
            let target = RenameTo::Removed { wall_ms: self.rt.wall_ms() };
            let renamed = dir_rename::rename_dirs(&self.dir.disk, &self.dir.checkpoints, names, target).await;
            self.dir.set_aside.wake();
            if renamed.is_err() {
                return self.handle_rename_result(renamed);
            }
            let changes = Vec::from_iter(std::mem::take(&mut self.added.outdated).into_values());
            for change in &changes {
                self.rt.report(Event::Left { partition: change.key });
                self.added.starts_empty(change);
            }
            self.assign(image, &changes).await?;
        }
        match self.added.save(&self.dir.disk).await {
            Err(error) if !error.is_shortage() => {
                error!(%error, "cannot checkpoint the replicas that are being added");
                Err(self.fail_dir())
            }
            // After a full disk, the next image repeats the write.
            _ => Ok(()),
        }
    }

    /// Whether an open log is corrupt and the controller has marked it as lost
    /// (`replication::replica_repair`). No shard has seen the new epoch yet, so the old log was never used in
    /// it.
    async fn is_given_up(&self, change: &PartitionChange) -> Result<bool, ShardStopped> {
        if !is_marked_lost(change, self.settings.node_id) {
            return Ok(false);
        }
        let (reply, response) = oneshot::channel();
        self.send(change.key, Message::CheckCorrupt(change.key, reply)).await?;
        response.await.map_err(|_| ShardStopped)
    }

    fn fail_dir(&self) -> ShardStopped {
        if self.dir.failure.fail(OfflineReason::WriteFailed) {
            self.rt.report(Event::Fenced(OfflineReason::WriteFailed));
        }
        ShardStopped
    }

    /// Sends the roles of the changed partitions to the shards, and waits until the logs that this broker
    /// leads are open. It skips the replicas whose old logs are not renamed yet.
    pub(super) async fn assign(
        &mut self,
        image: &ClusterImage,
        changes: &[PartitionChange],
    ) -> Result<(), ShardStopped> {
        let me = self.settings.node_id;
        let (mut leaders, mut followers) = (Vec::new(), Vec::new());
        for PartitionChange { key, topic, after, .. } in changes {
            let Some(partition) = after.as_ref().filter(|partition| partition.is_replica(me)) else {
                continue;
            };
            if self.added.outdated.contains_key(key) {
                continue;
            }
            let role = if partition.leader == Some(me) { &mut leaders } else { &mut followers };
            role.push((key, topic, partition));
        }
        let mut configs = BTreeMap::new();
        let mut leading = Vec::with_capacity(leaders.len());
        // Leaders first, because clients are waiting for them.
        for (key, topic, partition) in leaders.into_iter().chain(followers) {
            let resolve = || {
                (
                    tiered_topics::log_config(image, topic, &self.settings),
                    tiered_topics::is_tiered(image, topic),
                )
            };
            let (config, is_tiered) = configs.entry(topic).or_insert_with(resolve).clone();
            let (epoch, leader) = (partition.leader_epoch, partition.leader);
            let role = if leader == Some(me) {
                let min = config.min_insync_replicas as usize;
                let isr =
                    Isr::new(&partition.replicas, &partition.isr, min).with_cap(partition.min_isr_cap());
                Role::Leader(Leadership { epoch, isr, partition_epoch: partition.partition_epoch })
            } else {
                Role::Follower { epoch, leader }
            };
            let (done, opened) = oneshot::channel();
            let (topic, has_others) = (topic.clone(), partition.replicas.len() > 1);
            let is_lost = partition.directory(me) == Some(DirectoryId::LOST);
            let traffic = self.traffic.with(|traffic| traffic.get_or_create(key.topic, &topic));
            let assignment = AssignReplica {
                partition: *key,
                topic,
                role,
                has_others,
                is_lost,
                config,
                is_tiered,
                traffic,
                done,
            };
            self.send(*key, Message::AssignReplica(Box::new(assignment))).await?;
            if leader == Some(me) {
                leading.push(opened);
            }
        }
        self.traffic.with(TopicStatsRegistry::publish);
        self.wait_all(leading).await
    }

    pub(super) async fn send(&self, key: PartitionKey, message: Message) -> Result<(), ShardStopped> {
        if self.shards.send(self.shards.shard_of(key), message).await { Ok(()) } else { Err(ShardStopped) }
    }

    /// Waits for the shards' replies.
    async fn wait_all(&self, responses: Vec<ShardReply>) -> Result<(), ShardStopped> {
        for response in responses {
            match response.await {
                Ok(Ok(())) => {}
                Ok(Err(_)) | Err(_) => return Err(ShardStopped),
            }
        }
        Ok(())
    }
}

/// Whether the controller has begun a leader epoch with the replica on `me` marked as lost. That replica can
/// then neither be elected nor count towards a commit.
fn is_marked_lost(PartitionChange { before, after, .. }: &PartitionChange, me: BrokerId) -> bool {
    let (Some(before), Some(after)) = (before, after) else { return false };
    let counted = [&after.isr, &after.elr, &after.last_known_elr];
    before.is_replica(me)
        && after.directory(me) == Some(DirectoryId::LOST)
        && after.leader_epoch > before.leader_epoch
        && !counted.iter().any(|members| members.contains(&me))
}

/// Whether the topic was deleted, or a single change has removed the replica on `me` from an ISR whose other
/// members have all committed records.
fn is_clean_removal(PartitionChange { before, after, .. }: &PartitionChange, me: BrokerId) -> bool {
    let (Some(before), Some(after)) = (before, after) else { return true };
    before.isr.contains(&me)
        && before.leader.is_some()
        && after.leader.is_some()
        && after.partition_epoch.0 == before.partition_epoch.0 + 1
        && after.recovery == LeaderRecovery::Recovered
}

/// Whether the replication factor was lowered. The replicas that stay may have damage that no read has found
/// yet, whereas a move has just verified every batch of its new copy.
fn lowers_factor(PartitionChange { before, after, .. }: &PartitionChange) -> bool {
    let (Some(before), Some(after)) = (before, after) else { return false };
    after.replication_factor() < before.replication_factor()
}

/// Whether a reassignment is adding a replica to this broker.
fn is_being_added(image: &ClusterImage, me: BrokerId) -> bool {
    image.partitions_moving().any(|key| image.partition(key).is_some_and(|it| it.adding.contains(&me)))
}

fn name_of(change: &PartitionChange) -> PartitionName {
    PartitionName::new(&*change.topic, change.key.index)
}

/// The key that the partition with this name would have in the image.
pub(super) fn key_of(image: &ClusterImage, name: &PartitionName) -> Option<PartitionKey> {
    Some(image.topic_named(&name.topic)?.key(name.index))
}

#[cfg(test)]
#[path = "local_replicas_test.rs"]
mod tests;
