//! One cleaning of one log: the dirty part is read for the last offset of each key, then everything up to there is copied
//! without what those replace, group by group.
//!
//! ```text
//! start            clean          from      dirty      mapped        up_to        active segment
//!   |───────────────────────────────|────────────────────|─────────────|──────────────────────▶
//!   |────────────── copied, group by group ───────────────|  the next round, if the map was full
//! ```
//!
//! The log goes on meanwhile, and so do those who read it. Whoever runs the cleaning paces it, and has the log put each group in its
//! place. When the log is cut, or let go of, the cleaning is over; what it has read since counts for nothing.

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

/// What a cleaning asks of whoever runs it.
pub trait Host<D: Disk>: Send {
    /// So many bytes have been read or written. The answer may take as long as they should have taken; false ends the cleaning.
    fn moved(&mut self, bytes: u64) -> impl Future<Output = bool> + Send;

    /// Has the log put new segments in the place of old ones: [`crate::Log::begin_swap`] and what follows. [`Unclean::Over`] when it
    /// takes none any more, [`Unclean::Failed`] when it has begun to.
    fn replace(&mut self, replacement: Replacement<D>) -> impl Future<Output = Result<(), Unclean>> + Send;

    /// Reports the first batch that the cleaning could not compact, and after which it kept all tombstones.
    fn skipped(&mut self, _batch: Skipped) {}
}

/// How a log is cleaned.
#[derive(Clone, Copy, Debug)]
pub struct How {
    /// The wall clock.
    pub now: Timestamp,
    /// `delete.retention.ms`: how long a tombstone stays that is cleaned for the first time.
    pub delete_retention_ms: i64,
    /// What the offsets of keys may take.
    pub memory: Memory,
    /// Any number that nobody can guess.
    pub secret: u64,
}

/// What a cleaning has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// Everything below is clean.
    pub to: Offset,
    /// Bytes of batches that were read to be copied, and those that were left.
    pub read: u64,
    /// See `read`.
    pub written: u64,
}

/// A cleaning that has been planned, and what of the log it needs.
pub struct Cleaning<D: Disk> {
    pub(super) view: View<D>,
    pub(super) config: LogConfig,
    /// The log's first offset.
    pub(super) start: Offset,
    /// Everything below is clean.
    pub(super) from: Offset,
    /// Where a segment ends that is the last one that may be cleaned.
    pub(super) up_to: Offset,
    pub(super) lasts: Lasts,
    /// Dead when the log is not what it was.
    pub(super) alive: Weak<()>,
}

impl<D: Disk> Cleaning<D> {
    /// Cleans. Whatever comes of it, the log must be told: [`crate::Log::end_cleaning`].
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
                // What a failure has left is for the next start: part of it may count already.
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

    /// The last offset of each key of the dirty part, and how far there was room for all keys.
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
                // What can't be read stays, see `filter`: it takes the place of nothing.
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

    /// Copies what is left of a group. Whether that is anything else than what was there.
    async fn copy(
        &self,
        group: &[Source],
        filter: &mut Filter,
        target: &mut Target<'_, D>,
        host: &mut impl Host<D>,
    ) -> Result<bool, Unclean> {
        let mut changed = group.len() > 1;
        // The last batch, if it is gone.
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
            // A segment ends where the next one begins, or recovery takes what lies between for lost.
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

    /// What was read of a log that is not what it was is no news of it.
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

/// The batches of a segment, each of them checked.
struct Batches<'a, D: Disk> {
    cleaning: &'a Cleaning<D>,
    base: Offset,
    next_base: Offset,
    walk: Walk<D::File>,
    order: Order,
    /// Of the batch that came last.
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

    /// The batch that came last is not what it should be.
    fn corrupt(&self, error: BatchError) -> Unclean {
        self.flawed(Flaw::Batch(error))
    }

    fn flawed(&self, flaw: Flaw) -> Unclean {
        let path = segment_file(&self.cleaning.view.dir, self.base, names::LOG);
        self.cleaning.unreadable(ReadError::Corrupt { path, position: self.position, flaw })
    }
}
