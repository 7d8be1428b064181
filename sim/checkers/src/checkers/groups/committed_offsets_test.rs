//! Tests that `committed_offsets` requires offset fetches to return the group's latest commit.

use crate::checkers::support::history_builder::{HistoryBuilder, commit, committed};
use crate::checkers::support::leaders::OFFSETS_TOPIC;
use crate::history::{Call, Reply, Step};

fn done() -> Step {
    Step::Ok { reply: Reply::Done }
}

fn unknown() -> Step {
    Step::Info { error: "no answer".into() }
}

/// An empty durable topic.
fn builder() -> HistoryBuilder {
    HistoryBuilder::topic(true)
}

#[test]
fn fetch_must_return_latest_commit() {
    let read = || builder().acked(1, &[1, 2, 3], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2), (2, 3)]);
    let both = || read().done("m1", commit(1, 1), done()).done("m1", commit(1, 2), done());
    both().done_by("m2", committed(2, 2)).assert_violations(&[]);
    both().done_by("m2", committed(2, 1)).assert_violations(&["committed_offsets"]);
    both().done_by("m2", committed(2, -1)).assert_violations(&["committed_offsets"]);
    both().done_by("tool", committed(-1, 2)).assert_violations(&[]);
    both().done_by("tool", committed(-1, 1)).assert_violations(&["committed_offsets"]);
}

#[test]
fn commit_with_unknown_outcome_may_or_may_not_apply() {
    let read = || builder().acked(1, &[1, 2, 3], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2), (2, 3)]);
    let both = || read().done("m1", commit(1, 1), done()).done("m1", commit(1, 2), unknown());
    both().done_by("m2", committed(2, 2)).assert_violations(&[]);
    both().done_by("m2", committed(2, 1)).assert_violations(&[]);
    // A commit from an old generation cannot override one from a later generation.
    let next = || both().done("m2", commit(2, 3), done());
    next().done_by("m3", committed(3, 3)).assert_violations(&[]);
    next().done_by("m3", committed(3, 2)).assert_violations(&["committed_offsets"]);
}

#[test]
fn rejected_commit_must_not_be_returned() {
    let refused = Step::Fail { error: "UNKNOWN_MEMBER_ID".into() };
    let read = builder().acked(1, &[1, 2, 3], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2), (2, 3)]);
    read.done("m1", commit(1, 2), refused)
        .done_by("m2", committed(2, 2))
        .assert_violations(&["committed_offsets"]);
}

#[test]
fn only_a_replaced_coordinator_may_return_stale_offsets_to_non_members() {
    let both = || {
        let elected = HistoryBuilder::topic_in_scenario(true, false).elected(OFFSETS_TOPIC, 1, 1);
        let read = elected.acked(1, &[1, 2], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2)]);
        read.done("m1", commit(1, 1), done()).done("m1", commit(1, 2), done())
    };
    both().done_by("tool", committed(-1, 1)).assert_violations(&["committed_offsets"]);
    let replaced = both().elected(OFFSETS_TOPIC, 2, 2);
    replaced.done_by("tool", committed(-1, 1)).done_by("m2", committed(2, 2)).assert_violations(&[]);
}

#[test]
fn offset_of_deleted_topic_must_not_be_returned_for_recreated_topic() {
    let again = || {
        let both = builder().done("k1", commit(-1, 7), done()).done("k1", commit(-1, 8), unknown());
        both.done("k1", Call::DeleteTopic { topic: "t".into() }, done()).created(true, 1)
    };
    again().done_by("k1", committed(-1, -1)).assert_violations(&[]);
    again().done_by("k1", committed(-1, 7)).assert_violations(&["committed_offsets"]);
    // The commit may have arrived after the topic was recreated.
    again().done_by("k1", committed(-1, 8)).assert_violations(&[]);
    again().done("k1", commit(-1, 9), done()).done_by("k1", committed(-1, 9)).assert_violations(&[]);
}
