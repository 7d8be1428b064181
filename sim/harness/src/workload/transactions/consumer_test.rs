//! Tests of the decoding and filtering of fetched batches.

use super::*;
use model::{LeaderEpoch, ProducerId, Timestamp};
use records::batch::BatchBuilder;

fn builder(offset: i64, producer: i64) -> BatchBuilder {
    BatchBuilder::new(Offset(offset), LeaderEpoch(0)).producer(ProducerId(producer), 0, 0).transactional()
}

fn data(offset: i64, producer: i64) -> Bytes {
    let mut builder = builder(offset, producer);
    builder.push(Timestamp(1), None, Some(format!("1/{offset}").as_bytes()));
    builder.build()
}

fn marker(offset: i64, producer: i64, key: [u8; 4]) -> Bytes {
    let mut builder = builder(offset, producer).control();
    builder.push(Timestamp(1), Some(&key), Some(&[0; 6]));
    builder.build()
}

#[test]
fn aborted_transaction_is_dropped_from_its_first_offset_to_its_marker() {
    let log =
        [data(0, 7), marker(1, 7, COMMIT_KEY), data(2, 7), data(3, 8), marker(4, 7, ABORT_KEY), data(5, 7)];
    let batches = decode(log.concat().into(), 0, false).expect("valid");
    let aborted = vec![AbortedTransaction { producer_id: 7, first_offset: 2 }];
    let read: Vec<_> = filter(&batches, Some(aborted), 0).into_iter().map(|(at, _, how)| (at, how)).collect();
    let committed = ReadAs::Committed;
    assert_eq!(read, [(0, committed), (2, ReadAs::Aborted), (3, committed), (5, committed)]);
    assert!(filter(&batches, None, 0).iter().all(|(.., how)| *how == ReadAs::Uncommitted));
}

#[test]
fn gaps_need_compaction_and_batches_never_repeat() {
    let decodes = |log: [Bytes; 2], is_compacted| decode(log.concat().into(), 0, is_compacted).is_ok();
    assert!(decodes([data(0, 7), data(2, 7)], true));
    assert!(!decodes([data(0, 7), data(2, 7)], false));
    assert!(!decodes([data(0, 7), data(0, 7)], true));
    assert!(!decodes([data(0, 7), marker(1, 7, [0, 0, 0, 2])], false));
}
