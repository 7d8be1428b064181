//! Tests of the evidence for a rollback, and of gaps in the leader's batches.

use super::*;
use model::Timestamp;
use records::batch::BatchBuilder;

const DAY_MS: u64 = 86_400_000;

#[test]
fn only_a_rollback_or_a_long_downtime_after_a_kill_is_suspect() {
    let down =
        |hours: u64| DirectoryAge { is_rolled_back: false, downtime: Duration::from_secs(hours * 3_600) };
    assert!(is_suspect(DirectoryAge { is_rolled_back: true, ..down(0) }, true, DAY_MS));
    assert!(is_suspect(down(13), false, DAY_MS));
    assert!(!is_suspect(down(13), true, DAY_MS));
    assert!(!is_suspect(down(11), false, DAY_MS));
    assert!(!is_suspect(down(1), false, 0));
}

#[test]
fn a_gap_is_found_before_between_and_within_batches() {
    let mut batch = BatchBuilder::produced();
    (0..2).for_each(|_| batch.push(Timestamp(0), Some(b"key"), None));
    let two = BatchHeader::parse(&batch.build()).unwrap();
    let is_whole = |batches: [(i64, i32); 2]| {
        let header = |(base, record_count)| BatchHeader { base_offset: Offset(base), record_count, ..two };
        has_every_offset(Offset(10), batches.into_iter().map(header))
    };
    assert!(is_whole([(10, 2), (12, 2)]));
    for batches in [[(11, 2), (13, 2)], [(10, 2), (13, 2)], [(10, 2), (12, 1)], [(10, 0), (12, 2)]] {
        assert!(!is_whole(batches), "{batches:?}");
    }
}
