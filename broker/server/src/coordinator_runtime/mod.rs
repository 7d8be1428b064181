//! Runs a coordinator on each partition of an internal topic that this broker leads. Kafka's
//! `CoordinatorRuntime`.
//!
//! ```text
//! handlers ──request──▶ event loop (1 per partition) ──records──▶ shard ──▶ followers
//!     ▲                     │ calls a Coordinator                   │
//!     └──────response───────┴◀───────────────committed──────────────┘
//! metadata publisher ──image──▶ Router::reconcile ──▶ starts and stops event loops
//! ```
//!
//! The runtime loads the partition, appends records in one leader epoch, and holds responses until their
//! records are committed. A [`Coordinator`] supplies the records and the decisions. `groups` is the one for
//! `__consumer_offsets`, `transactions` for `__transaction_state`, and `registry` for `_schemas`.

mod coordinator;
mod event_loop;
mod handles;
mod log_copy;
mod partition_log;
mod replay_check;
mod router;
mod txn_writes;
mod write_backoff;

pub use coordinator::{Coordinator, Loader, Output, Release, RequestClass, Time, Token};
pub use event_loop::EventLoop;
pub use handles::CoordinatorHandles;
pub use log_copy::LogCopy;
pub use partition_log::CoordinatorLog;
pub use router::{Inbox, PendingResponse, Router};
pub use txn_writes::{TxnBatch, TxnWrite};
