//! The history format: a record of client operations and their results, and the only input of the history
//! checkers.
//!
//! The simulator's workload writes it, and so can any program that drives the real binary. The format is JSON
//! lines, one entry per line, in time order:
//!
//! ```text
//! {"t":1500000,"client":"p1","op":7,"is":"invoke","call":{"produce":{"topic":"a","partition":0,"acks":-1,"values":["1/40","1/41"]}}}
//! {"t":2100000,"client":"p1","op":7,"is":"ok","reply":{"produced":{"base":120}}}
//! ```
//!
//! * `t` is nanoseconds on a clock that all clients share; lines are sorted by it.
//! * `client` names the client; `op` is unique in the file and pairs an invocation with its completion.
//! * `is` is `invoke`, followed by exactly one of `ok`, `fail` (the operation *definitely had no effect*) or
//!   `info` (the outcome is unknown: a timeout, a broken connection, an indefinite error). An operation
//!   without a completion counts as `info`. The program that writes a history classifies errors with
//!   [`definite`].
//! * Values are `client/counter`: the producer's number and a counter. A counter is reused only to retry the
//!   same batch with the same sequence number, and each attempt is a separate operation. On the wire, a
//!   record's value starts with that text; anything after the first space is padding.
//! * Topics whose names start with `compacted` are compacted ([`COMPACTED`]). Their record keys are derived
//!   from the values. Some records are tombstones, which are identified by their key ([`Value::tombstone`]).
//! * `note` lines record faults injected into brokers (`killed`, `stopped`, ...), and the read-backs. A
//!   history alone permits no loss of an acknowledged record.

pub use sim_scenario::COMPACTED;

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// One line of a history.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// Nanoseconds since the history began.
    #[serde(rename = "t")]
    pub time: u64,
    /// The client's name.
    pub client: String,
    /// The operation ID, unique in the history; 0 for notes.
    #[serde(default)]
    pub op: u64,
    /// The invocation, completion or note.
    #[serde(flatten)]
    pub step: Step,
}

