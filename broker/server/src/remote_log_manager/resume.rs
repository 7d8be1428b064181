//! Lets a leader whose log has lost records continue after its remote segments, as a new follower does.
//!
//! Until then the replica serves no client, because it would reuse offsets that the store has. Its shard
//! treats it as a follower of this job.
//!
//! Each empty partition with one replica in its ISR passes through this job after a restart. So the job skips
//! the comparison with the store while the store fails, if the metadata topic has a record about the
//! partition or a token of the owner. An erased topic has neither.
//!
//! The log start offset rises to the one in the last segment's manifest. A log that is empty at offset 0 has
//! lost its own, and begins no earlier than the first segment in the store. The replica waits while the
//! newest manifest is unreadable, and lists no segment of a later epoch than its own.

use super::schedule::Next;
use super::{JobError, Manager, TICK};
use crate::remote_tier::METADATA_TOPIC;
use model::{Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp};
use remote::SegmentEnd;
use runtime::Runtime;
use shard::messages::replica::ReplicatedPayload;
use shard::messages::tiered::{TierChange, TieredLog};
use shard::remote_reads::MovedFetch;
use std::collections::BTreeSet;
use std::ops::Range;
use tiering::{RemoteSegment, SegmentState};

impl<R: Runtime> Manager<R> {
    pub(super) async fn resume(&self, key: PartitionKey, since: Instant) -> Result<Next, JobError> {
        let Some(log) = self.describe(key).await else { return Ok(Next::Soon) };
        let Some(epoch) = log.summary.elected_in else { return Ok(Next::Soon) };
        if let Some(first) = self.segment_list(key) {
            self.barrier(&log.view.partition).await?;
            let losses = self.tier.catalog.with(|catalog| catalog.losses);
            self.complete_list(&log, first).await?;
            let continuation = self.continuation(&log, epoch).await?;
            if self.tier.catalog.with(|catalog| catalog.losses) != losses {
                return Ok(Next::Soon);
            }
            if let Some((found, offsets)) = continuation {
                let fetch = MovedFetch { leader: self.context.settings.node_id, epoch, from: log.view.end };
                self.deliver(key, fetch, offsets, found).await;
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
        } else if !self.context.is_current(self.rt.now()).await || self.segment_list(key).is_some() {
            return Ok(Next::Soon);
        } else if self.config(key).is_some()
            && !self.store()?.unreferenced(&log.view.partition, &BTreeSet::new()).await?.is_empty()
        {
            return Err(JobError::Cluster(format!("{METADATA_TOPIC} does not exist")));
        }
        self.change(&log, TierChange::Lead(epoch)).await;
        Ok(Next::Soon)
    }

    /// The first partition of the metadata topic, if that exists and the topic of `key` is tiered.
    fn segment_list(&self, key: PartitionKey) -> Option<PartitionKey> {
        self.config(key)?;
        Some(self.context.image().topic_named(METADATA_TOPIC)?.key(PartitionIndex(0)))
    }

    /// Lists the segments that only the store knows. Each empty partition gets here after a restart, so while
    /// the store fails, a list suffices that has not been erased.
    async fn complete_list(&self, log: &TieredLog, first: PartitionKey) -> Result<(), JobError> {
        let key = log.view.partition.key;
        let outage = async {
            while !self.tier.stats.failures.has_outage() {
                self.rt.sleep_until(self.rt.now() + TICK).await;
            }
        };
        let rebuild = async {
            self.tier.store.wait().await;
            self.rebuild(log).await
        };
        tokio::select! { biased;
            () = outage => {}
            result = rebuild => {
                result?;
                let last = self.tier.with_tiers(&log.view, |it| it.remote.iter().next_back().map(|it| it.start));
                let newest = self.with_memo(key, |memo| memo.comparison.unreadable.last().cloned());
                let is_needed = |start: Offset| last < Some(start) && log.view.start <= start;
                return newest.filter(|it| is_needed(it.0)).map_or(Ok(()), |(_, error)| Err(error.into()));
            }
        }
        self.refresh_partition(first, self.rt.now()).await?;
        let has_records =
            self.tier.catalog.with(|it| it.logs.partition(key).is_some() || !it.lineage.is_empty());
        match has_records && !self.with_memo(key, |memo| memo.comparison.has_unlisted) {
            true => Ok(()),
            false => Err(JobError::Cluster(
                "only the object store shows whether it has remote segments".to_owned(),
            )),
        }
    }

    /// The log start offset of a log that continues after `last`. One that has lost even that offset begins
    /// with the store's first segment.
    async fn start_before(&self, log: &TieredLog, last: &RemoteSegment) -> Result<Offset, JobError> {
        let view = &log.view;
        let start = view.start.max(self.store()?.log_start_at(&view.partition, last).await?);
        let listed = self.tier.with_tiers(view, |tiers| {
            let mut finished = tiers.remote.iter().filter(|it| it.state == SegmentState::CopyFinished);
            finished.find(|it| it.end > start).map(|it| it.start)
        });
        let unreadable =
            self.with_memo(view.partition.key, |memo| memo.comparison.unreadable.first().map(|it| it.0));
        let first = listed.into_iter().chain(unreadable).min().filter(|_| view.end == Offset::ZERO);
        Ok(first.map_or(start, |first| first.max(start)))
    }

    /// What the log takes next, if anything, and its offsets afterwards.
    async fn continuation(
        &self,
        log: &TieredLog,
        epoch: LeaderEpoch,
    ) -> Result<Option<(ReplicatedPayload, Range<Offset>)>, JobError> {
        let (view, last_lost) = (&log.view, log.lost.as_ref().and_then(|lost| lost.last()));
        let lost_tail = last_lost.filter(|it| it.end >= view.end);
        let intact_end = lost_tail.map_or(view.end, |it| it.start.clamp(view.local_start, view.end));
        let last = self.tier.with_tiers(view, |tiers| tiers.continuation(intact_end).cloned());
        if let Some(segment) = last.filter(|it| it.last_epoch().epoch <= epoch) {
            let SegmentEnd { epochs, producers } =
                self.store()?.segment_end(&view.partition, &segment).await?;
            let offsets = self.start_before(log, &segment).await?..segment.end;
            return Ok(Some((Self::remote_end(&segment, &epochs, producers)?, offsets)));
        }
        // The lost offsets after the last remote segment are not used again either.
        Ok(lost_tail.filter(|it| it.start <= view.end && view.end < it.end).map(|lost| {
            let to = lost.end.min(view.end.plus(log::SPAN_MAX));
            let epoch = view.epoch_at(view.end).max(LeaderEpoch(0));
            (
                ReplicatedPayload::Records(log::empty_batch(view.end..to, epoch, Timestamp::NONE).into()),
                view.start..view.end,
            )
        }))
    }
}
