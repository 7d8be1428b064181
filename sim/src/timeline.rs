//! A human-readable timeline of a run, one line per event.
//!
//! ```text
//!  12.003417  b1       appended t0-1 [40, 45)
//!  12.003420  harness  fault f0.1: PowerLoss of b1
//!  12.003420  b1       power lost
//!  12.104119  p2       #812 unknown: connection lost: connection reset
//! ```

#[doc(hidden)]
pub use crate::deprecated::timeline::*;
use crate::history::{Call, Entry, Reply, Step};
use crate::runtime::NodeId;
use crate::trace::{ProcessEvent, Record, RecordKind};
use ::runtime::Event;
use model::{BrokerId, PartitionKey, TopicId};
use std::collections::BTreeMap;

/// Writes the timeline as events happen, so that a run that crashes still shows how far it got.
pub struct Timeline {
    write: Box<dyn FnMut(&str) + Send>,
    /// Names of machines.
    names: BTreeMap<NodeId, String>,
    /// Names of topics.
    topics: BTreeMap<TopicId, String>,
}

impl Timeline {
    /// Creates a timeline that passes each line to `write`.
    pub fn new(write: impl FnMut(&str) + Send + 'static) -> Timeline {
        Timeline { write: Box::new(write), names: BTreeMap::new(), topics: BTreeMap::new() }
    }

    /// Registers a machine's name.
    pub fn name(&mut self, node: NodeId, name: &str) {
        self.names.insert(node, name.to_string());
    }

    /// Registers a topic's name.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        self.topics.insert(id, name.to_string());
    }

    /// Writes a trace record.
    pub fn record(&mut self, record: &Record) {
        let text = match &record.what {
            RecordKind::Event(event) => match self.describe_event(event) {
                Some(text) => text,
                None => return,
            },
            RecordKind::Process(life) => match life {
                ProcessEvent::Booted => format!("process started, incarnation {}", record.incarnation),
                ProcessEvent::Exited => "process exited".to_string(),
                ProcessEvent::Killed => "process killed".to_string(),
                ProcessEvent::PowerLost => "power lost".to_string(),
                ProcessEvent::Paused => "process paused".to_string(),
                ProcessEvent::Resumed => "process resumed".to_string(),
            },
            RecordKind::Wire(wire) => format!("{wire:?}"),
            RecordKind::Note(note) => note.clone(),
        };
        let who = match self.names.get(&record.node) {
            Some(name) => name.clone(),
            None if record.node == NodeId::WORLD => "harness".to_string(),
            None => format!("n{}", record.node.0),
        };
        self.line(record.at_nanos, &who, &text);
    }

    /// Writes a history entry.
    pub fn entry(&mut self, entry: &Entry) {
        let text = match &entry.step {
            Step::Invoke { call } => format!("#{} {}", entry.op, describe_call(call)),
            Step::Ok { reply } => format!("#{} {}", entry.op, describe_reply(reply)),
            Step::Fail { error } => format!("#{} failed: {error}", entry.op),
            Step::Info { error } => format!("#{} unknown: {error}", entry.op),
            // Already written as a trace record.
            Step::Note { .. } => return,
        };
        self.line(entry.time, &entry.client, &text);
    }

    /// Writes a free-form line.
    pub fn line(&mut self, nanos: u64, who: &str, text: &str) {
        let line = format!("{:>5}.{:06}  {who:<9} {text}", nanos / 1_000_000_000, nanos / 1000 % 1_000_000);
        (self.write)(&line);
    }

    /// Formats an event. Returns `None` for events that only feed counters.
    fn describe_event(&self, event: &Event) -> Option<String> {
        Some(match event {
            Event::Started { .. } => "serves".to_string(),
            Event::Stopped { .. } => "shut down cleanly".to_string(),
            Event::Recovered { partition, start, end, truncated_bytes, clean } => {
                let how =
                    if *clean { "clean".to_string() } else { format!("{truncated_bytes} bytes truncated") };
                format!("recovered {} [{start}, {end}), {how}", self.partition_name(*partition))
            }
            Event::BecameLeader { partition, epoch } => {
                format!("became leader of {} in epoch {epoch}", self.partition_name(*partition))
            }
            Event::BecameFollower { partition, epoch, leader } => {
                format!(
                    "became follower of b{leader} for {} in epoch {epoch}",
                    self.partition_name(*partition)
                )
            }
            Event::InSync { partition, epoch, partition_epoch, members } => {
                let (place, members) = (self.partition_name(*partition), brokers(members));
                format!(
                    "ISR of {place} is {members} (leader epoch {epoch}, partition epoch {partition_epoch})"
                )
            }
            Event::IsrWritten { partition, epoch, partition_epoch, members } => {
                let (place, members) = (self.partition_name(*partition), brokers(members));
                format!(
                    "wrote ISR {members} for {place} (leader epoch {epoch}, partition epoch \
                 {partition_epoch})"
                )
            }
            Event::Voted { partition, epoch, candidate } => {
                format!("voted for b{candidate} in epoch {epoch} of {}", self.partition_name(*partition))
            }
            Event::Resigned { partition, epoch } => {
                format!("resigned as leader of {} in epoch {epoch}", self.partition_name(*partition))
            }
            Event::Left { partition } => {
                format!("removed its replica of {}", self.partition_name(*partition))
            }
            Event::Truncated { partition, end } => {
                format!("truncated {} to {end}", self.partition_name(*partition))
            }
            Event::SnapshotTaken { partition, end, epoch } => {
                format!("took snapshot {end}-{epoch} of {}", self.partition_name(*partition))
            }
            Event::SnapshotInstalled { partition, end, epoch } => {
                format!("replaced the log of {} with snapshot {end}-{epoch}", self.partition_name(*partition))
            }
            Event::Trimmed { partition, start } => {
                format!("log start offset of {} is {start}", self.partition_name(*partition))
            }
            Event::Cleaned { partition, to } => {
                format!("compacted {} up to {to}", self.partition_name(*partition))
            }
            Event::Appended { partition, base, end, .. } => {
                format!("appended {} [{base}, {end})", self.partition_name(*partition))
            }
            Event::Synced { partition, end } => {
                format!("fsynced {} up to {end}", self.partition_name(*partition))
            }
            Event::HighWatermark { partition, to } => {
                format!("high watermark of {} is {to}", self.partition_name(*partition))
            }
            Event::Rolled { partition, base } => {
                format!("rolled a new segment of {} at {base}", self.partition_name(*partition))
            }
            Event::Acknowledged { partition, base, end, acks } => {
                format!("acknowledged {} [{base}, {end}), acks {acks:?}", self.partition_name(*partition))
            }
            Event::Served { partition, from, to, high_watermark } => {
                format!(
                    "served {} [{from}, {to}), high watermark {high_watermark}",
                    self.partition_name(*partition)
                )
            }
            Event::BrokerFenced { broker, sign, .. } => format!("fenced b{broker}: {sign:?}"),
            Event::Fenced(why) => format!("log directory failed: {why:?}"),
            Event::Answered(_) | Event::Connected | Event::Disconnected => return None,
        })
    }

    fn partition_name(&self, key: PartitionKey) -> String {
        match self.topics.get(&key.topic) {
            Some(name) => format!("{name}-{}", key.index),
            None => key.to_string(),
        }
    }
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
        Call::CreateTopic { topic, partitions, durable, replicas, min_insync, .. } => {
            let promise = if *durable { "durable" } else { "page cache" };
            let replicated = if *replicas == 1 {
                String::new()
            } else {
                format!(", {replicas} replicas, min ISR {min_insync}")
            };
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
