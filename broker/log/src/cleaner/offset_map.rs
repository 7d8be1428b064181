//! Maps each key in a range of a log to its last offset, in bounded memory (Kafka's `OffsetMap`).
//!
//! Only a 128-bit hash of each key is stored, so a collision would lose the last record of one key. The hash
//! uses a new random secret for each cleaning, which prevents a producer from choosing colliding keys.

use super::DedupeBuffer;
use model::Offset;
use std::hash::{DefaultHasher, Hasher};

/// Bytes per key, regardless of the key's length.
const KEY_BYTES: usize = size_of::<Slot>();

/// The two halves of a key's hash, and its last offset plus one. The last word is 0 in a free slot.
type Slot = [u64; 3];

/// A hash table with linear probing. Entries are never removed.
pub(crate) struct OffsetMap {
    slots: Vec<Slot>,
    keys: usize,
    /// The maximum number of keys. It is less than the number of slots, so every probe ends at a free slot.
    keys_max: usize,
    secret: u64,
}

impl OffsetMap {
    /// A map for the keys of `records` records, or for as many as fit into `memory`.
    pub(crate) fn new(memory: DedupeBuffer, records: u64, secret: u64) -> OffsetMap {
        let load = memory.load.clamp(0.0001, 0.99);
        let wanted = (records as f64 / load) as usize + 2;
        let slots = wanted.min(memory.bytes as usize / KEY_BYTES).max(2);
        let keys_max = ((slots as f64 * load) as usize).clamp(1, slots - 1);
        // The OS allocates zeroed pages only when they are first written.
        OffsetMap { slots: vec![[0; 3]; slots], keys: 0, keys_max, secret }
    }

    /// Sets the last offset of a key. Returns false, and changes nothing, if the key is new and the map is
    /// full.
    pub(crate) fn put(&mut self, key: &[u8], offset: Offset) -> bool {
        let hash = self.hash(key);
        let at = self.find(hash);
        if self.slots[at][2] == 0 {
            if self.keys == self.keys_max {
                return false;
            }
            self.keys += 1;
        }
        self.slots[at] = [hash[0], hash[1], offset.0 as u64 + 1];
        true
    }

    /// The last offset of a key.
    pub(crate) fn get(&self, key: &[u8]) -> Option<Offset> {
        let next = self.slots[self.find(self.hash(key))][2];
        next.checked_sub(1).map(|offset| Offset(offset as i64))
    }

    /// The slot that holds this hash, or the free slot where it belongs.
    fn find(&self, hash: [u64; 2]) -> usize {
        let slots = self.slots.len();
        let mut at = ((u128::from(hash[0]) * slots as u128) >> 64) as usize;
        while self.slots[at][2] != 0 && self.slots[at][..2] != hash {
            at = if at + 1 == slots { 0 } else { at + 1 };
        }
        at
    }

    fn hash(&self, key: &[u8]) -> [u64; 2] {
        [0, 1].map(|half| {
            let mut hasher = DefaultHasher::new();
            hasher.write_u64(self.secret);
            hasher.write_u8(half);
            hasher.write(key);
            hasher.finish()
        })
    }
}

#[cfg(test)]
#[path = "offset_map_test.rs"]
mod tests;
