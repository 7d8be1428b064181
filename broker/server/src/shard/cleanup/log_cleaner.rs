//! The log cleaner task. It compacts logs (`cleanup.policy=compact`) one at a time, dirtiest first, like
//! Kafka's `LogCleaner` with one thread.
//!
//! It collects the dirty logs from the shards and runs the compaction job that a shard returns. With nothing
//! to do, it sleeps for `log.cleaner.backoff.ms`. The algorithm is in `log::cleaner`, and the shard's part is
//! in `shard/cleaning.rs`. An unreadable log is reported once and skipped until the next start, or until it
//! is replicated again (`damage`).

use super::messages::DirtyLog;
use crate::shard::corruption;
use crate::shard::corruption::Damage;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use controller::ClusterImage;
use log::ReadError;
use log::cleaner::{Cleaned, Due, Unclean, When};
use model::config::{BrokerSettings, CleanerSettings, Overrides};
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionKey, Timestamp};
use runtime::{DiskErrorKind, Runtime, YIELD_BYTES, yield_now};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{SetOnce, oneshot};
use tracing::{info, warn};

/// How far a compaction may run ahead of its rate limit before it sleeps.
const AHEAD_MAX: Duration = Duration::from_millis(50);

/// Maximum sleep before the rate limit is read again, since it may have been raised.
const ASK_AFTER: Duration = Duration::from_secs(1);

/// Time for which a log is skipped after its compaction ran out of disk space. Other logs may need less space
/// and free some.
const FULL_REST_MS: i64 = 60_000;

/// Returns the current `log.cleaner.io.max.bytes.per.second`, which covers reads and writes.
pub type Rate = Arc<dyn Fn() -> f64 + Send + Sync>;

/// Starts the task.
pub fn start<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    image: Arc<Snapshot<ClusterImage>>,
    shards: Shards,
    damage: Damage,
) {
    let (unreadable, waiting) = (BTreeSet::new(), BTreeMap::new());
    let (rt, me, given) = (rt.clone(), settings.node_id, settings.given.clone());
    let cleaner = Cleaner { rt, me, given, image, shards, damage, stopped: false, unreadable, waiting };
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
    damage: Damage,
    /// Whether the shards are stopping.
    stopped: bool,
    /// Logs that are skipped because they are unreadable. Bound: the dirty logs.
    unreadable: BTreeSet<PartitionKey>,
    /// Logs that are not due before the timestamp, unless their dirty range or configs change. Bound: the
    /// dirty logs.
    waiting: BTreeMap<PartitionKey, (Offset, When, Timestamp)>,
}

/// The next log to compact.
struct Next {
    partition: PartitionKey,
    /// Offset to compact up to.
    up_to: Offset,
    /// The end of the dirty range and the configs when the log was chosen.
    as_it_was: (Offset, When),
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
    async fn dirtiest(&mut self) -> Option<Next> {
        let mut found: Vec<DirtyLog> = Vec::new();
        for shard in 0..self.shards.count() {
            let (reply, answer) = oneshot::channel();
            self.stopped |= !self.shards.send(shard, Message::Dirty(reply)).await;
            found.extend(answer.await.unwrap_or_default());
        }
        let keys: BTreeSet<PartitionKey> = found.iter().map(|log| log.partition).collect();
        self.unreadable.retain(|key| keys.contains(key));
        self.waiting.retain(|key, _| keys.contains(key));
        found.sort_by(|a, b| b.ratio.total_cmp(&a.ratio).then(a.partition.cmp(&b.partition)));
        let now = Timestamp(self.rt.wall_ms());
        for DirtyLog { partition, up_to, when, judge, .. } in found {
            let waits = self.waiting.get(&partition);
            let waits = waits.is_some_and(|(to, of, until)| (*to, *of) == (up_to, when) && now <= *until);
            if waits || self.unreadable.contains(&partition) {
                continue;
            }
            match judge.await {
                Ok(Due::Now(due)) => return Some(Next { partition, up_to: due, as_it_was: (up_to, when) }),
                Ok(Due::Later(until)) => drop(self.waiting.insert(partition, (up_to, when, until))),
                // The next scan checks the log again.
                Err(ReadError::Replaced | ReadError::Gone) => {}
                Err(ReadError::Disk(error)) if error.kind == DiskErrorKind::NoSpace => {}
                Err(error) => self.leave_alone(partition, &Unclean::Unreadable(error)),
            }
        }
        None
    }

