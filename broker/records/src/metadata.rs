//! The records of the metadata log (KIP-631), each of which is one change to the cluster's metadata.
//!
//! A record starts with three unsigned varints: frame version 1, its type and its version. Its fields follow.
//! Tidemark reads every version of all types in Kafka's trunk of August 2026.
//!
//! It writes RegisterBrokerRecord 4 (cordoned directories), or 3 below `metadata.version` 4.3-IV0;
//! PartitionRecord and PartitionChangeRecord 2 (eligible leader replicas); and 0 for other types. Like
//! Kafka's controller, it writes BrokerRegistrationChangeRecord at the lowest version that holds its content.

mod brokers;
mod cluster;
mod security;
mod topics;

use bytes::Bytes;

use crate::codec::{DecodeError, EncodeError, Reader, Writer};
use crate::message::Message;

pub use brokers::*;
pub use cluster::*;
pub use security::*;
pub use topics::*;

/// The feature level `metadata.version` that records are written for: 4.3-IV0.
pub const METADATA_VERSION: i16 = 30;

/// The frame version of every record. Version 0 was used only by a preview release.
const FRAME_VERSION: u32 = 1;

/// The initial buffer capacity for a record.
const RECORD_BYTES: usize = 128;

/// The reason why a metadata record is invalid. No later record may be applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The frame is truncated or holds an overlong varint.
    #[error("metadata record frame: {0}")]
    Frame(DecodeError),
    /// The frame has a version that is not known.
    #[error("metadata record frame of unknown version {0}")]
    FrameVersion(u32),
    /// A type that is not known: the log was written for a newer `metadata.version`.
    #[error("metadata record of unknown type {0}")]
    UnknownType(u32),
    /// The fields do not match the type and version.
    #[error("{record} version {version}, field {field:?}: {cause}")]
    Body {
        /// The record's name in Kafka's schemas.
        record: &'static str,
        /// Its version.
        version: i16,
        /// The field that was being decoded. Empty before the first field.
        field: &'static str,
        /// The decoding error.
        cause: DecodeError,
    },
    /// This many bytes follow the record.
    #[error("{0} bytes follow a metadata record")]
    Garbage(usize),
}

