//! A human-readable timeline of a run, one line per event.
//!
//! ```text
//!  12.003417  b1       appended t0-1 [40, 45)
//!  12.003420  harness  fault f0.1: PowerLoss of b1
//!  12.003420  b1       power lost
//!  12.104119  p2       #812 unknown: connection lost: connection reset
//! ```
//!
//! A timeline writes either this text or the lines of a saved trace (`line`), which also has every request
//! and response on the network.

mod classify;
mod field_list;
pub mod line;
mod messages;

use crate::wire::frames::Frames;
use line::{HARNESS, Kind, Line, TraceEvent};
use model::{BrokerId, Instant, PartitionKey, TopicId};
use runtime::Event;
use sim_checkers::checkers::Violation;
use sim_checkers::checkers::transactions::Observed;
use sim_checkers::history::{Call, Entry, Note, Reply, Step};
use sim_runtime::net::{SocketCall, Transfer};
use sim_runtime::runtime::NodeId;
use sim_runtime::trace::{ProcessEvent, Record, RecordKind};
use std::collections::{BTreeMap, BTreeSet};

/// Writes the timeline as events happen, so that a run that crashes still shows how far it got.
pub struct Timeline {
    write: Box<dyn FnMut(Line) + Send>,
    /// Names of machines.
    names: BTreeMap<NodeId, String>,
    /// The connections whose client has a lane of its own, apart from its machine.
    lanes: BTreeMap<u64, String>,
    /// Names of topics.
    topics: BTreeMap<TopicId, String>,
    /// Number of events written.
    events: u64,
    /// Number of violations written.
    violations: usize,
    /// The clients' operations that have no outcome yet, by ID.
    operations: BTreeMap<u64, OpenOperation>,
    /// The faults that have not healed yet.
    faults: BTreeSet<String>,
    /// `None` if the timeline leaves out messages.
    frames: Option<Frames>,
}

struct OpenOperation {
    /// The number of the call's event.
    number: u64,
    subjects: Vec<String>,
    /// Number of records that it produces.
    records: usize,
}

impl Timeline {
    /// Creates a timeline that passes each line to `write`.
    pub fn new(mut write: impl FnMut(&str) + Send + 'static) -> Timeline {
        let as_text = move |line| match line {
            Line::Event(event) => write(&event.to_string()),
            Line::Violation(violation) => write(&violation_event(&violation).to_string()),
            _ => {}
        };
        Timeline { frames: None, ..Timeline::of_lines(as_text) }
    }

    /// Creates a timeline that passes the lines of a saved trace to `write`.
    pub fn of_lines(write: impl FnMut(Line) + Send + 'static) -> Timeline {
        Timeline {
            write: Box::new(write),
            names: BTreeMap::new(),
            lanes: BTreeMap::new(),
            topics: BTreeMap::new(),
            events: 0,
            violations: 0,
            operations: BTreeMap::new(),
            faults: BTreeSet::new(),
            frames: Some(Frames::default()),
        }
    }

    /// Registers a machine's name.
    pub fn name(&mut self, node: NodeId, name: &str) {
        if self.names.insert(node, name.to_string()).is_none() {
            (self.write)(Line::Machine(name.to_string()));
        }
    }

    pub(crate) fn name_connection(&mut self, connection: u64, lane: &str) {
        if !self.lanes.values().rev().any(|known| known == lane) {
            (self.write)(Line::Machine(lane.into()));
        }
        self.lanes.insert(connection, lane.into());
    }

    pub(crate) fn connection_failed(&mut self, at: Instant, lane: &str, text: String) {
        self.emit(at.0, lane.into(), TraceEvent { error: true, ..TraceEvent::new(Kind::Outcome, text) });
    }

