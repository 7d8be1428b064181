//! The records of `__consumer_offsets`: group metadata and committed offsets.
//!
//! A key is an int16 type followed by its fields. A value is an int16 version followed by its fields. A
//! record without a value is a tombstone. The three types of the classic protocol are decoded. The types of
//! KIP-848, 932 and 1071 stay raw bytes here, and the module of each kind of group decodes its own.
//!
//! Tidemark writes the same versions as Kafka 4.3: GroupMetadataValue 3 and OffsetCommitValue 4. An offset
//! with its own expiry time uses version 1, the only one with that field.

use bytes::Bytes;

use crate::codec::{DecodeError, EncodeError, Reader, Writer};
use crate::message::{Message, Schema};

crate::message! {
    /// The key of an offset committed before Kafka 0.9.
    pub struct LegacyOffsetCommitKey("0") {
        /// The group.
        group: String, "0";
        /// The topic's name.
        topic: String, "0";
        /// The partition.
        partition: i32, "0";
    }
    /// The value of an offset committed before Kafka 0.9.
    pub struct LegacyOffsetCommitValue("0") {
        /// The offset of the next record to read.
        offset: i64, "0";
        /// The client's metadata string.
        metadata: String, "0";
        /// The commit time.
        commit_timestamp: i64, "0";
    }

    /// The key of a committed offset.
    pub struct OffsetCommitKey("0") {
        /// The group.
        group: String, "0";
        /// The topic's name.
        topic: String, "0";
        /// The partition.
        partition: i32, "0";
    }
    /// The value of a committed offset.
    pub struct OffsetCommitValue("0-4", flexible "4+") {
        /// The offset of the next record to read.
        offset: i64, "0+";
        /// The leader epoch of the last consumed record, or -1 if unknown.
        leader_epoch: i32, "3+", default(-1), ignorable;
        /// The client's metadata string.
        metadata: String, "0+";
        /// The commit time.
        commit_timestamp: i64, "0+";
        /// The expiry time if the client set one, or -1.
        expire_timestamp: i64, "1", default(-1), ignorable;
        /// The topic's id; zero if it is not known.
        topic_id: model::Uuid, "4+", tag(0, "4+"), ignorable;
    }

    /// The key of a classic group's metadata.
    pub struct GroupMetadataKey("0") {
        /// The group ID.
        group: String, "0";
    }
    /// The metadata of one generation of a classic group.
    pub struct GroupMetadataValue("0-4", flexible "4+") {
        /// The protocol type, such as `consumer` or `connect`.
        protocol_type: String, "0+";
        /// The generation.
        generation: i32, "0+";
        /// The selected protocol (assignor). Null for an empty group.
        protocol: Option<String>, "0+", nullable("0+");
        /// The member ID of the group leader. Null for an empty group.
        leader: Option<String>, "0+", nullable("0+");
        /// The time of the last state change, or -1 if unknown.
        current_state_timestamp: i64, "2+", default(-1), ignorable;
        /// The members.
        members: Vec<MemberMetadata>, "0+";
    }
    /// A member of a [`GroupMetadataValue`].
    pub struct MemberMetadata {
        /// Its id.
        member_id: String, "0+";
        /// The instance ID of a static member.
        group_instance_id: Option<String>, "3+", nullable("3+"), default_null, ignorable;
        /// Its `client.id`.
        client_id: String, "0+";
        /// Its address.
        client_host: String, "0+";
        /// The rebalance timeout in milliseconds, or -1 if unknown.
        rebalance_timeout: i32, "1+", default(-1), ignorable;
        /// The session timeout in milliseconds.
        session_timeout: i32, "0+";
        /// The member's encoded subscription.
        subscription: Bytes, "0+";
        /// The member's encoded assignment.
        assignment: Bytes, "0+";
    }
}

/// A record of `__consumer_offsets`; without a value it is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRecord {
    /// Type 0: a committed offset in the legacy format.
    LegacyOffset(LegacyOffsetCommitKey, Option<LegacyOffsetCommitValue>),
    /// Type 1: a committed offset.
    Offset(OffsetCommitKey, Option<OffsetCommitValue>),
    /// Type 2: group metadata.
    Group(GroupMetadataKey, Option<GroupMetadataValue>),
    /// Any other type, as raw bytes.
    Other {
        /// The type.
        kind: i16,
        /// The rest of the key.
        key: Bytes,
        /// The whole value.
        value: Option<Bytes>,
    },
}

/// The reason why a record of `__consumer_offsets` is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupRecordError {
    /// The key is too short for a type, or the value for a version.
    #[error("group record without a type or a version")]
    Prefix,
    /// The fields do not match the type and version.
    #[error("{message} version {version}, field {field:?}: {cause}")]
    Body {
        /// The message's name in Kafka's schemas.
        message: &'static str,
        /// Its version.
        version: i16,
        /// The field that was being decoded. Empty before the first field.
        field: &'static str,
        /// The decoding error.
        cause: DecodeError,
    },
    /// This many bytes follow the last field.
    #[error("{0} bytes follow a group record")]
    Garbage(usize),
}

/// The version of every key. A key's prefix is its type and not a version.
const KEY_VERSION: i16 = 0;

/// The initial buffer capacities for a key and a value.
const KEY_BYTES: usize = 64;
const VALUE_BYTES: usize = 128;

