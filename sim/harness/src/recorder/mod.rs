//! The recorder: collects the clients' history, broker events and trace records, and passes them to the
//! checkers, the hash, the fault triggers and the optional timeline.
//!
//! The recorder never calls the world while it holds its own lock, because the world calls the recorder with
//! each record.

mod broker_observer;
mod bucket;
mod client_errors;
mod committed_metadata;
mod connections;
mod faults;
mod leader_appends;
mod log_dirs;
mod quorum_leaders;
mod security;
pub(crate) mod triggers;
mod voters;

use crate::counts::{Counter, Effects};
use crate::timeline::Timeline;
use leader_appends::LeaderAppends;
use model::{BrokerId, Offset, PartitionKey, TopicId, Uuid};
use quorum_leaders::QuorumLeaders;
use records::metadata::MetadataRecord;
use runtime::Event;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::voter_files::VoterFiles;
use sim_checkers::checkers::registry;
use sim_checkers::checkers::transactions::Observed;
use sim_checkers::checkers::{
    Attempt, Audited, Checkers, Finding, InconsistentFile, Metadata, Probed, Seen, Stored, Usage, Violation,
};
use sim_checkers::history::{Call, Entry, Note, Step};
use sim_checkers::oracle::data_dir::Replay;
use sim_checkers::time::{Instant, START, whole_ms};
use sim_runtime::runtime::{NodeId, World};
use sim_runtime::trace::{ProcessEvent, Record, RecordKind, TraceHash, TraceHasher};
use sim_scenario::scenario::{EventKind, Fault, Scenario};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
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

/// Callbacks that inspect a broker's machine.
#[derive(Clone)]
pub struct MachineInspector {
    /// Reads the cluster metadata from its disk.
    pub metadata: Arc<dyn Fn() -> Metadata + Send + Sync>,
    /// Reads the metadata records at a range of offsets from its disk.
    pub metadata_records: ReadRecords,
    /// Reads a partition's batches from its disk, and its wall clock in milliseconds.
    pub log: Arc<dyn Fn(PartitionKey) -> (Vec<Stored>, i64) + Send + Sync>,
    /// Reads the voters of a dynamic quorum from its disk.
    pub(crate) voter_files: Arc<dyn Fn() -> VoterFiles + Send + Sync>,
}

/// A callback that returns the metadata records at a range of offsets.
pub type ReadRecords = Arc<dyn Fn(Range<Offset>) -> Vec<(Offset, MetadataRecord)> + Send + Sync>;

/// A callback that injects a triggered fault.
pub type InjectFault = Arc<dyn Fn(Fault) + Send + Sync>;

