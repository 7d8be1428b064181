//! Topics that are gone: what groups have committed for them goes, too.
//!
//! A coordinator is told when topics go while it is there. It also looks by itself, when it has read its log and from time to time: a topic
//! may have gone before it took over, while nothing could be written, or so soon after it came that no look at the image has shown it; and
//! what was on its way then may be committed later. Only the first way helps where an offset does not say which topic it is of, and there is
//! another one of that name by now.

use ::coordinator::Topics;
use controller::ClusterImage;
use model::{TopicId, Uuid};

/// The topics that were there before and are not any more, and what was committed for them without an id.
pub(super) fn deleted(before: &ClusterImage, now: &ClusterImage) -> Topics {
    let mut deleted = Topics::new();
    for topic in now.changes_since(before).topics_removed.into_iter().filter_map(|id| before.topic(id)) {
        deleted.extend([topic.id, TopicId(Uuid::ZERO)].map(|id| (topic.name.to_string(), id)));
    }
    deleted
}

/// Those of the topics that there are not.
///
/// A coordinator may ask this of all that its log names, with the image that has made it one, or a later one: whoever has led the partition
/// before had stopped when it saw such an image, and wrote about topics that it had seen. So none of them is yet to come.
pub(super) fn gone(image: &ClusterImage, mut topics: Topics) -> Topics {
    topics.retain(|(name, id)| match *id {
        TopicId(Uuid::ZERO) => image.topic_named(name).is_none(),
        id => image.topic(id).is_none(),
    });
    topics
}

#[cfg(test)]
#[path = "deleted_topics_test.rs"]
mod tests;
