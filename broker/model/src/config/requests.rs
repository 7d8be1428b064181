//! What requests go by of the configs that may change while a broker runs. They are asked for thousands of times between two changes, and so
//! read once for each image of the cluster: by name, layer by layer, they would cost as much as the rest of a small request.

use super::layers::{Layers, Overrides, own_value};
use super::topic::{Cleanup, CompressionType};

/// The codecs that have levels, each with the config that sets its level.
const LEVELS: [(CompressionType, &str); 3] = [
    (CompressionType::Gzip, "compression.gzip.level"),
    (CompressionType::Lz4, "compression.lz4.level"),
    (CompressionType::Zstd, "compression.zstd.level"),
];

/// The configs of a broker that clients' batches and followers' fetches are held against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestSettings {
    /// `compression.type`, for topics that say nothing themselves.
    compression: CompressionType,
    /// `compression.gzip.level`, `compression.lz4.level` and `compression.zstd.level`, likewise.
    levels: [i32; 3],
    /// `log.cleanup.policy`, likewise.
    cleanup: Cleanup,
    /// `leader.replication.throttled.rate`, in bytes; none without a limit.
    pub led_per_second: Option<u64>,
    /// `follower.replication.throttled.rate`, likewise.
    pub followed_per_second: Option<u64>,
}

impl RequestSettings {
    /// What the layers of a broker say, below those of any topic.
    pub fn resolve(below: &Layers<'_>) -> RequestSettings {
        let of_topics = |name| below.valid(name).expect("a topic config with a default");
        let rate = |name| below.broker_value(name).map(|rate| rate.number().unsigned_abs());
        RequestSettings {
            compression: CompressionType::of(of_topics("compression.type")),
            levels: LEVELS.map(|(_, name)| of_topics(name).number() as i32),
            cleanup: Cleanup::of(of_topics("cleanup.policy")),
            led_per_second: rate("leader.replication.throttled.rate"),
            followed_per_second: rate("follower.replication.throttled.rate"),
        }
    }

    /// How the batches of a topic are compressed that has these configs of its own: as [`super::TopicConfig::in_force`] has it.
    pub fn compression(&self, own: &Overrides) -> CompressionType {
        own_value(own, "compression.type").map_or(self.compression, CompressionType::of)
    }

    /// The level at which the broker compresses with `codec` for a topic that has the overrides `own`.
    /// `None` for a codec without levels.
    pub fn compression_level(&self, own: &Overrides, codec: CompressionType) -> Option<i32> {
        let at = LEVELS.iter().position(|(known, _)| *known == codec)?;
        Some(own_value(own, LEVELS[at].1).map_or(self.levels[at], |level| level.number() as i32))
    }

    /// What becomes of its old segments, likewise.
    pub fn cleanup(&self, own: &Overrides) -> Cleanup {
        own_value(own, "cleanup.policy").map_or(self.cleanup, Cleanup::of)
    }
}

#[cfg(test)]
#[path = "requests_test.rs"]
mod tests;
