//! Chooses a record's partition in the same way as Kafka's Java client.
//!
//! A keyed record goes to its key's hash modulo the partition count, whether or not that partition has a
//! leader. Records without a key stick to one partition until a batch is full, then move to a random
//! partition with a leader (KIP-480, KIP-794). This yields fewer, larger batches and avoids offline
//! partitions.

use crate::metadata::Topic;
use std::collections::BTreeMap;

/// The current sticky partition of each topic, for records without a key.
#[derive(Clone, Debug, Default)]
pub(super) struct Partitioner {
    sticky: BTreeMap<String, Sticky>,
}

#[derive(Clone, Copy, Debug)]
struct Sticky {
    partition: i32,
    /// The bytes assigned since the partition was chosen.
    bytes: usize,
}

impl Partitioner {
    /// Chooses the partition for a record of `bytes` bytes. Returns `None` if the topic has no partitions.
    pub(super) fn choose(
        &mut self,
        (name, topic): (&str, &Topic),
        key: Option<&[u8]>,
        bytes: usize,
        batch_bytes: usize,
        random: u64,
    ) -> Option<i32> {
        let count = topic.partitions.len();
        if count == 0 {
            return None;
        }
        if let Some(key) = key {
            return Some(murmur2(key) as i32 % count as i32);
        }
        if let Some(sticky) = self.sticky.get_mut(name)
            && sticky.bytes + bytes <= batch_bytes
            && topic.partitions.get(&sticky.partition).is_some_and(|leader| leader.node.is_some())
        {
            sticky.bytes += bytes;
            return Some(sticky.partition);
        }
        let led: Vec<i32> = topic
            .partitions
            .iter()
            .filter(|(_, leader)| leader.node.is_some())
            .map(|(index, _)| *index)
            .collect();
        let all: Vec<i32> = topic.partitions.keys().copied().collect();
        let choice = if led.is_empty() { &all } else { &led };
        let partition = choice[(random % choice.len() as u64) as usize];
        self.sticky.insert(name.to_string(), Sticky { partition, bytes });
        Some(partition)
    }
}

/// Kafka's hash of a key: MurmurHash2 with Kafka's seed, its sign bit cleared.
pub fn murmur2(bytes: &[u8]) -> u32 {
    const SEED: u32 = 0x9747_b28c;
    const M: u32 = 0x5bd1_e995;
    let mut hash = SEED ^ bytes.len() as u32;
    let (words, rest) = bytes.as_chunks::<4>();
    for word in words {
        let mut k = u32::from_le_bytes(*word).wrapping_mul(M);
        k ^= k >> 24;
        hash = hash.wrapping_mul(M) ^ k.wrapping_mul(M);
    }
    if !rest.is_empty() {
        for (at, byte) in rest.iter().enumerate() {
            hash ^= u32::from(*byte) << (8 * at);
        }
        hash = hash.wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    (hash ^ (hash >> 15)) & 0x7fff_ffff
}

#[cfg(test)]
#[path = "partitioner_test.rs"]
mod tests;
