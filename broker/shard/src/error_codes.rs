//! Maps errors of the lower layers to Kafka error codes.

use crate::messages::AppendRejection;
use log::{ReadError, producers};
use model::{Offset, PartitionKey};
use protocol::ErrorCode;
use records::batch::{BatchError, ProduceValidationError, RecordProblem, Rejection};
use records::compression::CompressionError;
use tracing::{error, warn};

/// The error code for a failed read.
pub fn read(partition: PartitionKey, error: &ReadError) -> ErrorCode {
    match error {
        // The log start offset advanced after the read was planned.
        ReadError::Gone => ErrorCode::OffsetOutOfRange,
        // Compaction replaced the segment after the read was planned. A retry will succeed.
        ReadError::Replaced => ErrorCode::NotLeaderOrFollower,
        // The retry shows whether the log start offset has passed the segment, or the file is lost.
        ReadError::Disk(error) if error.kind == runtime::DiskErrorKind::NotFound => {
            ErrorCode::NotLeaderOrFollower
        }
        ReadError::Disk(error) => {
            warn!(%partition, %error, "log read failed");
            ErrorCode::KafkaStorageError
        }
        ReadError::Corrupt { .. } => {
            error!(%partition, %error, "the log is corrupt");
            ErrorCode::CorruptMessage
        }
    }
}

/// The error code for a produce request to a partition with too few in-sync replicas.
pub fn admission(why: replica::AdmitError) -> ErrorCode {
    match why {
        replica::AdmitError::NotEnoughReplicas { .. } => ErrorCode::NotEnoughReplicas,
    }
}

/// The error code for a fetch from a follower that the leader does not recognize. One of the two has stale
/// metadata.
pub(crate) fn unknown_follower(why: replica::FollowerFetchError) -> ErrorCode {
    match why {
        replica::FollowerFetchError::NotAReplica => ErrorCode::UnknownLeaderEpoch,
        replica::FollowerFetchError::Replaced => ErrorCode::NotLeaderOrFollower,
    }
}

/// The error for a batch that the leader rejects.
///
/// Invalid framing and a wrong checksum are CORRUPT_MESSAGE, which producers retry. A batch that arrived
/// intact and breaks a rule is INVALID_RECORD, which they do not retry. That includes a truncated batch,
/// which counts as no batch, and malformed records under a valid checksum, which the producer wrote that way.
pub fn produce(why: ProduceValidationError) -> AppendRejection {
    let code = match why {
        ProduceValidationError::Corrupt(
            BatchError::Truncated { .. }
            | BatchError::NegativeLastOffsetDelta(_)
            | BatchError::OffsetOverflow
            | BatchError::Compression(CompressionError::Malformed(_))
            | BatchError::Record { .. }
            | BatchError::BytesAfterRecords { .. },
        ) => ErrorCode::InvalidRecord,
        // The Java producer splits such a batch and sends the halves.
        ProduceValidationError::Corrupt(BatchError::Compression(CompressionError::TooLarge { .. }))
        | ProduceValidationError::TooLarge { .. } => ErrorCode::MessageTooLarge,
        ProduceValidationError::Corrupt(_) => ErrorCode::CorruptMessage,
        // The formats before 2 exist, but not in the versions of Produce served here.
        ProduceValidationError::Magic(0 | 1) => ErrorCode::InvalidRecord,
        ProduceValidationError::Magic(_) => ErrorCode::CorruptMessage,
        ProduceValidationError::ZstdTooEarly | ProduceValidationError::UnknownCompression(_) => {
            ErrorCode::UnsupportedCompressionType
        }
        ProduceValidationError::Timestamp { .. } | ProduceValidationError::LogAppendTime => {
            ErrorCode::InvalidTimestamp
        }
        ProduceValidationError::NoBatch
        | ProduceValidationError::MoreThanOneBatch
        | ProduceValidationError::BaseOffset(_)
        | ProduceValidationError::NoRecords
        | ProduceValidationError::CountMismatch { .. }
        | ProduceValidationError::TooManyRecords { .. }
        | ProduceValidationError::ControlBatch
        | ProduceValidationError::DeleteHorizon
        | ProduceValidationError::Sequence { .. }
        | ProduceValidationError::TransactionWithoutProducer
        | ProduceValidationError::NoKey { .. } => ErrorCode::InvalidRecord,
    };
    let faults = if record(why).is_some() { vec![why] } else { Vec::new() };
    AppendRejection { code, reason: Some(why), faults, ..code.into() }
}

/// A batch that failed validation, with the records that are at fault.
pub fn rejected(Rejection { why, faults }: Rejection) -> AppendRejection {
    if faults.is_empty() { produce(why) } else { AppendRejection { faults, ..produce(why) } }
}

/// Adds the log start offset to the errors for which Kafka reports it: those of the log's validation and
/// producer state.
pub(crate) fn with_log_start(error: AppendRejection, log_start: Offset) -> AppendRejection {
    use ErrorCode::*;
    let is_reported = match error.reason {
        // Kafka rejects these before it accesses the partition.
        Some(
            ProduceValidationError::NoBatch
            | ProduceValidationError::MoreThanOneBatch
            | ProduceValidationError::Magic(_)
            | ProduceValidationError::Corrupt(BatchError::Truncated { .. }),
        ) => false,
        _ => matches!(
            error.code,
            InvalidRecord
                | InvalidTimestamp
                | OutOfOrderSequenceNumber
                | InvalidProducerEpoch
                | InvalidTxnState
                | NotEnoughReplicas
        ),
    };
    AppendRejection { log_start: is_reported.then_some(log_start), ..error }
}

/// The error for a batch that conflicts with its producer's state.
pub fn producer(why: producers::ProducerStateError) -> AppendRejection {
    let code = match why {
        producers::ProducerStateError::StaleEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        producers::ProducerStateError::OutOfOrder { .. } => ErrorCode::OutOfOrderSequenceNumber,
        producers::ProducerStateError::NoTransaction | producers::ProducerStateError::InTransaction => {
            ErrorCode::InvalidTxnState
        }
    };
    code.into()
}

/// The error for a marker that conflicts with its producer's state.
pub fn marker(why: producers::MarkerError) -> AppendRejection {
    match why {
        producers::MarkerError::ProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch.into(),
        producers::MarkerError::CoordinatorEpoch { .. } => ErrorCode::TransactionCoordinatorFenced.into(),
    }
}

/// The error for a batch that would begin a transaction, and whose verification has failed with `code`.
pub(crate) fn guard(code: ErrorCode) -> AppendRejection {
    let message = match code {
        ErrorCode::InvalidTxnState | ErrorCode::TransactionAbortable => {
            Some("the partition is not part of an ongoing transaction of the producer")
        }
        ErrorCode::NotEnoughReplicas => {
            Some("cannot verify now that the partition is part of the transaction")
        }
        _ => None,
    };
    AppendRejection { message, ..code.into() }
}

/// The index of the invalid record, if a single record caused the error. The producer can then retry the
/// other records (KIP-467).
pub fn record(why: ProduceValidationError) -> Option<i32> {
    match why {
        ProduceValidationError::NoKey { index }
        | ProduceValidationError::Timestamp { index: Some(index), .. }
        | ProduceValidationError::Corrupt(BatchError::Record { index, problem: RecordProblem::Offset }) => {
            i32::try_from(index).ok()
        }
        _ => None,
    }
}

#[cfg(test)]
#[path = "error_codes_test.rs"]
mod tests;
