//! Encodes the records of `__remote_log_metadata` for a segment of one offset, and chooses their partition.

use model::Uuid;

const BROKER_ID: i32 = 1;
const SEGMENT_BYTES: i32 = 1 << 30;
/// Custom metadata with a manifest's checksum, as Tidemark writes it, after its compact length.
const CUSTOM_METADATA: [u8; 9] = [9, 1, 0xe8, 7, 4, 0, 0, 0, 0];

/// A partition of a tiered topic, whose name has fewer than 127 bytes.
pub(super) struct Partition {
    topic_id: u128,
    index: i32,
    /// Its TopicIdPartitionEntry.
    entry: Vec<u8>,
}

impl Partition {
    pub(super) fn new(topic: &str, id: Uuid, index: i32) -> Partition {
        let entry = [&[topic.len() as u8 + 1], topic.as_bytes(), &id.0, &index.to_be_bytes(), &[0]].concat();
        Partition { topic_id: u128::from_be_bytes(id.0), index, entry }
    }

    /// Kafka's choice among `count` partitions of the metadata topic: the MurmurHash2 of Java's hash code.
    pub(super) fn metadata_partition(&self, count: usize) -> usize {
        const M: u32 = 0x5bd1_e995;
        let [low, high] =
            [self.topic_id as u64, (self.topic_id >> 64) as u64].map(|it| (it ^ (it >> 32)) as u32);
        let words = [low, high, self.index as u32].into_iter();
        let word =
            words.fold(1u32, |hash, it| hash.wrapping_mul(31).wrapping_add(it)).swap_bytes().wrapping_mul(M);
        let hash = (0x9747_b28c_u32 ^ 4).wrapping_mul(M) ^ (word ^ (word >> 24)).wrapping_mul(M);
        let hash = (hash ^ (hash >> 13)).wrapping_mul(M);
        ((hash ^ (hash >> 15)) & 0x7fff_ffff) as usize % count
    }

    /// The record that starts the copy of the segment at `offset`, in leader epoch 0.
    pub(super) fn started(&self, offset: i64, now_ms: i64) -> Vec<u8> {
        let (mut record, offset_bytes, now) =
            (self.begin(0, offset), offset.to_be_bytes(), now_ms.to_be_bytes());
        // The first and the last offset, the broker, and the times of the latest record and of the event.
        for field in [&offset_bytes[..], &offset_bytes, &BROKER_ID.to_be_bytes(), &now, &now] {
            record.extend_from_slice(field);
        }
        // One leader epoch, the size, no custom metadata, the state, and no tagged fields.
        for field in [&[2, 0, 0, 0, 0][..], &offset_bytes, &[0], &SEGMENT_BYTES.to_be_bytes(), &[0, 0, 0]] {
            record.extend_from_slice(field);
        }
        record
    }

    /// The record that finishes that copy.
    pub(super) fn finished(&self, offset: i64, now_ms: i64) -> Vec<u8> {
        let mut record = self.begin(1, offset);
        for field in [&BROKER_ID.to_be_bytes()[..], &now_ms.to_be_bytes(), &CUSTOM_METADATA, &[1, 0]] {
            record.extend_from_slice(field);
        }
        record
    }

    /// The frame's version, the record's type and version, and the segment's ID.
    fn begin(&self, record_type: u8, offset: i64) -> Vec<u8> {
        let (mut record, index) = (Vec::with_capacity(128), i64::from(self.index).to_be_bytes());
        for field in [&[1, record_type, 0][..], &self.entry, &index, &offset.to_be_bytes(), &[0]] {
            record.extend_from_slice(field);
        }
        record
    }
}
