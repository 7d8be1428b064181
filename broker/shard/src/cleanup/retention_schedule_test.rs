//! Tests for the times of the retention checks.

use super::*;

/// The seconds of the checks in the first 500 s, if ten logs open at `opened_s`.
fn checks(first_s: u64, opened_s: u64) -> Vec<u64> {
    let mut schedule =
        RetentionSchedule::new(Instant(0), Duration::from_secs(first_s), Duration::from_secs(300));
    let is_due = |second: &u64| {
        schedule.take_due(Instant(0) + Duration::from_secs(*second), if *second < opened_s { 0 } else { 10 })
    };
    (0..500).filter(is_due).collect()
}

#[test]
fn first_check_comes_after_the_initial_task_delay() {
    assert_eq!(checks(30, 1), [30, 60, 360]);
    assert_eq!(checks(400, 1), [400, 430]);
}

#[test]
fn logs_that_open_after_the_first_check_do_not_wait_a_whole_interval() {
    assert_eq!(checks(30, 100), [30, 60, 90, 120, 150, 450]);
}

#[test]
fn full_disk_is_checked_every_few_seconds() {
    let mut schedule = RetentionSchedule::new(Instant(0), Duration::from_secs(30), Duration::from_secs(300));
    let is_due = |second: &u64| {
        let now = Instant(0) + Duration::from_secs(*second);
        let is_due = schedule.take_due(now, 10);
        schedule.disk_is_full(now);
        is_due
    };
    assert_eq!((0..10).filter(is_due).collect::<Vec<_>>(), [3, 6, 9]);
}
