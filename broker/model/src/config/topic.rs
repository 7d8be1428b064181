//! A topic's typed configs, as used by `log`, `replica` and the server.

use super::dynamic::check_own;
use super::entry::Scope;
use super::layers::{Layers, Overrides};
use super::value::{ConfigError, Value};

/// The guarantee that an acknowledgement gives for a topic's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// `flush.messages=1`: an acknowledged record is in stable storage.
    Durable,
    /// Any other value: an acknowledged record is in the page caches of its replicas, as in Kafka. Each
    /// replica fsyncs after `flush.messages` records or `flush.ms`.
    PageCache,
}

/// Which timestamp a record keeps (`message.timestamp.type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer's timestamp.
    CreateTime,
    /// The time at which the leader appended the batch.
    LogAppendTime,
}

/// `cleanup.policy`. With neither flag set, segments are kept forever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cleanup {
    /// The last record of every key is kept.
    pub compact: bool,
    /// Segments beyond retention are removed.
    pub delete: bool,
}

impl Cleanup {
    /// Converts a validated `cleanup.policy` value.
    pub(super) fn from_value(value: Value) -> Cleanup {
        let policies = value.list();
        let has = |policy: &str| policies.iter().any(|given| given == policy);
        Cleanup { compact: has("compact"), delete: has("delete") }
    }
}

/// How batches are compressed in the log (`compression.type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompressionType {
    /// As the producer sent them.
    Producer,
    /// Without compression.
    Uncompressed,
    /// With gzip.
    Gzip,
    /// With snappy.
    Snappy,
    /// With lz4.
    Lz4,
    /// With zstd.
    Zstd,
}

impl CompressionType {
    /// Converts a validated `compression.type` value.
    pub(super) fn from_value(value: Value) -> CompressionType {
        match value.text().as_str() {
            "uncompressed" => CompressionType::Uncompressed,
            "gzip" => CompressionType::Gzip,
            "snappy" => CompressionType::Snappy,
            "lz4" => CompressionType::Lz4,
            "zstd" => CompressionType::Zstd,
            "producer" => CompressionType::Producer,
            other => panic!("compression.type {other} should have failed validation"),
        }
    }
}

