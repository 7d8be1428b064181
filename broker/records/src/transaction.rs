//! The records of `__transaction_state`: one key for each transactional id, whose value is its whole state.
//!
//! A key is the int16 type 0 followed by the id. A value is an int16 version followed by its fields. A record
//! without a value is a tombstone. Version 0 lacks the tagged fields.
//!
//! Tidemark adds one tagged field to version 1, which Kafka skips: the epoch before the last bump. Kafka
//! keeps it only in memory, so it fences a producer that retries InitProducerId at a new coordinator.

use crate::codec::{DecodeError, EncodeError, Reader, Writer};
use crate::message::Message;
use bytes::Bytes;
use model::{ProducerId, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

crate::message! {
    /// The key of a transactional id's state.
    pub struct TransactionLogKey("0") {
        /// The transactional id.
        transactional_id: String, "0";
    }
    /// The encoded form of a [`TransactionValue`].
    pub struct TransactionLogValue("0-1", flexible "1+") {
        /// The producer id.
        producer_id: i64, "0+";
        /// The producer id of the previous record.
        previous_producer_id: i64, "1+", default(-1), tag(0, "1+"), ignorable;
        /// The producer id that follows the completing transaction, or -1.
        next_producer_id: i64, "1+", default(-1), tag(1, "1+"), ignorable;
        /// The producer epoch.
        producer_epoch: i16, "0+";
        /// The transaction timeout in milliseconds.
        transaction_timeout_ms: i32, "0+";
        /// The id of the [`TransactionState`].
        transaction_status: i8, "0+";
        /// The transaction's partitions. Null in the state Empty.
        transaction_partitions: Option<Vec<PartitionsSchema>>, "0+", nullable("0+");
        /// The time of the last change.
        transaction_last_update_timestamp_ms: i64, "0+";
        /// The time at which the transaction started, or -1.
        transaction_start_timestamp_ms: i64, "0+";
        /// The `transaction.version` whose protocol the client used.
        client_transaction_version: i16, "1+", tag(2, "1+"), ignorable;
        /// Tidemark's own field: the epoch before the last bump, or -1.
        last_producer_epoch: i16, "1+", default(-1), tag(100, "1+"), ignorable;
    }
    /// The partitions of one topic in a [`TransactionLogValue`].
    pub struct PartitionsSchema {
        /// The topic's name.
        topic: String, "0+";
        /// The partition indexes.
        partition_ids: Vec<i32>, "0+";
    }
}

/// The type of every key, and the version of its fields.
const KEY_TYPE: i16 = 0;

/// The states of a transactional id, with Kafka's ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransactionState {
    /// The producer has an epoch and has not started a transaction in it.
    Empty = 0,
    /// A transaction is open.
    Ongoing = 1,
    /// The transaction is committed, and some partitions may lack its marker.
    PrepareCommit = 2,
    /// The transaction is aborted, and some partitions may lack its marker.
    PrepareAbort = 3,
    /// All partitions have the commit marker.
    CompleteCommit = 4,
    /// All partitions have the abort marker.
    CompleteAbort = 5,
    /// Kafka's transient state of an expiring id. No coordinator writes it.
    Dead = 6,
    /// Kafka's transient state before an abort that fences. No coordinator writes it.
    PrepareEpochFence = 7,
}

impl TransactionState {
    /// Every state, by ascending id.
    pub const ALL: [TransactionState; 8] = [
        TransactionState::Empty,
        TransactionState::Ongoing,
        TransactionState::PrepareCommit,
        TransactionState::PrepareAbort,
        TransactionState::CompleteCommit,
        TransactionState::CompleteAbort,
        TransactionState::Dead,
        TransactionState::PrepareEpochFence,
    ];

    /// The name in ListTransactions and DescribeTransactions.
    pub fn name(self) -> &'static str {
        match self {
            TransactionState::Empty => "Empty",
            TransactionState::Ongoing => "Ongoing",
            TransactionState::PrepareCommit => "PrepareCommit",
            TransactionState::PrepareAbort => "PrepareAbort",
            TransactionState::CompleteCommit => "CompleteCommit",
            TransactionState::CompleteAbort => "CompleteAbort",
            TransactionState::Dead => "Dead",
            TransactionState::PrepareEpochFence => "PrepareEpochFence",
        }
    }

    /// Whether the transaction is decided and its markers are being written.
    pub fn is_completing(self) -> bool {
        matches!(self, TransactionState::PrepareCommit | TransactionState::PrepareAbort)
    }
}

/// Partition indexes by topic name.
pub type TransactionPartitions = BTreeMap<String, BTreeSet<i32>>;

