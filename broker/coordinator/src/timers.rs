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
pub(crate) struct TimerKey {
    pub(crate) group: String,
    /// The member ID, or empty for the group's own timer.
    pub(crate) member: String,
}

/// A timer of a member or a group.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupTimer {
    set: Option<Schedule>,
}

#[derive(Clone, Copy, Debug)]
struct Schedule {
    /// When the timer should fire.
    due: Instant,
    /// The time of its queue entry. Invariant: not after `due`.
    queued_at: Instant,
}

/// The queue of all timers that are set.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timers {
    queue: BTreeSet<(Instant, TimerKey)>,
    /// The end of the grace period after a stall. No timer fires before it.
    grace_until: Instant,
}

impl GroupTimer {
    /// Whether the timer is set.
    pub(crate) fn is_set(&self) -> bool {
        self.set.is_some()
    }
}

impl Timers {
    /// Number of queued timers.
    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    /// The time of the earliest queue entry. Its timer may have been postponed.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.queue.first().map(|(at, _)| *at)
    }

    /// Sets or moves a timer.
    pub(crate) fn set(&mut self, timer: &mut GroupTimer, group: &str, member: &str, due: Instant) {
        if let Some(schedule) = &mut timer.set
            && schedule.queued_at <= due
        {
            schedule.due = due;
            return;
        }
        self.clear(timer, group, member);
        self.enqueue(timer, TimerKey::new(group, member), due);
    }

    /// Cancels a timer.
    pub(crate) fn clear(&mut self, timer: &mut GroupTimer, group: &str, member: &str) {
        if let Some(schedule) = timer.set.take() {
            let was_queued = self.queue.remove(&(schedule.queued_at, TimerKey::new(group, member)));
            assert!(was_queued, "the timer of {group:?} {member:?} is set, so it is queued");
        }
    }

    /// Takes the next queue entry that is due. The caller must pass it to `fires`.
    pub(crate) fn pop_due(&mut self, now: Instant) -> Option<TimerKey> {
        let (at, _) = self.queue.first()?;
        if *at > now {
            return None;
        }
        // A request can queue a postponed timer at its past deadline again, which is not another stall.
        if now > (*at).max(self.grace_until) + LATE_MAX {
            self.grace_until = now + LATE_MAX;
        }
        self.queue.pop_first().map(|(_, key)| key)
    }

    /// Whether the timer of a dequeued entry fires now. If not, it is queued again.
    pub(crate) fn fires(&mut self, timer: &mut GroupTimer, key: TimerKey, now: Instant) -> bool {
        let due = timer.set.take().expect("only timers that are set are queued").due;
        if due > now {
            self.enqueue(timer, key, due);
        } else if now < self.grace_until {
            self.enqueue(timer, key, self.grace_until);
        }
        !timer.is_set()
    }

    fn enqueue(&mut self, timer: &mut GroupTimer, key: TimerKey, due: Instant) {
        self.queue.insert((due, key));
        timer.set = Some(Schedule { due, queued_at: due });
    }
}

impl TimerKey {
    pub(crate) fn new(group: &str, member: &str) -> TimerKey {
        TimerKey { group: group.to_owned(), member: member.to_owned() }
    }
}

#[cfg(test)]
#[path = "timers_test.rs"]
mod tests;
