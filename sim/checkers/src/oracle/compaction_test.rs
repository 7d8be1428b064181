//! Tests which records the cleaner may remove.

use super::*;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::BatchBuilder;

fn at(offset: i64) -> BatchBuilder {
    BatchBuilder::new(Offset(offset), LeaderEpoch(0))
}

fn with(mut batch: BatchBuilder, key: &[u8], value: Option<&[u8]>) -> Bytes {
    batch.push(Timestamp(1), Some(key), value);
    batch.build()
}

fn may_empty_first_batch(log: &[Bytes]) -> bool {
    let emptied = BatchHeader::parse(&log[0]).unwrap().emptied().to_bytes();
    check(log.iter().cloned(), 0, [Bytes::copy_from_slice(&emptied)].into_iter()).is_none()
}

#[test]
fn only_a_committed_record_supersedes_another() {
    let transactional = |offset| at(offset).producer(ProducerId(1), 0, 0).transactional();
    let open = [with(at(0), b"k", Some(b"1")), with(transactional(1), b"k", Some(b"2"))];
    assert!(!may_empty_first_batch(&open));
    for commits in [false, true] {
        let marker = with(transactional(2).control(), &[0, 0, 0, commits.into()], Some(&[0; 6]));
        assert_eq!(may_empty_first_batch(&[&open[..], &[marker]].concat()), commits);
    }
}

#[test]
fn last_tombstone_needs_a_delete_horizon() {
    assert!(!may_empty_first_batch(&[with(at(0), b"k", None)]));
    assert!(may_empty_first_batch(&[with(at(0).delete_horizon(Timestamp(5)), b"k", None)]));
}
