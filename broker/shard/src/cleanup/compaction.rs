//! The shard's part of log compaction. The log cleaner runs each job in its own task, which sends the shard a
//! request for every change to the log itself.
//!
//! ```text
//! Dirty ─▶ the logs that may need compaction
//! Clean ─▶ a job for a separate task  ──▶ Swap      readers switch to the new segments
//!                                     ──▶ Swapped   their files are in place
//!                                     ──▶ Finished
//! ```
//!
//! No file of the log is removed until the job has finished. While files are being swapped, the log is
//! neither truncated nor closed. All other operations continue.

use super::io_throttler::{IoRateLimit, IoThrottler};
use super::messages::{CleaningWork, DirtyLog};
use crate::Shard;
use crate::repair::steps::StepEnd;
use log::cleaner::{Cleaned, CleanerError, CleanerParams, CleanerThresholds, DedupeBuffer, Host, Skipped};
use log::{Replacement, Swap, Swapped};
use model::config::{CleanerSettings, TopicConfig};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey, Timestamp};
use runtime::{Disk, Event, OfflineReason, Runtime};
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::dir_failure::LogDirFailure;
use storage::disk_space::DiskSpaceMonitor;
use sync::Generation;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::{error, warn};

/// The age up to which a view of the ISR always counts as current. It exceeds the wait of a metadata fetch.
const ISR_AGE_MIN: Duration = Duration::from_secs(1);

/// A request from a compaction job to the shard.
pub(crate) enum CompactionRequest<D: Disk> {
    /// Replace segments. The reply is `None` if the log has changed.
    Swap(Replacement<D>, oneshot::Sender<Option<Swap<D>>>),
    /// The new segment files are in place.
    Swapped(Swapped),
    /// The job has ended.
    Finished(Result<Cleaned, CleanerError>),
    /// A step of a repair, which runs in the place of a compaction, has ended.
    RepairEnded(Box<StepEnd>),
}

/// The shard's running compactions.
pub(crate) struct CompactionState<D: Disk> {
    /// Size limit: `log.cleaner.threads`, and the two steps of repairs.
    running: BTreeMap<PartitionKey, RunningCompaction>,
    sender: mpsc::Sender<(PartitionKey, CompactionRequest<D>)>,
    receiver: mpsc::Receiver<(PartitionKey, CompactionRequest<D>)>,
}

struct RunningCompaction {
    /// Whether files are being swapped.
    swapping: bool,
    /// Set to cancel the job.
    cancelled: Arc<SetOnce<()>>,
}

impl<D: Disk> CompactionState<D> {
    pub fn new() -> CompactionState<D> {
        // The shard receives a job's `Finished` before the cleaner's next message, because it prefers this
        // channel to its inbox.
        let (sender, receiver) = mpsc::channel(2);
        CompactionState { running: BTreeMap::new(), sender, receiver }
    }

    /// Whether a compaction is running.
    pub fn is_running(&self) -> bool {
        !self.running.is_empty()
    }

    /// Whether files of `partition` are being read or written.
    pub fn covers(&self, partition: PartitionKey) -> bool {
        self.running.contains_key(&partition)
    }

    /// Whether files of `partition` are being swapped.
    pub(crate) fn swaps(&self, partition: PartitionKey) -> bool {
        self.running.get(&partition).is_some_and(|running| running.swapping)
    }

    /// Waits for the next request of a job. Cancel-safe.
    pub async fn next_request(&mut self) -> (PartitionKey, CompactionRequest<D>) {
        self.receiver.recv().await.expect("self has a sender")
    }

    /// Cancels the compaction of `partition`, which is being removed or needs a repair.
    pub(crate) fn cancel(&self, partition: PartitionKey) {
        if let Some(running) = self.running.get(&partition) {
            let _ = running.cancelled.set(());
        }
    }
}

