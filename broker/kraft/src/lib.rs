//! KRaft on this node: the Raft quorum, the controller and the metadata log.
//!
//! ```text
//! handlers ─▶ Handle ─▶ driver (one task): decide ─▶ append ─▶ fsync ─▶ commit ─▶ response
//!                                                                          └▶ committed image ─▶ cluster::metadata_publisher
//! ```
//!
//! - `driver` owns the quorum, the controller and the log. It takes `quorum_events`, carries out
//!   `raft_effects` and `controller_writes`, and publishes the `leadership`. It ends in `stop` or in
//!   a `driver_error`.
//! - `peers` sends requests to the other voters, and `wire` converts them to and from Kafka's RPCs.
//! - `node_client` connects to another node, also for the server, and compares that node's history with its
//!   own.
//! - `members` has the controllers' addresses, and `voter_changes` adds and removes voters.
//! - `failure_detector` probes brokers, fences those whose process has ended, and removes silent followers
//!   from ISRs.
//! - `balancer` rebuilds lost replicas, drains brokers and balances the cluster.
//! - `handovers` lets leaders wait for their followers before a planned election.
//! - `unclean_recovery` compares the logs of replicas when none is known to have all committed records.
//! - `snapshot` takes, serves, fetches and restores metadata snapshots.
//! - `history` gives the log an identity, and `other_quorum` keeps a newly formatted voter from starting a
//!   second one.
//! - `security_image` is the committed image for the authorizer and for logins.
//! - `inspection` reads the metadata before a start writes anything. `startup` then opens the log and starts
//!   the tasks.

#![allow(missing_docs, reason = "only Tidemark's own crates use this one")]

mod accepted_losses;
pub(crate) mod activations;
mod balancer;
pub mod capabilities;
mod cluster_size;
pub mod committed_image;
mod controller_writes;
mod driver;
mod driver_error;
pub mod error_codes;
mod failure_detector;
#[cfg(test)]
mod fixture_test;
mod handle;
pub mod handovers;
mod history;
mod inspection;
pub mod known_history;
mod leadership;
mod log_replay;
mod login_failures;
mod members;
pub mod mutation_quotas;
mod no_controller_warning;
pub mod node_client;
pub mod node_security;
mod other_quorum;
mod peers;
mod quorum_events;
mod raft_effects;
mod replay_check;
mod replica_limit;
mod security_image;
mod security_writes;
mod snapshot;
mod startup;
mod stop;
pub mod tiered_topics;
mod timestamps;
mod unclean_recovery;
mod unsupported_configs;
mod voter_changes;
pub mod wire;

pub use handle::{Handle, QuorumView, RANDOM_PLACEHOLDER, ResultCallback, WriteObserver};
pub use inspection::{Inspection, inspect};
pub use members::{LeaderAddress, QuorumMembers};
pub use quorum_events::RaftReply;
pub use security_image::SecurityImage;
pub use startup::{RecoveredQuorum, open};
pub use voter_changes::{ChangeVoters, VoterError};
