//! Protects `__remote_log_metadata`, which is the only list of the remote segments. Apache Kafka treats it as
//! any other topic.

use super::topic_name::REMOTE_LOG_METADATA_TOPIC;
use crate::ConfigResource;
use crate::image::ClusterImage;
use model::config::TieredTopic;

/// A tiered topic that would lose its remote segments if topic `name` were deleted or got more partitions.
pub(super) fn dependent_topic<'a>(image: &'a ClusterImage, name: &str) -> Option<&'a str> {
    if name != REMOTE_LOG_METADATA_TOPIC {
        return None;
    }
    image.topics().map(|topic| &*topic.name).filter(|other| *other != name).find(|other| {
        let value = image.overrides(&ConfigResource::topic(other)).get(TieredTopic::ENABLE);
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    })
}
