//! Verifies segments in small steps: their batches, their indexes, and their entries in the segment list.
//! The log plans a step without I/O, and the caller runs it outside the log's task.
//!
//! The log is not locked meanwhile, so a step can fail because its segment was deleted, truncated or
//! replaced. A defect therefore counts only if a second pass over the same segment finds it again.

use crate::append::GAP_MIN;
use crate::batch_scanner::{InvalidBatch, LocatedBatch, OrderValidator};
use crate::epochs::LeaderEpochCache;
use crate::evidence::Defect;
use crate::index::IndexEntry;
use crate::index_match::IndexMatch;
use crate::names::{self, segment_file};
use crate::offset_index::OffsetEntry;
use crate::old_format;
use crate::segment::SealedSegment;
use crate::segment_list::format::Digest;
use crate::time_index::TimeEntry;
use crate::view::LogView;
use crate::{Log, ReadError};
use model::Offset;
use records::batch::{BatchError, BatchHeader, CRC_COVERS_FROM, HEADER_LEN, crc32c, crc32c_append};
use runtime::{Disk, DiskError, DiskErrorKind, File};
use std::fmt::Display;
use std::sync::Arc;

/// A position in a log's segments.
#[derive(Clone, Copy, Debug, Default)]
pub struct ScrubPosition {
    /// The segment's base offset. The scrub continues in the next segment if there is none with it.
    pub base: Offset,
    /// The segment's size. If it has changed, compaction has just written the segment, and it is skipped.
    pub size: u64,
    /// The position of the next batch.
    pub byte: u64,
    /// The state after the previous batch, if that is known.
    order: Option<OrderValidator>,
    /// The summary of the previous batch's segment up to there, unless the scrub has resumed within it.
    pub(crate) summary: Option<Summary>,
}

/// What the steps have seen of a segment since its first batch.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Summary {
    base: Offset,
    /// The number of the log's truncations before the first step.
    truncations: u64,
    pub(crate) digest: Digest,
    indexes: IndexMatch,
    /// The first batch whose leader epoch differs from the checkpoint.
    pub(crate) other_epoch: Option<Offset>,
    /// For the active segment: what its files had at the first step.
    written: Option<SealedSegment>,
}

impl ScrubPosition {
    /// The position of a batch.
    pub fn new(base: Offset, size: u64, byte: u64) -> ScrubPosition {
        ScrubPosition { base, size, byte, order: None, summary: None }
    }
}

/// A defect that a step has found.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{cause}")]
pub struct Evidence {
    /// Its kind.
    pub defect: Defect,
    /// The first offset that it may affect.
    pub offset: Offset,
    /// The file, and a description.
    pub cause: String,
}

/// Why a step has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScrubError {
    /// The segment has a defect, unless the log has changed meanwhile.
    #[error(transparent)]
    Found(Evidence),
    /// The failure says nothing against this copy of the segment.
    #[error(transparent)]
    Other(ReadError),
}

/// A planned step. Holds no data.
pub struct ScrubStep<D: Disk> {
    pub(crate) view: LogView<D>,
    pub(crate) segment: SealedSegment,
    pub(crate) next_base: Offset,
    pub(crate) epochs: LeaderEpochCache,
    from: ScrubPosition,
    /// Whether Apache Kafka's cleaner may have left a gap before the next segment.
    pub(crate) may_end_early: bool,
    /// Whether the batches' leader epochs may differ from the checkpoint.
    pub(crate) may_differ_in_epochs: bool,
}

impl<D: Disk> Log<D> {
    /// Plans the step at `at`. `None` if no further fsynced, sealed segment starts below `until`.
    pub fn scrub(&self, at: ScrubPosition, until: Offset) -> Option<ScrubStep<D>> {
        let view = self.view().with_damaged_segments();
        let (segment, next_base) = view.sealed_from(at.base).find(|(segment, next_base)| {
            let is_next = segment.base > at.base
                || (segment.base == at.base && (at.byte == 0 || segment.size == at.size));
            is_next && *next_base > self.start
        })?;
        let SealedSegment { base, size, .. } = segment;
        let summary =
            Some(Summary { base, truncations: self.durability.truncations(), ..Summary::default() });
        let is_begun = base == at.base && at.byte > 0;
        (base < until && next_base <= self.recovery_point()).then(|| ScrubStep {
            view,
            segment,
            next_base,
            epochs: self.epochs.clone(),
            from: if is_begun { at } else { ScrubPosition { summary, ..ScrubPosition::new(base, size, 0) } },
            may_end_early: next_base <= self.clean_to() && segment.defect != Some(Defect::Gap),
            may_differ_in_epochs: self.list.epochs_differ,
        })
    }

