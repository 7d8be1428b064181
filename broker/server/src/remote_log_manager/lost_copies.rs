//! Replaces a finished copy that the store has lost, while the leader still has its records. Until then no
//! replica can delete that segment or a later one.
//!
//! The leader uploads the records under a new ID, and then deletes the lost copy.
//!
//! It does so if its store lacks an object of the copy twice in a row. That deletion moves no log start
//! offset.
//!
//! First it asks the followers for their local start offsets. Each must still have those records, or rely on
//! a copy that the leader's store has, since otherwise the leader may have the wrong store.

use super::schedule::{Job, Next};
use super::{JobError, Manager};
use model::Offset;
use model::time::Duration;
use remote::RemoteError;
use runtime::Runtime;
use shard::messages::tiered::TieredLog;
use tiering::{RemoteSegment, SegmentState};
use tracing::warn;

/// The time after which the leader checks again, before it regards a copy as lost.
const RECHECK_DELAY: Duration = Duration::from_secs(1);

impl<R: Runtime> Manager<R> {
    /// Checks that this broker's store has a copy. A leader notes a lost one for its copy job.
    pub(super) async fn confirm_copy(
        &self,
        log: &TieredLog,
        segment: &RemoteSegment,
    ) -> Result<(), JobError> {
        let (store, partition) = (self.store()?, &log.view.partition);
        let mut result = store.confirm(partition, segment).await;
        let is_lost = |result: &Result<(), _>| {
            log.summary.led_in.is_some() && result.as_ref().is_err_and(RemoteError::is_loss)
        };
        if is_lost(&result) {
            self.rt.sleep_until(self.rt.now() + RECHECK_DELAY).await;
            result = store.confirm(partition, segment).await;
        }
        if is_lost(&result) {
            self.with_memo_of(log, |memo| {
                memo.lost.retain(|it| it.id != segment.id);
                memo.lost.push(segment.clone());
            });
            self.schedule.with(|schedule| schedule.wake(Job::Copy, partition.key));
        }
        Ok(result?)
    }

    /// Takes one step in the replacement of a lost copy. `None` if there is no step to take now.
    pub(super) async fn replace_lost(&self, log: &mut TieredLog) -> Result<Option<Next>, JobError> {
        let mut all = self.with_memo_of(log, |memo| memo.lost.clone());
        self.tier.with_tiers(&log.view, |tiers| {
            all.retain(|it| tiers.remote.state_of(it) == Some(SegmentState::CopyFinished));
        });
        let Some(lost) = all.first() else {
            self.with_memo_of(log, |memo| memo.lost.clear());
            return Ok(None);
        };
        let ids = Vec::from_iter(all.iter().map(|it| it.id));
        let replacements = |log: &TieredLog| {
            self.tier.with_tiers(&log.view, |tiers| {
                tiers.replacements(lost, &ids).map(|all| Vec::from_iter(all.into_iter().cloned()))
            })
        };
        if replacements(log).is_err_and(|missing| missing < log.view.local_start) {
            self.with_memo_of(log, |memo| memo.lost.retain(|it| it.id != lost.id));
            return Ok(None);
        }
        if let Err(error) = self.check_same_store(log, lost.start).await {
            // The later segments are copied meanwhile, and local retention reports the loss again.
            self.with_memo_of(log, |memo| memo.lost.clear());
            warn!(topic = %log.view.partition.name, partition = %log.view.partition.key.index, %error, "cannot replace a lost remote segment, because a follower may have another store");
            return Ok(None);
        }
        let Err(missing) = replacements(log) else {
            self.barrier(&log.view.partition).await?;
            let Ok(others) = replacements(log) else { return Ok(Some(Next::Now)) };
            for other in &others {
                self.confirm_copy(log, other).await?;
            }
            self.delete(&log.view.partition, std::slice::from_ref(lost)).await?;
            warn!(topic = %log.view.partition.name, partition = %log.view.partition.key.index, start = %lost.start, id = %lost.id, "replaced a remote segment that the store has lost");
            return Ok(Some(Next::Now));
        };
        let at = log.segments.partition_point(|segment| segment.end <= missing);
        if at + 1 >= log.segments.len() || log.segments[at].end > log.stable {
            return Ok(None);
        }
        self.load_timestamp(log, at).await?;
        self.upload_at_rate(log, log.segments[at]).await.map(Some)
    }

    /// Fails unless each follower still has the offsets from `from` on, or relies on a copy that this store
    /// has. Otherwise a leader with a wrong store would move the records there, away from that follower.
    async fn check_same_store(&self, log: &TieredLog, from: Offset) -> Result<(), JobError> {
        for follower in self.followers(log) {
            let local_start = self.links.local_offsets_of(log.view.partition.key, follower).await?.start;
            if local_start > from.max(log.view.start) {
                let last = local_start.plus(-1);
                let copy =
                    self.tier.with_tiers(&log.view, |tiers| tiers.locate(last).map(|it| it.segment.clone()));
                let copy = copy.ok_or(tiering::Gap { from: last, below: local_start })?;
                self.store()?.confirm(&log.view.partition, &copy).await?;
            }
        }
        Ok(())
    }
}
