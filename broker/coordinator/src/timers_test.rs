//! Tests that timers fire when due, however often they are postponed, and not because of a broker stall.

use super::*;

impl Timers {
    /// Number of queued timers.
    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }
}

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
fn an_alarm_that_is_put_off_rings_later() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    for due in [10, 11, 12] {
        timers.set(&mut timer, "g", "m", at(due));
        assert_eq!(timers.next(), Some(at(10)), "it is not moved each time");
    }
    assert_eq!(fire(&mut timers, &mut timer, 9), None);
    assert_eq!(fire(&mut timers, &mut timer, 10), Some(false));
    assert_eq!(timers.next(), Some(at(12)));
    assert_eq!(fire(&mut timers, &mut timer, 12), Some(true));
    assert!(!timer.is_set());
    assert_eq!(timers.next(), None);
}

#[test]
fn an_alarm_that_is_brought_forward_leaves_nothing_behind() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    timers.set(&mut timer, "g", "", at(10));
    timers.set(&mut timer, "g", "", at(5));
    assert_eq!(fire(&mut timers, &mut timer, 5), Some(true));
    timers.set(&mut timer, "g", "", at(10));
    timers.clear(&mut timer, "g", "");
    assert_eq!(timers.next(), None);
}

#[test]
fn an_alarm_that_rings_far_too_late_rings_again_first() {
    let (mut timers, mut timer) = (Timers::default(), GroupTimer::default());
    timers.set(&mut timer, "g", "m", at(10));
    assert_eq!(fire(&mut timers, &mut timer, 15), Some(false), "nobody could have put it off");
    assert_eq!(fire(&mut timers, &mut timer, 16), Some(true));
}

#[test]
fn an_alarm_that_is_due_when_another_one_is_far_too_late_rings_again_first_too() {
    let (mut timers, mut first, mut second) =
        (Timers::default(), GroupTimer::default(), GroupTimer::default());
    timers.set(&mut first, "g", "a", at(10));
    timers.set(&mut second, "g", "b", at(15));
    assert_eq!(fire(&mut timers, &mut first, 15), Some(false));
    assert_eq!(fire(&mut timers, &mut second, 15), Some(false), "the broker was held up until now");
    assert_eq!(fire(&mut timers, &mut first, 16), Some(true));
    assert_eq!(fire(&mut timers, &mut second, 16), Some(true));
}
