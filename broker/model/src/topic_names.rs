//! The topics that the brokers themselves write.

/// The topics that Metadata marks as internal. Coordinators store their state in them.
pub const INTERNAL_TOPICS: &[&str] = &["__consumer_offsets", "__share_group_state", "__transaction_state"];

/// The topic that lists the remote segments of all tiered topics.
pub const REMOTE_LOG_METADATA_TOPIC: &str = "__remote_log_metadata";

/// The topic that stores the schema registry. It has one partition and is compacted.
pub const SCHEMAS_TOPIC: &str = "_schemas";
