//! One compaction pass over a log. It reads the dirty range to find the last offset of each key, then copies
//! the segments up to there, group by group, without the superseded records.
//!
//! ```text
//! start            clean          from      dirty      mapped        up_to        active segment
//!   |───────────────────────────────|────────────────────|─────────────|──────────────────────▶
//!   |────────────── copied, group by group ──────────────|  the next pass, if the map was full
//! ```
//!
//! Appends and reads continue meanwhile. The [`Host`] throttles the I/O and swaps each group into the log.
//! Truncating or closing the log cancels the cleaning, and anything that it read afterwards is discarded.

use super::filter::{Filter, LastBatches, Retained, Skipped, emptied};
use super::groups::{Source, groups};
use super::offset_map::OffsetMap;
use super::target::GroupWriter;
use super::transactions::{TransactionChanges, Transactions};
use super::{CleanerError, DedupeBuffer};
use crate::batch_scanner::{BatchScanner, InvalidBatch, OrderValidator, ScanStep};
use crate::names::{self, segment_file};
use crate::read::ReadError;
use crate::segment_list::format::Digest;
use crate::swap::{Origin, Replacement};
use crate::view::LogView;
use crate::{AbortedTransactions, LogConfig};
use bytes::Bytes;
use model::{Offset, Timestamp};
use records::batch::{BatchError, BatchHeader, records};
use runtime::{Disk, DiskError};
use std::collections::BTreeSet;
use std::future::Future;
use sync::Generation;

/// The callbacks that a cleaning needs from its caller.
pub trait Host<D: Disk>: Send {
    /// Reports that `bytes` bytes were read or written. The future may wait, to throttle the cleaning.
    /// Returning false cancels it.
    fn moved(&mut self, bytes: u64) -> impl Future<Output = bool> + Send;

    /// Swaps new segments into the log, starting with [`crate::Log::begin_swap`]. Returns
    /// [`CleanerError::Over`] if the log rejects the swap, and [`CleanerError::Failed`] if the swap fails
    /// after it has begun.
    fn replace(
        &mut self,
        replacement: Replacement<D>,
    ) -> impl Future<Output = Result<(), CleanerError>> + Send;

    /// Reports the first batch that the cleaning could not compact, and after which it kept all tombstones.
    fn skipped(&mut self, _batch: Skipped) {}
}

/// The parameters of a cleaning.
#[derive(Clone, Copy, Debug)]
pub struct CleanerParams {
    /// The wall clock.
    pub now: Timestamp,
    /// `delete.retention.ms`: how long a tombstone is kept after its first cleaning.
    pub delete_retention_ms: i64,
    /// The memory limit of the offset map.
    pub memory: DedupeBuffer,
    /// An unpredictable seed for the offset map's hash.
    pub secret: u64,
}

/// The result of a cleaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// The offset below which the log is now clean.
    pub to: Offset,
    /// Bytes of batches that were read for copying.
    pub read: u64,
    /// Bytes of batches that were retained.
    pub written: u64,
}

/// A planned cleaning, with the log state that it needs.
pub struct Cleaning<D: Disk> {
    pub(super) view: LogView<D>,
    pub(super) config: LogConfig,
    /// The log start offset.
    pub(super) start: Offset,
    /// The first dirty offset.
    pub(super) from: Offset,
    /// The end offset of the last cleanable segment.
    pub(super) up_to: Offset,
    pub(super) last_batches: LastBatches,
    pub(super) aborted: AbortedTransactions,
    /// The markers of aborted transactions that only the files of the transaction index still have.
    pub(super) aborted_in_files: BTreeSet<Offset>,
    /// Whether segments below the log start offset still exist. The cleaning does not read them.
    pub(super) has_deleted_segments: bool,
    /// Current until the log is truncated or closed.
    pub(super) generation: Generation,
    pub(super) keeps_tombstones: bool,
}

impl<D: Disk> Cleaning<D> {
    /// Keeps all tombstones and transaction markers, because another replica may still need them.
    pub fn keep_tombstones(&mut self) {
        self.keeps_tombstones = true;
    }

