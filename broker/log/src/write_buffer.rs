//! The write buffer: appended batches that the active segment's file does not have yet.
//!
//! ```text
//! ◀─ written back ─▶◀─ in the page cache ─▶◀─ buffered ─▶
//! ```
//!
//! The journal makes a buffered batch durable, so its write can wait until later batches have made it larger.
//! Every write begins at the first buffered byte, and the bytes stay in the buffer until it has succeeded. So
//! the file has no gap after a kill, and two writes that overlap have the same bytes.

use crate::checkpoint::non_retriable;
use crate::{AppendError, Log};
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use runtime::{AfterWrite, Disk, DiskError, File, FileWrite};
use std::sync::Arc;

/// Writeback ends at a multiple of this, because the next append would change a partial page again.
const PAGE: u64 = 4096;

/// The memory of a buffered piece apart from its bytes: its slot, its reference count and their allocations.
const PIECE_OVERHEAD: u64 = 128;

/// Consecutive pieces of a segment, each with its position.
pub(crate) type Pieces = Arc<Vec<(u64, Bytes)>>;

/// The end of a log's active segment.
#[derive(Clone, Default)]
pub(crate) struct WriteBuffer {
    /// Never empty. Readers share it, so a change may copy the list.
    pieces: Option<Pieces>,
    /// The base offset of a segment, and the position up to which its writeback has been started.
    written_back: Option<(Offset, u64)>,
    /// Whether a [`WriteTicket`] is outstanding.
    is_writing: bool,
}

/// The end of a write to a segment. Pass it to [`Log::finish_write`].
#[derive(Debug)]
#[must_use = "the log keeps the written bytes in memory until the ticket is finished"]
pub struct WriteTicket {
    base: Offset,
    end: u64,
    writeback_end: Option<u64>,
}

impl WriteBuffer {
    /// The buffered pieces, if there are any.
    pub(crate) fn pieces(&self) -> Option<&Pieces> {
        self.pieces.as_ref()
    }

    /// Adds the next piece.
    pub(crate) fn push(&mut self, position: u64, piece: Bytes) {
        Arc::make_mut(self.pieces.get_or_insert_default()).push((position, piece));
    }

    /// Asserts that the segment's file may be truncated.
    pub(crate) fn assert_idle(&self) {
        assert!(!self.is_writing && self.pieces.is_none(), "buffered batches are not written");
    }
}

impl<D: Disk> Log<D> {
    /// The size of the buffered batches.
    pub fn buffered_bytes(&self) -> u64 {
        self.buffer.pieces().map_or(0, |pieces| self.active.size - pieces[0].0)
    }

    /// The memory that the buffered batches use.
    pub fn buffer_memory(&self) -> u64 {
        self.buffered_bytes() + self.buffer.pieces().map_or(0, |pieces| pieces.len() as u64 * PIECE_OVERHEAD)
    }

    /// The bytes of the active segment that neither an fsync nor [`Log::begin_write`] has sent to the device.
    pub fn dirty_bytes(&self) -> u64 {
        let is_synced = self.recovery_point() == self.end.0;
        if is_synced { 0 } else { self.active.size.saturating_sub(self.written_back()) }
    }

    /// Keeps the batches that a log was opened with from counting as dirty. Call it before an append.
    pub(crate) fn skip_synced_pages(&mut self) {
        if self.recovery_point() == self.end.0 {
            self.buffer.written_back = Some((self.active.base, self.active.size - self.active.size % PAGE));
        }
    }

    fn written_back(&self) -> u64 {
        self.buffer.written_back.filter(|(base, _)| *base == self.active.base).map_or(0, |(_, end)| end)
    }

    /// A write of the buffered batches, which may be none. `None` if the file is closed.
    pub(crate) fn buffered_write(&self, then: AfterWrite) -> Option<(FileWrite<D::File>, WriteTicket)> {
        let end = self.active.size;
        let parts =
            self.buffer.pieces().into_iter().flat_map(|all| all.iter().map(|(_, piece)| piece.clone()));
        let writeback_end = match &then {
            AfterWrite::Nothing => None,
            AfterWrite::StartWriteback(range) => Some(range.end),
            AfterWrite::Sync => Some(end - end % PAGE),
        };
        let (file, offset) = (self.active.file.clone()?, end - self.buffered_bytes());
        let write = FileWrite { file, offset, parts: parts.collect(), then };
        Some((write, WriteTicket { base: self.active.base, end, writeback_end }))
    }

    /// Records that a write has succeeded.
    pub(crate) fn written(&mut self, ticket: WriteTicket) {
        // A roll has written the rest of the segment.
        if ticket.base != self.active.base {
            return;
        }
        if let Some(end) = ticket.writeback_end {
            self.buffer.written_back = Some((ticket.base, end));
        }
        if ticket.end == self.active.size {
            self.buffer.pieces = None;
        } else if let Some(pieces) = &mut self.buffer.pieces {
            let count = pieces.partition_point(|(position, _)| *position < ticket.end);
            Arc::make_mut(pieces).drain(..count);
        }
    }

    /// Records that an append has written the buffered batches before its own.
    pub(crate) fn buffer_written(&mut self) {
        self.buffer.pieces = None;
    }

    /// Returns a write of the buffered batches that may run while appends continue. With `writes_back` it
    /// also starts the writeback of the segment's whole dirty pages. Returns `None` if there is nothing to
    /// do, or if another such write is outstanding. The log must not be truncated or reset before its end.
    pub fn begin_write(&mut self, writes_back: bool) -> Option<(FileWrite<D::File>, WriteTicket)> {
        let from = self.written_back();
        let pages = from..(self.active.size - self.active.size % PAGE).min(from + limits().writeback_bytes);
        let writes_back = writes_back && self.dirty_bytes() > 0 && !pages.is_empty();
        if self.buffer.is_writing || self.is_failed() || (self.buffer.pieces.is_none() && !writes_back) {
            return None;
        }
        let then = if writes_back { AfterWrite::StartWriteback(pages) } else { AfterWrite::Nothing };
        let write = self.buffered_write(then);
        self.buffer.is_writing = write.is_some();
        write
    }

    /// Completes a write of [`Log::begin_write`]. On a full disk the batches stay buffered.
    pub fn finish_write(
        &mut self,
        ticket: WriteTicket,
        result: Result<(), DiskError>,
    ) -> Result<(), AppendError> {
        assert!(std::mem::take(&mut self.buffer.is_writing), "a write ended that was not begun");
        result.map(|()| self.written(ticket)).map_err(|error| self.write_failed(error))
    }

    /// Writes the buffered batches. On a full disk they stay buffered.
    pub async fn write_buffered(&mut self) -> Result<(), AppendError> {
        self.write_buffer().await.map_err(|error| self.write_failed(error))
    }

    pub(crate) async fn write_buffer(&mut self) -> Result<(), DiskError> {
        if self.buffer.pieces.is_none() {
            return Ok(());
        }
        if let Some(failure) = self.durability.failure() {
            return Err(failure.clone());
        }
        let (write, ticket) = self.buffered_write(AfterWrite::Nothing).expect("a log with a buffer is open");
        write.file.write_at(write.offset, write.parts).await?;
        self.written(ticket);
        Ok(())
    }

    /// Writes the buffered batches before a truncation or a reset. An error marks the log as failed.
    pub(crate) async fn empty_buffer(&mut self) -> Result<(), DiskError> {
        let written = self.write_buffer().await.map_err(non_retriable);
        written.inspect_err(|error| self.durability.set_failed(error))?;
        self.buffer.assert_idle();
        self.buffer.written_back = None;
        Ok(())
    }
}
