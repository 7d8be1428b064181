//! The table of all configs that the broker knows, and the code that parses and resolves them.
//!
//! Names, defaults and error messages follow Kafka 4.3, so that existing files and tools work. Each row gives
//! a config's name, its type and validation, whether it can change at run time, and whether it has any
//! [`Effect`]. Configs without effect are reported to the operator instead of being silently ignored.
//!
//! ```text
//!  file text ──properties──► pairs ──BrokerSettings::from_pairs──► BrokerSettings (typed) + notices
//!  topic overrides + broker settings ──Layers──► TopicConfig (typed), ConfigEntry (for DescribeConfigs)
//!  dynamic configs ──check_own, check_dynamic, TopicConfig::validate──► stored as given
//! ```
//!
//! Deliberate differences from Kafka: `flush.messages` defaults to 1 (see docs/durability.md), and by default
//! the broker listens on loopback and stores its data under the working directory.

mod broker;
mod broker_table;
mod cleaner;
mod connections;
mod documentation;
mod dynamic;
mod entry;
mod group_table;
mod ignored;
mod java;
mod kafka_names;
mod layers;
mod listener;
mod notice;
pub mod properties;
mod requests;
mod security;
mod throttled;
mod topic;
mod topic_table;
mod transactions;
mod value;

pub use broker::{
    BrokerSettings, GroupSettings, ProducerSettings, QuorumSettings, ReplicationSettings, Roles,
    SnapshotSettings,
};
pub use cleaner::CleanerSettings;
pub use connections::ConnectionLimits;
pub use documentation::documentation;
pub use dynamic::{check_dynamic, check_own};
pub use entry::{Change, Check, Effect, Entry, Kind, Lookup, Scope, Synonym, Unit, lookup, table};
pub use ignored::is_ignored;
pub use layers::{ConfigEntry, ConfigSynonym, Layers, Overrides, Source};
pub use listener::{Endpoint, Listener, Voter};
pub use notice::Notice;
pub use requests::RequestSettings;
pub use throttled::ThrottledReplicas;
pub use topic::{Cleanup, CompressionType, Durability, ElectionConfig, TimestampType, TopicConfig};
pub use transactions::TransactionSettings;
pub use value::{ConfigError, Value};

#[cfg(test)]
#[path = "config_test.rs"]
mod tests;
