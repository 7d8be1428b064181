//! Local replicas: opens, closes and reconfigures this broker's partitions to match the metadata image.
//!
//! ```text
//! first image with this incarnation ─▶ unassigned directories are renamed ─▶ shards open logs
//! every later image ─▶ shards close removed logs ─▶ their directories are renamed ─▶ shards open logs
//! ```
//!
//! A directory of an existing topic whose replica has moved elsewhere is deleted. One of an unknown topic is
//! a stray and is kept for the operator. A corrupt log that other replicas have in full (`damage`) is closed,
//! quarantined and replicated again.
//!
//! The steps run in order, so a directory name has one user at a time, and a recreated topic starts empty.
//! Nothing is done until the image has this incarnation, because an earlier image may be older than the data
//! on disk. A rename that fails on a full disk is retried with the next image. Until then, a shard that opens
//! a log under that name renames the old directory itself.

use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::replica::messages::{Hold, Leave, Role};
use crate::storage::checkpoints::Checkpoints;
use crate::storage::dir_deletion::Removals;
use crate::storage::dir_failure::Fences;
use crate::storage::dir_rename;
use crate::storage::dir_rename::Owner;
use crate::support::topic_stats::Topics;
use controller::{
    Changes, ClusterImage, ConfigResource, Fate, METADATA_TOPIC, Partition, PartitionChange, ResourceKind,
};
use log::{Aside, PartitionName};
use model::config::{BrokerSettings, TopicConfig};
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey, TopicId};
use protocol::ErrorCode;
use replica::{Isr, Leadership};
use runtime::{DiskError, DiskErrorKind, Event, Fence, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::oneshot;
use tracing::{error, warn};

/// This broker's replicas, and the handles needed to change them.
pub struct Holdings<R: Runtime> {
    pub(crate) rt: R,
    pub(crate) settings: BrokerSettings,
    pub(crate) shards: Shards,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) fences: Fences,
    pub(crate) removals: Removals,
    /// The last image applied to the shards; `None` until an image has this incarnation.
    pub(crate) told: Option<ClusterImage>,
    /// The brokers eligible for an ISR, as last sent to the shards.
    pub(crate) brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    /// `producer.id.expiration.ms`, as last sent to the shards.
    pub(crate) forget_after_ms: u64,
    /// Removed partitions whose directories may still exist. Bound: the partitions that this broker had.
    pub(crate) going: BTreeMap<PartitionName, TopicId>,
    /// The per-topic counters that the shards update.
    pub(crate) traffic: Topics,
}

/// A shard has stopped or failed, so the process is ending.
pub(crate) struct Ended;

type Answer = oneshot::Receiver<Result<(), ErrorCode>>;

impl<R: Runtime> Holdings<R> {
    /// Creates the state of a broker with no open replica, and starts the task that deletes directories.
    pub fn start(
        rt: &R,
        settings: &BrokerSettings,
        shards: &Shards,
        checkpoints: &Checkpoints,
        fences: &Fences,
    ) -> Holdings<R> {
        Holdings {
            rt: rt.clone(),
            settings: settings.clone(),
            shards: shards.clone(),
            checkpoints: checkpoints.clone(),
            fences: fences.clone(),
            removals: Removals::start(rt, fences.clone()),
            told: None,
            brokers: Arc::default(),
            forget_after_ms: settings.producers.expiration_ms,
            going: BTreeMap::new(),
            traffic: Topics::default(),
        }
    }

    /// Applies the image to the shards.
    pub(crate) async fn become_as(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let before = match self.told.take() {
            Some(before) => before,
            None => {
                self.set_strays_aside(image).await?;
                ClusterImage::new(image.cluster_id().clone())
            }
        };
        let changes = image.changes_since(&before);
        self.leave(&changes.partitions).await?;
        self.configure(&before, image, &changes).await?;
        self.tell_forget_after(image).await?;
        self.tell_brokers(image).await?;
        self.hold(image, &changes.partitions).await?;
        // From here on, a directory with that name belongs to the newly assigned partition.
        let me = self.settings.node_id;
        self.going.retain(|name, _| held(image, name).is_none_or(|partition| !partition.is_replica(me)));
        self.told = Some(image.clone());
        Ok(())
    }

    /// Sends the brokers eligible for an ISR to the shards, if they have changed.
    async fn tell_brokers(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let eligible = image.brokers().filter(|broker| !broker.fenced && !broker.in_controlled_shutdown);
        let brokers: BTreeMap<_, _> = eligible.map(|broker| (broker.id, broker.epoch)).collect();
        if brokers == *self.brokers {
            return Ok(());
        }
        self.brokers = Arc::new(brokers);
        self.tell_all(|| Message::Brokers(self.brokers.clone())).await
    }

    /// Sends `producer.id.expiration.ms` to the shards, if it has changed.
    async fn tell_forget_after(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let BrokerSettings { node_id, given, .. } = &self.settings;
        let after = image.layers_below(*node_id, given).broker_value("producer.id.expiration.ms");
        let after_ms = after.expect("a config with a default").number().max(0) as u64;
        if std::mem::replace(&mut self.forget_after_ms, after_ms) == after_ms {
            return Ok(());
        }
        self.tell_all(|| Message::ForgetAfter(after_ms)).await
    }

