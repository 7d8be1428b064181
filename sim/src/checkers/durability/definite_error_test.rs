//! Tests that `definite_error` reports rejected records that are in the log, whether the read or the error
//! comes first.

use crate::checkers::support::history_builder::{HistoryBuilder, produce, recovered};
use crate::history::Step;

#[test]
fn a_refused_record_that_is_read_is_noticed() {
    HistoryBuilder::topic(true).rejected(1, &[1]).read("c1", 0, &[(0, 1)], 1).fires(&["definite_error"]);
}

#[test]
fn so_it_is_when_the_refusal_comes_later() {
    let mut builder = HistoryBuilder::topic(true);
    let op = builder.begin("p1", produce(1, &[1]));
    let fail = Step::Fail { error: "INVALID_RECORD".into() };
    builder.read("c1", 0, &[(0, 1)], 1).finish("p1", op, fail).fires(&["definite_error"]);
}

#[test]
fn an_unknown_end_allows_both() {
    let info = || Step::Info { error: "timed out".into() };
    HistoryBuilder::topic(true).done("p1", produce(1, &[1]), info()).read("c1", 0, &[(0, 1)], 1).fires(&[]);
    HistoryBuilder::topic(true).done("p1", produce(1, &[1]), info()).read("c1", 0, &[], 0).fires(&[]);
}

#[test]
fn a_batch_that_is_there_and_comes_again_is_not_refused() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .fires(&["definite_error"]);
}

#[test]
fn but_by_one_that_was_started_since() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .event(recovered(0, 1))
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .fires(&[]);
    // The first attempt came after the log was reopened.
    HistoryBuilder::topic(true)
        .event(recovered(0, 0))
        .acked(1, &[1], 0)
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .fires(&["definite_error"]);
    // The rejected request is not a retry.
    let mut builder = HistoryBuilder::topic(true);
    let op = builder.begin("p1", produce(1, &[1]));
    builder
        .event(recovered(0, 0))
        .finish("p1", op, Step::Fail { error: "INVALID_RECORD".into() })
        .read("c1", 0, &[(0, 1)], 1)
        .fires(&["definite_error"]);
}
