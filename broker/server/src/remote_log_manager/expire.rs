//! The leader's deletions in the store: of segments that the log no longer needs, and of stray objects.

use super::schedule::Next;
use super::{JobError, Manager, retention};
use crate::shard::tiered::TierChange;
use model::{Instant, Offset, PartitionKey};
use runtime::Runtime;
use tiering::{RemoteSegment, SegmentState, TopicPartition};

/// The segments whose deletion one batch of records begins.
pub(super) const DELETED_AT_ONCE_MAX: usize = 64;
/// The intervals between two searches for stray objects, each of which lists the partition's objects.
pub(super) const SWEEP_INTERVALS: u32 = 120;

impl<R: Runtime> Manager<R> {
    pub(super) async fn expire(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let log = self.describe(key).await.filter(|log| log.summary.led_in.is_some());
        let (Some(log), Some(config)) = (log, self.config(key)) else { return Ok(Next::Later) };
        self.refresh(key, since).await?;
        let (lacks_epochs, has_deleted_gap) = self.tier.with_tiers(&log.view, |tiers| {
            (!tiers.earlier_epochs().is_empty(), tiers.log_start() > log.view.start)
        });
        // Until the epochs are restored, or with an outdated catalog, the log's own segments look like a gap.
        if lacks_epochs {
            return Ok(Next::Soon);
        }
        if has_deleted_gap {
            self.barrier(&log.view.partition).await?;
        }
        let (limits, local_bytes) =
            (retention(&config, |it| it.total), log.segments.iter().map(|it| it.bytes).sum());
        let (start, deletable) = self.tier.with_tiers(&log.view, |tiers| {
            let start = tiers.log_start().max(tiers.log_start_after(local_bytes, limits, log.now));
            let deletable =
                Vec::from_iter(tiers.deletable(limits, log.now).take(DELETED_AT_ONCE_MAX).cloned());
            (start, deletable)
        });
        // Retention continues if this fails.
        let known = self.first_known_offset(&log).await;
        // The segments become deletable once the shard has checkpointed this offset.
        let start = known.as_ref().map_or(start, |known| start.max(*known));
        if start > log.view.start {
            self.change(&log, TierChange::AdvanceStart(start)).await;
        }
        if !deletable.is_empty() {
            return self.delete(&log.view.partition, &deletable).await.map(|()| Next::Now);
        }
        known?;
        if start > log.view.start {
            return Ok(Next::Later);
        }
        // A gap is a failure even if no consumer reaches it. An unknown object may have its records.
        self.tier
            .with_tiers(&log.view, |tiers| tiers.pieces(log.view.start).try_for_each(|it| it.map(drop)))?;
        let (now, has_copied) = (self.rt.now(), log.summary.active_base > Offset::ZERO);
        if has_copied && self.with_memo(key, |memo| now >= memo.next_sweep) {
            self.sweep(&log.view.partition).await?;
            self.with_memo(key, |memo| memo.next_sweep = now + self.interval() * SWEEP_INTERVALS);
        }
        Ok(Next::Later)
    }

    /// Commits the start of the segments' deletion, deletes their objects, and commits its end.
    pub(super) async fn delete(
        &self,
        partition: &TopicPartition,
        segments: &[RemoteSegment],
    ) -> Result<(), JobError> {
        self.owned_store()?;
        let by = self.author();
        let new = segments.iter().filter(|it| it.state != SegmentState::DeleteStarted);
        let started = Vec::from_iter(new.map(|it| it.changed(partition, SegmentState::DeleteStarted, by)));
        if !started.is_empty() {
            self.commit(partition.key, started).await?;
        }
        for segment in segments {
            self.owned_store()?.delete(partition, segment).await?;
        }
        let finished =
            Vec::from_iter(segments.iter().map(|it| it.changed(partition, SegmentState::DeleteFinished, by)));
        self.commit(partition.key, finished).await?;
        self.tier.stats.deleted_segments.add(segments.len() as u64);
        Ok(())
    }
}