    /// Compacts a log. Returns whether to continue with the next one at once.
    async fn clean(&mut self, next: Next) -> bool {
        let Next { partition: key, up_to, as_it_was: (all, when) } = next;
        let (reply, answer) = oneshot::channel();
        let (me, given, image) = (self.me, self.given.clone(), self.image.clone());
        let rate: Rate = Arc::new(move || {
            CleanerSettings::resolve(&image.load().layers_below(me, &given)).bytes_per_second
        });
        let settings = Box::new(self.settings());
        let clean = Message::Clean { partition: key, up_to, settings, rate, reply };
        self.shards.send(self.shards.of(key), clean).await;
        let Ok(Some(work)) = answer.await else { return false };
        let begun = self.rt.now();
        match work.await {
            Ok(Cleaned { to, read, written }) => {
                let took_ms = self.rt.now().since(begun).as_millis();
                info!(partition = %key, %to, read, written, took_ms, "a log was compacted");
                true
            }
            // The log changed during compaction. The next scan checks it again.
            Err(Unclean::Over) => true,
            Err(error @ Unclean::Full(_)) => {
                warn!(partition = %key, %error, "there is no space to compact a log");
                let until = Timestamp(self.rt.wall_ms() + FULL_REST_MS);
                self.waiting.insert(key, (all, when, until));
                true
            }
            Err(error @ Unclean::Unreadable(_)) => {
                self.leave_alone(key, &error);
                true
            }
            // The shard has logged the error and failed the log directory.
            Err(Unclean::Failed(_)) => false,
        }
    }

    fn leave_alone(&mut self, key: PartitionKey, error: &Unclean) {
        warn!(partition = %key, %error, "a log can't be read: it is not compacted any more");
        self.unreadable.insert(key);
        if let Unclean::Unreadable(error) = error
            && corruption::is_unreadable(error)
        {
            self.damage.found(key);
        }
    }
}

/// I/O throttler for one compaction.
pub struct Pace<R: Runtime> {
    rt: R,
    rate: Rate,
    /// Bytes transferred that the rate limit has not covered yet.
    owed: f64,
    /// When `owed` was last updated.
    since: Instant,
    /// Bytes transferred since the last yield.
    turn: u64,
    /// Set when the compaction is cancelled.
    pub left: Arc<SetOnce<()>>,
}

impl<R: Runtime> Pace<R> {
    /// Creates a throttler that starts now.
    pub fn new(rt: R, rate: Rate, left: Arc<SetOnce<()>>) -> Pace<R> {
        let since = rt.now();
        Pace { rt, rate, owed: 0.0, since, turn: 0, left }
    }

    /// Accounts for `bytes` read or written, and sleeps as long as the rate limit requires.
    pub async fn moved(&mut self, bytes: u64) {
        self.turn += bytes;
        if self.turn < YIELD_BYTES as u64 {
            return;
        }
        yield_now().await;
        self.owed += std::mem::take(&mut self.turn) as f64;
        loop {
            let (now, rate) = (self.rt.now(), (self.rate)());
            self.owed = (self.owed - now.since(self.since).as_secs_f64() * rate).max(0.0);
            self.since = now;
            // A rate of zero would never finish, so it means no limit.
            if rate <= 0.0 || self.owed <= AHEAD_MAX.as_secs_f64() * rate {
                return;
            }
            let wait = Duration::from_secs_f64((self.owed / rate).min(ASK_AFTER.as_secs_f64()));
            tokio::select! { biased;
                _ = self.left.wait() => return,
                () = self.rt.sleep_until(now + wait) => {}
            }
        }
    }
}
