//! The log cleaner task. It compacts logs (`cleanup.policy=compact`) one at a time, dirtiest first, like
//! Kafka's `LogCleaner` with one thread.
//!
//! It collects the dirty logs from the shards and runs the compaction job that a shard returns. With nothing
//! to do, it sleeps for `log.cleaner.backoff.ms`. The algorithm is in `log::cleaner`, and the shard's part is
//! in `compaction`. A corrupt log is reported once and skipped until the next start, or until it
//! is replicated again (`corruption`).

use super::messages::DirtyLog;
use crate::shard::corruption;
use crate::shard::corruption::CorruptionReporter;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use controller::ClusterImage;
use log::ReadError;
use log::cleaner::{Cleaned, CleanerError, CleanerThresholds, Due};
use model::config::{BrokerSettings, CleanerSettings, Overrides};
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionKey, Timestamp};
use runtime::{DiskErrorKind, Runtime, YIELD_BYTES, yield_now};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{SetOnce, oneshot};
use tracing::{info, warn};

/// How far a compaction may run ahead of its rate limit before it sleeps.
const AHEAD_MAX: Duration = Duration::from_millis(50);

/// Maximum sleep before the rate limit is read again, since it may have been raised.
const RATE_RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Time for which a log is skipped after its compaction ran out of disk space. Other logs may need less space
/// and free some.
const DISK_FULL_BACKOFF_MS: i64 = 60_000;

/// Time for which a log is skipped after a read error that may be temporary.
const READ_ERROR_BACKOFF_MS: i64 = 5_000;

/// Returns the current `log.cleaner.io.max.bytes.per.second`, which covers reads and writes.
pub type IoRateLimit = Arc<dyn Fn() -> f64 + Send + Sync>;

/// Returns a time at which the controllers had all replicas of a partition in its ISR, unless this broker
/// knows that they have not.
pub type AllInSyncAt =
    Box<dyn Fn(PartitionKey) -> Pin<Box<dyn Future<Output = Option<Instant>> + Send>> + Send + Sync>;