    /// Registers a topic's name.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        if self.topics.insert(id, name.to_string()).is_none() {
            (self.write)(Line::Topic { id: id.to_string(), name: name.to_string() });
        }
    }

    /// Writes a trace record.
    pub fn record(&mut self, record: &Record) {
        let event = match &record.what {
            RecordKind::Event(event) => match self.describe_event(event) {
                Some(text) => classify::event(event, text, |key| self.partition_name(key)),
                None => return,
            },
            RecordKind::Process(life) => match life {
                ProcessEvent::Booted => {
                    TraceEvent::new(Kind::Up, format!("process started, incarnation {}", record.incarnation))
                }
                ProcessEvent::Exited => TraceEvent::new(Kind::Down, "process exited"),
                ProcessEvent::Killed => TraceEvent::new(Kind::Down, "process killed"),
                ProcessEvent::PowerLost => TraceEvent::new(Kind::Down, "power lost"),
                ProcessEvent::Paused => TraceEvent::new(Kind::Process, "process paused"),
                ProcessEvent::Resumed => TraceEvent::new(Kind::Process, "process resumed"),
            },
            RecordKind::Wire(wire) => TraceEvent::new(Kind::Note, format!("{wire:?}")),
            RecordKind::Note(note) => {
                if let Some(fault) = note.strip_prefix("fault ").and_then(|rest| rest.strip_suffix(" healed"))
                {
                    return self.healed(Instant(record.at_nanos), fault);
                }
                classify::note(note)
            }
        };
        match event.kind {
            Kind::Fault => self.faults.extend(event.subjects.first().cloned()),
            Kind::AllHealed => self.faults.clear(),
            _ => {}
        }
        self.emit(record.at_nanos, self.machine_name(record.node), event);
    }

    /// Writes a history entry.
    pub fn entry(&mut self, entry: &Entry) {
        let (text, reply) = match &entry.step {
            Step::Invoke { call } => return self.call(entry, call),
            Step::Ok { reply } => (describe_reply(reply), Some(reply)),
            Step::Fail { error } => (format!("failed: {error}"), None),
            Step::Info { error } => (format!("unknown: {error}"), None),
            Step::Note { note } => return self.note(entry.time, note),
        };
        let mut event = TraceEvent::new(Kind::Outcome, format!("#{} {text}", entry.op));
        event.error = reply.is_none();
        if let Some(OpenOperation { number, subjects, records }) = self.operations.remove(&entry.op) {
            (event.request, event.subjects) = (Some(number), subjects);
            event.offsets = reply.and_then(|reply| classify::offsets(reply, records));
        }
        self.emit(entry.time, entry.client.clone(), event);
    }

    /// Writes a free-form line.
    pub fn line(&mut self, nanos: u64, who: &str, text: &str) {
        self.emit(nanos, who.to_string(), TraceEvent::new(Kind::Note, text));
    }

    /// Writes an observation of a client of the transactional topics.
    pub(crate) fn transactional(&mut self, at: Instant, client: &str, observed: &Observed) {
        let event = TraceEvent::new(Kind::Outcome, observed.to_string());
        let subjects = observed.subject().into_iter().collect();
        self.emit(at.0, client.to_string(), TraceEvent { subjects, ..event });
    }

    /// Writes an observation about security.
    pub(crate) fn security(&mut self, at: Instant, client: &str, text: String) {
        self.emit(at.0, client.to_string(), TraceEvent::new(Kind::Outcome, text));
    }

    /// Writes that a fault has healed, unless that is already known.
    pub(crate) fn healed(&mut self, at: Instant, fault: &str) {
        if self.faults.remove(fault) {
            let event = TraceEvent::new(Kind::Healed, format!("fault {fault} healed"));
            self.emit(at.0, HARNESS.to_string(), TraceEvent { subjects: vec![fault.to_string()], ..event });
        }
    }

    /// Writes the new ones among all the violations so far.
    pub(crate) fn violations(&mut self, all: &[Violation]) {
        for violation in &all[self.violations..] {
            (self.write)(Line::Violation(violation.clone()));
        }
        self.violations = all.len();
    }

    /// Writes the requests and responses that a process has sent or received with this call.
    pub(crate) fn socket_call(&mut self, call: &SocketCall<'_>) {
        let Some(frames) = &mut self.frames else { return };
        match call.transfer {
            Transfer::Written { from, to, data } => {
                for frame in frames.written(call.connection, call.side, data, self.events) {
                    let name = |id| self.topics.get(&TopicId(id)).cloned().unwrap_or_else(|| id.to_string());
                    let mut event = messages::describe(frame, &name);
                    let mut ends = [from, to].map(|node| self.machine_name(node));
                    if let Some(lane) = self.lanes.get(&call.connection) {
                        ends[call.side].clone_from(lane);
                    }
                    let [sender, receiver] = ends;
                    event.peers = vec![receiver];
                    self.emit(call.at_nanos, sender, event);
                }
            }
            Transfer::Read(bytes) => {
                for number in frames.read(call.connection, call.side, bytes) {
                    (self.write)(Line::Received { number, at: call.at_nanos });
                }
            }
            Transfer::Dropped => frames.dropped(call.connection),
        }
    }

    fn call(&mut self, entry: &Entry, call: &Call) {
        let subjects = classify::subjects(call);
        let records = if let Call::Produce { values, .. } = call { values.len() } else { 0 };
        let open = OpenOperation { number: self.events, subjects: subjects.clone(), records };
        self.operations.insert(entry.op, open);
        let event = TraceEvent::new(Kind::Call, format!("#{} {}", entry.op, describe_call(call)));
        self.emit(entry.time, entry.client.clone(), TraceEvent { subjects, ..event });
    }

    /// Writes the notes that are not also trace records.
    fn note(&mut self, nanos: u64, note: &Note) {
        let (actor, kind, text) = match note {
            Note::Wiped { broker } => {
                (format!("b{broker}"), Kind::Process, "disk replaced with an empty one")
            }
            Note::DiskLied { broker } => (format!("b{broker}"), Kind::Process, "disk lost fsynced data"),
            Note::RestBegins => (HARNESS.to_string(), Kind::Note, "starting the idle phase"),
            _ => return,
        };
        self.emit(nanos, actor, TraceEvent::new(kind, text));
    }

    fn emit(&mut self, at: u64, actor: String, event: TraceEvent) {
        (self.write)(Line::Event(TraceEvent { number: self.events, at, actor, ..event }));
        self.events += 1;
    }

    fn machine_name(&self, node: NodeId) -> String {
        match self.names.get(&node) {
            Some(name) => name.clone(),
            None if node == NodeId::WORLD => HARNESS.to_string(),
            None => format!("n{}", node.0),
        }
    }

    /// Formats an event. Returns `None` for events that only feed counters.
    fn describe_event(&self, event: &Event) -> Option<String> {
        let name = |partition: &PartitionKey| self.partition_name(*partition);
        Some(match event {
            Event::Started { .. } => "serves".to_string(),
            Event::Stopped { .. } => "shut down cleanly".to_string(),
            Event::Recovered { partition, start, end, truncated_bytes: cut, clean, .. } => {
                format!("recovered {} [{start}, {end}), {}", name(partition), recovery(*clean, *cut))
            }
            Event::BecameLeader { partition, epoch } => {
                format!("became leader of {} in epoch {epoch}", name(partition))
            }
            Event::BecameFollower { partition, epoch, leader } => {
                format!("became follower of b{leader} for {} in epoch {epoch}", name(partition))
            }
            Event::InSync { partition, epoch, partition_epoch, members } => {
                let (tp, members) = (name(partition), brokers(members));
                format!("ISR of {tp} is {members} (leader epoch {epoch}, partition epoch {partition_epoch})")
            }
            Event::IsrWritten { partition, epoch, partition_epoch, members } => {
                let (tp, isr) = (name(partition), brokers(members));
                format!("wrote ISR {isr} for {tp} (leader epoch {epoch}, partition epoch {partition_epoch})")
            }
            Event::Voted { partition, epoch, candidate } => {
                format!("voted for b{candidate} in epoch {epoch} of {}", name(partition))
            }
            Event::Resigned { partition, epoch } => {
                format!("resigned as leader of {} in epoch {epoch}", name(partition))
            }
            Event::Left { partition } => format!("removed its replica of {}", name(partition)),
            Event::Truncated { partition, end } => format!("truncated {} to {end}", name(partition)),
            Event::LeaderLacksCommitted { partition, from, end } => {
                format!("has committed {} [{from}, {end}), which the leader lacks", name(partition))
            }
            Event::SnapshotTaken { partition, end, epoch } => {
                format!("took snapshot {end}-{epoch} of {}", name(partition))
            }
            Event::SnapshotInstalled { partition, end, epoch } => {
                format!("replaced the log of {} with snapshot {end}-{epoch}", name(partition))
            }
            Event::Trimmed { partition, start } => {
                format!("log start offset of {} is {start}", name(partition))
            }
            Event::Cleaned { partition, to } => format!("compacted {} up to {to}", name(partition)),
            Event::Appended { partition, base, end, .. } => {
                format!("appended {} [{base}, {end})", name(partition))
            }
            Event::Synced { partition, end } => format!("fsynced {} up to {end}", name(partition)),
            Event::HighWatermark { partition, to } => {
                format!("high watermark of {} is {to}", name(partition))
            }
            Event::Rolled { partition, base } => {
                format!("rolled a new segment of {} at {base}", name(partition))
            }
            Event::Acknowledged { partition, base, end, acks } => {
                format!("acknowledged {} [{base}, {end}), acks {acks:?}", name(partition))
            }
            Event::Served { partition, from, to, high_watermark } => {
                format!("served {} [{from}, {to}), high watermark {high_watermark}", name(partition))
            }
            Event::BrokerFenced { broker, sign, .. } => format!("fenced b{broker}: {sign:?}"),
            Event::Fenced(why) => format!("log directory failed: {why:?}"),
            Event::DirectoryFailed { directory, why } => format!("log.dirs[{directory}] failed: {why:?}"),
            Event::Moved { partition, directory: n } => format!("moved {} to log.dirs[{n}]", name(partition)),
            Event::AclsApplied { end } => format!("authorizes with the metadata below {end}"),
            Event::Denied { api } => format!("denied an operation of API {api}"),
            Event::LoginFailed => "rejected a login".to_owned(),
            Event::Appending { .. } | Event::ReplayChecked(_) => return None,
            Event::Answered(_) | Event::LoggedIn | Event::Connected | Event::Disconnected => return None,
        })
    }

    fn partition_name(&self, key: PartitionKey) -> String {
        match self.topics.get(&key.topic) {
            Some(name) => format!("{name}-{}", key.index),
            None => key.to_string(),
        }
    }
}

