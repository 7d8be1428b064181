//! Lists a partition's segments again from their manifests, after `__remote_log_metadata` has lost them.
//!
//! No record shows such a loss. So each new leader compares the list with the store, and again whenever the
//! catalog has started again. Only the store's owner lists a segment, because it may then delete that.
//!
//! The comparison omits only a log that ends at offset 0. One that has never rolled can have remote segments,
//! because a former leader may have rolled. A log that has a gap, or is elected, also finishes the started
//! copies that have their three objects.
//!
//! The leader reads 32 manifests at a time, each twice, and commits them as one batch in the order of their
//! offsets. So the work is linear, and a rebuild that is interrupted continues.
//!
//! The records are those of any copy, so Kafka and earlier releases read them. A segment of Tidemark gets the
//! checksum of the manifest as it is now, and one of Aiven's plugin gets no custom metadata. A segment below
//! the log start offset is listed too, and then deleted as usual.

use super::schedule::Job;
use super::sweep::Strays;
use super::{JobError, Manager};
use crate::remote_tier::METADATA_TOPIC;
use bytes::Bytes;
use model::limits::limits;
use model::{Offset, PartitionKey};
use records::batch::{BatchHeader, split};
use remote::RemoteError;
use runtime::Runtime;
use shard::messages::tiered::TieredLog;
use tiering::{Fit, Gap, Layout, Piece, RemoteSegment, SegmentState};
use tracing::{error, warn};

/// The result of a partition's last comparison of the list with the store.
#[derive(Default)]
pub(super) struct Comparison {
    /// The catalog's losses when it began, if it has ended.
    pub(super) losses: Option<u64>,
    /// Whether it has stopped with segments that the list lacks.
    pub(super) has_unlisted: bool,
    /// The start offsets of the segments that it could not read, in order. Size limit: the partition's
    /// segments.
    pub(super) unreadable: Vec<(Offset, RemoteError)>,
}

impl<R: Runtime> Manager<R> {
    /// Lists the segments that only the store knows, for a log that leads or is elected. Returns their
    /// number, and the remaining objects. The unfinished copies and deletions of the remote prefix count as
    /// deleted, so the caller must check that the log has no gap.
    pub(super) async fn rebuild(&self, log: &TieredLog) -> Result<(usize, Strays), JobError> {
        let (partition, key) = (&log.view.partition, log.view.partition.key);
        // A cluster that waits for its operator does not repeat the listing.
        if self.with_memo(key, |memo| memo.comparison.has_unlisted) {
            self.owned_store()?;
        }
        let losses = self.tier.catalog.with(|catalog| catalog.losses);
        let mut strays = self.strays(partition).await?;
        let (mut unknown, mut unreadable, mut count) = (std::mem::take(&mut strays.unknown), Vec::new(), 0);
        // The lost records may begin with the one that has finished a copy.
        if log.summary.led_in.is_none() || self.first_gap(log).is_some() {
            let objects = Layout::Aiven.objects().len();
            unknown.extend(strays.unfinished.extract_if(.., |_, it| it.len() == objects));
        }
        while !unknown.is_empty() {
            self.with_memo(key, |memo| {
                memo.comparison = Comparison { has_unlisted: true, ..Comparison::default() };
            });
            let store = self.owned_store()?;
            let next = std::iter::from_fn(|| unknown.pop_first()).take(limits().rebuilt_manifests);
            let reads = Vec::from_iter(next.map(|(name, objects)| {
                let (store, partition) = (store.clone(), partition.clone());
                self.rt.spawn("remote-manifest", async move {
                    (name, store.describe(&partition, &objects).await, objects)
                })
            }));
            let mut records = Vec::new();
            for read in reads {
                let (name @ (start, _), described, objects) = read.await.expect("the task is never aborted");
                let checked = match described {
                    Ok(Some(segment)) => self.may_list(log, &segment).await.map(|it| it.then_some(segment)),
                    Ok(None) if start < log.view.local_start => {
                        strays.deleted.extend(objects);
                        continue;
                    }
                    other => other.map_err(JobError::from),
                };
                match checked {
                    Ok(Some(segment)) => {
                        let finished = segment.changed(partition, SegmentState::CopyFinished, self.author());
                        records.push([segment.started(partition, self.author()), finished]);
                        continue;
                    }
                    Ok(None) => {}
                    Err(JobError::Store(error)) if !self.tier.stats.failures.has_outage() => {
                        unreadable.push((start, error));
                    }
                    Err(error) => return Err(error),
                }
                strays.unknown.insert(name, objects);
            }
            if !records.is_empty() {
                count += records.len();
                self.commit(key, records.into_iter().flatten()).await?;
            }
        }
        self.end_comparison(log, count, Comparison { losses: Some(losses), has_unlisted: false, unreadable });
        Ok((count, strays))
    }

