//! Ends the remote prefix of a topic that is no longer tiered.
//!
//! The leader's local start offset becomes the log start offset. A follower never moves that offset itself,
//! because the others would delete their segments once it leads. If its disk begins later than the leader's,
//! it leaves the ISR and replicates the log again.

use super::links::EARLIEST_LOCAL;
use super::schedule::Next;
use super::{JobError, Manager};
use model::PartitionKey;
use runtime::Runtime;
use shard::messages::tiered::{TierChange, TieredLog};

impl<R: Runtime> Manager<R> {
    pub(super) async fn untier(&self, key: PartitionKey) -> Result<Next, JobError> {
        let log = self.describe(key).await.filter(|log| log.view.start < log.view.local_start);
        let Some(log) = log else { return Ok(Next::Soon) };
        let change = match log.summary.led_in {
            Some(_) if log.is_incomplete && self.has_longer_follower(&log).await? => return Ok(Next::Soon),
            Some(_) => TierChange::AdvanceStart(log.view.local_start),
            None if !log.is_incomplete && self.has_longer_leader(&log).await? => TierChange::Refetch,
            None => return Ok(Next::Soon),
        };
        // A shard gets a new image before the other tasks do.
        if self.context.is_current(self.rt.now()).await && self.config(key).is_none() {
            self.change(&log, change).await;
        }
        Ok(Next::Soon)
    }

    /// Whether the leader's disk has records before this replica's. Without a leader, it is not known yet.
    async fn has_longer_leader(&self, log: &TieredLog) -> Result<bool, JobError> {
        let (key, me) = (log.view.partition.key, self.context.settings.node_id);
        let state = self.context.image().partition(key).map(|it| (it.leader, it.leader_epoch));
        let Some((_, epoch)) = state.filter(|(leader, _)| leader.is_some_and(|it| it != me)) else {
            return Ok(false);
        };
        let (start, _) = self.links.list_offset(&self.links.leader_of(key)?, epoch, EARLIEST_LOCAL).await?;
        Ok(start < log.view.local_start)
    }

    /// Whether a follower has the records just before the disk of a leader that was elected before its
    /// repair. The repair then hands the partition over. It fails while a replica does not respond.
    async fn has_longer_follower(&self, log: &TieredLog) -> Result<bool, JobError> {
        let last_missing = log.view.local_start.plus(-1);
        for follower in self.followers(log) {
            if self.links.local_offsets_of(log.view.partition.key, follower).await?.contains(&last_missing) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
