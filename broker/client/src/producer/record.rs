//! A record to produce, and its possible outcomes.

use crate::admin::is_denial;
use bytes::Bytes;
use protocol::ErrorCode;
use std::fmt;

/// A record to produce.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The topic name.
    pub topic: String,
    /// The partition index. If `None`, the partitioner chooses one.
    pub partition: Option<i32>,
    /// The key. Records with the same key go to the same partition.
    pub key: Option<Bytes>,
    /// The value. In a compacted topic, `None` is a tombstone that deletes the key.
    pub value: Option<Bytes>,
    /// The headers as (name, value) pairs.
    pub headers: Vec<(String, Option<Bytes>)>,
    /// The timestamp in milliseconds since the Unix epoch. It defaults to the submission time.
    pub timestamp_ms: Option<i64>,
}

impl Record {
    /// An upper bound on the record's encoded size, in bytes.
    pub(super) fn bytes_max(&self) -> usize {
        /// The maximum size of the length, attributes, timestamp, offset, key length, value length and header
        /// count.
        const FRAMING: usize = 5 + 1 + 10 + 5 + 3 * 5;
        let field = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let header = |(name, value): &(String, Option<Bytes>)| name.len() + field(value) + 10;
        FRAMING + field(&self.key) + field(&self.value) + self.headers.iter().map(header).sum::<usize>()
    }
}

/// The location of a delivered record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivered {
    /// The partition.
    pub partition: i32,
    /// The offset. It is `None` with acks=0, or if the broker detected a duplicate but no longer knows its
    /// offset.
    pub offset: Option<i64>,
}

/// The error for a record that was not delivered, or whose outcome is unknown.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{cause}{}", if *definite { "" } else { " (the record may still have been written)" })]
pub struct Undelivered {
    /// The cause of the failure.
    pub cause: Cause,
    /// If true, the record is not in the log and never will be. If false, it is in the log at most once.
    pub definite: bool,
}

/// The reason a record was not delivered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A broker rejected the record. The code is TRANSACTION_ABORTABLE if the producer dropped the record
    /// because its transaction had failed or was aborted.
    Refused {
        /// The error code in the response.
        code: ErrorCode,
        /// The error message in the response, if any.
        words: Option<String>,
    },
    /// The delivery timeout expired (`delivery.timeout.ms`).
    Overdue {
        /// The error code of the last attempt, or `None` if there was no attempt or no response.
        last: Option<ErrorCode>,
    },
    /// The broker lost this producer's state while the record's outcome was unknown, so a retry could
    /// duplicate it.
    Forgotten,
    /// The record exceeds the request size limit (`max.request.size`).
    TooLarge {
        /// The upper bound on the record's size, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// The partition does not exist.
    NoPartition,
    /// The producer already tracks the maximum number of topics.
    TooManyTopics,
    /// InitProducerId failed with this error. Idempotence needs a producer ID.
    NoProducerId(ErrorCode),
    /// The producer was closed before the record was delivered.
    Closed,
}

impl Cause {
    /// Whether the record failed because its transaction did, and not for a reason of its own.
    pub fn is_aborted_transaction(&self) -> bool {
        matches!(self, Cause::Refused { code: ErrorCode::TransactionAbortable, .. })
    }

    /// Whether an ACL is missing, or one denies the write.
    pub fn is_denied(&self) -> bool {
        matches!(self, Cause::Refused { code, .. } | Cause::NoProducerId(code) if is_denial(*code))
    }

    /// Whether a newer producer or the transaction's timeout has ended the record's producer epoch.
    pub fn is_fenced(&self) -> bool {
        matches!(self, Cause::Refused { code, .. } if is_fenced(*code))
    }
}

/// Whether an error is one of those that a request gets after the coordinator has ended its producer epoch.
pub(super) fn is_fenced(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch | ErrorCode::InvalidTxnState)
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::Refused { code, words: Some(words) } => write!(f, "{code:?}: {words}"),
            Cause::Refused { code, words: None } => write!(f, "{code:?}: {}", code.description()),
            Cause::Overdue { last: None } => f.write_str("delivery timed out with no response"),
            Cause::Overdue { last: Some(code) } => {
                write!(f, "delivery timed out; the last error was {code:?}: {}", code.description())
            }
            Cause::Forgotten => f.write_str("the broker has lost this producer's state"),
            Cause::TooLarge { bytes, bytes_max } => {
                write!(
                    f,
                    "the record needs up to {bytes} bytes, but the limit is {bytes_max} (max.request.size)"
                )
            }
            Cause::NoPartition => f.write_str("the topic has no such partition"),
            Cause::TooManyTopics => f.write_str("too many topics for one producer"),
            Cause::NoProducerId(ErrorCode::ClusterAuthorizationFailed) => f.write_str(
                "cannot get a producer ID (ClusterAuthorizationFailed): no ACL allows this user to write to \
                 any topic",
            ),
            Cause::NoProducerId(code) => {
                write!(f, "cannot get a producer ID ({code:?}); produce without idempotence")
            }
            Cause::Closed => f.write_str("the producer was closed"),
        }
    }
}
