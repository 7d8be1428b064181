//! Records what concerns the disks of brokers that have several.

use super::Recorder;
use model::{BrokerId, PartitionIndex, PartitionKey};
use sim_checkers::checkers::Audited;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::log_dirs::Observed;
use sim_checkers::time::whole_ms;
use sim_scenario::scenario::EventKind;

impl Recorder {
    /// Reports an observation of the harness.
    pub(crate) fn log_dirs(&self, observed: Observed) {
        if let Observed::Offline { broker, .. } = observed {
            self.lock().with_offline_dir.insert(broker);
        }
        let (began, what) = (self.world.now(), Observation::LogDirs(observed));
        self.audited(&Audited { client: "harness", began, what });
    }

    /// Whether the broker's latest process has an offline log directory.
    pub(crate) fn has_offline_dir(&self, broker: BrokerId) -> bool {
        self.lock().with_offline_dir.contains(&broker)
    }

    /// The disk on which a replica was last opened.
    pub(crate) fn disk_of(&self, broker: BrokerId, partition: PartitionKey) -> Option<usize> {
        self.lock().checkers.disk_of(broker, partition)
    }

    /// Like [`Recorder::disk_of`], by the name of the replica's directory.
    pub(crate) fn disk_of_dir(&self, broker: BrokerId, dir: &str) -> Option<usize> {
        let (name, index) = dir.rsplit_once('-')?;
        let topic = *self.lock().topic_ids.get(name)?;
        self.disk_of(broker, PartitionKey { topic, index: PartitionIndex(index.parse().ok()?) })
    }

    /// Counts a step for which a broker reports no event, and injects the faults that wait for it.
    pub(super) fn unreported_step(&self, broker: BrokerId, kind: EventKind) {
        let now = self.world.now();
        let mut inner = self.lock();
        inner.counter.unreported_step(kind);
        let Some(inject) = inner.inject.clone() else { return };
        let at_ms = whole_ms(now - inner.chaos_began);
        let due = inner.triggers.event(broker.0, kind, at_ms);
        drop(inner);
        due.into_iter().for_each(&*inject);
    }
}