/// An operation's invocation or completion, or a note.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(tag = "is", rename_all = "lowercase")]
pub enum Step {
    /// The operation starts.
    Invoke {
        /// The request.
        call: Call,
    },
    /// The operation succeeded.
    Ok {
        /// The response.
        reply: Reply,
    },
    /// The operation definitely had no effect.
    Fail {
        /// A human-readable reason.
        error: String,
    },
    /// The operation may or may not have taken effect.
    Info {
        /// A human-readable reason.
        error: String,
    },
    /// Not an operation: a broker fault or a phase change.
    Note {
        /// The fault or phase.
        note: Note,
    },
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Call {
    /// Produces one batch to one partition.
    Produce {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// 0, 1 or -1.
        acks: i16,
        /// The records' values, in order.
        values: Vec<Value>,
    },
    /// Fetches one partition's records, starting at an offset.
    Fetch {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The fetch offset.
        from: i64,
    },
    /// A consumer seeks to an offset, so its next fetch need not continue from its previous one.
    Assign {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The new position.
        from: i64,
        /// Whether the consumer sends leader epochs from now on and detects log truncation after a leader
        /// change (KIP-320).
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        in_epochs: bool,
    },
    /// Looks up the offset for a timestamp.
    ListOffsets {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The timestamp; -1 for the latest offset, -2 for the earliest.
        timestamp: i64,
    },
    /// Creates a topic.
    CreateTopic {
        /// Topic name.
        topic: String,
        /// Number of partitions.
        partitions: i32,
        /// Whether the topic is durable (`flush.messages=1`).
        durable: bool,
        /// Replication factor.
        #[serde(default = "one_replica")]
        replicas: i16,
    },
    /// Adds partitions to a topic.
    GrowTopic {
        /// Topic name.
        topic: String,
        /// The new total number of partitions.
        partitions: i32,
    },
    /// Reassigns a partition.
    MovePartition {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The target replicas, preferred leader first; `None` cancels the reassignment.
        brokers: Option<Vec<i32>>,
    },
    /// Deletes a topic.
    DeleteTopic {
        /// Topic name.
        topic: String,
    },
    /// Deletes a partition's records below an offset.
    DeleteRecords {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The first offset to keep.
        to: i64,
    },
    /// Sets or removes a topic-level config override.
    SetConfig {
        /// Topic name.
        topic: String,
        /// Config name.
        name: String,
        /// The new value; `None` removes the override.
        value: Option<String>,
    },
    /// Describes a topic's config overrides.
    Configs {
        /// Topic name.
        topic: String,
    },
    /// Lists the topics.
    Metadata,
    /// A consumer group member receives its assignment for a generation.
    JoinGroup {
        /// The group.
        group: String,
        /// The generation.
        generation: i32,
        /// The full assignment, as topics and partitions.
        partitions: Vec<(String, i32)>,
    },
    /// A member leaves its group and never rejoins with the same member ID.
    LeaveGroup {
        /// The group.
        group: String,
        /// The member's last generation.
        generation: i32,
    },
    /// One attempt by a member to commit offsets.
    CommitOffsets {
        /// The group.
        group: String,
        /// The latest generation known to the member.
        generation: i32,
        /// By topic and partition: the next offset to read.
        offsets: Vec<(String, i32, i64)>,
    },
    /// Fetches a group's committed offsets.
    FetchOffsets {
        /// The group.
        group: String,
        /// The generation in which the caller was assigned the partitions; -1 if the caller is not a member.
        generation: i32,
    },
}

impl Call {
    /// The topic that the call refers to, if there is exactly one.
    pub fn topic(&self) -> Option<&str> {
        match self {
            Call::Produce { topic, .. }
            | Call::Fetch { topic, .. }
            | Call::Assign { topic, .. }
            | Call::ListOffsets { topic, .. }
            | Call::CreateTopic { topic, .. }
            | Call::GrowTopic { topic, .. }
            | Call::DeleteRecords { topic, .. }
            | Call::MovePartition { topic, .. }
            | Call::SetConfig { topic, .. }
            | Call::Configs { topic }
            | Call::DeleteTopic { topic } => Some(topic),
            Call::Metadata
            | Call::JoinGroup { .. }
            | Call::LeaveGroup { .. }
            | Call::CommitOffsets { .. }
            | Call::FetchOffsets { .. } => None,
        }
    }
}

fn one_replica() -> i16 {
    1
}

/// The response to a successful operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// The batch was accepted.
    Produced {
        /// The offset of its first record; -1 if unknown (acks=0).
        base: i64,
    },
    /// Fetched records.
    Fetched {
        /// The high watermark in the response; -1 if the client does not report one.
        high_watermark: i64,
        /// Log start offset.
        log_start: i64,
        /// Offsets and values, ascending, none below the fetch offset. The client has verified the CRCs.
        records: Vec<(i64, Value)>,
    },
    /// The response contained records with an invalid checksum, header or order.
    Corrupt {
        /// The fetch offset.
        from: i64,
        /// A description of the corruption.
        why: String,
    },
    /// An offset.
    Offset {
        /// The offset; -1 if there is none.
        offset: i64,
    },
    /// Topics: name and number of partitions.
    Topics {
        /// Sorted by name.
        topics: Vec<(String, i32)>,
    },
    /// A topic's config overrides.
    Configs {
        /// Names and values.
        configs: Vec<(String, String)>,
    },
    /// A group's committed offsets.
    Offsets {
        /// By topic and partition: the next offset to read; -1 where nothing is committed.
        offsets: Vec<(String, i32, i64)>,
    },
    /// Success, with no data.
    Done,
}

/// A broker fault or lifecycle change, or the start of a phase.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// The process was killed or died; the page cache survived.
    Killed {
        /// Broker ID.
        broker: i32,
    },
    /// The machine lost power; unsynced data may be lost.
    PowerLost {
        /// Broker ID.
        broker: i32,
    },
    /// The disk was replaced with an empty one, and the node was reformatted with the same ID.
    Wiped {
        /// Broker ID.
        broker: i32,
    },
    /// A power loss discarded data that the disk had falsely reported as fsynced. The node's earlier events
    /// no longer constrain its state.
    DiskLied {
        /// Broker ID.
        broker: i32,
    },
    /// The process shut down cleanly.
    Stopped {
        /// Broker ID.
        broker: i32,
    },
    /// The process is starting.
    Starting {
        /// Broker ID.
        broker: i32,
    },
    /// Starts a read-back: client `reader-<round>` reads every partition from its log start offset until a
    /// fetch at the high watermark returns no records. All acknowledged records must be present.
    ReadAll {
        /// The read-back's number, starting at 1.
        round: u32,
    },
    /// The read-back is complete.
    ReadDone {
        /// The read-back's number, starting at 1.
        round: u32,
    },
    /// Starts the idle phase: all faults have healed, the read-back is done and the cluster has had time to
    /// settle. No faults follow.
    RestBegins,
    /// Ends the idle phase.
    RestEnds,
}

