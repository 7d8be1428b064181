//! The shard's part of log compaction: it lists the dirty logs, and begins the compactions that the log
//! cleaner then runs.

use super::rewrite_host::{Rewrite, RewriteHost};
use super::state::{Cleanup, signed};
use crate::io_throttler::IoRateLimit;
use crate::messages::cleanup::{CleanRequest, CleaningWork, DirtyLog};
use crate::replicas::{Partition, Replicas};
use crate::requests::Requests;
use crate::store::{RewriteRequest, Store};
use log::cleaner::{CleanerParams, CleanerThresholds, Cleaning, DedupeBuffer};
use model::time::Duration;
use model::{Instant, Timestamp};
use runtime::{Disk, Runtime};

/// The age up to which a view of the ISR always counts as current. It exceeds the wait of a metadata fetch.
const ISR_AGE_MIN: Duration = Duration::from_secs(1);

/// A compaction that has begun.
pub struct Compaction<D: Disk> {
    rewrite: Rewrite<D>,
    cleaning: Cleaning<D>,
    params: CleanerParams,
    rate: IoRateLimit,
}

impl<D: Disk> Cleanup<D> {
    /// The logs that may need compaction, according to in-memory state.
    pub fn dirty_logs(store: &Store<D>, replicas: &Replicas, wall: Timestamp) -> Vec<DirtyLog> {
        let dirty = |partition: Partition<'_, D>| {
            let (key, config) = (partition.key, partition.config);
            let is_busy =
                partition.log.is_truncating() || partition.is_moving() || partition.is_under_repair();
            if !config.cleanup.compact || is_busy || store.is_rewriting(key) {
                return None;
            }
            let when = CleanerThresholds {
                ratio_min: config.min_cleanable_dirty_ratio,
                lag_ms_min: signed(config.min_compaction_lag_ms),
                lag_ms_max: signed(config.max_compaction_lag_ms),
            };
            let dirty = partition.log.dirty(partition.high_watermark()).filter(|it| it.may_be_due(&when))?;
            let (ratio, up_to) = (dirty.ratio(), dirty.up_to());
            Some(DirtyLog {
                partition: key,
                ratio,
                up_to,
                when,
                check_due: Box::pin(dirty.check_due(when, wall)),
            })
        };
        replicas.all(store).filter_map(dirty).collect()
    }

    /// Begins a compaction. `None` if the log was removed or has changed, or if retention has to finish
    /// first. `secret` is a random value.
    pub fn clean(
        &mut self,
        (store, replicas, requests): (&mut Store<D>, &mut Replicas, &mut Requests),
        CleanRequest { partition: key, up_to, all_in_sync_at, settings, rate }: CleanRequest,
        secret: u64,
        wall: Timestamp,
        now: Instant,
    ) -> Option<Compaction<D>> {
        let partition =
            replicas.get(store, key).filter(|it| !it.is_moving() && !self.may_delete_for_size(store, key))?;
        // The log may have been truncated since the cleaner chose `up_to`.
        if partition.last_stable_offset() < up_to {
            return None;
        }
        let retention_ms = partition.config.delete_retention_ms;
        let (mut cleaning, cancelled) = store.begin_cleaning(key, up_to)?;
        replicas.invalidate_copy(key);
        // The cache must not serve aborted records after the cleaner has removed their index entries.
        requests.uncache_below(key, up_to);
        // A replica that misses a tombstone keeps the deleted value. An expired tombstone was committed more
        // than `delete.retention.ms` ago, so a replica that was in sync since then has it.
        if all_in_sync_at
            .is_none_or(|at| now.since(at) > Duration::from_millis(retention_ms).max(ISR_AGE_MIN))
        {
            cleaning.keep_tombstones();
        }
        let params = CleanerParams {
            now: self.retention_time(wall, now),
            delete_retention_ms: signed(retention_ms),
            memory: DedupeBuffer { bytes: settings.memory_bytes, load: settings.memory_load },
            secret,
        };
        let rewrite = Rewrite { key, dir: self.dir.clone(), cancelled, shard: self.outcomes.clone() };
        Some(Compaction { rewrite, cleaning, params, rate })
    }
}

impl<D: Disk> Compaction<D> {
    /// The work, which runs in the task that awaits it.
    pub fn work<R: Runtime<Disk = D>>(self, rt: R) -> CleaningWork {
        let Compaction { rewrite, cleaning, params, rate } = self;
        let (disk, mut host) = (rewrite.dir.disk.clone(), RewriteHost::new(rt, rewrite, rate));
        Box::pin(async move {
            let cleaned = disk.in_background(Box::pin(cleaning.run(params, &mut host))).await;
            host.send(RewriteRequest::Cleaned(cleaned.clone()));
            cleaned
        })
    }
}
