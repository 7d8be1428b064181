//! Scans the batches of a segment file header by header. Small batches share large reads.
//!
//! The scanner does not trust the file: it bounds every length by the file size, and distinguishes invalid
//! bytes from the end. It reads a batch's body only on request.

use crate::old_format;
use bytes::Bytes;
use model::limits::limits;
use model::{LeaderEpoch, Offset};
use records::batch::{BatchError, BatchHeader, HEADER_LEN, check_crc};
use runtime::{DiskError, File};

/// Sizes of the first and the largest read in bytes. Many scans need only a header or two.
const CHUNK_LEN: (usize, usize) = (16 << 10, 256 << 10);

/// The reason why the bytes at a position are not a valid next batch of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidBatch {
    /// The batch is malformed or incomplete, or its checksum does not match.
    #[error("{0}")]
    Batch(BatchError),
    /// The batch's base offset is too low.
    #[error("base offset {found} is below the expected minimum {expected}")]
    Offset {
        /// The batch's base offset.
        found: Offset,
        /// The lowest valid base offset.
        expected: Offset,
    },
    /// The batch's leader epoch is below that of the previous batch.
    #[error("leader epoch {found} is below the previous epoch {after}")]
    Epoch {
        /// The batch's epoch.
        found: LeaderEpoch,
        /// The previous batch's epoch.
        after: LeaderEpoch,
    },
    /// The batch's offset is beyond the log end, or its offset or position is too large for the indexes.
    #[error("the batch's offset is too high, or its position is too large for the segment's indexes")]
    TooFar,
    /// The segment's first batch is intact, but is not the one that the log has written there.
    #[error("the file has the batches of another segment than the segment list names")]
    OtherSegment,
}

impl InvalidBatch {
    /// Whether corruption of this copy can be the cause. Old message formats and records that a producer sent
    /// malformed are the same on all replicas.
    pub fn is_local_corruption(&self) -> bool {
        use BatchError::{BytesAfterRecords, Record, UnsupportedMagic};
        !matches!(
            self,
            InvalidBatch::Batch(UnsupportedMagic(0 | 1) | Record { .. } | BytesAfterRecords { .. })
        )
    }

    /// The flaw where a file ends although `needed` further bytes belong to the segment.
    pub(crate) fn missing_bytes(needed: u64) -> InvalidBatch {
        InvalidBatch::Batch(BatchError::Truncated { needed: needed as usize, have: 0 })
    }
}

/// The result of one scan step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScanStep {
    /// A batch that is entirely within the limit. Its checksum is not verified yet.
    Batch(LocatedBatch),
    /// The scan reached its limit.
    End,
    /// The bytes are not a batch.
    InvalidBatch(InvalidBatch),
}

/// A batch header and its position in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LocatedBatch {
    /// Its header.
    pub(crate) header: BatchHeader,
    /// The position of its first byte.
    pub(crate) position: u64,
}

/// A sequential scan over the batches of a file.
pub(crate) struct BatchScanner<F> {
    file: F,
    /// The position of the next batch.
    next: u64,
    /// The end position.
    limit: u64,
    /// The bytes of the last read, which started at `chunk_at`.
    chunk: Bytes,
    chunk_at: u64,
}

impl<F: File> BatchScanner<F> {
    /// Scans from `from`, which must be a batch boundary, to `limit`.
    pub(crate) fn new(file: F, from: u64, limit: u64) -> BatchScanner<F> {
        BatchScanner { file, next: from, limit, chunk: Bytes::new(), chunk_at: 0 }
    }

    /// The position of the next batch.
    pub(crate) fn position(&self) -> u64 {
        self.next
    }

    /// Continues at `position`.
    pub(crate) fn seek(&mut self, position: u64) {
        self.next = position;
    }

