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

use super::filter::{Filter, Lasts, Left, Skipped, emptied};
use super::groups::{Source, groups};
use super::offset_map::OffsetMap;
use super::target::Target;
use super::{Memory, Unclean};
use crate::LogConfig;
use crate::batch_scanner::{Flaw, Order, Step, Walk};
use crate::names::{self, segment_file};
use crate::read::{ReadError, View};
use crate::swap::Replacement;
use bytes::Bytes;
use model::{Offset, Timestamp};
use records::batch::{BatchError, BatchHeader, records};
use runtime::{Disk, DiskError, DiskErrorKind};
use std::future::Future;
use std::sync::Weak;

/// The callbacks that a cleaning needs from its caller.
pub trait Host<D: Disk>: Send {
    /// Reports that `bytes` bytes were read or written. The future may wait, to throttle the cleaning.
    /// Returning false cancels it.
    fn moved(&mut self, bytes: u64) -> impl Future<Output = bool> + Send;

    /// Swaps new segments into the log, starting with [`crate::Log::begin_swap`]. Returns
    /// [`CleanerError::Over`] if the log rejects the swap, and [`CleanerError::Failed`] if the swap fails
    /// after it has begun.
    fn replace(&mut self, replacement: Replacement<D>) -> impl Future<Output = Result<(), Unclean>> + Send;

    /// Reports the first batch that the cleaning could not compact, and after which it kept all tombstones.
    fn skipped(&mut self, _batch: Skipped) {}
}

/// The parameters of a cleaning.
#[derive(Clone, Copy, Debug)]
pub struct How {
    /// The wall clock.
    pub now: Timestamp,
    /// `delete.retention.ms`: how long a tombstone is kept after its first cleaning.
    pub delete_retention_ms: i64,
    /// The memory limit of the offset map.
    pub memory: Memory,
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
    pub(super) view: View<D>,
    pub(super) config: LogConfig,
    /// The log start offset.
    pub(super) start: Offset,
    /// The first dirty offset.
    pub(super) from: Offset,
    /// The end offset of the last cleanable segment.
    pub(super) up_to: Offset,
    pub(super) lasts: Lasts,
    /// A token that expires when the log is truncated or closed.
    pub(super) alive: Weak<()>,
}

impl<D: Disk> Cleaning<D> {
    /// Runs the cleaning. The caller must then call [`crate::Log::end_cleaning`], whatever the result.
    pub async fn run(self, how: How, host: &mut impl Host<D>) -> Result<Cleaned, Unclean> {
        let mut lasts = self.lasts.clone();
        let (map, mapped) = self.map(&how, &mut lasts, host).await?;
        let sources: Vec<Source> =
            self.view.sealed_from(self.start).take_while(|(segment, _)| segment.base < mapped).collect();
        let mut filter =
            Filter::new((map, mapped), lasts, how.now, how.delete_retention_ms).dirty_from(self.from);
        let mut cleaned = Cleaned { to: mapped, ..Cleaned::default() };
        for group in groups(&sources, &self.config) {
            let mut target = Target::new(&self.view, &self.config, group);
            let done = match self.copy(group, &mut filter, &mut target, host).await {
                Ok(true) => self.replace(&mut target, host).await,
                unchanged => unchanged,
            };
            (cleaned.read, cleaned.written) = (cleaned.read + target.read, cleaned.written + target.written);
            match done {
                Ok(true) => {}
                // Leave the files for recovery at the next start, because the swap may already be committed.
                Err(Unclean::Failed(_)) => {}
                _ => target.discard().await.map_err(Unclean::Failed)?,
            }
            done?;
        }
        if let Some(batch) = filter.skipped() {
            host.skipped(batch);
        }
        Ok(cleaned)
    }

