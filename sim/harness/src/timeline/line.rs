//! The format of a saved trace: JSON lines, one [`Line`] each, in the order in which they happened.
//!
//! Reports and comparisons read only this format, so they also work on a trace that another build wrote.

#![allow(missing_docs, reason = "the names of most fields and variants say all")]

use serde::{Deserialize, Serialize};
use sim_checkers::checkers::Violation;

/// One line of a trace.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Line {
    /// The first line: the scenario that ran. It stays JSON, because its keys depend on the build.
    Scenario(serde_json::Value),
    /// The name of a machine.
    Machine(String),
    /// The name of a topic. Earlier events call the topic by its ID.
    Topic {
        id: String,
        name: String,
    },
    Event(TraceEvent),
    /// A process has read the last byte of the message whose event has this number.
    Received {
        number: u64,
        at: u64,
    },
    /// A checker failed on the preceding event, or on the state after it.
    Violation(Violation),
    /// The last line, unless the run panicked or hung.
    End(Summary),
}

/// The totals of a finished run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Summary {
    pub hash: String,
    pub sim_nanos: u64,
    pub cpu_nanos: u64,
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
}

/// Something that a broker, a client or the harness did.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TraceEvent {
    /// Counts the events of a run.
    pub number: u64,
    /// True simulated time, in nanoseconds.
    pub at: u64,
    /// The broker or client that acted, or [`HARNESS`].
    pub actor: String,
    pub kind: Kind,
    pub text: String,
    /// The partitions, topics and groups that it concerns. For a fault, its name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub subjects: Vec<String>,
    /// The first offset that it concerns and one past the last. Both are equal for a position in a log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offsets: Option<(i64, i64)>,
    /// The leader epoch of a change of leader or ISR.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
    /// The receiver of a message, the target of a fault, or the members of an ISR.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub peers: Vec<String>,
    /// The number of the request that a response belongs to, or of the call that an outcome belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<u64>,
    /// Whether it reports an error.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub error: bool,
}

/// The actor of faults and phases, and the machine of the harness's own clients.
pub const HARNESS: &str = "harness";

/// The kind of an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Fault,
    Healed,
    /// The harness has healed every fault.
    AllHealed,
    /// A process started.
    Up,
    /// A process ended.
    Down,
    /// Any other change of a process or its machine.
    Process,
    Leader,
    Follower,
    Resigned,
    Vote,
    /// A leader applied an ISR.
    Isr,
    /// The active controller wrote an ISR or fenced a broker.
    Controller,
    Recovered,
    /// A log was truncated, or replaced by a snapshot.
    Truncated,
    /// A broker removed its replica.
    Removed,
    /// A log was rolled, compacted or snapshotted, or its start offset advanced.
    Cleanup,
    Append,
    Fsync,
    HighWatermark,
    /// A broker acknowledged or served records.
    Served,
    /// A client started an operation.
    Call,
    /// A client's operation ended.
    Outcome,
    Request,
    Response,
    Violation,
    /// A phase or a remark of the harness, and every kind that only a later build knows.
    #[default]
    #[serde(other)]
    Note,
}

impl Kind {
    /// Whether the event is a request or a response on the network.
    pub fn is_message(self) -> bool {
        matches!(self, Kind::Request | Kind::Response)
    }

    /// Whether events of this kind happen for every batch or operation.
    pub fn is_frequent(self) -> bool {
        use Kind::{Append, Call, Cleanup, Fsync, HighWatermark, Outcome, Served};
        self.is_message()
            || matches!(self, Append | Fsync | HighWatermark | Served | Cleanup | Call | Outcome)
    }
}

impl TraceEvent {
    /// An event without details.
    pub fn new(kind: Kind, text: impl Into<String>) -> TraceEvent {
        TraceEvent { kind, text: text.into(), ..TraceEvent::default() }
    }
}

impl std::fmt::Display for TraceEvent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:>12}  {:<9} ", seconds(self.at), self.actor)?;
        if let (true, Some(receiver)) = (self.kind.is_message(), self.peers.first()) {
            write!(f, "-> {receiver} ")?;
        }
        f.write_str(&self.text)
    }
}

/// Formats nanoseconds as seconds with six decimals.
pub(crate) fn seconds(nanos: u64) -> String {
    format!("{}.{:06}", nanos / 1_000_000_000, nanos / 1000 % 1_000_000)
}
