//! Tests of the validation of fetched metadata batches.

use super::*;
use model::Timestamp;
use records::batch::{BatchBuilder, BatchError, BatchHeader, HEADER_LEN};

fn batch(base: i64, epoch: i32, records: usize) -> Vec<u8> {
    let mut batch = BatchBuilder::new(Offset(base), LeaderEpoch(epoch));
    (0..records).for_each(|_| batch.push(Timestamp(0), None, Some(b"value")));
    batch.build().to_vec()
}

/// `bytes` fetched from offset 10, after a record of epoch 2, from a leader in epoch 4.
fn fetched(bytes: Vec<u8>) -> Result<Option<Batches>, ReplicatedBatchError> {
    let position = ExpectedPosition { from: Offset(10), epochs: LeaderEpoch(2)..=LeaderEpoch(4) };
    check(Bytes::from(bytes), position)
}

#[test]
fn consecutive_batches_are_accepted() {
    let bytes = [batch(10, 2, 3), batch(13, 2, 1), batch(14, 4, 2), batch(16, 4, 1)].concat();
    let accepted = fetched(bytes.clone()).unwrap().unwrap();
    let start = |epoch, start| EpochStart { epoch: LeaderEpoch(epoch), start: Offset(start) };
    let expected = Batches {
        bytes: Bytes::from(bytes),
        base: Offset(10),
        end: Offset(17),
        epochs: vec![start(2, 10), start(4, 14)],
    };
    assert_eq!(accepted, expected);
    assert_eq!(fetched(Vec::new()), Ok(None));
}

#[test]
fn partial_last_batch_is_dropped() {
    let (first, second) = (batch(10, 3, 2), batch(12, 3, 2));
    for kept in 0..second.len() {
        let bytes = [&first[..], &second[..kept]].concat();
        let accepted = fetched(bytes).unwrap().unwrap();
        assert_eq!(
            (&accepted.bytes[..], accepted.end),
            (&first[..], Offset(12)),
            "{kept} bytes of the second"
        );
    }
}

/// A leader sends at least one whole batch. Treating less as an empty response would repeat the fetch
/// forever.
#[test]
fn partial_first_batch_is_an_error() {
    let whole = batch(10, 3, 2);
    for kept in 1..whole.len() {
        assert_eq!(fetched(whole[..kept].to_vec()), Err(ReplicatedBatchError::NoWholeBatch), "{kept} bytes");
    }
}

#[test]
fn gap_or_overlap_is_rejected() {
    for base in [0, 9, 11, 1000] {
        let gap = ReplicatedBatchError::Gap { expected: Offset(10), found: Offset(base) };
        assert_eq!(fetched(batch(base, 3, 1)), Err(gap));
    }
    for base in [10, 11, 13] {
        let gap = ReplicatedBatchError::Gap { expected: Offset(12), found: Offset(base) };
        assert_eq!(fetched([batch(10, 3, 2), batch(base, 3, 1)].concat()), Err(gap));
    }
}

#[test]
fn epochs_must_ascend_within_the_permitted_range() {
    for epoch in [-1, 1, 5, i32::MAX] {
        assert_eq!(fetched(batch(10, epoch, 1)), Err(ReplicatedBatchError::Epoch(LeaderEpoch(epoch))));
    }
    let back = [batch(10, 3, 1), batch(11, 2, 1)].concat();
    assert_eq!(fetched(back), Err(ReplicatedBatchError::Epoch(LeaderEpoch(2))));
}

#[test]
fn flipped_bit_fails_the_checksum() {
    let whole = [batch(10, 3, 2), batch(12, 3, 1)].concat();
    let second = batch(10, 3, 2).len();
    for at in second + 17..whole.len() {
        let mut bytes = whole.clone();
        bytes[at] ^= 0x10;
        assert!(matches!(fetched(bytes), Err(ReplicatedBatchError::Damaged(_))), "byte {at}");
    }
}

#[test]
fn wrong_magic_or_length_is_rejected() {
    let mut bytes = batch(10, 3, 1);
    bytes[16] = 1;
    assert_eq!(fetched(bytes), Err(ReplicatedBatchError::Damaged(BatchError::UnsupportedMagic(1))));
    let mut bytes = batch(10, 3, 1);
    bytes[8..12].copy_from_slice(&(-1i32).to_be_bytes());
    assert_eq!(fetched(bytes), Err(ReplicatedBatchError::Damaged(BatchError::LengthTooSmall(-1))));
}

/// Only compaction produces such batches, and this log is never compacted.
#[test]
fn batch_with_fewer_records_than_offsets_is_rejected() {
    let whole = batch(10, 3, 2);
    let mut header = BatchHeader::parse(&whole).unwrap();
    header.last_offset_delta = 5;
    header.crc = header.computed_crc(&whole[HEADER_LEN..]);
    let bytes = [&header.to_bytes()[..], &whole[HEADER_LEN..]].concat();
    assert_eq!(fetched(bytes), Err(ReplicatedBatchError::Holes(Offset(10))));
}