/// Counts of completed operations, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Completions {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that definitely had no effect.
    pub fail: u64,
    /// Operations with an unknown outcome.
    pub info: u64,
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
            counter: Counter::new(world.stream("counts")),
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

    /// Starts the fault phase. Triggered faults are passed to `inject`.
    pub fn arm(&self, inject: InjectFault) {
        let now = self.world.now();
        let mut inner = self.lock();
        inner.inject = Some(inject);
        inner.chaos_began = now;
    }

    /// Stops triggering faults.
    pub fn disarm(&self) {
        self.lock().inject = None;
        self.lock().counter.end_fault_phase();
    }

    /// Records that a fault was injected into `broker`, which arms the faults that wait for that.
    pub fn injected(&self, fault: &str, broker: BrokerId) {
        let mut inner = self.lock();
        inner.counter.injected(fault);
        inner.triggers.injected(fault, broker.0);
    }

    /// Records that a fault has healed, which arms the faults that wait for that.
    pub fn healed(&self, fault: &str) {
        let now = self.world.now();
        let mut inner = self.lock();
        inner.triggers.healed(fault);
        if let Some(timeline) = &mut inner.timeline {
            timeline.healed(now, fault);
        }
        inner.checkers.conditions().faults.heal(fault, now);
    }

    /// Records the start of a client operation and returns its ID.
    pub fn invoke(&self, client: &str, call: Call) -> u64 {
        let time = self.world.now();
        let mut inner = self.lock();
        inner.operations += 1;
        let op = inner.operations;
        if let Call::DeleteTopic { topic } = &call {
            inner.deletions.insert(op, topic.clone());
        }
        if let Call::SetConfig { topic, .. } = &call {
            inner.reconfigured.insert(topic.clone());
        }
        inner.entry(Entry { time: time.0, client: client.to_string(), op, step: Step::Invoke { call } });
        op
    }

    /// Records the completion of an operation.
    pub fn finish(&self, client: &str, op: u64, step: Step) {
        let time = self.world.now();
        let mut inner = self.lock();
        match &step {
            Step::Ok { .. } => {
                inner.completions.ok += 1;
                inner.deletions.remove(&op);
            }
            Step::Fail { .. } => {
                inner.completions.fail += 1;
                inner.deletions.remove(&op);
            }
            Step::Info { .. } => inner.completions.info += 1,
            Step::Invoke { .. } | Step::Note { .. } => unreachable!("the step is not a completion"),
        }
        inner.entry(Entry { time: time.0, client: client.to_string(), op, step });
    }

    /// Whether a requested deletion of the topic may still take effect.
    pub fn may_vanish(&self, topic: &str) -> bool {
        self.lock().deletions.values().any(|name| name == topic)
    }

    /// The topics whose configs a client has changed or tried to change.
    pub fn reconfigured_topics(&self) -> Vec<String> {
        self.lock().reconfigured.iter().cloned().collect()
    }

    /// Keeps the read-backs from expecting the changed configs of a topic that loses them.
    pub(crate) fn forget_configs(&self, topic: &str) {
        self.lock().reconfigured.remove(topic);
    }

    /// The offset up to which a broker last compacted a log; 0 if it never did.
    pub(crate) fn cleaned(&self, broker: BrokerId, partition: PartitionKey) -> Offset {
        self.lock().cleaned.get(&(broker, partition)).copied().unwrap_or_default()
    }

    /// The offsets up to which a broker has compacted its other logs.
    pub(crate) fn cleaned_except(&self, broker: BrokerId, partition: PartitionKey) -> Vec<Offset> {
        let is_other = |(id, key): &(BrokerId, PartitionKey)| *id == broker && *key != partition;
        self.lock().cleaned.iter().filter_map(|(log, to)| is_other(log).then_some(*to)).collect()
    }

    /// The new segment files that compactions on the machine at `ip` have not put in place yet.
    pub(crate) fn compaction_files(&self, ip: std::net::IpAddr) -> Vec<std::path::PathBuf> {
        let node = self.world.nodes().into_iter().find(|node| node.ip() == ip);
        let disks =
            Vec::from_iter(node.expect("a machine has the address").disks().iter().map(|it| it.live()));
        let paths = disks.iter().flat_map(|disk| disk.files()).map(|(path, _)| path.to_owned());
        paths.filter(|path| path.extension().is_some_and(|it| it == "cleaned" || it == "swap")).collect()
    }

    /// Adds a note to the history, for the checkers.
    pub fn note(&self, note: Note) {
        let time = self.world.now();
        self.lock().note(time, note);
    }

    /// Adds a free-form note to the timeline and the trace hash.
    pub fn remark(&self, text: impl Into<String>) {
        self.world.note(text);
    }

    /// Registers the name of a topic ID.
    pub fn learn(&self, id: TopicId, name: &str) {
        let mut inner = self.lock();
        inner.topic_ids.insert(name.to_string(), id);
        inner.checkers.learn(id, name);
        inner.leader_appends.learn(id, name);
        inner.counter.name_topic(id, name);
        if let Some(timeline) = &mut inner.timeline {
            timeline.learn(id, name);
        }
        inner.show_violations();
    }

    /// The latest ID of each topic name.
    pub(crate) fn topic_ids(&self) -> BTreeMap<String, TopicId> {
        self.lock().topic_ids.clone()
    }

    /// Reports the contents of a broker's disk just before it starts.
    pub fn replayed(&self, broker: BrokerId, Replay { logs, metadata }: &Replay) {
        self.observe(&Seen::Replayed { broker, logs, metadata });
    }

    /// Reports a broker's inconsistent files.
    pub fn scrubbed(&self, broker: BrokerId, inconsistent: &[InconsistentFile]) {
        self.observe(&Seen::Scrubbed { broker, inconsistent });
    }

    /// Reports a sample of a broker's resource usage.
    pub fn usage(&self, broker: BrokerId, usage: &Usage) {
        {
            let peak = &mut self.lock().peak;
            *peak = peak.max(usage);
        }
        self.observe(&Seen::Usage { broker, usage });
    }

    /// Reports that a phase failed or timed out.
    pub fn stuck(&self, what: &str) {
        self.observe(&Seen::Stuck { what });
    }

    /// Reports that the harness starts a test of the liveness phase.
    pub(crate) fn attempted(&self, attempt: Attempt) {
        let (began, what) = (self.world.now(), Observation::Liveness(attempt));
        self.audited(&Audited { client: "harness", began, what });
    }

    /// Reports what the harness found in the liveness phase.
    pub(crate) fn found(&self, finding: &Finding<'_>) {
        self.observe(&Seen::Liveness(finding));
    }

    /// The broker that was elected last as leader of the metadata quorum. It may have resigned or died since.
    pub(crate) fn last_controller(&self) -> Option<BrokerId> {
        self.lock().quorum_leaders.latest()
    }

    /// The epoch in which a broker acts as leader of the metadata quorum, if it does.
    pub(crate) fn quorum_leadership(&self, broker: BrokerId) -> Option<model::LeaderEpoch> {
        self.lock().quorum_leaders.epoch_of(broker)
    }

    /// A probe's request has ended.
    pub fn probed(&self, probed: &Probed<'_>) {
        self.observe(&Seen::Probed(probed));
    }

    /// Reports an observation of an auditor or of the harness.
    pub(crate) fn audited(&self, audited: &Audited<'_>) {
        self.observe(&Seen::Audited(audited));
    }

    /// Reports an observation of a client of the transactional topics, whose request began at `began`.
    pub(crate) fn transactional(&self, client: &str, began: Instant, observed: Observed) {
        let now = self.world.now();
        {
            let mut inner = self.lock();
            (now, &observed).hash(&mut inner.hasher);
            inner.leader_appends.observe(&observed);
            if let Some(timeline) = &mut inner.timeline {
                timeline.transactional(now, client, &observed);
            }
        }
        self.audited(&Audited { client, began, what: Observation::Transactional(observed) });
    }

    /// Reports a response of the schema registry to a request that began at `began`.
    pub(crate) fn registry(&self, client: &str, began: Instant, observed: registry::Observed) {
        (self.world.now(), &observed).hash(&mut self.lock().hasher);
        self.audited(&Audited { client, began, what: Observation::Registry(observed) });
    }

    /// Records that the cluster has recovered from all faults, so that time limits apply again.
    pub(crate) fn recovered(&self) {
        let now = self.world.now();
        self.lock().checkers.conditions().recovered(now);
    }

    /// Violations found so far.
    pub fn violations(&self) -> Vec<Violation> {
        self.lock().checkers.violations().to_vec()
    }

    /// Counts of the operations completed so far.
    pub fn completions(&self) -> Completions {
        self.lock().completions
    }

    /// What has taken effect so far.
    pub(crate) fn effects(&self, scenario: &Scenario) -> Effects {
        let inner = self.lock();
        inner.counter.effects(scenario, &inner.checkers.rule_counts())
    }

    /// All rules of the run's checkers, with their evaluations so far.
    pub fn rule_counts(&self) -> Vec<sim_checkers::checkers::RuleCount> {
        self.lock().checkers.rule_counts()
    }

    /// The peak usage of each resource by any broker so far.
    pub fn peak(&self) -> Usage {
        self.lock().peak
    }

    /// The hash of the history. The world has a separate hash of the events.
    pub fn hash(&self) -> TraceHash {
        self.lock().hasher.value()
    }

    pub(crate) fn user_violation(&self, name: &str, what: String) {
        let now = self.world.now();
        let mut inner = self.lock();
        inner.checkers.user_violation(now, name, what);
        inner.show_violations();
    }

    fn observe(&self, seen: &Seen<'_>) {
        self.report_packet_loss();
        let now = self.world.now();
        let mut inner = self.lock();
        inner.checkers.observe(now, seen);
        inner.show_violations();
    }

    fn record(&self, record: &Record) {
        let mut inner = self.lock();
        let due = inner.record(record);
        // A copy of the cluster commits its own metadata.
        if !inner.brokers.contains_key(&record.node) {
            return;
        }
        let needs_inspection =
            matches!(record.what, RecordKind::Event(Event::SnapshotTaken { .. } | Event::Trimmed { .. }));
        let committed = inner.newly_committed(&record.what);
        let concerns_voters = inner.concerns_voters(&record.what);
        if due.is_empty() && !needs_inspection && committed.is_none() && !concerns_voters {
            // The common case.
            return;
        }
        let inject = inner.inject.clone();
        let inspector =
            inner.brokers.get(&record.node).copied().zip(inner.inspectors.get(&record.node).cloned());
        // Release the lock first: injecting a fault or inspecting a disk calls the world, which calls back
        // into the recorder.
        drop(inner);
        if let (Some(offsets), Some((_, inspector))) = (committed, &inspector) {
            self.read_metadata_records(inspector, offsets);
        }
        if concerns_voters && let Some((broker, inspector)) = &inspector {
            self.read_voter_files(*broker, inspector);
        }
        match (&record.what, inspector) {
            (RecordKind::Event(Event::SnapshotTaken { .. }), Some((broker, inspector))) => {
                self.observe(&Seen::Snapshotted { broker, metadata: &(inspector.metadata)() });
            }
            (RecordKind::Event(Event::Trimmed { partition, start }), Some((broker, inspector)))
                if partition.topic != TopicId(Uuid::METADATA_TOPIC) =>
            {
                let (stored, now_ms) = (inspector.log)(*partition);
                let (partition, start, stored) = (*partition, *start, &stored[..]);
                self.observe(&Seen::Trimmed { broker, partition, start, stored, now_ms });
            }
            _ => {}
        }
        for fault in due {
            if let Some(inject) = &inject {
                inject(fault);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    fn entry(&mut self, entry: Entry) {
        entry.hash(&mut self.hasher);
        if let Some(timeline) = &mut self.timeline {
            timeline.entry(&entry);
        }
        self.checkers.entry(&entry);
        self.show_violations();
    }

    /// Passes new violations to the timeline at once, so that they survive a later panic.
    fn show_violations(&mut self) {
        if let Some(timeline) = &mut self.timeline {
            timeline.violations(self.checkers.violations());
        }
    }

    fn note(&mut self, time: Instant, note: Note) {
        self.entry(Entry { time: time.0, client: "harness".into(), op: 0, step: Step::Note { note } });
    }

    /// Reports a change of a broker's process to the checkers.
    fn process_event(&mut self, now: Instant, broker: BrokerId, event: ProcessEvent) {
        let what = match event {
            ProcessEvent::Booted => {
                self.with_offline_dir.remove(&broker);
                return self.note(now, Note::Starting { broker: broker.0 });
            }
            ProcessEvent::Exited => return self.note(now, Note::Stopped { broker: broker.0 }),
            ProcessEvent::Killed => return self.note(now, Note::Killed { broker: broker.0 }),
            ProcessEvent::PowerLost => return self.note(now, Note::PowerLost { broker: broker.0 }),
            ProcessEvent::Paused => Observation::Paused(broker),
            ProcessEvent::Resumed => Observation::Resumed(broker),
        };
        self.checkers.observe(now, &Seen::Audited(&Audited { client: "harness", began: now, what }));
    }

    /// Processes a trace record and returns the faults that it triggers.
    fn record(&mut self, record: &Record) -> Vec<Fault> {
        if let Some(timeline) = &mut self.timeline {
            timeline.record(record);
        }
        let Some(broker) = self.brokers.get(&record.node).copied() else { return Vec::new() };
        let now = Instant(record.at_nanos);
        self.quorum_leaders.record(broker, &record.what);
        match &record.what {
            RecordKind::Event(event) => {
                if let Event::Cleaned { partition, to } = event {
                    self.cleaned.insert((broker, *partition), *to);
                }
                if let Event::DirectoryFailed { .. } = event {
                    self.with_offline_dir.insert(broker);
                }
                self.checkers.observe(now, &Seen::Event { broker, event });
                self.show_violations();
                let also = self.leader_appends.event(broker, event);
                let phase_began = self.inject.is_some().then_some(self.chaos_began);
                self.counter.event((record.node, broker), event, also, now, phase_began);
                match (EventKind::of(event), &self.inject) {
                    (Some(kind), Some(_)) => {
                        let at_ms = whole_ms(now - self.chaos_began);
                        let mut due = self.triggers.event(broker.0, kind, at_ms);
                        due.extend(
                            also.into_iter().flat_map(|kind| self.triggers.event(broker.0, kind, at_ms)),
                        );
                        return due;
                    }
                    _ => return Vec::new(),
                }
            }
            RecordKind::Process(event) => self.process_event(now, broker, *event),
            RecordKind::Wire(_) | RecordKind::Note(_) => {}
        }
        Vec::new()
    }
}

/// Whether an event only feeds counters, and so is irrelevant to checkers, faults and the timeline.
fn is_counter_only(what: &RecordKind) -> bool {
    matches!(what, RecordKind::Event(Event::Connected | Event::Disconnected | Event::LoggedIn))
}
