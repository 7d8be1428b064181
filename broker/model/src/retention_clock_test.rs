//! Tests which wall clock jumps the retention clock accepts, and when.

use super::*;

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR as i64;

/// Reads the clock after `after_ms`, with the wall clock `ahead_ms` ahead of the true time. Returns how far
/// the result is ahead of the true time.
fn read(clock: &mut RetentionClock, after_ms: u64, ahead_ms: i64) -> i64 {
    let right = 1_700_000_000_000 + after_ms as i64;
    let now = Instant::default() + Duration::from_millis(after_ms);
    clock.read(now, Timestamp(right + ahead_ms)).0 - right
}

#[test]
fn reverted_forward_jump_is_ignored() {
    let mut clock = RetentionClock::default();
    assert_eq!(read(&mut clock, 0, 0), 0);
    for after in [5, 10, 50] {
        assert_eq!((read(&mut clock, after * MINUTE, 30 * DAY), clock.has_unconfirmed_jump()), (0, true));
    }
    assert_eq!((read(&mut clock, HOUR, 0), clock.has_unconfirmed_jump()), (0, false));
    assert_eq!(read(&mut clock, 2 * HOUR, 30 * DAY), 0, "a second jump is also ignored at first");
}

#[test]
fn persistent_forward_jump_is_accepted_after_an_hour() {
    let mut clock = RetentionClock::default();
    read(&mut clock, 0, 0);
    assert_eq!(read(&mut clock, MINUTE, DAY), 0);
    assert_eq!(read(&mut clock, HOUR, DAY), 0);
    assert_eq!(read(&mut clock, HOUR + MINUTE, DAY), DAY);
    // A further jump needs its own confirmation.
    assert_eq!(read(&mut clock, 2 * HOUR, 2 * DAY), DAY);
}

#[test]
fn further_jump_restarts_the_confirmation_period() {
    let mut clock = RetentionClock::default();
    read(&mut clock, 0, 0);
    assert_eq!(read(&mut clock, 0, 2 * HOUR as i64), 0);
    assert_eq!(read(&mut clock, 59 * MINUTE, 30 * DAY), 0);
    assert_eq!(read(&mut clock, HOUR, 30 * DAY), 0);
    assert_eq!(read(&mut clock, HOUR + 59 * MINUTE, 30 * DAY), 30 * DAY);
}

#[test]
fn small_steps_and_backward_jumps_are_accepted_immediately() {
    let mut clock = RetentionClock::default();
    read(&mut clock, 0, 0);
    assert_eq!(read(&mut clock, MINUTE, 500), 500);
    assert_eq!(read(&mut clock, MINUTE, -DAY), -DAY);
    assert_eq!(read(&mut clock, 2 * MINUTE, 0), -DAY, "returning to the true time is now a forward jump");
}

/// The clock of a process that starts with the wall clock `ahead_ms` past the last recorded time.
fn resumed(ahead_ms: i64) -> RetentionClock {
    let last = 1_700_000_000_000;
    RetentionClock::resume(Some(Timestamp(last)), Instant::default(), Timestamp(last + ahead_ms))
}

#[test]
fn forward_jump_at_startup_is_accepted_after_an_hour() {
    let mut clock = resumed(30 * DAY);
    assert!(clock.has_unconfirmed_jump());
    assert_eq!(read(&mut clock, 59 * MINUTE, 30 * DAY), 0);
    assert_eq!((read(&mut clock, HOUR, 30 * DAY), clock.has_unconfirmed_jump()), (30 * DAY, false));
    let mut clock = resumed(30 * DAY);
    assert_eq!(read(&mut clock, 5 * MINUTE, 500), 500, "the wall clock was corrected");
}

#[test]
fn confirmation_period_at_startup_is_at_most_the_downtime() {
    let away = 10 * MINUTE;
    let mut clock = resumed(away as i64);
    assert_eq!(read(&mut clock, away - 1, away as i64), 0);
    assert_eq!(read(&mut clock, away, away as i64), away as i64);
    for ahead in [500, 0, -DAY] {
        let mut clock = resumed(ahead);
        assert_eq!((clock.has_unconfirmed_jump(), read(&mut clock, 0, ahead)), (false, ahead));
    }
    let wall = Timestamp(1_700_000_000_000);
    assert!(
        !RetentionClock::resume(None, Instant::default(), wall).has_unconfirmed_jump(),
        "there is no earlier time to compare with"
    );
}