    /// Plans the step at `at` in the active segment, of which it verifies what the files had at the first
    /// step. `None` if nothing is left.
    pub fn scrub_active(&self, at: ScrubPosition) -> Option<ScrubStep<D>> {
        let (base, truncations) = (self.active.base, self.durability.truncations());
        let size = self.active.size - self.buffered_bytes();
        let written = SealedSegment { size, digest: None, ..self.active.on_file() };
        let is_begun = at.base == base
            && at.byte > 0
            && at.size <= size
            && at.summary.is_none_or(|it| it.truncations == truncations);
        let summary = Some(Summary { base, truncations, written: Some(written), ..Summary::default() });
        let from = if is_begun { at } else { ScrubPosition { summary, ..ScrubPosition::new(base, size, 0) } };
        (at.base <= base && size > 0 && self.start < self.end.0).then(|| ScrubStep {
            view: self.view(),
            segment: from.summary.and_then(|it| it.written).unwrap_or(written),
            next_base: self.end.0,
            epochs: self.epochs.clone(),
            from,
            may_end_early: true,
            may_differ_in_epochs: self.list.epochs_differ,
        })
    }

    /// If a step has finished a segment and returned `at`, adopts the checksum that it has computed. The log
    /// knows none for a segment that another process has begun.
    pub fn record_scrubbed(&mut self, at: ScrubPosition) {
        if let Some(Summary { base, truncations, digest, .. }) = at.summary
            && base < at.base
            && truncations == self.durability.truncations()
            && let Ok(index) = self.sealed.binary_search_by_key(&base, |segment| segment.base)
            && self.sealed[index].digest.is_none()
        {
            Arc::make_mut(&mut self.sealed)[index].digest = Some(digest);
            self.list.is_stale = true;
        }
    }
}

impl<D: Disk> ScrubStep<D> {
    /// Where the step begins.
    pub fn position(&self) -> ScrubPosition {
        self.from
    }

    /// Whether the step is in the active segment.
    pub fn is_active(&self) -> bool {
        self.segment.base == self.view.active_base
    }

    /// Accepts a gap before the next segment, unless it is a known defect. A truncation discards the record
    /// of how far a log is compacted.
    pub fn allow_gap(&mut self) {
        self.may_end_early = self.segment.defect != Some(Defect::Gap);
    }

    /// Verifies about `max_bytes`, and at least one batch. Returns the next position and the bytes verified.
    pub async fn run(self, max_bytes: usize) -> Result<(ScrubPosition, u64), ScrubError> {
        let mut at = self.from;
        self.advance(&mut at, max_bytes).await?;
        Ok((if self.is_at_end(&at) { self.finish(at)? } else { at }, at.byte - self.from.byte))
    }

    /// Recovery may have moved the batches from `next_base` on to the next segment.
    pub(crate) fn is_at_end(&self, at: &ScrubPosition) -> bool {
        at.byte >= at.size || self.offset(at) >= self.next_base
    }

    fn offset(&self, at: &ScrubPosition) -> Offset {
        at.order.map_or(at.base, |order| order.expected)
    }

    /// Verifies the next batches, and returns them.
    pub(crate) async fn advance(
        &self,
        at: &mut ScrubPosition,
        max_bytes: usize,
    ) -> Result<Vec<LocatedBatch>, ScrubError> {
        let file = self.view.open(at.base).await.map_err(|error| self.classify(error, at))?;
        let len = file.len().await.map_err(|error| self.classify(error.into(), at))?;
        if len < at.size || (len > at.size && !self.is_active()) {
            let cause = format!("the file has {len} bytes instead of {}", at.size);
            return Err(self.found(Defect::OtherContent, at.base, cause));
        }
        let batches = self.read(&file, at, max_bytes).await.map_err(|error| self.classify(error, at))?;
        drop(file);
        if let Some(summary) = &mut at.summary {
            self.summarize(summary, &batches).await.map_err(ScrubError::Other)?;
        }
        Ok(batches)
    }

    async fn read(
        &self,
        file: &D::File,
        at: &mut ScrubPosition,
        max_bytes: usize,
    ) -> Result<Vec<LocatedBatch>, ReadError> {
        let (ScrubPosition { base, size, byte: start, .. }, step) = (*at, max_bytes.max(HEADER_LEN) as u64);
        let chunk = file.read_once(start, size.saturating_sub(start).min(step) as usize).await?;
        let mut batches = Vec::new();
        while !self.is_at_end(at) {
            let position = at.byte;
            let corrupt = |flaw| ReadError::Corrupt {
                path: segment_file(&self.view.dir, base, names::LOG),
                position,
                flaw,
            };
            let rest = chunk.get((position - start) as usize..).unwrap_or_default();
            let header = BatchHeader::parse(rest);
            if position > start
                && (rest.len() < HEADER_LEN || header.is_ok_and(|it| it.total_len() > rest.len()))
            {
                break;
            }
            let header = match header {
                Ok(header) => header,
                Err(error) => return Err(corrupt(old_format::classify(file, position, rest, error).await?)),
            };
            let (needed, have) = (header.total_len(), (size - position) as usize);
            if needed > have {
                return Err(corrupt(InvalidBatch::Batch(BatchError::Truncated { needed, have })));
            }
            let (end, mut computed) =
                (position + needed as u64, crc32c(&rest[CRC_COVERS_FROM..needed.min(rest.len())]));
            for at in (position + rest.len() as u64..end).step_by(step as usize) {
                computed = crc32c_append(computed, &file.read_once(at, (end - at).min(step) as usize).await?);
            }
            if computed != header.crc {
                let mismatch = BatchError::CrcMismatch { stored: header.crc, computed };
                return Err(corrupt(InvalidBatch::Batch(mismatch)));
            }
            if header.next_offset() > self.next_base {
                return Err(corrupt(InvalidBatch::Offset {
                    found: self.next_base,
                    expected: header.next_offset(),
                }));
            }
            at.order.get_or_insert(OrderValidator::new(base)).admit(&header, position).map_err(corrupt)?;
            at.byte = end;
            batches.push(LocatedBatch { header, position });
        }
        Ok(batches)
    }

