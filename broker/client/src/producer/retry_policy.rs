//! Classifies Produce errors: whether to retry the batch, and whether it may be in the log.
//!
//! A batch that may be in the log must not be retried in another producer epoch. An error is *definite* if
//! the broker raises it before the append. A timeout, too few replicas after the append, a storage error and
//! a lost leadership are not definite.

use protocol::ErrorCode;

/// The result of one attempt to send a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Attempt {
    /// The batch is in the log, at offset `base` if the broker reported it.
    Acknowledged { base: Option<i64> },
    /// The broker returned an error.
    Rejected { code: ErrorCode, message: Option<String> },
    /// No response arrived, so the outcome is unknown.
    Lost,
    /// The request was never sent.
    Unsent,
}

/// The class of a Produce error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ErrorClass {
    /// The batch is already in the log.
    Duplicate,
    /// The batch's sequence does not follow the last one that the broker has.
    OutOfOrder,
    /// The broker has no state for this producer.
    UnknownProducer,
    /// The broker has seen a newer epoch of this producer.
    Fenced,
    /// A retry may succeed, later or on another broker.
    Retriable {
        /// Whether the batch may be in the log.
        maybe_written: bool,
    },
    /// No retry can succeed.
    Fatal {
        /// Whether the batch may be in the log.
        maybe_written: bool,
    },
}

pub(super) fn classify(code: ErrorCode) -> ErrorClass {
    let maybe_written = !is_definite(code);
    match code {
        ErrorCode::DuplicateSequenceNumber => ErrorClass::Duplicate,
        ErrorCode::OutOfOrderSequenceNumber => ErrorClass::OutOfOrder,
        ErrorCode::UnknownProducerId => ErrorClass::UnknownProducer,
        ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced => ErrorClass::Fenced,
        code if code.is_retriable() => ErrorClass::Retriable { maybe_written },
        _ => ErrorClass::Fatal { maybe_written },
    }
}

/// Whether the error suggests that the leader or the topic has changed, so that metadata should be refreshed.
pub(super) fn indicates_stale_metadata(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(
        code,
        E::NotLeaderOrFollower
            | E::LeaderNotAvailable
            | E::UnknownTopicOrPartition
            | E::UnknownTopicId
            | E::InconsistentTopicId
            | E::ReplicaNotAvailable
            | E::FencedLeaderEpoch
            | E::UnknownLeaderEpoch
            | E::KafkaStorageError
            | E::ListenerNotFound
            | E::NetworkException
    )
}

/// Whether this error guarantees that the request appended nothing.
fn is_definite(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(
        code,
        E::CorruptMessage
            | E::UnknownTopicOrPartition
            | E::LeaderNotAvailable
            | E::ReplicaNotAvailable
            | E::MessageTooLarge
            | E::InvalidTopicException
            | E::RecordListTooLarge
            | E::NotEnoughReplicas
            | E::InvalidRequiredAcks
            | E::TopicAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::InvalidTimestamp
            | E::UnsupportedVersion
            | E::InvalidRequest
            | E::UnsupportedForMessageFormat
            | E::PolicyViolation
            | E::OutOfOrderSequenceNumber
            | E::InvalidProducerEpoch
            | E::UnknownProducerId
            | E::FencedLeaderEpoch
            | E::UnknownLeaderEpoch
            | E::UnsupportedCompressionType
            | E::InvalidRecord
            | E::ThrottlingQuotaExceeded
            | E::ProducerFenced
            | E::UnknownTopicId
            | E::InconsistentTopicId
            | E::ConcurrentTransactions
            | E::InvalidTxnState
            | E::InvalidProducerIdMapping
            | E::TransactionalIdAuthorizationFailed
    )
}
