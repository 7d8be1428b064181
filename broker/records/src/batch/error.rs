//! The errors of parsing and decoding a batch.

use crate::compression::CompressionError;
use std::fmt;

/// The reason why bytes are not a valid batch. The bytes come from clients, peers and disks, so none of these
/// indicates a bug in the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchError {
    /// The input is shorter than the batch's declared length, or than a header.
    Truncated {
        /// Bytes needed, as far as known.
        needed: usize,
        /// Bytes available.
        have: usize,
    },
    /// The input is longer than the batch's declared length.
    TrailingBytes {
        /// The number of extra bytes.
        extra: usize,
    },
    /// A format version other than 2. Producers sent versions 0 and 1 before Kafka 0.11.
    UnsupportedMagic(i8),
    /// The length field is too small for a header.
    LengthTooSmall(i32),
    /// A base offset below zero.
    NegativeBaseOffset(i64),
    /// The offset after the last record overflows an int64.
    OffsetOverflow,
    /// A last offset delta below zero.
    NegativeLastOffsetDelta(i32),
    /// The record count is negative, or exceeds the batch's number of offsets.
    CountOutOfRange {
        /// The declared record count.
        count: i32,
        /// Highest offset within the batch, counted from its base.
        last_offset_delta: i32,
    },
    /// An unknown compression codec ID.
    UnknownCompression(u8),
    /// The checksum does not match, so the batch was corrupted in transit or on disk.
    CrcMismatch {
        /// The checksum in the header.
        stored: u32,
        /// The checksum computed from the bytes.
        computed: u32,
    },
    /// The compressed records can't be decompressed.
    Compression(CompressionError),
    /// One record is malformed.
    Record {
        /// Its index within the batch.
        index: u32,
        /// The defect.
        problem: RecordProblem,
    },
    /// Bytes are left after the last record.
    BytesAfterRecords {
        /// The number of extra bytes.
        extra: usize,
    },
}

/// The defect of one record in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordProblem {
    /// The batch ends within it.
    Truncated,
    /// A variable-length integer is wider than its type.
    Varint,
    /// Its length is negative, or a field runs past it, or it ends before its length.
    Length,
    /// A header has no key, or the header count is negative or too large.
    Headers,
    /// Its timestamp overflows an int64.
    Timestamp,
    /// Its offset is outside the batch, or not above that of the previous record.
    Offset,
}

impl fmt::Display for BatchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            BatchError::Truncated { needed, have } => {
                write!(f, "batch truncated: {needed} bytes needed, {have} available")
            }
            BatchError::TrailingBytes { extra } => write!(f, "{extra} bytes after the batch"),
            BatchError::UnsupportedMagic(magic) => {
                write!(f, "record format version {magic} is not supported")
            }
            BatchError::LengthTooSmall(length) => write!(f, "batch length {length} is less than a header"),
            BatchError::NegativeBaseOffset(offset) => write!(f, "base offset {offset} is negative"),
            BatchError::OffsetOverflow => f.write_str("the last offset is beyond the highest offset"),
            BatchError::NegativeLastOffsetDelta(delta) => write!(f, "last offset delta {delta} is negative"),
            BatchError::CountOutOfRange { count, last_offset_delta } => {
                write!(f, "{count} records can't be in a batch with last offset delta {last_offset_delta}")
            }
            BatchError::UnknownCompression(id) => write!(f, "compression {id} is unknown"),
            BatchError::CrcMismatch { stored, computed } => {
                write!(f, "checksum mismatch: stored {stored:#010x}, computed {computed:#010x}")
            }
            BatchError::Compression(error) => write!(f, "records can't be decompressed: {error}"),
            BatchError::Record { index, problem } => write!(f, "record {index} of the batch: {problem}"),
            BatchError::BytesAfterRecords { extra } => write!(f, "{extra} bytes after the last record"),
        }
    }
}

impl std::error::Error for BatchError {}

impl fmt::Display for RecordProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RecordProblem::Truncated => "the batch ends within it",
            RecordProblem::Varint => "an integer is wider than its type",
            RecordProblem::Length => "its length does not match its fields",
            RecordProblem::Headers => "its headers are malformed, or number more than 65536",
            RecordProblem::Timestamp => "its timestamp is out of range",
            RecordProblem::Offset => "its offset is out of order",
        })
    }
}
