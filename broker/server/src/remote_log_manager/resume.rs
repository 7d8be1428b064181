//! Lets a leader whose log has lost records continue after its remote segments, as a new follower does.
//!
//! Until then the replica serves no client, because it would reuse offsets that the store has. Its shard
//! treats it as a follower of this job.

use super::schedule::Next;
use super::{JobError, Manager};
use crate::remote_tier::{METADATA_TOPIC, MovedFetch};
use crate::shard::replica::messages::ReplicatedPayload;
use crate::shard::tiered::{TierChange, TieredLog};
use model::{Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use remote::SegmentEnd;
use runtime::Runtime;

impl<R: Runtime> Manager<R> {
    pub(super) async fn resume(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let Some(log) = self.describe(key).await else { return Ok(Next::Soon) };
        let Some(epoch) = log.summary.elected_in else { return Ok(Next::Soon) };
        if self.has_segment_list(key) {
            self.barrier(&log.view.partition).await?;
            if let Some((found, end)) = self.continuation(&log, epoch).await? {
                let fetch = MovedFetch { leader: self.context.settings.node_id, epoch, from: log.view.end };
                self.deliver(key, fetch, log.view.start..end, found).await;
                return Ok(Next::Soon);
            }
            // Otherwise consumers would get the empty batches of a salvage in place of remote records.
            let copied_end = self.tier.with_tiers(&log.view, |tiers| tiers.copied_end());
            let passable = log.view.local_start.plus(1)..=copied_end.min(log.high_watermark);
            if log.damage_ends.iter().any(|end| passable.contains(end)) {
                match self.offload(key, since).await {
                    Err(JobError::Store(error)) if error.is_loss() => {}
                    result => return result.map(|_| Next::Soon),
                }
            }
        } else if !self.context.is_current(self.rt.now()).await || self.has_segment_list(key) {
            return Ok(Next::Soon);
        }
        self.change(&log, TierChange::Lead(epoch)).await;
        Ok(Next::Soon)
    }

    fn has_segment_list(&self, key: PartitionKey) -> bool {
        self.config(key).is_some() && self.context.image().topic_named(METADATA_TOPIC).is_some()
    }

    /// What the log takes next, if anything, and its end afterwards.
    async fn continuation(
        &self,
        log: &TieredLog,
        epoch: LeaderEpoch,
    ) -> Result<Option<(ReplicatedPayload, Offset)>, JobError> {
        let (view, last_lost) = (&log.view, log.lost.as_ref().and_then(|lost| lost.last()));
        let lost_tail = last_lost.filter(|it| it.end >= view.end);
        let intact_end = lost_tail.map_or(view.end, |it| it.start.clamp(view.local_start, view.end));
        let last = self.tier.with_tiers(view, |tiers| tiers.continuation(intact_end).cloned());
        if let Some(segment) = last.filter(|it| it.last_epoch().epoch <= epoch) {
            let SegmentEnd { epochs, producers } =
                self.store()?.segment_end(&view.partition, &segment).await?;
            return Ok(Some((Self::remote_end(&segment, &epochs, producers)?, segment.end)));
        }
        // The lost offsets after the last remote segment are not used again either.
        Ok(lost_tail.filter(|it| it.start <= view.end && view.end < it.end).map(|lost| {
            let to = lost.end.min(view.end.plus(log::SPAN_MAX));
            let epoch = view.epoch_at(view.end).max(LeaderEpoch(0));
            (
                ReplicatedPayload::Records(log::empty_batch(view.end..to, epoch, Timestamp::NONE).into()),
                view.end,
            )
        }))
    }
}
