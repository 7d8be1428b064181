//! Timers for session timeouts and rebalance deadlines.
//!
//! Heartbeats postpone session timers thousands of times per second. A postponed timer therefore keeps its
//! queue entry, and is queued again when that entry comes due. Only a timer that is moved earlier is requeued
//! immediately. The queue has exactly one entry per timer that is set.

use model::Instant;
use model::time::Duration;
use std::collections::BTreeSet;

/// Maximum lateness of a timer. A later one means that the broker stalled, and heartbeats may still be unread
/// in the sockets. No timer then fires for this long, including timers that have only just come due.
const LATE_MAX: Duration = Duration::from_secs(1);

/// Identifies a timer by its group and member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Whose {
    pub(crate) group: String,
    /// The member ID, or empty for the group's own timer.
    pub(crate) member: String,
}

/// A timer of a member or a group.
#[derive(Clone, Debug, Default)]
pub(crate) struct Alarm {
    set: Option<Times>,
}

#[derive(Clone, Copy, Debug)]
struct Times {
    /// When the timer should fire.
    due: Instant,
    /// The time of its queue entry. Invariant: not after `due`.
    listed: Instant,
}

/// The queue of all timers that are set.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timers {
    listed: BTreeSet<(Instant, Whose)>,
    /// The end of the grace period after a stall. No timer fires before it.
    quiet_until: Instant,
}

impl Alarm {
    /// Whether the timer is set.
    pub(crate) fn is_set(&self) -> bool {
        self.set.is_some()
    }
}

impl Timers {
    /// The time of the earliest queue entry. Its timer may have been postponed.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.listed.first().map(|(at, _)| *at)
    }

    /// Sets or moves a timer.
    pub(crate) fn set(&mut self, alarm: &mut Alarm, group: &str, member: &str, due: Instant) {
        if let Some(times) = &mut alarm.set
            && times.listed <= due
        {
            times.due = due;
            return;
        }
        self.clear(alarm, group, member);
        self.list(alarm, Whose::new(group, member), due);
    }

    /// Cancels a timer.
    pub(crate) fn clear(&mut self, alarm: &mut Alarm, group: &str, member: &str) {
        if let Some(times) = alarm.set.take() {
            let listed = self.listed.remove(&(times.listed, Whose::new(group, member)));
            assert!(listed, "an alarm of {group:?} {member:?} that is set is listed");
        }
    }

    /// Takes the next queue entry that is due. The caller must pass it to `fires`.
    pub(crate) fn take(&mut self, now: Instant) -> Option<Whose> {
        let (at, _) = self.listed.first()?;
        if *at > now {
            return None;
        }
        if now - *at > LATE_MAX {
            self.quiet_until = now + LATE_MAX;
        }
        self.listed.pop_first().map(|(_, whose)| whose)
    }

    /// Whether the timer of a dequeued entry fires now. If not, it is queued again.
    pub(crate) fn rings(&mut self, alarm: &mut Alarm, whose: Whose, now: Instant) -> bool {
        let due = alarm.set.take().expect("only alarms that are set are listed").due;
        if due > now {
            self.list(alarm, whose, due);
        } else if now < self.quiet_until {
            self.list(alarm, whose, self.quiet_until);
        }
        !alarm.is_set()
    }

    fn list(&mut self, alarm: &mut Alarm, whose: Whose, due: Instant) {
        self.listed.insert((due, whose));
        alarm.set = Some(Times { due, listed: due });
    }
}

impl Whose {
    fn new(group: &str, member: &str) -> Whose {
        Whose { group: group.to_owned(), member: member.to_owned() }
    }
}

#[cfg(test)]
#[path = "timers_test.rs"]
mod tests;
