//! What a node's metadata says about `_schemas`.

use ::registry::Error;
use controller::ClusterImage;
use model::config::RequestSettings;
use model::{BrokerId, PartitionIndex, SCHEMAS_TOPIC};
use serde::{Deserialize, Serialize};

/// The leader of the topic's partition in one epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leadership {
    topic_id: [u8; 16],
    epoch: i32,
    leader: Option<i32>,
}

impl Leadership {
    /// The leader, if there is one.
    pub fn leader(&self) -> Option<BrokerId> {
        self.leader.map(BrokerId)
    }
}

/// The topic in one node's metadata image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicView {
    /// `None` if the topic does not exist.
    pub leadership: Option<Leadership>,
    /// The end offset of the image.
    metadata_end: i64,
}

impl TopicView {
    /// The view of the node that has published `image`.
    pub fn of(image: &ClusterImage) -> TopicView {
        let leadership = image.topic_named(SCHEMAS_TOPIC).and_then(|topic| {
            let partition = topic.partition(PartitionIndex(0))?;
            let leader = partition.leader.map(|leader| leader.0);
            Some(Leadership { topic_id: topic.id.0.0, epoch: partition.leader_epoch.0, leader })
        });
        TopicView { leadership, metadata_end: image.end().0 }
    }

    /// Whether `other` shows that the topic was created, deleted or given another leader after this view.
    pub fn is_outdated_by(&self, other: &TopicView) -> bool {
        other.metadata_end > self.metadata_end && other.leadership != self.leadership
    }

    /// The brokers other than `me` that could lead the topic before `me` learns of it. The controller elects
    /// only from the ISR and the ELR, and a replica joins the ISR only while it is unfenced. Any unfenced
    /// broker can lead a new topic.
    pub fn possible_successors(image: &ClusterImage, me: BrokerId) -> Vec<BrokerId> {
        let partition = image.topic_named(SCHEMAS_TOPIC).and_then(|topic| topic.partition(PartitionIndex(0)));
        let others = image.brokers().filter(|broker| broker.id != me);
        let possible = others.filter(|broker| match partition {
            None => !broker.fenced,
            Some(partition) if broker.fenced => {
                partition.isr.contains(&broker.id) || partition.elr.contains(&broker.id)
            }
            Some(partition) => partition.replicas.contains(&broker.id),
        });
        possible.map(|broker| broker.id).collect()
    }
}

/// Fails if the topic exists and cannot store a registry.
pub fn check_topic(image: &ClusterImage, settings: &RequestSettings) -> Result<(), Error> {
    let Some(topic) = image.topic_named(SCHEMAS_TOPIC) else { return Ok(()) };
    let (partitions, cleanup) = (topic.partitions.len(), settings.cleanup(image.overrides_of(topic)));
    if partitions != 1 {
        return Err(Error::Store(format!(
            "The topic {SCHEMAS_TOPIC} has {partitions} partitions, but the schema registry needs exactly one. Delete \
             the topic if it holds no schemas."
        )));
    }
    if !cleanup.compact || cleanup.delete {
        return Err(Error::Store(format!(
            "The topic {SCHEMAS_TOPIC} must have cleanup.policy=compact, so that retention deletes no schemas. Change \
             the topic's config."
        )));
    }
    Ok(())
}

#[cfg(test)]
#[path = "topic_test.rs"]
mod tests;
