//! Tests which wall clock jumps the retention clock accepts, and when.

use super::*;

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR as i64;

/// Reads the clock after `after_ms`, with the wall clock `ahead_ms` ahead of the true time. Returns how far
/// the result is ahead of the true time.
fn read(calendar: &mut RetentionClock, after_ms: u64, ahead_ms: i64) -> i64 {
    let right = 1_700_000_000_000 + after_ms as i64;
    let now = Instant::default() + Duration::from_millis(after_ms);
    calendar.read(now, Timestamp(right + ahead_ms)).0 - right
}

#[test]
fn a_jump_ahead_that_is_taken_back_was_none() {
    let mut calendar = RetentionClock::default();
    assert_eq!(read(&mut calendar, 0, 0), 0);
    for after in [5, 10, 50] {
        assert_eq!(
            (read(&mut calendar, after * MINUTE, 30 * DAY), calendar.has_unconfirmed_jump()),
            (0, true)
        );
    }
    assert_eq!((read(&mut calendar, HOUR, 0), calendar.has_unconfirmed_jump()), (0, false));
    assert_eq!(read(&mut calendar, 2 * HOUR, 30 * DAY), 0, "another one");
}

#[test]
fn a_jump_ahead_that_stays_is_believed_after_an_hour() {
    let mut calendar = RetentionClock::default();
    read(&mut calendar, 0, 0);
    assert_eq!(read(&mut calendar, MINUTE, DAY), 0);
    assert_eq!(read(&mut calendar, HOUR, DAY), 0);
    assert_eq!(read(&mut calendar, HOUR + MINUTE, DAY), DAY);
    // A further jump needs its own confirmation.
    assert_eq!(read(&mut calendar, 2 * HOUR, 2 * DAY), DAY);
}

#[test]
fn a_further_jump_counts_from_its_own_time() {
    let mut calendar = RetentionClock::default();
    read(&mut calendar, 0, 0);
    assert_eq!(read(&mut calendar, 0, 2 * HOUR as i64), 0);
    assert_eq!(read(&mut calendar, 59 * MINUTE, 30 * DAY), 0);
    assert_eq!(read(&mut calendar, HOUR, 30 * DAY), 0);
    assert_eq!(read(&mut calendar, HOUR + 59 * MINUTE, 30 * DAY), 30 * DAY);
}

#[test]
fn a_clock_that_is_set_right_is_believed_at_once() {
    let mut calendar = RetentionClock::default();
    read(&mut calendar, 0, 0);
    assert_eq!(read(&mut calendar, MINUTE, 500), 500);
    assert_eq!(read(&mut calendar, MINUTE, -DAY), -DAY);
    assert_eq!(read(&mut calendar, 2 * MINUTE, 0), -DAY, "by now that is a jump ahead");
}

/// The clock of a process that starts with the wall clock `ahead_ms` past the last recorded time.
fn resumed(ahead_ms: i64) -> RetentionClock {
    let last = 1_700_000_000_000;
    RetentionClock::resume(Some(Timestamp(last)), Instant::default(), Timestamp(last + ahead_ms))
}

#[test]
fn a_clock_that_is_wrong_at_a_start_is_believed_after_an_hour() {
    let mut calendar = resumed(30 * DAY);
    assert!(calendar.has_unconfirmed_jump());
    assert_eq!(read(&mut calendar, 59 * MINUTE, 30 * DAY), 0);
    assert_eq!((read(&mut calendar, HOUR, 30 * DAY), calendar.has_unconfirmed_jump()), (30 * DAY, false));
    let mut calendar = resumed(30 * DAY);
    assert_eq!(read(&mut calendar, 5 * MINUTE, 500), 500, "it was set right");
}

#[test]
fn a_clock_is_not_doubted_for_longer_than_nobody_was_there() {
    let away = 10 * MINUTE;
    let mut calendar = resumed(away as i64);
    assert_eq!(read(&mut calendar, away - 1, away as i64), 0);
    assert_eq!(read(&mut calendar, away, away as i64), away as i64);
    for ahead in [500, 0, -DAY] {
        let mut calendar = resumed(ahead);
        assert_eq!((calendar.has_unconfirmed_jump(), read(&mut calendar, 0, ahead)), (false, ahead));
    }
    let wall = Timestamp(1_700_000_000_000);
    assert!(
        !RetentionClock::resume(None, Instant::default(), wall).has_unconfirmed_jump(),
        "nothing to hold it against"
    );
}
