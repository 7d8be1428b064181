//! Truncates a log, to remove a follower's records that its leader does not have (KIP-101).
//!
//! Before a truncation below the recovery point, the caller must durably lower the recovery point checkpoint
//! to the new log end ([`Log::end_after_truncation`]). Otherwise recovery would trust later appends without
//! validation, or would fail because the log ends below its recovery point.

use crate::Log;
use crate::batch_scanner::{BatchScanner, InvalidBatch, ScanStep};
use crate::checkpoint::non_retriable;
use crate::index::{self};
use crate::names::{self, segment_file};
use crate::offset_index::{OffsetEntry, SearchStart};
use crate::producers::replay::ReplayError;
use crate::recovery::index_mark;
use crate::segment::{ActiveSegment, SealedSegment, remove_files, remove_segment};
use crate::time_index::TimeEntry;
use model::{LogEnd, Offset};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

/// A failed truncation. The log is now marked as failed, and the caller must take its log directory offline.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TruncateError {
    /// The disk failed, now or earlier.
    Disk(DiskError),
    /// A segment is corrupt.
    Corrupt {
        /// The segment's file.
        path: PathBuf,
        /// The byte position in the file.
        position: u64,
        /// The defect. `None` if the indexes do not match the segment.
        flaw: Option<InvalidBatch>,
    },
}

impl From<DiskError> for TruncateError {
    fn from(error: DiskError) -> TruncateError {
        TruncateError::Disk(error)
    }
}

impl fmt::Display for TruncateError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TruncateError::Disk(error) => error.fmt(f),
            TruncateError::Corrupt { path, position, flaw: Some(flaw) } => {
                write!(f, "{} at byte {position}: {flaw}", path.display())
            }
            TruncateError::Corrupt { path, position, flaw: None } => {
                write!(f, "{} at byte {position}: the indexes do not match the segment", path.display())
            }
        }
    }
}

/// The end of the last batch that a truncation keeps.
pub(crate) struct TruncationPoint {
    /// The base offset of the segment.
    pub(crate) segment: Offset,
    /// The byte position in its file.
    pub(crate) position: u64,
    /// The log end offset after the truncation.
    pub(crate) end: Offset,
}

impl<D: Disk> Log<D> {
    /// The log end offset after a truncation to `to`. It is below `to` if a batch contains `to` or compaction
    /// left a gap before it. The result is never too high: on a read error it falls back to a lower offset,
    /// such as the segment's base.
    pub async fn end_after_truncation(&self, to: Offset) -> Offset {
        self.find_truncation(to).await.end
    }

    /// Finds where a truncation to `to` ends the log, or an earlier batch boundary after a read error.
    pub(crate) async fn find_truncation(&self, to: Offset) -> TruncationPoint {
        let (view, below) = (self.view(), Offset(to.0 - 1));
        let (segment, start) = match view.sealed_from(to).next() {
            Some((segment, _)) => (segment, SearchStart::InFile(segment.offset_entries)),
            None => (self.active.on_file(), self.active.indexes.offsets.start_for(below)),
        };
        let mut point = TruncationPoint { segment: segment.base, position: 0, end: segment.base.min(to) };
        let Ok(start) = view.find(segment.base, start, below).await else { return point };
        let Ok(file) = view.open_by_name(segment.base).await else { return point };
        let mut scanner =
            BatchScanner::new(file, start.map_or(0, |entry| entry.position.into()), segment.size);
        while let Ok(ScanStep::Batch(at)) = scanner.next().await
            && at.header.last_offset() < to
        {
            (point.position, point.end) = (scanner.position(), at.header.next_offset());
        }
        point
    }

    /// Durably truncates the log to `to`, or to the start of the batch that contains `to`. An outstanding
    /// sync ticket no longer advances the durable end. None may be outstanding if the log uses the journal.
    ///
    /// If the log already ends at or below `to`, this only removes epochs without records that start at or
    /// above `to` (KAFKA-10706). If the log start offset is inside a removed batch, it moves back to the end
    /// of the now empty log. As in Kafka, a truncation below the first segment resets the log to `to`.
    pub async fn truncate(&mut self, to: Offset) -> Result<LogEnd, TruncateError> {
        if let Some(failure) = self.durability.failure() {
            return Err(TruncateError::Disk(failure.clone()));
        }
        assert!(to >= self.start, "truncated to {to}, below the start {}", self.start);
        assert!(!self.removing, "truncated during a segment removal");
        self.compaction.truncated(to);
        if to < self.first_base().min(self.end.0) {
            // The first batch has followed a gap too wide for an index, so no segment remains.
            let reset = self.reset_to(to).await.map_err(non_retriable);
            reset.inspect_err(|error| self.durability.set_failed(error))?;
        }
        if to < self.end.0 {
            self.empty_buffer().await?;
            self.durability.snapshot.discard();
            self.leave_journal().await?;
            self.shorten_list(to).await?;
            match self.truncate_files(to).await {
                Ok(end) => self.end = LogEnd(end),
                Err(error) => {
                    self.durability.set_failed(&as_disk_error(&error));
                    return Err(error);
                }
            }
            self.start = self.start.min(self.end.0);
            self.remote_start.take_if(|start| *start >= self.start);
            self.oldest = None;
            self.compaction.truncated(self.end.0);
            self.durability.truncated(self.end);
            let reloaded = self.reload_producers().await.map_err(replay_failed);
            reloaded.inspect_err(|error| self.durability.set_failed(&as_disk_error(error)))?;
        }
        if self.epochs.truncate_from_end(self.end.0.min(to)) {
            self.durability.epochs_changed();
        }
        self.assert_invariants();
        Ok(self.end)
    }

