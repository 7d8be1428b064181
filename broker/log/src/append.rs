//! Appends batches with one vectored write per call, and decides when to roll the active segment.
//!
//! ```text
//! prepare_append ─┬─▶ begin_append ─▶ the caller writes ─▶ finish_append
//!                 └─▶ append_to_buffer
//! ```

use crate::Log;
use crate::checkpoint::non_retriable;
use crate::names::{self, segment_file};
use crate::segment::{ActiveSegment, remove_segment};
use bytes::Bytes;
use model::limits::limits;
use model::{LogEnd, Offset, Timestamp};
use records::batch::{BatchHeader, crc32c};
use runtime::{AfterWrite, Disk, DiskError, File, FileWrite};
use std::sync::Arc;

/// Smallest offset gap between two segments that is attributed to compaction on the leader. A smaller gap is
/// corruption.
pub(crate) const GAP_MIN: i64 = 1 << 30;

/// Maximum number of offsets that the batches of one append may span.
pub const SPAN_MAX: i64 = GAP_MIN;

/// A batch to append, with its final offset and leader epoch. Its bytes are in one or two pieces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppendBatch {
    /// The header as stored.
    pub header: BatchHeader,
    /// The stored bytes, or their first piece.
    pub head: Bytes,
    /// The second piece, which may be empty.
    pub rest: Bytes,
}

impl AppendBatch {
    /// A batch that is stored unchanged.
    pub fn whole(header: BatchHeader, bytes: Bytes) -> AppendBatch {
        AppendBatch { header, head: bytes, rest: Bytes::new() }
    }

    /// A produced batch with a new header that holds its offset and leader epoch. The records are not copied.
    pub fn placed(header: BatchHeader, produced: &Bytes) -> AppendBatch {
        let (head, rest) = header.pieces(produced);
        AppendBatch { header, head, rest }
    }
}

/// A failed append. The log end offset is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    /// The disk is full. The log remains usable.
    #[error(transparent)]
    NoSpace(DiskError),
    /// The disk failed. The log is now marked as failed, and the caller must take its log directory offline.
    #[error(transparent)]
    Io(DiskError),
    /// The log failed earlier, with this error.
    #[error("the log is offline after an earlier failure: {0}")]
    Fenced(DiskError),
}

/// The I/O that an append needs before its write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preparation {
    /// A new segment, which takes fsyncs.
    Roll,
    /// Opening the segment, truncating a partial write or writing index entries.
    Files,
}

impl<D: Disk> Log<D> {
    /// Appends the batches to one segment in one write, and rolls first if necessary. The batches must be in
    /// offset order and start at or after the log end. On success they are readable but not durable. On an
    /// error the log end is unchanged. The future must be polled to completion.
    ///
    /// This method has no clock, so batches without timestamps do not age the segment. See
    /// [`Log::append_at`].
    pub async fn append(&mut self, batches: &[AppendBatch]) -> Result<(), AppendError> {
        self.append_batches(batches, None).await
    }

    /// As [`Log::append`]. `now` is the wall clock, which ages the segment if batches have no timestamps.
    pub async fn append_at(&mut self, batches: &[AppendBatch], now: Timestamp) -> Result<(), AppendError> {
        self.append_batches(batches, Some(now)).await
    }

    async fn append_batches(
        &mut self,
        batches: &[AppendBatch],
        now: Option<Timestamp>,
    ) -> Result<(), AppendError> {
        self.prepare_append(batches, now).await?;
        if batches.is_empty() {
            return Ok(());
        }
        let FileWrite { file, offset, parts, .. } = self.begin_append(batches);
        let written = file.write_at(offset, parts).await;
        let finished = self.finish_append(batches, now, written);
        if finished.is_err() {
            self.free_partial_write().await;
        }
        finished
    }

    /// Rolls and opens the active segment as necessary. Unless this fails, continue with
    /// [`Log::begin_append`] or [`Log::append_to_buffer`]. A failure can leave an early roll, which is
    /// harmless.
    pub async fn prepare_append(
        &mut self,
        batches: &[AppendBatch],
        now: Option<Timestamp>,
    ) -> Result<(), AppendError> {
        if let Some(failure) = self.durability.failure() {
            return Err(AppendError::Fenced(failure.clone()));
        }
        let Some(summary) = AppendSummary::new(batches, self.end.0, now) else { return Ok(()) };
        match self.prepare_segment(&summary).await {
            Ok(()) => Ok(()),
            Err(error) => {
                let error = self.append_failed(error);
                self.free_partial_write().await;
                Err(error)
            }
        }
    }

