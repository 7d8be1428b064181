//! Local retention, which each replica applies to the segments that the store has.

use super::schedule::Next;
use super::{JobError, Manager, retention};
use model::{Instant, Offset, PartitionKey, Timestamp};
use runtime::Runtime;
use shard::messages::tiered::{TierChange, TieredLog};
use shard::remote_reads::ReplicaView;
use std::ops::Range;
use tiering::{LocalSegment, Retention};

impl<R: Runtime> Manager<R> {
    pub(super) async fn offload(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let (Some(mut log), Some(config)) = (self.describe(key).await, self.config(key)) else {
            return Ok(Next::Soon);
        };
        self.refresh(key, since).await?;
        let (earlier, below) = self.tier.with_tiers(&log.view, |it| (it.earlier_epochs(), it.epochs_start()));
        if !earlier.is_empty() {
            self.change(&log, TierChange::RestoreEpochs(earlier, below)).await;
            return Ok(Next::Soon);
        }
        self.clear_lost(&log).await?;
        self.refetch_gap(&log, since).await?;
        let mut limits = retention(&config, |limits| limits.local);
        let active = *log.segments.last().expect("a log has an active segment");
        // Otherwise the last records of an idle partition would never be copied.
        let is_expired = config.copies
            && log.summary.elected_in.is_none()
            && active.bytes > 0
            && limits.ms.is_some()
            && limits.is_too_old(local_age_from(&log, active).await?, log.now);
        // A producer of old timestamps would get a segment for each run.
        if is_expired && self.with_memo(key, |memo| since >= memo.next_roll) {
            self.with_memo(key, |memo| memo.next_roll = since + self.interval());
            self.change(&log, TierChange::Roll(active.base)).await;
        }
        limits.bytes = if log.summary.lacks_space { Some(0) } else { limits.bytes };
        let (to, copied_end) = self.expired_end(&mut log, limits).await?;
        if to > log.view.local_start {
            let (confirmed, result) = self.confirm(&log, to).await;
            self.change(&log, TierChange::Offload(confirmed)).await;
            result?;
            self.restore_producers(&log, confirmed).await?;
        }
        let is_waiting = to > log.view.local_start || (config.copies && copied_end < active.base);
        Ok(if is_waiting { Next::Soon } else { Next::Later })
    }

    /// Removes the mark of an in-sync replica whose files lack no record that the store has.
    async fn clear_lost(&self, log: &TieredLog) -> Result<(), JobError> {
        let Some(lost) = log.lost.as_ref().filter(|_| log.summary.elected_in.is_none()) else {
            return Ok(());
        };
        let (image, me) = (self.context.image(), self.context.settings.node_id);
        let state = image.partition(log.view.partition.key);
        let is_in_sync = state.is_some_and(|it| it.leader.is_some_and(|it| it != me) && it.isr.contains(&me));
        let copied_end = self.tier.with_tiers(&log.view, |tiers| tiers.copied_end());
        let hides_copy = |it: &Range<Offset>| it.start.max(log.files_start) < it.end.min(copied_end);
        if (is_in_sync || log.summary.led_in.is_some()) && !lost.iter().any(hides_copy) {
            log.files.clear_lost().await?;
            self.change(log, TierChange::ClearLost).await;
        }
        Ok(())
    }

    /// Rebuilds the producer snapshot at `at` if it is missing, so that the next run can offload up to there.
    async fn restore_producers(&self, log: &TieredLog, at: Offset) -> Result<(), JobError> {
        if log.missing_snapshots.contains(&at)
            && let Some(content) = log.files.rebuild_producer_snapshot(at).await?
        {
            self.change(log, TierChange::RestoreProducers(at, content)).await;
        }
        Ok(())
    }

    /// The local start offset that follows from `limits`, and the offset up to which the store has the log.
    async fn expired_end(
        &self,
        log: &mut TieredLog,
        limits: Retention,
    ) -> Result<(Offset, Offset), JobError> {
        let copied_end = self.tier.with_tiers(&log.view, |tiers| tiers.copied_end());
        let sealed = &log.segments[..log.segments.len() - 1];
        let copied = sealed
            .partition_point(|segment| segment.end <= copied_end)
            .min(model::limits::limits().offloaded_segments);
        let Some(last) = sealed[..copied].last().map(|segment| segment.end) else {
            return Ok((log.view.local_start, copied_end));
        };
        // The store's copy of a damaged segment needs no repair.
        let damaged_end = log.damage_ends.iter().copied().rfind(|end| *end <= copied_end).unwrap_or_default();
        let mut at = 0;
        loop {
            let expired = |tiers: tiering::Tiers<'_>| tiers.local_start_after(&log.segments, limits, log.now);
            let to = self.tier.with_tiers(&log.view, expired).max(damaged_end).min(last);
            // Only the first segment that stays needs its timestamp, which may let it expire too.
            let next = log.segments.partition_point(|segment| segment.end <= to);
            if limits.ms.is_none() || next >= copied || next < at {
                return Ok((to, copied_end));
            }
            self.load_timestamp(log, next).await?;
            log.segments[next].max_timestamp = local_age_from(log, log.segments[next]).await?;
            at = next + 1;
        }
    }

    /// Checks that this broker can read the offsets below `to` from the store. Its settings may name another
    /// store than the leader's, and objects may have been deleted by hand. Also returns the offset up to
    /// which it can.
    async fn confirm(&self, log: &TieredLog, to: Offset) -> (Offset, Result<(), JobError>) {
        let after = ReplicaView { local_start: to, ..log.view.clone() };
        let pieces = self.tier.with_tiers(&after, |tiers| {
            Vec::from_iter(
                tiers.pieces(log.view.local_start).map(|it| it.map(|it| (it.from, it.segment.clone()))),
            )
        });
        for piece in pieces {
            let (from, result) = match piece {
                Ok((from, segment)) => (from, self.confirm_copy(log, &segment).await),
                Err(gap) => (gap.from, Err(gap.into())),
            };
            if result.is_err() {
                return (from, result);
            }
        }
        (to, Ok(()))
    }
}

/// The time from which local retention counts a segment's age. A record from the future would keep its
/// segment and all later ones on the disk, so the last write counts in its place (KAFKA-20609).
async fn local_age_from(log: &TieredLog, segment: LocalSegment) -> Result<Timestamp, JobError> {
    if segment.max_timestamp <= log.now {
        return Ok(segment.max_timestamp);
    }
    Ok(log.files.last_write(segment.base).await?)
}
