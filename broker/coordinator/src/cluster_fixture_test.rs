//! A cluster for tests, whose topics and configs a test can change.

use crate::{ClusterView, TopicMetadata};
use model::config::{Layers, Overrides};
use model::{TopicId, Uuid};
use std::collections::BTreeMap;

/// All features are at level 1. Give a clone to `Groups::set_cluster` after each change.
#[derive(Clone, Debug, Default)]
pub(crate) struct TestCluster {
    version: i64,
    topics: BTreeMap<String, TopicMetadata>,
    broker: Overrides,
    groups: BTreeMap<String, Overrides>,
    none: Overrides,
}

impl TestCluster {
    /// Creates a topic or changes its partition count. A count of 0 deletes it.
    pub(crate) fn set_topic(&mut self, name: &str, partitions: i32) -> TopicId {
        self.version += 1;
        let new_id = TopicId(Uuid((self.version as u128 + 100).to_be_bytes()));
        let id = self.topics.remove(name).map_or(new_id, |topic| topic.id);
        if partitions > 0 {
            self.topics.insert(name.to_owned(), TopicMetadata { id, name: name.into(), partitions });
        }
        id
    }

    /// Sets a config of a group, or of the broker if `group` is empty.
    pub(crate) fn set_config(&mut self, group: &str, name: &str, value: &str) {
        self.version += 1;
        let layer =
            if group.is_empty() { &mut self.broker } else { self.groups.entry(group.into()).or_default() };
        layer.insert(name.into(), value.into());
    }
}

impl ClusterView for TestCluster {
    fn version(&self) -> i64 {
        self.version
    }

    fn topic(&self, name: &str) -> Option<TopicMetadata> {
        self.topics.get(name).cloned()
    }

    fn topic_by_id(&self, id: TopicId) -> Option<TopicMetadata> {
        self.topics().find(|topic| topic.id == id)
    }

    fn topics(&self) -> Box<dyn Iterator<Item = TopicMetadata> + '_> {
        Box::new(self.topics.values().cloned())
    }

    fn feature_level(&self, _: &str) -> i16 {
        1
    }

    fn layers(&self, group: &str) -> Layers<'_> {
        Layers {
            own: self.groups.get(group).unwrap_or(&self.none),
            ..Layers::fixed(&self.broker, &self.none)
        }
    }
}

#[test]
fn metadata_hash_changes_with_partition_count_and_topic_id() {
    let mut cluster = TestCluster::default();
    let mut hashes = std::collections::BTreeSet::new();
    for (name, partitions) in [("a", 0), ("a", 1), ("a", 2), ("b", 2), ("a", 0), ("a", 2)] {
        cluster.set_topic(name, partitions);
        assert!(hashes.insert(crate::metadata_hash(cluster.topics.values())));
    }
}

#[test]
fn changes_of_two_topics_do_not_cancel_in_the_metadata_hash() {
    let mut cluster = TestCluster::default();
    let mut hashes = std::collections::BTreeSet::new();
    for counts in 0..40 * 40 {
        cluster.set_topic("a", 1 + counts / 40);
        cluster.set_topic("b", 1 + counts % 40);
        assert!(hashes.insert(crate::metadata_hash(cluster.topics.values())));
    }
}

#[test]
fn group_config_overrides_the_broker_default() {
    let mut cluster = TestCluster::default();
    cluster.set_config("", "group.consumer.session.timeout.ms", "50000");
    cluster.set_config("g", "consumer.session.timeout.ms", "55000");
    let timeout = |group| cluster.group_config(group, "consumer.session.timeout.ms").number();
    assert_eq!((timeout("g"), timeout("other")), (55_000, 50_000));
}
