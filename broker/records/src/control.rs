//! Control records, which the broker writes for its own use and consumers skip.
//!
//! A control record's key is two int16 values: the version, and the type that determines the value's schema.
//! Transaction markers (KIP-98) are in data partitions. The other types (KIP-595, 630, 853) are in the
//! metadata log and its snapshots. Unknown types are not an error, because Kafka adds new ones and readers
//! must skip them.
//!
//! The schemas are Kafka's `clients/src/main/resources/common/message/*.json`.

use crate::batch::{BatchBuilder, BatchHeader, Record, records};
use crate::codec::{DecodeError, EncodeError, Reader, Writer};
use crate::message::Message;
use bytes::Bytes;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};

crate::message! {
    /// The first record of every epoch of the metadata quorum, which names the leader and its voters.
    pub struct LeaderChangeMessage("0-1", flexible "0+") {
        /// Version of this message; Kafka writes 0.
        version: i16, "0+";
        /// The newly elected leader.
        leader_id: i32, "0+";
        /// The voters of the epoch.
        voters: Vec<LeaderChangeVoter>, "0+";
        /// The voters that voted for the leader.
        granting_voters: Vec<LeaderChangeVoter>, "0+";
    }
    /// A voter named by a [`LeaderChangeMessage`].
    pub struct LeaderChangeVoter {
        /// Its node id.
        voter_id: i32, "0+";
        /// The ID of its metadata directory.
        voter_directory_id: model::Uuid, "1+";
    }

    /// The first record of a snapshot.
    pub struct SnapshotHeaderRecord("0", flexible "0+") {
        /// Version of this record.
        version: i16, "0+";
        /// The append time, in milliseconds, of the last record that the snapshot contains.
        last_contained_log_timestamp: i64, "0+";
    }

    /// The last record of a snapshot. A snapshot without it is incomplete.
    pub struct SnapshotFooterRecord("0", flexible "0+") {
        /// Version of this record.
        version: i16, "0+";
    }

    /// The feature level `kraft.version` from here on.
    pub struct KRaftVersionRecord("0", flexible "0+") {
        /// Version of this record.
        version: i16, "0+";
        /// The level. At level 1 the voter set is stored in the log (KIP-853).
        k_raft_version: i16, "0+";
    }

    /// The voters from here on.
    pub struct VotersRecord("0", flexible "0+") {
        /// Version of this record.
        version: i16, "0+";
        /// The complete voter set.
        voters: Vec<Voter>, "0+";
    }
    /// A voter of a [`VotersRecord`].
    pub struct Voter {
        /// Its node id.
        voter_id: i32, "0+";
        /// The ID of its metadata directory.
        voter_directory_id: model::Uuid, "0+";
        /// Its listeners.
        endpoints: Vec<VoterEndpoint>, "0+";
        /// The levels of `kraft.version` that it supports.
        k_raft_version_feature: KRaftVersionFeature, "0+";
    }
    /// One listener of a [`Voter`].
    pub struct VoterEndpoint {
        /// Name of the listener.
        name: String, "0+";
        /// Host name or address.
        host: String, "0+";
        /// Port.
        port: u16, "0+";
    }
    /// A range of levels, both ends included.
    pub struct KRaftVersionFeature {
        /// The lowest supported level.
        min_supported_version: i16, "0+";
        /// The highest supported level.
        max_supported_version: i16, "0+";
    }

    /// The end of a producer's transaction in a partition.
    pub struct EndTxnMarker("0") {
        /// Epoch of the coordinator that wrote it.
        coordinator_epoch: i32, "0+";
    }
}

/// A control record, by its type.
#[derive(Clone, Debug, PartialEq)]
pub enum ControlRecord {
    /// Type 0: the transaction was aborted.
    Abort(EndTxnMarker),
    /// Type 1: the transaction was committed.
    Commit(EndTxnMarker),
    /// Type 2.
    LeaderChange(LeaderChangeMessage),
    /// Type 3.
    SnapshotHeader(SnapshotHeaderRecord),
    /// Type 4.
    SnapshotFooter(SnapshotFooterRecord),
    /// Type 5.
    KRaftVersion(KRaftVersionRecord),
    /// Type 6.
    Voters(VotersRecord),
    /// An unknown type, which readers skip.
    Unknown(i16),
}

/// The reason why a record in a control batch is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ControlError {
    /// The key is missing, or too short for a version and a type.
    #[error("control record without version and type in its key")]
    Key,
    /// A key or value version below zero.
    #[error("invalid control record version {0}")]
    Version(i16),
    /// No value.
    #[error("control record without a value")]
    NoValue,
    /// The value does not follow its type's schema.
    #[error("invalid control record value: {0}")]
    Value(DecodeError),
}

/// The version of the key schema and of every value schema.
const VERSION: i16 = 0;

