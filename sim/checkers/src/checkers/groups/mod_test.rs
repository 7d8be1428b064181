//! Tests of groups whose records, offsets or state are deleted.

use super::CommitResult::{Acknowledged, Rejected, Unknown};
use super::*;
use crate::checkers::support::history_builder::{HistoryBuilder, assignment, commit, committed};
use crate::history::{Call, Note, Reply, Step};

const DONE: Step = Step::Ok { reply: Reply::Done };

fn joined() -> HistoryBuilder {
    HistoryBuilder::topic(true).done("m1", assignment(1, &[0]), DONE)
}

/// A member commits offset 0, and an administrator then deletes the group or one of its offsets.
fn deleted(index: Option<i32>, result: CommitResult) -> HistoryBuilder {
    let deleting =
        Observed::Deleting { group: "g".into(), partition: index.map(|index| ("t".into(), index)) };
    joined()
        .done("m1", commit(1, 0), DONE)
        .audited(0, Observation::ClassicGroup(deleting))
        .audited(1, Observation::ClassicGroup(Observed::Deleted { group: "g".into(), result }))
}

#[test]
fn generation_may_repeat_only_after_a_deletion_of_the_group() {
    let repeated = |builder: HistoryBuilder| builder.done("m2", assignment(1, &[0]), DONE);
    repeated(deleted(None, Acknowledged)).assert_violations(&[]);
    repeated(deleted(None, Unknown)).assert_violations(&[]);
    repeated(deleted(None, Rejected)).assert_violations(&["owners"]);
    repeated(deleted(Some(0), Acknowledged)).assert_violations(&["owners"]);
}

#[test]
fn two_owners_in_a_later_incarnation_are_reported() {
    let rejoined = deleted(None, Acknowledged).done("m1", assignment(1, &[0]), DONE).done(
        "m2",
        assignment(1, &[1]),
        DONE,
    );
    rejoined
        .done("m1", assignment(2, &[0]), DONE)
        .done("m2", assignment(2, &[0]), DONE)
        .assert_violations(&["owners"]);
}

#[test]
fn group_may_expire_only_until_it_has_an_offset() {
    let expiring = || {
        HistoryBuilder::topic(true)
            .under(|run| _ = run.configs.insert(incarnations::EXPIRY_INTERVAL.into(), "100".into()))
            .done("m1", assignment(1, &[0]), DONE)
    };
    expiring().done("m2", assignment(1, &[0]), DONE).assert_violations(&[]);
    expiring()
        .done("m1", commit(1, 0), DONE)
        .done("m2", assignment(2, &[]), DONE)
        .done("m2", assignment(3, &[0]), DONE)
        .done("m1", commit(1, 0), DONE)
        .assert_violations(&["owners"]);
}

#[test]
fn offset_is_missing_exactly_if_it_was_deleted() {
    for (index, result, allowed) in [
        (None, Acknowledged, &[-1][..]),
        (Some(0), Acknowledged, &[-1]),
        (Some(1), Acknowledged, &[0]),
        (None, Rejected, &[0]),
        (None, Unknown, &[-1, 0]),
    ] {
        for offset in [-1, 0] {
            deleted(index, result)
                .note(Note::ReadAll { round: 1 })
                .done_by("m2", committed(2, offset))
                .assert_violations(if allowed.contains(&offset) { &[] } else { &["committed_offsets"] });
        }
    }
}

#[test]
fn member_may_skip_only_deleted_records() {
    let reset = |from, to| {
        let reset = Observed::PositionReset { partition: ("t".into(), 0), from, to };
        let deletion = Call::DeleteRecords { topic: "t".into(), partition: 0, to: 5 };
        joined().done("admin", deletion, DONE).audited(0, Observation::ClassicGroup(reset))
    };
    reset(2, 5).assert_violations(&[]);
    reset(2, 6).assert_violations(&["skipped_records"]);
    reset(7, 5).assert_violations(&["skipped_records"]);
}
