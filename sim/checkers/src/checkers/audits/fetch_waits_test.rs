//! Fetches that complete too early and too late.

use super::*;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, high_watermark};
use crate::time::START;

fn empty() -> Observation {
    Observation::Fetched(SessionFetch { max_wait_ms: 5_000, min_bytes: 1, ..SessionFetch::default() })
}

#[test]
fn empty_fetch_takes_its_maximum_wait_unless_there_is_a_fault() {
    HistoryBuilder::topic(true).audited(5_000, empty()).assert_violations(&[]);
    HistoryBuilder::topic(true).audited(4_000, empty()).assert_violations(&["fetch_waits"]);
    HistoryBuilder::topic(true).audited(9_000, empty()).assert_violations(&["fetch_waits"]);
    HistoryBuilder::topic(true).fault(FaultKind::Delay).audited(9_000, empty()).assert_violations(&[]);
}

#[test]
fn fetch_completes_when_the_high_watermark_passes_its_offset() {
    let waits = |committed: i64, expected: &[&str]| {
        let audited = |what| Audited { client: "auditor", began: START, what };
        HistoryBuilder::with(crate::checkers::Checkers::only(FetchWaits::default()))
            .seen(&Seen::Audited(&audited(Observation::FetchSent(vec![(T0, Offset(3))]))))
            .event(high_watermark(committed))
            .later(5)
            .seen(&Seen::Audited(&audited(empty())))
            .assert_violations(expected);
    };
    waits(3, &[]);
    waits(4, &["fetch_waits"]);
}