    async fn tell_all(&self, message: impl Fn() -> Message) -> Result<(), Ended> {
        for shard in 0..self.shards.count() {
            if !self.shards.send(shard, message()).await {
                return Err(Ended);
            }
        }
        Ok(())
    }

    /// Closes the logs of removed replicas and of corrupt replicas marked as lost, and renames their
    /// directories.
    async fn leave(&mut self, changes: &[PartitionChange]) -> Result<(), Ended> {
        let (mut leaving, mut damaged) = (Vec::new(), Vec::new());
        for change in changes {
            let name = || PartitionName::new(&*change.topic, change.key.index);
            if change.fate(self.settings.node_id) == Some(Fate::Lost) {
                self.going.insert(name(), change.key.topic);
            } else if self.is_given_up(change).await? {
                damaged.push((name(), change.key));
            } else {
                continue;
            }
            let (done, left) = oneshot::channel();
            self.send(change.key, Message::Leave(Leave { partition: change.key, done })).await?;
            leaving.push(left);
        }
        if !leaving.is_empty() {
            self.all(leaving).await?;
            self.traffic.sweep();
        }
        self.set_damaged_aside(damaged).await?;
        if self.going.is_empty() {
            return Ok(());
        }
        let set_aside = self.set_gone_aside().await;
        self.judge(set_aside)
    }

    /// Whether a log is corrupt and the controller has marked it as lost (`damage`). No shard has seen the
    /// new epoch yet, so the old log was never used in it.
    async fn is_given_up(&self, change: &PartitionChange) -> Result<bool, Ended> {
        if !counts_no_more(change, self.settings.node_id) {
            return Ok(false);
        }
        let (reply, answer) = oneshot::channel();
        let message = Message::Damaged { partition: change.key, is_new: false, reply };
        self.send(change.key, message).await?;
        answer.await.map_err(|_| Ended)
    }

    /// Quarantines closed corrupt logs, so that `assign` creates empty ones. If the disk is full, they are
    /// reopened as they are.
    async fn set_damaged_aside(&self, damaged: Vec<(PartitionName, PartitionKey)>) -> Result<(), Ended> {
        let (names, keys): (Vec<_>, Vec<_>) = damaged.into_iter().unzip();
        let set_aside = dir_rename::set_aside(self.rt.disk(), &self.checkpoints, names, Aside::Damaged).await;
        if set_aside.is_ok() {
            keys.into_iter().for_each(|partition| self.rt.observe(Event::Left { partition }));
        }
        self.judge(set_aside)
    }

    async fn set_gone_aside(&mut self) -> Result<(), DiskError> {
        let disk = self.rt.disk();
        let mut names = Vec::new();
        for (name, topic) in &self.going {
            // The directory now belongs to another topic.
            if matches!(dir_rename::owner(disk, name).await?, Owner::Topic(owner) if owner != *topic) {
                continue;
            }
            names.push(name.clone());
        }
        dir_rename::set_aside(disk, &self.checkpoints, names, Aside::Deleted).await?;
        for (name, topic) in std::mem::take(&mut self.going) {
            self.rt.observe(Event::Left { partition: PartitionKey { topic, index: name.index } });
        }
        self.removals.wake();
        Ok(())
    }

    /// Renames the directories of partitions that are not assigned to this broker. A directory whose name is
    /// assigned is checked when its log is opened.
    async fn set_strays_aside(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let set_aside = async {
            let strays = self.strays(image).await?;
            dir_rename::set_aside(self.rt.disk(), &self.checkpoints, strays, Aside::Stray).await?;
            if self.going.is_empty() { Ok(()) } else { self.set_gone_aside().await }
        };
        let set_aside = set_aside.await;
        self.judge(set_aside)
    }

    /// Returns the directories of unknown topics. Those of existing topics without a replica here are queued
    /// for deletion.
    async fn strays(&mut self, image: &ClusterImage) -> Result<Vec<PartitionName>, DiskError> {
        let me = self.settings.node_id;
        let disk = self.rt.disk();
        let mut strays = Vec::new();
        for dir in dir_rename::dirs(disk).await? {
            let Some(name) = PartitionName::from_dir(&dir).filter(|name| name.topic != METADATA_TOPIC) else {
                continue;
            };
            if held(image, &name).is_some_and(|partition| partition.is_replica(me)) {
                continue;
            }
            match dir_rename::owner(disk, &name).await? {
                Owner::Topic(topic) if image.topic(topic).is_some() => drop(self.going.insert(name, topic)),
                _ => strays.push(name),
            }
        }
        Ok(strays)
    }

