//! `remote.log.manager.copy.max.bytes.per.second`. The partitions that wait for it take turns, with one
//! segment each.

use super::schedule::Next;
use super::{JobError, Manager};
use crate::remote_tier::Pace;
use runtime::Runtime;
use shard::messages::tiered::TieredLog;
use tiering::LocalSegment;
use tokio::sync::{Notify, Semaphore};

/// The rate of a broker's uploads, and the jobs that wait for it.
pub(super) struct CopyQuota {
    pace: Pace,
    /// Its one permit belongs to the job that has waited longest. Size limit: the running copy jobs.
    queue: Semaphore,
    rate_set: Notify,
}

impl Default for CopyQuota {
    fn default() -> CopyQuota {
        CopyQuota { pace: Pace::default(), queue: Semaphore::new(1), rate_set: Notify::new() }
    }
}

impl CopyQuota {
    pub(super) fn set_rate(&self, bytes_per_second: u64) {
        self.pace.set_rate(bytes_per_second);
        self.rate_set.notify_waiters();
    }

    /// Waits until the earlier uploads are paid for.
    async fn paid(&self, rt: &impl Runtime) {
        loop {
            let (rate_set, next) = (self.rate_set.notified(), self.pace.next());
            if next <= rt.now() {
                return;
            }
            tokio::select! { biased;
                () = rate_set => {}
                () = rt.sleep_until(next) => {}
            }
        }
    }
}

impl<R: Runtime> Manager<R> {
    /// Copies a segment when it is the partition's turn, unless the log has changed meanwhile.
    pub(super) async fn upload_at_rate(
        &self,
        log: &TieredLog,
        local: LocalSegment,
    ) -> Result<Next, JobError> {
        // A broker that may not upload pays nothing.
        self.owned_store()?;
        let (key, quota) = (log.view.partition.key, &self.copy_quota);
        let first = quota.queue.acquire().await;
        quota.paid(&self.rt).await;
        let current = self.describe(key).await.filter(|it| {
            it.open == log.open
                && it.summary.led_in.is_some()
                && it
                    .segments
                    .iter()
                    .any(|it| (it.base, it.end, it.bytes) == (local.base, local.end, local.bytes))
                && self.config(key).is_some_and(|config| config.copies)
        });
        let Some(log) = current else { return Ok(Next::Soon) };
        quota.pace.charge(u32::try_from(local.bytes).unwrap_or(u32::MAX), self.rt.now());
        drop(first);
        self.upload(&log, local).await.map(|()| Next::Now)
    }
}
