//! The recorder: collects the clients' history, broker events and trace records, and passes them to the
//! checkers, the hash, the fault triggers and the optional timeline.
//!
//! The recorder never calls the world while it holds its own lock, because the world calls the recorder with
//! each record.

mod broker_observer;
mod bucket;
mod client_errors;
mod committed_metadata;
mod compactions;
mod connections;
mod faults;
mod history;
mod leader_appends;
mod log_dirs;
mod observations;
mod quorum_leaders;
mod security;
mod trace_records;
pub(crate) mod triggers;
mod voters;

pub use history::Completions;
pub use trace_records::MachineInspector;

use crate::counts::{Counter, Counts};
use crate::timeline::Timeline;
use faults::InjectFault;
use leader_appends::LeaderAppends;
use model::{BrokerId, Offset, PartitionKey, TopicId};
use quorum_leaders::QuorumLeaders;
use sim_checkers::checkers::{Checkers, Usage, Violation};
use sim_checkers::time::{Instant, START};
use sim_runtime::runtime::{NodeId, World};
use sim_runtime::trace::{TraceHash, TraceHasher};
use sim_scenario::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use trace_records::is_counter_only;
use triggers::Triggers;

/// The history, the checkers and the fault triggers of one run. Shared by everything in the harness.
pub struct Recorder {
    world: World,
    inner: Mutex<Inner>,
}

struct Inner {
    checkers: Checkers,
    triggers: Triggers,
    counter: Counter,
    quorum_leaders: QuorumLeaders,
    leader_appends: LeaderAppends,
    hasher: TraceHasher,
    client_errors: client_errors::ClientErrors,
    timeline: Option<Timeline>,
    brokers: BTreeMap<NodeId, BrokerId>,
    inspectors: BTreeMap<NodeId, MachineInspector>,
    operations: u64,
    /// Topic deletions that are in flight or have an unknown outcome. These topics may disappear.
    deletions: BTreeMap<u64, String>,
    /// Topics whose configs a client has changed or tried to change.
    reconfigured: BTreeSet<String>,
    /// The offset up to which each broker last compacted each log.
    cleaned: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// The latest ID of each topic name.
    topic_ids: BTreeMap<String, TopicId>,
    /// The offset below which the security checkers have got the committed metadata records.
    metadata_read: Offset,
    /// The brokers whose latest process has an offline log directory.
    with_offline_dir: BTreeSet<BrokerId>,
    completions: Completions,
    peak: Usage,
    /// Called with the faults that an event triggers, outside the lock.
    inject: Option<InjectFault>,
    /// Start of the fault phase, on the true clock.
    chaos_began: Instant,
}

impl Recorder {
    /// Creates a recorder and subscribes it to the world's records.
    pub fn new(
        world: &World,
        checkers: Checkers,
        triggers: Triggers,
        timeline: Option<Timeline>,
    ) -> Arc<Recorder> {
        let inner = Inner {
            checkers,
            triggers,
            counter: Counter::new(),
            quorum_leaders: QuorumLeaders::default(),
            leader_appends: LeaderAppends::default(),
            hasher: TraceHasher::default(),
            client_errors: Default::default(),
            timeline,
            brokers: BTreeMap::new(),
            inspectors: BTreeMap::new(),
            operations: 0,
            deletions: BTreeMap::new(),
            reconfigured: BTreeSet::new(),
            cleaned: BTreeMap::new(),
            topic_ids: BTreeMap::new(),
            metadata_read: Offset::ZERO,
            with_offline_dir: BTreeSet::new(),
            completions: Completions::default(),
            peak: Usage::default(),
            inject: None,
            chaos_began: START,
        };
        let recorder = Arc::new(Recorder { world: world.clone(), inner: Mutex::new(inner) });
        // The world owns its subscribers, so use a weak reference to avoid a cycle.
        let listener = Arc::downgrade(&recorder);
        world.subscribe(move |record| {
            if !is_counter_only(&record.what)
                && let Some(recorder) = listener.upgrade()
            {
                recorder.record(record);
            }
        });
        let listener = Arc::downgrade(&recorder);
        world.tap_sockets(move |call| {
            let Some(recorder) = listener.upgrade() else { return };
            let mut inner = recorder.lock();
            if !inner.checkers.is_empty() {
                inner.counter.socket_call(call);
                inner.find_errors(call);
            }
            if let Some(timeline) = &mut inner.timeline {
                timeline.socket_call(call);
            }
        });
        recorder
    }

    /// Registers a broker's machine and the callbacks that inspect it.
    pub fn name_broker(&self, node: NodeId, broker: BrokerId, inspector: MachineInspector) {
        let mut inner = self.lock();
        inner.brokers.insert(node, broker);
        if !inner.checkers.is_empty() {
            inner.inspectors.insert(node, inspector);
        }
    }

    /// Without checkers, nothing needs the brokers' files.
    pub(crate) fn has_checkers(&self) -> bool {
        !self.lock().checkers.is_empty()
    }

    /// Passes the machines' names to the counts and the timeline.
    pub fn name_machines(&self) {
        for node in self.world.nodes() {
            let name = node.name();
            self.lock().counter.name_machine(node.id(), &name);
            if let Some(timeline) = &mut self.lock().timeline {
                timeline.name(node.id(), &name);
            }
        }
    }

    /// Violations found so far.
    pub fn violations(&self) -> Vec<Violation> {
        self.lock().checkers.violations().to_vec()
    }

    /// What has taken effect so far.
    pub(crate) fn counts(&self, scenario: &Scenario) -> Counts {
        let inner = self.lock();
        inner.counter.counts(scenario, &inner.checkers.rule_counts())
    }

    /// All rules of the run's checkers, with their evaluations so far.
    pub fn rule_counts(&self) -> Vec<sim_checkers::checkers::RuleCount> {
        self.lock().checkers.rule_counts()
    }

    /// The hash of the history. The world has a separate hash of the events.
    pub fn hash(&self) -> TraceHash {
        self.lock().hasher.value()
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    /// Passes new violations to the timeline at once, so that they survive a later panic.
    fn show_violations(&mut self) {
        if let Some(timeline) = &mut self.timeline {
            timeline.violations(self.checkers.violations());
        }
    }
}
