//! What this broker holds: the partitions of which it has a replica, and the directories of those that it has no more.
//!
//! ```text
//! first image with this incarnation in it ─▶ what is here and should not be is set aside ─▶ shards hold
//! every later image ─▶ shards leave ─▶ what is gone is set aside ─▶ shards hold
//! ```
//!
//! What is left of a topic that exists, and was moved elsewhere meanwhile, is removed; what is of no known topic is a stray, and
//! kept for whoever may want it. So is a damaged log that others have whole (`damage`): it is left, set aside, and held anew.
//!
//! One step after the other, so that a name has one user: a topic that is created again under its name finds nothing there.
//! Before this incarnation is in the image, the image may be older than what is on disk, and nothing is done. What can't be
//! set aside for want of space is tried again with the next image; until then, whoever opens a log under the name sets
//! aside what is there.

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

/// What the broker holds, and the ways to change it.
pub struct Holdings<R: Runtime> {
    pub(crate) rt: R,
    pub(crate) settings: BrokerSettings,
    pub(crate) shards: Shards,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) fences: Fences,
    pub(crate) removals: Removals,
    /// What shards have been told: empty until this incarnation is in an image.
    pub(crate) told: Option<ClusterImage>,
    /// The brokers that may be in an ISR, as shards have been told.
    pub(crate) brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    /// `producer.id.expiration.ms`, likewise.
    pub(crate) forget_after_ms: u64,
    /// Partitions that are gone and whose directories may still be there. Bound: partitions that this broker had.
    pub(crate) going: BTreeMap<PartitionName, TopicId>,
    /// What shards count of topics.
    pub(crate) traffic: Topics,
}

/// A shard has stopped, or could not do what it was told: the process is at its end.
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

    /// Makes this broker what the image says that it is.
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
        // From here on the log that is opened under the name is another's.
        let me = self.settings.node_id;
        self.going.retain(|name, _| held(image, name).is_none_or(|partition| !partition.is_replica(me)));
        self.told = Some(image.clone());
        Ok(())
    }

    /// Tells shards which brokers may be in an ISR, if others may than before.
    async fn tell_brokers(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let eligible = image.brokers().filter(|broker| !broker.fenced && !broker.in_controlled_shutdown);
        let brokers: BTreeMap<_, _> = eligible.map(|broker| (broker.id, broker.epoch)).collect();
        if brokers == *self.brokers {
            return Ok(());
        }
        self.brokers = Arc::new(brokers);
        self.tell_all(|| Message::Brokers(self.brokers.clone())).await
    }

    /// Tells shards how long producers are known that are silent, if that has changed.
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

    /// Has shards leave what this broker has no more, and damaged logs that nobody counts on any more, and sets both aside.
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

    /// Whether a log is damaged, and the controller has had others do without it (`damage`): in an epoch of which no shard has heard yet,
    /// so that nothing has been said in it of what the log has.
    async fn is_given_up(&self, change: &PartitionChange) -> Result<bool, Ended> {
        if !counts_no_more(change, self.settings.node_id) {
            return Ok(false);
        }
        let (reply, answer) = oneshot::channel();
        let message = Message::Damaged { partition: change.key, is_new: false, reply };
        self.send(change.key, message).await?;
        answer.await.map_err(|_| Ended)
    }

    /// Sets damaged logs aside, which have been left: `hold` has them begin anew. Without space they are opened once more as they are.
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
            // Another topic's is not for us to remove.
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

    /// Sets aside the directories of partitions that this broker does not have, but for those whose names it needs now:
    /// whoever opens a log there looks.
    async fn set_strays_aside(&mut self, image: &ClusterImage) -> Result<(), Ended> {
        let set_aside = async {
            let strays = self.strays(image).await?;
            dir_rename::set_aside(self.rt.disk(), &self.checkpoints, strays, Aside::Stray).await?;
            if self.going.is_empty() { Ok(()) } else { self.set_gone_aside().await }
        };
        let set_aside = set_aside.await;
        self.judge(set_aside)
    }

    /// Directories of no known topic. Those of one that exists, and has no replica here, are going.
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

    /// What a failure to set aside means.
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

    /// Tells shards of changed configs of what they go on holding as it is. Where more has changed, `hold` tells of it all at
    /// once.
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

    /// Has shards hold what this broker has a replica of, and waits until they lead what it leads.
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
        // Clients wait for those that are led.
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

    /// Waits until shards have done what they were told.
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

/// The partitions here of which nothing has changed but their configs, with these. No others: a leader must never take how many
/// replicas have to be in sync now for a rule about those that were (`replica`'s `membership`).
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

/// Whether the controller has begun an epoch of a partition without the replica that `me` has of it, which was lost: nobody leads by what that
/// has, and nobody has committed anything because of it since.
fn counts_no_more(PartitionChange { before, after, .. }: &PartitionChange, me: BrokerId) -> bool {
    let (Some(before), Some(after)) = (before, after) else { return false };
    let counted = [&after.isr, &after.elr, &after.last_known_elr];
    before.is_replica(me)
        && after.directory(me) == Some(DirectoryId::LOST)
        && after.leader_epoch > before.leader_epoch
        && !counted.iter().any(|members| members.contains(&me))
}

/// The partition of this name.
fn held<'a>(image: &'a ClusterImage, name: &PartitionName) -> Option<&'a Arc<Partition>> {
    image.topic_named(&name.topic)?.partition(name.index)
}

#[cfg(test)]
#[path = "local_replicas_test.rs"]
mod tests;