/// A topic's configs after all layers are resolved. Times are milliseconds, sizes are bytes.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicConfig {
    /// `cleanup.policy`.
    pub cleanup: Cleanup,
    /// `compression.type`.
    pub compression: CompressionType,
    /// `compression.gzip.level`, -1 for zlib's default.
    pub gzip_level: i32,
    /// `compression.lz4.level`.
    pub lz4_level: i32,
    /// `compression.zstd.level`.
    pub zstd_level: i32,
    /// `delete.retention.ms`: how long a tombstone stays.
    pub delete_retention_ms: u64,
    /// `file.delete.delay.ms`.
    pub file_delete_delay_ms: u64,
    /// `flush.messages`; see [`TopicConfig::durability`].
    pub flush_messages: u64,
    /// `flush.ms`.
    pub flush_ms: u64,
    /// `index.interval.bytes`: minimum distance between index entries.
    pub index_interval_bytes: u32,
    /// `max.compaction.lag.ms`.
    pub max_compaction_lag_ms: u64,
    /// `min.compaction.lag.ms`.
    pub min_compaction_lag_ms: u64,
    /// `min.cleanable.dirty.ratio`.
    pub min_cleanable_dirty_ratio: f64,
    /// `max.message.bytes`: maximum size of a batch as the producer sent it.
    pub max_message_bytes: u32,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`: how far a record's timestamp may be behind the broker's clock.
    pub timestamp_before_max_ms: u64,
    /// `message.timestamp.after.max.ms`: how far a record's timestamp may be ahead of the broker's clock.
    pub timestamp_after_max_ms: u64,
    /// `min.insync.replicas`.
    pub min_insync_replicas: u32,
    /// `preallocate`.
    pub preallocate: bool,
    /// `retention.bytes`; none for no limit.
    pub retention_bytes: Option<u64>,
    /// `retention.ms`; none for no limit.
    pub retention_ms: Option<u64>,
    /// `segment.bytes`, or `internal.segment.bytes` where that is set.
    pub segment_bytes: u32,
    /// `segment.index.bytes`: maximum size of an index.
    pub segment_index_bytes: u32,
    /// `segment.jitter.ms`.
    pub segment_jitter_ms: u64,
    /// `segment.ms`: a segment older than this is rolled.
    pub segment_ms: u64,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
}

/// The topic configs that affect leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectionConfig {
    /// `min.insync.replicas`.
    pub min_insync_replicas: u32,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
}

impl ElectionConfig {
    /// Resolves the same values as [`TopicConfig::in_force`] at a fraction of the cost. The two must match,
    /// so that leaders and the controller agree.
    pub fn resolve(layers: &Layers<'_>) -> ElectionConfig {
        let value = |name| layers.valid(name);
        ElectionConfig {
            min_insync_replicas: value("min.insync.replicas").map_or(1, |value| value.number().max(1) as u32),
            unclean_leader_election: value("unclean.leader.election.enable").is_some_and(Value::bool),
        }
    }
}

impl TopicConfig {
    /// Resolves the configs from `layers`. Fails if a resolved value is invalid.
    pub(super) fn resolve(layers: &Layers<'_>) -> Result<TopicConfig, ConfigError> {
        TopicConfig::read(&|name| layers.value(name))
    }

    /// The effective configs of a topic. An invalid value is skipped in favor of the next layer, so a bad
    /// broker default does not discard the topic's own overrides. Conflicts between values are checked when
    /// they are set, not here.
    pub fn in_force(layers: &Layers<'_>) -> TopicConfig {
        TopicConfig::read(&|name| Ok(layers.valid(name))).expect("invalid values are skipped")
    }

    /// Returns `self`, or an error if its values conflict.
    pub(super) fn consistent(self) -> Result<TopicConfig, ConfigError> {
        if self.min_compaction_lag_ms > self.max_compaction_lag_ms {
            return Err(ConfigError::Conflict(format!(
                "conflict topic config setting min.compaction.lag.ms ({}) > max.compaction.lag.ms ({})",
                self.min_compaction_lag_ms, self.max_compaction_lag_ms
            )));
        }
        Ok(self)
    }

    /// Validates the overrides for creating or altering a topic. `below` holds the broker's layers.
    pub fn validate(overrides: &Overrides, below: Layers<'_>) -> Result<TopicConfig, ConfigError> {
        check_own(Scope::Topic, overrides)?;
        let layers = Layers { own: overrides, ..below };
        super::tiering::check(&layers)?;
        TopicConfig::in_force(&layers).consistent()
    }

    /// The topic configs on a broker with no settings.
    pub fn defaults() -> TopicConfig {
        let none = Overrides::new();
        TopicConfig::resolve(&Layers::fixed(&none, &none)).expect("the defaults are consistent")
    }

    /// The durability mode that `flush.messages` selects.
    pub fn durability(&self) -> Durability {
        if self.flush_messages == 1 { Durability::Durable } else { Durability::PageCache }
    }

    fn read(given: &dyn Fn(&str) -> Result<Option<Value>, ConfigError>) -> Result<TopicConfig, ConfigError> {
        let value = |name| Ok(given(name)?.expect("a topic config with a default"));
        let signed = |name| -> Result<i64, ConfigError> { Ok(value(name)?.number()) };
        let long = |name| -> Result<u64, ConfigError> { Ok(signed(name)?.max(0) as u64) };
        let limit = |name| -> Result<Option<u64>, ConfigError> { Ok(u64::try_from(signed(name)?).ok()) };
        let int = |name| -> Result<u32, ConfigError> { Ok(long(name)? as u32) };
        let level = |name| -> Result<i32, ConfigError> { Ok(signed(name)? as i32) };
        let flag = |name| -> Result<bool, ConfigError> { Ok(value(name)?.bool()) };
        let segment_bytes = match given("internal.segment.bytes")? {
            Some(internal) => internal.number().max(1) as u32,
            None => int("segment.bytes")?,
        };
        Ok(TopicConfig {
            cleanup: Cleanup::from_value(value("cleanup.policy")?),
            compression: CompressionType::from_value(value("compression.type")?),
            gzip_level: level("compression.gzip.level")?,
            lz4_level: level("compression.lz4.level")?,
            zstd_level: level("compression.zstd.level")?,
            delete_retention_ms: long("delete.retention.ms")?,
            file_delete_delay_ms: long("file.delete.delay.ms")?,
            flush_messages: long("flush.messages")?,
            flush_ms: long("flush.ms")?,
            index_interval_bytes: int("index.interval.bytes")?,
            max_compaction_lag_ms: long("max.compaction.lag.ms")?,
            min_compaction_lag_ms: long("min.compaction.lag.ms")?,
            min_cleanable_dirty_ratio: value("min.cleanable.dirty.ratio")?.real(),
            max_message_bytes: int("max.message.bytes")?,
            timestamp_type: timestamp_type(&value("message.timestamp.type")?.text()),
            timestamp_before_max_ms: long("message.timestamp.before.max.ms")?,
            timestamp_after_max_ms: long("message.timestamp.after.max.ms")?,
            min_insync_replicas: int("min.insync.replicas")?,
            preallocate: flag("preallocate")?,
            retention_bytes: limit("retention.bytes")?,
            retention_ms: limit("retention.ms")?,
            segment_bytes,
            segment_index_bytes: int("segment.index.bytes")?,
            segment_jitter_ms: long("segment.jitter.ms")?,
            segment_ms: long("segment.ms")?,
            unclean_leader_election: flag("unclean.leader.election.enable")?,
        })
    }
}

impl Layers<'_> {
    /// A topic's `max.decompressed.message.bytes`.
    pub fn decompressed_record_bytes_max(&self) -> usize {
        self.valid("max.decompressed.message.bytes").expect("a topic config with a default").number() as usize
    }
}

/// Converts a validated `message.timestamp.type` value.
fn timestamp_type(text: &str) -> TimestampType {
    match text {
        "CreateTime" => TimestampType::CreateTime,
        "LogAppendTime" => TimestampType::LogAppendTime,
        other => panic!("message.timestamp.type {other} should have failed validation"),
    }
}

#[cfg(test)]
#[path = "topic_test.rs"]
mod tests;
