//! A metadata image as the group coordinator's core sees it.

use super::OFFSETS_TOPIC;
use ::coordinator::{ClusterView, TopicMetadata};
use controller::{ClusterImage, ConfigResource, Topic};
use model::config::{Layers, Overrides};
use model::{BrokerId, TopicId};
use std::fmt;
use std::sync::Arc;
use sync::Snapshot;

/// The source of this broker's views. Cheap to clone.
#[derive(Clone)]
pub(super) struct ClusterViews {
    pub(super) image: Arc<Snapshot<ClusterImage>>,
    pub(super) node: BrokerId,
    /// The static broker configs.
    pub(super) fixed: Arc<Overrides>,
}

impl ClusterViews {
    /// The view of the latest image.
    pub(super) fn latest(&self) -> Arc<dyn ClusterView> {
        Arc::new(ImageView { image: self.image.load(), node: self.node, fixed: self.fixed.clone() })
    }
}

struct ImageView {
    image: Arc<ClusterImage>,
    node: BrokerId,
    fixed: Arc<Overrides>,
}

impl ClusterView for ImageView {
    fn version(&self) -> i64 {
        self.image.end().0
    }

    fn topic(&self, name: &str) -> Option<TopicMetadata> {
        self.image.topic_named(name).map(metadata)
    }

    fn topic_by_id(&self, id: TopicId) -> Option<TopicMetadata> {
        self.image.topic(id).map(metadata)
    }

    fn topics(&self) -> Box<dyn Iterator<Item = TopicMetadata> + '_> {
        Box::new(self.image.topics().map(metadata))
    }

    fn feature_level(&self, name: &str) -> i16 {
        self.image.feature_level(name)
    }

    fn layers(&self, group: &str) -> Layers<'_> {
        self.image.layers_of(&ConfigResource::group(group), self.node, &self.fixed)
    }

    fn commit_bytes_max(&self) -> usize {
        // Every commit calls this, so it does not resolve the topic's other configs.
        let layers = self.image.layers(OFFSETS_TOPIC, self.node, &self.fixed);
        let own = layers.own.get("max.message.bytes").and_then(|text| text.trim().parse().ok());
        own.unwrap_or_else(|| self.broker_config("message.max.bytes").number() as usize)
    }
}

impl fmt::Debug for ImageView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ImageView").field(&self.version()).finish()
    }
}

fn metadata(topic: &Arc<Topic>) -> TopicMetadata {
    TopicMetadata { id: topic.id, name: topic.name.clone(), partitions: topic.partitions.len() as i32 }
}
