//! Writes a damaged segment again. Each batch comes from the old file if it is intact there, and otherwise
//! from any replica that has it.
//!
//! The copy counts if it has the listed checksum. It also counts without one if it has a record at every
//! offset, each with the leader epoch of the local checkpoint, because those two identify a record. But in a
//! compacted log it must then have the listed size: a record that compaction had removed here could be the
//! value of a deleted key.

use super::output::Output;
use super::{Copied, RangeRepair, Replicas, valid_batches};
use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::cleaner::{CleanerError, Host};
use crate::evidence::{Action, Defect};
use crate::swap::Origin;
use bytes::Bytes;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, File};
use std::collections::VecDeque;

type Batch = (BatchHeader, Bytes);

/// The damaged file. Its intact batches have the same positions as in the copy.
struct OldFile<F> {
    scanner: BatchScanner<F>,
    /// The consecutive batches that were not taken from it.
    missed: u64,
}

impl<F: File> OldFile<F> {
    /// The batch at `position`, if it is intact and `is_wanted`.
    async fn batch(&mut self, position: u64, is_wanted: impl Fn(&BatchHeader) -> bool) -> Option<Batch> {
        self.missed += 1;
        // A read of a bad sector can take seconds, so the attempts become rarer.
        if !self.missed.is_power_of_two() {
            return None;
        }
        self.scanner.seek(position);
        let Ok(ScanStep::Batch(at)) = self.scanner.next().await else { return None };
        let at = is_wanted(&at.header).then_some(at)?;
        let batch = self.scanner.read_verified(&at).await.ok()?.ok()?;
        self.missed = 0;
        Some((at.header, batch))
    }
}

/// The state of one attempt.
struct SegmentCopy<'a, D: Disk> {
    repair: &'a RangeRepair<D>,
    output: Output<'a, D>,
    old: Option<OldFile<D::File>>,
    /// The rest of the latest response, and the replica that has sent it.
    fetched: VecDeque<Batch>,
    replica: usize,
    fetched_bytes: u64,
    /// Whether the copy lacks batches below the log start offset, which no replica serves.
    is_clipped: bool,
}

impl<D: Disk> RangeRepair<D> {
    /// Replaces the segment with an intact copy.
    pub async fn copy_segment(
        &self,
        replicas: &mut dyn Replicas,
        host: &mut impl Host<D>,
    ) -> Result<Copied, CleanerError> {
        let (view, segment) = (&self.scrub.view, &self.scrub.segment);
        let mut file = view.open(segment.base).await.ok();
        let table = self.open_transactions().await.map_err(CleanerError::Unreadable)?;
        loop {
            let old =
                file.take().map(|it| OldFile { scanner: BatchScanner::new(it, 0, segment.size), missed: 0 });
            let mut copy = SegmentCopy {
                repair: self,
                output: Output::new(self, std::slice::from_ref(segment), table.clone()),
                old,
                fetched: VecDeque::new(),
                replica: 0,
                fetched_bytes: 0,
                is_clipped: false,
            };
            let copied = copy.run(replicas, host).await;
            let aborted = copy.output.aborted();
            let has_old_batches = copy.has_old_batches();
            match copy
                .output
                .finish(copied, Origin::Segment { aborted, is_clipped: copy.is_clipped }, host)
                .await?
            {
                // The valid batches of the old file may be the wrong ones.
                Copied::Differs if has_old_batches => {}
                copied => return Ok(copied),
            }
        }
    }

    /// Whether the copy must have a record at every offset.
    fn is_dense(&self) -> bool {
        let segment = self.scrub.segment;
        segment.digest.is_none_or(|digest| digest.is_dense(segment.base..self.scrub.next_base))
    }

    /// Whether a batch can follow batches that end at `end`.
    fn continues(&self, end: Offset, header: &BatchHeader) -> bool {
        let is_whole = header.base_offset <= end.max(self.start)
            && i64::from(header.record_count) == header.next_offset().0 - header.base_offset.0
            && self.scrub.epochs.agrees_with(header);
        end <= header.base_offset
            && header.next_offset() <= self.scrub.next_base
            && (is_whole || !self.is_dense())
    }
}

impl<D: Disk> SegmentCopy<'_, D> {
    async fn run(
        &mut self,
        replicas: &mut dyn Replicas,
        host: &mut impl Host<D>,
    ) -> Result<Copied, CleanerError> {
        let (repair, segment) = (self.repair, self.repair.scrub.segment);
        while self.output.end < repair.scrub.next_base
            && (repair.is_dense() || self.output.size < segment.size)
        {
            let (header, batch) = match self.next(replicas).await {
                Ok(batch) => batch,
                Err(failure) => return Ok(failure),
            };
            self.is_clipped |= repair.is_dense() && header.base_offset > self.output.end;
            self.output.push(&header, &batch).await?;
            repair.moved(batch.len() as u64, host).await?;
        }
        let is_equivalent = repair.is_dense()
            && (!repair.is_compacted || self.output.size == segment.size)
            && (segment.digest.is_none() || !self.has_old_batches());
        Ok(if self.is_identical() || is_equivalent {
            Copied::Replaced(self.fetched_bytes)
        } else {
            Copied::Differs
        })
    }

    fn is_identical(&self) -> bool {
        let segment = self.repair.scrub.segment;
        (segment.digest, segment.size) == (Some(self.output.digest), self.output.size)
    }

    fn has_old_batches(&self) -> bool {
        self.fetched_bytes < self.output.size
    }

    async fn next(&mut self, replicas: &mut dyn Replicas) -> Result<Batch, Copied> {
        let (repair, end) = (self.repair, self.output.end);
        let continues = |header: &BatchHeader| repair.continues(end, header);
        if let Some(old) = &mut self.old
            && let Some(batch) = old.batch(self.output.size, continues).await
        {
            return Ok(batch);
        }
        let from = end.max(repair.start);
        while self.fetched.pop_front_if(|(header, _)| header.last_offset() < from).is_some() {}
        let (first, count) = (self.replica, replicas.count());
        let (mut order, mut differs, mut lacks_response) = ((first..count).chain(0..first), false, false);
        loop {
            if let Some(batch) = self.fetched.pop_front_if(|(header, _)| continues(header)) {
                self.fetched_bytes += batch.1.len() as u64;
                return Ok(batch);
            }
            // Epochs that were rebuilt from the batches are wrong if one began in the gap.
            let has_other_epoch =
                |(header, _): &Batch| header.base_offset <= from && !repair.scrub.epochs.agrees_with(header);
            if repair.scrub.segment.defect == Some(Defect::Gap)
                && self.fetched.front().is_some_and(has_other_epoch)
                && replicas.is_in_sync(self.replica)
            {
                return Err(Copied::LacksEpoch);
            }
            // A replica outside the ISR may have diverged.
            differs |= !self.fetched.is_empty() && replicas.is_in_sync(self.replica);
            let Some(replica) = order.next() else { break };
            (self.replica, self.fetched) =
                (replica, valid_batches(replicas.fetch(replica, from).await).collect());
            lacks_response |= self.fetched.is_empty() && replicas.is_in_sync(replica);
        }
        // A gap is harmless only if no replica can fill it.
        let is_undecided = lacks_response && repair.scrub.segment.action() == Some(Action::Compare);
        let failure = if differs && !is_undecided { Copied::Differs } else { Copied::Unavailable(from) };
        // The attempt above may have been skipped.
        let Some(old) = &mut self.old else { return Err(failure) };
        old.missed = 0;
        old.batch(self.output.size, continues).await.ok_or(failure)
    }
}