    /// Durably removes the index mark. An error marks the log as failed.
    pub(crate) async fn remove_index_mark(&mut self) -> Result<(), DiskError> {
        let removed =
            index_mark::lower(&self.disk, &self.dir, &mut self.durability.snapshot.mark, None).await;
        removed.map_err(non_retriable).inspect_err(|error| self.durability.set_failed(error))
    }

    /// The numbers of offset and time entries that a truncation to `to` keeps, and the last offset entry.
    async fn kept_entries(
        &self,
        segment: SealedSegment,
        to: Offset,
    ) -> Result<(u32, u32, Option<OffsetEntry>), DiskError> {
        let base = segment.base;
        let below = |entry: &TimeEntry| entry.offset < to;
        let (time_entries, last_time) =
            index::partition(&self.disk, &self.dir, base, segment.time_entries, below).await?;
        // A removed time entry can be older than the offset entries before it, if the index interval was
        // lowered. They have no time entries, so the segment is indexed again from the last one that stays.
        let indexed_to = match time_entries < segment.time_entries {
            true => last_time.map_or(base, |entry| entry.offset.plus(1)),
            false => to,
        };
        let below = |entry: &OffsetEntry| entry.offset < indexed_to;
        let (offset_entries, start) =
            index::partition(&self.disk, &self.dir, base, segment.offset_entries, below).await?;
        Ok((offset_entries, time_entries, start))
    }

    async fn truncate_files(&mut self, to: Offset) -> Result<Offset, TruncateError> {
        let keep = self.sealed.partition_point(|segment| segment.base <= to);
        if to < self.active.base {
            self.remove_index_mark().await?;
            // Remove the last segment first, so that a crash leaves no gap.
            remove_segment(&self.disk, &self.dir, self.active.base).await?;
            for segment in self.sealed[keep..].iter().rev() {
                remove_segment(&self.disk, &self.dir, segment.base).await?;
            }
            self.disk.sync_dir(&self.dir).await?;
        } else {
            // The code below searches the index files, so write the entries out. On a full disk they are
            // rebuilt from the batches.
            self.active.indexes.spill(&self.disk, &self.dir).await?;
            self.durability.file_created();
        }
        let segment = if to < self.active.base { self.sealed[keep - 1] } else { self.active.on_file() };
        let sealed = self.sealed[..self.sealed.len().min(keep)].iter().copied();
        let sealed: Vec<SealedSegment> = sealed.filter(|other| other.base < segment.base).collect();

        let base = segment.base;
        let (offset_entries, time_entries, start) = self.kept_entries(segment, to).await?;

        let mark = &mut self.durability.snapshot.mark;
        let kept =
            mark.and_then(|mark| mark.within(SealedSegment { offset_entries, time_entries, ..segment }));
        index_mark::lower(&self.disk, &self.dir, mark, kept).await?;

        // Remove an index that keeps no entries, so that its stale content is not trusted after a power loss.
        let kept = [(offset_entries, names::OFFSET_INDEX), (time_entries, names::TIME_INDEX)];
        for (_, suffix) in kept.into_iter().filter(|(entries, _)| *entries == 0) {
            remove_files(&self.disk, &self.dir, base, &[suffix]).await?;
            self.disk.sync_dir(&self.dir).await?;
        }

        let path = segment_file(&self.dir, base, names::LOG);
        let file = self.disk.open(&path, OpenMode::Write).await?;
        let start = start.map_or(0, |entry| entry.position.into());
        let mut scanner = BatchScanner::new(file.clone(), start, segment.size);
        let size = loop {
            let position = scanner.position();
            match scanner.next().await? {
                ScanStep::Batch(at) if at.header.last_offset() < to => {}
                ScanStep::Batch(_) | ScanStep::End => break position,
                ScanStep::InvalidBatch(flaw) => {
                    return Err(TruncateError::Corrupt { path, position, flaw: Some(flaw) });
                }
            }
        };
        file.set_len(size).await?;
        file.sync().await?;
        let cut = SealedSegment { size, offset_entries, time_entries, ..segment };
        let loaded = ActiveSegment::load(&self.disk, &self.dir, cut, &self.config).await?;
        let Some((active, order)) = loaded else {
            return Err(TruncateError::Corrupt { path, position: size, flaw: None });
        };
        self.active = active;
        self.sealed = Arc::new(sealed);
        Ok(order.expected)
    }
}

fn replay_failed(error: ReplayError) -> TruncateError {
    match error {
        ReplayError::Disk(error) => TruncateError::Disk(error),
        ReplayError::Corrupt { path, position, flaw } => {
            TruncateError::Corrupt { path, position, flaw: Some(flaw) }
        }
    }
}

fn as_disk_error(error: &TruncateError) -> DiskError {
    match error {
        TruncateError::Disk(error) => error.clone(),
        TruncateError::Corrupt { path, .. } => DiskError {
            kind: DiskErrorKind::Io,
            op: "truncate",
            path: path.clone(),
            detail: error.to_string(),
        },
    }
}

#[cfg(test)]
#[path = "truncate_test.rs"]
mod tests;
