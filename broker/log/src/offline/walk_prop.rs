//! Properties of the walk over a corrupt segment.

use super::super::fixture::{batch, segment};
use super::{Item, Surroundings, Walk};
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::Offset;
use proptest::prelude::*;
use records::batch::CRC_COVERS_FROM;
use std::path::Path;

/// The intact batches of a closed segment without an index.
fn intact(content: &[u8], end: usize) -> Vec<Bytes> {
    let disk = MemoryDisk::default();
    disk.put(segment(0), content);
    let around = Surroundings { next_base: Some(Offset(end as i64)), ..Surroundings::default() };
    let mut walk = finish(Walk::within(&disk, Path::new(&segment(0)), around)).unwrap();
    let batches = std::iter::from_fn(|| finish(walk.next()).unwrap()).filter_map(|item| match item {
        Item::Batch(batch) => Some(batch.bytes),
        Item::Corrupt(_) => None,
    });
    batches.collect()
}

/// Batches whose values are plain bytes, or are batches with the same or nearby offsets.
fn batches() -> impl Strategy<Value = Vec<Bytes>> {
    prop::collection::vec((0..3i64, 0..2i64, 0..150usize), 6..14).prop_map(|values| {
        let build = |((embedded, ahead, len), offset): ((i64, i64, usize), i64)| {
            let inner = (0..embedded).map(|at| batch(offset + ahead + at, 4, b"embedded").to_vec());
            batch(offset, 4, &[vec![7; len]].into_iter().chain(inner).collect::<Vec<_>>().concat())
        };
        values.into_iter().zip(0..).map(build).collect()
    })
}

proptest! {
    #[test]
    fn a_changed_bit_loses_at_most_its_batch(batches in batches(), at: prop::sample::Index, byte in 0..90usize, bit in 0..8u8) {
        // The epoch of the last batch has no second source here.
        let at = at.index(batches.len() - 1);
        let byte = byte.min(batches[at].len() - 1);
        let mut content = batches.concat();
        content[batches[..at].concat().len() + byte] ^= 1u8 << bit;
        let (mut expected, mut found) = (batches.clone(), intact(&content, batches.len()));
        if byte >= CRC_COVERS_FROM - 4 {
            expected.remove(at);
        } else if at == 0 && (12..16).contains(&byte) {
            // A lower epoch is valid for the first batch.
            (expected, found) = (expected.split_off(1), found.split_off(1));
        }
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn zeroed_bytes_lose_only_their_batches(batches in batches(), from: prop::sample::Index, len in 61..400usize) {
        let mut content = batches.concat();
        let from = from.index(content.len());
        let to = content.len().min(from + len);
        content[from..to].fill(0);
        let found = intact(&content, batches.len());
        let mut position = 0;
        for batch in &batches {
            let is_unchanged = content[position..position + batch.len()] == batch[..];
            prop_assert!(!is_unchanged || found.contains(batch), "the batch at {} is lost", position);
            position += batch.len();
        }
        let is_stored = |batch: &Bytes| batches.iter().any(|it| it[..8] == batch[..8] && it[16..] == batch[16..]);
        prop_assert!(found.iter().all(is_stored), "an embedded batch was accepted");
    }
}

#[test]
fn batches_between_two_corrupt_ranges_are_found() {
    let batches: Vec<Bytes> = (0..9).map(|offset| batch(offset, 4, &[9; 100])).collect();
    let mut content = batches.concat();
    content[170..300].fill(0);
    content[800..1000].fill(0);
    assert_eq!(intact(&content, 9), [0, 2, 3, 6, 7, 8].map(|at| batches[at].clone()));
}

#[test]
fn offset_gaps_of_compaction_are_kept() {
    let batches = [3, 4, 9, 20].map(|offset| batch(offset, offset as i32, b"value"));
    assert_eq!(intact(&batches.concat(), 25), batches);
}
