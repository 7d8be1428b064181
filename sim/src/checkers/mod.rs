//! The invariants, one per file, fed with everything that was seen in the order in which it was seen.
//!
//! A checker is a pure fold: it takes what was seen, keeps what it needs, and reports violations. It never stops
//! the run and never hides another checker's finding. [`Checkers`] pairs invocations with completions once, for
//! all of them, and keeps the [`Context`] that most verdicts depend on: which topics promise durability, and how
//! often the power went.

mod acked_durable;
mod acked_offset;
mod acked_synced;
mod bounded;
mod committed;
mod committed_offsets;
mod complete_leader;
mod configs;
mod definite_error;
mod dense;
mod exposure;
mod image;
mod in_range;
mod in_sync;
mod isolation;
mod log_matching;
mod log_starts;
mod metadata;
mod one_leader;
mod one_log;
mod one_record;
mod one_topic;
mod one_vote;
mod only_the_dead;
mod order;
mod owners;
mod partition_epochs;
mod passed_over;
mod polls;
mod quiet;
mod quorum_epochs;
mod reading;
mod recovered;
mod sequences;
mod settled;
mod snapshot_below;
mod sound_disks;
mod stable_leadership;
mod stale_epochs;
mod starts;
mod tombstones;
mod watermark;

#[cfg(test)]
mod forge;

pub use bounded::Usage;
pub use committed::Batch;
pub use isolation::Probed;
pub use metadata::{Metadata, Snapshot};
pub use recovered::{Replayed, Rubbish};
pub use sequences::Sequenced;
pub use starts::Stored;

use crate::history::{Call, Entry, Note, Reply, Step, Value};
use ::runtime::{Event, Fence};
use exposure::Exposure;
use model::{Offset, PartitionKey, TopicId};
use starts::Starts;
use std::collections::{BTreeMap, BTreeSet};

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

/// A partition by name, as clients know it.
pub type Place = (String, i32);

/// What verdicts depend on.
#[derive(Debug, Default)]
pub struct Context {
    /// Time of what is being seen, in nanoseconds.
    pub now: u64,
    /// Topics by name: whether they promise durability.
    durable: BTreeMap<String, bool>,
    /// Topics with several replicas, and how many of those have to be in sync.
    replicated: BTreeMap<String, usize>,
    /// Topics of which partitions are moved to other brokers, and the era in which that began, if it is told by other means from then on.
    moved: BTreeMap<String, u32>,
    /// Partitions of which a broker has set aside what it had.
    left: BTreeSet<Place>,
    /// Topics by id: their names.
    names: BTreeMap<TopicId, String>,
    /// Power cuts so far, of any broker.
    cuts: u32,
    exposure: Exposure,
    starts: Starts,
}

impl Context {
    /// Whether a topic promises durability. A topic that the history never created does.
    pub fn durable(&self, topic: &str) -> bool {
        self.durable.get(topic).copied().unwrap_or(true)
    }

    /// Whether a partition promises durability, by its id. None as long as nobody said which topic that is.
    pub fn durable_by_id(&self, key: PartitionKey) -> Option<bool> {
        self.topic(key).map(|name| self.durable(name))
    }

    /// The topic of a partition, once somebody has said which one that is.
    pub fn topic(&self, key: PartitionKey) -> Option<&str> {
        self.names.get(&key.topic).map(String::as_str)
    }

    /// A partition's name for people.
    pub fn name(&self, key: PartitionKey) -> String {
        match self.names.get(&key.topic) {
            Some(name) => format!("{name}-{}", key.index),
            None => key.to_string(),
        }
    }

    /// Whether a topic has several replicas.
    pub fn replicated(&self, topic: &str) -> bool {
        self.replicated.contains_key(topic)
    }

    /// Whether partitions of a topic are moved: a broker that has led may begin to follow with an empty log.
    pub fn moved(&self, topic: &str) -> bool {
        self.moved.contains_key(topic)
    }

    /// Whether a broker has set aside what it had of a partition: where it has a replica again, that knows little at first.
    pub fn began_anew(&self, place: &Place) -> bool {
        self.left.contains(place)
    }

    /// From now on a topic's partitions may be moved. One replica is not alone any more then.
    fn moves(&mut self, topic: &str) {
        if !self.moved(topic) {
            let era = if self.replicated(topic) { 0 } else { self.cuts + 1 };
            self.moved.insert(topic.to_string(), era);
            self.replicated.entry(topic.to_string()).or_insert(1);
        }
    }

    /// Whether a promise made by `operation`, which ends now, still stands: when its era does. A leader that is not alone
    /// promises nothing by itself: others may lead without what it has acknowledged (`acks=1`).
    pub fn binding(&self, operation: &Operation, topic: &str) -> bool {
        let leader_alone = matches!(operation.call, Call::Produce { acks, .. } if acks != -1);
        operation.era == self.era(topic) && !(leader_alone && self.replicated(topic))
    }

    /// The era of a topic's contents. In a durable topic there is but one, whatever the power does. In a page-cache topic a
    /// power cut begins a new one; where there are several replicas, one that leaves fewer copies than the topic relies on, and so does
    /// the failure of a disk.
    pub fn era(&self, topic: &str) -> u32 {
        match (self.durable(topic), self.replicated(topic)) {
            (true, _) => 0,
            (false, false) => self.cuts,
            (false, true) => {
                let is_it = |id: &TopicId| self.names.get(id).is_some_and(|name| name == topic);
                let ids = self.exposure.with_losses().filter(is_it);
                let losses: u32 = ids.map(|id| self.exposure.losses(id)).sum();
                self.moved.get(topic).copied().unwrap_or(0) + losses
            }
        }
    }

    /// What the page cache of a broker held is gone, or may be.
    fn cache_lost(&mut self, broker: i32) {
        let Context { names, replicated, exposure, .. } = self;
        let min = |topic| names.get(&topic).and_then(|name| replicated.get(name)).copied();
        exposure.cache_lost(broker, |topic| min(topic).unwrap_or(1));
    }

    /// Where a partition may begin by now, at most.
    pub fn may_begin_at(&self, place: &Place) -> Offset {
        self.starts.may_begin(place)
    }

    /// The same by its id. None as long as nobody said which topic that is.
    pub fn may_begin(&self, key: PartitionKey) -> Option<Offset> {
        self.topic(key).map(|topic| self.may_begin_at(&(topic.to_string(), key.index.0)))
    }

    /// The era of a topic's partition; none of the metadata log, which `committed` watches.
    pub fn era_by_id(&self, key: PartitionKey) -> Option<u32> {
        self.topic(key).map(|topic| self.era(topic))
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
