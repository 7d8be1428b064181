//! The coordinator's view of the cluster metadata: topics, configs and feature levels.
//!
//! Groups whose assignments the coordinator computes need these. Classic groups do not.

use model::TopicId;
use model::config::{Layers, Overrides, Value};
use std::fmt::Debug;
use std::sync::Arc;

/// What an assignor needs to know about a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicMetadata {
    /// The topic ID.
    pub id: TopicId,
    /// The topic's name.
    pub name: Arc<str>,
    /// Number of partitions.
    pub partitions: i32,
}

/// An immutable snapshot of the cluster metadata.
pub trait ClusterView: Debug + Send + Sync {
    /// The offset of the snapshot in the metadata log. Equal versions have equal contents.
    fn version(&self) -> i64;

    /// The topic with this name.
    fn topic(&self, name: &str) -> Option<TopicMetadata>;

    /// The topic with this ID.
    fn topic_by_id(&self, id: TopicId) -> Option<TopicMetadata>;

    /// All topics.
    fn topics(&self) -> Box<dyn Iterator<Item = TopicMetadata> + '_>;

    /// The finalized level of a feature, or 0.
    fn feature_level(&self, name: &str) -> i16;

    /// The config layers of a group on this broker.
    fn layers(&self, group: &str) -> Layers<'_>;

    /// The value of a group config, within the broker's bounds.
    fn group_config(&self, group: &str, name: &str) -> Value {
        self.layers(group).group_value(name)
    }

    /// The value of a broker config that has a default.
    fn broker_config(&self, name: &str) -> Value {
        self.layers("").broker_value(name).expect("a config with a default")
    }

    /// `max.message.bytes` of `__consumer_offsets`, which limits the records of one offset commit.
    fn commit_bytes_max(&self) -> usize {
        self.broker_config("message.max.bytes").number() as usize
    }
}

/// A cluster without topics, configs or features. A coordinator sees it until it is given another view.
#[derive(Debug, Default)]
pub(crate) struct EmptyCluster(Overrides);

impl ClusterView for EmptyCluster {
    fn version(&self) -> i64 {
        -1
    }

    fn topic(&self, _: &str) -> Option<TopicMetadata> {
        None
    }

    fn topic_by_id(&self, _: TopicId) -> Option<TopicMetadata> {
        None
    }

    fn topics(&self) -> Box<dyn Iterator<Item = TopicMetadata> + '_> {
        Box::new(std::iter::empty())
    }

    fn feature_level(&self, _: &str) -> i16 {
        0
    }

    fn layers(&self, _: &str) -> Layers<'_> {
        Layers::fixed(&self.0, &self.0)
    }
}

/// The `MetadataHash` of a group that subscribes to `topics`: FNV-1a over their IDs and partition counts, or
/// 0 without topics. Kafka computes another hash. A coordinator that finds one only bumps the group epoch.
pub fn metadata_hash<'a>(topics: impl IntoIterator<Item = &'a TopicMetadata>) -> i64 {
    let of_topic =
        |topic: &TopicMetadata| fnv(topic.id.0.0.into_iter().chain(topic.partitions.to_be_bytes()));
    // A sum does not depend on the order of the topics.
    topics.into_iter().map(of_topic).fold(0, u64::wrapping_add) as i64
}

/// The 64-bit FNV-1a hash, scrambled so that such hashes can be added. Plain FNV-1a is almost linear in its
/// last byte, so changes of two inputs could cancel each other in a sum.
pub(crate) fn fnv(bytes: impl Iterator<Item = u8>) -> u64 {
    const BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0100_0000_01b3;
    const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
    let hash = bytes.fold(BASIS, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(PRIME));
    (0..3).fold(hash, |hash, _| (hash ^ (hash >> 32)).wrapping_mul(GOLDEN_RATIO))
}