impl<R: Runtime> Shard<R> {
    /// The logs that may need compaction, according to in-memory state.
    pub(crate) fn dirty(&self) -> Vec<DirtyLog> {
        let now = Timestamp(self.rt.wall_ms());
        let mut found = Vec::new();
        for (key, partition) in
            self.partitions.iter().filter(|(_, partition)| partition.config.cleanup.compact)
        {
            let is_moving = partition.copy.is_current();
            if partition.log.is_truncating()
                || is_moving
                || self.cleaning.covers(*key)
                || self.repairs.contains_key(key)
            {
                continue;
            }
            let when = when(&partition.config);
            let dirty = partition.log.dirty(partition.high_watermark());
            if let Some(dirty) = dirty.filter(|dirty| dirty.may_be_due(&when)) {
                let (ratio, up_to) = (dirty.ratio(), dirty.up_to());
                let judge = Box::pin(dirty.check_due(when, now));
                found.push(DirtyLog { partition: *key, ratio, up_to, when, check_due: judge });
            }
        }
        found
    }

    /// Returns a compaction job for the caller to run. `None` if the log was removed or has changed, or if
    /// retention has to finish first.
    pub fn clean(
        &mut self,
        key: PartitionKey,
        up_to: Offset,
        all_in_sync_at: Option<Instant>,
        settings: CleanerSettings,
        rate: IoRateLimit,
    ) -> Option<CleaningWork> {
        if self.dir.failure.has_failed() || self.cleaning.covers(key) || self.may_delete_for_size(key) {
            return None;
        }
        let now = self.retention_time();
        let partition = self.partitions.get_mut(&key).filter(|it| !it.copy.is_current())?;
        // The log may have been truncated since the cleaner chose `up_to`.
        if partition.last_stable_offset() < up_to {
            return None;
        }
        let mut cleaning = partition.log.attached().begin_cleaning(up_to)?;
        // The cache must not serve aborted records after the cleaner has removed their index entries.
        self.tail.remove_below(key, up_to);
        // A replica that misses a tombstone keeps the deleted value. An expired tombstone was committed more
        // than `delete.retention.ms` ago, so a replica that was in sync since then has it.
        let retention = Duration::from_millis(partition.config.delete_retention_ms).max(ISR_AGE_MIN);
        if all_in_sync_at.is_none_or(|at| self.rt.now().since(at) > retention) {
            cleaning.keep_tombstones();
        }
        let options = CleanerParams {
            now,
            delete_retention_ms: signed(partition.config.delete_retention_ms),
            memory: DedupeBuffer { bytes: settings.memory_bytes, load: settings.memory_load },
            secret: self.rt.draw(),
        };
        let mut host = self.begin_compaction_job(key, rate);
        let disk = self.dir.disk.clone();
        Some(Box::pin(async move {
            let cleaned = disk.in_background(Box::pin(cleaning.run(options, &mut host))).await;
            host.send(CompactionRequest::Finished(cleaned.clone())).await;
            cleaned
        }))
    }

    /// Records that a job has begun to work on the log's sealed segments.
    pub(crate) fn begin_compaction_job(&mut self, key: PartitionKey, rate: IoRateLimit) -> CompactionHost<R> {
        self.partitions.get_mut(&key).expect("checked by the caller").copy = Generation::default();
        let cancelled = Arc::new(SetOnce::new());
        let throttler = IoThrottler::new(self.rt.clone(), rate, cancelled.clone());
        let (dir_failure, shard) = (self.dir.failure.clone(), self.cleaning.sender.clone());
        self.cleaning.running.insert(key, RunningCompaction { swapping: false, cancelled });
        CompactionHost {
            partition: key,
            throttler,
            bytes: 0,
            dir_failure,
            space: self.dir.space.clone(),
            shard,
        }
    }

    /// Handles a request from the compaction job of a partition.
    pub(crate) fn handle_compaction_request(
        &mut self,
        key: PartitionKey,
        request: CompactionRequest<R::Disk>,
    ) {
        let running = self.cleaning.running.get_mut(&key).expect("a compaction is running");
        // The partition may have been removed meanwhile.
        let partition = self.partitions.get_mut(&key).filter(|_| !self.dir.failure.has_failed());
        match request {
            CompactionRequest::Swap(replacement, reply) => {
                let swap = partition.and_then(|partition| partition.log.attached().begin_swap(replacement));
                running.swapping = swap.is_some();
                // The cleaner ends only with the process.
                let _ = reply.send(swap);
            }
            CompactionRequest::Swapped(swapped) => {
                running.swapping = false;
                if let Some(partition) = partition {
                    partition.log.attached().finish_swap(swapped);
                }
            }
            CompactionRequest::RepairEnded(end) => {
                self.cleaning.running.remove(&key);
                self.repair_step_ended(key, *end);
            }
            CompactionRequest::Finished(cleaned) => {
                self.cleaning.running.remove(&key);
                if let Err(CleanerError::Failed(error)) = &cleaned {
                    error!(partition = %key, %error, "log compaction failed");
                    return self.fail_dir(OfflineReason::WriteFailed);
                }
                if partition.is_some() {
                    self.finish_compaction(key, cleaned.ok().map(|cleaned| cleaned.to));
                }
            }
        }
    }