/// The state of one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionValue {
    /// The producer id. While a transaction completes, its markers have this id.
    pub producer_id: ProducerId,
    /// The producer epoch. While a transaction completes, its markers have this epoch.
    pub producer_epoch: i16,
    /// The producer id before the last change. It differs from `producer_id` after a rotation.
    pub previous_producer_id: Option<ProducerId>,
    /// The producer id that replaces `producer_id` when the transaction completes.
    pub next_producer_id: Option<ProducerId>,
    /// The epoch before the last bump, if the producer may not have learned of the bump.
    pub last_producer_epoch: Option<i16>,
    /// The producer's `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// The state.
    pub state: TransactionState,
    /// The partitions of the ongoing or completing transaction.
    pub partitions: TransactionPartitions,
    /// The start of the last transaction, or [`Timestamp::NONE`] in the state Empty.
    pub started: Timestamp,
    /// The time of the last change.
    pub updated: Timestamp,
    /// The `transaction.version` whose protocol the last change followed.
    pub client_version: i16,
}

/// A record of `__transaction_state`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionRecord {
    /// The key.
    pub transactional_id: String,
    /// The id's state, or `None` if the id has expired.
    pub value: Option<TransactionValue>,
}

/// The reason why a record of `__transaction_state` is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransactionRecordError {
    /// The key has an unknown type.
    #[error("unknown transaction record type {0}")]
    Type(i16),
    /// The value has an unknown state.
    #[error("unknown transaction state {0}")]
    State(i8),
    /// The fields do not match the version.
    #[error("invalid transaction record: {0}")]
    Body(#[from] DecodeError),
}

impl TransactionRecord {
    /// Decodes the key and value of a log record. The result shares no memory with the input.
    pub fn decode(key: Bytes, value: Option<Bytes>) -> Result<TransactionRecord, TransactionRecordError> {
        let mut key = Reader::new(key);
        let transactional_id = match key.i16()? {
            KEY_TYPE => TransactionLogKey::decode(&mut key, KEY_TYPE)?.transactional_id,
            other => return Err(TransactionRecordError::Type(other)),
        };
        Ok(TransactionRecord { transactional_id, value: value.map(TransactionValue::decode).transpose()? })
    }

    /// Encodes the key and value of a log record for a cluster at `transaction_version`. Fails only if a
    /// string exceeds 32767 bytes.
    ///
    /// Producers keep bumping their epochs for a while after a downgrade to level 0. Their records have
    /// version 1, because a new coordinator needs the tagged fields to recognize a retried EndTxn.
    pub fn encode(&self, transaction_version: i16) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let key = TransactionLogKey { transactional_id: self.transactional_id.clone() };
        let value = self.value.as_ref().map(|value| {
            let is_tagged = transaction_version >= 1 || value.client_version >= 2;
            prefixed(&value.to_message(), i16::from(is_tagged))
        });
        Ok((prefixed(&key, KEY_TYPE)?, value.transpose()?))
    }
}

impl TransactionValue {
    fn decode(value: Bytes) -> Result<TransactionValue, TransactionRecordError> {
        let mut reader = Reader::new(value);
        let version = reader.i16()?;
        let value = TransactionLogValue::decode(&mut reader, version)?;
        let status = value.transaction_status;
        let state = TransactionState::ALL.into_iter().find(|state| *state as i8 == status);
        let mut partitions = TransactionPartitions::new();
        for topic in value.transaction_partitions.unwrap_or_default() {
            partitions.entry(topic.topic).or_default().extend(topic.partition_ids);
        }
        let id = |id: i64| (id >= 0).then_some(ProducerId(id));
        Ok(TransactionValue {
            producer_id: ProducerId(value.producer_id),
            producer_epoch: value.producer_epoch,
            previous_producer_id: id(value.previous_producer_id),
            next_producer_id: id(value.next_producer_id),
            last_producer_epoch: Some(value.last_producer_epoch).filter(|epoch| *epoch >= 0),
            timeout_ms: value.transaction_timeout_ms,
            state: state.ok_or(TransactionRecordError::State(status))?,
            partitions,
            started: Timestamp(value.transaction_start_timestamp_ms),
            updated: Timestamp(value.transaction_last_update_timestamp_ms),
            client_version: value.client_transaction_version,
        })
    }

    fn to_message(&self) -> TransactionLogValue {
        let topics = self.partitions.iter().map(|(topic, indexes)| PartitionsSchema {
            topic: topic.clone(),
            partition_ids: indexes.iter().copied().collect(),
        });
        TransactionLogValue {
            producer_id: self.producer_id.0,
            previous_producer_id: self.previous_producer_id.map_or(-1, |id| id.0),
            next_producer_id: self.next_producer_id.map_or(-1, |id| id.0),
            producer_epoch: self.producer_epoch,
            transaction_timeout_ms: self.timeout_ms,
            transaction_status: self.state as i8,
            transaction_partitions: (self.state != TransactionState::Empty).then(|| topics.collect()),
            transaction_last_update_timestamp_ms: self.updated.0,
            transaction_start_timestamp_ms: self.started.0,
            client_transaction_version: self.client_version,
            last_producer_epoch: self.last_producer_epoch.unwrap_or(-1),
        }
    }
}

fn prefixed(message: &impl Message, version: i16) -> Result<Bytes, EncodeError> {
    let mut writer = Writer::with_capacity(128);
    writer.i16(version);
    message.encode(&mut writer, version)?;
    Ok(writer.into_bytes())
}

#[cfg(test)]
#[path = "transaction_test.rs"]
mod tests;
