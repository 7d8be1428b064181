//! Finds the topics that use Apache Kafka's tiered storage, with which a node must not start.
//!
//! Opening such a log would advance its log start offset to the first local segment. Apache Kafka would later
//! get that offset from the checkpoint or from a fetch response, and delete the remote segments below it.

use controller::{ClusterImage, ConfigResource};

/// The most topics that the error names.
const NAMED_MAX: usize = 20;

/// The topic config that enables tiered storage.
pub const CONFIG: &str = "remote.storage.enable";

/// Whether this value of [`CONFIG`] enables tiered storage.
pub fn is_enabled(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

/// The names of the image's tiered topics.
pub fn find(image: &ClusterImage) -> Vec<String> {
    let is_tiered = |topic: &&str| {
        image.overrides(&ConfigResource::topic(topic)).get(CONFIG).is_some_and(|value| is_enabled(value))
    };
    image.topics().map(|topic| &*topic.name).filter(is_tiered).map(str::to_owned).collect()
}

/// The reason not to start, with the remedy, if there are tiered topics.
pub fn start_error(tiered: &[String]) -> Option<String> {
    (!tiered.is_empty()).then(|| {
        format!(
            "{} topic(s) use tiered storage, which is not supported ({}): run Apache Kafka on this node, \
             copy the records that you need to topics without tiered storage, and then delete the tiered \
             topics or set remote.storage.enable=false,remote.log.delete.on.disable=true on them, which \
             deletes their remote segments",
            tiered.len(),
            tiered[..tiered.len().min(NAMED_MAX)].join(", ")
        )
    })
}