    /// Finishes a compaction. `to` is the offset up to which the log is clean; `None` if the job failed.
    pub(crate) fn finish_compaction(&mut self, key: PartitionKey, to: Option<Offset>) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        partition.log.attached().end_cleaning(to);
        self.log_starts.schedule_listing(partition, self.rt.now());
        if to.is_some() {
            // This is lower than `to` if the log was truncated meanwhile.
            let to = partition.log.clean_to();
            self.dir.checkpoints.record_cleaned(partition.name.clone(), to);
            // Later reads must see the compacted log.
            self.tail.remove_below(key, to);
            self.rt.report(Event::Cleaned { partition: key, to });
        }
        if partition.log.has_deletable_segments() {
            // Delete the files that the compaction had to keep.
            self.log_starts.sweep(key, partition.log.first_needed(), self.rt.now());
        }
    }

    /// Cancels the compactions, and waits until all file swaps in progress have finished.
    pub(crate) async fn stop_cleaning(&mut self) {
        for key in self.cleaning.running.keys() {
            if let Some(partition) = self.partitions.get_mut(key) {
                partition.log.attached().end_cleaning(None);
            }
        }
        while self.cleaning.running.values().any(|running| running.swapping) {
            let (key, request) = self.cleaning.next_request().await;
            self.handle_compaction_request(key, request);
        }
    }
}

/// The compaction thresholds from a topic's config.
fn when(config: &TopicConfig) -> CleanerThresholds {
    CleanerThresholds {
        ratio_min: config.min_cleanable_dirty_ratio,
        lag_ms_min: signed(config.min_compaction_lag_ms),
        lag_ms_max: signed(config.max_compaction_lag_ms),
    }
}

fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX)
}

/// The services that a compaction job gets from the broker.
pub(crate) struct CompactionHost<R: Runtime> {
    partition: PartitionKey,
    throttler: IoThrottler<R>,
    bytes: u64,
    dir_failure: LogDirFailure,
    space: DiskSpaceMonitor,
    shard: mpsc::Sender<(PartitionKey, CompactionRequest<R::Disk>)>,
}

impl<R: Runtime> CompactionHost<R> {
    /// The bytes that the job has read or written.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Set when the job is cancelled.
    pub(crate) fn cancelled(&self) -> Arc<SetOnce<()>> {
        self.throttler.cancelled.clone()
    }

    pub async fn send(&self, request: CompactionRequest<R::Disk>) {
        // A stopped shard has closed its logs and needs no more requests.
        let _ = self.shard.send((self.partition, request)).await;
    }
}

impl<R: Runtime> Host<R::Disk> for CompactionHost<R> {
    async fn moved(&mut self, bytes: u64) -> bool {
        self.bytes += bytes;
        self.throttler.throttle(bytes).await;
        !self.throttler.cancelled.initialized() && !self.dir_failure.has_failed()
    }

    fn skipped(&mut self, Skipped { offset, error }: Skipped) {
        let reason =
            error.map_or("an earlier release could not read its framing".into(), |error| error.to_string());
        warn!(partition = %self.partition, %offset, reason, "cannot compact a batch; keeping all later tombstones");
    }

    async fn replace(&mut self, replacement: Replacement<R::Disk>) -> Result<(), CleanerError> {
        let (reply, response) = oneshot::channel();
        self.send(CompactionRequest::Swap(replacement, reply)).await;
        let swap = response.await.ok().flatten().ok_or(CleanerError::Over)?;
        let free_space = |error| {
            let space = self.space.clone();
            async move { space.release_for(&error).await }
        };
        let swapped = swap.run(free_space).await.map_err(CleanerError::Failed)?;
        self.send(CompactionRequest::Swapped(swapped)).await;
        Ok(())
    }
}
