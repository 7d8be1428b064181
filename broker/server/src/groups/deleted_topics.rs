//! Finds deleted topics, so that coordinators can remove the offsets committed for them.
//!
//! A running coordinator is notified of each deletion. It also checks for itself, after loading its log and
//! periodically. A topic may have been deleted before the coordinator took over, while the log was not
//! writable, or so soon after creation that no observed image contained it; and a commit in flight at that
//! time may complete later. Only the notification covers an offset without a topic ID whose topic has been
//! recreated under the same name.

use ::coordinator::Topics;
use controller::ClusterImage;
use model::{TopicId, Uuid};

/// The topics in `before` that are not in `now`. Each is also listed with a zero ID, to match offsets
/// committed without an ID.
pub(super) fn deleted(before: &ClusterImage, now: &ClusterImage) -> Topics {
    let mut deleted = Topics::new();
    for topic in now.changes_since(before).topics_removed.into_iter().filter_map(|id| before.topic(id)) {
        deleted.extend([topic.id, TopicId(Uuid::ZERO)].map(|id| (topic.name.to_string(), id)));
    }
    deleted
}

/// Returns those of `topics` that do not exist in `image`.
///
/// A coordinator may pass every topic in its log, with the image that made it the leader or a later one. The
/// previous leader stopped when it saw such an image, and wrote only about topics that it had seen. So no
/// missing topic can be one that is yet to be created.
pub(super) fn nonexistent(image: &ClusterImage, mut topics: Topics) -> Topics {
    topics.retain(|(name, id)| match *id {
        TopicId(Uuid::ZERO) => image.topic_named(name).is_none(),
        id => image.topic(id).is_none(),
    });
    topics
}

#[cfg(test)]
#[path = "deleted_topics_test.rs"]
mod tests;
