//! A consumer with manually assigned partitions. [`group`](crate::group) assigns them for the members of a
//! group.
//!
//! ```text
//! poll ── handle ── core ┬ position   one per partition: the offset, and whether it is still in the log
//!                        ├ reading    decodes and checks batches, skips control batches and gaps
//!                        ├ aborted    finds the batches of aborted transactions
//!                        └ requests   one fetch in flight per broker
//! ```
//!
//! Everything except `handle` is pure. A partition is fetched again only after all of its buffered records
//! have been polled, so memory is bounded by one response per broker. The consumer sends full fetches and
//! does not use fetch sessions (KIP-227).

mod aborted;
mod config;
mod core;
mod handle;
mod position;
mod reading;
mod requests;

pub use aborted::AbortedTransactions;
pub use config::{ConsumeError, ConsumeErrorKind, ConsumerConfig, IsolationLevel, Progress, Reset, Start};
pub use handle::Consumer;
pub use reading::Consumed;
