//! The times of the retention checks: every `log.retention.check.interval.ms`. The first check comes after
//! `log.initial.task.delay.ms`, so that a broker that restarts often deletes too. A full disk is checked
//! every few seconds.

use model::Instant;
use model::time::Duration;

/// Maximum interval between checks while a starting shard may still be opening its logs.
const STARTUP_INTERVAL_MAX: Duration = Duration::from_secs(30);

/// Maximum interval between checks while the disk is full.
const DISK_FULL_INTERVAL_MAX: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct RetentionSchedule {
    next: Instant,
    interval: Duration,
    /// The number of open logs at the previous check, until a check finds no more than the one before.
    logs_at_startup: Option<usize>,
}

impl RetentionSchedule {
    pub(super) fn new(now: Instant, first_after: Duration, interval: Duration) -> RetentionSchedule {
        RetentionSchedule { next: now + first_after, interval, logs_at_startup: Some(0) }
    }

    pub(super) fn due(&self) -> Instant {
        self.next
    }

    /// Brings the next check forward, because a lowered retention limit must free a full disk soon.
    pub(super) fn disk_is_full(&mut self, now: Instant) {
        self.next = self.next.min(now + DISK_FULL_INTERVAL_MAX);
    }

    /// Whether a check is due. If so, schedules the next one. Logs open only after the broker has registered,
    /// which may take longer than the first check's delay.
    pub(super) fn take_due(&mut self, now: Instant, open_logs: usize) -> bool {
        if now < self.next {
            return false;
        }
        let is_starting = self.logs_at_startup.is_some_and(|before| open_logs == 0 || open_logs > before);
        self.logs_at_startup = is_starting.then_some(open_logs);
        self.next = now + if is_starting { self.interval.min(STARTUP_INTERVAL_MAX) } else { self.interval };
        true
    }
}

#[cfg(test)]
#[path = "retention_schedule_test.rs"]
mod tests;
