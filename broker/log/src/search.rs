//! Finds records by timestamp (ListOffsets). Like every read, a search runs outside the log's task.
//!
//! A search streams through the records of a batch, within the limits that a leader applies to produced
//! batches. A log of an earlier release may hold a batch that cannot be read. Its first offset is then the
//! result: a consumer that starts there misses nothing, whereas an error would fail every search for an
//! earlier time too.

use crate::batch_scanner::{BatchScanner, InvalidBatch, ScanStep};
use crate::names::{self, segment_file};
use crate::offset_index::SearchStart;
use crate::read::ReadError;
use crate::scan::{self, STORED_LIMITS};
use crate::time_index::TimeEntry;
use crate::view::LogView;
use crate::{Log, index};
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchError, BatchHeader, Compression};
use records::compression::{CompressionError, DecodeLimits};
use runtime::{Disk, File};
use std::ops::ControlFlow;

/// A record found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimedOffset {
    /// The record's timestamp, or the batch's max timestamp if its records are unreadable.
    pub timestamp: Timestamp,
    /// The record's offset, or an earlier offset of the same batch if its records are unreadable.
    pub offset: Offset,
    /// The leader epoch of the batch.
    pub epoch: LeaderEpoch,
}

/// A planned search. Holds no data.
pub struct TimestampSearch<D: Disk> {
    view: LogView<D>,
    /// The timestamp to find. `None` means the max timestamp of the log.
    target: Option<Timestamp>,
    from: Offset,
    /// The highest timestamp of the active segment.
    active_highest: Option<TimeEntry>,
    /// The starting point if the search reaches the active segment.
    active_start: ActiveStart,
}

/// The starting point of a timestamp search in the active segment.
#[derive(Clone, Copy)]
enum ActiveStart {
    /// Start at the batch with this offset, from this offset index position.
    At(Offset, SearchStart),
    /// Search the index files, given the entry counts of the time index and the offset index.
    InFiles(u32, u32),
}

/// The remaining decompression budget of a search.
struct Budget {
    limits: DecodeLimits,
    /// Whether the limit on decompressed bytes covers all batches together. Otherwise it applies to each.
    is_total: bool,
    is_exceeded: bool,
}

impl<D: Disk> Log<D> {
    /// Plans a search, without I/O, for the first record at or above the log start offset whose timestamp is
    /// `target` or later.
    pub fn offset_for_timestamp(&self, target: Timestamp) -> TimestampSearch<D> {
        self.plan_search(Some(target))
    }

    /// Plans a search, without I/O, for the first record with the max timestamp (KIP-734). As in Kafka, it
    /// finds nothing if that record is below the log start offset in a segment that still exists.
    pub fn max_timestamp(&self) -> TimestampSearch<D> {
        self.plan_search(None)
    }

    fn plan_search(&self, target: Option<Timestamp>) -> TimestampSearch<D> {
        let indexes = &self.active.indexes;
        let highest = indexes.highest;
        let wanted = target.or(highest.map(|highest| highest.timestamp)).unwrap_or(Timestamp::NONE);
        let within = indexes.times.tail().partition_point(|entry| entry.timestamp <= wanted);
        let active_start = match within.checked_sub(1).map(|index| indexes.times.tail()[index]) {
            Some(entry) => ActiveStart::At(entry.offset, indexes.offsets.start_for(entry.offset)),
            None => ActiveStart::InFiles(indexes.times.persisted(), indexes.offsets.persisted()),
        };
        TimestampSearch { view: self.view(), target, from: self.start, active_highest: highest, active_start }
    }
}

impl<D: Disk> TimestampSearch<D> {
    /// Runs the search. Returns `None` if no record has such a timestamp.
    pub async fn read(self) -> Result<Option<TimedOffset>, ReadError> {
        self.run().await
    }

    /// As [`TimestampSearch::read`], without consuming the search.
    pub async fn run(&self) -> Result<Option<TimedOffset>, ReadError> {
        self.search(&mut Budget { limits: STORED_LIMITS, is_total: false, is_exceeded: false }).await
    }

    /// As [`TimestampSearch::run`], but returns `None` if the search needs more than `limits` in total.
    pub async fn run_within(&self, limits: DecodeLimits) -> Option<Result<Option<TimedOffset>, ReadError>> {
        let mut budget = Budget { limits, is_total: true, is_exceeded: false };
        let found = self.search(&mut budget).await;
        (!budget.is_exceeded).then_some(found)
    }

