//! Applies the outcomes of I/O, one log at a time, so that the other parts keep up with each log.

use super::io::{LogEvent, Outcome};
use super::operation::{LogOperation, Operation};
use super::state::{Report, Store};
use model::{Instant, PartitionKey, Timestamp};
use runtime::{Disk, OfflineReason};
use tracing::{debug, error};

/// The capacity for events that the store keeps if it has fewer logs.
const EVENTS_KEPT: usize = 256;

impl<D: Disk> Store<D> {
    /// Takes the outcome of an [`Io`](super::io::Io). The caller then takes all reports.
    pub fn io_ended(&mut self, outcome: Outcome<D>, now: Instant) {
        match outcome {
            Outcome::Appended(appends, results) => {
                self.append_writes.calls -= 1;
                let written = appends.into_iter().zip(results);
                self.events.extend(written.map(|(append, it)| (append.key, LogEvent::Appended(append, it))));
            }
            Outcome::Journaled(outcome) => {
                self.scheduler.journal_request_ended();
                let Ok(done) = outcome else { return self.fail(OfflineReason::SyncFailed) };
                self.events.extend(done.into_iter().map(|(key, done)| (key, LogEvent::Journaled(done))));
            }
            Outcome::Synced(priority, keys, Ok(done)) => {
                self.scheduler.group_commit_ended(priority);
                self.events.extend(keys.into_iter().zip(done.into_iter().map(LogEvent::Synced)));
            }
            Outcome::Synced(priority, _, Err(error)) => {
                self.scheduler.group_commit_ended(priority);
                error!(%error, "fsync failed: data written since the last fsync may be lost");
                self.apply_to_all(|| LogEvent::SyncFailed(error.clone()), now);
                self.fail(OfflineReason::SyncFailed);
            }
            Outcome::Written(tickets, results, free) => {
                self.scheduler.writes_ended(free);
                let written = tickets.into_iter().zip(results);
                self.events.extend(written.map(|((key, ticket), it)| (key, LogEvent::Written(ticket, it))));
            }
            Outcome::Job(done) => self.take_back(*done, now),
            Outcome::Opened(key, result) => self.opened(key, result),
            Outcome::Closed(key, result) => self.closed(key, result),
            Outcome::CloseRecorded(key) => _ = self.in_transit.remove(&key),
            Outcome::StartsCheckpointed(starts, result) => self.starts_checkpointed(starts, result, now),
            Outcome::SegmentsRemoved(logs, result) => self.removals_ended(logs, result),
            Outcome::RetentionChecked(checked) => {
                self.is_checking_retention = false;
                let event = |(key, generation, result)| (key, LogEvent::RetentionChecked(generation, result));
                self.events.extend(checked.into_iter().map(event));
            }
            Outcome::SetAside(results) => results.into_iter().for_each(|(key, it)| self.copy_ended(key, it)),
            Outcome::ActiveFilesChecked(suspects) => {
                self.active_files.ended();
                // The logs may have changed during the check, so each of them looks at its file again.
                for key in suspects {
                    self.push(key, Operation::Log(LogOperation::CheckActiveFile));
                }
            }
            Outcome::Rewrite(key, request) => self.events.push_back((key, LogEvent::Rewrite(request))),
            Outcome::None => {}
        }
    }

    /// The next report. The store applies a further event only after the reports of the last one.
    pub fn next_report(&mut self, now: Instant) -> Option<Report<D>> {
        while self.reports.is_empty() {
            let (key, event) = self.events.pop_front()?;
            self.apply(key, event, now);
            if self.events.is_empty() {
                self.events.shrink_to(EVENTS_KEPT.max(self.logs.0.len()));
            }
        }
        self.reports.pop_front()
    }

    /// Drops the producers of all logs that have been idle for `idle_ms`.
    pub fn expire_producers(&mut self, wall: Timestamp, idle_ms: i64, now: Instant) {
        self.apply_to_all(|| LogEvent::ExpireProducers(wall, idle_ms), now);
    }

    /// Only for events that cause no report.
    fn apply_to_all(&mut self, event: impl Fn() -> LogEvent<D>, now: Instant) {
        for key in Vec::from_iter(self.logs.0.keys().copied()) {
            self.apply(key, event(), now);
        }
    }

    /// Applies the event now, or when the log's job ends. The log may have been removed.
    fn apply(&mut self, key: PartitionKey, event: LogEvent<D>, now: Instant) {
        let stored = self.logs.get_mut(key);
        let log = match stored.map(|stored| (&mut stored.job, &mut stored.log)) {
            Some((Some(job), _)) => return job.events.push(event),
            Some((None, log)) => Some(log),
            None => None,
        };
        match event {
            LogEvent::Appended(append, result) => self.append_written(append, result, now),
            LogEvent::Journaled(done) => self.log_journaled(key, done, now),
            LogEvent::Synced(done) => self.log_synced(key, done, now),
            LogEvent::SyncFailed(error) => log.into_iter().for_each(|log| log.fail_sync(&error)),
            LogEvent::Written(ticket, result) => self.log_written(key, ticket, result, now),
            LogEvent::StartCheckpointed(to) => self.start_checkpointed(key, to, now),
            LogEvent::SegmentsRemoved(below, removed) => self.files_removed(key, below, removed, now),
            LogEvent::RetentionChecked(generation, result) if generation.is_current() => {
                self.expiry_checked(key, result);
            }
            LogEvent::RetentionChecked(..) => {}
            LogEvent::Rewrite(request) => self.serve_rewrite(key, *request, now),
            LogEvent::ExpireProducers(wall, idle_ms) => {
                let forgotten = log.map_or(0, |log| log.expire_producers(wall, idle_ms));
                if forgotten > 0 {
                    debug!(partition = %key, forgotten, "expired idle producer IDs");
                }
            }
            LogEvent::JobEnded(result, has_rolled) => self.job_ended(key, *result, has_rolled, now),
        }
    }
}
