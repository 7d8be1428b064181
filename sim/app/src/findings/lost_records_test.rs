//! Tests when `lost_records` is reported, and when it is not.

use crate::findings::fixture::*;
use model::Timestamp;
use records::batch::{BatchBuilder, Compression};

fn written(acks: i16, last: Reply) -> Run {
    let mut run = Run::new(13);
    run.without_invariants().acks = acks;
    run.produce(plain("a b", 1), Delivered);
    run.produce(plain("a b", 2), last);
    run.assert_none();
    run
}

#[test]
fn truncated_batch_is_lost_at_the_end_or_once_it_is_replaced() {
    let mut run = written(1, Delivered);
    run.truncate_last_batch();
    assert_eq!(run.findings(false), []);
    let finding = run.assert_only("lost_records", "starting at offset 2");
    run.produce(plain("a b", 3), Delivered);
    assert_eq!(run.findings(false), [finding]);
}

#[test]
fn batch_without_a_delivered_acknowledgement_may_be_truncated() {
    let mut run = written(1, Dropped);
    run.truncate_last_batch();
    run.assert_none();
}

#[test]
fn acks_zero_counts_equal_batches() {
    let mut run = written(0, Delivered);
    run.truncate_last_batch();
    assert_eq!(run.findings(false), []);
    run.assert_only("lost_records", "lacks 2 records");
}

#[test]
fn recompression_retention_and_compaction_lose_nothing() {
    for acks in [0, 1] {
        let mut run = written(acks, Delivered);
        let builder = BatchBuilder::produced().compression(Compression::Gzip).log_append_time(Timestamp(9));
        run.log().batches[0] = build(builder, "a b", 9);
        run.assert_none();
        run.log().batches.remove(0);
        run.log().start = 2;
        run.assert_none();
        (run.log().start, run.log().is_compacted) = (0, true);
        run.assert_none();
    }
}
