//! The invariant checkers, one per file. Each receives all observations in order.
//!
//! A checker is a pure fold: it takes an observation, updates its state and reports violations. It never
//! stops the run or hides another checker's violations. [`Checkers`] pairs invocations with completions for
//! all of them, and maintains the shared [`Context`], such as which topics are durable and how many power
//! losses have occurred.

pub(crate) mod context;
pub(crate) mod durability;
pub(crate) mod groups;
pub(crate) mod liveness;
pub(crate) mod log;
pub(crate) mod quorum;
pub(crate) mod replication;
pub(crate) mod support;

pub use durability::recovered::{Replayed, Rubbish};
pub use liveness::bounded::Usage;
pub use liveness::isolation::Probed;
pub use log::sequences::Sequenced;
pub use quorum::committed::Batch;
pub use quorum::metadata::{Metadata, Snapshot};
pub use support::starts::Stored;

use crate::checkers::context::Context;
use crate::history::{Call, Entry, Note, Reply, Step, Value};
use ::runtime::{Event, Fence};
use durability::acked_durable;
use durability::acked_offset;
use durability::acked_synced;
use durability::definite_error;
use durability::recovered;
use durability::sound_disks;
use groups::committed_offsets;
use groups::owners;
use groups::passed_over;
use liveness::bounded;
use liveness::isolation;
use liveness::quiet;
use log::in_range;
use log::log_starts;
use log::one_log;
use log::one_record;
use log::order;
use log::polls;
use log::sequences;
use log::tombstones;
use log::watermark;
use model::{Offset, PartitionKey, TopicId};
use quorum::committed;
use quorum::configs;
use quorum::image;
use quorum::one_topic;
use quorum::one_vote;
use quorum::only_the_dead;
use quorum::quorum_epochs;
use quorum::snapshot_below;
use quorum::stable_leadership;
use quorum::stale_epochs;
use replication::complete_leader;
use replication::in_sync;
use replication::log_matching;
use replication::one_leader;
use replication::partition_epochs;
use replication::settled;
use std::collections::BTreeMap;
use support::starts::Starts;

/// Checks one invariant.
pub trait Checker: Send {
    /// The checker's file name, which identifies it in reports and mutants.
    fn name(&self) -> &'static str;
    /// The invariant's ID, such as `I1`.
    fn invariant(&self) -> &'static str;
    /// Processes one observation.
    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report);
}