/// Starts the task.
pub fn start<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    image: Arc<Snapshot<ClusterImage>>,
    shards: Shards,
    corruption: CorruptionReporter,
    all_in_sync_at: AllInSyncAt,
) {
    let (unreadable, waiting) = (BTreeSet::new(), BTreeMap::new());
    let (rt, me, given) = (rt.clone(), settings.node_id, settings.given.clone());
    let cleaner = Cleaner {
        rt,
        me,
        given,
        image,
        shards,
        corruption,
        all_in_sync_at,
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
    me: BrokerId,
    /// Configs from the broker's properties file.
    given: Overrides,
    image: Arc<Snapshot<ClusterImage>>,
    shards: Shards,
    corruption: CorruptionReporter,
    all_in_sync_at: AllInSyncAt,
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

impl<R: Runtime> Cleaner<R> {
    /// The current cleaner settings.
    fn settings(&self) -> CleanerSettings {
        CleanerSettings::resolve(&self.image.load().layers_below(self.me, &self.given))
    }

    async fn run(mut self) {
        while !self.stopped {
            let backoff = Duration::from_millis(self.settings().backoff_ms);
            self.rt.sleep_until(self.rt.now() + backoff).await;
            while let Some(next) = self.dirtiest().await {
                if !self.clean(next).await {
                    break;
                }
            }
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
            if waits || self.unreadable.contains(&partition) {
                continue;
            }
            match check_due.await {
                Ok(Due::Now(due)) => {
                    return Some(CompactionTarget { partition, up_to: due, dirty_state: (up_to, when) });
                }
                Ok(Due::Later(until)) => drop(self.waiting.insert(partition, (up_to, when, until))),
                // The next scan checks the log again.
                Err(ReadError::Replaced | ReadError::Gone) => {}
                Err(ReadError::Disk(error)) if error.kind == DiskErrorKind::NoSpace => {}
                Err(error) => self.read_failed(partition, up_to, when, error),
            }
        }
        None
    }

    /// Compacts a log. Returns whether to continue with the next one at once.
    async fn clean(&mut self, next: CompactionTarget) -> bool {
        let CompactionTarget { partition: key, up_to, dirty_state: (all, when) } = next;
        let (reply, response) = oneshot::channel();
        let (me, given, image) = (self.me, self.given.clone(), self.image.clone());
        let rate: IoRateLimit = Arc::new(move || {
            CleanerSettings::resolve(&image.load().layers_below(me, &given)).bytes_per_second
        });
        let settings = Box::new(self.settings());
        let all_in_sync_at = (self.all_in_sync_at)(key).await;
        let clean = Message::Clean { partition: key, up_to, all_in_sync_at, settings, rate, reply };
        self.shards.send(self.shards.shard_of(key), clean).await;
        let Ok(Some(work)) = response.await else { return false };
        let begun = self.rt.now();
        match work.await {
            Ok(Cleaned { to, read, written }) => {
                let took_ms = self.rt.now().since(begun).as_millis();
                info!(partition = %key, %to, read, written, took_ms, "compacted a log");
                true
            }
            // The log changed during compaction. The next scan checks it again.
            Err(CleanerError::Over) => true,
            Err(error @ CleanerError::Full(_)) => {
                warn!(partition = %key, %error, "cannot compact a log: the disk is full");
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

    /// Skips a log: for a while after an I/O error that may be temporary, and otherwise for good.
    fn read_failed(&mut self, key: PartitionKey, up_to: Offset, when: CleanerThresholds, error: ReadError) {
        if matches!(error, ReadError::Disk(_)) {
            warn!(partition = %key, %error, "cannot read a log; its compaction will be retried");
            self.waiting.insert(key, (up_to, when, Timestamp(self.rt.wall_ms() + READ_ERROR_BACKOFF_MS)));
        } else {
            warn!(partition = %key, %error, "cannot read a log; it will no longer be compacted");
            self.unreadable.insert(key);
        }
        if corruption::is_unreadable(&error) {
            self.corruption.report(key);
        }
    }
}

/// I/O throttler for one compaction.
pub struct IoThrottler<R: Runtime> {
    rt: R,
    rate: IoRateLimit,
    /// Bytes transferred that the rate limit has not covered yet.
    owed: f64,
    /// When `owed` was last updated.
    since: Instant,
    /// Bytes transferred since the last yield.
    bytes_since_yield: u64,
    /// Set when the compaction is cancelled.
    pub cancelled: Arc<SetOnce<()>>,
}

impl<R: Runtime> IoThrottler<R> {
    /// Creates a throttler that starts now.
    pub fn new(rt: R, rate: IoRateLimit, cancelled: Arc<SetOnce<()>>) -> IoThrottler<R> {
        let since = rt.now();
        IoThrottler { rt, rate, owed: 0.0, since, bytes_since_yield: 0, cancelled }
    }

    /// Accounts for `bytes` read or written, and sleeps as long as the rate limit requires.
    pub async fn throttle(&mut self, bytes: u64) {
        self.bytes_since_yield += bytes;
        if self.bytes_since_yield < YIELD_BYTES as u64 {
            return;
        }
        yield_now().await;
        self.owed += std::mem::take(&mut self.bytes_since_yield) as f64;
        loop {
            let (now, rate) = (self.rt.now(), (self.rate)());
            self.owed = (self.owed - now.since(self.since).as_secs_f64() * rate).max(0.0);
            self.since = now;
            // A rate of zero would never finish, so it means no limit.
            if rate <= 0.0 || self.owed <= AHEAD_MAX.as_secs_f64() * rate {
                return;
            }
            let wait = Duration::from_secs_f64((self.owed / rate).min(RATE_RECHECK_INTERVAL.as_secs_f64()));
            tokio::select! { biased;
                _ = self.cancelled.wait() => return,
                () = self.rt.sleep_until(now + wait) => {}
            }
        }
    }
}
