//! The group coordinator: one instance for each partition of `__consumer_offsets` that this broker leads.
//!
//! `coordinator::Groups` is the state machine, and `coordinator_runtime` runs it. An instance knows what its
//! partition's log contains, and which members have sent requests since it loaded the log.

mod cluster_view;
mod coordinator;
mod deleted_topics;
mod loader;
mod manager;
mod memory;
mod request;

pub use manager::{Coordinators, start};
pub use request::{ClientRequest, CoordinatorResponse, TxnCommit};

use ::coordinator::Settings;
use model::RetentionClock;
use model::config::GroupSettings;
use model::time::Duration;

/// The topic that stores group metadata and committed offsets.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Maximum bytes of one record, unless `max.message.bytes` of the topic is higher. Its default is too small
/// for a group of a thousand members that subscribe to many topics.
const RECORD_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The partition of `__consumer_offsets` that a group belongs to. As in Kafka, it follows from Java's string
/// hash.
pub fn partition_of(group: &str, partitions: u32) -> i32 {
    assert!(partitions > 0, "a topic without partitions");
    let hash = group.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    // Java's Math.abs leaves the smallest number as it is, and Kafka takes 0 for it.
    let hash = hash.checked_abs().unwrap_or(0);
    (hash as u32 % partitions) as i32
}

/// The settings for the coordinator core.
fn settings(config: &GroupSettings, message_bytes_max: usize, calendar: RetentionClock) -> Settings {
    Settings {
        session_timeout_min_ms: config.session_timeout_ms_min,
        session_timeout_max_ms: config.session_timeout_ms_max,
        initial_rebalance_delay: Duration::from_millis(config.initial_delay_ms),
        size_max: config.members_max as usize,
        offset_metadata_bytes_max: config.metadata_bytes_max as usize,
        offsets_retention: Duration::from_secs(config.retention_minutes * 60),
        expiry_check_every: Duration::from_millis(config.retention_check_ms),
        record_bytes_max: RECORD_BYTES_MAX.max(message_bytes_max),
        calendar,
    }
}

#[cfg(test)]
#[path = "groups_test.rs"]
mod tests;