/// An observation that is passed to the checkers.
#[derive(Debug)]
pub enum Seen<'a> {
    /// A client started an operation.
    Invoked(&'a Operation),
    /// A client's operation completed. Some operations never complete.
    Done(&'a Operation, Outcome<'a>),
    /// A broker fault or lifecycle change, or the start of a phase.
    Note(&'a Note),
    /// A client learned a topic ID that no client had seen before.
    Topic {
        /// Topic ID.
        id: TopicId,
        /// Topic name.
        name: &'a str,
    },
    /// A broker emitted an event.
    Event {
        /// Broker ID.
        broker: i32,
        /// The event.
        event: &'a Event,
    },
    /// The contents of a broker's disk just before the broker starts, as read by the simulator's own parser.
    Replayed {
        /// Broker ID.
        broker: i32,
        /// The log of each partition.
        logs: &'a BTreeMap<PartitionKey, Replayed>,
        /// The cluster metadata on the disk.
        metadata: &'a Metadata,
    },
    /// A broker has just reported that a metadata snapshot is durable.
    Snapshotted {
        /// Broker ID.
        broker: i32,
        /// The cluster metadata now on its disk.
        metadata: &'a Metadata,
    },
    /// A broker has just advanced a log start offset.
    Trimmed {
        /// Broker ID.
        broker: i32,
        /// The partition.
        partition: PartitionKey,
        /// The new log start offset.
        start: Offset,
        /// The batches on disk, including those below `start` that are not deleted yet.
        stored: &'a [Stored],
        /// The broker's wall clock, in milliseconds since the epoch.
        now_ms: i64,
    },
    /// Each file on a broker's disk was compared with its expected contents.
    Scrubbed {
        /// Broker ID.
        broker: i32,
        /// The files that differ.
        rubbish: &'a [Rubbish],
    },
    /// The cluster did not recover in time after all faults had healed.
    Stuck {
        /// A description of the step that did not complete.
        what: &'a str,
    },
    /// A sample of a broker's resource usage.
    Usage {
        /// Broker ID.
        broker: i32,
        /// The sample.
        usage: &'a Usage,
    },
    /// A probe's request has ended.
    Probed(&'a Probed<'a>),
}

/// How an operation ended.
#[derive(Clone, Copy, Debug)]
pub enum Outcome<'a> {
    /// The operation succeeded.
    Ok(&'a Reply),
    /// The operation definitely had no effect.
    Fail(&'a str),
    /// The outcome is unknown.
    Info(&'a str),
}

/// An operation that a client started.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The client's name.
    pub client: String,
    /// The operation ID in the history.
    pub id: u64,
    /// The request.
    pub call: Call,
    /// The [era](Context::era) of its topic when the operation started.
    pub era: u32,
}

impl Operation {
    /// The produced values; empty for other operations.
    pub fn values(&self) -> &[Value] {
        match &self.call {
            Call::Produce { values, .. } => values,
            _ => &[],
        }
    }
}

/// A violation of an invariant.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Violation {
    /// The invariant's ID, such as `I1`.
    pub invariant: String,
    /// The checker's name.
    pub checker: String,
    /// Time of detection, in nanoseconds.
    pub time: u64,
    /// A description of the violation.
    pub what: String,
}

/// Collects violations, keeping the first few of each checker.
#[derive(Debug, Default)]
pub struct Report {
    violations: Vec<Violation>,
    /// The current checker's new violations, not yet labelled with its name.
    unsigned: Vec<String>,
    now: u64,
}

/// Maximum violations kept per checker. Later ones are usually consequences of the first.
const VIOLATIONS_PER_CHECKER_MAX: usize = 5;

impl Report {
    /// Reports a violation for the current checker.
    pub fn violation(&mut self, what: impl Into<String>) {
        self.unsigned.push(what.into());
    }

    /// Labels the pending violations with the checker that has just run.
    fn sign(&mut self, invariant: &str, checker: &str) {
        for what in self.unsigned.drain(..) {
            if self.violations.iter().filter(|v| v.checker == checker).count() < VIOLATIONS_PER_CHECKER_MAX {
                self.violations.push(Violation {
                    invariant: invariant.to_string(),
                    checker: checker.to_string(),
                    time: self.now,
                    what,
                });
            }
        }
    }

    /// The violations, in order of detection.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }
}

/// Facts about the scenario that the checkers need in advance.
#[derive(Clone, Copy, Debug)]
pub struct Expected {
    /// Each broker's resource limits.
    pub budget: Usage,
    /// Number of voters in the metadata quorum.
    pub voters: usize,
    /// See [`Scenario::is_calm`](crate::scenario::Scenario::is_calm).
    pub calm: bool,
    /// See [`Scenario::has_sound_disks`](crate::scenario::Scenario::has_sound_disks).
    pub sound: bool,
}

/// A registered checker.
struct Post {
    checker: Box<dyn Checker>,
    /// Whether the checker receives broker events, which are most of all observations.
    heeds_events: bool,
}

/// Registers a checker that receives broker events.
fn alert(checker: impl Checker + 'static) -> Post {
    Post { checker: Box::new(checker), heeds_events: true }
}

/// Registers a checker that does not receive broker events.
fn deaf(checker: impl Checker + 'static) -> Post {
    Post { checker: Box::new(checker), heeds_events: false }
}

/// All checkers of one run or one history.
pub struct Checkers {
    checkers: Vec<Post>,
    open: BTreeMap<u64, Operation>,
    context: Context,
    report: Report,
}

impl Checkers {
    /// The checkers that need only a history.
    pub fn of_history() -> Checkers {
        Checkers::of_clients(false)
    }

    /// The checkers of client operations. `calm` is whether every live broker is always reachable.
    fn of_clients(calm: bool) -> Checkers {
        let mut checkers = Checkers::with(vec![
            deaf(acked_durable::AckedDurable::default()),
            deaf(tombstones::Tombstones::default()),
            deaf(one_record::OneRecord::default()),
            deaf(acked_offset::AckedOffset::default()),
            deaf(order::Order::default()),
            alert(watermark::Watermark::default()),
            deaf(polls::Polls::default()),
            deaf(in_range::InRange::default()),
            deaf(one_log::OneLog::default()),
            deaf(owners::Owners::default()),
            deaf(passed_over::PassedOver::default()),
            deaf(committed_offsets::CommittedOffsets::new(calm)),
            alert(definite_error::DefiniteError::default()),
            deaf(configs::Configs::default()),
        ]);
        checkers.context.starts = Starts::believing();
        checkers
    }

    /// The checkers of client operations, plus those that inspect broker events and disks.
    pub fn of_simulation(expected: &Expected) -> Checkers {
        let Expected { budget, voters, calm, sound } = *expected;
        let mut all = Checkers::of_clients(calm);
        all.context.starts = Starts::default();
        all.checkers.extend([
            alert(acked_synced::AckedSynced::default()),
            deaf(log_matching::LogMatching::default()),
            alert(complete_leader::CompleteLeader::default()),
            alert(in_sync::InSync::default()),
            alert(log_starts::LogStarts::default()),
            alert(one_leader::OneLeader::default()),
            alert(one_vote::OneVote::default()),
            deaf(one_topic::OneTopic::default()),
            alert(committed::Committed::new(voters)),
            alert(quorum_epochs::QuorumEpochs::default()),
            alert(snapshot_below::SnapshotBelow::default()),
            deaf(image::Image::default()),
            alert(stale_epochs::StaleEpochs::default()),
            alert(partition_epochs::PartitionEpochs::default()),
            deaf(sequences::Sequences),
            alert(only_the_dead::OnlyTheDead::new(calm)),
            alert(recovered::Recovered::default()),
            deaf(quiet::Quiet),
            deaf(isolation::Isolation),
            alert(settled::Settled::default()),
            alert(sound_disks::SoundDisks::new(sound)),
            alert(stable_leadership::StableLeadership::default()),
            deaf(bounded::Bounded::new(budget)),
        ]);
        all
    }

    fn with(checkers: Vec<Post>) -> Checkers {
        Checkers { checkers, open: BTreeMap::new(), context: Context::default(), report: Report::default() }
    }

    /// A single checker, which receives every observation.
    #[cfg(test)]
    fn only(checker: impl Checker + 'static) -> Checkers {
        Checkers::with(vec![alert(checker)])
    }

    /// The violations found so far.
    pub fn violations(&self) -> &[Violation] {
        self.report.violations()
    }

    /// Registers the name of a topic ID.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        if self.context.names.insert(id, name.to_string()).is_none() {
            self.see(&Seen::Topic { id, name });
        }
    }

    /// Processes one history entry.
    pub fn entry(&mut self, entry: &Entry) {
        self.context.now = entry.time;
        match &entry.step {
            Step::Invoke { call } => {
                if let Call::CreateTopic { topic, durable, replicas, min_insync, .. } = call {
                    self.context.durable.entry(topic.clone()).or_insert(*durable);
                    if *replicas > 1 {
                        self.context.replicated.entry(topic.clone()).or_insert(*min_insync as usize);
                    }
                }
                if let Call::MovePartition { topic, .. } = call {
                    self.context.moves(topic);
                }
                self.context.starts.invoked(call);
                let operation = Operation {
                    client: entry.client.clone(),
                    id: entry.op,
                    call: call.clone(),
                    era: call.topic().map_or(0, |topic| self.context.era(topic)),
                };
                self.see(&Seen::Invoked(&operation));
                self.open.insert(entry.op, operation);
            }
            Step::Ok { reply } => self.done(entry.op, Outcome::Ok(reply)),
            Step::Fail { error } => self.done(entry.op, Outcome::Fail(error)),
            Step::Info { error } => self.done(entry.op, Outcome::Info(error)),
            Step::Note { note } => {
                if let Note::PowerLost { broker } = note {
                    self.context.cuts += 1;
                    self.context.cache_lost(*broker);
                }
                self.see(&Seen::Note(note));
            }
        }
    }

    /// Completes an operation. A completion without an invocation is an error in the history, not in the
    /// broker, and is ignored.
    fn done(&mut self, op: u64, outcome: Outcome<'_>) {
        if let Some(operation) = self.open.remove(&op) {
            if let Outcome::Ok(reply) = outcome {
                self.context.starts.told(&operation.call, reply);
            }
            self.see(&Seen::Done(&operation, outcome));
        }
    }

    /// Processes an observation, made at `now`, that is not a history entry.
    pub fn observe(&mut self, now: u64, seen: &Seen<'_>) {
        self.context.now = now;
        let context = &mut self.context;
        let place = |names: &BTreeMap<TopicId, String>, key: &PartitionKey| {
            names.get(&key.topic).map(|name| (name.clone(), key.index.0))
        };
        match seen {
            Seen::Event {
                broker,
                event: Event::InSync { partition, epoch, partition_epoch, members },
                ..
            } => {
                let members = members.iter().map(|id| id.0);
                context.exposure.in_sync(*partition, (*broker, *epoch), *partition_epoch, members);
            }
            Seen::Event {
                broker,
                event: Event::Fenced(Fence::SyncFailed | Fence::WriteFailed | Fence::Unreadable),
            } => {
                context.cache_lost(*broker);
            }
            Seen::Event { event: Event::IsrWritten { partition, partition_epoch, .. }, .. } => {
                context.exposure.decided(*partition, *partition_epoch);
            }
            Seen::Event { event: Event::Recovered { partition, start, .. }, .. } => {
                if let Some(place) = place(&context.names, partition) {
                    context.starts.found(place, *start);
                }
            }
            Seen::Event { event: Event::Left { partition }, .. } => {
                context.left.extend(place(&context.names, partition));
            }
            Seen::Trimmed { partition, start, stored, now_ms, .. } => {
                if let Some(place) = place(&context.names, partition) {
                    context.starts.let_go(place, *start, stored, *now_ms);
                }
            }
            _ => {}
        }
        self.see(seen);
    }

    fn see(&mut self, seen: &Seen<'_>) {
        self.report.now = self.context.now;
        let is_event = matches!(seen, Seen::Event { .. });
        for Post { checker, heeds_events } in &mut self.checkers {
            if is_event && !*heeds_events {
                continue;
            }
            checker.see(seen, &self.context, &mut self.report);
            // Get the checker's name only when needed: the calls cost more than most checks.
            if !self.report.unsigned.is_empty() {
                self.report.sign(checker.invariant(), checker.name());
            }
        }
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
