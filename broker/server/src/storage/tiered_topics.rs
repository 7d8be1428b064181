//! Finds the topics that use Apache Kafka's tiered storage, with which a node must not start.
//!
//! Opening such a log would advance its log start offset to the first local segment. Apache Kafka would later
//! get that offset from the checkpoint or from a fetch response, and delete the remote segments below it.

use controller::{ClusterImage, ConfigResource};

/// The most topics that the error names.
const NAMED_MAX: usize = 20;

/// The reason not to start, with the remedy, if the image has tiered topics.
pub fn start_error(image: &ClusterImage) -> Option<String> {
    let is_tiered = |topic: &&str| {
        let value = image.overrides(&ConfigResource::topic(topic)).get("remote.storage.enable");
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    };
    let tiered: Vec<&str> = image.topics().map(|topic| &*topic.name).filter(is_tiered).collect();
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
