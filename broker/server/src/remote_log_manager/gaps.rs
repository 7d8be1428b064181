//! Fills a gap from the disk of another replica.
//!
//! A log that has lost its first local segments looks like one that has offloaded them. Only the catalog
//! shows the difference. The replica then leaves the ISR and replicates the log again.

use super::{JobError, Manager};
use model::Instant;
use runtime::Runtime;
use shard::messages::tiered::{TierChange, TieredLog};

impl<R: Runtime> Manager<R> {
    /// Looks at a log once in each interval.
    pub(super) async fn refetch_gap(&self, log: &TieredLog, since: Instant) -> Result<(), JobError> {
        let (partition, key) = (&log.view.partition, log.view.partition.key);
        if log.is_incomplete || self.with_memo(key, |memo| since < memo.next_gap_check) {
            return Ok(());
        }
        self.with_memo(key, |memo| memo.next_gap_check = since + self.interval());
        let last_gap =
            || self.tier.with_tiers(&log.view, |it| it.pieces(it.log_start()).filter_map(Result::err).last());
        let Some(gap) = last_gap() else { return Ok(()) };
        if !self.has_longer_source(log, gap).await || !self.is_catalog_complete(log).await? {
            return Ok(());
        }
        self.barrier(partition).await?;
        if last_gap() == Some(gap) {
            self.change(log, TierChange::Refetch).await;
        }
        Ok(())
    }

    /// Whether the replica that this one would fetch from has the end of `gap` on its disk: the leader, or an
    /// in-sync follower that could replace it.
    async fn has_longer_source(&self, log: &TieredLog, gap: tiering::Gap) -> bool {
        let (key, me) = (log.view.partition.key, self.context.settings.node_id);
        let sources = self.context.image().partition(key).map(|it| match it.leader {
            Some(leader) if leader == me => Vec::from_iter(it.isr.iter().copied().filter(|id| *id != me)),
            leader => Vec::from_iter(leader),
        });
        for source in sources.unwrap_or_default() {
            if self.links.local_offsets_of(key, source).await.is_ok_and(|it| it.contains(&gap.below.plus(-1)))
            {
                return true;
            }
        }
        false
    }

    /// Whether the gap is not merely one of a metadata topic that has lost records.
    async fn is_catalog_complete(&self, log: &TieredLog) -> Result<bool, JobError> {
        let partition = &log.view.partition;
        if log.summary.led_in.is_some() {
            return Ok(self.is_compared(partition.key));
        }
        Ok(self.store()?.unreferenced(partition, &self.segment_ids(partition.key).await).await?.is_empty())
    }
}
