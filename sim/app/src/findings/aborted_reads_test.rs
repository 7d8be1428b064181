//! Tests when `aborted_reads` is reported, and when it is not.

use crate::findings::fixture::*;

#[test]
fn records_count_once_their_transaction_aborts() {
    each_version(|run| {
        run.without_invariants().transaction("a", true);
        run.write("b c", Delivered);
        run.fetch(false, Delivered);
        run.fetch(false, Delivered);
        assert_eq!(run.findings(false), []);
        run.end(false, Delivered);
        run.assert_only("aborted_reads", "2 records of aborted transactions, starting at offset 2");
    });
}

#[test]
fn read_committed_and_dropped_responses_are_not_reported() {
    let mut run = Run::new(13);
    run.transaction("a", false);
    run.fetch(true, Delivered);
    run.fetch(false, Dropped);
    run.assert_none();
}
