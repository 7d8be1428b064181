//! The invariant checkers, one per file. Each receives all observations in order.
//!
//! A checker is a pure fold: it takes an observation, updates its state and reports violations. It never
//! stops the run or hides another checker's violations. [`Checkers`] pairs invocations with completions for
//! all of them, and maintains the shared [`Context`], such as the [model](records) of the
//! records.
//!
//! `docs/simulator/invariants.md` lists the invariants by number.

#[macro_use]
mod rule;

pub mod admin;
pub mod audits;
pub(crate) mod context;
pub mod durability;
pub mod groups;
mod list;
pub(crate) mod liveness;
pub mod log_dirs;
pub mod membership;
pub mod quorum;
pub mod records;
pub mod registry;
pub(crate) mod replication;
pub mod security;
pub mod share;
pub mod support;
pub mod tiers;
pub mod transactions;

pub use audits::Audited;
pub use context::{Context, TopicPartition};
pub use durability::recovered::{InconsistentFile, Replayed};
pub use liveness::Attempt;
pub use liveness::Finding;
pub use liveness::isolation::Probed;
pub use quorum::committed::Batch;
pub use quorum::metadata::{Metadata, Snapshot};
pub use rule::{Rule, RuleCount};
pub use sim_scenario::Usage;

use crate::history::{Call, Entry, Note, Reply, Step, Value};
use crate::oracle::data_dir::power_loss::{FileKind, SurvivingLog};
use crate::oracle::data_dir::reports::Verdict;
#[cfg(test)]
use list::{with_events, without_events};
use model::{BrokerId, Instant, PartitionKey, TopicId};
use records::{Exchange, Records, Request, Surroundings};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

