//! What clients did and saw, one operation per line: the only thing that the history checkers read.
//!
//! The workload of the simulator writes it, and so may any program that drives the real binary; the checkers
//! can't tell. The form is JSON lines, one entry each, in the order in which things happened:
//!
//! ```text
//! {"t":1500000,"client":"p1","op":7,"is":"invoke","call":{"produce":{"topic":"a","partition":0,"acks":-1,"values":["1/40","1/41"]}}}
//! {"t":2100000,"client":"p1","op":7,"is":"ok","reply":{"produced":{"base":120}}}
//! ```
//!
//! * `t` is nanoseconds on one clock that all clients share; lines are sorted by it.
//! * `client` names who did it; `op` is unique in the file and pairs an invocation with its completion.
//! * `is` is `invoke`, then exactly one of `ok`; `fail`: an error that means *it did not happen*; `info`: nobody
//!   knows (a timeout, a broken connection, an error that says nothing). An operation without a completion counts
//!   as `info`. Whoever writes a history classifies errors with the table of [`definite`].
//! * Values are `client/counter`: a number for the producer and a counter that it never uses twice, but for what
//!   it sends again as it was, under the same sequence: each attempt is an operation. A record's value on the wire
//!   begins with that text and ends there or at a space; what follows is filler.
//! * Topics whose names begin with `compacted` are ([`COMPACTED`]): records there have the key that their value implies.
//!   Some are tombstones, which are known by their key ([`Value::tombstone`]).
//! * `note` lines tell what was done to the brokers (`killed`, `power_lost`, ...): without them a page-cache topic
//!   that lost its unsynced tail would look like a broken promise.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// One line.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// Nanoseconds since the history began.
    #[serde(rename = "t")]
    pub time: u64,
    /// Who.
    pub client: String,
    /// Which operation; unique in the history. 0 for notes.
    #[serde(default)]
    pub op: u64,
    /// What happened to it.
    #[serde(flatten)]
    pub step: Step,
}

/// What happened to an operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(tag = "is", rename_all = "lowercase")]
pub enum Step {
    /// It begins.
    Invoke {
        /// What is asked.
        call: Call,
    },
    /// It succeeded.
    Ok {
        /// What was answered.
        reply: Reply,
    },
    /// It certainly had no effect.
    Fail {
        /// Why, for people.
        error: String,
    },
    /// Nobody knows whether it had an effect.
    Info {
        /// Why, for people.
        error: String,
    },
    /// Not an operation: something was done to a broker.
    Note {
        /// What.
        note: Note,
    },
}