/// The reason in a [`Reply::Corrupt`] whose consumer found that the log lacks its position.
pub const OUT_OF_RANGE: &str = "the position is out of range, or was truncated";

/// Maximum number of repeatedly overwritten keys in each partition of a compacted topic.
const KEYS: u64 = 8;

/// A record's value, which identifies its producer and its position in that producer's output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Value {
    /// The producer's number.
    pub client: u32,
    /// Unique per producer, and ascending in send order.
    pub counter: u64,
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.client, self.counter)
    }
}

/// The text is not a valid [`Value`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid value: expected client/counter")]
pub struct ValueError;

impl FromStr for Value {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Value, ValueError> {
        let (client, counter) = text.split_once('/').ok_or(ValueError)?;
        Ok(Value {
            client: client.parse().map_err(|_| ValueError)?,
            counter: counter.parse().map_err(|_| ValueError)?,
        })
    }
}

impl Value {
    /// The record's key in a compacted topic. Records in other topics have no key.
    pub fn key(&self) -> String {
        self.tombstone().map_or_else(|| (self.counter % KEYS).to_string(), |tombstone| tombstone.to_string())
    }

    /// In a compacted topic, a few keys are written once and then deleted. For either record of such a pair,
    /// returns the tombstone's value, which is also the key.
    pub fn tombstone(&self) -> Option<Value> {
        match self.counter % 32 {
            7 => Some(Value { counter: self.counter + 8, ..*self }),
            15 => Some(*self),
            _ => None,
        }
    }

    /// Parses the start of a record's value, or the key if the record is a tombstone.
    pub fn from_record(key: Option<&[u8]>, value: Option<&[u8]>) -> Result<Value, ValueError> {
        let Some(bytes) = value else {
            let named = Value::from_record(None, Some(key.ok_or(ValueError)?))?;
            return named.tombstone().filter(|tombstone| *tombstone == named).ok_or(ValueError);
        };
        let end = bytes.iter().position(|b| *b == b' ').unwrap_or(bytes.len());
        std::str::from_utf8(&bytes[..end]).map_err(|_| ValueError)?.parse()
    }
}

impl Serialize for Value {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Value, D::Error> {
        let text = std::borrow::Cow::<'de, str>::deserialize(from)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

/// Whether this Kafka error code in a produce response guarantees that nothing was appended.
///
/// Errors detected before the append are definite. The others are not: timeout (7), not enough replicas after
/// append (20), storage error (56: the write may have succeeded and its fsync failed), not leader (6: Kafka
/// also returns it for delayed produces) and unknown error (-1).
pub fn definite(code: i16) -> bool {
    use protocol::ErrorCode::{self, *};
    matches!(
        ErrorCode::from_code(code),
        CorruptMessage
            | UnknownTopicOrPartition
            | MessageTooLarge
            | InvalidTopicException
            | RecordListTooLarge
            | NotEnoughReplicas
            | InvalidRequiredAcks
            | InvalidTimestamp
            | UnsupportedVersion
            | InvalidRequest
            | UnsupportedForMessageFormat
            | UnsupportedCompressionType
            | InvalidRecord
            | UnknownTopicId
    )
}

/// Whether this Kafka error code in an offset commit response guarantees that no offset was committed. The
/// coordinator returns membership and rebalance errors before it writes anything.
pub fn definite_of_commit(code: i16) -> bool {
    use protocol::ErrorCode::{self, *};
    matches!(
        ErrorCode::from_code(code),
        CoordinatorLoadInProgress
            | IllegalGeneration
            | UnknownMemberId
            | RebalanceInProgress
            | GroupIdNotFound
            | FencedInstanceId
    )
}

/// Parses a whole history. An error includes the line number.
pub fn parse(text: &str) -> Result<Vec<Entry>, String> {
    text.lines()
        .enumerate()
        .filter(|(_, line)| !line.trim().is_empty())
        .map(|(n, line)| serde_json::from_str(line).map_err(|e| format!("line {}: {e}", n + 1)))
        .collect()
}

#[cfg(test)]
#[path = "history_test.rs"]
mod tests;