    /// The work that [`Log::prepare_append`] has for these batches. Without any, the call can be left out.
    pub fn preparation(&self, batches: &[AppendBatch], now: Option<Timestamp>) -> Option<Preparation> {
        if self.must_roll(&AppendSummary::new(batches, self.end.0, now)?) {
            return Some(Preparation::Roll);
        }
        let must_spill = self.active.indexes.offsets.tail().len() >= limits().index_entries_in_memory;
        let lacks_file = self.active.file.is_none() || self.durability.lacks_active_file;
        (must_spill || self.active.torn || lacks_file || self.is_failed()).then_some(Preparation::Files)
    }

    async fn prepare_segment(&mut self, summary: &AppendSummary) -> Result<(), DiskError> {
        self.truncate_partial_write().await?;
        if self.durability.lacks_active_file {
            Box::pin(self.restore_active_files()).await?;
        }
        if self.must_roll(summary) {
            self.roll_at(self.base_for(summary)).await?;
        } else if self.active.indexes.offsets.tail().len() >= limits().index_entries_in_memory {
            self.spill_indexes().await?;
        }
        self.active_file().await.map(drop)
    }

    /// Returns the write of the buffered batches and of these. Until [`Log::finish_append`], the log must not
    /// be appended to, rolled or truncated, or begin an epoch or a snapshot.
    pub fn begin_append(&mut self, batches: &[AppendBatch]) -> FileWrite<D::File> {
        let (mut write, _) = self.buffered_write(AfterWrite::Nothing).expect("the append was prepared");
        write.parts.extend(pieces(batches).cloned());
        self.active.torn = true;
        write
    }

    /// Completes an append with the result of its write. A partial write is never read.
    pub fn finish_append(
        &mut self,
        batches: &[AppendBatch],
        now: Option<Timestamp>,
        written: Result<(), DiskError>,
    ) -> Result<(), AppendError> {
        if let Err(error) = written {
            return Err(self.append_failed(error));
        }
        self.active.torn = false;
        self.buffer_written();
        self.add_batches(batches, now);
        Ok(())
    }

    /// Completes an append without a write. A kill loses the batches until the journal or the file has them.
    pub fn append_to_buffer(&mut self, batches: &[AppendBatch], now: Option<Timestamp>) {
        assert!(self.active.file.is_some() && !self.active.torn, "the append was not prepared");
        let mut position = self.active.size;
        for piece in pieces(batches) {
            self.buffer.push(position, piece.clone());
            position += piece.len() as u64;
        }
        self.add_batches(batches, now);
    }

    fn append_failed(&mut self, error: DiskError) -> AppendError {
        self.durability.journal.skip_next_append();
        self.write_failed(error)
    }

    /// Frees the space of a write that has found the disk full. If this fails, the next append retries it.
    pub async fn free_partial_write(&mut self) {
        if !self.is_failed() {
            let _ = self.truncate_partial_write().await;
        }
    }

    /// Marks the log as failed, unless the disk is only full.
    pub(crate) fn write_failed(&mut self, error: DiskError) -> AppendError {
        if self.is_recoverable(&error) {
            return AppendError::NoSpace(error);
        }
        self.durability.set_failed(&error);
        AppendError::Io(error)
    }

    /// Adds batches that are in the file or in the buffer to the indexes, the producers and the epochs.
    fn add_batches(&mut self, batches: &[AppendBatch], now: Option<Timestamp>) {
        let Some(last) = batches.last() else { return };
        self.skip_synced_pages();
        self.active.indexes.first_append = self.active.indexes.first_append.or(now);
        let mut position = self.active.size;
        for AppendBatch { header, head, rest } in batches {
            self.producer_state.apply(header, || [head.clone(), rest.clone()].concat().into());
            self.active.indexes.add_batch(header, position, &self.config);
            position += header.total_len() as u64;
            if header.leader_epoch.0 >= 0 {
                self.assign_epoch(header.leader_epoch, header.base_offset);
            }
        }
        let bytes = position - self.active.size;
        self.durability.appended(bytes);
        self.durability.journal.appended(self.end.0, batches, bytes as usize);
        self.active.size = position;
        self.end = LogEnd(last.header.next_offset());
        self.assert_invariants();
    }

