//! Opens, configures, removes and closes logs. Recovery and closing wait for the disk, so tasks do them.

use super::io::Outcome;
use super::job::Job;
use super::open_log::{OpenLogError, OpenRequest, OpenedLog, log_config, open};
use super::operation::Progress;
use super::outdated_logs;
use super::state::{Report, Store};
use super::stored_log::StoredLog;
use crate::messages::moves::CloseLog;
use crate::messages::replica::RemoveReplica;
use log::{PartitionName, Recovery};
use model::config::{Durability, TopicConfig};
use model::{DurableEnd, EpochStart, Instant, LeaderEpoch, Offset, PartitionKey, TopicId};
use runtime::{Disk, DiskError, Event, OfflineReason};
use std::collections::BTreeSet;
use storage::checkpoints::LogOffsets;
use storage::fd_permits::LOGS_PER_SHARD_MAX;
use sync::Generations;
use tracing::{error, warn};

impl<D: Disk> Store<D> {
    /// Whether a further task may open a log now.
    pub fn can_open(&self) -> bool {
        self.in_transit.len() < LOGS_PER_SHARD_MAX && self.check().is_ok()
    }

    /// Plans an attempt to open a log. It ends with one [`Report::Opened`].
    pub fn open(&mut self, request: OpenRequest, now: Instant) {
        let (key, dir, usable_bytes) = (request.key, self.dir.clone(), self.dir.space.usable_bytes());
        assert!(self.logs.get(key).is_none() && self.in_transit.insert(key), "{key} is opened twice");
        self.spawn("opening", async move {
            let _permit = dir.fd_permits.open_or_close().await;
            let opening = open(dir.disk.clone(), &dir.checkpoints, &request, usable_bytes, now);
            Outcome::Opened(key, Box::new(dir.disk.in_background(Box::pin(opening)).await))
        });
    }

    pub(super) fn opened(&mut self, key: PartitionKey, result: Box<Result<OpenedLog<D>, OpenLogError>>) {
        self.in_transit.remove(&key);
        self.reports.push_back(Report::Opened(key, result));
    }

    /// Takes an error after which a log cannot be opened before a restart.
    pub fn open_failed(&mut self, name: &PartitionName, error: &OpenLogError) {
        let (topic, partition) = (&name.topic, name.index);
        if let OpenLogError::Corrupt(error, _) = error {
            error!(%topic, %partition, error, "all records of a partition's only replica are missing");
            self.fail(OfflineReason::Damaged);
        } else {
            error!(%topic, %partition, error = error.to_string(), "a log can't be opened");
            self.fail(OfflineReason::WriteFailed);
        }
    }

    /// Reports it like a failed append: a broker without space for a log should not lead.
    pub fn open_lacks_space(&mut self, name: &PartitionName, error: &DiskError, now: Instant) {
        if self.full.record(now, error) {
            warn!(topic = %name.topic, partition = %name.index, %error, "cannot open a log: {}; will retry", error.shortage());
        }
    }

    /// Adds a log that has been opened, with its topic's latest config.
    pub fn add(
        &mut self,
        (key, name): (PartitionKey, PartitionName),
        opened: OpenedLog<D>,
        (config, is_tiered): (TopicConfig, bool),
        now: Instant,
    ) {
        let mut stored = Box::new(StoredLog {
            log: opened.log,
            job: None,
            name,
            config,
            is_tiered,
            generations: Generations::default(),
            missing_prefix: opened.lost_start,
            checkpointed_watermark: None,
            requested_start: None,
            pending_start: None,
            is_expiring: false,
            has_rolled: false,
        });
        apply_config(&mut stored, self.dir.journal.file_bytes() > 0);
        if stored.has_deletable_segments() {
            // A crash has left them behind.
            self.log_starts.delete_at(now, key, stored.start());
        }
        self.scheduler.add(key);
        self.scheduler.log_grew(key, stored.bytes_for_snapshot(), now);
        self.log_starts.schedule_listing(key, &stored, now);
        self.logs.0.insert(key, stored);
    }

    pub fn configure(&mut self, key: PartitionKey, config: TopicConfig) {
        let Some(stored) = self.logs.attached(key) else { return };
        stored.config = config;
        apply_config(stored, self.dir.journal.file_bytes() > 0);
        // Data in the page cache may have to be durable under the new config.
        self.scheduler.sync_now(key);
    }

    pub fn set_tiered_topics(&mut self, topics: &BTreeSet<TopicId>) {
        self.logs.0.iter_mut().for_each(|(key, stored)| stored.is_tiered = topics.contains(&key.topic));
    }

    /// Adds a leader's epoch to the log. It is checkpointed with its first record.
    pub fn begin_epoch(&mut self, key: PartitionKey, epoch: LeaderEpoch) {
        self.logs.attached(key).into_iter().for_each(|stored| stored.log.begin_epoch(epoch));
    }

    /// Replaces the log's epochs below `known_from`.
    pub fn restore_epochs(&mut self, key: PartitionKey, epochs: &[EpochStart], known_from: Offset) {
        let Some(stored) = self.writable(key) else { return };
        stored.log.restore_epochs(epochs, known_from);
        self.scheduler.sync_now(key);
    }

