//! Tests that each invariant detects a log that contradicts a response.

use crate::findings::fixture::*;

#[test]
fn acknowledged_batch_must_be_at_its_offset() {
    each_version(|run| {
        run.produce(idempotent("a", 1, 0), Dropped);
        run.log().batches[0] = idempotent("a", 2, 0);
        assert!(run.assert_only("acknowledged_batch_lost", "offset 0").is_broker_bug);
    });
}

#[test]
fn only_compaction_may_change_a_fetched_batch() {
    each_version(|run| {
        run.append(&plain("a", 1));
        run.fetch(true, Delivered);
        run.log().batches[0] = plain("a", 2);
        run.assert_only("fetched_batch_changed", "offset 0 of orders-0");
        run.log().is_compacted = true;
        run.assert_none();
    });
}

#[test]
fn idempotent_batch_must_be_stored_once() {
    let mut run = Run::new(13);
    run.produce(idempotent("a", 1, 0), Delivered);
    run.append(&idempotent("a", 1, 0));
    run.assert_only("idempotent_batch_duplicated", "at offset 0 and at offset 1");
}

#[test]
fn ended_transaction_must_have_its_marker() {
    for committed in [true, false] {
        each_version(|run| {
            run.write("a", Delivered);
            run.end(committed, Rejected(ErrorCode::NotCoordinator));
            run.end(committed, Delivered);
            run.truncate_last_batch();
            assert_eq!(run.findings(false), []);
            run.assert_only("transaction_marker_wrong", "no marker");
            run.append_marker(!committed);
            run.assert_only("transaction_marker_wrong", "the opposite marker");
        });
    }
}
