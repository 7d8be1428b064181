//! Tests that timers fire when due, however often they are postponed, and not because of a broker stall.

use super::*;

/// Whether the next timer fires at this second, or `None` if no entry is due.
fn fire(timers: &mut Timers, timer: &mut GroupTimer, second: u64) -> Option<bool> {
    let now = at(second);
    let key = timers.pop_due(now)?;
    Some(timers.fires(timer, key, now))
}

fn at(second: u64) -> Instant {
    Instant(second * 1_000_000_000)
}

#[test]
fn postponed_timer_fires_at_the_later_time() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    for due in [10, 11, 12] {
        timers.set(&mut timer, "g", "m", at(due));
        assert_eq!(timers.next(), Some(at(10)), "postponing does not move the queue entry");
    }
    assert_eq!(fire(&mut timers, &mut timer, 9), None);
    assert_eq!(fire(&mut timers, &mut timer, 10), Some(false));
    assert_eq!(timers.next(), Some(at(12)));
    assert_eq!(fire(&mut timers, &mut timer, 12), Some(true));
    assert!(!timer.is_set());
    assert_eq!(timers.next(), None);
}

#[test]
fn timer_moved_earlier_leaves_no_stale_entry() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    timers.set(&mut timer, "g", "", at(10));
    timers.set(&mut timer, "g", "", at(5));
    assert_eq!(fire(&mut timers, &mut timer, 5), Some(true));
    timers.set(&mut timer, "g", "", at(10));
    timers.clear(&mut timer, "g", "");
    assert_eq!(timers.next(), None);
}

#[test]
fn overdue_timer_fires_only_after_a_grace_period() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    timers.set(&mut timer, "g", "m", at(10));
    assert_eq!(
        fire(&mut timers, &mut timer, 15),
        Some(false),
        "no heartbeat could be handled during the stall"
    );
    assert_eq!(fire(&mut timers, &mut timer, 16), Some(true));
}

#[test]
fn grace_period_also_covers_timers_that_are_just_due() {
    let (mut timers, mut first, mut second) =
        (Timers::default(), GroupTimer::default(), GroupTimer::default());
    timers.set(&mut first, "g", "a", at(10));
    timers.set(&mut second, "g", "b", at(15));
    assert_eq!(fire(&mut timers, &mut first, 15), Some(false));
    assert_eq!(fire(&mut timers, &mut second, 15), Some(false), "the stall has only just ended");
    assert_eq!(fire(&mut timers, &mut first, 16), Some(true));
    assert_eq!(fire(&mut timers, &mut second, 16), Some(true));
}

#[test]
fn setting_a_postponed_timer_again_does_not_extend_the_grace_period() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    let fired = [10_000, 10_500, 11_000].map(|ms| {
        let now = Instant(0) + Duration::from_millis(ms);
        timers.set(&mut timer, "g", "m", Instant(0));
        let key = timers.pop_due(now).unwrap();
        timers.fires(&mut timer, key, now)
    });
    assert_eq!(fired, [false, false, true]);
}
