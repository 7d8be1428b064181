//! Deletes the remote segments of topics that are deleted, or no longer tiered.
//!
//! A deleted partition has no leader. So this is the work of the leader of the metadata topic's partition,
//! and continues after any restart.

use super::expire::{DELETED_AT_ONCE_MAX, SWEEP_INTERVALS};
use super::schedule::Next;
use super::{JobError, Manager};
use model::{Instant, PartitionKey};
use runtime::Runtime;
use tiering::TopicPartition;

impl<R: Runtime> Manager<R> {
    /// `led` is a partition of the metadata topic.
    pub(super) async fn purge(&self, led: PartitionKey, since: Instant) -> Result<Next, JobError> {
        self.refresh_partition(led, since).await?;
        let own = self.tier.catalog.with(|catalog| {
            Vec::from_iter(catalog.logs.partitions().filter(|it| catalog.partition_for(it.key) == Some(led)))
        });
        let (former, tiered): (Vec<_>, Vec<_>) =
            own.into_iter().partition(|it| self.config(it.key).is_none());
        self.with_memo(led, |memo| tiered.iter().for_each(|it| _ = memo.emptied.remove(&it.key)));
        for partition in former {
            let segments = self.tier.catalog.with(|catalog| {
                Vec::from_iter(catalog.logs.of(partition.key).iter().take(DELETED_AT_ONCE_MAX).cloned())
            });
            if segments.is_empty() {
                self.forget(led, &partition).await?;
            } else if self.is_untiered(partition.key).await? {
                self.with_memo(led, |memo| memo.emptied.remove(&partition.key));
                return self.delete(&partition, &segments).await.map(|()| Next::Now);
            }
        }
        Ok(Next::Later)
    }

    /// A stale image could lack a topic that already has remote segments.
    async fn is_untiered(&self, key: PartitionKey) -> Result<bool, JobError> {
        match self.context.is_current(self.rt.now()).await {
            true => Ok(self.config(key).is_none()),
            false => Err(JobError::Cluster("this broker's metadata may be out of date".to_owned())),
        }
    }

    /// Deletes the objects that late puts have left, once they have had time to arrive, and then removes a
    /// deleted partition from the catalog. One that exists stays there, because it may be tiered again.
    async fn forget(&self, led: PartitionKey, partition: &TopicPartition) -> Result<(), JobError> {
        let (key, now) = (partition.key, self.rt.now());
        let exists = || self.context.image().topic(key.topic).is_some();
        let emptied = self.with_memo(led, |memo| *memo.emptied.entry(key).or_insert(Some(now)));
        let is_due = emptied.map_or(!exists(), |at| now >= at + self.interval() * SWEEP_INTERVALS);
        if is_due && self.is_untiered(key).await? {
            let is_deleted = !exists();
            self.sweep(partition).await?;
            self.with_memo(led, |memo| memo.emptied.insert(key, None));
            if is_deleted {
                self.commit(key, [partition.deleted(self.author())]).await?;
                self.with_memo(led, |memo| memo.emptied.remove(&key));
            }
        }
        Ok(())
    }
}
