//! Identifiers of brokers, topics, partitions, log directories, clusters and producers.

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// A node of the cluster, Kafka's `node.id`. Zero or more for real nodes; -1 is "none" on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BrokerId(pub i32);

impl BrokerId {
    /// No broker: a partition without a leader, a consumer's replica id.
    pub const NONE: BrokerId = BrokerId(-1);
}

/// The number of a partition within its topic, from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionIndex(pub i32);

/// The id of a producer (KIP-98); -1 when the producer is not idempotent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerId(pub i64);

/// Kafka's UUID: sixteen bytes, printed as 22 characters of unpadded URL-safe base64.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Uuid(pub [u8; 16]);

/// Identity of a topic across delete and recreate (KIP-516).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct TopicId(pub Uuid);

/// Identity of one log directory (KIP-858).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct DirectoryId(pub Uuid);

/// The cluster's id, a string in Kafka's protocol and files. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub Arc<str>);

/// One partition of one incarnation of a topic. The key used by shards, logs, events and checkers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionKey {
    /// The topic id. Unlike the name, it distinguishes a recreated topic from the original.
    pub topic: TopicId,
    /// The partition's number.
    pub index: PartitionIndex,
}

impl DirectoryId {
    /// The directory of a replica that was assigned before directories had ids (KIP-858).
    pub const MIGRATING: DirectoryId = DirectoryId(Uuid([0; 16]));
    /// The broker has not chosen a directory for the replica yet.
    pub const UNASSIGNED: DirectoryId = DirectoryId(Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]));
    /// A directory that is offline.
    pub const LOST: DirectoryId = DirectoryId(Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2]));

    /// Whether this is one of the 100 reserved ids, which no real directory may use.
    pub fn is_reserved(self) -> bool {
        u128::from_be_bytes(self.0.0) < 100
    }
}

impl Uuid {
    /// All zero bytes: "absent" wherever Kafka's schemas carry a UUID.
    pub const ZERO: Uuid = Uuid([0; 16]);
    /// Kafka's `Uuid.METADATA_TOPIC_ID`, the id of `__cluster_metadata` (also called `ONE_UUID`).
    pub const METADATA_TOPIC: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

    /// A version 4 UUID from 128 random bits. As in Kafka, the caller retries if the text form starts with
    /// `-`, which command lines would parse as an option.
    pub fn from_random_bits(high: u64, low: u64) -> Uuid {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&high.to_be_bytes());
        bytes[8..].copy_from_slice(&low.to_be_bytes());
        bytes[6] = (bytes[6] & 0x0f) | 0x40;
        bytes[8] = (bytes[8] & 0x3f) | 0x80;
        Uuid(bytes)
    }

    /// A version 4 UUID for an ID that users type. Its text never starts with `-`: that base64 digit is
    /// replaced by clearing the top bit.
    pub fn without_leading_dash(high: u64, low: u64) -> Uuid {
        let has_dash = Uuid::from_random_bits(high, low).to_string().starts_with('-');
        Uuid::from_random_bits(if has_dash { high & !(1 << 63) } else { high }, low)
    }
}

/// Orders by bytes. Compares them as one integer, because most maps are keyed by topic id and a slice
/// comparison costs a function call.
impl Ord for Uuid {
    #[inline]
    fn cmp(&self, other: &Uuid) -> Ordering {
        u128::from_be_bytes(self.0).cmp(&u128::from_be_bytes(other.0))
    }
}

impl PartialOrd for Uuid {
    #[inline]
    fn partial_cmp(&self, other: &Uuid) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The length of a UUID's text form.
const UUID_CHARS: usize = 22;

/// Like Java's decoder, it ignores the four unused bits of the last character.
const BASE64_URL: GeneralPurpose =
    GeneralPurpose::new(&URL_SAFE, NO_PAD.with_decode_allow_trailing_bits(true));

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = [0; UUID_CHARS];
        BASE64_URL.encode_slice(self.0, &mut text).expect("16 bytes encode to 22 characters");
        f.write_str(str::from_utf8(&text).expect("base64 is ASCII"))
    }
}

impl fmt::Debug for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The text is not a UUID in Kafka's form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid UUID: expected 22 characters of URL-safe base64")]
pub struct UuidError;

impl FromStr for Uuid {
    type Err = UuidError;

    fn from_str(text: &str) -> Result<Uuid, UuidError> {
        let mut bytes = [0; 16];
        match BASE64_URL.decode_slice(text.trim_end_matches('='), &mut bytes) {
            Ok(16) => Ok(Uuid(bytes)),
            _ => Err(UuidError),
        }
    }
}

impl fmt::Display for BrokerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for PartitionIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for TopicId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for DirectoryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for PartitionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

#[cfg(test)]
#[path = "ids_test.rs"]
mod tests;
