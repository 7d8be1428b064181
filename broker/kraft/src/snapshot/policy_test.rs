//! Tests of snapshot triggers and retention.

use super::*;
use model::{LeaderEpoch, Offset};

const SETTINGS: SnapshotSettings = SnapshotSettings {
    log_bytes_max: 100,
    interval_ms: Some(1000),
    retention_bytes: Some(500),
    retention_ms: Some(10_000),
};

fn kept(end: i64, bytes: u64, ms: i64) -> RetainedSnapshot {
    let id = SnapshotId { end: Offset(end), epoch: LeaderEpoch(1) };
    RetainedSnapshot { id, bytes, last_contained: Timestamp(ms) }
}

fn at(ms: u64) -> Instant {
    Instant::default() + Duration::from_millis(ms)
}

#[test]
fn committed_bytes_trigger_a_snapshot() {
    let mut policy = SnapshotPolicy::new(SETTINGS, Vec::new());
    policy.appended(70);
    policy.appended(70);
    assert!(!policy.is_due(at(0)));
    policy.committed(0, at(0));
    assert!(policy.is_due(at(0)));
    policy.begun();
    policy.committed(99, at(0));
    assert!(!policy.is_due(at(0)));
    policy.committed(1, at(0));
    assert!(policy.is_due(at(0)));
    policy.begun();
    policy.appended(100);
    policy.resigned();
    policy.committed(1, at(0));
    assert!(!policy.is_due(at(0)));
}

#[test]
fn interval_triggers_a_snapshot_only_after_a_change() {
    let mut policy = SnapshotPolicy::new(SETTINGS, Vec::new());
    policy.committed(0, at(0));
    assert_eq!(policy.deadline(), None);
    policy.committed(1, at(500));
    policy.committed(1, at(900));
    assert!(!policy.is_due(at(1499)) && policy.is_due(at(1500)));
    policy.postpone(at(1500));
    assert!(!policy.is_due(at(61_499)) && policy.is_due(at(61_500)));
    policy.begun();
    assert_eq!(policy.deadline(), None);
    let mut never = SnapshotPolicy::new(SnapshotSettings { interval_ms: None, ..SETTINGS }, Vec::new());
    never.committed(1, at(0));
    assert_eq!(never.deadline(), None);
}

#[test]
fn retention_removes_oldest_snapshot_but_never_the_latest() {
    let surplus = |kept: &[RetainedSnapshot], log_bytes, now| {
        let policy = SnapshotPolicy::new(SETTINGS, kept.to_vec());
        policy.next_log_start(log_bytes, Timestamp(now)).map(|id| id.end.0)
    };
    assert_eq!(surplus(&[], 1000, 1 << 40), None);
    assert_eq!(surplus(&[kept(5, 1000, 0)], 1000, 1 << 40), None);
    let three = [kept(5, 100, 1000), kept(7, 100, 2000), kept(9, 100, 3000)];
    assert_eq!(surplus(&three, 200, 11_000), None);
    assert_eq!(surplus(&three, 201, 11_000), Some(7));
    assert_eq!(surplus(&three, 200, 11_001), Some(7));
    // A wall clock that moved back expires nothing.
    assert_eq!(surplus(&three, 200, 0), None);
    let mut policy = SnapshotPolicy::new(SETTINGS, three.to_vec());
    policy.removed_before(three[1].id);
    assert_eq!(policy.next_log_start(300, Timestamp(0)), None);
    assert_eq!(policy.next_log_start(301, Timestamp(0)), Some(three[2].id));
    policy.removed_before(three[2].id);
    assert_eq!(policy.next_log_start(1 << 40, Timestamp(1 << 40)), None);
    assert_eq!(policy.latest(), Some(three[2].id));
}
