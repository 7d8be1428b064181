//! A producer: batches records and writes them to their partition leaders, once and in order.
//!
//! ```text
//! handle ──record──▶ task ── core ┬ partitioner       chooses the partition
//!    ▲                 │          ├ partition_queue   one per partition: batches, sequences, retries
//!    └──outcome────────┘          └ requests          at most five in flight per broker
//! ```
//!
//! Everything except `handle` and `task` is pure: time, metadata and random values are arguments. With
//! idempotence (KIP-98; the default, which needs acks=all), the producer gives these guarantees, which
//! `core_prop` checks:
//!
//! * A record reported as delivered is in the log once, in submission order.
//! * A record reported as definitely undelivered is not in the log and never will be.
//! * Any other record is in the log at most once.
//!
//! Without idempotence, retries can break the first guarantee, as in Kafka. [`TransactionalProducer`] writes
//! records and consumed offsets atomically.

mod batch;
mod config;
mod core;
mod handle;
mod partition_queue;
mod partitioner;
mod record;
mod requests;
mod retry_policy;
mod task;
mod transaction;

pub use self::record::{Cause, Delivered, Record, Undelivered};
pub use config::{Acks, ProducerConfig, ProducerConfigError};
pub use handle::{Delivery, Producer};
pub use partitioner::murmur2;
pub use records::batch::Compression;
pub use transaction::{
    TransactionConfig, TransactionConfigError, TransactionError, TransactionFailure, TransactionalProducer,
};
