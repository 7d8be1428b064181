//! Responses that bring a session up to date, and that leave something out.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[track_caller]
fn assert_valid(partition: SessionPartition, unrequested: usize, valid: bool) {
    let fetch = SessionFetch { partitions: vec![partition], unrequested, ..SessionFetch::default() };
    let expected: &[&str] = if valid { &[] } else { &["fetch_sessions"] };
    HistoryBuilder::topic(true).audited(1, Observation::Fetched(fetch)).assert_violations(expected);
}

#[test]
fn response_has_every_change() {
    let listed = Some((2, 5));
    let fine = || SessionPartition {
        from: 5,
        next: 5,
        log_start: 2,
        high_watermark: 5,
        listed,
        ..Default::default()
    };
    assert_valid(fine(), 0, true);
    assert_valid(fine(), 1, false);
    assert_valid(SessionPartition { log_start: 1, ..fine() }, 0, false);
    assert_valid(SessionPartition { high_watermark: 4, ..fine() }, 0, false);
    assert_valid(SessionPartition { from: 4, ..fine() }, 0, false);
    assert_valid(SessionPartition { stale_epoch: true, ..fine() }, 0, false);
    assert_valid(SessionPartition { stale_epoch: true, failed: true, ..fine() }, 0, true);
}

#[test]
fn only_a_bucket_fault_explains_an_empty_response_of_a_tiered_topic() {
    let partition = SessionPartition {
        tp: ("t".into(), 0),
        high_watermark: 5,
        listed: Some((0, 5)),
        ..Default::default()
    };
    for (tiered, fault, expected) in [
        ("t", FaultKind::Bucket, &[][..]),
        ("t", FaultKind::Network, &["fetch_sessions"]),
        ("other", FaultKind::Bucket, &["fetch_sessions"]),
    ] {
        let fetch = SessionFetch { partitions: vec![partition.clone()], ..SessionFetch::default() };
        HistoryBuilder::topic(true)
            .under(|run| _ = run.tiered_topics.insert(tiered.into()))
            .fault(fault)
            .audited(1, Observation::Fetched(fetch))
            .assert_violations(expected);
    }
}
