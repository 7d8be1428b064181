//! Tests that the verifier accepts a segment in any pieces, indexes it correctly, and rejects any damage.

use super::*;
use crate::fixture::*;
use crate::{decode_aborts, decode_epochs, index_entry_below, time_entry_below};
use model::ProducerId;
use proptest::prelude::*;
use records::batch::BatchBuilder;

const BASE: i64 = 100;
const PRODUCER: ProducerId = ProducerId(9);

/// A batch for each value size and timestamp, and then an abort marker. Each has one offset.
fn build(batches: &[(usize, i64)]) -> (Vec<Vec<u8>>, RemoteSegment, SegmentFacts) {
    let mut all = Vec::new();
    for (size, timestamp) in batches {
        let mut batch = BatchBuilder::new(Offset(BASE + all.len() as i64), LeaderEpoch(2));
        batch.push(Timestamp(*timestamp), None, Some(&vec![7; *size]));
        all.push(batch.build().to_vec());
    }
    let marker = Offset(BASE + all.len() as i64);
    let mut batch = TransactionMarker {
        producer_id: PRODUCER,
        producer_epoch: 0,
        coordinator_epoch: 0,
        committed: false,
    }
    .batch(Timestamp(0))
    .to_vec();
    batch[..8].copy_from_slice(&marker.0.to_be_bytes());
    batch[12..16].copy_from_slice(&2i32.to_be_bytes());
    all.push(batch);
    let (bytes, max_timestamp) = (all.concat().len() as u32, Timestamp(100));
    let aborts = vec![Abort { producer: PRODUCER, first: Offset(3), marker, last_stable: marker.plus(1) }];
    let facts = SegmentFacts {
        aborts,
        epochs: epochs(&[(0, 0), (2, 50)]),
        producers: "p".into(),
        log_start: Offset::ZERO,
    };
    (all, RemoteSegment { bytes, max_timestamp, ..segment(1, BASE..marker.0 + 1, &[(2, BASE)]) }, facts)
}

fn verify(
    bytes: &[u8],
    piece: usize,
    segment: &RemoteSegment,
    facts: &SegmentFacts,
) -> Result<VerifiedSegment, VerifyError> {
    let mut verifier = SegmentVerifier::new(segment.clone(), facts.clone());
    bytes.chunks(piece).try_for_each(|piece| verifier.feed(piece))?;
    verifier.finish()
}

proptest! {
    #[test]
    fn indexes_never_lead_past_the_wanted_record(
        batches in prop::collection::vec((0..30_000usize, 0..100i64), 0..20),
        piece in prop_oneof![20..100usize, 100..100_000usize],
    ) {
        let (all, segment, facts) = build(&batches);
        let verified = verify(&all.concat(), piece, &segment, &facts).unwrap();
        let [offsets, times, producers, epochs, aborts] = &verified.indexes;
        prop_assert_eq!((producers, decode_epochs(epochs), decode_aborts(aborts)), (&facts.producers, Some(facts.epochs), Some(facts.aborts)));
        prop_assert_eq!(verified.chunk_checksums, [crc32c(&all.concat())]);
        let position = |offset: Offset| all[..(offset.0 - BASE) as usize].iter().map(Vec::len).sum::<usize>() as u32;
        for (offset, (_, timestamp)) in (BASE..).map(Offset).zip(&batches) {
            let (indexed, found) = index_entry_below(offsets, segment.start, offset).unwrap_or((segment.start, 0));
            prop_assert!(found == position(indexed) && position(offset) - found < limits().remote_index_interval_bytes);
            prop_assert!(time_entry_below(times, segment.start, Timestamp(*timestamp)) <= offset);
        }
    }

    #[test]
    fn any_flipped_bit_or_truncation_is_rejected(
        batches in prop::collection::vec((0..30usize, 0..100i64), 0..4),
        at in any::<prop::sample::Index>(),
        bit in 0..8u8,
    ) {
        let (all, segment, facts) = build(&batches);
        let mut bytes = all.concat();
        let at = at.index(bytes.len());
        prop_assert!(verify(&bytes[..at], 50, &segment, &facts).is_err());
        bytes[at] ^= 1 << bit;
        prop_assert!(verify(&bytes, 50, &segment, &facts).is_err());
    }
}

#[test]
fn gap_from_a_compaction_is_accepted() {
    let (mut all, segment, facts) = build(&[(1, 1), (1, 2), (1, 3)]);
    all.remove(1);
    let segment = RemoteSegment { bytes: all.concat().len() as u32, ..segment };
    assert!(verify(&all.concat(), 50, &segment, &facts).is_ok());
}

#[test]
fn metadata_must_match_the_batches() {
    let (all, segment, facts) = build(&[(1, 60)]);
    let problem = |segment: &RemoteSegment, abort: Abort| {
        verify(&all.concat(), 50, segment, &SegmentFacts { aborts: vec![abort], ..facts.clone() })
            .unwrap_err()
            .problem
    };
    let abort = facts.aborts[0];
    for wrong in [
        Abort { producer: ProducerId(8), ..abort },
        Abort { marker: Offset(BASE), ..abort },
        Abort { marker: Offset(999), ..abort },
    ] {
        assert_eq!(problem(&segment, wrong), "an aborted transaction has no marker");
    }
    assert!(
        problem(&RemoteSegment { max_timestamp: Timestamp(59), ..segment.clone() }, abort).contains("later")
    );
    assert!(problem(&RemoteSegment { may_have_aborts: false, ..segment.clone() }, abort).contains("omits"));
}

#[test]
fn each_chunk_has_its_own_checksum() {
    let (all, segment, facts) = build(&[(limits().remote_chunk_bytes, 1), (limits().remote_chunk_bytes, 2)]);
    let expected = Vec::from_iter(all.concat().chunks(limits().remote_chunk_bytes).map(crc32c));
    assert_eq!(verify(&all.concat(), 3 << 20, &segment, &facts).unwrap().chunk_checksums, expected);
}
