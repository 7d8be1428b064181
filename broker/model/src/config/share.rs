//! The settings of share groups: the broker's static ones, and each group's configs.

use super::java;
use super::layers::Layers;
use super::static_configs::StaticConfigs;
use crate::time::Duration;

/// Settings for the share coordinator, its topic and share sessions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareSettings {
    /// `group.share.max.share.sessions`.
    pub sessions_max: usize,
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
    /// `share.coordinator.write.timeout.ms`.
    pub write_timeout: Duration,
    /// `share.coordinator.state.topic.num.partitions`.
    pub topic_partitions: u32,
    /// `share.coordinator.state.topic.replication.factor`. If unset, the factor is that of
    /// `__consumer_offsets`.
    pub topic_replication_factor: Option<u16>,
    /// `share.coordinator.state.topic.min.isr`. If unset, it is 2 with at least three replicas, and otherwise
    /// 1.
    pub topic_min_isr: Option<u32>,
    /// `share.coordinator.state.topic.segment.bytes`.
    pub topic_segment_bytes: u32,
}

impl ShareSettings {
    pub(super) fn read(given: &StaticConfigs<'_>) -> ShareSettings {
        let optional = |name| given.optional(name).map(|value| value.number());
        let millis = |name| Duration::from_millis(given.number(name) as u64);
        ShareSettings {
            sessions_max: given.number("group.share.max.share.sessions") as usize,
            updates_per_snapshot: given.number("share.coordinator.snapshot.update.records.per.snapshot")
                as u32,
            prune_interval: millis("share.coordinator.state.topic.prune.interval.ms"),
            write_timeout: millis("share.coordinator.write.timeout.ms"),
            topic_partitions: given.number("share.coordinator.state.topic.num.partitions") as u32,
            topic_replication_factor: optional("share.coordinator.state.topic.replication.factor")
                .map(|n| n as u16),
            topic_min_isr: optional("share.coordinator.state.topic.min.isr").map(|n| n as u32),
            topic_segment_bytes: given.number("share.coordinator.state.topic.segment.bytes") as u32,
        }
    }
}

/// The configs of one share group that apply to its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareGroupConfig {
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// `share.delivery.count.limit`.
    pub deliveries_max: i16,
    /// `share.partition.max.record.locks`.
    pub in_flight_max: i64,
    /// `share.renew.acknowledge.enable`.
    pub may_renew: bool,
    /// Whether `share.isolation.level` is `read_committed`.
    pub read_committed: bool,
    /// `share.auto.offset.reset`.
    pub offset_reset: ShareOffsetReset,
}

/// Where a share group starts in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareOffsetReset {
    /// At the log start offset.
    Earliest,
    /// At the high watermark.
    Latest,
    /// At the first record that is at most this many milliseconds old.
    ByDuration(i64),
}

impl ShareGroupConfig {
    /// Resolves the configs from a group's layers.
    pub fn resolve(layers: &Layers<'_>) -> ShareGroupConfig {
        let number = |name| layers.group_value(name).number();
        let reset = layers.group_value("share.auto.offset.reset").text().to_ascii_uppercase();
        let offset_reset = match reset.strip_prefix("BY_DURATION:").and_then(java::duration_nanos) {
            Some(nanos) => ShareOffsetReset::ByDuration(i64::try_from(nanos / 1_000_000).unwrap_or(i64::MAX)),
            None if reset == "EARLIEST" => ShareOffsetReset::Earliest,
            None => ShareOffsetReset::Latest,
        };
        ShareGroupConfig {
            lock_duration: Duration::from_millis(number("share.record.lock.duration.ms") as u64),
            deliveries_max: number("share.delivery.count.limit") as i16,
            in_flight_max: number("share.partition.max.record.locks"),
            may_renew: layers.group_value("share.renew.acknowledge.enable").bool(),
            read_committed: layers.group_value("share.isolation.level").text() == "read_committed",
            offset_reset,
        }
    }
}

/// The configs of a share group's dead-letter topic (KIP-1191).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterConfig {
    /// The group's `errors.deadletterqueue.topic.name`.
    pub topic: String,
    /// The group's `errors.deadletterqueue.copy.record.enable`.
    pub copies_records: bool,
    /// The broker's `errors.deadletterqueue.topic.name.prefix`.
    pub prefix: String,
    /// The broker's `errors.deadletterqueue.auto.create.topics.enable`.
    pub creates_topic: bool,
}

impl DeadLetterConfig {
    /// The topic config that allows dead letters.
    pub const TOPIC_ENABLE: &str = "errors.deadletterqueue.group.enable";

    /// Resolves the configs from a group's layers. `None` if the group has no dead-letter topic.
    pub fn resolve(layers: &Layers<'_>) -> Option<DeadLetterConfig> {
        let broker = |name| layers.broker_value(name).expect("the config has a default");
        let topic = layers.group_value("errors.deadletterqueue.topic.name").text().trim().to_owned();
        (!topic.is_empty()).then(|| DeadLetterConfig {
            topic,
            copies_records: layers.group_value("errors.deadletterqueue.copy.record.enable").bool(),
            prefix: broker("errors.deadletterqueue.topic.name.prefix").text().trim().to_owned(),
            creates_topic: broker("errors.deadletterqueue.auto.create.topics.enable").bool(),
        })
    }

    /// Whether the topic with these layers allows dead letters.
    pub fn is_enabled_for(topic: &Layers<'_>) -> bool {
        topic.valid(DeadLetterConfig::TOPIC_ENABLE).is_some_and(|value| value.bool())
    }
}
