//! Tests that `committed_offsets` requires offset fetches to return the group's latest commit.

use crate::checkers::support::history_builder::{HistoryBuilder, commit, committed};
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
fn the_latest_commit_is_told() {
    let read = || builder().acked(1, &[1, 2, 3], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2), (2, 3)]);
    let both = || read().done("m1", commit(1, 1), done()).done("m1", commit(1, 2), done());
    both().done_by("m2", committed(2, 2)).fires(&[]);
    both().done_by("m2", committed(2, 1)).fires(&["committed_offsets"]);
    both().done_by("m2", committed(2, -1)).fires(&["committed_offsets"]);
    both().done_by("tool", committed(-1, 2)).fires(&[]);
    both().done_by("tool", committed(-1, 1)).fires(&["committed_offsets"]);
}

#[test]
fn one_of_which_nobody_knows_may_count_or_not() {
    let read = || builder().acked(1, &[1, 2, 3], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2), (2, 3)]);
    let both = || read().done("m1", commit(1, 1), done()).done("m1", commit(1, 2), unknown());
    both().done_by("m2", committed(2, 2)).fires(&[]);
    both().done_by("m2", committed(2, 1)).fires(&[]);
    // A commit from an old generation cannot override one from a later generation.
    let next = || both().done("m2", commit(2, 3), done());
    next().done_by("m3", committed(3, 3)).fires(&[]);
    next().done_by("m3", committed(3, 2)).fires(&["committed_offsets"]);
}

#[test]
fn one_that_was_refused_never_counts() {
    let refused = Step::Fail { error: "UNKNOWN_MEMBER_ID".into() };
    let read = builder().acked(1, &[1, 2, 3], 0).group_reads("m1", 1, -1, &[(0, 1), (1, 2), (2, 3)]);
    read.done("m1", commit(1, 2), refused).done_by("m2", committed(2, 2)).fires(&["committed_offsets"]);
}

#[test]
fn where_a_coordinator_may_be_cut_off_only_members_are_told_the_latest() {
    let builder = HistoryBuilder::topic_in_scenario(true, false).acked(1, &[1, 2], 0).group_reads(
        "m1",
        1,
        -1,
        &[(0, 1), (1, 2)],
    );
    let both = builder.done("m1", commit(1, 1), done()).done("m1", commit(1, 2), done());
    both.done_by("tool", committed(-1, 1)).done_by("m2", committed(2, 2)).fires(&[]);
}

#[test]
fn nobody_is_told_an_offset_of_an_earlier_topic_of_the_same_name() {
    let again = || {
        let both = builder().done("k1", commit(-1, 7), done()).done("k1", commit(-1, 8), unknown());
        both.done("k1", Call::DeleteTopic { topic: "t".into() }, done()).created(true, 1)
    };
    again().done_by("k1", committed(-1, -1)).fires(&[]);
    again().done_by("k1", committed(-1, 7)).fires(&["committed_offsets"]);
    // The commit may have arrived after the topic was recreated.
    again().done_by("k1", committed(-1, 8)).fires(&[]);
    again().done("k1", commit(-1, 9), done()).done_by("k1", committed(-1, 9)).fires(&[]);
}
