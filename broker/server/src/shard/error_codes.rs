//! Maps errors of the lower layers to Kafka error codes.

use crate::shard::messages::Refused;
use log::ReadError;
use log::producers;
use model::{Offset, PartitionKey};
use protocol::ErrorCode;
use records::batch::{BatchError, ProduceRefusal, RecordProblem, Rejection};
use records::compression::CompressionError;
use tracing::{error, warn};

/// The error code for a failed read.
pub fn read(partition: PartitionKey, error: &ReadError) -> ErrorCode {
    match error {
        // The log start offset advanced after the read was planned.
        ReadError::Gone => ErrorCode::OffsetOutOfRange,
        // Compaction replaced the segment after the read was planned. A retry will succeed.
        ReadError::Replaced => ErrorCode::NotLeaderOrFollower,
        ReadError::Disk(error) => {
            warn!(%partition, %error, "a read failed");
            ErrorCode::KafkaStorageError
        }
        ReadError::Corrupt { .. } => {
            error!(%partition, %error, "the log is corrupt");
            ErrorCode::CorruptMessage
        }
    }
}

/// The error code for a produce request to a partition with too few in-sync replicas.
pub fn admission(why: replica::Refusal) -> ErrorCode {
    match why {
        replica::Refusal::NotEnoughReplicas { .. } => ErrorCode::NotEnoughReplicas,
    }
}

/// The error code for a fetch from a follower that the leader does not recognize. One of the two has stale
/// metadata.
pub fn stranger(why: replica::Stranger) -> ErrorCode {
    match why {
        replica::Stranger::NotAReplica => ErrorCode::UnknownLeaderEpoch,
        replica::Stranger::Replaced => ErrorCode::NotLeaderOrFollower,
    }
}

/// The error for a batch that the leader rejects.
///
/// Invalid framing and a wrong checksum are CORRUPT_MESSAGE, which producers retry. A batch that arrived
/// intact and breaks a rule is INVALID_RECORD, which they do not retry. That includes a truncated batch,
/// which counts as no batch, and malformed records under a valid checksum, which the producer wrote that way.
pub fn produce(why: ProduceRefusal) -> Refused {
    let code = match why {
        ProduceRefusal::Corrupt(
            BatchError::Truncated { .. }
            | BatchError::NegativeLastOffsetDelta(_)
            | BatchError::OffsetOverflow
            | BatchError::Compression(CompressionError::Malformed(_))
            | BatchError::Record { .. }
            | BatchError::BytesAfterRecords { .. },
        ) => ErrorCode::InvalidRecord,
        // The Java producer splits such a batch and sends the halves.
        ProduceRefusal::Corrupt(BatchError::Compression(CompressionError::TooLarge { .. }))
        | ProduceRefusal::TooLarge { .. } => ErrorCode::MessageTooLarge,
        ProduceRefusal::Corrupt(_) => ErrorCode::CorruptMessage,
        // The formats before 2 exist, but not in the versions of Produce served here.
        ProduceRefusal::Magic(0 | 1) => ErrorCode::InvalidRecord,
        ProduceRefusal::Magic(_) => ErrorCode::CorruptMessage,
        ProduceRefusal::ZstdTooEarly | ProduceRefusal::UnknownCompression(_) => {
            ErrorCode::UnsupportedCompressionType
        }
        ProduceRefusal::Timestamp { .. } | ProduceRefusal::LogAppendTime => ErrorCode::InvalidTimestamp,
        ProduceRefusal::NoBatch
        | ProduceRefusal::MoreThanOneBatch
        | ProduceRefusal::BaseOffset(_)
        | ProduceRefusal::NoRecords
        | ProduceRefusal::CountMismatch { .. }
        | ProduceRefusal::TooManyRecords { .. }
        | ProduceRefusal::ControlBatch
        | ProduceRefusal::DeleteHorizon
        | ProduceRefusal::Sequence { .. }
        | ProduceRefusal::TransactionWithoutProducer
        | ProduceRefusal::NoKey { .. } => ErrorCode::InvalidRecord,
    };
    let faults = if record(why).is_some() { vec![why] } else { Vec::new() };
    Refused { code, why: Some(why), faults, ..code.into() }
}

/// A batch that failed validation, with the records that are at fault.
pub fn rejected(Rejection { why, faults }: Rejection) -> Refused {
    if faults.is_empty() { produce(why) } else { Refused { faults, ..produce(why) } }
}

/// Adds the log start offset to the errors for which Kafka reports it: those of the log's validation and producer state.
pub fn with_log_start(refused: Refused, log_start: Offset) -> Refused {
    use ErrorCode::*;
    let is_reported = match refused.why {
        // Kafka rejects these before it accesses the partition.
        Some(
            ProduceRefusal::NoBatch
            | ProduceRefusal::MoreThanOneBatch
            | ProduceRefusal::Magic(_)
            | ProduceRefusal::Corrupt(BatchError::Truncated { .. }),
        ) => false,
        _ => matches!(
            refused.code,
            InvalidRecord
                | InvalidTimestamp
                | OutOfOrderSequenceNumber
                | InvalidProducerEpoch
                | InvalidTxnState
                | NotEnoughReplicas
        ),
    };
    Refused { log_start: is_reported.then_some(log_start), ..refused }
}

/// The error for a batch that conflicts with its producer's state.
pub fn producer(why: producers::Refusal) -> Refused {
    let code = match why {
        producers::Refusal::StaleEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        producers::Refusal::OutOfOrder { .. } => ErrorCode::OutOfOrderSequenceNumber,
        producers::Refusal::NoTransaction | producers::Refusal::InTransaction => ErrorCode::InvalidTxnState,
    };
    code.into()
}

/// The index of the invalid record, if a single record caused the error. The producer can then retry the
/// other records (KIP-467).
pub fn record(why: ProduceRefusal) -> Option<i32> {
    match why {
        ProduceRefusal::NoKey { index }
        | ProduceRefusal::Timestamp { index: Some(index), .. }
        | ProduceRefusal::Corrupt(BatchError::Record { index, problem: RecordProblem::Offset }) => {
            i32::try_from(index).ok()
        }
        _ => None,
    }
}

#[cfg(test)]
#[path = "error_codes_test.rs"]
mod tests;
