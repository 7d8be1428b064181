//! Tests of the `committed_reads` checker, and of what the old protocol permits.

use super::super::Unsequenced::{Abort, Commit};
use super::super::builder::{name, read, run};
use super::*;

#[test]
fn record_is_readable_only_once_its_commit_is_requested() {
    let written = || run().began(1, 0).wrote(1, "t", 0);
    written().requested(1, Commit).fetched("t", 2, &[(1, 0)]).assert_violations(&[]);
    written().fetched("t", 1, &[(1, 0)]).assert_violations(&["committed_reads"]);
    written().requested(1, Abort).fetched("t", 2, &[(1, 0)]).assert_violations(&["committed_reads"]);
}

#[test]
fn only_an_unanswered_commit_of_the_same_epoch_may_commit_the_next_transaction() {
    let next_is_read = |earlier, is_answered, epoch| {
        let mut run = run().began(1, 0).requested(1, earlier);
        if is_answered {
            run = run.saw(Observed::Responded(name(1), earlier));
        }
        run.began(2, epoch).wrote(2, "t", 0).fetched("t", 2, &[(2, 0)])
    };
    next_is_read(Commit, false, 0).assert_violations(&[]);
    next_is_read(Commit, false, 1).assert_violations(&["committed_reads"]);
    next_is_read(Commit, true, 0).assert_violations(&["committed_reads"]);
    next_is_read(Abort, false, 0).assert_violations(&["committed_reads"]);
}

#[test]
fn response_ends_at_the_last_stable_offset() {
    let fetched = |stable| run().saw(Observed::Read(Read { ends: Some((stable, 5)), ..read("t", 3, &[]) }));
    fetched(3).assert_violations(&[]);
    fetched(2).assert_violations(&["committed_reads"]);
}

#[test]
fn pending_offset_is_not_visible() {
    let pending = || run().began(1, 0).processed(1, &[(9, 4)]);
    pending().requested(1, Commit).has_offset(5, Some(1)).assert_violations(&[]);
    pending().has_offset(5, Some(1)).assert_violations(&["committed_reads"]);
    pending().has_offset(5, None).assert_violations(&["committed_reads"]);
}