macro_rules! metadata_records {
    ($($(#[$doc:meta])* $variant:ident($record:ident) = $ty:literal, written $written:literal;)*) => {
        /// Any record of the metadata log.
        #[derive(Clone, Debug, PartialEq)]
        pub enum MetadataRecord {
            $( $(#[$doc])* $variant($record), )*
        }

        impl MetadataRecord {
            /// The type's number, Kafka's `apiKey`.
            pub fn record_type(&self) -> i16 {
                match self {
                    $( MetadataRecord::$variant(_) => $ty, )*
                }
            }

            /// The latest version of the type at [`METADATA_VERSION`].
            fn newest(&self) -> i16 {
                match self {
                    $( MetadataRecord::$variant(_) => $written, )*
                }
            }

            /// The type ID and schema of each type.
            pub const SCHEMAS: &'static [(i16, &'static crate::message::Schema)] = &[$(($ty, $record::SCHEMA)),*];

            fn encode_body(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
                match self {
                    $( MetadataRecord::$variant(record) => record.encode(writer, version), )*
                }
            }

            fn decode_body(ty: u32, reader: &mut Reader, version: i16) -> Result<MetadataRecord, RecordError> {
                match ty {
                    $( $ty => body(reader, version).map(MetadataRecord::$variant), )*
                    ty => Err(RecordError::UnknownType(ty)),
                }
            }
        }

        $(
            impl From<$record> for MetadataRecord {
                fn from(record: $record) -> MetadataRecord {
                    MetadataRecord::$variant(record)
                }
            }
        )*
    };
}

metadata_records! {
    /// A broker registers.
    RegisterBroker(RegisterBrokerRecord) = 0, written 4;
    /// A broker's registration ends.
    UnregisterBroker(UnregisterBrokerRecord) = 1, written 0;
    /// A topic is created.
    Topic(TopicRecord) = 2, written 0;
    /// A partition is created, or a snapshot holds its full state.
    Partition(PartitionRecord) = 3, written 2;
    /// A configuration is set or deleted.
    Config(ConfigRecord) = 4, written 0;
    /// A partition changes.
    PartitionChange(PartitionChangeRecord) = 5, written 2;
    /// A broker is fenced; BrokerRegistrationChange since 3.3.
    FenceBroker(FenceBrokerRecord) = 7, written 0;
    /// A broker is unfenced; BrokerRegistrationChange since 3.3.
    UnfenceBroker(UnfenceBrokerRecord) = 8, written 0;
    /// A topic is deleted.
    RemoveTopic(RemoveTopicRecord) = 9, written 0;
    /// A delegation token.
    DelegationToken(DelegationTokenRecord) = 10, written 0;
    /// A SCRAM credential.
    UserScramCredential(UserScramCredentialRecord) = 11, written 0;
    /// A feature's level.
    FeatureLevel(FeatureLevelRecord) = 12, written 0;
    /// A quota.
    ClientQuota(ClientQuotaRecord) = 14, written 0;
    /// A block of producer ids.
    ProducerIds(ProducerIdsRecord) = 15, written 0;
    /// A broker's registration changes.
    BrokerRegistrationChange(BrokerRegistrationChangeRecord) = 17, written 3;
    /// An access rule.
    AccessControlEntry(AccessControlEntryRecord) = 18, written 0;
    /// An access rule is deleted.
    RemoveAccessControlEntry(RemoveAccessControlEntryRecord) = 19, written 0;
    /// A no-op that advances the log end offset.
    NoOp(NoOpRecord) = 20, written 0;
    /// The state of the migration from ZooKeeper.
    ZkMigrationState(ZkMigrationStateRecord) = 21, written 0;
    /// A SCRAM credential is deleted.
    RemoveUserScramCredential(RemoveUserScramCredentialRecord) = 22, written 0;
    /// A metadata transaction begins.
    BeginTransaction(BeginTransactionRecord) = 23, written 0;
    /// A metadata transaction is committed.
    EndTransaction(EndTransactionRecord) = 24, written 0;
    /// A metadata transaction is aborted.
    AbortTransaction(AbortTransactionRecord) = 25, written 0;
    /// A delegation token is deleted.
    RemoveDelegationToken(RemoveDelegationTokenRecord) = 26, written 0;
    /// A controller registers.
    RegisterController(RegisterControllerRecord) = 27, written 0;
    /// Eligible leader replicas are cleared.
    ClearElr(ClearElrRecord) = 28, written 0;
    /// A controller's registration ends.
    UnregisterController(UnregisterControllerRecord) = 29, written 0;
}

impl MetadataRecord {
    /// The version that [`MetadataRecord::encode`] writes.
    pub fn version(&self) -> i16 {
        match self {
            MetadataRecord::BrokerRegistrationChange(record) => record.version(),
            other => other.newest(),
        }
    }

    /// Encodes the record as the value of a log record. Fails only if a string exceeds 32767 bytes.
    pub fn encode(&self) -> Result<Bytes, EncodeError> {
        self.encode_at(self.version())
    }

    /// Encodes the record for a cluster at a `metadata.version` from 4.0-IV1 on.
    pub fn encode_for(&self, metadata_version: i16) -> Result<Bytes, EncodeError> {
        match self {
            MetadataRecord::RegisterBroker(_) if metadata_version < METADATA_VERSION => self.encode_at(3),
            _ => self.encode(),
        }
    }

    /// Encodes the record at `version`, for a cluster with a lower `metadata.version`.
    pub fn encode_at(&self, version: i16) -> Result<Bytes, EncodeError> {
        let mut writer = begin_frame(self.record_type(), version);
        self.encode_body(&mut writer, version)?;
        Ok(writer.into_bytes())
    }

    /// Decodes the value of a log record. Trailing bytes are an error.
    pub fn decode(value: Bytes) -> Result<MetadataRecord, RecordError> {
        decode_frame(value, MetadataRecord::decode_body)
    }
}

/// A writer that has everything before a record's fields.
pub(crate) fn begin_frame(record_type: i16, version: i16) -> Writer {
    let mut writer = Writer::with_capacity(RECORD_BYTES);
    writer.uvarint(FRAME_VERSION);
    writer.uvarint(record_type as u32);
    writer.uvarint(version as u32);
    writer
}

/// `decode_body` gets the record's type, its fields and its version.
pub(crate) fn decode_frame<T>(
    value: Bytes,
    decode_body: fn(u32, &mut Reader, i16) -> Result<T, RecordError>,
) -> Result<T, RecordError> {
    let mut reader = Reader::new(value);
    let mut number = || reader.uvarint().map_err(RecordError::Frame);
    let frame_version = number()?;
    if frame_version != FRAME_VERSION {
        return Err(RecordError::FrameVersion(frame_version));
    }
    let ty = number()?;
    // A version beyond int16 is reported as unsupported.
    let version = i16::try_from(number()?).unwrap_or(i16::MAX);
    let record = decode_body(ty, &mut reader, version)?;
    match reader.remaining() {
        0 => Ok(record),
        count => Err(RecordError::Garbage(count)),
    }
}

pub(crate) fn body<M: Message>(reader: &mut Reader, version: i16) -> Result<M, RecordError> {
    M::decode(reader, version).map_err(|cause| RecordError::Body {
        record: M::SCHEMA.name,
        version,
        field: reader.field(),
        cause,
    })
}

#[cfg(test)]
#[path = "metadata_test.rs"]
mod tests;
