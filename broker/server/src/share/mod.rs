//! Share groups outside the group coordinator (KIP-932): share sessions, the share-partitions of the
//! partitions that this broker leads, and the share coordinators.
//!
//! ```text
//! ShareFetch, ShareAcknowledge ──▶ sessions ──▶ partition task (1 per share-partition) ──reads──▶ shard
//!                                                    │ reads and writes state
//! ShareGroupHeartbeat, offset APIs ──────────▶ state client ──▶ share coordinator, on any broker
//! ```
//!
//! `coordinator::share_partition` and `coordinator::share_state` make the decisions. Nothing is started or
//! allocated before the first request.

mod coordinator;
mod dead_letters;
mod leadership;
mod log_reader;
mod partition;
mod partition_task;
mod service;
mod sessions;
mod state_client;
mod state_rpc;
mod truncation;

pub use dead_letters::{GroupDeadLetters, LocalHandlers};
pub use partition::{Acquire, Delivery, Pending, ShareError};
pub use service::{ShareService, ShareStats, Shares};
pub use sessions::{ConnectionSessions, Resolved, SessionRequest};
pub use state_rpc::StateRpc;

use std::pin::Pin;

/// The topic that stores the state of share-partitions.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// A future whose type does not depend on the runtime.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;
