//! Repairs a sealed segment of an open log, while appends and the reads of other segments continue.
//!
//! ```text
//! inspect ─▶ record_verdict ─▶ copy_segment ─ the replicas are compacted differently ─▶ copy_prefix
//! ```
//!
//! Each step takes the place of a cleaning: it begins with [`Log::begin_repair`] and ends with
//! [`Log::end_cleaning`], no segment is removed meanwhile, and a truncation cancels it. A swap installs the
//! new files after their fsync, so the log gives up nothing before its replacement is stored.

mod output;
mod prefix;
mod segment;
mod transactions;

use crate::cleaner::{CleanerError, Host};
use crate::evidence::{Action, Place, action};
use crate::scrub::{Evidence, ScrubError, ScrubPosition, ScrubStep};
use crate::segment::{Indexes, SealedSegment};
use crate::swap::{NewSegment, Origin, Replacement};
use crate::{AbortedTransactions, AppendError, Log, LogConfig, temp_segment};
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use records::batch::{BatchHeader, check_crc, split};
use runtime::Disk;
use std::pin::Pin;
use std::sync::Arc;
use sync::Generation;

/// The other replicas of a partition, numbered from 0.
pub trait Replicas: Send {
    /// Their number.
    fn count(&self) -> usize;

    /// Whether a replica is known to have all committed records.
    fn is_in_sync(&self, replica: usize) -> bool;

    /// Some of a replica's committed batches, starting with the first that ends after `from`. Empty after any
    /// failure.
    fn fetch(&mut self, replica: usize, from: Offset) -> Pin<Box<dyn Future<Output = Bytes> + Send + '_>>;
}

/// The result of a copy. Unless it is `Replaced`, the log is unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Copied {
    /// The new segments are in place, with this many bytes from other replicas.
    Replaced(u64),
    /// No replica has returned the batch at this offset.
    Unavailable(Offset),
    /// The replicas have other batches than this log needs.
    Differs,
    /// An in-sync replica has records in a gap, with a leader epoch that this log lacks there.
    LacksEpoch,
}

/// The result of an inspection.
#[derive(Clone, Debug)]
pub struct Verdict {
    /// The segment's base offset.
    pub base: Offset,
    /// The defect, if it has or had one.
    pub evidence: Option<Evidence>,
    /// Whether the inspection has repaired that defect.
    pub is_repaired: bool,
    end: ScrubPosition,
    generation: Generation,
}

/// One step of a repair, with the log state that it needs.
pub struct RangeRepair<D: Disk> {
    scrub: ScrubStep<D>,
    config: LogConfig,
    aborted: AbortedTransactions,
    /// The log start offset.
    start: Offset,
    has_remote_prefix: bool,
    /// Whether compaction may have changed the segment, or later ones.
    is_compacted: bool,
    /// Current until the log is truncated or closed.
    generation: Generation,
}

impl<D: Disk> Log<D> {
    /// Begins a step for the segment at `base`. `None` unless that is sealed and fsynced, or while other work
    /// changes the sealed segments. `is_compacted` is the topic's policy.
    pub fn begin_repair(&mut self, base: Offset, is_compacted: bool) -> Option<RangeRepair<D>> {
        if self.removing || self.is_being_cleaned() || self.is_failed() {
            return None;
        }
        let mut scrub = self.scrub(ScrubPosition::new(base, 0, 0), base.plus(1))?;
        if is_compacted {
            scrub.allow_gap();
        }
        let is_compacted = is_compacted || self.clean_to() > base.max(self.start);
        let (config, generation) = (self.config.clone(), self.compaction.begin());
        let aborted = self.aborted_transactions();
        let (start, has_remote_prefix) = (self.start, self.has_remote_prefix());
        Some(RangeRepair { scrub, config, aborted, start, has_remote_prefix, is_compacted, generation })
    }

    /// Records the result of an inspection, before [`Log::end_cleaning`]. Returns false if it is outdated.
    pub fn record_verdict(&mut self, verdict: &Verdict) -> bool {
        if !self.is_cleaned_by(&verdict.generation) {
            return false;
        }
        let defect = verdict.evidence.as_ref().filter(|_| !verdict.is_repaired).map(|it| it.defect);
        let index = self.sealed.partition_point(|segment| segment.base < verdict.base);
        if self.sealed[index].defect != defect {
            Arc::make_mut(&mut self.sealed)[index].defect = defect;
            self.list.is_stale = true;
        }
        if defect.is_none() {
            self.list.epochs_differ |= verdict.end.summary.is_some_and(|it| it.other_epoch.is_some());
            self.record_scrubbed(verdict.end);
        }
        true
    }

