//! Tests of the `outcomes` checker.

use super::super::Unsequenced::{Abort, Commit};
use super::super::builder::{run, tp, value};
use super::*;
use crate::checkers::records::builder::Write::{Marker, Plain, Transactional};
use crate::checkers::support::history_builder::HistoryBuilder;

const FAILS: &[&str] = &["outcomes"];

#[test]
fn marker_is_what_the_producer_was_told() {
    let open = || run().began(1, 0).wrote(1, "t", 0);
    open().committed(1).ended(1, "t", true).assert_violations(&[]);
    open().committed(1).ended(1, "t", false).assert_violations(FAILS);
    open().ended(1, "t", false).committed(1).assert_violations(FAILS);
    open().ended(1, "t", true).assert_violations(FAILS);
}

#[test]
fn transaction_ends_the_same_way_unless_a_late_request_splits_it() {
    let split = |run: HistoryBuilder, epoch| {
        let first = run.began(1, epoch).wrote(1, "t", 0).ended(1, "t", false);
        // The record at offset 0 of `uu` needs another value.
        let second = first.wrote(1, "uu", 1).requested(1, Commit);
        second.has_log("uu", &[Plain, Transactional(1), Marker(1, true)])
    };
    split(run(), 0).assert_violations(FAILS);
    split(run().began(2, 0).requested(2, Abort), 0).assert_violations(&[]);
    split(run().began(2, 0).requested(2, Abort), 1).assert_violations(FAILS);
}

#[test]
fn offsets_follow_their_transaction() {
    let open = || run().began(1, 0).processed(1, &[(9, 4)]);
    open().has_offset(5, None).assert_violations(FAILS);
    open().committed(1).has_offset(5, Some(1)).assert_violations(&[]);
    open().committed(1).has_offset(-1, None).assert_violations(FAILS);
    open()
        .wrote(1, "t", 0)
        .requested(1, Commit)
        .ended(1, "t", true)
        .has_offset(-1, None)
        .assert_violations(FAILS);
}

#[test]
fn library_returns_exactly_the_committed_records() {
    let polled = |records: &[(u32, i64)]| {
        let records = records.iter().map(|(n, offset)| (*offset, value(*n, *offset))).collect();
        let run = run().has_log("t", &[Plain, Transactional(1), Marker(1, false), Plain]);
        run.saw(Observed::Read(Read { tp: tp("t"), from: 0, next: 4, records }))
    };
    polled(&[(0, 0), (0, 3)]).assert_violations(&[]);
    polled(&[(0, 3)]).assert_violations(FAILS);
    polled(&[(0, 0), (1, 1), (0, 3)]).assert_violations(FAILS);
}
