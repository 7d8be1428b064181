//! Tests of the size limits of dead letters, and of which records are copied.

use super::*;
use model::{Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use records::batch::{Compression, records};

/// A batch with a value of the given length at each offset.
fn source(mut builder: BatchBuilder, values: &[(i64, usize)]) -> Bytes {
    for &(offset, length) in values {
        let (offset, value) = (Offset(offset), Some(vec![0; length].into()));
        builder.push_record(&Record {
            offset,
            timestamp: Timestamp(1),
            key: None,
            value,
            headers: Vec::new(),
        });
    }
    builder.build()
}

/// The size of the batch for these offsets, and the length of each of its values.
fn build(source: &Bytes, offsets: &[i64], bytes_max: usize) -> (usize, Vec<Option<usize>>) {
    let partition = PartitionKey { topic: TopicId(Uuid([7; 16])), index: PartitionIndex(0) };
    let key = SharePartitionKey { group: "workers".into(), partition };
    let letters =
        offsets.iter().map(|&offset| DeadLetter { offset, deliveries: 1, cause: DeadLetterCause::Rejected });
    let mut batch = LetterBatch::new(&key, "jobs", Timestamp(9), bytes_max);
    batch.push_from(&Vec::from_iter(letters), source, BatchHeader::parse(source).unwrap().last_offset().0);
    let bytes = batch.build();
    (bytes.len(), records(&bytes).map(|it| it.unwrap().value.map(|value| value.len())).collect())
}

#[test]
fn batch_stays_within_the_limit_of_the_topic_and_has_each_copy_that_fits() {
    let source = source(BatchBuilder::produced(), &[(0, 300), (1, 300), (2, 300)]);
    let (needed, _) = build(&source, &[0], 10_000);
    for bytes_max in 280..2_000 {
        let (bytes, values) = build(&source, &[0, 1, 2], bytes_max);
        assert!(bytes <= bytes_max, "{bytes} > {bytes_max}");
        assert!(values.iter().all(|it| *it == (needed <= bytes_max).then_some(300)), "{bytes_max}");
    }
    assert_eq!(build(&source, &[0, 1, 2], 2_000).1.len(), 3);
}

#[test]
fn decompression_is_limited() {
    let source =
        source(BatchBuilder::produced().compression(Compression::Lz4), &[(0, 5), (1, SOURCE_BYTES_MAX)]);
    assert_eq!(build(&source, &[0], BATCH_BYTES).1, [None]);
    assert_eq!(build(&source, &[0], 2 * SOURCE_BYTES_MAX).1, [Some(5)]);
}

#[test]
fn compacted_records_and_markers_have_no_copy() {
    let compacted = source(BatchBuilder::produced(), &[(0, 5), (2, 7)]);
    assert_eq!(build(&compacted, &[0, 1, 2, 3], BATCH_BYTES).1, [Some(5), None, Some(7)]);
    assert_eq!(build(&compacted, &[2, 0], BATCH_BYTES).1, [Some(7)]);
    assert_eq!(build(&source(BatchBuilder::produced().control(), &[(0, 6)]), &[0], BATCH_BYTES).1, [None]);
}

#[test]
fn corrupt_record_has_no_copy() {
    let mut corrupt = source(BatchBuilder::produced(), &[(0, 5)]).to_vec();
    *corrupt.iter_mut().nth_back(2).unwrap() ^= 1;
    assert_eq!(build(&corrupt.into(), &[0], BATCH_BYTES).1, [None]);
}
