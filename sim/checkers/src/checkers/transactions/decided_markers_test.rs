//! Tests of the `decided_markers` checker.

use super::super::builder::{key, marker, run};
use super::*;
use model::{DurableEnd, LogEnd, Offset};

/// Runs two events, and reads a log whose only marker has its decision at `offset`.
fn assert_violations(events: [&Event; 2], offset: i64, expected: &[&str]) {
    let mut history = run();
    for topic in [STATE_TOPIC, KEPT] {
        history = history.named(key(topic).topic, topic);
        history = history.event(Event::BecameLeader { partition: key(topic), epoch: LeaderEpoch(0) });
    }
    history = history.event(Event::Synced { partition: key(STATE_TOPIC), end: DurableEnd(Offset(9)) });
    let marker = marker(7, 0, true);
    let decision =
        StateRecord { offset, id: "id".into(), producer: Some(marker.producer), is_decision: true };
    let history = history.event(events[0].clone()).event(events[1].clone());
    history.saw(Observed::StateLog(0, vec![decision])).has_log(KEPT, &[marker]).assert_violations(expected);
}

#[test]
fn marker_follows_the_commit_of_its_decision() {
    let (partition, epoch) = (key(KEPT), LeaderEpoch(0));
    let appended = Event::Appended { partition, epoch, base: Offset(0), end: LogEnd(Offset(1)), crc: 0 };
    let committed = Event::HighWatermark { partition: key(STATE_TOPIC), to: Offset(9) };
    assert_violations([&committed, &appended], 0, &[]);
    assert_violations([&appended, &committed], 0, &["decided_markers"]);
    // Compaction may have removed an earlier copy of the decision.
    assert_violations([&appended, &committed], 5, &[]);
}
