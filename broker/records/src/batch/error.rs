//! The errors of parsing and decoding a batch.

use crate::compression::CompressionError;

/// The reason why bytes are not a valid batch. The bytes come from clients, peers and disks, so none of these
/// indicates a bug in the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The input is shorter than the batch's declared length, or than a header.
    #[error("batch truncated: {needed} bytes needed, {have} available")]
    Truncated {
        /// Bytes needed, as far as known.
        needed: usize,
        /// Bytes available.
        have: usize,
    },
    /// The input is longer than the batch's declared length.
    #[error("{extra} bytes after the batch")]
    TrailingBytes {
        /// The number of extra bytes.
        extra: usize,
    },
    /// A format version other than 2. Producers sent versions 0 and 1 before Kafka 0.11.
    #[error("record format version {0} is not supported")]
    UnsupportedMagic(i8),
    /// The length field is too small for a header.
    #[error("batch length {0} is less than a header")]
    LengthTooSmall(i32),
    /// A base offset below zero.
    #[error("base offset {0} is negative")]
    NegativeBaseOffset(i64),
    /// The offset after the last record overflows an int64.
    #[error("the last offset is beyond the highest offset")]
    OffsetOverflow,
    /// A last offset delta below zero.
    #[error("last offset delta {0} is negative")]
    NegativeLastOffsetDelta(i32),
    /// The record count is negative, or exceeds the batch's number of offsets.
    #[error("{count} records can't be in a batch with last offset delta {last_offset_delta}")]
    CountOutOfRange {
        /// The declared record count.
        count: i32,
        /// Highest offset within the batch, counted from its base.
        last_offset_delta: i32,
    },
    /// An unknown compression codec ID.
    #[error("compression {0} is unknown")]
    UnknownCompression(u8),
    /// The checksum does not match, so the batch was corrupted in transit or on disk.
    #[error("checksum mismatch: stored {stored:#010x}, computed {computed:#010x}")]
    CrcMismatch {
        /// The checksum in the header.
        stored: u32,
        /// The checksum computed from the bytes.
        computed: u32,
    },
    /// The compressed records can't be decompressed.
    #[error("records can't be decompressed: {0}")]
    Compression(CompressionError),
    /// One record is malformed.
    #[error("record {index} of the batch: {problem}")]
    Record {
        /// Its index within the batch.
        index: u32,
        /// The defect.
        problem: RecordProblem,
    },
    /// Bytes are left after the last record.
    #[error("{extra} bytes after the last record")]
    BytesAfterRecords {
        /// The number of extra bytes.
        extra: usize,
    },
}

/// The defect of one record in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordProblem {
    /// The batch ends within it.
    #[error("the batch ends within it")]
    Truncated,
    /// A variable-length integer is wider than its type.
    #[error("an integer is wider than its type")]
    Varint,
    /// Its length is negative, or a field runs past it, or it ends before its length.
    #[error("its length does not match its fields")]
    Length,
    /// A header has no key, or the header count is negative or too large.
    #[error("its headers are malformed, or number more than 65536")]
    Headers,
    /// Its timestamp overflows an int64.
    #[error("its timestamp is out of range")]
    Timestamp,
    /// Its offset is outside the batch, or not above that of the previous record.
    #[error("its offset is out of order")]
    Offset,
}
