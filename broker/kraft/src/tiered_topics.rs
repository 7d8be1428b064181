//! Finds the topics that use tiered storage, and keeps the cleanup policies away from what they need.
//!
//! A node must not start with such a topic unless it has an object store. It could serve none of the remote
//! records, and would give them up as if tiering were disabled.

use controller::{ClusterImage, ConfigResource, ResourceKind, protection};
use model::REMOTE_LOG_METADATA_TOPIC;
use model::config::{BrokerSettings, TieredTopic, TopicConfig};

/// The most topics that the error names.
const NAMED_MAX: usize = 20;

/// The topic config that enables tiered storage.
pub(crate) const CONFIG: &str = TieredTopic::ENABLE;

/// Whether this value of the topic's config enables tiered storage.
pub fn is_enabled(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

/// Whether a topic uses tiered storage.
pub fn is_tiered(image: &ClusterImage, topic: &str) -> bool {
    topic != REMOTE_LOG_METADATA_TOPIC
        && image.overrides(&ConfigResource::topic(topic)).get(CONFIG).is_some_and(|value| is_enabled(value))
}

/// The configs that a topic's logs obey. Whatever the layers say, the cluster's own topics keep their
/// records, and a tiered topic is not compacted.
pub fn log_config(image: &ClusterImage, topic: &str, settings: &BrokerSettings) -> TopicConfig {
    let mut config = image.topic_config(topic, settings.node_id, &settings.given);
    protection::keep_records(topic, &settings.given, &mut config);
    config.cleanup.compact = config.cleanup.compact && !is_tiered(image, topic);
    config
}

/// The error of a running node without a store, if one of the `changed` configs is a tiered topic's.
pub fn change_error(
    image: &ClusterImage,
    changed: &[ConfigResource],
    settings: &BrokerSettings,
) -> Option<String> {
    let topics = changed.iter().filter(|it| it.kind == ResourceKind::Topic && is_tiered(image, &it.name));
    start_error(&Vec::from_iter(topics.map(|it| it.name.to_string()))).filter(|_| !settings.has_store())
}

/// The names of the image's tiered topics, if the node has no store.
pub fn without_store(image: &ClusterImage, settings: &BrokerSettings) -> Vec<String> {
    let names = image.topics().map(|topic| &*topic.name).filter(|name| is_tiered(image, name));
    if settings.has_store() { Vec::new() } else { names.map(str::to_owned).collect() }
}

/// The reason not to start, with the remedy, if there are tiered topics.
pub fn start_error(tiered: &[String]) -> Option<String> {
    (!tiered.is_empty()).then(|| {
        format!(
            "{} topic(s) use tiered storage, but this node has no object store ({}): set \
             tidemark.remote.storage.url to the one that has their segments",
            tiered.len(),
            tiered[..tiered.len().min(NAMED_MAX)].join(", ")
        )
    })
}
