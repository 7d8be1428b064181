//! Begins and ends jobs. While a task has a log, the store serves the partition's reads from a copy, and
//! keeps its other changes waiting.

use super::io::{Io, LogEvent, Outcome};
use super::job::{DetachedLog, Job, JobResult, Truncation, TruncationError};
use super::operation::{Decision, LogOperation, Operation, Progress, Removal, Sequel};
use super::queues::Resource;
use super::state::{NotApplied, Report, Store};
use super::stored_log::RunningJob;
use log::set_aside::LogSuffix;
use log::{ActiveFile, AppendError, Preparation, TruncateError};
use model::{Instant, LeaderEpoch, Offset, PartitionKey};
use replica::DivergentRecords;
use runtime::{Disk, OfflineReason};
use storage::set_aside::{CopyRequest, LostRecords};
use tokio::sync::mpsc;
use tracing::{error, info, warn};

impl<D: Disk> Store<D> {
    /// Runs an operation whose turn has come.
    pub fn run(&mut self, key: PartitionKey, operation: LogOperation, now: Instant) -> Progress {
        match (operation, self.writable(key)) {
            (LogOperation::Append(append), _) => self.append(*append, now),
            (_, None) => Progress::Done,
            (LogOperation::PrepareSnapshot, Some(stored)) => {
                let high_watermark = stored.checkpointed_watermark.unwrap_or(Offset::ZERO);
                self.start_job(key, Job::PrepareSnapshot(high_watermark))
            }
            (LogOperation::SealAll, _) => self.roll(key, Job::SealAll, LogOperation::SealAll, now),
            (LogOperation::CheckActiveFile, _) => self.start_job(key, Job::CheckActiveFile),
            (LogOperation::RestoreProducers(at, content, generation), _) if generation.is_current() => {
                self.start_job(key, Job::RestoreProducers(at, content))
            }
            (LogOperation::RestoreProducers(..), _) => Progress::Done,
            (LogOperation::RollExpired(to, generation), Some(log)) => {
                // With new records, the active segment stays. The older segments are deleted either way.
                if generation.is_current() && log.end().0 == to && log.active_base() < to {
                    return self.roll(
                        key,
                        Job::RollExpired(to),
                        LogOperation::RollExpired(to, generation),
                        now,
                    );
                }
                log.is_expiring = false;
                if generation.is_current() {
                    self.delete_sealed_below(key, to);
                }
                Progress::Done
            }
        }
    }

    /// Starts a job that rolls the log, or runs `retry` when that has its descriptors.
    fn roll(&mut self, key: PartitionKey, job: Job, retry: LogOperation, now: Instant) -> Progress {
        match self.lacking(key, &[Resource::SealedFile, Resource::ActiveFile], now) {
            Some(resource) => Progress::Blocked(resource, Operation::Log(retry)),
            None => self.start_job(key, job),
        }
    }

    /// Begins a follower's truncation. No other I/O may be changing the log's files.
    pub fn truncate(&mut self, removal: Removal, decision: Decision, sequel: Sequel) -> Progress {
        let key = decision.key;
        assert!(!self.changes_files(key) || self.check().is_err(), "{key} is truncated during other I/O");
        let stored = self.logs.attached(key).expect("a follower has a log");
        let end = stored.end();
        match (removal, &sequel) {
            (_, Sequel::SkipTo(remote)) => {
                info!(partition = %key, at = %remote.offset(), %end, "continuing the log after its remote segments");
            }
            (Removal::EpochsFrom(_), _) => {}
            (Removal::RecordsFrom(to), _) => {
                info!(partition = %key, %to, %end, "truncating the log where it diverges from the leader's");
            }
            (Removal::All(at), _) => {
                info!(partition = %key, %at, %end, "discarding the whole log and replicating it again from the leader");
            }
        }
        stored.requested_start = None;
        if removal.removes_records() {
            stored.generations.advance();
        }
        let offsets = stored.offsets();
        self.start_job(key, Job::Truncate(Truncation { removal, offsets, decision, sequel }))
    }

    /// Whether divergent records of the partition are being copied.
    pub fn is_setting_aside(&self, key: PartitionKey) -> bool {
        self.copies.running.contains(&key)
    }

