//! Kafka's consumer protocol: the subscription that each group member sends to the assignor, and the
//! assignment that it receives.
//!
//! Brokers treat both as opaque bytes with a two-byte version prefix, in JoinGroup, SyncGroup and the group's
//! records. A member does not know the other members' versions. So new versions only append fields, and a
//! reader decodes the fields that it knows.

use bytes::Bytes;

use crate::codec::{DecodeError, EncodeError, Reader, Writer};
use crate::message::Message;

/// The `protocol_type` of consumer groups.
pub const PROTOCOL_TYPE: &str = "consumer";

crate::message! {
    /// A member's subscription and current assignment.
    pub struct ConsumerProtocolSubscription("0-3") {
        /// The subscribed topics.
        topics: Vec<String>, "0+";
        /// Opaque data for the assignor.
        user_data: Option<Bytes>, "0+", nullable("0+"), default_null;
        /// The partitions that the member currently owns.
        owned_partitions: Vec<OwnedTopicPartition>, "1+", ignorable;
        /// The generation in which they were assigned, or -1.
        generation_id: i32, "2+", default(-1), ignorable;
        /// The member's rack.
        rack_id: Option<String>, "3+", nullable("3+"), default_null, ignorable;
    }
    /// Partitions of one topic.
    pub struct OwnedTopicPartition {
        /// The topic name.
        topic: String, "1+";
        /// The partition indexes.
        partitions: Vec<i32>, "1+";
    }

    /// A member's assignment.
    pub struct ConsumerProtocolAssignment("0-3") {
        /// The assigned partitions.
        assigned_partitions: Vec<AssignedTopicPartition>, "0+";
        /// Opaque data from the leader's assignor.
        user_data: Option<Bytes>, "0+", nullable("0+"), default_null;
    }
    /// Partitions of one topic.
    pub struct AssignedTopicPartition {
        /// The topic name.
        topic: String, "0+";
        /// The partition indexes.
        partitions: Vec<i32>, "0+";
    }
}

/// Decodes a subscription or an assignment with its version prefix.
pub fn decode<M: Message>(bytes: Bytes) -> Result<M, DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16()?;
    M::decode(&mut reader, version.min(M::SCHEMA.versions.max))
}

/// Encodes a subscription or an assignment at its latest version, as Kafka's consumers do.
pub fn encode<M: Message>(message: &M) -> Result<Bytes, EncodeError> {
    let version = M::SCHEMA.versions.max;
    let mut writer = Writer::new();
    writer.i16(version);
    message.encode(&mut writer, version)?;
    Ok(writer.into_bytes())
}

#[cfg(test)]
#[path = "consumer_protocol_test.rs"]
mod tests;
