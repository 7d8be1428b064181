//! Kafka's primitive types, record batches, control records, metadata records and group records.
//!
//! This crate only converts between bytes and values. It uses no clock, disk or socket, and each decoder's
//! allocations are bounded by the size of its input or by an explicit limit.
//!
//! - [`codec`]: [`codec::Reader`] and [`codec::Writer`], for Kafka's primitive types.
//! - [`message!`]: declares a message. [`message::Message`] reads and writes it at any version.
//! - [`batch`]: record batches (magic 2) and their records. [`varint`] encodes their integers.
//! - [`control`]: control records.
//! - [`metadata`]: the records of the metadata log.
//! - [`group`]: the records of `__consumer_offsets`. [`consumer_group`] has those of KIP-848.
//! - [`transaction`]: the records of `__transaction_state`.
//! - [`share_group`], [`share_state`]: the records of share groups, and of `__share_group_state`.
//! - [`streams_group`]: the records of streams groups.
//! - [`consumer_protocol`]: the subscriptions and assignments of group members.
//! - [`snapshot`]: the content of metadata snapshots.

pub mod batch;
pub mod codec;
pub mod compression;
pub mod consumer_group;
pub mod consumer_protocol;
pub mod control;
pub mod group;
mod group_records;
pub mod message;
pub mod metadata;
pub mod remote_log;
pub mod share_group;
pub mod share_state;
pub mod snapshot;
pub mod streams_group;
pub mod transaction;
pub mod varint;

pub use message::RecordBytes;
