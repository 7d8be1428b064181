//! Compares the offset map with a `BTreeMap`, before and after it is full.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeMap;

proptest! {
    #[test]
    fn offset_map_matches_btree_map_until_full(
        keys in prop::collection::vec(prop::collection::vec(0u8..3, 0..5), 1..300), bytes in 0u64..6000,
        load in 0.0..1.0f64, records in 0u64..400, secret: u64,
    ) {
        let mut map = OffsetMap::new(DedupeBuffer { bytes, load }, records, secret);
        let mut model = BTreeMap::new();
        let mut full = false;
        for (offset, key) in keys.iter().enumerate() {
            let offset = Offset(offset as i64);
            if map.put(key, offset) {
                prop_assert!(!full || model.contains_key(key), "a full map accepted a new key");
                model.insert(key, offset);
            } else {
                prop_assert!(!model.contains_key(key), "a full map rejected an existing key");
                full = true;
            }
        }
        prop_assert!(!model.is_empty(), "the map must hold at least one key");
        for key in &keys {
            prop_assert_eq!(map.get(key), model.get(key).copied());
        }
        prop_assert!(map.slots.len() <= (bytes as usize / KEY_BYTES).max(2));
    }
}

#[test]
fn map_sized_for_record_count_holds_all_keys() {
    let memory = DedupeBuffer { bytes: 1 << 20, load: 0.9 };
    let mut map = OffsetMap::new(memory, 10_000, 7);
    assert!((0..10_000i64).all(|key| map.put(&key.to_be_bytes(), Offset(key))));
    assert!(map.slots.len() * KEY_BYTES < 10_000 * 27, "the map is larger than necessary");
    assert!((0..10_000i64).all(|key| map.get(&key.to_be_bytes()) == Some(Offset(key))));
}