    fn end_comparison(&self, log: &TieredLog, listed: usize, comparison: Comparison) {
        let (topic, key) = (&log.view.partition.name, log.view.partition.key);
        if let Some((_, error)) = comparison.unreadable.first() {
            error!(%topic, partition = %key.index, %error, segments = comparison.unreadable.len(), "cannot list remote segments again");
        }
        self.with_memo(key, |memo| memo.comparison = comparison);
        if listed > 0 {
            warn!(%topic, partition = %key.index, segments = listed, "listed remote segments again that {METADATA_TOPIC} had lost");
            self.schedule.with(|it| [Job::Offload, Job::Expire, Job::Delete].map(|job| it.wake(job, key)));
        }
    }

    /// Whether the list has been compared with the store since the catalog's last loss.
    pub(super) fn is_compared(&self, key: PartitionKey) -> bool {
        let losses = self.tier.catalog.with(|catalog| catalog.losses);
        self.with_memo(key, |memo| memo.comparison.losses == Some(losses))
    }

    /// The first offsets in neither tier. Retention passes those of deleted segments.
    pub(super) fn first_gap(&self, log: &TieredLog) -> Option<Gap> {
        self.tier.with_tiers(&log.view, |tiers| tiers.pieces(tiers.log_start()).find_map(Result::err))
    }

    /// Whether the log has a gap whose segments the store may still have.
    pub(super) fn awaits_rebuild(&self, log: &TieredLog) -> bool {
        !self.is_compared(log.view.partition.key) && self.first_gap(log).is_some()
    }

    async fn may_list(&self, log: &TieredLog, segment: &RemoteSegment) -> Result<bool, JobError> {
        // An elected replica has lost records, and takes those of the store.
        let Some(led_in) = log.summary.led_in else {
            return Ok(Some(segment.last_epoch().epoch) <= log.summary.elected_in);
        };
        match self.tier.with_tiers(&log.view, |tiers| tiers.fit(segment, led_in)) {
            Fit::IfSameAt(offset) => {
                let Some(own) = self.own_batches(log, offset).await? else { return Ok(true) };
                let theirs = self.stored_batches(log, segment, offset).await?;
                Ok(batch_with(offset, own) == batch_with(offset, theirs))
            }
            fit => Ok(fit == Fit::Yes),
        }
    }

    /// The leader's batches from `offset` on. `None` if it has lost them.
    async fn own_batches(&self, log: &TieredLog, offset: Offset) -> Result<Option<Bytes>, JobError> {
        let key = log.view.partition.key;
        if offset < log.view.local_start {
            let copy = self.tier.with_tiers(&log.view, |it| it.locate(offset).map(|it| it.segment.clone()));
            let Some(copy) = copy else { return Ok(None) };
            return self.stored_batches(log, &copy, offset).await.map(Some);
        }
        if log.lost.iter().flatten().any(|lost| lost.contains(&offset)) {
            return Ok(None);
        }
        match self.links.fetch(&self.links.leader_of(key)?, offset).await {
            Ok(Some((batches, _))) if !batches.is_empty() => Ok(Some(batches)),
            Ok(_) => {
                Err(JobError::Cluster(format!("the leader does not serve offset {offset} from its disk")))
            }
            Err(_) if self.describe(key).await.is_some_and(|it| it.summary.led_in == log.summary.led_in) => {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    async fn stored_batches(
        &self,
        log: &TieredLog,
        segment: &RemoteSegment,
        from: Offset,
    ) -> Result<Bytes, JobError> {
        let piece = Piece { segment, from, below: segment.end };
        Ok(self.store()?.read(&log.view.partition, piece, 1, true).await?.batches.concat().into())
    }
}

/// The first batch, unless compaction has removed the one with `offset`.
fn batch_with(offset: Offset, batches: Bytes) -> Option<Bytes> {
    split(batches)
        .next()?
        .ok()
        .filter(|batch| BatchHeader::parse(batch).is_ok_and(|it| it.base_offset <= offset))
}
