//! The table of all configs that the broker knows, and the code that parses and resolves them.
//!
//! Names, defaults and error messages follow Kafka 4.4, so that existing files and tools work. Each row gives
//! a config's name, its type and validation, whether it can change at run time, and whether it has any
//! [`Effect`]. Configs without effect are reported to the operator instead of being silently ignored.
//!
//! ```text
//!  file text ──properties──► pairs ──BrokerSettings::from_pairs──► BrokerSettings (typed) + notices
//!  topic overrides + broker settings ──Layers──► TopicConfig (typed), ConfigEntry (for DescribeConfigs)
//!  dynamic configs ──check_own, check_dynamic, TopicConfig::validate──► stored as given
//! ```
//!
//! Deliberate differences from Kafka: `flush.messages` defaults to 1 (see docs/operate/durability.md), and by
//! default the broker listens on loopback and stores its data under the working directory.

mod broker;
mod broker_table;
mod cleaner;
mod connections;
mod cordons;
mod directories;
mod documentation;
mod dynamic;
mod entry;
mod group_bounds;
mod group_table;
mod http;
mod ignored;
mod java;
mod layers;
mod listener;
mod listener_security;
mod notice;
pub mod properties;
mod quorum_addresses;
mod requests;
mod restrictions;
mod schema_validation;
mod scrub;
mod security;
mod security_checks;
mod security_names;
mod share;
mod socket_buffers;
mod static_configs;
mod subscription;
mod subsystems;
mod throttled;
mod tiering;
mod topic;
mod topic_table;
mod transactions;
mod unsupported;
mod value;
mod write_buffer;

pub use broker::{BrokerSettings, Roles};
pub use cleaner::CleanerSettings;
pub use connections::{ConnectionLimits, ListenerLimits};
pub use documentation::documentation;
pub use dynamic::{check_dynamic, check_own};
pub use entry::{Change, Check, Effect, Entry, Kind, Lookup, Scope, Synonym, Unit, lookup, table};
pub use http::HttpSettings;
pub use ignored::is_ignored;
pub use layers::{ConfigEntry, ConfigSynonym, Layers, ListenerConfig, Overrides, Source};
pub use listener::{Endpoint, Listener, Voter};
pub use listener_security::{ListenerSecurity, OAuthBearerSettings};
pub use notice::Notice;
pub use requests::RequestSettings;
pub use restrictions::{RESTRICTIONS, Restriction, Restricts};
pub use schema_validation::{SchemaRule, SchemaValidation, SubjectNameStrategy};
pub use security::{AuthorizerSettings, DelegationTokenSettings, JAAS_FILE, SecuritySettings};
pub use security_names::{broker_entry, listener_entry, shown};
pub use share::{DeadLetterConfig, ShareGroupConfig, ShareOffsetReset, ShareSettings};
pub use socket_buffers::SocketBuffers;
pub use subscription::SubscriptionConfig;
pub use subsystems::{
    GroupSettings, ProducerSettings, QuorumSettings, ReplicationSettings, SnapshotSettings,
};
pub use throttled::ThrottledReplicas;
pub use tiering::{StoreSettings, TierLimits, TieredTopic};
pub use topic::{Cleanup, CompressionType, Durability, ElectionConfig, TimestampType, TopicConfig};
pub use transactions::TransactionSettings;
pub use unsupported::unsupported_names;
pub use value::{ConfigError, Value};
pub use write_buffer::WriteBufferSettings;

#[cfg(test)]
#[path = "config_test.rs"]
mod tests;