    /// Runs the cleaning. The caller must then call [`crate::Log::end_cleaning`], whatever the result.
    pub async fn run(self, params: CleanerParams, host: &mut impl Host<D>) -> Result<Cleaned, CleanerError> {
        let mut last_batches = self.last_batches.clone();
        let in_files = self.aborted_in_files.clone();
        let transactions = Transactions::new(&self.aborted, in_files, self.up_to, self.has_deleted_segments);
        let (map, mapped) = self.build_offset_map(&params, &transactions, &mut last_batches, host).await?;
        let sources: Vec<Source> =
            self.view.sealed_from(self.start).take_while(|(segment, _)| segment.base < mapped).collect();
        let mut filter = Filter::new(map, mapped, last_batches, params.now, params.delete_retention_ms)
            .dirty_from(self.from)
            .with_transactions(transactions)
            .keeping_tombstones(self.keeps_tombstones);
        let mut cleaned = Cleaned { to: mapped, ..Cleaned::default() };
        for group in groups(&sources, &self.config) {
            let mut target = GroupWriter::new(&self.view, &self.config, group);
            let copied = self.copy(group, &mut filter, &mut target, host).await;
            let changes = filter.take_transaction_changes();
            let done = match copied {
                Ok(changed) if changed || !changes.emptied.is_empty() => {
                    self.replace(&mut target, changes, host).await
                }
                unchanged => unchanged,
            };
            (cleaned.read, cleaned.written) = (cleaned.read + target.read, cleaned.written + target.written);
            match done {
                Ok(true) => {}
                // Leave the files for recovery at the next start, because the swap may already be committed.
                Err(CleanerError::Failed(_)) => {}
                _ => target.discard().await.map_err(CleanerError::Failed)?,
            }
            done?;
        }
        if let Some(batch) = filter.skipped() {
            host.skipped(batch);
        }
        Ok(cleaned)
    }

    /// Builds the offset map of the dirty range. Also returns the offset up to which all keys fitted.
    async fn build_offset_map(
        &self,
        params: &CleanerParams,
        transactions: &Transactions,
        last_batches: &mut LastBatches,
        host: &mut impl Host<D>,
    ) -> Result<(OffsetMap, Offset), CleanerError> {
        let mut map = OffsetMap::new(params.memory, (self.up_to.0 - self.from.0) as u64, params.secret);
        let dirty = self.view.sealed_from(self.from).take_while(|(segment, _)| segment.base < self.up_to);
        for source in dirty {
            let mut batches = SegmentReader::open(self, source).await?;
            while let Some((header, batch)) = batches.next().await? {
                check_cancelled(host.moved(batch.len() as u64).await)?;
                last_batches.update(&header);
                if header.last_offset() < self.from || header.is_control() || transactions.is_aborted(&header)
                {
                    continue;
                }
                let all = records(&batch);
                // An unreadable batch is kept (see `filter`) and supersedes no record.
                if all.clone().any(|record| record.is_err()) {
                    continue;
                }
                for record in all.flatten() {
                    if let Some(key) = &record.key
                        && record.offset >= self.from
                        && !map.put(key, record.offset)
                    {
                        return Ok((map, record.offset));
                    }
                }
            }
        }
        Ok((map, self.up_to))
    }

    /// Copies the retained records of a group. Returns whether the result differs from the original.
    async fn copy(
        &self,
        group: &[Source],
        filter: &mut Filter,
        target: &mut GroupWriter<'_, D>,
        host: &mut impl Host<D>,
    ) -> Result<bool, CleanerError> {
        let mut changed = group.len() > 1;
        // The latest batch, if it was removed.
        let mut removed: Option<BatchHeader> = None;
        for source in group {
            let mut batches = SegmentReader::open(self, *source).await?;
            while let Some((header, batch)) = batches.next().await? {
                changed |= removed.take().is_some();
                let before = target.written;
                match filter.filter_batch(&header, &batch).map_err(|error| batches.corrupt(error))? {
                    Retained::Whole => target.push(&header, &batch).await.map_err(CleanerError::of_write)?,
                    Retained::Part(part) => {
                        changed = true;
                        target.push_rebuilt(&part).await.map_err(CleanerError::of_write)?;
                    }
                    Retained::Nothing => removed = Some(header),
                }
                target.read += batch.len() as u64;
                check_cancelled(host.moved(batch.len() as u64 + target.written - before).await)?;
            }
        }
        if let Some(header) = removed {
            // Keep an empty batch so that the segment ends at the next one's base offset. Recovery would
            // treat a gap as lost data.
            changed |= header.record_count > 0;
            target.push_rebuilt(&emptied(&header)).await.map_err(CleanerError::of_write)?;
        }
        Ok(changed)
    }

