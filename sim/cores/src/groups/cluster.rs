//! The cluster metadata that the group coordinator sees.

use coordinator::{ClusterView, TopicMetadata};
use model::config::{Layers, Overrides};
use model::{PartitionIndex, PartitionKey, TopicId, Uuid};

pub(super) const TOPICS: [&str; 2] = ["t", "u"];

#[derive(Clone, Debug, Default)]
pub(super) struct Cluster {
    changes: i64,
    topics: Vec<TopicMetadata>,
    /// The broker's configs, which include the defaults of the group configs.
    configs: Overrides,
    empty: Overrides,
}

impl Cluster {
    /// Adds partitions to a topic, which is created if necessary.
    pub(super) fn add_partitions(&mut self, name: &str, partitions: i32) {
        self.changes += 1;
        let id = TopicId(Uuid::from_random_bits(self.changes as u64, 0));
        match self.topics.iter_mut().find(|topic| *topic.name == *name) {
            Some(topic) => topic.partitions += partitions,
            None => self.topics.push(TopicMetadata { id, name: name.into(), partitions }),
        }
    }

    pub(super) fn delete(&mut self, name: &str) {
        self.changes += 1;
        self.topics.retain(|topic| *topic.name != *name);
    }

    pub(super) fn configure(&mut self, name: &str, value: impl std::fmt::Display) {
        self.changes += 1;
        self.configs.insert(name.into(), value.to_string().into());
    }

    /// The partitions of a topic, or none if it does not exist.
    pub(super) fn partitions(&self, name: &str) -> impl ExactSizeIterator<Item = PartitionKey> + use<> {
        let (topic, count) = self.topic(name).map(|it| (it.id, it.partitions)).unwrap_or_default();
        (0..count).map(move |index| PartitionKey { topic, index: PartitionIndex(index) })
    }

    /// The ID of a topic, or zero if it does not exist.
    pub(super) fn id(&self, name: &str) -> TopicId {
        self.topic(name).map(|topic| topic.id).unwrap_or_default()
    }
}

impl ClusterView for Cluster {
    fn version(&self) -> i64 {
        self.changes
    }

    fn topic(&self, name: &str) -> Option<TopicMetadata> {
        self.topics.iter().find(|topic| *topic.name == *name).cloned()
    }

    fn topic_by_id(&self, id: TopicId) -> Option<TopicMetadata> {
        self.topics.iter().find(|topic| topic.id == id).cloned()
    }

    fn topics(&self) -> Box<dyn Iterator<Item = TopicMetadata> + '_> {
        Box::new(self.topics.iter().cloned())
    }

    fn feature_level(&self, _: &str) -> i16 {
        1
    }

    fn layers(&self, _: &str) -> Layers<'_> {
        Layers::fixed(&self.configs, &self.empty)
    }
}
