//! The invariants, one per file, fed with everything that was seen in the order in which it was seen.
//!
//! A checker is a pure fold: it takes what was seen, keeps what it needs, and reports violations. It never stops
//! the run and never hides another checker's finding. [`Checkers`] pairs invocations with completions once, for
//! all of them, and keeps the [`Context`] that most verdicts depend on: which topics promise durability, and how
//! often the power went.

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

/// One invariant.
pub trait Checker: Send {
    /// The file's name: what a report and a mutant name it by.
    fn name(&self) -> &'static str;
    /// The invariant's id in the catalogue: `I1`.
    fn invariant(&self) -> &'static str;
    /// Takes one thing seen.
    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report);
}

/// Something seen.
#[derive(Debug)]
pub enum Seen<'a> {
    /// A client began an operation.
    Invoked(&'a Operation),
    /// A client's operation ended. Never given for those that never end.
    Done(&'a Operation, Outcome<'a>),
    /// Something was done to a broker.
    Note(&'a Note),
    /// A client was told of a topic that none had been told of before.
    Topic {
        /// Its id.
        id: TopicId,
        /// Its name.
        name: &'a str,
    },
    /// A broker told what happened.
    Event {
        /// Which broker.
        broker: i32,
        /// What.
        event: &'a Event,
    },
    /// What a power cut or kill left on a broker's disk, replayed by the simulator's own reader, before the
    /// broker starts from it.
    Replayed {
        /// Which broker.
        broker: i32,
        /// Per partition.
        logs: &'a BTreeMap<PartitionKey, Replayed>,
        /// What it says of the cluster's metadata.
        metadata: &'a Metadata,
    },
    /// A broker has just told that a snapshot of the metadata is durable: what its disk says now.
    Snapshotted {
        /// Which broker.
        broker: i32,
        /// What it says.
        metadata: &'a Metadata,
    },
    /// A broker has just told that a log begins later: what its disk still has of it, and what its clock says.
    Trimmed {
        /// Which broker.
        broker: i32,
        /// Whose log.
        partition: PartitionKey,
        /// The first offset left.
        start: Offset,
        /// Its batches, those below that included that have not been removed yet.
        stored: &'a [Stored],
        /// Milliseconds since the epoch.
        now_ms: i64,
    },
    /// The disk was compared file by file with what it should hold.
    Scrubbed {
        /// Which broker.
        broker: i32,
        /// What is wrong with it.
        rubbish: &'a [Rubbish],
    },
    /// A healed system did not come to rest in time.
    Stuck {
        /// What did not happen.
        what: &'a str,
    },
    /// What a broker uses.
    Usage {
        /// Which broker.
        broker: i32,
        /// How much.
        usage: &'a Usage,
    },
    /// A probe's request has ended.
    Probed(&'a Probed<'a>),
}

/// How an operation ended.
#[derive(Clone, Copy, Debug)]
pub enum Outcome<'a> {
    /// It succeeded.
    Ok(&'a Reply),
    /// It certainly did not happen.
    Fail(&'a str),
    /// Nobody knows.
    Info(&'a str),
}

/// An operation that a client began.
#[derive(Clone, Debug)]
pub struct Operation {
    /// Who.
    pub client: String,
    /// Its number in the history.
    pub id: u64,
    /// What was asked.
    pub call: Call,
    /// The era of its topic's contents when it began.
    pub era: u32,
}

impl Operation {
    /// The values of a produce, else nothing.
    pub fn values(&self) -> &[Value] {
        match &self.call {
            Call::Produce { values, .. } => values,
            _ => &[],
        }
    }
}

/// An invariant did not hold.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Violation {
    /// `I1`.
    pub invariant: String,
    /// The checker's name.
    pub checker: String,
    /// When it was noticed, in nanoseconds.
    pub time: u64,
    /// What is wrong, with names and numbers.
    pub what: String,
}

/// Where checkers put what they find. Keeps the first few of each.
#[derive(Debug, Default)]
pub struct Report {
    violations: Vec<Violation>,
    /// What the checker at work has found, still without its name.
    unsigned: Vec<String>,
    now: u64,
}

/// Of each checker, later violations are consequences of the first more often than news.
const VIOLATIONS_PER_CHECKER_MAX: usize = 5;

impl Report {
    /// A violation by the checker at work.
    pub fn violation(&mut self, what: impl Into<String>) {
        self.unsigned.push(what.into());
    }

    /// The checker has done its work: what was found is its own.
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

    /// What was found, in order.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }
}

/// What the checkers of a simulation know of it beforehand.
#[derive(Clone, Copy, Debug)]
pub struct Expected {
    /// What a broker may use at most.
    pub budget: Usage,
    /// How many vote in the metadata quorum.
    pub voters: usize,
    /// See [`Scenario::is_calm`](crate::scenario::Scenario::is_calm).
    pub calm: bool,
    /// See [`Scenario::has_sound_disks`](crate::scenario::Scenario::has_sound_disks).
    pub sound: bool,
}

/// A checker at work.
struct Post {
    checker: Box<dyn Checker>,
    /// Whether it heeds what brokers tell of themselves: that is most of what is seen.
    heeds_events: bool,
}

/// A checker that heeds what brokers tell of themselves.
fn alert(checker: impl Checker + 'static) -> Post {
    Post { checker: Box::new(checker), heeds_events: true }
}

/// One that does not.
fn deaf(checker: impl Checker + 'static) -> Post {
    Post { checker: Box::new(checker), heeds_events: false }
}

/// All checkers at work on one run or one history.
pub struct Checkers {
    checkers: Vec<Post>,
    open: BTreeMap<u64, Operation>,
    context: Context,
    report: Report,
}

impl Checkers {
    /// Those that need nothing but a history.
    pub fn of_history() -> Checkers {
        Checkers::of_clients(false)
    }

    /// Those that read what clients did and saw, where whoever lives can always answer, or not.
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

    /// Those, and the ones that watch the brokers from within.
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

    /// One checker, which is shown everything.
    #[cfg(test)]
    fn only(checker: impl Checker + 'static) -> Checkers {
        Checkers::with(vec![alert(checker)])
    }

    /// What was found so far.
    pub fn violations(&self) -> &[Violation] {
        self.report.violations()
    }

    /// Tells which topic an id stands for.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        if self.context.names.insert(id, name.to_string()).is_none() {
            self.see(&Seen::Topic { id, name });
        }
    }

    /// Takes one line of history.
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

    /// A completion without an invocation is a mistake in the history, not of the broker: it is ignored.
    fn done(&mut self, op: u64, outcome: Outcome<'_>) {
        if let Some(operation) = self.open.remove(&op) {
            if let Outcome::Ok(reply) = outcome {
                self.context.starts.told(&operation.call, reply);
            }
            self.see(&Seen::Done(&operation, outcome));
        }
    }

    /// Takes something else than a line of history, seen at `now`.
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
            // To ask each of them for its name each time takes longer than most need to look.
            if !self.report.unsigned.is_empty() {
                self.report.sign(checker.invariant(), checker.name());
            }
        }
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
