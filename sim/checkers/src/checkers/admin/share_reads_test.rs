//! Tests of `share_reads`, on a log with records at the offsets 0, 1 and 4, and a marker at offset 2.

use super::*;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::HistoryBuilder;

fn led() -> HistoryBuilder {
    HistoryBuilder::topic(true).elected("t", 1, 0)
}

fn read(history: HistoryBuilder, offsets: &[i64], awaited: Option<i64>) -> HistoryBuilder {
    let log = FetchedLog { records: [(0, Some(7)), (1, Some(7)), (2, None), (4, Some(7))].into(), end: 5 };
    let delivered = offsets.iter().map(|offset| (*offset, 7)).collect();
    let read = ShareRead { partition: ("t".into(), 0), start: 1, delivered, awaited, log };
    history.audited(1, Observation::Admin(Observed::ShareRead(read)))
}

#[test]
fn group_gets_a_prefix_of_the_log_and_records_that_are_compacted_later() {
    for offsets in [&[1][..], &[1, 4], &[1, 3, 4]] {
        read(led(), offsets, None).assert_violations(&[]);
    }
}

#[test]
fn skipped_record_marker_and_offset_out_of_range_are_reported_during_faults() {
    for offsets in [&[4][..], &[1, 2], &[0, 1], &[1, 4, 5]] {
        read(led().fault(FaultKind::Network), offsets, None).assert_violations(&["share_reads"]);
    }
}

#[test]
fn group_may_stop_only_during_a_fault() {
    read(led(), &[1], Some(4)).assert_violations(&["share_reads"]);
    read(led().fault(FaultKind::Delay), &[1], Some(4)).assert_violations(&[]);
}
