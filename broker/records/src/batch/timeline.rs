//! An iterator over the offset, timestamp and key presence of each record, in fixed memory.
//!
//! It reads only the first fields of a record and skips the rest. [`super::Scanner`] checks whole records and
//! takes its memory limit from the caller.

use super::record::{RawRecord, varint_problem};
use super::{BatchError, BatchHeader, Compression, HEADER_LEN, RecordProblem};
use crate::compression::{CompressionError, DecodeLimits, Decoder};
use crate::varint::{self, VARINT_BYTES_MAX, VARLONG_BYTES_MAX};
use model::{Offset, Timestamp};

/// Decoder memory for a snappy block or a zstd window: enough for zstd's levels up to 19.
const MEMORY_BYTES_MAX: usize = 9 << 20;

/// The offset, timestamp and key presence of one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordInfo {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp.
    pub timestamp: Timestamp,
    /// Whether its key is not null.
    pub has_key: bool,
}

/// Iterates over the [`RecordInfo`] of each record in a batch. The first error ends the iteration. The
/// checksum, keys, values and headers are not validated.
pub struct Timeline<'a> {
    header: BatchHeader,
    source: Result<Decoder<'a>, CompressionError>,
    /// Bytes that may be decompressed.
    limit: u64,
    /// Bytes of the previous record that have not been skipped yet.
    unskipped: usize,
    /// Records that have been read.
    index: u32,
    /// Offset delta of the record before, -1 at first.
    last_delta: i32,
    failed: bool,
}

impl<'a> Timeline<'a> {
    /// Iterates over a whole batch, and decompresses at most `limit_bytes` of its records.
    pub fn new(batch: &'a [u8], limit_bytes: u64) -> Result<Timeline<'a>, BatchError> {
        let header = BatchHeader::parse(batch)?;
        let (needed, have) = (header.total_len(), batch.len());
        if have < needed {
            return Err(BatchError::Truncated { needed, have });
        }
        let records = &batch[HEADER_LEN..needed];
        let limit = match header.compression() {
            Compression::None => records.len() as u64,
            _ => limit_bytes,
        };
        let limits = DecodeLimits { memory_bytes: MEMORY_BYTES_MAX, decompressed_bytes: usize::MAX };
        let source = Decoder::new(header.compression(), records, limits);
        Ok(Timeline { header, source, limit, unskipped: 0, index: 0, last_delta: -1, failed: false })
    }

    /// Bytes of records that were read so far, decompressed.
    pub fn read_bytes(&self) -> u64 {
        self.source.as_ref().map_or(0, |source| source.consumed() as u64)
    }

    fn record(&mut self) -> Result<RecordInfo, BatchError> {
        self.skip_record_bytes(usize::MAX)?;
        let mut length = 0;
        let claimed = self.number(VARINT_BYTES_MAX, &mut length, varint::read_i32)?;
        let rest = usize::try_from(claimed).map_err(|_| self.malformed(RecordProblem::Length))?;
        let mut taken = 0;
        self.byte(&mut taken)?;
        let timestamp_delta = self.number(VARLONG_BYTES_MAX, &mut taken, varint::read_i64)?;
        let offset_delta = self.number(VARINT_BYTES_MAX, &mut taken, varint::read_i32)?;
        let key_len = self.number(VARINT_BYTES_MAX, &mut taken, varint::read_i32)?;
        self.unskipped = rest.checked_sub(taken).ok_or(self.malformed(RecordProblem::Length))?;
        if offset_delta <= self.last_delta || offset_delta > self.header.last_offset_delta {
            return Err(self.malformed(RecordProblem::Offset));
        }
        let timestamp = RawRecord::timestamp_at(timestamp_delta, &self.header)
            .map_err(|problem| self.malformed(problem))?;
        self.last_delta = offset_delta;
        let offset = self.header.base_offset.plus(i64::from(offset_delta));
        Ok(RecordInfo { offset, timestamp, has_key: key_len >= 0 })
    }

    fn malformed(&self, problem: RecordProblem) -> BatchError {
        BatchError::Record { index: self.index, problem }
    }

    /// The buffered bytes, refilled if necessary. Never empty.
    fn buffered(&mut self) -> Result<&[u8], BatchError> {
        let left = usize::try_from(self.limit - self.read_bytes()).unwrap_or(usize::MAX);
        let (truncated, cap_bytes) = (self.malformed(RecordProblem::Truncated), self.limit as usize);
        let source = self.source.as_mut().map_err(|error| BatchError::Compression(*error))?;
        match source.fill().map_err(BatchError::Compression)? {
            [] => Err(truncated),
            _ if left == 0 => Err(BatchError::Compression(CompressionError::TooLarge { cap_bytes })),
            chunk => Ok(&chunk[..chunk.len().min(left)]),
        }
    }

    fn consume(&mut self, len: usize) {
        self.source.as_mut().expect("the decoder returned these bytes").consume(len);
    }

    fn byte(&mut self, taken: &mut usize) -> Result<u8, BatchError> {
        let byte = self.buffered()?[0];
        self.consume(1);
        *taken += 1;
        Ok(byte)
    }

    /// Skips at most `bytes_max` bytes of the last returned record, so that the caller can yield in between.
    /// Returns whether the end of the record was reached.
    pub fn skip_record_bytes(&mut self, mut bytes_max: usize) -> Result<bool, BatchError> {
        while self.unskipped > 0 && bytes_max > 0 {
            let here = self.buffered()?.len().min(self.unskipped).min(bytes_max);
            self.consume(here);
            self.unskipped -= here;
            bytes_max -= here;
        }
        Ok(self.unskipped == 0)
    }

    /// Reads a varint of at most `bytes_max` bytes and parses it with `read`.
    fn number<T>(
        &mut self,
        bytes_max: usize,
        taken: &mut usize,
        read: impl Fn(&mut &[u8]) -> Result<T, varint::VarintError>,
    ) -> Result<T, BatchError> {
        let mut bytes = [0; VARLONG_BYTES_MAX];
        let mut len = 0;
        loop {
            bytes[len] = self.byte(taken)?;
            len += 1;
            if bytes[len - 1] < 0x80 || len == bytes_max {
                return read(&mut &bytes[..len]).map_err(|error| self.malformed(varint_problem(error)));
            }
        }
    }
}

impl Iterator for Timeline<'_> {
    type Item = Result<RecordInfo, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed || i64::from(self.index) >= i64::from(self.header.record_count) {
            return None;
        }
        let record = self.record();
        self.failed = record.is_err();
        self.index += 1;
        Some(record)
    }
}

#[cfg(test)]
#[path = "timeline_test.rs"]
mod tests;