/// What a client asks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Call {
    /// One batch to one partition.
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
    /// One partition's records from an offset on.
    Fetch {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The first offset wanted.
        from: i64,
    },
    /// A consumer starts anew at an offset of its own choice: its next fetch need not follow its last.
    Assign {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// Where it will begin.
        from: i64,
        /// Whether it names the epoch of its leader from then on, and finds out what is left of what it has read where another one has begun
        /// (KIP-320).
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        in_epochs: bool,
    },
    /// The offset for a timestamp; -1 latest, -2 earliest.
    ListOffsets {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// What is asked for.
        timestamp: i64,
    },
    /// A topic is created.
    CreateTopic {
        /// Topic name.
        topic: String,
        /// How many partitions.
        partitions: i32,
        /// Whether it promises durability (`flush.messages=1`).
        durable: bool,
        /// Replicas of each partition.
        #[serde(default = "one_replica")]
        replicas: i16,
        /// `min.insync.replicas`.
        #[serde(default = "one_replica")]
        min_insync: i16,
        /// `retention.bytes`; none: it keeps all that comes in the time of a history.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        retention_bytes: Option<u64>,
        /// `retention.ms`, likewise.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        retention_ms: Option<u64>,
        /// `delete.retention.ms`; none: tombstones stay for longer than a history takes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        delete_retention_ms: Option<u64>,
    },
    /// A topic gets more partitions.
    GrowTopic {
        /// Topic name.
        topic: String,
        /// How many it is to have, those that it has included.
        partitions: i32,
    },
    /// A partition is moved.
    MovePartition {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// Where to, the preferred leader first; none to end a move.
        brokers: Option<Vec<i32>>,
    },
    /// A topic is deleted.
    DeleteTopic {
        /// Topic name.
        topic: String,
    },
    /// A partition's first records are deleted.
    DeleteRecords {
        /// Topic name.
        topic: String,
        /// Partition.
        partition: i32,
        /// The first offset to keep.
        to: i64,
    },
    /// One of a topic's own configs is set.
    SetConfig {
        /// Topic name.
        topic: String,
        /// Which config.
        name: String,
        /// Its value; none: the topic has none of its own any more.
        value: Option<String>,
    },
    /// Somebody asks for a topic's own configs.
    Configs {
        /// Topic name.
        topic: String,
    },
    /// The topics are listed.
    Metadata,
    /// A member of a consumer group learns what it reads in a generation.
    JoinGroup {
        /// The group.
        group: String,
        /// The generation.
        generation: i32,
        /// Everything that it reads: topics and partitions.
        partitions: Vec<(String, i32)>,
    },
    /// Whoever was a member leaves, and never comes again as the one that it was.
    LeaveGroup {
        /// The group.
        group: String,
        /// The generation that it was in.
        generation: i32,
    },
    /// A member commits how far it has read, in one attempt.
    CommitOffsets {
        /// The group.
        group: String,
        /// The latest generation that it knows of.
        generation: i32,
        /// By topic and partition: the next offset to read.
        offsets: Vec<(String, i32, i64)>,
    },
    /// Somebody asks how far a group has read.
    FetchOffsets {
        /// The group.
        group: String,
        /// The generation that has given the partitions to whoever asks; -1 to no member.
        generation: i32,
    },
}

impl Call {
    /// The topic that it is about, if it is about one.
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

/// What a client was told.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// The batch was taken.
    Produced {
        /// The offset of its first record; -1 when nothing was told (acks=0).
        base: i64,
    },
    /// Records.
    Fetched {
        /// The high watermark told along with them; -1 to whoever is not told any.
        high_watermark: i64,
        /// Log start offset.
        log_start: i64,
        /// Offset and value, ascending, none below the offset asked for. CRCs were checked by the client.
        records: Vec<(i64, Value)>,
    },
    /// Records came that are not what their checksum, header or order says.
    Corrupt {
        /// Offset asked for.
        from: i64,
        /// What is wrong.
        why: String,
    },
    /// An offset.
    Offset {
        /// It; -1 when there is none.
        offset: i64,
    },
    /// Topics: name and number of partitions.
    Topics {
        /// Sorted by name.
        topics: Vec<(String, i32)>,
    },
    /// A topic's own configs.
    Configs {
        /// Names and values.
        configs: Vec<(String, String)>,
    },
    /// How far a group has read.
    Offsets {
        /// By topic and partition: the next offset to read; -1 where nothing is committed.
        offsets: Vec<(String, i32, i64)>,
    },
    /// Nothing to tell but that it is done.
    Done,
}

/// What was done to a broker, or which phase begins.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// The process was killed or died; the page cache survived.
    Killed {
        /// Which broker.
        broker: i32,
    },
    /// The machine lost power; what was not synced may be gone.
    PowerLost {
        /// Which broker.
        broker: i32,
    },
    /// The disk was replaced by an empty one, and the node formatted anew as the one that it was.
    Wiped {
        /// Which broker.
        broker: i32,
    },
    /// The power that was lost has taken what a lying disk had confirmed: nothing binds the node that it says of itself.
    DiskLied {
        /// Which broker.
        broker: i32,
    },
    /// The process stopped in order.
    Stopped {
        /// Which broker.
        broker: i32,
    },
    /// The process is to serve again.
    Starting {
        /// Which broker.
        broker: i32,
    },
    /// From here on every partition is read from its start to its end by the client `reader-<round>`, which ends
    /// each partition by a fetch that returns nothing at the high watermark. Acknowledged records must be there.
    ReadAll {
        /// 1, 2, ...
        round: u32,
    },
    /// The reading of that round is complete.
    ReadDone {
        /// 1, 2, ...
        round: u32,
    },
    /// Everything has healed and was read, and has had time to settle. From here on nothing is done to anybody.
    RestBegins,
    /// The rest is over.
    RestEnds,
}