    /// Handles the result of a rename. A full disk is tolerated; any other error fails the log directory.
    fn judge(&self, set_aside: Result<(), DiskError>) -> Result<(), Ended> {
        match set_aside {
            Ok(()) => Ok(()),
            Err(error) if error.kind == DiskErrorKind::NoSpace => {
                warn!(%error, "no space to set directories aside");
                Ok(())
            }
            Err(error) => {
                error!(%error, "directories can't be set aside");
                if self.fences.fence(Fence::WriteFailed) {
                    self.rt.observe(Event::Fenced(Fence::WriteFailed));
                }
                Err(Ended)
            }
        }
    }

    /// Sends new configs for the partitions that are otherwise unchanged. For the others, `assign` sends the
    /// config with the change.
    async fn configure(
        &self,
        before: &ClusterImage,
        image: &ClusterImage,
        changes: &Changes,
    ) -> Result<(), Ended> {
        super::ignored_configs::report(&self.settings, before, image, &changes.configs);
        for (key, config) in reconfigured(&self.settings, before, image, changes) {
            self.send(key, Message::Configure(key, Box::new(config))).await?;
        }
        Ok(())
    }

    /// Sends the roles of the changed partitions to the shards, and waits until the logs that this broker
    /// leads are open.
    async fn hold(&mut self, image: &ClusterImage, changes: &[PartitionChange]) -> Result<(), Ended> {
        let me = self.settings.node_id;
        let (mut leaders, mut followers) = (Vec::new(), Vec::new());
        for PartitionChange { key, topic, after, .. } in changes {
            let Some(partition) = after.as_ref().filter(|partition| partition.is_replica(me)) else {
                continue;
            };
            let role = if partition.leader == Some(me) { &mut leaders } else { &mut followers };
            role.push((key, topic, partition));
        }
        let mut configs = BTreeMap::new();
        let mut leading = Vec::with_capacity(leaders.len());
        // Leaders first, because clients are waiting for them.
        for (key, topic, partition) in leaders.into_iter().chain(followers) {
            let config = configs.entry(topic).or_insert_with(|| config(&self.settings, image, topic)).clone();
            let (epoch, leader) = (partition.leader_epoch, partition.leader);
            let role = if leader == Some(me) {
                let min = config.min_insync_replicas as usize;
                let isr = Isr::new(&partition.replicas, &partition.isr, min);
                Role::Leader(Leadership { epoch, isr, partition_epoch: partition.partition_epoch })
            } else {
                Role::Follower { epoch, leader }
            };
            let (done, opened) = oneshot::channel();
            let (topic, has_others) = (topic.clone(), partition.replicas.len() > 1);
            let traffic = self.traffic.of(key.topic);
            let hold = Hold { partition: *key, topic, role, has_others, config, traffic, done };
            self.send(*key, Message::Hold(Box::new(hold))).await?;
            if leader == Some(me) {
                leading.push(opened);
            }
        }
        self.all(leading).await
    }

    async fn send(&self, key: PartitionKey, message: Message) -> Result<(), Ended> {
        if self.shards.send(self.shards.of(key), message).await { Ok(()) } else { Err(Ended) }
    }

    /// Waits for the shards' replies.
    async fn all(&self, answers: Vec<Answer>) -> Result<(), Ended> {
        for answer in answers {
            match answer.await {
                Ok(Ok(())) => {}
                Ok(Err(_)) | Err(_) => return Err(Ended),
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
    let ours = [ConfigResource::cluster(), ConfigResource::broker(me)];
    if changed.iter().any(|resource| ours.contains(resource)) {
        names = image.topics().map(|topic| &*topic.name).collect();
    }
    let otherwise: BTreeSet<PartitionKey> = partitions.iter().map(|change| change.key).collect();
    let mut found = Vec::new();
    for topic in names.into_iter().filter_map(|name| image.topic_named(name)) {
        let config_now = config(settings, image, &topic.name);
        if before.topic(topic.id).is_none() || config_now == config(settings, before, &topic.name) {
            continue;
        }
        let held = topic.partitions.iter().filter(|(_, partition)| partition.is_replica(me));
        let same = held.map(|(index, _)| topic.key(*index)).filter(|key| !otherwise.contains(key));
        found.extend(same.map(|key| (key, config_now.clone())));
    }
    found
}

/// Whether the controller has begun a leader epoch with the replica on `me` marked as lost. That replica can
/// then neither be elected nor count towards a commit.
fn counts_no_more(PartitionChange { before, after, .. }: &PartitionChange, me: BrokerId) -> bool {
    let (Some(before), Some(after)) = (before, after) else { return false };
    let counted = [&after.isr, &after.elr, &after.last_known_elr];
    before.is_replica(me)
        && after.directory(me) == Some(DirectoryId::LOST)
        && after.leader_epoch > before.leader_epoch
        && !counted.iter().any(|members| members.contains(&me))
}

/// The partition with this name in the image.
fn held<'a>(image: &'a ClusterImage, name: &PartitionName) -> Option<&'a Arc<Partition>> {
    image.topic_named(&name.topic)?.partition(name.index)
}

#[cfg(test)]
#[path = "local_replicas_test.rs"]
mod tests;
