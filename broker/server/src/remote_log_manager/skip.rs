//! Lets a follower continue after the remote segments, when only those have its fetch offset.
//!
//! The follower skips to the end of the last copied segment, and not only to the leader's local start offset.
//! It takes the leader epochs and the producers from that segment.

use super::links::{EARLIEST, LATEST_TIERED};
use super::schedule::Next;
use super::{JobError, Manager};
use crate::remote_tier::MovedFetch;
use crate::shard::messages::Message;
use crate::shard::replica::messages::{
    ContinuationSender, ReplicatedData, ReplicatedPart, ReplicatedPayload,
};
use log::RemoteEnd;
use model::{EpochEnd, PartitionKey};
use remote::SegmentEnd;
use runtime::Runtime;

impl<R: Runtime> Manager<R> {
    /// The fetcher asks again for as long as the leader's response stays the same.
    pub(super) async fn skip(&self, key: PartitionKey) -> Result<Next, JobError> {
        let (moved, log) = (self.with_memo(key, |memo| memo.moved.take()), self.describe(key).await);
        let (Some(MovedFetch { leader, epoch, from }), Some(log)) = (moved, log) else {
            return Ok(Next::Soon);
        };
        let to = self.links.leader_of(key)?;
        let (last, last_epoch) = self.links.list_offset(&to, epoch, LATEST_TIERED).await?;
        let (log_start, _) = self.links.list_offset(&to, epoch, EARLIEST).await?;
        self.refresh(key, self.rt.now()).await?;
        let end = EpochEnd { epoch: last_epoch, end: last.plus(1) };
        let segment = self.tier.with_tiers(&log.view, |tiers| tiers.remote.ending_at(end).cloned());
        let segment = segment.filter(|_| from.max(log_start) <= last).ok_or_else(|| {
            JobError::Cluster(format!("no remote segment ends with the leader's last tiered offset, {last}"))
        })?;
        let SegmentEnd { epochs, producers } =
            self.store()?.segment_end(&log.view.partition, &segment).await?;
        let remote = RemoteEnd::new(segment.end, &epochs, producers).ok_or_else(|| {
            JobError::Cluster(format!(
                "remote segment {} has an invalid producer snapshot or no epochs",
                segment.id
            ))
        })?;
        let found = ReplicatedPayload::Tiered(Box::new(remote));
        let part = ReplicatedPart {
            partition: key,
            leader,
            epoch,
            from,
            high_watermark: segment.end,
            log_start,
            found,
        };
        let reply = ContinuationSender(Box::new(drop));
        self.send(key, Message::ReplicatedData(ReplicatedData { parts: vec![part], reply })).await;
        Ok(Next::Soon)
    }
}
