//! The leader's three jobs on the remote prefix. One moves the log start offset, one deletes the segments
//! below it, and one looks for gaps and stray objects. They do not wait for each other, so retention frees
//! the disks while the store hangs or keeps an object.
//!
//! One run of the deletion takes 64 segments, and continues after an object that the store refuses to delete.
//! Segments whose deletion has already started come last, from a random one on, so that those which always
//! fail delay no other.

use super::schedule::Next;
use super::{JobError, Manager, retention};
use model::{Instant, Offset, PartitionKey};
use remote::RemoteError;
use runtime::Runtime;
use runtime::store::StoreErrorKind;
use shard::messages::tiered::{TierChange, TieredLog};
use tiering::{RemoteSegment, Retention, SegmentState, TopicPartition, deletion_batch};

/// The intervals between two searches for stray objects, each of which lists the partition's objects.
pub(super) const SWEEP_INTERVALS: u32 = 120;

/// A tiered log that this broker leads, with its total retention. Otherwise, when to look again.
type LedLog = Result<(TieredLog, Retention), Next>;

impl<R: Runtime> Manager<R> {
    async fn led_log(&self, key: PartitionKey, since: Instant) -> Result<LedLog, JobError> {
        let log = self.describe(key).await.filter(|log| log.summary.led_in.is_some());
        let (Some(log), Some(config)) = (log, self.config(key)) else { return Ok(Err(Next::Later)) };
        self.refresh(key, since).await?;
        // Until the epochs are restored, the log's own segments look like a gap.
        let has_epochs = self.tier.with_tiers(&log.view, |tiers| tiers.earlier_epochs().is_empty());
        Ok(if has_epochs { Ok((log, retention(&config, |it| it.total))) } else { Err(Next::Soon) })
    }

    /// Moves the log start offset past the expired and the deleted segments.
    pub(super) async fn expire(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let (log, limits) = match self.led_log(key, since).await? {
            Ok(found) => found,
            Err(next) => return Ok(next),
        };
        if self.awaits_rebuild(&log) {
            return Ok(Next::Soon);
        }
        // With an outdated catalog, the log's own segments look like a gap.
        if self.tier.with_tiers(&log.view, |tiers| tiers.log_start() > log.view.start) {
            self.barrier(&log.view.partition).await?;
        }
        let local_bytes = log.segments.iter().map(|it| it.bytes).sum();
        let start = self.tier.with_tiers(&log.view, |tiers| {
            tiers.log_start().max(tiers.log_start_after(local_bytes, limits, log.now))
        });
        // The segments become deletable once the shard has checkpointed this offset.
        if start > log.view.start {
            self.change(&log, TierChange::AdvanceStart(start)).await;
        }
        Ok(Next::Later)
    }

    /// Deletes a batch of the segments that no replica needs.
    pub(super) async fn delete_unneeded(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let (log, limits) = match self.led_log(key, since).await? {
            Ok(found) => found,
            Err(next) => return Ok(next),
        };
        if self.awaits_rebuild(&log) {
            return Ok(Next::Soon);
        }
        let batch = self.tier.with_tiers(&log.view, |tiers| {
            deletion_batch(tiers.deletable(limits, log.now), || self.rt.draw())
        });
        if batch.is_empty() {
            return Ok(Next::Later);
        }
        self.delete(&log.view.partition, &batch).await.map(|()| Next::Now)
    }

    /// Lists lost segments again, passes the first offsets if they have never been tiered, reports a gap, and
    /// deletes stray objects.
    pub(super) async fn inspect(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let log = match self.led_log(key, since).await? {
            Ok((log, _)) => log,
            Err(next) => return Ok(next),
        };
        // Each replica rolls by itself, so a former leader may have copied a part of the active segment.
        let may_have_copies = log.view.end > Offset::ZERO;
        let (now, mut strays) = (self.rt.now(), None);
        let sweep_after =
            |intervals| self.with_memo(key, |it| it.next_sweep = now + self.interval() * intervals);
        if may_have_copies && (!self.is_compared(key) || self.with_memo(key, |memo| now >= memo.next_sweep)) {
            let (0, rest) = self.rebuild(&log).await? else { return Ok(Next::Soon) };
            strays = Some(rest);
            sweep_after(1);
        }
        let known = self.first_known_offset(&log).await?;
        if known > log.view.start {
            self.change(&log, TierChange::AdvanceStart(known)).await;
            return Ok(Next::Later);
        }
        // A gap is a failure even if no consumer reaches it. An unknown object may have its records.
        if let Some(gap) = self.first_gap(&log) {
            let cause = self.with_memo(key, |memo| {
                memo.comparison
                    .unreadable
                    .iter()
                    .rfind(|(start, _)| *start <= gap.from)
                    .map(|it| it.1.clone())
            });
            return Err(cause.map_or(gap.into(), JobError::Store));
        }
        if let Some(strays) = strays {
            let result = self.delete_strays(strays).await;
            sweep_after(if result.is_ok() { SWEEP_INTERVALS } else { 0 });
            result?;
        }
        Ok(Next::Later)
    }

    /// Commits the start of the segments' deletion, deletes their objects, and commits the end for those that
    /// are gone. It continues after an object that the store refuses to delete, and then fails.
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
        let (mut finished, mut result) = (Vec::new(), Ok(()));
        for segment in segments {
            match async { Ok(self.owned_store()?.delete(partition, segment).await?) }.await {
                Ok(()) => finished.push(segment.changed(partition, SegmentState::DeleteFinished, by)),
                Err(error) if JobError::is_refusal(&error) => result = Err(error),
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        if let count @ 1.. = finished.len() {
            self.commit(partition.key, finished).await?;
            self.tier.stats.deleted_segments.add(count as u64);
        }
        result
    }
}

impl JobError {
    /// Whether the store has rejected one request for good, so that those for other objects may succeed.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self, JobError::Store(RemoteError::Store(it)) if it.kind != StoreErrorKind::Unavailable)
    }
}