    /// The next batch. After an invalid batch the position does not advance.
    pub(crate) async fn next(&mut self) -> Result<ScanStep, DiskError> {
        if self.next >= self.limit {
            return Ok(ScanStep::End);
        }
        let position = self.next;
        let bytes = self.read(position, HEADER_LEN).await?;
        let header = match BatchHeader::parse(&bytes) {
            Ok(header) => header,
            Err(error) => {
                return old_format::classify(&self.file, position, &bytes, error)
                    .await
                    .map(ScanStep::InvalidBatch);
            }
        };
        let remaining = self.limit - position;
        if header.total_len() as u64 > remaining {
            let error = BatchError::Truncated { needed: header.total_len(), have: remaining as usize };
            return Ok(ScanStep::InvalidBatch(InvalidBatch::Batch(error)));
        }
        self.next = position + header.total_len() as u64;
        Ok(ScanStep::Batch(LocatedBatch { header, position }))
    }

    /// Reads a whole batch that `next` returned, and verifies its checksum.
    pub(crate) async fn read_verified(
        &mut self,
        at: &LocatedBatch,
    ) -> Result<Result<Bytes, BatchError>, DiskError> {
        let bytes = self.read(at.position, at.header.total_len()).await?;
        Ok(check_crc(&bytes).map(|()| bytes))
    }

    /// Up to `len` bytes from `position`; fewer at the limit or where the file ends.
    async fn read(&mut self, position: u64, len: usize) -> Result<Bytes, DiskError> {
        let len = len.min((self.limit - position) as usize);
        let within = position.checked_sub(self.chunk_at).filter(|skip| *skip <= self.chunk.len() as u64);
        if let Some(skip) = within {
            let skip = skip as usize;
            if self.chunk.len() - skip >= len {
                return Ok(self.chunk.slice(skip..skip + len));
            }
        }
        let has_skipped = !self.chunk.is_empty()
            && position >= self.chunk_at + self.chunk.len() as u64 + limits().scanner_skip_bytes;
        let chunk_len = if has_skipped { 0 } else { (4 * self.chunk.len()).clamp(CHUNK_LEN.0, CHUNK_LEN.1) };
        let ahead = len.max(chunk_len).min((self.limit - position) as usize);
        self.chunk = self.file.read_at(position, ahead).await?;
        self.chunk_at = position;
        Ok(self.chunk.slice(..len.min(self.chunk.len())))
    }
}

/// Validates the offsets and epochs of consecutive batches.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OrderValidator {
    /// The segment's base offset.
    base: Offset,
    /// The lowest valid base offset of the next batch.
    pub(crate) expected: Offset,
    /// The epoch of the previous batch. Initially unknown.
    pub(crate) epoch: LeaderEpoch,
}

impl OrderValidator {
    /// A validator for the start of a segment.
    pub(crate) fn new(base: Offset) -> OrderValidator {
        OrderValidator { base, expected: base, epoch: LeaderEpoch::UNKNOWN }
    }

    /// Validates the next batch. Offset gaps are allowed, because compaction on this replica or on the leader
    /// creates them.
    pub(crate) fn admit(&mut self, header: &BatchHeader, position: u64) -> Result<(), InvalidBatch> {
        if header.base_offset < self.expected {
            return Err(InvalidBatch::Offset { found: header.base_offset, expected: self.expected });
        }
        if header.leader_epoch < self.epoch {
            return Err(InvalidBatch::Epoch { found: header.leader_epoch, after: self.epoch });
        }
        if header.last_offset().0 - self.base.0 > i64::from(i32::MAX) || position > i32::MAX as u64 {
            return Err(InvalidBatch::TooFar);
        }
        self.expected = header.next_offset();
        self.epoch = header.leader_epoch;
        Ok(())
    }
}

/// Whether a batch of the last segment has a corrupt base offset, which no checksum covers: it follows a gap
/// and leads past the log end that a clean shutdown recorded. `end` is that of the previous batch.
pub(crate) fn skips_clean_end(end: Offset, header: &BatchHeader, clean_end: Option<Offset>) -> bool {
    end < header.base_offset && clean_end.is_some_and(|it| end < it && it < header.next_offset())
}