/// Topics whose names begin so are compacted: of each key the last record stays.
pub const COMPACTED: &str = "compacted";

/// Keys in each partition of a compacted topic that are written again and again, at most.
const KEYS: u64 = 8;

/// A record's value: which client made it, and its number there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Value {
    /// The producer's number.
    pub client: u32,
    /// Never used twice by that producer; ascending in the order in which it sends.
    pub counter: u64,
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.client, self.counter)
    }
}

/// The text is not a value's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueError;

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not a value: client/counter expected")
    }
}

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
    /// The key of its record in a compacted topic. Elsewhere records have none.
    pub fn key(&self) -> String {
        self.tombstone().map_or_else(|| (self.counter % KEYS).to_string(), |tombstone| tombstone.to_string())
    }

    /// In a compacted topic a few keys are written once and then deleted. Of both records: the one that is the tombstone, and names the key.
    pub fn tombstone(&self) -> Option<Value> {
        match self.counter % 32 {
            7 => Some(Value { counter: self.counter + 8, ..*self }),
            15 => Some(*self),
            _ => None,
        }
    }

    /// The value that a record's own begins with, or the key of a tombstone.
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

/// Whether a produce that was answered with this Kafka error code certainly left nothing in the log.
///
/// Everything that is decided before the append is definite. The rest is not: a timeout (7), too few replicas
/// after the append (20), a storage error (56: the write may be there, its sync failed), a lost leadership
/// (6: Kafka tells it to parked producers too), the unknown error (-1).
pub fn definite(code: i16) -> bool {
    const CORRUPT_MESSAGE: i16 = 2;
    const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
    const MESSAGE_TOO_LARGE: i16 = 10;
    const INVALID_TOPIC: i16 = 17;
    const RECORD_LIST_TOO_LARGE: i16 = 18;
    const NOT_ENOUGH_REPLICAS: i16 = 19;
    const INVALID_REQUIRED_ACKS: i16 = 21;
    const INVALID_TIMESTAMP: i16 = 32;
    const UNSUPPORTED_VERSION: i16 = 35;
    const INVALID_REQUEST: i16 = 42;
    const UNSUPPORTED_FOR_MESSAGE_FORMAT: i16 = 43;
    const UNSUPPORTED_COMPRESSION_TYPE: i16 = 76;
    const INVALID_RECORD: i16 = 87;
    const UNKNOWN_TOPIC_ID: i16 = 100;
    matches!(
        code,
        CORRUPT_MESSAGE
            | UNKNOWN_TOPIC_OR_PARTITION
            | MESSAGE_TOO_LARGE
            | INVALID_TOPIC
            | RECORD_LIST_TOO_LARGE
            | NOT_ENOUGH_REPLICAS
            | INVALID_REQUIRED_ACKS
            | INVALID_TIMESTAMP
            | UNSUPPORTED_VERSION
            | INVALID_REQUEST
            | UNSUPPORTED_FOR_MESSAGE_FORMAT
            | UNSUPPORTED_COMPRESSION_TYPE
            | INVALID_RECORD
            | UNKNOWN_TOPIC_ID
    )
}

/// Whether a commit of offsets that was answered with this Kafka error code certainly committed none of them: whoever is told
/// that it is no member, or to join again, has not been listened to.
pub fn definite_of_commit(code: i16) -> bool {
    const COORDINATOR_LOAD_IN_PROGRESS: i16 = 14;
    const ILLEGAL_GENERATION: i16 = 22;
    const UNKNOWN_MEMBER_ID: i16 = 25;
    const REBALANCE_IN_PROGRESS: i16 = 27;
    const GROUP_ID_NOT_FOUND: i16 = 69;
    const FENCED_INSTANCE_ID: i16 = 82;
    matches!(
        code,
        COORDINATOR_LOAD_IN_PROGRESS
            | ILLEGAL_GENERATION
            | UNKNOWN_MEMBER_ID
            | REBALANCE_IN_PROGRESS
            | GROUP_ID_NOT_FOUND
            | FENCED_INSTANCE_ID
    )
}

/// Reads a whole history. The error names the line.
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
