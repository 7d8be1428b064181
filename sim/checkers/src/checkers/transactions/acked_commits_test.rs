//! Tests of the `acked_commits` checker.

use super::super::Unsequenced::{Abort, Commit};
use super::super::builder::{data, marker, run, tp, value};
use super::*;

#[test]
fn acknowledged_commit_is_never_aborted_or_lost() {
    let committed = || run().began(1, 0).wrote(1, "t", 0).committed(1).power_lost();
    committed().has_log("t", &[data(1, 0), marker(1, 1, true)]).assert_violations(&[]);
    committed().has_log("t", &[data(1, 0), marker(1, 1, false)]).assert_violations(&["acked_commits"]);
    committed().has_log("t", &[]).assert_violations(&["acked_commits"]);
    committed().fetched("t", 2, &[]).assert_violations(&["acked_commits"]);
}

#[test]
fn commit_of_an_aborted_transaction_is_not_acknowledged() {
    run()
        .began(1, 0)
        .wrote(1, "t", 0)
        .fetched("t", 2, &[])
        .committed(1)
        .assert_violations(&["acked_commits"]);
}

#[test]
fn only_a_late_abort_of_the_same_epoch_may_lose_writes() {
    let lost = |earlier, epoch| {
        let committed = run().began(1, 0).requested(1, earlier).began(2, epoch).wrote(2, "t", 0).committed(2);
        committed.fetched("t", 2, &[])
    };
    lost(Abort, 0).assert_violations(&[]);
    lost(Abort, 1).assert_violations(&["acked_commits"]);
    lost(Commit, 0).assert_violations(&["acked_commits"]);
}

#[test]
fn only_a_committed_record_supersedes_one_in_a_compacted_log() {
    // The counters 1 and 17 have the same key.
    let compacted = |commit| {
        let first = run().began(1, 0).wrote(1, "compacted", 1).committed(1);
        let second = first.began(2, 1).wrote(2, "compacted", 17).requested(2, Commit);
        second.has_log("compacted", &[data(2, 17), marker(2, 18, commit)])
    };
    compacted(true).assert_violations(&[]);
    compacted(false).assert_violations(&["acked_commits"]);
}

#[test]
fn record_outside_a_transaction_is_never_skipped() {
    let written = || {
        let values = vec![value(1, 0)];
        run()
            .saw(Observed::Sent { transaction: None, tp: tp("t"), values: values.clone() })
            .saw(Observed::Written { values, base: Some(0) })
    };
    written().fetched("t", 1, &[(1, 0)]).assert_violations(&[]);
    written().fetched("t", 1, &[]).assert_violations(&["acked_commits"]);
}

#[test]
fn acknowledged_offset_is_kept() {
    let committed = || run().began(1, 0).processed(1, &[(9, 4)]).committed(1);
    committed().has_offset(5, Some(1)).assert_violations(&[]);
    committed().has_offset(-1, None).assert_violations(&["acked_commits"]);
}
