//! Finds the topics that use tiered storage, with which a node must not start unless it has an object store.
//!
//! It could serve none of their remote records, and would give them up as if tiering were disabled.

use controller::{ClusterImage, ConfigResource};
use model::config::{BrokerSettings, TieredTopic};

/// The most topics that the error names.
const NAMED_MAX: usize = 20;

/// The topic config that enables tiered storage.
pub const CONFIG: &str = TieredTopic::ENABLE;

/// Whether this value of [`CONFIG`] enables tiered storage.
pub fn is_enabled(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

/// Whether a topic uses tiered storage.
pub fn is_tiered(image: &ClusterImage, topic: &str) -> bool {
    image.overrides(&ConfigResource::topic(topic)).get(CONFIG).is_some_and(|value| is_enabled(value))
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