    async fn replace(
        &self,
        target: &mut GroupWriter<'_, D>,
        transactions: TransactionChanges,
        host: &mut impl Host<D>,
    ) -> Result<bool, CleanerError> {
        let new = target.finish().await.map_err(CleanerError::of_write)?;
        let old = target.group.iter().map(|(segment, _)| *segment).collect();
        let (origin, generation) = (Origin::Compaction, self.generation.clone());
        host.replace(Replacement { old, new, origin, transactions, generation }).await?;
        Ok(true)
    }

    /// Classifies a read error. After a truncation or close, it only means that the cleaning was cancelled.
    fn read_error(&self, error: ReadError) -> CleanerError {
        match error {
            _ if !self.generation.is_current() => CleanerError::Over,
            ReadError::Disk(error) if error.is_shortage() => CleanerError::Full(error),
            error => CleanerError::Unreadable(error),
        }
    }
}

fn check_cancelled(should_continue: bool) -> Result<(), CleanerError> {
    if should_continue { Ok(()) } else { Err(CleanerError::Over) }
}

/// Reads and validates the batches of a segment.
struct SegmentReader<'a, D: Disk> {
    cleaning: &'a Cleaning<D>,
    base: Offset,
    next_base: Offset,
    scanner: BatchScanner<D::File>,
    order: OrderValidator,
    /// The position of the latest batch.
    position: u64,
    /// The digest of the batches so far, and that of the whole segment if it is known.
    digests: (Digest, Option<Digest>),
}

impl<'a, D: Disk> SegmentReader<'a, D> {
    async fn open(cleaning: &'a Cleaning<D>, (segment, next_base): Source) -> Result<Self, CleanerError> {
        let base = segment.base;
        let opened = cleaning.view.open_by_name(base).await;
        let file = opened.map_err(|error| cleaning.read_error(cleaning.view.open_error(error)))?;
        let scanner = BatchScanner::new(file, 0, segment.size);
        Ok(SegmentReader {
            cleaning,
            base,
            next_base,
            scanner,
            order: OrderValidator::new(base),
            position: 0,
            digests: (Digest::default(), segment.digest),
        })
    }

    async fn next(&mut self) -> Result<Option<(BatchHeader, Bytes)>, CleanerError> {
        if !self.cleaning.generation.is_current() {
            return Err(CleanerError::Over);
        }
        let failed = |error: DiskError| self.cleaning.read_error(error.into());
        self.position = self.scanner.position();
        let at = match self.scanner.next().await.map_err(failed)? {
            ScanStep::Batch(at) if at.header.base_offset >= self.next_base => return self.end(),
            ScanStep::Batch(at) => at,
            ScanStep::End => return self.end(),
            ScanStep::InvalidBatch(defect) => return Err(self.invalid_batch(defect)),
        };
        self.order.admit(&at.header, at.position).map_err(|defect| self.invalid_batch(defect))?;
        let batch =
            self.scanner.read_verified(&at).await.map_err(failed)?.map_err(|error| self.corrupt(error))?;
        self.digests.0.add(&at.header);
        Ok(Some((at.header, batch)))
    }

    /// Checks the digest, because the new segment's digest would approve whatever is copied.
    fn end<T>(&self) -> Result<Option<T>, CleanerError> {
        match self.digests {
            (computed, Some(listed)) if computed != listed => {
                Err(self.corrupt(BatchError::CrcMismatch { stored: listed.crc, computed: computed.crc }))
            }
            _ => Ok(None),
        }
    }

    /// The error for a corrupt latest batch.
    fn corrupt(&self, error: BatchError) -> CleanerError {
        self.invalid_batch(InvalidBatch::Batch(error))
    }

    fn invalid_batch(&self, defect: InvalidBatch) -> CleanerError {
        let path = segment_file(&self.cleaning.view.dir, self.base, names::LOG);
        self.cleaning.read_error(ReadError::Corrupt { path, position: self.position, flaw: defect })
    }
}
