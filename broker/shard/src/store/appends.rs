//! The steps of an append whose batches have their offsets.
//!
//! ```text
//! descriptors ─▶ a job, if the log must roll or open its file ─┬─▶ write buffer ─▶ appended
//!                                                              └─▶ write ────────▶ appended, or rejected
//! ```

use super::io::{Io, LogEvent, Outcome};
use super::job::Job;
use super::operation::{Append, LogOperation, Operation, Progress, Source};
use super::queues::Resource;
use super::state::{NotApplied, Report, Store};
use super::stored_log::NO_LIMIT;
use log::{AppendBatch, AppendError, Preparation};
use model::config::Durability;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskError, Event};
use storage::dir_failure::dir_failed_error;

/// Maximum calls with the writes of appends at a time. With two, a write that the kernel blocks does not
/// delay the later ones. More would make the calls smaller.
const CALLS_MAX: usize = 2;

impl Append {
    fn bytes(&self) -> usize {
        self.batches.iter().map(|batch| batch.header.total_len()).sum()
    }

    /// No commit waits for batches that the leader has committed without this follower. Small ones cost less
    /// in the journal than in a background fsync.
    fn is_catching_up(&self) -> bool {
        let (Source::Leader(decision, _), Some(last)) = (&self.source, self.batches.last()) else {
            return false;
        };
        last.header.next_offset() <= decision.response.high_watermark && self.bytes() > limits().ticket_bytes
    }
}

impl<D: Disk> Store<D> {
    /// Begins an append, as its partition's running operation. It ends with one [`Report::Appended`].
    pub fn append(&mut self, append: Append, now: Instant) -> Progress {
        let key = append.key;
        let Some(stored) = self.writable(key) else { return self.refuse_append(append, now) };
        let preparation = stored.preparation(&append.batches, Some(append.wall));
        let resources: &[Resource] = match preparation {
            Some(Preparation::Roll) => &[Resource::SealedFile, Resource::ActiveFile],
            _ => &[Resource::ActiveFile],
        };
        if let Some(resource) = self.lacking(key, resources, now) {
            return Progress::Blocked(resource, Operation::Log(LogOperation::Append(Box::new(append))));
        }
        match preparation {
            Some(preparation) => self.start_job(key, Job::PrepareAppend(append, preparation)),
            None => self.write_append(append, now),
        }
    }

    fn refuse_append(&mut self, append: Append, now: Instant) -> Progress {
        self.append_ended(append, Err(AppendError::Fenced(dir_failed_error())), now)
    }

    /// Continues an append for which the log is prepared.
    pub(super) fn write_append(&mut self, mut append: Append, now: Instant) -> Progress {
        let (key, bytes) = (append.key, append.bytes());
        if self.reports_batches && matches!(append.source, Source::Producers(_)) {
            let pieces = Vec::from_iter(append.batches.iter().flat_map(|it| [&it.head[..], &it.rest[..]]));
            self.report_event(Event::Appending { partition: key, batches: pieces.concat().into() });
        }
        let (Ok(()), Some(stored)) = (self.check(), self.logs.attached(key)) else {
            return self.refuse_append(append, now);
        };
        let log = &mut stored.log;
        let wants_journal = self.scheduler.plan_append(key, bytes as u64, log.journal_backlog() as u64, now);
        // A write during the log's fsync would cost that fsync a commit of the file system of its own.
        let waits_for_fsync = !wants_journal
            && bytes <= limits().ticket_bytes
            && stored.config.durability() == Durability::Durable;
        let is_durable_soon = log.choose_journal(bytes, wants_journal) || waits_for_fsync;
        if !(is_durable_soon && self.scheduler.may_buffer(bytes as u64, now)) {
            self.append_writes.unsent.0.push(log.begin_append(&append.batches));
            self.append_writes.unsent.1.push(append);
            return Progress::Running;
        }
        if matches!(append.source, Source::Leader(..)) {
            // These small parts of a response must not keep all of it allocated.
            for batch in &mut append.batches {
                *batch = AppendBatch::whole(batch.header, [&batch.head[..], &batch.rest].concat().into());
            }
        }
        log.append_to_buffer(&append.batches, Some(append.wall));
        self.append_ended(append, Ok(()), now)
    }

