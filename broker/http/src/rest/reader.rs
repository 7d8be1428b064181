//! Creates consumers with bounded memory, and looks up offsets.

use super::{CLIENT_ID, error};
use crate::error::ApiError;
use crate::session::Session;
use client::ClusterConfig;
use client::consumer::{Consumer, ConsumerConfig, IsolationLevel, Reset, Start};
use model::time::Duration;

/// The size of one broker's Fetch response. Only a larger batch exceeds it.
const FETCH_BYTES_MAX: i32 = 1 << 20;
/// Maximum size of a batch after decompression.
const BATCH_BYTES_MAX: usize = 16 << 20;
/// The memory of the records that one poll returns.
const POLL_BYTES_MAX: usize = 256 << 10;
/// The time after which a consumer sees new partitions.
const METADATA_AGE_MAX: Duration = Duration::from_secs(10);
/// The time to wait for a partition's leader.
pub(super) const LEADER_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) type Reader = Consumer;

/// Reading never creates a topic.
pub(super) fn cluster_config(session: &Session) -> ClusterConfig {
    ClusterConfig {
        create_topics: false,
        metadata_age_max: METADATA_AGE_MAX,
        ..session.cluster_config(CLIENT_ID)
    }
}

/// `max_wait` is `fetch.max.wait.ms`.
pub(super) fn reader(
    session: &Session,
    isolation: IsolationLevel,
    reset: Reset,
    max_wait: Duration,
) -> Reader {
    let config = ConsumerConfig {
        reset,
        max_wait,
        max_bytes: FETCH_BYTES_MAX,
        partition_max_bytes: FETCH_BYTES_MAX,
        poll_records_max: usize::MAX,
        batch_bytes_max: BATCH_BYTES_MAX,
        ..ConsumerConfig::default()
    };
    let mut reader = Consumer::with_isolation(session.runtime(), cluster_config(session), config, isolation);
    reader.limit_poll_bytes(POLL_BYTES_MAX);
    reader
}

/// The offset of `start` in each of the partitions. The reader must have no assignment, and has none after a
/// success.
pub(super) async fn locate(
    session: &Session,
    reader: &mut Reader,
    (topic, partitions): (&str, &[i32]),
    start: Start,
) -> Result<Vec<i64>, ApiError> {
    for partition in partitions {
        reader.locate(topic, *partition, start);
    }
    reader.located(session.node().now() + LEADER_TIMEOUT).await.map_err(|cause| error::unconsumed(&cause))?;
    let offset = |partition: &i32| {
        let offset =
            reader.position(topic, *partition).ok_or_else(|| leader_not_available(topic, *partition));
        reader.unassign(topic, *partition);
        offset
    };
    partitions.iter().map(offset).collect()
}

pub(super) fn leader_not_available(topic: &str, partition: i32) -> ApiError {
    error::retriable(format!("The leader of {topic}-{partition} is not available."))
}

pub(super) fn isolation_level(name: &str) -> Option<IsolationLevel> {
    match name {
        "read_committed" => Some(IsolationLevel::ReadCommitted),
        "read_uncommitted" => Some(IsolationLevel::ReadUncommitted),
        _ => None,
    }
}