/// The event that stands for a violation among the other events.
pub fn violation_event(violation: &Violation) -> TraceEvent {
    let Violation { invariant, checker, time, what, .. } = violation;
    let text =
        if checker == "panic" { what.clone() } else { format!("{invariant} ({checker}) violated: {what}") };
    let event = TraceEvent::new(Kind::Violation, text);
    TraceEvent { at: *time, actor: HARNESS.to_string(), error: true, ..event }
}

fn recovery(is_clean: bool, truncated_bytes: u64) -> String {
    if is_clean { "clean".to_string() } else { format!("{truncated_bytes} bytes truncated") }
}

fn brokers(ids: &[BrokerId]) -> String {
    let names: Vec<_> = ids.iter().map(|id| format!("b{id}")).collect();
    names.join(" ")
}

fn describe_call(call: &Call) -> String {
    match call {
        Call::Produce { topic, partition, acks, values } => {
            let first = values.first().map_or("nothing".to_string(), |v| v.to_string());
            format!(
                "produce {} records to {topic}-{partition} starting with {first}, acks {acks}",
                values.len()
            )
        }
        Call::Fetch { topic, partition, from } => format!("fetch {topic}-{partition} from {from}"),
        Call::Assign { topic, partition, from, .. } => format!("assigned {topic}-{partition} from {from}"),
        Call::ListOffsets { topic, partition, timestamp } => {
            format!("offset of {topic}-{partition} at {timestamp}")
        }
        Call::CreateTopic { topic, partitions, durable, replicas } => {
            let promise = if *durable { "durable" } else { "page cache" };
            let replicated = if *replicas == 1 { String::new() } else { format!(", {replicas} replicas") };
            format!("create {topic}, {partitions} partitions{replicated}, {promise}")
        }
        Call::GrowTopic { topic, partitions } => format!("grow {topic} to {partitions} partitions"),
        Call::MovePartition { topic, partition, brokers: Some(to) } => {
            format!("reassign {topic}-{partition} to {to:?}")
        }
        Call::MovePartition { topic, partition, brokers: None } => {
            format!("cancel reassignment of {topic}-{partition}")
        }
        Call::DeleteTopic { topic } => format!("delete {topic}"),
        Call::DeleteRecords { topic, partition, to } => {
            format!("delete records of {topic}-{partition} up to {to}")
        }
        Call::SetConfig { topic, name, value: Some(value) } => format!("set {name} of {topic} to {value}"),
        Call::SetConfig { topic, name, value: None } => format!("unset {name} of {topic}"),
        Call::Configs { topic } => format!("configs of {topic}"),
        Call::Metadata => "list topics".to_string(),
        Call::JoinGroup { group, generation, partitions } => {
            let names: Vec<_> = partitions.iter().map(|(topic, index)| format!("{topic}-{index}")).collect();
            format!("assigned {} in generation {generation} of {group}", names.join(" "))
        }
        Call::LeaveGroup { group, generation } => format!("leave {group} in generation {generation}"),
        Call::CommitOffsets { group, generation, offsets } => {
            format!("commit {} in generation {generation} of {group}", entries(offsets))
        }
        Call::FetchOffsets { group, generation: ..0 } => format!("offsets of {group}"),
        Call::FetchOffsets { group, generation } => format!("offsets for generation {generation} of {group}"),
    }
}

fn entries(offsets: &[(String, i32, i64)]) -> String {
    let entries: Vec<_> =
        offsets.iter().map(|(topic, index, offset)| format!("{topic}-{index} at {offset}")).collect();
    entries.join(", ")
}

fn describe_reply(reply: &Reply) -> String {
    match reply {
        Reply::Produced { base: ..0 } => "somewhere".to_string(),
        Reply::Produced { base } => format!("at {base}"),
        Reply::Fetched { high_watermark, records, .. } => match (records.first(), records.last()) {
            (Some((first, _)), Some((last, _))) => {
                format!("got {first}..={last}, high watermark {high_watermark}")
            }
            _ => format!("got no records, high watermark {high_watermark}"),
        },
        Reply::Corrupt { why, .. } => format!("got corrupt records: {why}"),
        Reply::Offset { offset } => format!("offset {offset}"),
        Reply::Topics { topics } => format!("{} topics", topics.len()),
        Reply::Configs { configs } => {
            let configs: Vec<_> = configs.iter().map(|(name, value)| format!("{name}={value}")).collect();
            configs.join(" ")
        }
        Reply::Offsets { offsets } => entries(offsets),
        Reply::Done => "done".to_string(),
    }
}
