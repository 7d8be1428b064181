//! A transactional producer's configuration and errors.

use crate::producer::record::is_fenced;
use crate::producer::{ProducerConfig, ProducerConfigError, Undelivered};
use model::time::Duration;
use protocol::ErrorCode;
use std::fmt;

/// The longest string that the protocol can encode, in bytes.
const ID_BYTES_MAX: usize = i16::MAX as usize;

/// The transaction settings of a producer.
#[derive(Clone, Debug)]
pub struct TransactionConfig {
    /// `transactional.id`. A new producer fences the earlier ones with the same ID.
    pub transactional_id: String,
    /// The time after which the coordinator aborts an open transaction (`transaction.timeout.ms`).
    pub timeout: Duration,
    /// Whether to use the second protocol of KIP-890 if the cluster's `transaction.version` allows it.
    pub protocol_v2: bool,
}

/// An invalid configuration of a transactional producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransactionConfigError {
    /// The producer's configuration is invalid.
    #[error(transparent)]
    Producer(#[from] ProducerConfigError),
    /// Idempotence is disabled.
    #[error("a transactional producer needs idempotence and acks=all")]
    NotIdempotent,
    /// The transactional ID is empty or too long.
    #[error("the transactional id must have from 1 to {ID_BYTES_MAX} bytes")]
    TransactionalId,
    /// The timeout is zero or does not fit into a request.
    #[error("the transaction timeout must be from 1 to {} ms", i32::MAX)]
    Timeout,
}

impl TransactionConfig {
    /// Returns Kafka's defaults.
    pub fn new(transactional_id: &str) -> TransactionConfig {
        let transactional_id = transactional_id.to_string();
        TransactionConfig { transactional_id, timeout: Duration::from_secs(60), protocol_v2: true }
    }

    /// Validates the configuration together with that of the producer.
    pub fn check(&self, producer: &ProducerConfig) -> Result<(), TransactionConfigError> {
        producer.check()?;
        if !producer.idempotent {
            return Err(TransactionConfigError::NotIdempotent);
        }
        if !(1..=ID_BYTES_MAX).contains(&self.transactional_id.len()) {
            return Err(TransactionConfigError::TransactionalId);
        }
        if !(1..=i32::MAX as u128).contains(&self.timeout.as_millis()) {
            return Err(TransactionConfigError::Timeout);
        }
        Ok(())
    }
}

/// The reason a call to a transactional producer failed, by what the application must do next.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransactionError {
    /// The transaction will never be committed. The producer can continue after an abort.
    #[error("{0}")]
    Abortable(TransactionFailure),
    /// The producer cannot continue, for example because a newer one has fenced it. The coordinator aborts
    /// an open transaction at its timeout, or when a new producer with the same ID is initialized.
    #[error("{0}")]
    Fatal(TransactionFailure),
    /// The deadline has passed, and the operation continues. Repeat the same call to wait for its result. An
    /// abort is also accepted, unless the producer has already sent the commit to the coordinator.
    #[error("the operation timed out")]
    TimedOut,
    /// The call is not allowed in the producer's state, and has changed nothing.
    #[error("{0}")]
    InvalidState(&'static str),
}

impl TransactionError {
    /// For an error from a commit: whether the transaction may be committed nevertheless.
    pub fn may_be_committed(&self) -> bool {
        use TransactionFailure::{Closed, CommitUnknown};
        matches!(self, TransactionError::TimedOut | TransactionError::Fatal(CommitUnknown(_) | Closed))
    }

    /// Whether a newer producer or the transaction's timeout has ended the producer's epoch.
    pub fn is_fenced(&self) -> bool {
        let (TransactionError::Abortable(failure) | TransactionError::Fatal(failure)) = self else {
            return false;
        };
        match failure {
            TransactionFailure::Rejected { code, .. } | TransactionFailure::CommitUnknown(code) => {
                is_fenced(*code)
            }
            TransactionFailure::Record(why) => why.cause.is_fenced(),
            TransactionFailure::Closed => false,
        }
    }
}

/// The cause of an abortable or fatal error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionFailure {
    /// A broker rejected a request.
    Rejected {
        /// The name of the request.
        request: &'static str,
        /// The error code in the response.
        code: ErrorCode,
    },
    /// A commit ended with this error, but one of its attempts may have succeeded.
    CommitUnknown(ErrorCode),
    /// A record of the transaction was not delivered.
    Record(Undelivered),
    /// The producer's task has ended.
    Closed,
}

impl fmt::Display for TransactionFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TransactionFailure::Rejected { request, code } => {
                write!(f, "{request} failed with {code:?}: {}", code.description().trim_end_matches('.'))
            }
            TransactionFailure::CommitUnknown(code) => {
                write!(f, "the outcome of the commit is unknown after {code:?}")
            }
            TransactionFailure::Record(why) => write!(f, "a record was not delivered: {}", why.cause),
            TransactionFailure::Closed => f.write_str("the producer was closed"),
        }
    }
}
