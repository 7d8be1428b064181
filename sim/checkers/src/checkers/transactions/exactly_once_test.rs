//! Tests of the `exactly_once` checker.

use super::super::Unsequenced::{Commit, Offsets};
use super::super::builder::run;
use super::*;
use crate::checkers::records::builder::Write::{Marker, Transactional};
use crate::checkers::support::history_builder::HistoryBuilder;

/// Transaction 9 commits the inputs at the offsets 0 and 1.
fn with_inputs() -> HistoryBuilder {
    run().began(9, 9).wrote(9, "t", 0).wrote(9, "t", 1).committed(9)
}

fn read_back(run: HistoryBuilder) -> HistoryBuilder {
    let log = [Transactional(9), Transactional(9), Marker(9, true)];
    run.has_log("t", &log).has_offset(2, None).saw(Observed::ReadBackEnded)
}

/// Transaction 2 commits the second input.
fn second(run: HistoryBuilder, epoch: i16) -> HistoryBuilder {
    run.began(2, epoch).processed(2, &[(9, 1)]).committed(2)
}

#[test]
fn each_input_is_processed_once() {
    let first = |inputs| with_inputs().began(1, 0).processed(1, inputs).committed(1);
    read_back(second(first(&[(9, 0)]), 1)).assert_violations(&[]);
    read_back(second(first(&[(9, 0), (9, 1)]), 1)).assert_violations(&["exactly_once"]);
    read_back(second(with_inputs(), 1)).assert_violations(&["exactly_once"]);
}

#[test]
fn unknown_outcome_counts_either_way_until_it_is_seen() {
    let unknown = || with_inputs().began(1, 0).processed(1, &[(9, 0)]).wrote(1, "uu", 0).requested(1, Commit);
    read_back(second(unknown(), 1)).assert_violations(&[]);
    read_back(second(unknown().ended(1, "uu", false), 1)).assert_violations(&["exactly_once"]);
}

#[test]
fn late_offsets_of_the_same_epoch_may_skip_inputs() {
    let aborted = || with_inputs().began(1, 0).processed(1, &[(9, 0)]).requested(1, Offsets);
    read_back(second(aborted(), 0)).assert_violations(&[]);
    read_back(second(aborted(), 1)).assert_violations(&["exactly_once"]);
}