    /// Plans the waiting writes if a call is free. After a failure of the directory it fails them, and
    /// returns whether there were any.
    pub fn plan_append_writes(&mut self) -> bool {
        let is_refused = self.check().is_err();
        if self.append_writes.unsent.0.is_empty() || (self.append_writes.calls == CALLS_MAX && !is_refused) {
            return false;
        }
        let (disk, (writes, appends)) =
            (self.dir.disk.clone(), std::mem::take(&mut self.append_writes.unsent));
        if is_refused {
            let refused = |append: Append| (append.key, LogEvent::Appended(append, Err(dir_failed_error())));
            self.events.extend(appends.into_iter().map(refused));
        } else {
            self.append_writes.calls += 1;
            let call = async move { Outcome::Appended(appends, disk.write_many(writes).await) };
            self.io.push_back(Io::Appends(Box::pin(call)));
        }
        is_refused
    }

    pub(super) fn append_written(&mut self, append: Append, written: Result<(), DiskError>, now: Instant) {
        let (key, written) = (append.key, self.dir.failure.check().and(written));
        let stored = self.logs.attached(key).expect("a removal waits for the append");
        let progress = match stored.log.finish_append(&append.batches, Some(append.wall), written) {
            Err(AppendError::NoSpace(error)) => self.start_job(key, Job::UndoAppend(append, error)),
            result => self.append_ended(append, result, now),
        };
        self.resume(key, progress, now);
    }

    pub(super) fn append_ended(
        &mut self,
        append: Append,
        result: Result<(), AppendError>,
        now: Instant,
    ) -> Progress {
        let key = append.key;
        let result = result.map_err(|error| self.append_failed(&append, &error, now));
        let mut has_rolled = false;
        if let Some(stored) = self.logs.get_mut(key) {
            has_rolled = std::mem::take(&mut stored.has_rolled);
            if result.is_ok() {
                let (config, scheduler) = (&stored.config, &mut self.scheduler);
                scheduler.set_usage(key, stored.usage(), now);
                scheduler.log_grew(key, stored.bytes_for_snapshot(), now);
                let unsynced = stored.end().0.0 - stored.durable_end().0.0;
                match unsynced.unsigned_abs() >= config.flush_messages {
                    true if append.is_catching_up() => scheduler.make_durable_in_background(key, now),
                    true => scheduler.make_durable(key),
                    false if config.flush_ms >= NO_LIMIT => {}
                    false => scheduler.sync_by(key, now + Duration::from_millis(config.flush_ms)),
                }
            }
        }
        self.reports.push_back(Report::Appended(append, result));
        if has_rolled {
            self.rolled(key, now);
        }
        Progress::Done
    }

    fn append_failed(&mut self, append: &Append, error: &AppendError, now: Instant) -> NotApplied {
        match (error, &append.source) {
            (AppendError::NoSpace(error), Source::Producers(_)) => {
                self.no_space(append.key, error, "rejecting appends", now)
            }
            (AppendError::NoSpace(error), Source::Leader(..)) => {
                self.no_space(append.key, error, "cannot replicate", now)
            }
            _ => self.write_failed(append.key, error, "append failed"),
        }
    }

    /// A sealed segment is always fsynced.
    pub(super) fn rolled(&mut self, key: PartitionKey, now: Instant) {
        let Some(stored) = self.logs.get(key) else { return };
        if stored.config.durability() == Durability::Durable {
            self.scheduler.sync_now(key);
        } else {
            self.scheduler.sync_sealed(key, now);
        }
        self.log_starts.schedule_deletion(key, stored, now);
        self.report_event(Event::Rolled { partition: key, base: stored.active_base() });
    }
}
