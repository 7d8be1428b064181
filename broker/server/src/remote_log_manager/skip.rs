//! Lets a follower continue after the remote segments, when only those have its fetch offset.
//!
//! The follower skips to the end of the last copied segment, and not only to the leader's local start offset.
//! It takes the leader epochs and the producers from that segment.
//!
//! The leader may have the only copy of a segment that the store has lost, and a reassignment would delete
//! it. So the follower skips only those of the leader's local segments that it has found in its store.

use super::links::{EARLIEST, EARLIEST_LOCAL, LATEST_TIERED};
use super::schedule::Next;
use super::{JobError, Manager};
use bytes::Bytes;
use log::RemoteEnd;
use model::limits::limits;
use model::{EpochEnd, EpochStart, Offset, PartitionKey};
use remote::SegmentEnd;
use runtime::Runtime;
use shard::messages::Message;
use shard::messages::replica::{ContinuationSender, ReplicatedData, ReplicatedPart, ReplicatedPayload};
use shard::remote_reads::{MovedFetch, ReplicaView};
use std::ops::Range;
use tiering::{Gap, RemoteSegment};

impl<R: Runtime> Manager<R> {
    /// The fetcher asks again for as long as the leader's response stays the same.
    pub(super) async fn skip(&self, key: PartitionKey) -> Result<Next, JobError> {
        let (moved, log) = (self.with_memo(key, |memo| memo.moved.take()), self.describe(key).await);
        let (Some(MovedFetch { leader, epoch, from }), Some(log)) = (moved, log) else {
            return Ok(Next::Soon);
        };
        let to = self.links.leader_of(key)?;
        let (leader_start, _) = self.links.list_offset(&to, epoch, EARLIEST_LOCAL).await?;
        let (last, last_epoch) = self.links.list_offset(&to, epoch, LATEST_TIERED).await?;
        let (log_start, _) = self.links.list_offset(&to, epoch, EARLIEST).await?;
        self.refresh(key, self.rt.now()).await?;
        let end = EpochEnd { epoch: last_epoch, end: last.plus(1) };
        let segment = self.tier.with_tiers(&log.view, |tiers| tiers.remote.ending_at(end).cloned());
        let mut segment = segment.filter(|_| from.max(log_start) <= last).ok_or_else(|| {
            JobError::Cluster(format!("no remote segment ends with the leader's last tiered offset, {last}"))
        })?;
        let (store, partition) = (self.store()?, &log.view.partition);
        let SegmentEnd { mut epochs, mut producers } = store.segment_end(partition, &segment).await?;
        let (start, local_start) = (log_start, segment.end);
        let after =
            ReplicaView { partition: partition.clone(), start, local_start, end: local_start, epochs };
        if let Err((lost_from, error)) = self.confirm_all(&after, leader_start).await {
            let end = EpochEnd { epoch: after.epoch_at(lost_from.plus(-1)), end: lost_from };
            let earlier = self.tier.with_tiers(&after, |tiers| tiers.remote.ending_at(end).cloned());
            segment = earlier.filter(|_| from.max(log_start) < lost_from).ok_or(error)?;
            SegmentEnd { epochs, producers } = store.segment_end(partition, &segment).await?;
        } else {
            epochs = after.epochs;
        }
        let found = Self::remote_end(&segment, &epochs, producers)?;
        self.deliver(key, MovedFetch { leader, epoch, from }, log_start..segment.end, found).await;
        Ok(Next::Soon)
    }

    /// The response to a fetch that makes a log continue after `segment`.
    pub(super) fn remote_end(
        segment: &RemoteSegment,
        epochs: &[EpochStart],
        producers: Bytes,
    ) -> Result<ReplicatedPayload, JobError> {
        let remote = RemoteEnd::new(segment.end, epochs, producers).ok_or_else(|| {
            JobError::Cluster(format!(
                "remote segment {} has an invalid producer snapshot or no epochs",
                segment.id
            ))
        })?;
        Ok(ReplicatedPayload::Tiered(Box::new(remote)))
    }

    /// Passes the shard a response to a fetch, with the log start offset and the high watermark.
    pub(super) async fn deliver(
        &self,
        key: PartitionKey,
        MovedFetch { leader, epoch, from }: MovedFetch,
        Range { start: log_start, end: high_watermark }: Range<Offset>,
        found: ReplicatedPayload,
    ) {
        let part = ReplicatedPart { partition: key, leader, epoch, from, high_watermark, log_start, found };
        let reply = ContinuationSender(Box::new(drop));
        self.send(key, Message::ReplicatedData(ReplicatedData { parts: vec![part], reply })).await;
    }

    /// Checks that the store has the remote prefix from `from` on. The error has the first offset in doubt.
    async fn confirm_all(&self, log: &ReplicaView, from: Offset) -> Result<(), (Offset, JobError)> {
        let store = self.store().map_err(|error| (from, error))?;
        let mut pieces = self.tier.with_tiers(log, |tiers| {
            Vec::from_iter(tiers.pieces(from).map(|it| it.map(|it| (it.from, it.segment.clone()))))
        });
        while !pieces.is_empty() {
            let start = |piece: Result<(Offset, RemoteSegment), Gap>| {
                let (store, partition) = (store.clone(), log.partition.clone());
                self.rt.spawn("remote-confirm", async move {
                    let (from, segment) = piece.map_err(|gap| (gap.from, JobError::Gap(gap)))?;
                    store.confirm(&partition, &segment).await.map_err(|error| (from, JobError::Store(error)))
                })
            };
            let tasks =
                Vec::from_iter(pieces.drain(..pieces.len().min(limits().remote_confirmations)).map(start));
            for task in tasks {
                task.await.expect("the task is never aborted")?;
            }
        }
        Ok(())
    }
}
