//! Derives the kind, subjects and offsets of an event, by which a report filters and draws it.

use super::line::{Kind, TraceEvent};
use model::{BrokerId, PartitionKey};
use runtime::Event;
use sim_checkers::history::{Call, Reply};

/// A broker's event. `name` gives a partition's name.
pub(super) fn event(event: &Event, text: String, name: impl Fn(PartitionKey) -> String) -> TraceEvent {
    let position = |offset: i64| Some((offset, offset));
    let (kind, partition, offsets) = match event {
        Event::BecameLeader { partition, .. } => (Kind::Leader, partition, None),
        Event::BecameFollower { partition, .. } => (Kind::Follower, partition, None),
        Event::Resigned { partition, .. } => (Kind::Resigned, partition, None),
        Event::Voted { partition, .. } => (Kind::Vote, partition, None),
        Event::InSync { partition, .. } => (Kind::Isr, partition, None),
        Event::IsrWritten { partition, .. } => (Kind::Controller, partition, None),
        Event::Left { partition } => (Kind::Removed, partition, None),
        Event::Recovered { partition, start, end, .. } => {
            (Kind::Recovered, partition, Some((start.0, end.0.0)))
        }
        Event::Truncated { partition, end } => (Kind::Truncated, partition, position(end.0.0)),
        Event::SnapshotInstalled { partition, end, .. } => (Kind::Truncated, partition, position(end.0)),
        Event::SnapshotTaken { partition, end: at, .. }
        | Event::Trimmed { partition, start: at }
        | Event::Cleaned { partition, to: at }
        | Event::Rolled { partition, base: at } => (Kind::Cleanup, partition, position(at.0)),
        Event::Appended { partition, base, end, .. } => (Kind::Append, partition, Some((base.0, end.0.0))),
        Event::Synced { partition, end } => (Kind::Fsync, partition, position(end.0.0)),
        Event::HighWatermark { partition, to } => (Kind::HighWatermark, partition, position(to.0)),
        Event::Acknowledged { partition, base: from, end: to, .. }
        | Event::Served { partition, from, to, .. } => (Kind::Served, partition, Some((from.0, to.0))),
        Event::BrokerFenced { broker, .. } => {
            return TraceEvent { peers: lanes(&[*broker]), ..TraceEvent::new(Kind::Controller, text) };
        }
        Event::Fenced(_) | Event::DirectoryFailed { .. } => {
            return TraceEvent { error: true, ..TraceEvent::new(Kind::Process, text) };
        }
        _ => return TraceEvent::new(Kind::Process, text),
    };
    let (epoch, peers) = match event {
        Event::BecameLeader { epoch, .. } | Event::BecameFollower { epoch, .. } => {
            (Some(epoch.0), Vec::new())
        }
        Event::InSync { epoch, members, .. } | Event::IsrWritten { epoch, members, .. } => {
            (Some(epoch.0), lanes(members))
        }
        _ => (None, Vec::new()),
    };
    TraceEvent { subjects: vec![name(*partition)], offsets, epoch, peers, ..TraceEvent::new(kind, text) }
}

fn lanes(brokers: &[BrokerId]) -> Vec<String> {
    brokers.iter().map(|id| format!("b{id}")).collect()
}

/// A note of the harness. The note of a fault reads `fault NAME: ACTION of BROKER`.
pub(super) fn note(text: &str) -> TraceEvent {
    if text == "healing all faults" {
        return TraceEvent::new(Kind::AllHealed, text);
    }
    let Some((name, action)) = text.strip_prefix("fault ").and_then(|rest| rest.split_once(": ")) else {
        return TraceEvent::new(Kind::Note, text);
    };
    let peers = action.rsplit_once(" of ").map(|(_, broker)| broker.to_string()).into_iter().collect();
    TraceEvent { subjects: vec![name.to_string()], peers, ..TraceEvent::new(Kind::Fault, text) }
}

/// The partition, topic or group of a client's operation.
pub(super) fn subjects(call: &Call) -> Vec<String> {
    match call {
        Call::Produce { topic, partition, .. }
        | Call::Fetch { topic, partition, .. }
        | Call::Assign { topic, partition, .. }
        | Call::ListOffsets { topic, partition, .. }
        | Call::MovePartition { topic, partition, .. }
        | Call::DeleteRecords { topic, partition, .. } => vec![format!("{topic}-{partition}")],
        Call::JoinGroup { group, .. }
        | Call::LeaveGroup { group, .. }
        | Call::CommitOffsets { group, .. }
        | Call::FetchOffsets { group, .. } => vec![group.clone()],
        other => other.topic().map(str::to_string).into_iter().collect(),
    }
}

/// The offsets in the response to an operation that produced `records` records.
pub(super) fn offsets(reply: &Reply, records: usize) -> Option<(i64, i64)> {
    match reply {
        Reply::Produced { base: base @ 0.. } => Some((*base, base.saturating_add(records as i64))),
        Reply::Fetched { records, .. } => Some((records.first()?.0, records.last()?.0.saturating_add(1))),
        _ => None,
    }
}
