//! The rules for a produced batch, the reasons to reject one, and the checks that need only its header.
//!
//! The reference is Kafka's `ProduceRequest.validateRecords`, `UnifiedLog.analyzeAndValidateRecords` and
//! `LogValidator.validateBatch`, for format version 2. `validation` checks the records.

use super::{BatchError, BatchHeader, Compression, LENGTH_PREFIX_LEN, TimestampType, check_crc, frame};
use bytes::Bytes;
use model::Timestamp;

/// Position of the attribute byte that holds the codec.
const ATTRIBUTES_LOW_BYTE: usize = 22;

/// Maximum record count of a produced batch: about what 100 MB of the shortest records hold. Each record
/// takes one of a segment's 2^31 offsets.
pub const RECORDS_MAX: i32 = 1 << 24;

/// The constraints that the topic's configs and the request's version put on a produced batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProduceRules {
    /// The wall clock, against which timestamps are validated.
    pub now: Timestamp,
    /// `max.message.bytes`: the size of a whole batch.
    pub batch_bytes_max: usize,
    /// `message.timestamp.type`. With LogAppendTime, the producer's timestamps are ignored.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`.
    pub before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub after_max_ms: i64,
    /// Whether the request's version may carry zstd: Produce 7 and above.
    pub zstd: bool,
    /// Whether each record needs a key (`cleanup.policy=compact`).
    pub keys: bool,
}

/// A batch that a leader may append.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Produced {
    /// The header to store in place of the first 61 bytes of `batch`. It differs from them if the client sent
    /// a wrong max timestamp, which Kafka also corrects.
    pub header: BatchHeader,
    /// All of its bytes: the producer's, unless the batch had to be rewritten.
    pub batch: Bytes,
}

/// The reason why a produced batch is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProduceValidationError {
    /// No batch at all.
    #[error("no record batch")]
    NoBatch,
    /// More than one batch for a partition.
    #[error("more than one record batch for a partition")]
    MoreThanOneBatch,
    /// Not a batch, or one whose checksum does not match, or malformed records.
    #[error(transparent)]
    Corrupt(BatchError),
    /// A format version that a producer may no longer send.
    #[error("record format version {0} is no longer accepted")]
    Magic(i8),
    /// Larger than the topic allows.
    #[error("batch of {bytes} bytes, {max} allowed")]
    TooLarge {
        /// Bytes of the batch.
        bytes: usize,
        /// Bytes allowed.
        max: usize,
    },
    /// An unknown compression codec ID.
    #[error("compression {0} is unknown")]
    UnknownCompression(u8),
    /// zstd in a request too old for it.
    #[error("zstd needs Produce version 7 or above")]
    ZstdTooEarly,
    /// A base offset other than 0: the leader assigns offsets.
    #[error("base offset {0}, 0 expected")]
    BaseOffset(i64),
    /// No records.
    #[error("batch without records")]
    NoRecords,
    /// The record count exceeds the limit for one batch.
    #[error("{count} records in one batch")]
    TooManyRecords {
        /// The declared record count.
        count: i32,
    },
    /// The record count does not match the offset range.
    #[error("{count} records with last offset delta {last_offset_delta}")]
    CountMismatch {
        /// The declared record count.
        count: i32,
        /// Highest offset within the batch, counted from its base.
        last_offset_delta: i32,
    },
    /// A control batch, which only a broker may write.
    #[error("clients may not write control records")]
    ControlBatch,
    /// The LogAppendTime flag is set, which only a broker may do.
    #[error("clients may not set LogAppendTime")]
    LogAppendTime,
    /// Never returned: validation clears a delete horizon that a client has set.
    #[error("clients may not set a delete horizon")]
    DeleteHorizon,
    /// An idempotent producer's batch without sequence number or epoch.
    #[error("producer id with epoch {epoch} and sequence number {base_sequence}")]
    Sequence {
        /// The producer's epoch.
        epoch: i16,
        /// Sequence number of the first record.
        base_sequence: i32,
    },
    /// A transactional batch without a producer ID.
    #[error("transactional without producer id")]
    TransactionWithoutProducer,
    /// A timestamp that is too far from the broker's clock.
    #[error("timestamp {timestamp} is out of range")]
    Timestamp {
        /// The timestamp.
        timestamp: i64,
        /// Its record's index within the batch.
        index: Option<u32>,
    },
    /// A record without a key where compaction needs one.
    #[error("record {index} has no key in a compacted topic")]
    NoKey {
        /// Its index within the batch.
        index: u32,
    },
}