    async fn search(&self, budget: &mut Budget) -> Result<Option<TimedOffset>, ReadError> {
        let target = match self.target {
            Some(target) => target,
            None => match self.highest().await? {
                Some(highest) => highest,
                None => return Ok(None),
            },
        };
        for (segment, next_base) in self.view.sealed_from(self.from) {
            let (base, entries) = (segment.base, segment.time_entries);
            let last = self.view.last::<TimeEntry>(base, entries).await?;
            if last.is_some_and(|last| last.timestamp < target) {
                continue;
            }
            let file = self.view.open(base).await?;
            let start = self.start_on_files(base, target, entries, segment.offset_entries).await?;
            let scanner = BatchScanner::new(file, start, segment.size);
            if let Some(found) = self.scan(scanner, base, next_base, target, budget).await? {
                return Ok(Some(found));
            }
        }
        if self.active_highest.is_none_or(|highest| highest.timestamp < target) {
            return Ok(None);
        }
        let base = self.view.active_base;
        let start = match self.active_start {
            ActiveStart::At(offset, start) => {
                self.view.find(base, start, offset).await?.map_or(0, |entry| entry.position.into())
            }
            ActiveStart::InFiles(times, offsets) => self.start_on_files(base, target, times, offsets).await?,
        };
        let scanner = BatchScanner::new(self.view.active_segment().await?, start, self.view.active_size);
        self.scan(scanner, base, Offset(i64::MAX), target, budget).await
    }

    async fn highest(&self) -> Result<Option<Timestamp>, ReadError> {
        let mut highest = self.active_highest.map(|entry| entry.timestamp);
        for (segment, _) in self.view.sealed_from(self.from) {
            let (base, entries) = (segment.base, segment.time_entries);
            let last = self.view.last::<TimeEntry>(base, entries).await?;
            highest = highest.max(last.map(|last| last.timestamp));
        }
        Ok(highest)
    }

    /// The position of a batch at or before the first one with a timestamp of `target` or later.
    async fn start_on_files(
        &self,
        base: Offset,
        target: Timestamp,
        times: u32,
        offsets: u32,
    ) -> Result<u64, ReadError> {
        let below = |entry: &TimeEntry| entry.timestamp <= target;
        let file = if times > 0 { self.view.index::<TimeEntry>(base).await? } else { None };
        let entry = index::partition_of(file, base, times, below).await?.1;
        let Some(entry) = entry else { return Ok(0) };
        let start = self.view.find(base, SearchStart::InFile(offsets), entry.offset).await?;
        Ok(start.map_or(0, |entry| entry.position.into()))
    }

    async fn scan(
        &self,
        mut scanner: BatchScanner<impl File>,
        base: Offset,
        next_base: Offset,
        target: Timestamp,
        budget: &mut Budget,
    ) -> Result<Option<TimedOffset>, ReadError> {
        let mut expected = base;
        let corrupt = |position, flaw| ReadError::Corrupt {
            path: segment_file(&self.view.dir, base, names::LOG),
            position,
            flaw,
        };
        while expected < next_base {
            let at = match scanner.next().await? {
                ScanStep::Batch(at) if at.header.base_offset >= next_base => break,
                ScanStep::Batch(at) => at,
                ScanStep::End => break,
                ScanStep::InvalidBatch(_) if scanner.started_at_bad_position() => {
                    scanner.restart();
                    continue;
                }
                ScanStep::InvalidBatch(flaw) => return Err(corrupt(scanner.position(), flaw)),
            };
            expected = at.header.next_offset();
            if at.header.max_timestamp < target || at.header.last_offset() < self.from {
                continue;
            }
            let batch = scanner
                .read_verified(&at)
                .await?
                .map_err(|error| corrupt(at.position, InvalidBatch::Batch(error)))?;
            if let Some(found) = self.find_in_batch(&at.header, &batch, target, budget).await {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The first record of a batch with a timestamp of `target` or later.
    async fn find_in_batch(
        &self,
        header: &BatchHeader,
        batch: &[u8],
        target: Timestamp,
        budget: &mut Budget,
    ) -> Option<TimedOffset> {
        let mut found = None;
        let scanned = scan::records(header, batch, budget.limits, |record| {
            // An earlier release may have stored offset deltas that lie outside the batch.
            let delta = record.offset_delta.clamp(0, header.last_offset_delta);
            let offset = header.base_offset.plus(i64::from(delta));
            if record.timestamp < target || offset < self.from {
                return ControlFlow::Continue(());
            }
            found = Some(TimedOffset { timestamp: record.timestamp, offset, epoch: header.leader_epoch });
            ControlFlow::Break(())
        });
        match scanned.await {
            Ok(read) if budget.is_total && header.compression() != Compression::None => {
                budget.limits.decompressed_bytes -= read;
                found
            }
            Ok(_) => found,
            Err(error) => {
                budget.is_exceeded =
                    matches!(error, BatchError::Compression(CompressionError::TooLarge { .. }));
                Some(self.by_header(header))
            }
        }
    }

    /// The result for a batch whose records are unreadable, taken from its header.
    fn by_header(&self, header: &BatchHeader) -> TimedOffset {
        let offset = header.base_offset.max(self.from);
        TimedOffset { timestamp: header.max_timestamp, offset, epoch: header.leader_epoch }
    }
}
