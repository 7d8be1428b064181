//! Tests that `owners` reports partitions with two owners, and commits by former owners.

use crate::checkers::support::history_builder::{HistoryBuilder, assignment, commit};
use crate::history::{Call, Note, Reply, Step};

fn done() -> Step {
    Step::Ok { reply: Reply::Done }
}

#[test]
fn partition_may_move_between_members() {
    HistoryBuilder::topic(true)
        .done("m1", assignment(1, &[0, 1]), done())
        .done("m1", commit(1, 0), done())
        .done("m1", assignment(2, &[0]), done())
        .done("m2", assignment(2, &[1]), done())
        .assert_violations(&[]);
}

#[test]
fn two_owners_in_one_generation_are_reported() {
    let builder = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
    builder.done("m2", assignment(1, &[0, 1]), done()).assert_violations(&["owners"]);
}

#[test]
fn commit_by_former_owner_is_reported() {
    let zombie = || {
        let builder = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
        builder.done("m2", assignment(2, &[0]), done())
    };
    zombie().done("m1", commit(1, 0), done()).assert_violations(&["owners"]);
    zombie()
        .done("m1", commit(1, 0), Step::Fail { error: "ILLEGAL_GENERATION".into() })
        .assert_violations(&[]);
    // A commit with an unknown outcome is not a violation.
    zombie().done("m1", commit(1, 0), Step::Info { error: "no answer".into() }).assert_violations(&[]);
}

#[test]
fn commit_sent_before_reassignment_may_succeed() {
    let mut builder = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
    let op = builder.begin("m1", commit(1, 0));
    builder.done("m2", assignment(2, &[0]), done()).finish("m1", op, done()).assert_violations(&[]);
}

#[test]
fn commit_after_leaving_group_is_reported() {
    let leave = Call::LeaveGroup { group: "g".into(), generation: 1 };
    let left = HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done()).done("m1", leave, done());
    left.done("m1", commit(1, 0), done()).assert_violations(&["owners"]);
}

#[test]
fn only_a_group_without_offsets_may_repeat_a_generation_in_the_read_back() {
    let assigned = || HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), done());
    for (builder, expected) in
        [(assigned(), &[][..]), (assigned().done("m1", commit(1, 0), done()), &["owners"])]
    {
        builder
            .note(Note::ReadAll { round: 1 })
            .done("m2", assignment(1, &[0]), done())
            .assert_violations(expected);
    }
}