impl GroupRecord {
    /// The type ID, key schema and value schema of each known type.
    pub const SCHEMAS: &'static [(i16, &'static Schema, &'static Schema)] = &[
        (0, LegacyOffsetCommitKey::SCHEMA, LegacyOffsetCommitValue::SCHEMA),
        (1, OffsetCommitKey::SCHEMA, OffsetCommitValue::SCHEMA),
        (2, GroupMetadataKey::SCHEMA, GroupMetadataValue::SCHEMA),
    ];

    /// The type ID.
    pub fn kind(&self) -> i16 {
        match self {
            GroupRecord::LegacyOffset(..) => 0,
            GroupRecord::Offset(..) => 1,
            GroupRecord::Group(..) => 2,
            GroupRecord::Other { kind, .. } => *kind,
        }
    }

    /// The group ID in an [`Other`](GroupRecord::Other) record. The keys of all of Kafka's types start with
    /// it.
    pub fn other_group(&self) -> Option<&str> {
        let GroupRecord::Other { key, .. } = self else { return None };
        let (length, rest) = key.split_first_chunk()?;
        std::str::from_utf8(rest.get(..usize::try_from(i16::from_be_bytes(*length)).ok()?)?).ok()
    }

    /// Encodes an [`Other`](GroupRecord::Other) record of type `kind`, with a value of version 0. Fails only
    /// if a string of the key exceeds 32767 bytes.
    pub fn other<K: Message, V: Message>(
        kind: i16,
        key: &K,
        value: Option<&V>,
    ) -> Result<GroupRecord, EncodeError> {
        let (key, value) = encode(kind, key, value.map(|value| (0, value)))?;
        Ok(GroupRecord::Other { kind, key: key.slice(2..), value })
    }

    /// Decodes the key and value of an [`Other`](GroupRecord::Other) record. The result shares no memory with
    /// the input.
    pub fn decode_other<K: Message, V: Message>(
        key: &Bytes,
        value: Option<&Bytes>,
    ) -> Result<(K, Option<V>), GroupRecordError> {
        let value = value.map(|value| versioned(Bytes::copy_from_slice(value)));
        Ok((body(Reader::new(key.clone()), KEY_VERSION)?, value.transpose()?))
    }

    /// Decodes the key and value of a log record. Trailing bytes are an error. A record of a known type
    /// shares no memory with the input, because groups are long-lived and batches are large.
    pub fn decode(key: Bytes, value: Option<Bytes>) -> Result<GroupRecord, GroupRecordError> {
        let mut key = Reader::new(key);
        let kind = key.i16().map_err(|_| GroupRecordError::Prefix)?;
        Ok(match kind {
            0 => GroupRecord::LegacyOffset(body(key, KEY_VERSION)?, value.map(versioned).transpose()?),
            1 => GroupRecord::Offset(body(key, KEY_VERSION)?, value.map(versioned).transpose()?),
            2 => {
                let copied = value.map(|value| Bytes::copy_from_slice(&value));
                GroupRecord::Group(body(key, KEY_VERSION)?, copied.map(versioned).transpose()?)
            }
            kind => GroupRecord::Other { kind, key: key.rest(), value },
        })
    }

    /// Encodes the key and value of a log record. Fails only if a string exceeds 32767 bytes.
    pub fn encode(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        match self {
            GroupRecord::LegacyOffset(key, value) => encode(0, key, value.as_ref().map(|value| (0, value))),
            GroupRecord::Offset(key, value) => {
                encode(1, key, value.as_ref().map(|value| (value.version(), value)))
            }
            GroupRecord::Group(key, value) => encode(2, key, value.as_ref().map(|value| (3, value))),
            GroupRecord::Other { kind, key, value } => {
                Ok(([&kind.to_be_bytes(), &key[..]].concat().into(), value.clone()))
            }
        }
    }
}

impl OffsetCommitValue {
    /// The version to write. Only version 1 has an expiry time.
    fn version(&self) -> i16 {
        if self.expire_timestamp == -1 { 4 } else { 1 }
    }
}

/// Encodes a key with its type prefix and a value with its version prefix.
pub(crate) fn encode<K: Message, V: Message>(
    kind: i16,
    key: &K,
    value: Option<(i16, &V)>,
) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    let mut writer = Writer::with_capacity(KEY_BYTES);
    writer.i16(kind);
    key.encode(&mut writer, KEY_VERSION)?;
    let key = writer.into_bytes();
    let Some((version, value)) = value else { return Ok((key, None)) };
    let mut writer = Writer::with_capacity(VALUE_BYTES);
    writer.i16(version);
    value.encode(&mut writer, version)?;
    Ok((key, Some(writer.into_bytes())))
}

/// Decodes a value with its version prefix.
pub(crate) fn versioned<M: Message>(value: Bytes) -> Result<M, GroupRecordError> {
    let mut reader = Reader::new(value);
    let version = reader.i16().map_err(|_| GroupRecordError::Prefix)?;
    body(reader, version)
}

pub(crate) fn body<M: Message>(mut reader: Reader, version: i16) -> Result<M, GroupRecordError> {
    let message = M::decode(&mut reader, version).map_err(|cause| GroupRecordError::Body {
        message: M::SCHEMA.name,
        version,
        field: reader.field(),
        cause,
    })?;
    match reader.remaining() {
        0 => Ok(message),
        count => Err(GroupRecordError::Garbage(count)),
    }
}

#[cfg(test)]
#[path = "group_test.rs"]
mod tests;