    /// Rolls the log unless its active segment is empty, and stores its aborted transactions.
    pub async fn seal_all(&mut self) -> Result<(), AppendError> {
        self.roll().await?;
        self.save_aborted().await.map_err(|error| self.write_failed(error))
    }
}

impl<D: Disk> RangeRepair<D> {
    /// Makes the inspection accept a defect whose action is [`Action::Compare`].
    pub fn accept_differences(&mut self) {
        (self.scrub.may_end_early, self.scrub.may_differ_in_epochs) = (true, true);
    }

    /// Verifies the whole segment. If only its indexes have a defect, rebuilds them.
    pub async fn inspect(&self, host: &mut impl Host<D>) -> Result<Verdict, CleanerError> {
        let (scrub, base) = (&self.scrub, self.scrub.segment.base);
        let (mut at, mut indexes) = (scrub.position(), Indexes::new(base));
        let verified = loop {
            let before = at.byte;
            match scrub.advance(&mut at, limits().inspection_bytes).await {
                Ok(all) => all.iter().for_each(|it| indexes.add_batch(&it.header, it.position, &self.config)),
                Err(error) => break Err(error),
            }
            self.moved(at.byte - before, host).await?;
            if scrub.is_at_end(&at) {
                break scrub.finish(at);
            }
        };
        let (end, evidence) = match verified {
            Ok(end) => (end, None),
            Err(ScrubError::Found(evidence)) => (at, Some(evidence)),
            Err(ScrubError::Other(error)) => return Err(CleanerError::Unreadable(error)),
        };
        let evidence = self.with_unknown_aborts(evidence);
        let is_repaired = match evidence.as_ref().map(|it| action(it.defect, Place::Fsynced)) {
            Some(Action::RebuildIndexes) => match self.replace_indexes(indexes, host).await {
                Err(CleanerError::Full(_)) => false,
                replaced => replaced.map(|()| true)?,
            },
            _ => false,
        };
        Ok(Verdict { base, evidence, is_repaired, end, generation: self.generation.clone() })
    }

    async fn replace_indexes(
        &self,
        mut indexes: Indexes,
        host: &mut impl Host<D>,
    ) -> Result<(), CleanerError> {
        let (view, old) = (&self.scrub.view, self.scrub.segment);
        let replaced = async {
            let file = view.open(old.base).await.map_err(CleanerError::Unreadable)?;
            let new = temp_segment::with_indexes(view, (old.base, old.size), file, &mut indexes).await;
            let new = new.map_err(CleanerError::of_write)?;
            let files = vec![new.offsets.clone(), new.times.clone()];
            view.disk.sync_many(files).await.map_err(CleanerError::Failed)?;
            self.replace(vec![old], vec![new], Origin::Indexes, host).await
        };
        let result = replaced.await;
        if matches!(&result, Err(error) if !matches!(error, CleanerError::Failed(_))) {
            temp_segment::discard(view, old.base).await.map_err(CleanerError::Failed)?;
        }
        result
    }

    async fn replace(
        &self,
        old: Vec<SealedSegment>,
        new: Vec<NewSegment<D::File>>,
        origin: Origin,
        host: &mut impl Host<D>,
    ) -> Result<(), CleanerError> {
        let (transactions, generation) = (Default::default(), self.generation.clone());
        host.replace(Replacement { old, new, origin, transactions, generation }).await
    }

    /// Reports progress. Fails if the step is cancelled.
    async fn moved(&self, bytes: u64, host: &mut impl Host<D>) -> Result<(), CleanerError> {
        (host.moved(bytes).await && self.generation.is_current()).then_some(()).ok_or(CleanerError::Over)
    }
}

/// The batches of a response, up to the first that is incomplete or corrupt.
fn valid_batches(response: Bytes) -> impl Iterator<Item = (BatchHeader, Bytes)> {
    let batches = split(response).map_while(Result::ok).take_while(|batch| check_crc(batch).is_ok());
    batches.map_while(|batch| Some((BatchHeader::parse(&batch).ok()?, batch)))
}

#[cfg(test)]
#[path = "mod_test.rs"]
pub(crate) mod tests;
