//! Local replicas: opens, closes and reconfigures the partitions of one log directory to match the metadata
//! image. `log_dirs` chooses each replica's directory.
//!
//! ```text
//! first image with this incarnation ─▶ unassigned directories are renamed ─▶ shards open logs
//! every later image ─▶ shards close removed logs ─▶ their directories are renamed ─▶ shards open logs
//! ```
//!
//! The directory of a deleted topic is deleted, and so is that of a replica that was in sync at its removal.
//! Any other removed replica is first compared with the leader (`replication::removed_replicas`), as is the
//! old log of a replica that is added again (`added_replicas`). A directory of an unknown topic is a stray
//! and is kept for the operator. A corrupt log that the controller has marked as lost is closed and assigned
//! again, for its repair (`replication::replica_repair`).
//!
//! The steps run in order, so a directory name has one user at a time, and a recreated topic starts empty.
//! Nothing is done until the image has this incarnation, because an earlier image may be older than the data
//! on disk. A deletion may use the whole disk reserve, and is retried every second if that is not enough.
//! Until then, a shard that opens a log under that name renames the old directory itself.

use super::added_replicas::AddedReplicas;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::replica::messages::{AssignReplica, RemoveReplica, Role};
use crate::storage::dir_rename;
use crate::storage::dir_rename::{DirOwner, RenameTo};
use crate::storage::disk_full::DiskFullReporter;
use crate::storage::log_dir::LogDir;
use crate::storage::placements::Placed;
use crate::storage::tiered_topics;
use crate::support::topic_stats::TopicStatsRegistry;
use controller::{
    Changes, ClusterImage, ConfigResource, LeaderRecovery, METADATA_TOPIC, PartitionChange, ResourceKind,
};
use log::PartitionName;
use model::config::{BrokerSettings, TopicConfig};
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey, TopicId};
use protocol::ErrorCode;
use replica::{Isr, Leadership};
use runtime::internal::Event;
use runtime::{DiskError, DiskErrorKind, OfflineReason, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::Locked;
use tokio::sync::oneshot;
use tracing::{error, warn};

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
        self.leave(&changes.partitions, placed).await?;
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

    /// Sends the brokers eligible for an ISR to the shards, if they have changed.
    async fn send_eligible_brokers(&mut self, image: &ClusterImage) -> Result<(), ShardStopped> {
        let eligible = image.brokers().filter(|broker| !broker.fenced && !broker.in_controlled_shutdown);
        let brokers: BTreeMap<_, _> = eligible.map(|broker| (broker.id, broker.epoch)).collect();
        if brokers == *self.brokers {
            return Ok(());
        }
        self.brokers = Arc::new(brokers);
        self.broadcast(|| Message::Brokers(self.brokers.clone())).await
    }

    /// Sends `producer.id.expiration.ms` to the shards, if it has changed.
    async fn send_producer_expiration(&mut self, image: &ClusterImage) -> Result<(), ShardStopped> {
        let BrokerSettings { node_id, given, .. } = &self.settings;
        let after = image.layers_below(*node_id, given).broker_value("producer.id.expiration.ms");
        let after_ms = after.expect("a config with a default").number().max(0) as u64;
        if std::mem::replace(&mut self.producer_expiration_ms, after_ms) == after_ms {
            return Ok(());
        }
        self.broadcast(|| Message::SetProducerExpiration(after_ms)).await
    }

    async fn broadcast(&self, message: impl Fn() -> Message) -> Result<(), ShardStopped> {
        for shard in 0..self.shards.count() {
            if !self.shards.send(shard, message()).await {
                return Err(ShardStopped);
            }
        }
        Ok(())
    }

    /// Updates the set of held replicas. Closes the logs of removed replicas and of corrupt replicas marked
    /// as lost, and renames the directories of the removed ones.
    async fn leave(&mut self, changes: &[PartitionChange], placed: &Placed) -> Result<(), ShardStopped> {
        let (me, mut leaving) = (self.settings.node_id, Vec::new());
        for change in changes {
            let is_replica = change.after.as_ref().is_some_and(|partition| partition.is_replica(me));
            let is_removed = !is_replica || placed.dir_of(change.key) != Some(self.index);
            if is_removed {
                self.added.forget(change.key);
                if !self.held.remove(&change.key) {
                    continue;
                }
                let may_be_needed = is_replica || !is_clean_removal(change, me);
                let removed = RemovedDir { topic: change.key.topic, may_be_needed, is_duplicate: false };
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
            let is_compacted = || config(&self.settings, image, &change.topic).cleanup.compact;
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
            Err(error) if error.kind != DiskErrorKind::NoSpace => {
                error!(%error, "cannot checkpoint the replicas that are being added");
                Err(self.fail_dir())
            }
            // After a full disk, the next image repeats the write.
            _ => Ok(()),
        }
    }

    /// Whether a full disk has prevented a rename.
    pub(crate) fn has_pending_renames(&self) -> bool {
        !self.pending_deletion.is_empty() || !self.added.outdated.is_empty()
    }

    /// Repeats the renames that a full disk has prevented.
    pub(crate) async fn retry_renames(&mut self) -> Result<(), ShardStopped> {
        self.delete_pending().await?;
        let Some(image) = self.applied_image.clone() else { return Ok(()) };
        self.replace_outdated(&image).await
    }

    /// Renames the directories of removed replicas for deletion, if there are any.
    async fn delete_pending(&mut self) -> Result<(), ShardStopped> {
        if self.pending_deletion.is_empty() {
            return Ok(());
        }
        let renamed = self.delete_removed().await;
        self.handle_rename_result(renamed)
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

    async fn delete_removed(&mut self) -> Result<(), DiskError> {
        let (mut deleted, mut compared) = (Vec::new(), Vec::new());
        for (name, RemovedDir { topic, may_be_needed, .. }) in &self.pending_deletion {
            // The directory now belongs to another topic.
            if matches!(dir_rename::owner(&self.dir.disk, name).await?, DirOwner::Topic(owner) if owner != *topic)
            {
                continue;
            }
            if *may_be_needed { &mut compared } else { &mut deleted }.push(name.clone());
        }
        self.rename_with_reserve(deleted, RenameTo::Deleted).await?;
        self.dir.deleter.wake();
        if !compared.is_empty() {
            let renamed =
                self.rename_with_reserve(compared, RenameTo::Removed { wall_ms: self.rt.wall_ms() }).await;
            self.dir.set_aside.wake();
            renamed?;
        }
        for (name, RemovedDir { topic, is_duplicate, .. }) in std::mem::take(&mut self.pending_deletion) {
            if !is_duplicate {
                self.rt.report(Event::Left { partition: PartitionKey { topic, index: name.index } });
            }
        }
        Ok(())
    }

    async fn rename_with_reserve(
        &self,
        names: Vec<PartitionName>,
        target: RenameTo,
    ) -> Result<(), DiskError> {
        loop {
            match dir_rename::rename_dirs(&self.dir.disk, &self.dir.checkpoints, names.clone(), target).await
            {
                Err(error) if self.dir.space.release_for(&error).await => {}
                renamed => return renamed,
            }
        }
    }

    /// Renames the directories of partitions that are not assigned to this log directory. A directory whose
    /// name is assigned is checked when its log is opened.
    async fn rename_strays(&mut self, image: &ClusterImage, placed: &Placed) -> Result<(), ShardStopped> {
        let renamed = async {
            let strays = self.strays(image, placed).await?;
            dir_rename::rename_dirs(&self.dir.disk, &self.dir.checkpoints, strays, RenameTo::Stray).await?;
            if self.pending_deletion.is_empty() { Ok(()) } else { self.delete_removed().await }
        };
        let renamed = renamed.await;
        self.handle_rename_result(renamed)
    }

    /// Returns the directories of unknown topics. Those of existing topics without a replica here are queued
    /// for deletion.
    async fn strays(
        &mut self,
        image: &ClusterImage,
        placed: &Placed,
    ) -> Result<Vec<PartitionName>, DiskError> {
        let me = self.settings.node_id;
        let disk = &self.dir.disk;
        let mut strays = Vec::new();
        for dir in dir_rename::dirs(disk).await? {
            let Some(name) = PartitionName::from_dir(&dir).filter(|name| name.topic != METADATA_TOPIC) else {
                continue;
            };
            let own =
                key_of(image, &name).filter(|key| image.partition(*key).is_some_and(|it| it.is_replica(me)));
            if own.is_some_and(|key| placed.dir_of(key).is_none_or(|dir| dir == self.index)) {
                continue;
            }
            match dir_rename::owner(disk, &name).await? {
                DirOwner::Topic(topic) if image.topic(topic).is_some() => {
                    let is_duplicate = own.is_some();
                    self.pending_deletion
                        .insert(name, RemovedDir { topic, may_be_needed: true, is_duplicate });
                }
                _ => strays.push(name),
            }
        }
        Ok(strays)
    }

    /// Handles the result of a rename. A full disk is tolerated; any other error fails the log directory.
    fn handle_rename_result(&mut self, renamed: Result<(), DiskError>) -> Result<(), ShardStopped> {
        match renamed {
            Ok(()) => Ok(()),
            Err(error) if error.kind == DiskErrorKind::NoSpace => {
                if self.full.record(self.rt.now(), &error) {
                    warn!(%error, "cannot rename partition directories: {}; will retry", error.shortage());
                }
                Ok(())
            }
            Err(error) => {
                error!(%error, "cannot rename partition directories");
                Err(self.fail_dir())
            }
        }
    }

    fn fail_dir(&self) -> ShardStopped {
        if self.dir.failure.fail(OfflineReason::WriteFailed) {
            self.rt.report(Event::Fenced(OfflineReason::WriteFailed));
        }
        ShardStopped
    }

    /// Sends new configs for the partitions that are otherwise unchanged. For the others, `assign` sends the
    /// config with the change.
    async fn configure(
        &self,
        before: &ClusterImage,
        image: &ClusterImage,
        changes: &Changes,
    ) -> Result<(), ShardStopped> {
        let all = reconfigured(&self.settings, before, image, changes);
        for (key, config) in all.into_iter().filter(|(key, _)| self.held.contains(key)) {
            self.send(key, Message::Configure(key, Box::new(config))).await?;
        }
        Ok(())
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
            let resolve = || (config(&self.settings, image, topic), tiered_topics::is_tiered(image, topic));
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

fn config(
    BrokerSettings { node_id, given, .. }: &BrokerSettings,
    image: &ClusterImage,
    topic: &str,
) -> TopicConfig {
    image.topic_config(topic, *node_id, given)
}

/// The local partitions whose configs changed and nothing else, with the new configs. The others are excluded
/// because a leader must never apply a new `min.insync.replicas` to an old ISR (`replica`'s `membership`).
fn reconfigured(
    settings: &BrokerSettings,
    before: &ClusterImage,
    image: &ClusterImage,
    Changes { configs: changed, partitions, .. }: &Changes,
) -> Vec<(PartitionKey, TopicConfig)> {
    if changed.is_empty() {
        return Vec::new();
    }
    let me = settings.node_id;
    let of_topics = changed.iter().filter(|resource| resource.kind == ResourceKind::Topic);
    let mut names: BTreeSet<&str> = of_topics.map(|resource| &*resource.name).collect();
    // The balancer's state changes often, and is the default of no topic config.
    let differs = |resource: &ConfigResource| {
        let [old, new] = [before, image].map(|it| it.overrides(resource).iter());
        let matters = |(name, _): &(&Arc<str>, _)| !name.starts_with(balancer::PREFIX);
        changed.contains(resource) && !old.filter(matters).eq(new.filter(matters))
    };
    if [ConfigResource::cluster(), ConfigResource::broker(me)].iter().any(differs) {
        names = image.topics().map(|topic| &*topic.name).collect();
    }
    let changed_partitions: BTreeSet<PartitionKey> = partitions.iter().map(|change| change.key).collect();
    let mut found = Vec::new();
    for topic in names.into_iter().filter_map(|name| image.topic_named(name)) {
        let config_now = config(settings, image, &topic.name);
        if before.topic(topic.id).is_none() || config_now == config(settings, before, &topic.name) {
            continue;
        }
        let held = topic.partitions.iter().filter(|(_, partition)| partition.is_replica(me));
        let same = held.map(|(index, _)| topic.key(*index)).filter(|key| !changed_partitions.contains(key));
        found.extend(same.map(|key| (key, config_now.clone())));
    }
    found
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
