//! The invariant checkers. Each receives all observations in order, and reports violations.

pub use sim_checkers::checkers::{
    Audited, Batch, Context, Expected, Finding, InconsistentFile, Metadata, Operation, Outcome, Probed,
    Replayed, Report, Rule, RuleCount, Sequenced, Snapshot, Stored, TopicPartition, Usage, Violation,
};

use crate::history::{Entry, Note};
use model::{BrokerId, Instant, Offset, PartitionKey, TopicId};
use runtime::Event;
use sim_checkers::checkers as inner;
use std::collections::BTreeMap;

#[doc(hidden)]
#[deprecated = "renamed to `InconsistentFile`"]
pub type Rubbish = InconsistentFile;

#[doc(hidden)]
#[deprecated = "renamed to `TopicPartition`"]
pub type Place = TopicPartition;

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
        /// The latest time that the broker's wall clock has shown, in milliseconds since the epoch.
        now_ms: i64,
    },
    /// Each file on a broker's disk was compared with its expected contents.
    Scrubbed {
        /// Broker ID.
        broker: i32,
        /// The files that differ.
        rubbish: &'a [InconsistentFile],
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
    /// An auditor or the harness has observed something that the history does not record.
    Audited(&'a Audited<'a>),
    /// The harness found something in the liveness phase.
    Liveness(&'a Finding<'a>),
}

/// All checkers of one run or one history.
pub struct Checkers(pub(super) inner::Checkers);

impl Checkers {
    /// The checkers that need only a history.
    pub fn of_history() -> Checkers {
        Checkers(inner::Checkers::of_history())
    }

    /// The checkers of client operations, plus those that inspect broker events and disks.
    pub fn of_simulation(expected: &Expected) -> Checkers {
        Checkers(inner::Checkers::of_simulation(expected))
    }

    /// Permits the losses that `unclean.leader.election.enable=true` permits.
    pub fn allow_unclean_elections(&mut self) {
        self.0.allow_unclean_elections()
    }

    /// The violations, in order of detection.
    pub fn violations(&self) -> &[Violation] {
        self.0.violations()
    }

    /// All rules of all checkers, with their evaluations so far.
    pub fn rule_counts(&self) -> Vec<RuleCount> {
        self.0.rule_counts()
    }

    /// Registers the name of a topic ID.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        self.0.learn(id, name)
    }

    /// Processes one history entry.
    pub fn entry(&mut self, entry: &Entry) {
        self.0.entry(entry)
    }

    /// Processes an observation, made at `now`, that is not a history entry.
    pub fn observe(&mut self, now: u64, seen: &Seen<'_>) {
        let seen = match *seen {
            Seen::Event { broker, event } => {
                inner::Seen::Event { broker: BrokerId(broker), event: &event.clone().into() }
            }
            Seen::Scrubbed { broker, rubbish } => {
                inner::Seen::Scrubbed { broker: BrokerId(broker), inconsistent: rubbish }
            }
            Seen::Invoked(operation) => inner::Seen::Invoked(operation),
            Seen::Done(operation, outcome) => inner::Seen::Done(operation, outcome),
            Seen::Note(note) => inner::Seen::Note(note),
            Seen::Topic { id, name } => inner::Seen::Topic { id, name },
            Seen::Replayed { broker, logs, metadata } => {
                inner::Seen::Replayed { broker: BrokerId(broker), logs, metadata }
            }
            Seen::Snapshotted { broker, metadata } => {
                inner::Seen::Snapshotted { broker: BrokerId(broker), metadata }
            }
            Seen::Trimmed { broker, partition, start, stored, now_ms } => {
                inner::Seen::Trimmed { broker: BrokerId(broker), partition, start, stored, now_ms }
            }
            Seen::Stuck { what } => inner::Seen::Stuck { what },
            Seen::Usage { broker, usage } => inner::Seen::Usage { broker: BrokerId(broker), usage },
            Seen::Probed(probed) => inner::Seen::Probed(probed),
            Seen::Audited(audited) => inner::Seen::Audited(audited),
            Seen::Liveness(finding) => inner::Seen::Liveness(finding),
        };
        self.0.observe(Instant(now), &seen);
    }
}
