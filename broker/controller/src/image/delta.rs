//! The delta between two images, which a broker applies when its metadata advances.
//!
//! It is computed from the images themselves, so it is correct for any number of intervening or reverted
//! records. Subtrees that the persistent maps share are not visited.

use super::configs::ConfigResource;
use super::topic::{Partition, Topic};
use crate::image::ClusterImage;
use imbl::ordmap::DiffItem;
use model::{BrokerId, PartitionKey, TopicId};
use std::sync::Arc;

/// The differences between an older and a newer image.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Changes {
    /// The topics that were created.
    pub topics_created: Vec<TopicId>,
    /// The topics that were deleted. A recreated topic has a new ID and counts as a different topic.
    pub topics_removed: Vec<TopicId>,
    /// The partitions that were created, deleted or changed, including those of created and deleted topics.
    pub partitions: Vec<PartitionChange>,
    /// The resources whose config overrides changed.
    pub configs: Vec<ConfigResource>,
    /// The brokers that registered, changed or unregistered.
    pub brokers: Vec<BrokerId>,
    /// Whether a feature's finalized level changed.
    pub features: bool,
}

/// The old and new state of a partition.
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionChange {
    /// The partition.
    pub key: PartitionKey,
    /// The topic name.
    pub topic: Arc<str>,
    /// The old state, or `None` for a new partition.
    pub before: Option<Arc<Partition>>,
    /// The new state, or `None` for a deleted partition.
    pub after: Option<Arc<Partition>>,
}

/// The effect of a partition change on one broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaChange {
    /// The broker has a new replica.
    Gained,
    /// The broker no longer has a replica, because the topic was deleted or the replica was reassigned.
    Lost,
    /// The broker keeps its replica, but the leader, an epoch, the ISR or a directory changed.
    Changed,
}

impl PartitionChange {
    /// The effect on `broker`, or `None` if it has no replica in either state.
    pub fn replica_change(&self, broker: BrokerId) -> Option<ReplicaChange> {
        let on =
            |partition: &Option<Arc<Partition>>| partition.as_ref().is_some_and(|p| p.is_replica(broker));
        match (on(&self.before), on(&self.after)) {
            (false, false) => None,
            (false, true) => Some(ReplicaChange::Gained),
            (true, false) => Some(ReplicaChange::Lost),
            (true, true) => Some(ReplicaChange::Changed),
        }
    }
}

impl Changes {
    /// The partition changes that affect `broker`, each with its effect.
    pub fn of(&self, broker: BrokerId) -> impl Iterator<Item = (ReplicaChange, &PartitionChange)> {
        self.partitions.iter().filter_map(move |change| Some((change.replica_change(broker)?, change)))
    }

    /// Whether nothing changed.
    pub fn is_empty(&self) -> bool {
        *self == Changes::default()
    }
}

impl ClusterImage {
    /// Computes the changes from `older` to this image.
    pub fn changes_since(&self, older: &ClusterImage) -> Changes {
        let mut changes = Changes { features: self.features != older.features, ..Changes::default() };
        for item in older.topics.diff(&self.topics) {
            match item {
                DiffItem::Add(id, topic) => {
                    changes.topics_created.push(*id);
                    changes.topic(None, Some(topic));
                }
                DiffItem::Remove(id, topic) => {
                    changes.topics_removed.push(*id);
                    changes.topic(Some(topic), None);
                }
                DiffItem::Update { old: (_, old), new: (_, new) } => changes.topic(Some(old), Some(new)),
            }
        }
        for item in older.configs.diff(&self.configs) {
            let (DiffItem::Add(resource, _)
            | DiffItem::Remove(resource, _)
            | DiffItem::Update { new: (resource, _), .. }) = item;
            changes.configs.push(resource.clone());
        }
        for item in older.brokers.diff(&self.brokers) {
            let (DiffItem::Add(id, _) | DiffItem::Remove(id, _) | DiffItem::Update { new: (id, _), .. }) =
                item;
            changes.brokers.push(*id);
        }
        changes
    }
}

impl Changes {
    /// Adds the partition changes of one topic, which exists in at least one of the images.
    fn topic(&mut self, before: Option<&Arc<Topic>>, after: Option<&Arc<Topic>>) {
        let topic = after.or(before).expect("the topic exists in one of the images");
        let nothing = imbl::OrdMap::new();
        let before = before.map_or(&nothing, |topic| &topic.partitions);
        let after = after.map_or(&nothing, |topic| &topic.partitions);
        for item in before.diff(after) {
            let (index, before, after) = match item {
                DiffItem::Add(index, after) => (index, None, Some(after)),
                DiffItem::Remove(index, before) => (index, Some(before), None),
                DiffItem::Update { old: (_, before), new: (index, after) } => {
                    (index, Some(before), Some(after))
                }
            };
            self.partitions.push(PartitionChange {
                key: topic.key(*index),
                topic: topic.name.clone(),
                before: before.cloned(),
                after: after.cloned(),
            });
        }
    }
}