    /// Removes the mark of a log that may be outdated. One that stays only repeats the check after a start.
    pub fn remove_outdated_mark(&mut self, key: PartitionKey) {
        let (Ok(()), Some(stored)) = (self.check(), self.logs.get(key)) else { return };
        let (disk, path) = (self.dir.disk.clone(), stored.name.dir().join(outdated_logs::MARK));
        self.spawn("mark removal", async move {
            let _ = disk.remove_file(&path).await;
            Outcome::None
        });
    }

    /// Writes the buffer of a log before its removal, because it may be opened again, as a corrupt one is.
    /// That ends with one [`Report::Removable`].
    pub fn prepare_removal(&mut self, removal: RemoveReplica) -> Progress {
        if self.writable(removal.partition).is_some_and(|stored| stored.buffered_bytes() > 0) {
            return self.start_job(removal.partition, Job::WriteBuffer(removal));
        }
        self.reports.push_back(Report::Removable(removal));
        Progress::Done
    }

    /// Removes a log without an fsync. Running I/O may still use its files.
    pub fn remove(&mut self, key: PartitionKey) -> Option<Box<StoredLog<D>>> {
        let stored = self.logs.0.remove(&key)?;
        self.scheduler.remove(key);
        self.open_files.remove(key);
        self.cancel_rewrite(key);
        Some(stored)
    }

    /// Removes a log that moves to another directory. Returns how to open it, and the I/O that closes it.
    pub fn release(&mut self, key: PartitionKey) -> Option<(Recovery, CloseLog)> {
        let (log, permits) = (self.remove(key)?.log, self.dir.fd_permits.clone());
        let (recovery_point, log_start, clean_to) = (log.recovery_point(), log.log_start(), log.clean_to());
        assert_eq!(recovery_point, log.end().0, "{key} moves before its fsync");
        let close = Box::pin(async move {
            let _permit = permits.open_or_close().await;
            log.close().await.map(drop)
        });
        Some((Recovery { recovery_point, log_start, clean_to, ..Recovery::default() }, close))
    }

    /// Whether no operation waits, and no I/O runs that a shutdown has to wait for.
    pub fn is_idle(&self) -> bool {
        let has_tasks = !self.in_transit.is_empty() || self.log_starts.is_running();
        self.operations.is_empty() && self.scheduler.is_idle() && !has_tasks
    }

    /// Requests the fsyncs after which no log needs the journal.
    pub fn leave_journal(&mut self) {
        for (key, _) in self.logs.0.iter().filter(|(_, stored)| stored.needed_journal_file().is_some()) {
            self.scheduler.sync_now(*key);
        }
    }

    /// Keeps the journal files that logs still need, because the disk had no space for their buffers.
    pub fn keep_journal_files(&mut self) {
        let pinning = self.logs.0.values_mut().filter(|stored| stored.needed_journal_file().is_some());
        pinning.for_each(|stored| stored.log.keep_journal_files());
    }

    /// Plans the closing of further logs of an idle store, several at a time because each waits for the
    /// disk. Returns whether any is being closed.
    pub fn close_logs(&mut self) -> bool {
        while self.can_open()
            && let Some(key) = self.logs.0.keys().next().copied()
            && let Some(stored) = self.remove(key)
        {
            // After a clean shutdown, the next start would treat the suspicion of a missing prefix as
            // certain.
            let before_loss = stored.start_before_loss();
            self.needs_recovery |= before_loss.is_some();
            let StoredLog { name, log, .. } = *stored;
            let (log_start, dir) = (before_loss.unwrap_or(log.log_start()), self.dir.clone());
            self.in_transit.insert(key);
            self.spawn("closing", async move {
                let _permit = dir.fd_permits.open_or_close().await;
                let closed = log.close().await;
                Outcome::Closed(
                    key,
                    closed.map(|recovery_point| LogOffsets { name, recovery_point, log_start }),
                )
            });
        }
        !self.in_transit.is_empty()
    }

    pub(super) fn closed(&mut self, key: PartitionKey, result: Result<LogOffsets, DiskError>) {
        match result {
            Ok(offsets) => {
                self.report_event(Event::Synced { partition: key, end: DurableEnd(offsets.recovery_point) });
                let checkpoints = self.dir.checkpoints.clone();
                return self.spawn("closing", async move {
                    checkpoints.record_closed(offsets).await;
                    Outcome::CloseRecorded(key)
                });
            }
            Err(error) if error.is_shortage() => {
                warn!(partition = %key, %error, "cannot close a log: {}; the next start will recover it", error.shortage());
                self.needs_recovery = true;
            }
            Err(error) => {
                error!(partition = %key, %error, "a log can't be closed");
                self.fail(OfflineReason::SyncFailed);
            }
        }
        self.in_transit.remove(&key);
    }

    /// Whether every log has been closed, so that the next start need not recover any.
    pub fn is_closed_cleanly(&self) -> bool {
        self.logs.0.is_empty() && !self.needs_recovery && self.check().is_ok()
    }
}

fn apply_config<D: Disk>(stored: &mut StoredLog<D>, has_journal: bool) {
    stored.log.set_config(log_config(&stored.config));
    stored.log.use_journal(has_journal && stored.config.durability() == Durability::Durable);
}