    async fn summarize(&self, summary: &mut Summary, batches: &[LocatedBatch]) -> Result<(), ReadError> {
        let (first, SealedSegment { offset_entries, time_entries, .. }) = (summary.indexes, self.segment);
        let offsets = self.entries::<OffsetEntry>(first.offsets, batches.len(), offset_entries).await?;
        let times = self.entries::<TimeEntry>(first.times, batches.len(), time_entries).await?;
        for LocatedBatch { header, position } in batches {
            summary.digest.add(header);
            let offset = offsets.get(summary.indexes.offsets - first.offsets).copied();
            let time = times.get(summary.indexes.times - first.times).copied();
            summary.indexes.add(header, *position, (offset, time));
            if !self.epochs.agrees_with(header) {
                summary.other_epoch.get_or_insert(header.base_offset);
            }
        }
        Ok(())
    }

    /// Up to `count` entries from `first` on, of an index that has `all`. None if it is missing or
    /// unreadable.
    async fn entries<E: IndexEntry>(
        &self,
        first: usize,
        count: usize,
        all: u32,
    ) -> Result<Vec<E>, ReadError> {
        let (base, count) = (self.segment.base, count.min((all as usize).saturating_sub(first)));
        let file = if count > 0 { self.view.index::<E>(base).await? } else { None };
        let Some(file) = file else { return Ok(Vec::new()) };
        match file.read_at((first * E::LEN) as u64, count * E::LEN).await {
            Err(DiskError { kind: DiskErrorKind::Unreadable, .. }) => Ok(Vec::new()),
            bytes => Ok(bytes?.chunks_exact(E::LEN).map(|entry| E::decode(base, entry)).collect()),
        }
    }

    /// Checks the segment as a whole, after its last batch. Returns the start of the next one.
    pub(crate) fn finish(&self, at: ScrubPosition) -> Result<ScrubPosition, ScrubError> {
        let (SealedSegment { base, digest, offset_entries, time_entries, .. }, end) =
            (self.segment, self.offset(&at));
        if digest.is_none() && !self.may_end_early && (1..GAP_MIN).contains(&(self.next_base.0 - end.0)) {
            let cause = format!("the batches end at offset {end} instead of {}", self.next_base);
            return Err(self.found(Defect::Gap, end, cause));
        }
        if let Some(Summary { digest: computed, indexes, other_epoch, .. }) = at.summary {
            if digest.is_some_and(|listed| listed != computed) {
                let cause = "the checksum of the batch headers differs from the segment list";
                return Err(self.found(Defect::OtherContent, base, cause));
            }
            if let Some(offset) = other_epoch.filter(|_| digest.is_none() && !self.may_differ_in_epochs) {
                let cause = format!("the leader epoch at offset {offset} differs from the checkpoint");
                return Err(self.found(Defect::OtherEpoch, offset, cause));
            }
            let all = (offset_entries as usize, time_entries as usize);
            if (indexes.offsets, indexes.times) != all || (indexes.lacks_highest && !self.is_active()) {
                let cause = "an index is missing or unreadable, or does not match the batches";
                return Err(self.found(Defect::InvalidIndex, base, cause));
            }
        }
        // The digest of a part of the active segment must not reach the list.
        let summary = at.summary.filter(|_| !self.is_active());
        Ok(ScrubPosition { summary, ..ScrubPosition::new(self.next_base, 0, 0) })
    }

    fn found(&self, defect: Defect, offset: Offset, cause: impl Display) -> ScrubError {
        let path = segment_file(&self.view.dir, self.segment.base, names::LOG);
        ScrubError::Found(Evidence { defect, offset, cause: format!("{}: {cause}", path.display()) })
    }

    fn classify(&self, error: ReadError, at: &ScrubPosition) -> ScrubError {
        match error.defect() {
            Some(Defect::Missing) => self.found(Defect::Missing, at.base, "the file is missing"),
            Some(defect) => {
                ScrubError::Found(Evidence { defect, offset: self.offset(at), cause: error.to_string() })
            }
            None => ScrubError::Other(error),
        }
    }
}

#[cfg(test)]
#[path = "scrub_test.rs"]
mod tests;