/// Checks everything of one partition's data in a Produce request except the records: it is exactly one
/// batch, within the size limit, with the right CRC and a consistent header. The returned header is not
/// corrected yet.
///
/// The checks run in Kafka's order, which decides the error code for a batch with several faults.
pub fn check_envelope(bytes: &Bytes, rules: &ProduceRules) -> Result<Produced, ProduceValidationError> {
    if bytes.is_empty() {
        return Err(ProduceValidationError::NoBatch);
    }
    let total = frame(bytes)?;
    if !rules.zstd && bytes[ATTRIBUTES_LOW_BYTE] & 7 == Compression::Zstd as u8 {
        return Err(ProduceValidationError::ZstdTooEarly);
    }
    // Fewer bytes cannot be the start of another batch. Kafka drops them too.
    if bytes.len() - total >= LENGTH_PREFIX_LEN {
        return Err(match frame(&bytes[total..]) {
            Ok(_) => ProduceValidationError::MoreThanOneBatch,
            Err(_) => {
                ProduceValidationError::Corrupt(BatchError::TrailingBytes { extra: bytes.len() - total })
            }
        });
    }
    let base_offset = i64::from_be_bytes(*bytes.first_chunk().expect("a whole header"));
    if base_offset != 0 {
        return Err(ProduceValidationError::BaseOffset(base_offset));
    }
    if total > rules.batch_bytes_max {
        return Err(ProduceValidationError::TooLarge { bytes: total, max: rules.batch_bytes_max });
    }
    let batch = bytes.slice(..total);
    check_crc(&batch)?;
    let header = BatchHeader::parse(&batch)?;
    check_header(&header)?;
    Ok(Produced { header, batch })
}

fn check_header(header: &BatchHeader) -> Result<(), ProduceValidationError> {
    let (count, last_offset_delta) = (header.record_count, header.last_offset_delta);
    if count == 0 {
        return Err(ProduceValidationError::NoRecords);
    }
    if count > RECORDS_MAX {
        return Err(ProduceValidationError::TooManyRecords { count });
    }
    if i64::from(count) != i64::from(last_offset_delta) + 1 {
        return Err(ProduceValidationError::CountMismatch { count, last_offset_delta });
    }
    if header.is_control() {
        return Err(ProduceValidationError::ControlBatch);
    }
    check_producer(header)
}

/// Checks that a producer ID has an epoch and a sequence number, and that a transactional batch has a
/// producer ID.
fn check_producer(header: &BatchHeader) -> Result<(), ProduceValidationError> {
    let (epoch, base_sequence) = (header.producer_epoch, header.base_sequence);
    if !header.has_producer_id() {
        return if header.is_transactional() {
            Err(ProduceValidationError::TransactionWithoutProducer)
        } else {
            Ok(())
        };
    }
    if epoch < 0 || base_sequence < 0 {
        return Err(ProduceValidationError::Sequence { epoch, base_sequence });
    }
    Ok(())
}

impl From<BatchError> for ProduceValidationError {
    fn from(error: BatchError) -> ProduceValidationError {
        match error {
            BatchError::UnsupportedMagic(magic) => ProduceValidationError::Magic(magic),
            BatchError::UnknownCompression(id) => ProduceValidationError::UnknownCompression(id),
            BatchError::NegativeBaseOffset(offset) => ProduceValidationError::BaseOffset(offset),
            BatchError::CountOutOfRange { count, last_offset_delta } => {
                ProduceValidationError::CountMismatch { count, last_offset_delta }
            }
            error => ProduceValidationError::Corrupt(error),
        }
    }
}
