//! Tests when `dropped_records` is reported, and when it is not.

use crate::findings::fixture::*;

#[test]
fn rejected_records_are_dropped_until_any_partition_has_them() {
    each_version(|run| {
        run.without_invariants().produce(plain("a b", 1), Rejected(ErrorCode::NotLeaderOrFollower));
        assert_eq!(run.findings(false), []);
        run.assert_only("dropped_records", "lacks 2 records");
        run.produce(plain("a", 2), Delivered);
        run.assert_only("dropped_records", "lacks 1 record.");
        run.partition = 1;
        run.produce(plain("b", 2), Delivered);
        run.assert_none();
    });
}

#[test]
fn kill_permanent_error_and_stored_batch_are_not_reported() {
    let mut run = Run::new(13);
    run.produce(plain("a", 1), Rejected(ErrorCode::NotEnoughReplicas));
    run.analysis.application_killed();
    run.produce(plain("b", 1), Rejected(ErrorCode::MessageTooLarge));
    run.produce(plain("c", 1), TimedOutAfterApply);
    run.assert_none();
}

#[test]
fn records_without_a_response_are_dropped_unless_the_broker_has_stored_them() {
    let mut run = Run::new(13);
    run.produce(plain("a", 1), ClosedAfterApply);
    run.assert_none();
    run.produce(plain("b", 1), ClosedBeforeApply);
    run.assert_only("dropped_records", "got no response");
}
