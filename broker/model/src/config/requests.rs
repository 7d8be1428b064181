//! A cache of the dynamic configs that request handling reads.
//!
//! They are resolved once per metadata image. Looking them up by name in every layer would cost as much as
//! the rest of a small request.

use super::layers::{Layers, Overrides, own_value};
use super::topic::{Cleanup, CompressionType};

/// The codecs that have levels, each with the config that sets its level.
const LEVELS: [(CompressionType, &str); 3] = [
    (CompressionType::Gzip, "compression.gzip.level"),
    (CompressionType::Lz4, "compression.lz4.level"),
    (CompressionType::Zstd, "compression.zstd.level"),
];

/// The most fetchers for one leader. Each takes a file descriptor on both brokers.
const FETCHERS_MAX: i64 = 64;

/// The broker configs that apply to produced batches and follower fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestSettings {
    /// The default `compression.type` for topics.
    compression: CompressionType,
    /// The default `compression.gzip.level`, `compression.lz4.level` and `compression.zstd.level` for topics.
    levels: [i32; 3],
    /// The default cleanup policy for topics (`log.cleanup.policy`).
    cleanup: Cleanup,
    /// `num.replica.fetchers`.
    fetchers: usize,
    /// `leader.replication.throttled.rate`, in bytes per second. `None` if unlimited.
    pub led_per_second: Option<u64>,
    /// `follower.replication.throttled.rate`, in bytes per second. `None` if unlimited.
    pub followed_per_second: Option<u64>,
    /// `transaction.partition.verification.enable`.
    pub verify_transaction_partitions: bool,
}

impl RequestSettings {
    /// Resolves the settings from a broker's layers, without topic overrides.
    pub fn resolve(below: &Layers<'_>) -> RequestSettings {
        let topic_default = |name| below.valid(name).expect("a topic config with a default");
        let rate = |name| below.broker_value(name).map(|rate| rate.number().unsigned_abs());
        RequestSettings {
            compression: CompressionType::from_value(topic_default("compression.type")),
            levels: LEVELS.map(|(_, name)| topic_default(name).number() as i32),
            cleanup: Cleanup::from_value(topic_default("cleanup.policy")),
            fetchers: below
                .broker_value("num.replica.fetchers")
                .map_or(1, |count| count.number().min(FETCHERS_MAX) as usize),
            led_per_second: rate("leader.replication.throttled.rate"),
            followed_per_second: rate("follower.replication.throttled.rate"),
            verify_transaction_partitions: below
                .broker_value("transaction.partition.verification.enable")
                .is_none_or(|enabled| enabled.bool()),
        }
    }

    /// The number of replica fetchers for each leader, at least 1.
    pub fn fetchers(&self) -> usize {
        self.fetchers
    }

    /// The compression type of a topic with the overrides `own`. Matches [`super::TopicConfig::in_force`].
    pub fn compression(&self, own: &Overrides) -> CompressionType {
        own_value(own, "compression.type").map_or(self.compression, CompressionType::from_value)
    }

    /// The level at which the broker compresses with `codec` for a topic that has the overrides `own`.
    /// `None` for a codec without levels.
    pub fn compression_level(&self, own: &Overrides, codec: CompressionType) -> Option<i32> {
        let at = LEVELS.iter().position(|(known, _)| *known == codec)?;
        Some(own_value(own, LEVELS[at].1).map_or(self.levels[at], |level| level.number() as i32))
    }

    /// The cleanup policy of a topic with the overrides `own`.
    pub fn cleanup(&self, own: &Overrides) -> Cleanup {
        own_value(own, "cleanup.policy").map_or(self.cleanup, Cleanup::from_value)
    }
}

#[cfg(test)]
#[path = "requests_test.rs"]
mod tests;
