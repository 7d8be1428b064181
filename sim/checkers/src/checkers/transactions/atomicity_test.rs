//! Tests of the `atomicity` checker.

use super::super::Unsequenced::{Abort, Commit, Offsets};
use super::super::builder::{data, marker, run};
use crate::checkers::support::history_builder::HistoryBuilder;

/// Transaction 2 writes to two topics, and its commit has an unknown outcome.
fn in_doubt(run: HistoryBuilder, epoch: i16) -> HistoryBuilder {
    run.began(2, epoch).wrote(2, "t", 0).wrote(2, "u", 1).requested(2, Commit)
}

#[test]
fn markers_of_a_transaction_agree() {
    let ended = |run, epoch, second| {
        let first = in_doubt(run, epoch).has_log("t", &[data(2, 0), marker(2, 1, true)]);
        first.has_log("u", &[data(2, 1), marker(2, 2, second)])
    };
    ended(run(), 0, true).assert_violations(&[]);
    ended(run(), 0, false).assert_violations(&["atomicity"]);
    let after = |request| run().began(1, 0).requested(1, request);
    ended(after(Abort), 0, false).assert_violations(&[]);
    ended(after(Abort), 1, false).assert_violations(&["atomicity"]);
    ended(after(Offsets), 0, false).assert_violations(&["atomicity"]);
}

#[test]
fn consumers_agree() {
    let read = || in_doubt(run(), 0).fetched("t", 2, &[(2, 0)]);
    read().fetched("u", 1, &[]).assert_violations(&[]);
    read().fetched("t", 2, &[]).assert_violations(&["atomicity"]);
}

#[test]
fn interleaved_transactions_end_independently() {
    let written =
        run().began(1, 0).began(2, 1).wrote(1, "t", 0).wrote(2, "t", 1).wrote(1, "t", 2).committed(1);
    let log = [data(1, 0), data(2, 1), data(1, 2), marker(2, 3, false), marker(1, 4, true)];
    written.fetched("t", 5, &[(1, 0), (1, 2)]).has_log("t", &log).assert_violations(&[]);
}

#[test]
fn offsets_end_like_the_records() {
    let processed = || in_doubt(run(), 0).processed(2, &[(9, 4)]);
    processed().fetched("t", 2, &[(2, 0)]).has_offset(5, Some(2)).assert_violations(&[]);
    processed().fetched("t", 2, &[(2, 0)]).has_offset(-1, None).assert_violations(&["atomicity"]);
    processed().fetched("t", 2, &[]).has_offset(5, Some(2)).assert_violations(&["atomicity"]);
}
