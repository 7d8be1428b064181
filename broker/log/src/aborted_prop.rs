//! Compares the chunked list of aborted transactions with a sorted map.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeMap;

/// A transaction of at most 5 offsets.
fn entry(marker: i64) -> AbortedTransaction {
    let (first, last_stable) = (Offset(marker - 1 - marker % 5), Offset(marker - 4));
    AbortedTransaction { producer: ProducerId(marker % 7), first, marker: Offset(marker), last_stable }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, cases: 32, ..ProptestConfig::default() })]

    #[test]
    fn list_matches_sorted_map_and_clones_do_not_change(
        runs in prop::collection::vec((10i64..4000, 0i64..3000, 1usize..4, any::<bool>()), 1..8),
        (from, len) in (0i64..7000, 0i64..3000),
    ) {
        let (mut list, mut model) = (AbortedTransactions::default(), BTreeMap::new());
        for (start, count, step, inserts) in runs {
            let (before, model_before) = (list.clone(), model.clone());
            let markers = (start..start + count).step_by(step);
            if inserts {
                for marker in markers {
                    prop_assert_eq!(list.insert(entry(marker)), model.insert(marker, entry(marker)).is_none());
                }
            } else {
                list.remove(|marker| (start..start + count).contains(&marker.0) && (marker.0 - start) % step as i64 == 0);
                for marker in markers { model.remove(&marker); }
            }
            prop_assert!(before.ended_from(Offset::ZERO).eq(model_before.values()));
            prop_assert!(list.ended_from(Offset::ZERO).eq(model.values()));
            prop_assert!(list.chunks().iter().all(|chunk| (1..=limits().aborted_chunk_entries).contains(&chunk.len())));
            let overlaps = |known: &&AbortedTransaction| len > 0 && known.marker.0 >= from && known.first.0 < from + len;
            prop_assert!(list.overlapping(Offset(from), Offset(from + len)).eq(model.values().filter(overlaps)));
        }
    }
}
