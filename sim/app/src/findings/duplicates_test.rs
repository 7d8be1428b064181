//! Tests when `duplicates` is reported, and when it is not.

use crate::findings::fixture::*;
use records::batch::{BatchBuilder, Compression};

#[test]
fn retry_after_each_unknown_outcome_is_reported() {
    for reply in [Dropped, ClosedAfterApply, TimedOutAfterApply] {
        each_version(|run| {
            run.without_invariants().produce(plain("a", 1), Delivered);
            run.produce(plain("b c", 1), reply);
            run.produce(plain("b c", 1), Delivered);
            let finding = run
                .assert_only("duplicates", "2 records too many: the record at offset 1 is also at offset 3");
            assert_eq!((finding.at, finding.lane.as_str(), finding.is_broker_bug), (run.now, "app1", false));
        });
    }
}

#[test]
fn retry_may_rebatch_compress_and_restamp() {
    let mut run = Run::new(13);
    run.produce(plain("a b", 1), Dropped);
    run.produce(plain("a", 2), Delivered);
    run.produce(build(BatchBuilder::produced().compression(Compression::Gzip), "b c", 3), Delivered);
    run.assert_only("duplicates", "2 records too many");
}

#[test]
fn equal_values_count_only_if_they_are_retried() {
    let mut run = Run::new(13);
    for (time, reply) in (1..).zip([Dropped, Delivered, Delivered, ClosedAfterApply, Delivered]) {
        run.produce(plain("x x", time), reply);
    }
    run.assert_none();
    run.produce(plain("x x", 9), Dropped);
    run.produce(plain("x x", 9), Delivered);
    run.assert_only("duplicates", "2 records too many");
}

#[test]
fn new_producer_id_counts_unless_the_old_producer_retries() {
    let mut run = Run::new(13);
    run.produce(idempotent("a", 1, 0), Dropped);
    run.produce(idempotent("a", 2, 0), Delivered);
    run.assert_only("duplicates", "under a new producer ID");
    run.produce(idempotent("a", 1, 0), Delivered);
    run.assert_none();
}

#[test]
fn successor_of_a_killed_application_may_send_again() {
    let mut run = Run::new(13);
    run.produce(plain("a", 1), Dropped);
    run.analysis.application_killed();
    run.produce(plain("a", 2), Delivered);
    run.assert_none();
}
