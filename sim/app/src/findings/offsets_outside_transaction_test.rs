//! Tests when `offsets_outside_transaction` is reported, and when it is not.

use crate::findings::fixture::*;

/// Fetches the same input before each transaction, and then commits it with OffsetCommit.
fn process(transactions: [(&str, bool); 2]) -> Run {
    let mut run = Run::new(13);
    run.without_invariants().append(&plain("a b", 1));
    for (values, committed) in transactions {
        run.fetch(true, Delivered);
        run.topic = "out";
        run.transaction(values, committed);
        run.topic = "orders";
    }
    run.commit(2, Delivered);
    run
}

#[test]
fn repeated_output_is_reported_unless_transactions_commit_the_input() {
    let mut run = process([("A B", true), ("A B", true)]);
    run.assert_only("offsets_outside_transaction", "2 records to out-0 again");
    run.commit_in_transaction(2, Delivered);
    run.end(true, Delivered);
    run.assert_none();
}

#[test]
fn unrelated_aborted_and_constant_output_is_not_reported() {
    process([("A B", true), ("C D", true)]).assert_none();
    process([("A B", false), ("A B", true)]).assert_none();
    process([("A A", true), ("A A", true)]).assert_none();
}
