//! The consumer's configuration, start positions and errors.

use crate::backoff::Backoff;
use model::time::Duration;
use protocol::ErrorCode;
use std::fmt;

/// The action to take when a position is not in the log (`auto.offset.reset`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reset {
    /// Reset to the log start offset.
    Earliest,
    /// Reset to the latest offset.
    Latest,
    /// Return an error (Kafka's `none`).
    Error,
}

/// The transactional records that a consumer returns (`isolation.level`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IsolationLevel {
    /// All records below the high watermark, including those of open and aborted transactions.
    #[default]
    ReadUncommitted,
    /// The records below the last stable offset, except those of aborted transactions.
    ReadCommitted,
}

impl IsolationLevel {
    /// The value of a request's `isolation_level` field.
    pub fn wire(self) -> i8 {
        match self {
            IsolationLevel::ReadUncommitted => 0,
            IsolationLevel::ReadCommitted => 1,
        }
    }
}

/// A position in a partition, as a group commits it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The next offset to read.
    pub offset: i64,
    /// The leader epoch of the last record read, or -1 if unknown.
    pub leader_epoch: i32,
}

/// The position at which to start reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// The log start offset.
    Earliest,
    /// The latest offset, so that only new records are read. With [`IsolationLevel::ReadCommitted`] it is the
    /// last stable offset.
    Latest,
    /// An explicit offset.
    At(i64),
    /// A saved position, which is first validated against the leader's log.
    After(Progress),
    /// The first record at or after this time, in milliseconds since the Unix epoch, or the latest offset if
    /// there is none.
    Time(i64),
}

impl Start {
    /// The ListOffsets timestamp for this start, or `None` for an explicit offset.
    pub(super) fn timestamp(self) -> Option<i64> {
        match self {
            Start::Earliest => Some(-2),
            Start::Latest => Some(-1),
            Start::Time(ms) => Some(ms.max(0)),
            Start::At(_) | Start::After(_) => None,
        }
    }
}

/// The configuration of a consumer.
#[derive(Clone, Debug)]
pub struct ConsumerConfig {
    /// `auto.offset.reset`.
    pub reset: Reset,
    /// The maximum time a broker waits for data (`fetch.max.wait.ms`).
    pub max_wait: Duration,
    /// The number of bytes that the broker waits for (`fetch.min.bytes`).
    pub min_bytes: i32,
    /// The maximum size of a response (`fetch.max.bytes`). The first batch is returned even if it is larger.
    pub max_bytes: i32,
    /// The maximum number of bytes per partition in a response (`max.partition.fetch.bytes`).
    pub partition_max_bytes: i32,
    /// The maximum number of records per poll (`max.poll.records`).
    pub poll_records_max: usize,
    /// The maximum decompressed size of a batch, in bytes. A larger batch is an error.
    pub batch_bytes_max: usize,
    /// The time beyond `max_wait` after which a broker counts as unresponsive. The consumer then refreshes
    /// its metadata from other brokers, and repeats that at this interval.
    pub patience: Duration,
    /// The time for which brokers must report a topic as unknown before its partitions stop. A shorter time
    /// would trust a broker with stale metadata.
    pub topic_patience: Duration,
    /// The backoff between retries (`retry.backoff.ms`, `retry.backoff.max.ms`).
    pub backoff: Backoff,
}

impl Default for ConsumerConfig {
    fn default() -> ConsumerConfig {
        ConsumerConfig {
            reset: Reset::Latest,
            max_wait: Duration::from_millis(500),
            min_bytes: 1,
            max_bytes: 50 << 20,
            partition_max_bytes: 1 << 20,
            poll_records_max: 500,
            batch_bytes_max: 64 << 20,
            patience: Duration::from_millis(250),
            topic_patience: Duration::from_secs(10),
            backoff: Backoff { first: Duration::from_millis(50), most: Duration::from_millis(1_000) },
        }
    }
}

/// An error that stops a partition until the application assigns it again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ConsumeError {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The partition's position, or -1 if unknown.
    pub offset: i64,
    /// The cause of the error.
    pub trouble: ConsumeErrorKind,
}

/// The cause of a [`ConsumeError`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumeErrorKind {
    /// The offset is out of range, and automatic reset is disabled.
    OutOfRange,
    /// Records that were already read have been truncated from the log (KIP-320), and automatic reset is
    /// disabled.
    Truncated {
        /// The first offset at which the log diverges, if known.
        diverges_at: Option<i64>,
    },
    /// The topic was deleted and recreated under the same name, and automatic reset is disabled.
    Recreated,
    /// The topic does not exist or was deleted.
    NoTopic,
    /// The group has no committed offset, and automatic reset is disabled.
    NothingCommitted,
    /// A fetched batch has an invalid checksum, framing or compression.
    Corrupt(String),
    /// The broker returned a non-retriable error.
    Refused(ErrorCode),
}

impl fmt::Display for ConsumeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ConsumeError { topic, partition, offset, trouble } = self;
        write!(f, "{topic}-{partition} at offset {offset}: ")?;
        match trouble {
            ConsumeErrorKind::OutOfRange => f.write_str("the offset is out of range"),
            ConsumeErrorKind::Truncated { diverges_at: Some(at) } => {
                write!(f, "the log was truncated and diverges at offset {at}")
            }
            ConsumeErrorKind::Truncated { diverges_at: None } => f.write_str("the log was truncated"),
            ConsumeErrorKind::Recreated => f.write_str("the topic was deleted and recreated"),
            ConsumeErrorKind::NoTopic => f.write_str("the topic does not exist, or was deleted"),
            ConsumeErrorKind::NothingCommitted => f.write_str("the group has no committed offset"),
            ConsumeErrorKind::Corrupt(why) => write!(f, "the records are corrupt: {why}"),
            ConsumeErrorKind::Refused(code) => write!(f, "{code:?}: {}", code.description()),
        }
    }
}
