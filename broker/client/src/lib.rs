//! A Kafka client that runs on any `Runtime`. Brokers, simulator workloads and the command line use it.
//!
//! The lowest layer is [`Connection`], which sends typed requests and reports how each one ended.
//! Inter-broker traffic uses only this layer. The layers above it are:
//!
//! ```text
//! Producer      batches, sequences, retries      producer/core is pure: builds requests, handles responses
//!  └─ TransactionalProducer                      producer/transaction/manager is pure
//! Consumer      positions, validation, resets    consumer/position is pure
//! Member        a consumer in a group            group/membership is pure: joins and revokes partitions
//! admin         topics, groups, configs, reassignments, SCRAM users and ACLs
//! status        the state of brokers, partitions and groups
//!  └─ Cluster  one connection per broker, responses as events
//!       └─ Metadata   pure: partition leaders and the refresh schedule
//! ```
//!
//! Each layer has a constructor that takes a [`Security`], for TLS and SASL.
//!
//! The behaviour follows Apache Kafka's Java clients. Each config field names its Kafka equivalent.

pub mod admin;
mod backoff;
mod broker_rotation;
mod cluster;
pub mod connect;
mod connection;
pub mod consumer;
mod coordinator;
mod endpoint;
mod environment;
mod error;
pub mod group;
pub mod http;
#[cfg(test)]
#[path = "http_fixture_test.rs"]
mod http_fixture;
pub mod input;
mod link;
mod metadata;
#[cfg(test)]
#[path = "mock_runtime_test.rs"]
mod mock_runtime;
pub mod producer;
#[cfg(test)]
#[path = "secured_fixture_test.rs"]
mod secured_fixture;
mod security;
pub mod several;
pub mod single;
mod socket;
pub mod status;
mod timer;

pub use backoff::Backoff;
pub use broker_rotation::BrokerRotation;
pub use cluster::{Cluster, ClusterConfig, Event, Peer};
pub use connection::{Connection, Pending, RawConnection, attempt_deadline};
pub use endpoint::{Endpoint, EndpointError};
pub use environment::{Abort, ClientRuntime, Environment, ToClientRuntime};
pub use error::{CallError, ConnectError, Ending};
pub use inspection;
pub use link::{Link, LinkError, SecuredLinkError};
pub use metadata::{Freshness, Leader, Metadata, TOPICS_MAX, Topic};
pub use security::{AuthenticationError, Lookup, OpenError, Security, SecurityConfigError};
pub use socket::Socket;
pub use timer::Timer;