    /// Truncates the bytes that a failed write left after the last batch.
    pub(crate) async fn truncate_partial_write(&mut self) -> Result<(), DiskError> {
        if self.active.torn {
            let (size, is_buffered) = (self.active.size, self.buffered_bytes() > 0);
            let file = self.active_file().await?;
            // A write that ended within the buffered batches has left only valid bytes.
            if !is_buffered || file.len().await? > size {
                file.set_len(size).await?;
                self.active.truncated = true;
            }
            self.active.torn = false;
        }
        Ok(())
    }

    /// The jitter that is subtracted from `segment.ms` for the active segment. It is derived from the file
    /// name, so a restart does not change it.
    fn jitter_ms(&self) -> i64 {
        let max_jitter = self.config.segment_jitter_ms.min(self.config.segment_ms);
        if max_jitter <= 0 {
            return 0;
        }
        let hash =
            crc32c(segment_file(&self.dir, self.active.base, names::LOG).as_os_str().as_encoded_bytes());
        i64::from(hash) % max_jitter
    }

    /// Kafka's `LogSegment.shouldRoll`. A segment ages by the wall clock if its first batch has no timestamp,
    /// as in Kafka, and also if the new batches have none.
    fn must_roll(&self, summary: &AppendSummary) -> bool {
        let active = &self.active;
        if active.size == 0 {
            // A failed append may have rolled to a base offset after a gap. That segment cannot hold lower
            // offsets.
            return summary.first < active.base || summary.last.0 - active.base.0 > i64::from(i32::MAX);
        }
        let (since, until) = match active.indexes.first_timestamp {
            Some(first) if first.min(summary.highest) > Timestamp::NONE => {
                (Some(first), Some(summary.highest))
            }
            _ => (active.indexes.first_append, summary.now),
        };
        let waited_ms = since.zip(until).map_or(0, |(since, until)| until.0.saturating_sub(since.0));
        active.size + summary.bytes > u64::from(self.config.segment_bytes)
            || waited_ms > self.config.segment_ms - self.jitter_ms()
            || active.indexes.is_full(&self.config)
            || summary.last.0 - active.base.0 > i64::from(i32::MAX)
    }

    /// Whether an append with the timestamp `now` would roll the active segment for its age.
    pub fn is_roll_overdue(&self, now: Timestamp) -> bool {
        let indexes = &self.active.indexes;
        let since = indexes.first_timestamp.filter(|it| *it > Timestamp::NONE).or(indexes.first_append);
        since.is_some_and(|since| now.0.saturating_sub(since.0) > self.config.segment_ms)
    }

    /// The base offset of a new segment. This is the log end, so that a gap between two segments always means
    /// corruption. If the batch is too far ahead for the index's relative offsets, it is the batch's first
    /// offset.
    fn base_for(&self, summary: &AppendSummary) -> Offset {
        if summary.first.0 - self.end.0.0 < GAP_MIN { self.end.0 } else { summary.first }
    }

    /// Seals the active segment and starts a new one at the log end. Does nothing if the active segment is
    /// empty.
    pub async fn roll(&mut self) -> Result<(), AppendError> {
        if let Some(failure) = self.durability.failure() {
            return Err(AppendError::Fenced(failure.clone()));
        }
        if self.active.size == 0 {
            return Ok(());
        }
        self.roll_at(self.end.0).await.map_err(|error| self.write_failed(error))
    }

    /// Whether the log stays usable after `error`. Only a full disk is recoverable, and not if an fsync
    /// reported it.
    fn is_recoverable(&self, error: &DiskError) -> bool {
        error.is_shortage() && !self.durability.is_failed()
    }

    pub(crate) async fn roll_at(&mut self, base: Offset) -> Result<(), DiskError> {
        assert!(base >= self.end.0, "cannot roll to {base}, which is below the log end");
        self.truncate_partial_write().await?;
        self.seal(Some(base)).await?;
        let next = ActiveSegment::create(&self.disk, &self.dir, base).await?;
        self.durability.file_created();
        let sealed = std::mem::replace(&mut self.active, next);
        self.durability.snapshot.rolled();
        if sealed.size == 0 {
            // The next batch was too far ahead for this segment. An empty segment after a gap would look
            // corrupt.
            return remove_segment(&self.disk, &self.dir, sealed.base).await;
        }
        self.sealed = Arc::new(self.sealed.iter().copied().chain([sealed.sealed()]).collect());
        self.durability.segment_sealed(sealed.file);
        self.assert_invariants();
        self.remove_sealed_mark().await
    }