/// Checks one invariant.
pub trait Checker: Send {
    /// The checker's file name, which identifies it in reports and mutants.
    fn name(&self) -> &'static str;
    /// The invariant's ID, such as `I1`.
    fn invariant(&self) -> &'static str;
    /// The rules that the checker passes to [`Report::evaluated`].
    fn rules(&self) -> &'static [Rule] {
        &[]
    }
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
        broker: BrokerId,
        /// The event.
        event: &'a Event,
    },
    /// The contents of a broker's disk just before the broker starts, as read by the simulator's own parser.
    Replayed {
        /// Broker ID.
        broker: BrokerId,
        /// The log of each partition.
        logs: &'a BTreeMap<PartitionKey, Replayed>,
        /// The cluster metadata on the disk.
        metadata: &'a Metadata,
    },
    /// A broker has just reported that a metadata snapshot is durable.
    Snapshotted {
        /// Broker ID.
        broker: BrokerId,
        /// The cluster metadata now on its disk.
        metadata: &'a Metadata,
    },
    /// A client has sent a request that the model of the records checks.
    Sent(&'a Request),
    /// A broker has sent the response to such a request.
    Answered(&'a Exchange<'a>),
    /// Each file on a broker's disk was compared with its expected contents.
    Scrubbed {
        /// Broker ID.
        broker: BrokerId,
        /// The files that differ.
        inconsistent: &'a [InconsistentFile],
    },
    /// `tidemark log verify` has read the disks of a broker that is down.
    Verified {
        /// Broker ID.
        broker: BrokerId,
        /// The first corruption that it has found.
        error: Option<&'a str>,
    },
    /// A broker has just removed, renamed or truncated a file of a log.
    FileRemoved {
        /// Broker ID.
        broker: BrokerId,
        /// A description of the file operation.
        operation: &'a str,
        /// The kind of file.
        kind: FileKind,
        /// The log that a power loss would now leave.
        log: &'a SurvivingLog,
    },
    /// The files of this broker were compared with an event that it reported.
    FilesCompared(BrokerId, &'a [Verdict]),
    /// The cluster did not recover in time after all faults had healed.
    Stuck {
        /// A description of the step that did not complete.
        what: &'a str,
    },
    /// A sample of a broker's resource usage.
    Usage {
        /// Broker ID.
        broker: BrokerId,
        /// The sample.
        usage: &'a Usage,
    },
    /// A probe's request has ended.
    Probed(&'a Probed<'a>),
    /// An auditor or the harness has observed something that the history does not record.
    Audited(&'a Audited<'a>),
    /// The harness found something in the liveness phase.
    Liveness(&'a Finding<'a>),
}

impl Seen<'_> {
    /// The node whose files or events it shows.
    fn node(&self) -> Option<BrokerId> {
        match *self {
            Seen::Event { broker, .. }
            | Seen::Replayed { broker, .. }
            | Seen::Scrubbed { broker, .. }
            | Seen::Verified { broker, .. }
            | Seen::FileRemoved { broker, .. }
            | Seen::FilesCompared(broker, _) => Some(broker),
            _ => None,
        }
    }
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

impl Violation {
    /// Whether `name` is the invariant's ID or the checker's name.
    pub fn is_of(&self, name: &str) -> bool {
        self.invariant == name || self.checker == name
    }
}

/// Collects violations, keeping the first few of each checker.
#[derive(Debug, Default)]
pub struct Report {
    violations: Vec<Violation>,
    /// The current checker's new violations, not yet labelled with its name.
    pending: Vec<String>,
    /// The names of the rules that the current checker has just evaluated.
    evaluated: Vec<&'static str>,
    now: Instant,
}

/// Maximum violations kept per checker. Later ones are usually consequences of the first.
const VIOLATIONS_PER_CHECKER_MAX: usize = 5;

impl Report {
    /// Reports a violation for the current checker.
    pub fn violation(&mut self, what: impl Into<String>) {
        self.pending.push(what.into());
    }

    /// Counts an evaluation of a rule. Call it after all exemptions, where a wrong result would be reported.
    pub fn evaluated(&mut self, rule: Rule) {
        self.evaluated.push(rule.name());
    }

    /// Counts an evaluation of a rule if the observation could violate it.
    pub(crate) fn evaluated_if(&mut self, applies: bool, rule: Rule) {
        if applies {
            self.evaluated(rule);
        }
    }

    /// Labels the pending violations with the checker that has just run.
    fn attribute(&mut self, invariant: &str, checker: &str) {
        for what in self.pending.drain(..) {
            if self.violations.iter().filter(|v| v.checker == checker).count() < VIOLATIONS_PER_CHECKER_MAX {
                self.violations.push(Violation {
                    invariant: invariant.to_string(),
                    checker: checker.to_string(),
                    time: self.now.0,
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
    /// See [`Scenario::is_calm`](sim_scenario::scenario::Scenario::is_calm).
    pub calm: bool,
    /// See [`Scenario::has_sound_disks`](sim_scenario::scenario::Scenario::has_sound_disks).
    pub sound: bool,
}

/// A registered checker.
struct RegisteredChecker {
    checker: Box<dyn Checker>,
    /// Whether the checker receives broker events, which are most of all observations.
    wants_events: bool,
    /// Whether it assumes that only a broker changes its files, and so leaves out the damaged nodes.
    needs_intact_files: bool,
    has_stopped: bool,
    /// One for each of its rules.
    counts: Vec<RuleCount>,
}

impl RegisteredChecker {
    fn new(checker: Box<dyn Checker>, wants_events: bool) -> RegisteredChecker {
        let (invariant, name) = (checker.invariant(), checker.name());
        let unused = |&rule| RuleCount { invariant, checker: name, rule, count: 0 };
        let counts = checker.rules().iter().map(unused).collect();
        RegisteredChecker { checker, wants_events, needs_intact_files: false, has_stopped: false, counts }
    }
}

/// All checkers of one run or one history.
pub struct Checkers {
    checkers: Vec<RegisteredChecker>,
    open: BTreeMap<u64, Operation>,
    /// The topic IDs that clients have seen.
    learned: BTreeSet<TopicId>,
    context: Context,
    report: Report,
}

impl Checkers {
    fn with(checkers: Vec<RegisteredChecker>) -> Checkers {
        let (open, learned, context, report) = Default::default();
        Checkers { checkers, open, learned, context, report }
    }

    /// A single checker, which receives every observation.
    #[cfg(test)]
    fn only(checker: impl Checker + 'static) -> Checkers {
        Checkers::with(vec![with_events(checker)])
    }

    /// The model of the records.
    pub fn records(&mut self) -> &mut Records {
        &mut self.context.records
    }

    /// Records the failure of another program's client or check.
    pub fn user_violation(&mut self, time: Instant, name: &str, what: String) {
        let (invariant, checker) = ("user".into(), name.into());
        self.report.violations.push(Violation { invariant, checker, time: time.0, what });
    }

    /// The violations found so far.
    pub fn violations(&self) -> &[Violation] {
        self.report.violations()
    }

    /// All rules of all checkers, with their evaluations so far.
    pub fn rule_counts(&self) -> Vec<RuleCount> {
        self.checkers.iter().flat_map(|it| &it.counts).copied().collect()
    }

    /// The conditions that decide whether time limits apply.
    pub fn conditions(&mut self) -> &mut support::conditions::Conditions {
        &mut self.context.conditions
    }

    /// The latest committed ACLs, credentials and tokens, if the run tracks them.
    pub fn committed_security(&self) -> &security::state::SecurityState {
        self.context.security.latest()
    }

    /// The disk on which a replica was last opened, if its broker has several.
    pub fn disk_of(&self, broker: BrokerId, partition: PartitionKey) -> Option<usize> {
        self.context.placement.disk(broker, partition)
    }

    /// Whether the brokers have work left on the tiers.
    pub fn has_remote_work(&self, state: &tiers::remote_work::State) -> bool {
        tiers::remote_work::undone(state, &self.context)
    }

    /// Whether the store alone shows all remote segments of this state.
    pub fn store_describes(&self, state: &tiers::remote_work::State) -> bool {
        tiers::remote_work::is_described(state, &self.context)
    }

    /// Registers the name of a topic ID.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        self.context.names.insert(id, name.to_string());
        if self.learned.insert(id) {
            self.see(&Seen::Topic { id, name });
        }
    }

    /// Processes one history entry.
    pub fn entry(&mut self, entry: &Entry) {
        self.context.now = entry.time;
        match &entry.step {
            Step::Invoke { call } => {
                if let Call::CreateTopic { topic, durable, replicas, .. } = call {
                    self.context.durable.entry(topic.clone()).or_insert(*durable);
                    self.context.replicated.extend((*replicas > 1).then(|| topic.clone()));
                }
                if let Call::MovePartition { topic, .. } = call {
                    self.context.moved.insert(topic.clone());
                }
                let operation = Operation { client: entry.client.clone(), id: entry.op, call: call.clone() };
                self.see(&Seen::Invoked(&operation));
                self.open.insert(entry.op, operation);
            }
            Step::Ok { reply } => self.done(entry.op, Outcome::Ok(reply)),
            Step::Fail { error } => self.done(entry.op, Outcome::Fail(error)),
            Step::Info { error } => self.done(entry.op, Outcome::Info(error)),
            Step::Note { note } => self.see(&Seen::Note(note)),
        }
    }

    /// Completes an operation. A completion without an invocation is an error in the history, not in the
    /// broker, and is ignored.
    fn done(&mut self, op: u64, outcome: Outcome<'_>) {
        if let Some(operation) = self.open.remove(&op) {
            self.see(&Seen::Done(&operation, outcome));
        }
    }

    /// Processes an observation, made at `now`, that is not a history entry.
    pub fn observe(&mut self, now: Instant, seen: &Seen<'_>) {
        self.context.now = now.0;
        let context = &mut self.context;
        if let Some((_, _, observed)) = transactions::observed(seen) {
            context.transactions.observe(now, observed, context.records.take_decided());
        }
        if let Seen::Audited(Audited { what: audits::Observation::Records(observed), .. }) = seen
            && let records::Observed::FilesChanged(node) = observed
        {
            context.damaged.insert(*node);
        }
        self.see(seen);
    }

    fn see(&mut self, seen: &Seen<'_>) {
        self.report.now = self.context.now();
        self.context.conditions.observe(self.context.now(), seen);
        self.context.placement.observe(seen);
        self.context.leaders.observe(self.context.now(), seen, &self.context.placement);
        self.context.epoch_starts.observe(self.context.now(), seen);
        if self.context.conditions.tracks_security {
            self.context.security.observe(self.context.now(), seen);
        }
        let Context { now, records, conditions, placement, leaders, bucket, names, .. } = &mut self.context;
        if !self.checkers.is_empty() {
            records.observe(
                Instant(*now),
                seen,
                Surroundings { conditions, placement, leaders, bucket, names },
            );
        }
        let is_event = matches!(seen, Seen::Event { .. });
        let is_damaged = seen.node().is_some_and(|node| self.context.damaged.contains(&node));
        for RegisteredChecker { checker, wants_events, needs_intact_files, has_stopped, counts } in
            &mut self.checkers
        {
            if *has_stopped || is_event && !*wants_events || is_damaged && *needs_intact_files {
                continue;
            }
            checker.see(seen, &self.context, &mut self.report);
            while let Some(name) = self.report.evaluated.pop() {
                let listed = counts.iter_mut().find(|it| it.rule.name() == name);
                listed.unwrap_or_else(|| panic!("{} does not list {name}", checker.name())).count += 1;
            }
            // Get the checker's name only when needed: the calls cost more than most checks.
            if !self.report.pending.is_empty() {
                self.report.attribute(checker.invariant(), checker.name());
            }
        }
        self.context.bucket.observe(self.context.now(), seen);
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
