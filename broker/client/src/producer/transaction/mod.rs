//! A transactional producer: writes records and consumed offsets atomically (KIP-98).
//!
//! ```text
//! handle ──records──▶ task ┬ the producer's core   batches for the partitions in the transaction
//!        ──calls────▶      ├ manager               pure: the transaction's state, coordinator requests
//!                          └ requests              builds those requests, parses their responses
//! ```
//!
//! The cluster's `transaction.version` selects the protocol (KIP-890). Below 2, the producer adds each
//! partition and group to the transaction before it writes to them, and keeps its epoch between transactions.
//! From 2 on, the brokers add them, and every EndTxn bumps the epoch.
//!
//! The old protocol cannot tell a late request from one of the next transaction (KAFKA-17754). After a
//! transaction in which a record failed or a coordinator did not respond, the producer therefore bumps its
//! epoch with InitProducerId (KIP-360).
//!
//! `manager_prop` checks these guarantees for both protocols:
//!
//! * After a successful commit, all records and offsets of the transaction are committed, once and in order.
//! * After an abort or an abortable error, none of them is ever committed.
//! * Any other transaction is committed completely or not at all.

mod config;
mod handle;
mod manager;
#[cfg(test)]
#[path = "model_fixture_test.rs"]
mod model;
mod requests;
mod task;

pub use config::{TransactionConfig, TransactionConfigError, TransactionError, TransactionFailure};
pub use handle::TransactionalProducer;
pub(super) use task::CoordinatorResponse;
