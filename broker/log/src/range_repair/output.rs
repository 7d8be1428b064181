//! Writes the segments of a copy, and installs or discards them.

use super::{Copied, RangeRepair};
use crate::append::GAP_MIN;
use crate::cleaner::{CleanerError, Host};
use crate::producers::Producers;
use crate::producers::files::ProducerState;
use crate::segment::SealedSegment;
use crate::segment_list::format::Digest;
use crate::stable::UnstableHistory;
use crate::swap::Origin;
use crate::temp_segment::{self, TempSegment};
use crate::{AbortedTransactions, segment_list};
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError};

/// The limit on those larger segments.
const LARGE_BYTES_MAX: u64 = 1 << 30;

/// The segments that are to replace `old`.
pub(super) struct Output<'a, D: Disk> {
    repair: &'a RangeRepair<D>,
    old: &'a [SealedSegment],
    segments: Vec<TempSegment<D>>,
    bytes_max: u64,
    producers: ProducerState,
    /// The offset after the last batch.
    pub(super) end: Offset,
    /// The size and the digest of all batches.
    pub(super) size: u64,
    pub(super) digest: Digest,
}

impl<'a, D: Disk> Output<'a, D> {
    /// `table` has the producers before the first batch.
    pub(super) fn new(repair: &'a RangeRepair<D>, old: &'a [SealedSegment], table: Producers) -> Self {
        let sizes = old.iter().map(|segment| segment.size);
        let share = (sizes.clone().sum::<u64>() / limits().repair_segments).min(LARGE_BYTES_MAX);
        let unstable = UnstableHistory::starting_at(segment_list::ALL.end);
        Output {
            repair,
            old,
            segments: Vec::new(),
            bytes_max: sizes.fold(share.max(repair.config.segment_bytes.into()), u64::max),
            producers: ProducerState { table, unstable, ..ProducerState::default() },
            end: old[0].base,
            size: 0,
            digest: Digest::default(),
        }
    }

    /// Adds a batch that begins at or after `end`.
    pub(super) async fn push(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<(), CleanerError> {
        self.write(header, batch).await.map_err(CleanerError::of_write)?;
        self.producers.apply(header, || batch.clone());
        self.digest.add(header);
        (self.end, self.size) = (header.next_offset(), self.size + batch.len() as u64);
        Ok(())
    }

    async fn write(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<(), DiskError> {
        let (repair, bytes_max) = (self.repair, self.bytes_max);
        let last = self.last().await?;
        let is_full = last.size() > 0 && last.size() + batch.len() as u64 > bytes_max;
        if is_full || header.last_offset().0 - last.base.0 > i64::from(i32::MAX) {
            last.flush().await?;
            let base =
                if header.base_offset.0 - self.end.0 < GAP_MIN { self.end } else { header.base_offset };
            self.begin_segment(base).await?;
        }
        self.last().await?.push(header, batch, &repair.config).await
    }

    /// The last segment. The first has the base offset of the first old one.
    async fn last(&mut self) -> Result<&mut TempSegment<D>, DiskError> {
        if self.segments.is_empty() {
            self.begin_segment(self.old[0].base).await?;
        }
        Ok(self.segments.last_mut().expect("there is a first segment"))
    }

    async fn begin_segment(&mut self, base: Offset) -> Result<(), DiskError> {
        let view = &self.repair.scrub.view;
        self.segments.push(TempSegment::create(&view.disk, &view.dir, base).await?);
        Ok(())
    }

    /// The transactions that the batches abort.
    pub(super) fn aborted(&self) -> AbortedTransactions {
        self.producers.transactions.aborted.clone()
    }

    /// Swaps the segments into the log if the copy has succeeded, and removes them otherwise.
    pub(super) async fn finish(
        mut self,
        mut copied: Result<Copied, CleanerError>,
        origin: Origin,
        host: &mut impl Host<D>,
    ) -> Result<Copied, CleanerError> {
        if matches!(copied, Ok(Copied::Replaced(_))) {
            copied = self.install(origin, host).await.and(copied);
        }
        // After a failure the swap may be committed, so the next start decides.
        if !matches!(copied, Ok(Copied::Replaced(_)) | Err(CleanerError::Failed(_))) {
            for segment in self.segments {
                let discarded = temp_segment::discard(&self.repair.scrub.view, segment.base).await;
                discarded.map_err(CleanerError::Failed)?;
            }
        }
        copied
    }

    async fn install(&mut self, origin: Origin, host: &mut impl Host<D>) -> Result<(), CleanerError> {
        self.last().await.map_err(CleanerError::of_write)?;
        let mut new = Vec::new();
        for segment in &mut self.segments {
            new.push(segment.finish(&self.repair.scrub.view).await.map_err(CleanerError::of_write)?);
        }
        self.repair.replace(self.old.to_vec(), new, origin, host).await
    }
}
