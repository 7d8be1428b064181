//! The broker's I/O: connections, handlers and background tasks. It starts the tasks of `storage`, `shard`
//! and `kraft`, and connects them.
//!
//! A module imports only modules that are below it in this list. `cargo xtask tidy` checks that.
//!
//! ```text
//! broker/               startup and shutdown order; the only place that connects the tasks
//! startup_checks.rs     the checks that reject a start before anything is written
//! network/              acceptors, connection limits, framing, the connection task
//! remote_log_manager/   copies segments to the object store, and applies the retention of both tiers
//! handlers/             the API table, the dispatcher, one file per API
//! inspection/           the console's queries of history, replicas, connections and the timeline
//! metrics/              Prometheus metrics
//! context.rs            the handles that a request handler may use
//! registry/             the schema registry: its coordinator, cache, ACLs and connections to other brokers
//! security/             authentication, the authorizer, the audit log
//! share/                share sessions, share-partitions and the share coordinator
//! transactions/         the transaction coordinator, and the requests between it and partition leaders
//! groups/               the group coordinator
//! coordinator_runtime/  runs a coordinator on each led partition of an internal topic
//! replication/          replica fetchers, AlterPartition, repair of corrupt replicas
//! cluster/              broker lifecycle, metadata publishing, forwarding, producer ids
//! remote_tier/          the catalog of remote segments, and reads from the object store
//! quotas/               quota accounting
//! diagnostics/          what a node records for the console: samples, connections, the timeline
//! support/              memory pools, the descriptor budget, principals
//! ```
//!
//! Tasks are generic over [`runtime::Runtime`]. Handlers are not.

mod broker;
mod cluster;
mod context;
mod coordinator_runtime;
mod diagnostics;
mod groups;
mod handlers;
mod inspection;
mod metrics;
mod network;
mod quotas;
mod registry;
mod remote_log_manager;
mod remote_tier;
mod replication;
mod security;
mod share;
mod startup_checks;
mod support;
mod telemetry;
mod transactions;

pub use broker::{Broker, Host, Stopped};
pub use formatter::StartError;
