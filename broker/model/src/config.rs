//! Configuration: one table of every config that the broker knows, and what reads it.
//!
//! Kafka's names, defaults and messages, as of Kafka 4.3, because the files, tools and habits of its users are
//! the interface. A row of the table says what a config is called, how its text is read and checked, who may
//! change it while the broker runs, and whether Tidemark *obeys* it or merely *accepts* it ([`Effect`]): what
//! is accepted without effect can be listed for the operator instead of being silently ignored.
//!
//! ```text
//!   text of a file ──properties──► pairs ──BrokerSettings::from_pairs──► BrokerSettings (typed) + notices
//!   topic overrides + broker's settings ──Layers──► TopicConfig (typed), ConfigEntry (as DescribeConfigs lists)
//!   what is set while brokers run ──check_own, check_dynamic, TopicConfig::validate──► stored as it was given
//! ```
//!
//! Deliberately different from Kafka: `flush.messages` is 1 by default (durable: docs/durability.md), the
//! broker listens on loopback and stores below the working directory unless it is told otherwise.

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
pub use value::{ConfigError, Value};
