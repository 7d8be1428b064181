//! The broker settings that apply to groups.

use model::RetentionClock;
use model::time::Duration;

/// Kafka's group coordinator settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `group.min.session.timeout.ms`.
    pub session_timeout_min_ms: i32,
    /// `group.max.session.timeout.ms`.
    pub session_timeout_max_ms: i32,
    /// `group.initial.rebalance.delay.ms`: how long an empty group waits for more members after the first one
    /// joins.
    pub initial_rebalance_delay: Duration,
    /// `group.max.size`.
    pub size_max: usize,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_bytes_max: usize,
    /// `offsets.retention.minutes`.
    pub offsets_retention: Duration,
    /// `offsets.retention.check.interval.ms`.
    pub expiry_check_every: Duration,
    /// Maximum size of a record's key and value, in bytes: slightly less than `max.message.bytes` of
    /// `__consumer_offsets`.
    pub record_bytes_max: usize,
    /// The initial state of the clock that offset expiry uses. Not configurable.
    pub calendar: RetentionClock,
}

impl Default for Settings {
    /// Kafka's defaults.
    fn default() -> Settings {
        Settings {
            session_timeout_min_ms: 6_000,
            session_timeout_max_ms: 1_800_000,
            initial_rebalance_delay: Duration::from_secs(3),
            size_max: i32::MAX as usize,
            offset_metadata_bytes_max: 4096,
            offsets_retention: Duration::from_secs(7 * 24 * 60 * 60),
            expiry_check_every: Duration::from_secs(600),
            record_bytes_max: 1_000_000,
            calendar: RetentionClock::default(),
        }
    }
}
