//! Tests that `definite_error` reports rejected records that are in the log, whether the read or the error
//! comes first.

use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, produce, recovered};
use crate::history::Step;

#[test]
fn reading_rejected_record_is_reported() {
    HistoryBuilder::topic(true)
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .assert_violations(&["definite_error"]);
}

#[test]
fn rejecting_record_after_it_was_read_is_reported() {
    let mut builder = HistoryBuilder::topic(true);
    let op = builder.begin("p1", produce(1, &[1]));
    let fail = Step::Fail { error: "INVALID_RECORD".into() };
    builder.read("c1", 0, &[(0, 1)], 1).finish("p1", op, fail).assert_violations(&["definite_error"]);
}

#[test]
fn record_with_unknown_outcome_may_be_present_or_absent() {
    let info = || Step::Info { error: "timed out".into() };
    HistoryBuilder::topic(true)
        .done("p1", produce(1, &[1]), info())
        .read("c1", 0, &[(0, 1)], 1)
        .assert_violations(&[]);
    HistoryBuilder::topic(true)
        .done("p1", produce(1, &[1]), info())
        .read("c1", 0, &[], 0)
        .assert_violations(&[]);
}

#[test]
fn rejecting_retry_of_written_batch_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .assert_violations(&["definite_error"]);
}

#[test]
fn retry_may_be_rejected_after_log_is_reopened() {
    HistoryBuilder::with(Checkers::only(super::DefiniteError::default()))
        .created(true, 1)
        .acked(1, &[1], 0)
        .event(recovered(0, 1))
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .assert_violations(&[]);
    // The first attempt came after the log was reopened.
    HistoryBuilder::topic(true)
        .event(recovered(0, 0))
        .acked(1, &[1], 0)
        .rejected(1, &[1])
        .read("c1", 0, &[(0, 1)], 1)
        .assert_violations(&["definite_error"]);
    // The rejected request is not a retry.
    let mut builder = HistoryBuilder::topic(true);
    let op = builder.begin("p1", produce(1, &[1]));
    builder
        .event(recovered(0, 0))
        .finish("p1", op, Step::Fail { error: "INVALID_RECORD".into() })
        .read("c1", 0, &[(0, 1)], 1)
        .assert_violations(&["definite_error"]);
}

#[test]
fn stored_batch_gets_not_leader_only_with_a_leader_change() {
    let rejected = |meanwhile: fn(HistoryBuilder) -> HistoryBuilder| {
        let mut history =
            HistoryBuilder::with(Checkers::only(super::DefiniteError::default())).elected("t", 1, 0);
        let op = history.begin("p1", produce(1, &[1]));
        meanwhile(history).finish("p1", op, Step::Info { error: super::NOT_LEADER.into() })
    };
    rejected(|it| it).read_all(1, &[(0, 1)]).assert_violations(&["definite_error"]);
    rejected(|it| it).read_all(1, &[]).assert_violations(&[]);
    rejected(|it| it).acked(1, &[1], 0).read_all(1, &[(0, 1)]).assert_violations(&[]);
    rejected(|it| it.elected("t", 2, 1)).read_all(1, &[(0, 1)]).assert_violations(&[]);
    rejected(|it| it.fault(super::DiskError)).read_all(1, &[(0, 1)]).assert_violations(&[]);
}
