//! What lower floors refuse, as Kafka's error codes.

use crate::shard::messages::Refused;
use log::ReadError;
use log::producers;
use model::{Offset, PartitionKey};
use protocol::ErrorCode;
use records::batch::{BatchError, ProduceRefusal, RecordProblem, Rejection};
use records::compression::CompressionError;
use tracing::{error, warn};

/// A read that failed.
pub fn read(partition: PartitionKey, error: &ReadError) -> ErrorCode {
    match error {
        // The log's start has moved past it since the read was planned.
        ReadError::Gone => ErrorCode::OffsetOutOfRange,
        // It has been compacted since. Whoever asks again is answered.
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

/// A partition in which too few replicas are in sync.
pub fn admission(why: replica::Refusal) -> ErrorCode {
    match why {
        replica::Refusal::NotEnoughReplicas { .. } => ErrorCode::NotEnoughReplicas,
    }
}

/// A follower that is none of this leader's, as far as it knows: one of the two is behind.
pub fn stranger(why: replica::Stranger) -> ErrorCode {
    match why {
        replica::Stranger::NotAReplica => ErrorCode::UnknownLeaderEpoch,
        replica::Stranger::Replaced => ErrorCode::NotLeaderOrFollower,
    }
}

/// A batch that a leader does not append.
///
/// Bytes that can't be told apart into batches, and a wrong checksum, are CORRUPT_MESSAGE, which producers send
/// again; a batch that arrived as it was sent and breaks a rule is INVALID_RECORD, which they give up on. A batch
/// cut short counts as none at all, and records malformed under a right checksum were written so: both break a rule.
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
        // Kafka rejects these before it looks at the partition.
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

/// A batch that an idempotent producer may not send now.
pub fn producer(why: producers::Refusal) -> Refused {
    let code = match why {
        producers::Refusal::StaleEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        producers::Refusal::OutOfOrder { .. } => ErrorCode::OutOfOrderSequenceNumber,
        producers::Refusal::NoTransaction | producers::Refusal::InTransaction => ErrorCode::InvalidTxnState,
    };
    code.into()
}

/// The index of the record that is at fault, if it is a single one's fault: a producer then tells it from the others, which it
/// may send again (KIP-467).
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
