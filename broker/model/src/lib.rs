//! Value types shared by all Tidemark crates: identifiers, offsets, epochs and time.
//!
//! Every type is `Copy` or cheap to clone and is independent of wire formats, disks and tasks. Each concept
//! has its own type, so a leader epoch cannot be passed where a broker epoch is expected.

mod collect;
pub mod config;
mod epochs;
mod history;
mod ids;
pub mod limits;
mod offsets;
mod retention_clock;
pub mod security;
mod snapshot_id;
pub mod text;
pub mod time;
pub mod token_buckets;
mod topic_names;

pub use collect::CollectByInsert;
pub use epochs::{BrokerEpoch, EpochEnd, EpochStart, LeaderEpoch, PartitionEpoch};
pub use history::{Descent, History, HistoryError};
pub use ids::{
    BrokerId, ClusterId, DirectoryId, PartitionIndex, PartitionKey, ProducerId, TopicId, Uuid, UuidError,
};
pub use offsets::{DurableEnd, LogEnd, Offset};
pub use retention_clock::RetentionClock;
pub use snapshot_id::SnapshotId;
pub use time::{Instant, Timestamp};
pub use topic_names::{INTERNAL_TOPICS, REMOTE_LOG_METADATA_TOPIC, SCHEMAS_TOPIC};
