//! Deletes the remote segments of topics that are deleted, or no longer tiered.
//!
//! A deleted partition has no leader. So this is the work of the leader of the metadata topic's partition,
//! and continues after any restart.
//!
//! It first confirms that its cluster metadata is current, and lists the objects once more after 120
//! intervals. A running upload of such a topic stops at its next part.

use super::expire::SWEEP_INTERVALS;
use super::schedule::Next;
use super::{JobError, Manager};
use model::{Instant, PartitionKey, TopicId};
use runtime::Runtime;
use std::collections::BTreeSet;
use tiering::{TopicPartition, deletion_batch};

/// The progress of a former tiered partition's purge.
#[derive(Clone, Copy, Default)]
pub(super) enum Purged {
    #[default]
    No,
    /// It was found to have no segment left at this time.
    Segments(Instant),
    /// Its objects have been searched afterwards.
    Objects,
}

impl<R: Runtime> Manager<R> {
    /// The former tiered partitions that the `led` partitions of the metadata topic list.
    pub(super) fn former_partitions(
        &self,
        led: &[PartitionKey],
        tiered: &BTreeSet<TopicId>,
    ) -> BTreeSet<PartitionKey> {
        self.tier.catalog.with(|catalog| {
            let former = catalog.logs.partitions().map(|it| it.key).filter(|it| !tiered.contains(&it.topic));
            former.filter(|key| catalog.partition_for(*key).is_some_and(|it| led.contains(&it))).collect()
        })
    }

    pub(super) async fn purge(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        self.refresh(key, since).await?;
        let (partition, batch) = self.tier.catalog.with(|catalog| {
            (catalog.logs.partition(key), deletion_batch(catalog.logs.of(key).iter(), || self.rt.draw()))
        });
        let Some(partition) = partition else { return Ok(Next::Later) };
        if batch.is_empty() {
            self.forget(&partition).await?;
        } else if self.is_untiered(key).await? {
            self.with_memo(key, |memo| memo.purged = Purged::No);
            return self.delete(&partition, &batch).await.map(|()| Next::Now);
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
    async fn forget(&self, partition: &TopicPartition) -> Result<(), JobError> {
        let (key, now) = (partition.key, self.rt.now());
        let exists = || self.context.image().topic(key.topic).is_some();
        let is_due = self.with_memo(key, |memo| match memo.purged {
            Purged::No => {
                memo.purged = Purged::Segments(now);
                false
            }
            Purged::Segments(at) => now >= at + self.interval() * SWEEP_INTERVALS,
            Purged::Objects => !exists(),
        });
        if is_due && self.is_untiered(key).await? {
            let is_deleted = !exists();
            self.sweep(partition).await?;
            self.with_memo(key, |memo| memo.purged = Purged::Objects);
            if is_deleted {
                self.commit(key, [partition.deleted(self.author())]).await?;
            }
        }
        Ok(())
    }
}