    /// Begins to copy records that a follower has to truncate. That ends with one [`Report::SetAside`].
    pub fn set_aside(&mut self, key: PartitionKey, records: DivergentRecords) -> Progress {
        let Some(stored) = self.logs.get(key) else { return Progress::Done };
        let epoch = stored.records_up_to(LeaderEpoch(i32::MAX)).epoch;
        let lost = LostRecords {
            partition: key,
            offsets: records.from..records.end,
            committed_to: records.committed_to,
            is_accepted: self.dir.set_aside.accepted_losses.covers(key, &stored.config, epoch),
        };
        assert!(self.copies.running.insert(key), "the records of {key} are set aside twice");
        self.copies.searching += 1;
        self.start_job(key, Job::FindSuffix(lost))
    }

    /// Gives the log to a task. The partition's operation continues in `job_ended`.
    pub(super) fn start_job(&mut self, key: PartitionKey, job: Job) -> Progress {
        let stored = self.logs.attached(key).expect("a removal waits for the operation");
        if matches!(job, Job::PrepareAppend(_, Preparation::Roll) | Job::RollExpired(_) | Job::SealAll) {
            self.open_files.roll_began(key);
        }
        let is_truncating = matches!(&job, Job::Truncate(truncation) if truncation.removal.removes_records());
        stored.job = Some(Box::new(RunningJob { is_truncating, events: Vec::new() }));
        self.scheduler.set_detached(key, true);
        self.io.push_back(Io::Job(Box::new(DetachedLog { key, log: stored.log.detach(), job })));
        Progress::Running
    }

    /// Takes a log back. The events that have waited come before the end of its operation.
    pub(super) fn take_back(
        &mut self,
        DetachedLog { key, log, job }: DetachedLog<D, JobResult>,
        now: Instant,
    ) {
        let stored = self.logs.get_mut(key).expect("a removal waits for the job");
        let has_rolled = std::mem::replace(&mut stored.log, log).active_base() != stored.active_base();
        let waited = stored.job.take().expect("a job returns its log once").events;
        self.scheduler.set_detached(key, false);
        self.scheduler.set_usage(key, stored.usage(), now);
        if !stored.has_open_sealed_segment() {
            self.open_files.sealed_closed(key);
        }
        // Those events need the replication state to match the log, which a truncation has changed.
        if let JobResult::Truncated(Truncation { removal, .. }, result) = &job {
            if let (Removal::All(_), Ok(())) = (removal, result) {
                self.dir.checkpoints.record(stored.offsets());
            }
            self.reports.push_back(Report::Truncated(key, result.is_ok().then_some(*removal)));
        }
        let events = waited.into_iter().chain([LogEvent::JobEnded(Box::new(job), has_rolled)]);
        self.events.extend(events.map(|event| (key, event)));
    }

    pub(super) fn job_ended(&mut self, key: PartitionKey, result: JobResult, has_rolled: bool, now: Instant) {
        self.reports.push_back(Report::Returned(key));
        let mut progress = Progress::Done;
        match result {
            JobResult::AppendPrepared(append, result) => {
                self.logs.get_mut(key).into_iter().for_each(|stored| stored.has_rolled |= has_rolled);
                progress = match result {
                    Ok(()) => self.write_append(append, now),
                    result => self.append_ended(append, result, now),
                };
            }
            JobResult::Truncated(Truncation { decision, sequel, .. }, result) => {
                let sequel = result.map(|()| sequel).map_err(|error| self.truncation_failed(key, error, now));
                return self.reports.push_back(Report::Continue(decision, sequel));
            }
            JobResult::SnapshotPrepared(result) => self.snapshot_prepared(key, result, now),
            JobResult::Rolled(expired_to, result) => {
                if has_rolled {
                    self.rolled(key, now);
                }
                self.optional_write_ended(key, result, "cannot roll a segment");
                if let (Some(to), Some(stored)) = (expired_to, self.logs.get_mut(key)) {
                    stored.is_expiring = false;
                    self.delete_sealed_below(key, to);
                }
            }
            JobResult::ActiveFileChecked(result) => self.active_file_checked(key, result),
            JobResult::ProducersRestored(result) => {
                self.optional_write_ended(key, result, "cannot write a producer snapshot");
            }
            JobResult::SuffixFound(records, result) => self.suffix_found(records, result, now),
            JobResult::BufferWritten(removal, result) => {
                if let Err(error) = result {
                    self.buffer_write_failed(key, &error, now);
                    warn!(partition = %key, "removing a replica whose last records could not be written");
                }
                self.reports.push_back(Report::Removable(removal));
            }
        }
        self.resume(key, progress, now);
    }