    /// Completes and fsyncs the indexes of the active segment. The next sync ticket covers its batches.
    ///
    /// Once a later segment exists, recovery trusts these indexes and that the file ends with its last batch,
    /// because a recovery point at its end may have been checkpointed before the roll. If `producers` is set,
    /// also writes a producer snapshot at that offset.
    pub(crate) async fn seal(&mut self, producers: Option<Offset>) -> Result<(), DiskError> {
        Box::pin(self.restore_active_files()).await?;
        self.write_buffer().await?;
        let mut files = self.active.indexes.seal(&self.disk, &self.dir).await?.to_vec();
        if self.active.truncated {
            files.push(self.active_file().await?.clone());
        }
        let mut stored = None;
        // Recovery replays no marker below a producer snapshot, so store the aborted transactions first.
        let is_indexed = match self.save_aborted().await {
            Ok(()) => true,
            Err(error) if error.is_shortage() => false,
            Err(error) => return Err(error),
        };
        if let Some(at) = producers.filter(|_| self.config.producers && is_indexed)
            && let Some(file) = self.producer_state.write(&self.disk, &self.dir, at).await?
        {
            files.push(file);
            stored = Some(at);
        }
        let synced = self.disk.sync_many(files).await.map_err(non_retriable);
        synced.inspect_err(|error| self.durability.set_failed(error))?;
        if let Some(at) = stored {
            self.producer_state.publish(&self.disk, &self.dir, at).await?;
        }
        Ok(())
    }

    /// Writes the in-memory index entries to their files. On a full disk they stay in memory and the append
    /// continues.
    async fn spill_indexes(&mut self) -> Result<(), DiskError> {
        // After a kill, an index must not point beyond its segment.
        self.write_buffer().await?;
        let new = self.active.indexes.offsets.persisted() == 0;
        self.active.indexes.spill(&self.disk, &self.dir).await?;
        if new {
            self.durability.file_created();
        }
        Ok(())
    }
}

/// The bytes of the batches, in order.
pub(crate) fn pieces(batches: &[AppendBatch]) -> impl Iterator<Item = &Bytes> {
    batches.iter().flat_map(|batch| [&batch.head, &batch.rest]).filter(|piece| !piece.is_empty())
}

/// A summary of the batches of one append.
struct AppendSummary {
    first: Offset,
    last: Offset,
    /// The log end offset after the append.
    next: Offset,
    bytes: u64,
    /// Highest timestamp.
    highest: Timestamp,
    /// The wall clock, if the caller has one.
    now: Option<Timestamp>,
}

impl AppendSummary {
    /// Returns `None` if there are no batches. Panics if they are out of order, because the caller assigns
    /// the offsets.
    fn new(batches: &[AppendBatch], end: Offset, now: Option<Timestamp>) -> Option<AppendSummary> {
        let first = batches.first()?.header;
        let mut summary = AppendSummary {
            first: first.base_offset,
            last: end,
            next: end,
            bytes: 0,
            highest: Timestamp::NONE,
            now,
        };
        for AppendBatch { header, head, rest } in batches {
            assert!(
                header.base_offset >= summary.next,
                "batch at offset {} is below the next offset {}",
                header.base_offset,
                summary.next
            );
            assert_eq!(
                header.total_len(),
                head.len() + rest.len(),
                "the header's length does not match the batch"
            );
            summary.last = header.last_offset();
            summary.next = header.next_offset();
            summary.bytes += header.total_len() as u64;
            summary.highest = summary.highest.max(header.max_timestamp);
        }
        assert!(summary.bytes <= i32::MAX as u64, "append of {} bytes is too large", summary.bytes);
        assert!(
            summary.next.0 - summary.first.0 <= SPAN_MAX,
            "append from offset {} to {} spans too many offsets",
            summary.first,
            summary.last
        );
        Some(summary)
    }
}

#[cfg(test)]
#[path = "append_test.rs"]
mod tests;
