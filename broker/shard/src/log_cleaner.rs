//! The log cleaner task. It compacts logs (`cleanup.policy=compact`) dirtiest first, up to
//! `log.cleaner.threads` at a time. As in Kafka, they share the dedupe buffer and the I/O rate limit.
//!
//! It collects the dirty logs from the shards, and runs each compaction job that a shard returns in a task of
//! its own. With nothing to do, it sleeps for `log.cleaner.backoff.ms`. The algorithm is in `log::cleaner`,
//! and the shard's part is in `cleanup::compaction`. A corrupt log is reported, and skipped until it is
//! repaired. A log that no replica could read is skipped until the next start.

use crate::corruption;
use crate::corruption::CorruptionReporter;
use crate::handle::Shards;
use crate::io_throttler::IoRateLimit;
use crate::messages::Message;
use crate::messages::cleanup::{CleanRequest, DirtyLog};
use log::ReadError;
use log::cleaner::{Cleaned, CleanerError, CleanerThresholds, Due};
use model::config::CleanerSettings;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey, Timestamp};
use runtime::{DiskErrorKind, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tracing::{info, warn};

/// Minimum interval between checks of `log.cleaner.threads` while no further compaction may start.
const THREADS_RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Time for which a log is skipped after its compaction ran out of disk space. Other logs may need less space
/// and free some.
const DISK_FULL_BACKOFF_MS: i64 = 60_000;

/// Time for which a log is skipped after a read error that may be temporary.
const READ_ERROR_BACKOFF_MS: i64 = 5_000;

/// Returns a time at which the controllers had all replicas of a partition in its ISR, unless this broker
/// knows that they have not.
pub type AllInSyncAt =
    Box<dyn Fn(PartitionKey) -> Pin<Box<dyn Future<Output = Option<Instant>> + Send>> + Send + Sync>;

/// Returns the current settings of the cleaner, and `log.cleaner.threads`.
pub type CurrentSettings = Arc<dyn Fn() -> (CleanerSettings, usize) + Send + Sync>;

/// Starts the task.
pub fn start<R: Runtime>(
    rt: &R,
    current: CurrentSettings,
    shards: Shards,
    corruption: CorruptionReporter,
    all_in_sync_at: AllInSyncAt,
) {
    let (unreadable, waiting) = (BTreeSet::new(), BTreeMap::new());
    let (rt, latest) = (rt.clone(), current.clone());
    let rate = IoRateLimit::new(move || latest().0.bytes_per_second);
    let cleaner = Cleaner {
        rt,
        current,
        shards,
        corruption,
        all_in_sync_at,
        rate,
        running: BTreeMap::new(),
        outcomes: mpsc::unbounded_channel(),
        stopped: false,
        unreadable,
        waiting,
    };
    if cleaner.settings().enabled {
        cleaner.rt.clone().spawn_detached("cleaner", cleaner.run());
    }
}

struct Cleaner<R: Runtime> {
    rt: R,
    current: CurrentSettings,
    shards: Shards,
    corruption: CorruptionReporter,
    all_in_sync_at: AllInSyncAt,
    rate: IoRateLimit,
    /// The logs under compaction, each with its bytes of the dedupe buffer.
    running: BTreeMap<PartitionKey, u64>,
    /// Size limit: the running compactions.
    outcomes: (mpsc::UnboundedSender<Outcome>, mpsc::UnboundedReceiver<Outcome>),
    /// Whether the shards are stopping.
    stopped: bool,
    /// Logs that are skipped because they are unreadable. Size limit: the dirty logs.
    unreadable: BTreeSet<PartitionKey>,
    /// Logs that are not due before the timestamp, unless their dirty range or configs change. Size limit:
    /// the dirty logs.
    waiting: BTreeMap<PartitionKey, (Offset, CleanerThresholds, Timestamp)>,
}

/// The next log to compact.
struct CompactionTarget {
    partition: PartitionKey,
    /// Offset to compact up to.
    up_to: Offset,
    /// The end of the dirty range and the configs when the log was chosen.
    dirty_state: (Offset, CleanerThresholds),
}

/// The end of a compaction's task.
struct Outcome {
    target: CompactionTarget,
    /// The result and the duration. `None` if the shard could not begin the compaction.
    result: Option<(Result<Cleaned, CleanerError>, Duration)>,
}

impl<R: Runtime> Cleaner<R> {
    /// The current cleaner settings.
    fn settings(&self) -> CleanerSettings {
        (self.current)().0
    }

    fn backoff(&self) -> Duration {
        Duration::from_millis(self.settings().backoff_ms)
    }

    async fn run(mut self) {
        let rt = self.rt.clone();
        let mut next_scan = rt.now() + self.backoff();
        while !self.stopped {
            tokio::select! { biased;
                Some(outcome) = self.outcomes.1.recv() => {
                    let pause = if self.finish(outcome) { Duration::ZERO } else { self.backoff() };
                    next_scan = next_scan.min(rt.now() + pause);
                }
                () = rt.sleep_until(next_scan) => {
                    let pause = self.start_compactions().await;
                    next_scan = rt.now() + pause;
                }
            }
        }
    }

    /// Starts as many compactions as are due and allowed. Returns the time until the next scan.
    async fn start_compactions(&mut self) -> Duration {
        loop {
            let (settings, threads) = (self.current)();
            let Some(memory_bytes) = memory_share(settings.memory_bytes, threads, &self.running) else {
                return self.backoff().max(THREADS_RECHECK_INTERVAL);
            };
            let Some(target) = self.dirtiest().await else { return self.backoff() };
            self.start_compaction(target, CleanerSettings { memory_bytes, ..settings });
        }
    }

    /// The log with the highest dirty ratio among those that are due.
    async fn dirtiest(&mut self) -> Option<CompactionTarget> {
        let mut found: Vec<DirtyLog> = Vec::new();
        for shard in 0..self.shards.count() {
            let (reply, response) = oneshot::channel();
            self.stopped |= !self.shards.send(shard, Message::ListDirtyLogs(reply)).await;
            found.extend(response.await.unwrap_or_default());
        }
        let keys: BTreeSet<PartitionKey> = found.iter().map(|log| log.partition).collect();
        self.unreadable.retain(|key| keys.contains(key));
        self.waiting.retain(|key, _| keys.contains(key));
        found.sort_by(|a, b| b.ratio.total_cmp(&a.ratio).then(a.partition.cmp(&b.partition)));
        let now = Timestamp(self.rt.wall_ms());
        for DirtyLog { partition, up_to, when, check_due, .. } in found {
            let waits = self.waiting.get(&partition);
            let waits = waits.is_some_and(|(to, of, until)| (*to, *of) == (up_to, when) && now <= *until);
            if waits || self.unreadable.contains(&partition) || self.running.contains_key(&partition) {
                continue;
            }
            match check_due.await {
                Ok(Due::Now(due)) => {
                    return Some(CompactionTarget { partition, up_to: due, dirty_state: (up_to, when) });
                }
                Ok(Due::Later(until)) => drop(self.waiting.insert(partition, (up_to, when, until))),
                // The next scan checks the log again.
                Err(ReadError::Replaced | ReadError::Gone) => {}
                Err(ReadError::Disk(error))
                    if error.is_shortage() || error.kind == DiskErrorKind::NotFound => {}
                Err(error) => self.read_failed(partition, up_to, when, error),
            }
        }
        None
    }

    fn start_compaction(&mut self, target: CompactionTarget, settings: CleanerSettings) {
        let CompactionTarget { partition, up_to, .. } = target;
        self.running.insert(partition, settings.memory_bytes);
        let (rt, shards, rate) = (self.rt.clone(), self.shards.clone(), self.rate.clone());
        let (all_in_sync_at, outcomes) = ((self.all_in_sync_at)(partition), self.outcomes.0.clone());
        self.rt.spawn_detached("compaction", async move {
            let request =
                CleanRequest { partition, up_to, all_in_sync_at: all_in_sync_at.await, settings, rate };
            let (reply, response) = oneshot::channel();
            shards.send(shards.shard_of(partition), Message::Clean(Box::new(request), reply)).await;
            let mut result = None;
            if let Ok(Some(work)) = response.await {
                let begun = rt.now();
                result = Some((work.await, rt.now().since(begun)));
            }
            // The cleaner ends when the shards stop.
            let _ = outcomes.send(Outcome { target, result });
        });
    }

    /// Handles the end of a compaction. Returns whether to continue with the next log at once.
    fn finish(&mut self, Outcome { target, result }: Outcome) -> bool {
        let CompactionTarget { partition: key, dirty_state: (all, when), .. } = target;
        self.running.remove(&key);
        let Some((result, took)) = result else { return false };
        match result {
            Ok(Cleaned { to, read, written }) => {
                let took_ms = took.as_millis();
                info!(partition = %key, %to, read, written, took_ms, "compacted a log");
                true
            }
            // The log changed during compaction. The next scan checks it again.
            Err(CleanerError::Over) => true,
            Err(CleanerError::Full(error)) => {
                warn!(partition = %key, %error, "cannot compact a log: {}", error.shortage());
                let until = Timestamp(self.rt.wall_ms() + DISK_FULL_BACKOFF_MS);
                self.waiting.insert(key, (all, when, until));
                true
            }
            Err(CleanerError::Unreadable(error)) => {
                self.read_failed(key, all, when, error);
                true
            }
            // The shard has logged the error and failed the log directory.
            Err(CleanerError::Failed(_)) => false,
        }
    }

    /// Skips a log: for a while after an error that may pass or be repaired, and otherwise for good.
    fn read_failed(&mut self, key: PartitionKey, up_to: Offset, when: CleanerThresholds, error: ReadError) {
        if matches!(error, ReadError::Disk(_)) || error.defect().is_some() {
            warn!(partition = %key, %error, "cannot read a log; its compaction will be retried");
            self.waiting.insert(key, (up_to, when, Timestamp(self.rt.wall_ms() + READ_ERROR_BACKOFF_MS)));
        } else {
            warn!(partition = %key, %error, "cannot read a log; it will no longer be compacted");
            self.unreadable.insert(key);
        }
        if let Some(base) = corruption::suspected_segment(&error) {
            self.corruption.report_at(key, base);
        }
    }
}

/// The part of a dedupe buffer of `bytes` for a further compaction, if one may start. After `threads` has
/// been raised, the `running` ones may still have all of the buffer.
fn memory_share(bytes: u64, threads: usize, running: &BTreeMap<PartitionKey, u64>) -> Option<u64> {
    let share = (running.len() < threads).then(|| bytes / threads as u64)?;
    (running.values().sum::<u64>() + share <= bytes).then_some(share)
}

#[cfg(test)]
#[path = "log_cleaner_test.rs"]
mod tests;