impl ControlRecord {
    /// Decodes a record of a control batch. As in Kafka, a newer version is read as the highest known one,
    /// because versions only add fields.
    pub fn decode(record: &Record) -> Result<ControlRecord, ControlError> {
        let key = record.key.as_deref().ok_or(ControlError::Key)?;
        let (version, rest) = key.split_first_chunk::<2>().ok_or(ControlError::Key)?;
        let kind = i16::from_be_bytes(*rest.first_chunk::<2>().ok_or(ControlError::Key)?);
        let version = i16::from_be_bytes(*version);
        if version < 0 {
            return Err(ControlError::Version(version));
        }
        if !(0..=6).contains(&kind) {
            return Ok(ControlRecord::Unknown(kind));
        }
        let mut reader = Reader::new(record.value.clone().ok_or(ControlError::NoValue)?);
        Ok(match kind {
            0 => ControlRecord::Abort(marker(&mut reader)?),
            1 => ControlRecord::Commit(marker(&mut reader)?),
            2 => ControlRecord::LeaderChange(value(&mut reader)?),
            3 => ControlRecord::SnapshotHeader(value(&mut reader)?),
            4 => ControlRecord::SnapshotFooter(value(&mut reader)?),
            5 => ControlRecord::KRaftVersion(value(&mut reader)?),
            _ => ControlRecord::Voters(value(&mut reader)?),
        })
    }

    /// The type ID.
    pub fn kind(&self) -> i16 {
        match self {
            ControlRecord::Abort(_) => 0,
            ControlRecord::Commit(_) => 1,
            ControlRecord::LeaderChange(_) => 2,
            ControlRecord::SnapshotHeader(_) => 3,
            ControlRecord::SnapshotFooter(_) => 4,
            ControlRecord::KRaftVersion(_) => 5,
            ControlRecord::Voters(_) => 6,
            ControlRecord::Unknown(kind) => *kind,
        }
    }

    /// The record's key.
    pub fn key(&self) -> [u8; 4] {
        let [v0, v1] = VERSION.to_be_bytes();
        let [k0, k1] = self.kind().to_be_bytes();
        [v0, v1, k0, k1]
    }

    /// The record's value. Fails where a string or list is too long to be written. Panics for an unknown
    /// type.
    pub fn value(&self) -> Result<Bytes, EncodeError> {
        let mut writer = Writer::new();
        match self {
            ControlRecord::Abort(marker) | ControlRecord::Commit(marker) => {
                // Only this value has a version prefix.
                writer.i16(VERSION);
                marker.encode(&mut writer, VERSION)?;
            }
            ControlRecord::LeaderChange(message) => message.encode(&mut writer, VERSION)?,
            ControlRecord::SnapshotHeader(message) => message.encode(&mut writer, VERSION)?,
            ControlRecord::SnapshotFooter(message) => message.encode(&mut writer, VERSION)?,
            ControlRecord::KRaftVersion(message) => message.encode(&mut writer, VERSION)?,
            ControlRecord::Voters(message) => message.encode(&mut writer, VERSION)?,
            ControlRecord::Unknown(kind) => panic!("cannot encode a control record of unknown type {kind}"),
        }
        Ok(writer.into_bytes())
    }

    /// Builds a control batch of these records, for the metadata log and its snapshots.
    pub fn batch(
        records: &[ControlRecord],
        base_offset: Offset,
        epoch: LeaderEpoch,
        timestamp: Timestamp,
    ) -> Result<Bytes, EncodeError> {
        let mut builder = BatchBuilder::new(base_offset, epoch).control();
        for record in records {
            builder.push(timestamp, Some(&record.key()), Some(&record.value()?));
        }
        Ok(builder.build())
    }
}

/// A transaction marker: the control batch that commits or aborts a producer's transaction in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionMarker {
    /// The producer.
    pub producer_id: ProducerId,
    /// The producer's epoch. From transaction version 2 on, it is higher than that of the records.
    pub producer_epoch: i16,
    /// Epoch of the transaction coordinator that wrote the marker.
    pub coordinator_epoch: i32,
    /// True for a commit, false for an abort.
    pub committed: bool,
}

impl TransactionMarker {
    /// Builds the marker's batch, with base offset 0 and no leader epoch.
    pub fn batch(&self, timestamp: Timestamp) -> Bytes {
        let value = EndTxnMarker { coordinator_epoch: self.coordinator_epoch };
        let record = if self.committed { ControlRecord::Commit(value) } else { ControlRecord::Abort(value) };
        let builder = BatchBuilder::produced().control().transactional();
        let mut builder = builder.producer(self.producer_id, self.producer_epoch, -1);
        builder.push(
            timestamp,
            Some(&record.key()),
            Some(&record.value().expect("a marker has a fixed size")),
        );
        builder.build()
    }

    /// Reads the marker of a batch. Returns `None` for any other batch, and if the cleaner has removed the
    /// marker's record.
    pub fn read(header: &BatchHeader, batch: &Bytes) -> Option<TransactionMarker> {
        if !header.is_control() {
            return None;
        }
        let (committed, value) = match ControlRecord::decode(&records(batch).next()?.ok()?).ok()? {
            ControlRecord::Commit(value) => (true, value),
            ControlRecord::Abort(value) => (false, value),
            _ => return None,
        };
        Some(TransactionMarker {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            coordinator_epoch: value.coordinator_epoch,
            committed,
        })
    }
}

fn value<M: Message>(reader: &mut Reader) -> Result<M, ControlError> {
    M::decode(reader, VERSION).map_err(ControlError::Value)
}

fn marker(reader: &mut Reader) -> Result<EndTxnMarker, ControlError> {
    let version = reader.i16().map_err(ControlError::Value)?;
    if version < 0 {
        return Err(ControlError::Version(version));
    }
    value(reader)
}

#[cfg(test)]
#[path = "control_test.rs"]
mod tests;
