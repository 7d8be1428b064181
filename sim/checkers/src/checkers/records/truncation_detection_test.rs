//! Tests that `truncation_detection` reports an epoch-validating consumer that continues in a diverged log.

use super::TruncationDetection;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::HistoryBuilder;

/// `e1` reads two records. A power loss discards the second, and new records replace it.
fn truncated(in_epochs: bool) -> HistoryBuilder {
    let topic = HistoryBuilder::with(Checkers::only(TruncationDetection::default())).created(false, 1);
    let read = topic.acked(1, &[1, 2], 0).assigned("e1", 0, in_epochs);
    read.read("e1", 0, &[(0, 1), (1, 2)], 2).power_lost().acked(1, &[3, 4], 1)
}

const SURVIVING: [(i64, u64); 3] = [(0, 1), (1, 3), (2, 4)];

#[test]
fn continuing_after_truncated_record_is_reported() {
    truncated(true)
        .read("e1", 2, &[(2, 4)], 3)
        .read_all(1, &SURVIVING)
        .assert_violations(&["truncation_detection"]);
}

#[test]
fn seeking_to_truncation_point_passes() {
    let read = truncated(true).assigned("e1", 1, true).read("e1", 1, &[(1, 3)], 3);
    read.read("e1", 2, &[(2, 4)], 3).read_all(1, &SURVIVING).assert_violations(&[]);
}

#[test]
fn consumer_without_epoch_validation_is_not_checked() {
    truncated(false).read("e1", 2, &[(2, 4)], 3).read_all(1, &SURVIVING).assert_violations(&[]);
}

#[test]
fn boundary_is_not_checked_if_later_record_is_also_lost() {
    let read = truncated(true).read("e1", 2, &[(2, 4)], 3);
    read.power_lost().acked(1, &[5], 1).read_all(1, &[(0, 1), (1, 5)]).assert_violations(&[]);
}
