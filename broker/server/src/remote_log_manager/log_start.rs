//! Raises a log start offset that is too low. Apache Kafka does not checkpoint every log start offset, and
//! the offsets that it has deleted then look like a remote prefix.
//!
//! So does the start of a log that has lost its first segments together with its epochs. The followers would
//! delete their copies of those records, so the leader first asks them and its store.
//!
//! The leader passes first offsets that are in no remote segment only if no replica has them or knows their
//! epoch, and the store has no unknown object. It waits for a replica that does not respond.

use super::{JobError, Manager};
use model::Offset;
use runtime::Runtime;
use shard::messages::tiered::TieredLog;
use tiering::SegmentState;

impl<R: Runtime> Manager<R> {
    /// The log start offset, unless neither a replica nor the store shows that the log has its first offsets.
    /// It fails while a replica does not respond.
    pub(super) async fn first_known_offset(&self, log: &TieredLog) -> Result<Offset, JobError> {
        let unknown_end = || {
            self.tier.with_tiers(&log.view, |tiers| {
                let mut finished = tiers.remote.iter().filter(|it| it.state == SegmentState::CopyFinished);
                let first = finished.find(|it| it.end > log.view.start).map(|it| it.start);
                first.map_or(tiers.epochs_start(), |first| first.min(tiers.epochs_start()))
            })
        };
        let (partition, start, mut first) = (&log.view.partition, log.view.start, unknown_end());
        if first <= start {
            return Ok(start);
        }
        for follower in self.followers(log) {
            first = first.min(self.links.first_known_to(partition.key, follower).await?.unwrap_or(first));
        }
        // The metadata topic may have lost the records about such objects.
        if first <= start
            || !self
                .store()?
                .unreferenced(partition, &self.segment_ids(partition.key).await)
                .await?
                .is_empty()
        {
            return Ok(start);
        }
        self.barrier(partition).await?;
        Ok(first.min(unknown_end()))
    }
}
