//! Processes the world's trace records. A broker's event may trigger faults, or an inspection of its disk.

use super::{Inner, Recorder};
use model::{BrokerId, Instant, Offset};
use records::metadata::MetadataRecord;
use runtime::Event;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::voter_files::VoterFiles;
use sim_checkers::checkers::records::Observed;
use sim_checkers::checkers::{Audited, Metadata, Seen};
use sim_checkers::history::Note;
use sim_checkers::time::whole_ms;
use sim_runtime::trace::{ProcessEvent, Record, RecordKind};
use sim_scenario::scenario::{EventKind, Fault};
use std::ops::Range;
use std::sync::Arc;

/// Callbacks that inspect a broker's machine.
#[derive(Clone)]
pub struct MachineInspector {
    /// Reads the cluster metadata from its disk.
    pub metadata: Arc<dyn Fn() -> Metadata + Send + Sync>,
    /// Reads the metadata records at a range of offsets from its disk.
    pub metadata_records: ReadRecords,
    /// Returns the latest time that its wall clock has shown, in milliseconds.
    pub wall_ms: Arc<dyn Fn() -> i64 + Send + Sync>,
    /// Reads the voters of a dynamic quorum from its disk.
    pub(crate) voter_files: Arc<dyn Fn() -> VoterFiles + Send + Sync>,
}

/// A callback that returns the metadata records at a range of offsets.
pub type ReadRecords = Arc<dyn Fn(Range<Offset>) -> Vec<(Offset, MetadataRecord)> + Send + Sync>;

impl Recorder {
    /// The broker that was elected last as leader of the metadata quorum. It may have resigned or died since.
    pub(crate) fn last_controller(&self) -> Option<BrokerId> {
        self.lock().quorum_leaders.latest()
    }

    /// The epoch in which a broker acts as leader of the metadata quorum, if it does.
    pub(crate) fn quorum_leadership(&self, broker: BrokerId) -> Option<model::LeaderEpoch> {
        self.lock().quorum_leaders.epoch_of(broker)
    }

    pub(super) fn record(&self, record: &Record) {
        if let RecordKind::Event(Event::Trimmed { .. }) = record.what {
            let inspector = self.lock().inspectors.get(&record.node).cloned();
            inspector.into_iter().for_each(|it| self.records(Observed::WallClock((it.wall_ms)())));
        }
        let mut inner = self.lock();
        let due = inner.record(record);
        // A copy of the cluster commits its own metadata.
        if !inner.brokers.contains_key(&record.node) {
            return;
        }
        let needs_inspection = matches!(record.what, RecordKind::Event(Event::SnapshotTaken { .. }));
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
        if needs_inspection && let Some((broker, inspector)) = inspector {
            self.observe(&Seen::Snapshotted { broker, metadata: &(inspector.metadata)() });
        }
        for fault in due {
            if let Some(inject) = &inject {
                inject(fault);
            }
        }
    }
}

impl Inner {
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
                self.counter.event(event, also);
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
}

/// Whether an event only feeds counters, and so is irrelevant to checkers, faults and the timeline.
pub(super) fn is_counter_only(what: &RecordKind) -> bool {
    matches!(what, RecordKind::Event(Event::Connected | Event::Disconnected | Event::LoggedIn))
}