    /// Builds the offset map of the dirty range. Also returns the offset up to which all keys fitted.
    async fn map(
        &self,
        how: &How,
        lasts: &mut Lasts,
        host: &mut impl Host<D>,
    ) -> Result<(OffsetMap, Offset), Unclean> {
        let mut map = OffsetMap::new(how.memory, (self.up_to.0 - self.from.0) as u64, how.secret);
        let dirty = self.view.sealed_from(self.from).take_while(|(segment, _)| segment.base < self.up_to);
        for source in dirty {
            let mut batches = Batches::open(self, source).await?;
            while let Some((header, batch)) = batches.next().await? {
                go_on(host.moved(batch.len() as u64).await)?;
                lasts.note(&header);
                if header.last_offset() < self.from || header.is_control() || header.is_transactional() {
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
        target: &mut Target<'_, D>,
        host: &mut impl Host<D>,
    ) -> Result<bool, Unclean> {
        let mut changed = group.len() > 1;
        // The latest batch, if it was removed.
        let mut gone: Option<BatchHeader> = None;
        for source in group {
            let mut batches = Batches::open(self, *source).await?;
            while let Some((header, batch)) = batches.next().await? {
                changed |= gone.take().is_some();
                let before = target.written;
                match filter.pass(&header, &batch).map_err(|error| batches.corrupt(error))? {
                    Left::Whole => target.push(&header, &batch).await.map_err(unwritten)?,
                    Left::Part(part) => {
                        changed = true;
                        target.push_rebuilt(&part).await.map_err(unwritten)?;
                    }
                    Left::Nothing => gone = Some(header),
                }
                target.read += batch.len() as u64;
                go_on(host.moved(batch.len() as u64 + target.written - before).await)?;
            }
        }
        if let Some(header) = gone {
            // Keep an empty batch so that the segment ends at the next one's base offset. Recovery would
            // treat a gap as lost data.
            changed |= header.record_count > 0;
            target.push_rebuilt(&emptied(&header)).await.map_err(unwritten)?;
        }
        Ok(changed)
    }

    async fn replace(&self, target: &mut Target<'_, D>, host: &mut impl Host<D>) -> Result<bool, Unclean> {
        let new = target.finish().await.map_err(unwritten)?;
        let old = target.group.iter().map(|(segment, _)| *segment).collect();
        host.replace(Replacement { old, new, alive: self.alive.clone() }).await?;
        Ok(true)
    }

    /// Classifies a read error. After a truncation or close, it only means that the cleaning was cancelled.
    fn unreadable(&self, error: ReadError) -> Unclean {
        match error {
            _ if self.alive.strong_count() == 0 => Unclean::Over,
            ReadError::Disk(error) if error.kind == DiskErrorKind::NoSpace => Unclean::Full(error),
            error => Unclean::Unreadable(error),
        }
    }
}

fn go_on(wanted: bool) -> Result<(), Unclean> {
    if wanted { Ok(()) } else { Err(Unclean::Over) }
}

fn unwritten(error: DiskError) -> Unclean {
    match error.kind {
        DiskErrorKind::NoSpace => Unclean::Full(error),
        _ => Unclean::Failed(error),
    }
}

/// Reads and validates the batches of a segment.
struct Batches<'a, D: Disk> {
    cleaning: &'a Cleaning<D>,
    base: Offset,
    next_base: Offset,
    walk: Walk<D::File>,
    order: Order,
    /// The position of the latest batch.
    position: u64,
}

impl<'a, D: Disk> Batches<'a, D> {
    async fn open(cleaning: &'a Cleaning<D>, (segment, next_base): Source) -> Result<Self, Unclean> {
        let base = segment.base;
        let file =
            cleaning.view.open_by_name(base).await.map_err(|error| cleaning.unreadable(error.into()))?;
        let walk = Walk::new(file, 0, segment.size);
        Ok(Batches { cleaning, base, next_base, walk, order: Order::new(base), position: 0 })
    }

    async fn next(&mut self) -> Result<Option<(BatchHeader, Bytes)>, Unclean> {
        if self.cleaning.alive.strong_count() == 0 {
            return Err(Unclean::Over);
        }
        let failed = |error: DiskError| self.cleaning.unreadable(error.into());
        self.position = self.walk.position();
        let at = match self.walk.next().await.map_err(failed)? {
            Step::Batch(at) if at.header.base_offset >= self.next_base => return Ok(None),
            Step::Batch(at) => at,
            Step::End => return Ok(None),
            Step::Flaw(flaw) => return Err(self.flawed(flaw)),
        };
        self.order.admit(&at.header, at.position).map_err(|flaw| self.flawed(flaw))?;
        let batch = self.walk.checked(&at).await.map_err(failed)?.map_err(|error| self.corrupt(error))?;
        Ok(Some((at.header, batch)))
    }

    /// The error for a corrupt latest batch.
    fn corrupt(&self, error: BatchError) -> Unclean {
        self.flawed(Flaw::Batch(error))
    }

    fn flawed(&self, flaw: Flaw) -> Unclean {
        let path = segment_file(&self.cleaning.view.dir, self.base, names::LOG);
        self.cleaning.unreadable(ReadError::Corrupt { path, position: self.position, flaw })
    }
}
