//! The task that compacts logs (`cleanup.policy=compact`), one at a time, the dirtiest first: as Kafka's `LogCleaner` with one thread.
//!
//! It asks the shards what there is to clean, awaits the work that one of them gives it, and rests for `log.cleaner.backoff.ms` when there
//! is nothing. How a log is cleaned is `log::cleaner`'s; what the log itself has to do for that is its shard's (`shard/cleaning.rs`).
//! A log that can't be read is said so of once, and left alone until the next start, or until it is copied anew (`damage`).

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

/// So far ahead of its rate may a cleaning be before it waits.
const AHEAD_MAX: Duration = Duration::from_millis(50);

/// So long it waits before it asks for its rate again, which may have been raised.
const ASK_AFTER: Duration = Duration::from_secs(1);

/// So long a log rests that there was no space to compact: others may need less, and make some.
const FULL_REST_MS: i64 = 60_000;

/// How many bytes a second a cleaning may read and write (`log.cleaner.io.max.bytes.per.second`), as it is set now.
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
    /// The configs of the broker's file.
    given: Overrides,
    image: Arc<Snapshot<ClusterImage>>,
    shards: Shards,
    damage: Damage,
    /// Whether the shards are about to be gone.
    stopped: bool,
    /// Logs that are left alone. Bound: those that are dirty.
    unreadable: BTreeSet<PartitionKey>,
    /// Logs that have time until then, unless more of them is dirty or they obey other configs. Bound: those that are dirty.
    waiting: BTreeMap<PartitionKey, (Offset, When, Timestamp)>,
}

/// A log that is to be cleaned.
struct Next {
    partition: PartitionKey,
    /// Up to where.
    up_to: Offset,
    /// How far it was dirty, and its configs.
    as_it_was: (Offset, When),
}

impl<R: Runtime> Cleaner<R> {
    /// What is set now.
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

    /// The log with the largest dirty share of those that are to be cleaned.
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
                // It is looked at again.
                Err(ReadError::Replaced | ReadError::Gone) => {}
                Err(ReadError::Disk(error)) if error.kind == DiskErrorKind::NoSpace => {}
                Err(error) => self.leave_alone(partition, &Unclean::Unreadable(error)),
            }
        }
        None
    }

    /// Cleans a log. Whether to go on with the next one at once.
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
            // It is looked at again, whatever has become of it.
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
            // The shard has said so, and nothing is written any more.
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

/// Holds a cleaning back.
pub struct Pace<R: Runtime> {
    rt: R,
    rate: Rate,
    /// Bytes that were moved and have not been waited for.
    owed: f64,
    /// Since when.
    since: Instant,
    /// Bytes that were moved in this turn.
    turn: u64,
    /// Set when nobody wants the work any more.
    pub left: Arc<SetOnce<()>>,
}

impl<R: Runtime> Pace<R> {
    /// From now on.
    pub fn new(rt: R, rate: Rate, left: Arc<SetOnce<()>>) -> Pace<R> {
        let since = rt.now();
        Pace { rt, rate, owed: 0.0, since, turn: 0, left }
    }

    /// So many bytes have been read or written: waits as long as that should have taken.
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
            // No log is ever clean that may not be read: so zero is no limit.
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
