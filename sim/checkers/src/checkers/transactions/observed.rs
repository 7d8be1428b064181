//! What the transactional clients report to the checkers, and how a trace shows it.

use crate::checkers::TopicPartition;
use crate::history::Value;
use protocol::{ApiKey, ErrorCode};
use std::fmt;

/// The topic of the transaction coordinators.
pub const STATE_TOPIC: &str = "__transaction_state";

/// Names a transaction by its client's producer number and a counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name(pub Value);

/// A producer ID with an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerEpoch {
    pub id: i64,
    pub epoch: i16,
}

/// A request without a sequence number. If it arrives late, only the epoch ties it to its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Unsequenced {
    /// EndTxn that commits.
    Commit,
    /// EndTxn that aborts.
    Abort,
    /// TxnOffsetCommit.
    Offsets,
}

/// An observation of a transactional client.
#[derive(Clone, Debug, Hash)]
pub enum Observed {
    /// The coordinator gave out an epoch: in InitProducerId, which fences all earlier ones, or in EndTxn.
    Granted { id: String, producer: ProducerEpoch, fences: bool },
    /// A transaction is about to send its first request. Transactions of the old protocol share a `producer`.
    Began { transaction: Name, id: String, producer: ProducerEpoch },
    /// Records are about to be sent, in a transaction or outside any.
    Sent { transaction: Option<Name>, tp: TopicPartition, values: Vec<Value> },
    /// Records were acknowledged. A duplicate may be acknowledged without an offset.
    Written { values: Vec<Value>, base: Option<i64> },
    /// A transaction has read input. A later report includes the earlier input.
    Processed(Name, Processed),
    /// One attempt of a request is about to be sent.
    Requested(Name, Unsequenced),
    /// One attempt got a response, so it can no longer arrive late.
    Responded(Name, Unsequenced),
    /// A broker accepted a request that changes a log.
    Accepted { transaction: Name, api: &'static str },
    /// The coordinator acknowledged a commit.
    Committed(Name),
    /// One attempt of InitProducerId is about to be sent. It may name the producer's current epoch (KIP-360).
    InitRequested { id: String, timeout_ms: u64, names_epoch: bool },
    /// One such attempt got a response.
    InitResponded { id: String, names_epoch: bool },
    /// A broker returned a fatal error, although the producer had followed the protocol. PRODUCER_FENCED also
    /// stands for INVALID_PRODUCER_EPOCH.
    Rejected { producer: ProducerEpoch, api: ApiKey, code: ErrorCode, tp: Option<TopicPartition> },
    /// The producer learned that its commit has failed, and that the transaction is not committed.
    NotCommitted(Name, String),
    /// The consumer of `broker/client` has returned records.
    Read(Read),
    /// A fetch response is not a valid part of a log.
    Corrupt(TopicPartition, String),
    /// OffsetFetch returned an offset, whose metadata may name its transaction. It `is_current` if the
    /// request required stable offsets, and the coordinator has committed a write since the observation
    /// began.
    OffsetFetched { group: String, offset: i64, transaction: Option<Name>, is_current: bool },
    /// The read-back has read all logs and offsets.
    ReadBackEnded,
}

/// The input of a transaction.
#[derive(Clone, Debug, Hash)]
pub struct Processed {
    /// The group, which reads only this partition.
    pub group: String,
    pub tp: TopicPartition,
    pub inputs: Vec<Value>,
    /// The offset that the transaction commits.
    pub next: i64,
}

/// The result of a poll with `read_committed`.
#[derive(Clone, Debug, Hash)]
pub struct Read {
    pub tp: TopicPartition,
    pub from: i64,
    /// The consumer's position afterwards.
    pub next: i64,
    pub records: Vec<(i64, Value)>,
}

/// A record's key. Most keys are overwritten often, and the first two equal the keys of the markers.
pub fn key_of(value: Value) -> Vec<u8> {
    match value.counter % 5 {
        0 => value.to_string().into_bytes(),
        _ => (value.counter as u32 % 16).to_be_bytes().to_vec(),
    }
}

impl Observed {
    /// The partition or group that the observation is about.
    pub fn subject(&self) -> Option<String> {
        match self {
            Observed::Sent { tp, .. } | Observed::Read(Read { tp, .. }) | Observed::Corrupt(tp, _) => {
                Some(format!("{}-{}", tp.0, tp.1))
            }
            Observed::Processed(_, Processed { group, .. }) | Observed::OffsetFetched { group, .. } => {
                Some(group.clone())
            }
            _ => None,
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "transaction {}.{}", self.0.client, self.0.counter)
    }
}

impl fmt::Display for ProducerEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "producer ID {} epoch {}", self.id, self.epoch)
    }
}

impl fmt::Display for Observed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |values: &[Value]| values.iter().map(Value::to_string).collect::<Vec<_>>().join(" ");
        let subject = self.subject().unwrap_or_default();
        match self {
            Observed::Granted { id, producer, .. } => write!(f, "{id} has {producer}"),
            Observed::Began { transaction, id, producer } => {
                write!(f, "{transaction} of {id} begins with {producer}")
            }
            Observed::Sent { transaction: Some(transaction), values, .. } => {
                write!(f, "{transaction} sends {} to {subject}", list(values))
            }
            Observed::Sent { values, .. } => write!(f, "sends {} to {subject}", list(values)),
            Observed::Written { values, base } => {
                write!(f, "{} written at {}", list(values), base.unwrap_or(-1))
            }
            Observed::Processed(transaction, Processed { inputs, next, .. }) => {
                write!(f, "{transaction} processes {} for {subject}, up to offset {next}", list(inputs))
            }
            Observed::Requested(transaction, request) => write!(f, "{transaction}: {request:?} request"),
            Observed::Responded(transaction, request) => write!(f, "{transaction}: {request:?} response"),
            Observed::Accepted { transaction, api } => write!(f, "{transaction}: {api} accepted"),
            Observed::Committed(transaction) => write!(f, "{transaction} is committed"),
            Observed::InitRequested { id, .. } => write!(f, "{id}: InitProducerId request"),
            Observed::InitResponded { id, .. } => write!(f, "{id}: InitProducerId response"),
            Observed::Rejected { producer, api, code, .. } => {
                write!(f, "{api:?} with {producer} failed: {code:?}")
            }
            Observed::NotCommitted(transaction, why) => write!(f, "{transaction} is not committed: {why}"),
            Observed::Read(Read { from, next, records, .. }) => {
                write!(f, "read {subject} from {from} to {next}")?;
                records.iter().try_for_each(|(offset, value)| write!(f, ", {offset} {value}"))
            }
            Observed::Corrupt(_, why) => write!(f, "{subject} is corrupt: {why}"),
            Observed::OffsetFetched { offset, transaction, .. } => {
                write!(f, "{subject} has offset {offset}")?;
                transaction.iter().try_for_each(|transaction| write!(f, " from {transaction}"))
            }
            Observed::ReadBackEnded => write!(f, "all transactions are read"),
        }
    }
}
