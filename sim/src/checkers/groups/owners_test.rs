//! Tests that `owners` reports partitions with two owners, and commits by former owners.

use crate::checkers::support::history_builder::{HistoryBuilder, assignment, commit};
use crate::history::{Call, Reply, Step};

fn done() -> Step {
    Step::Ok { reply: Reply::Done }
}

#[test]
fn a_partition_may_pass_from_one_member_to_another() {
    HistoryBuilder::topic(true)
        .done("m1", assignment(1, &[0, 1]), done())
        .done("m1", commit(1, 0), done())
        .done("m1", assignment(2, &[0]), done())
        .done("m2", assignment(2, &[1]), done())
        .fires(&[]);
}

#[test]
fn two_owners_in_one_generation_are_noticed() {
    let builder = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
    builder.done("m2", assignment(1, &[0, 1]), done()).fires(&["owners"]);
}

#[test]
fn a_commit_of_what_is_somebody_elses_by_now_is_noticed() {
    let zombie = || {
        let builder = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
        builder.done("m2", assignment(2, &[0]), done())
    };
    zombie().done("m1", commit(1, 0), done()).fires(&["owners"]);
    zombie().done("m1", commit(1, 0), Step::Fail { error: "ILLEGAL_GENERATION".into() }).fires(&[]);
    // A commit with an unknown outcome is not a violation.
    zombie().done("m1", commit(1, 0), Step::Info { error: "no answer".into() }).fires(&[]);
}

#[test]
fn one_that_was_under_way_before_may_count() {
    let mut builder = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
    let op = builder.begin("m1", commit(1, 0));
    builder.done("m2", assignment(2, &[0]), done()).finish("m1", op, done()).fires(&[]);
}

#[test]
fn whoever_has_left_commits_nothing() {
    let leave = Call::LeaveGroup { group: "g".into(), generation: 1 };
    let left = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done()).done("m1", leave, done());
    left.done("m1", commit(1, 0), done()).fires(&["owners"]);
}