    /// If the disk is full, the cause of such a write requests it again.
    fn optional_write_ended(&mut self, key: PartitionKey, result: Result<(), AppendError>, what: &str) {
        match result {
            Ok(()) => {}
            Err(AppendError::NoSpace(error)) => self.dir.space.optional_write_failed(&error),
            Err(error) => _ = self.write_failed(key, error, what),
        }
    }

    fn truncation_failed(&mut self, key: PartitionKey, error: TruncationError, now: Instant) -> NotApplied {
        match error {
            TruncationError::Buffer(error) => {
                self.buffer_write_failed(key, &error, now);
                NotApplied::NoSpace
            }
            TruncationError::Disk(error) if error.is_shortage() => {
                self.no_space(key, &error, "cannot replicate", now)
            }
            // The next start recovers the log from that offset and finds the same corruption.
            TruncationError::Truncate(error @ TruncateError::Corrupt { .. }) => {
                error!(partition = %key, %error, "cannot truncate a log");
                self.fail(OfflineReason::Damaged);
                NotApplied::DirectoryFailed
            }
            error => self.write_failed(key, error, "cannot truncate a log"),
        }
    }

    /// Requests the fsync that stores a prepared snapshot.
    fn snapshot_prepared(&mut self, key: PartitionKey, result: Result<(), AppendError>, now: Instant) {
        self.scheduler.snapshot_prepared(key);
        let Some(stored) = self.logs.get(key) else { return };
        match result {
            Ok(()) if stored.is_durable() || stored.recovery_point() == stored.end().0 => {
                self.scheduler.sync_in_background(key, now);
            }
            Err(error @ AppendError::NoSpace(_)) if stored.buffered_bytes() > 0 => {
                self.buffer_write_failed(key, &error, now);
            }
            // The topic's next scheduled fsync stores it. After a full disk, the next append queues the log.
            Ok(()) | Err(AppendError::NoSpace(_)) => {}
            Err(error) => _ = self.write_failed(key, error, "cannot write the indexes of a log"),
        }
    }

    fn active_file_checked(&mut self, key: PartitionKey, result: Result<ActiveFile, AppendError>) {
        let Some((dir, segment)) = self.logs.get(key).map(|it| (&it.name, it.active_base())) else { return };
        match result {
            Ok(ActiveFile::Present) => {}
            Ok(ActiveFile::WrittenBack) => {
                warn!(%dir, %segment, "another program has removed or replaced the active segment; wrote it back");
            }
            Ok(ActiveFile::Shortened) => self.reports.push_back(Report::Suspected(key, segment)),
            Err(AppendError::NoSpace(error)) => {
                warn!(%dir, %segment, "cannot write a removed active segment back: {}; will retry", error.shortage());
            }
            Err(error) => {
                error!(%dir, %segment, %error, "another program has removed the files of an open log");
                self.fail(OfflineReason::WriteFailed);
            }
        }
    }

    /// Sends the requests once no job is looking for further records. Requests that are sent together
    /// complete together, so that their truncations share a checkpoint write.
    fn suffix_found(&mut self, records: LostRecords, found: Result<LogSuffix, AppendError>, now: Instant) {
        let key = records.partition;
        match found {
            Ok(suffix) => {
                let name = self.logs.get(key).map(|stored| stored.name.clone());
                self.copies.unsent.extend(name.map(|name| CopyRequest { name, records, suffix }));
            }
            Err(error) => {
                self.buffer_write_failed(key, &error, now);
                self.copy_ended(key, false);
            }
        }
        self.copies.searching -= 1;
        if self.copies.searching == 0 && !self.copies.unsent.is_empty() && self.check().is_ok() {
            let (requests, set_aside) = (std::mem::take(&mut self.copies.unsent), self.dir.set_aside.clone());
            self.spawn("copies", async move {
                let (reply, mut results) = mpsc::unbounded_channel();
                set_aside.copy(requests, reply);
                results.recv().await.map_or(Outcome::None, Outcome::SetAside)
            });
        }
    }

    pub(super) fn copy_ended(&mut self, key: PartitionKey, may_truncate: bool) {
        assert!(self.copies.running.remove(&key), "a copy of {key} ended that was not begun");
        self.reports.push_back(Report::SetAside(key, may_truncate));
    }
}
