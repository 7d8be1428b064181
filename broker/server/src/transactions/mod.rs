//! The transaction coordinator: one instance for each partition of `__transaction_state` that this broker
//! leads.
//!
//! `coordinator::transaction::Transactions` is the state machine, and `coordinator_runtime` runs it.
//!
//! ```text
//! producer ──InitProducerId, EndTxn, ...──▶ coordinator ──▶ markers ──WriteTxnMarkers──▶ partition leaders
//!                                               ▲                                             │
//!                                               └──────AddPartitionsToTxn──── add_partitions ◀┘
//! ```
//!
//! Requests to other brokers go through a `batch_sender`. Those for this broker are function calls.

mod add_partitions;
pub mod batch_sender;
mod coordinator;
mod handle;
mod loader;
mod manager;
mod markers;
mod partition_results;
mod stats;

pub use add_partitions::{AddPartitions, AddPartitionsClient, AddPartitionsMode};
pub use handle::{TransactionCoordinators, TransactionRequest, TransactionResponse};
pub use manager::TransactionManager;
pub use markers::LocalMarkerWriter;
pub use partition_results::PendingPartitions;

use controller::ClusterImage;
use std::pin::Pin;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::Notify;

/// The topic that stores the state of transactional ids.
pub const TRANSACTION_STATE_TOPIC: &str = "__transaction_state";

type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// The published image, for tasks that follow leader changes.
#[derive(Clone)]
struct ImageWatch {
    image: Arc<Snapshot<ClusterImage>>,
    /// Wakes all waiters when the coordinators have been updated for a new image. A task calls `notified`
    /// before it loads the image, so that it misses no change.
    changed: Arc<Notify>,
}
