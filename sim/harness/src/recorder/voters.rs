//! The recorder's part in a run with a dynamic quorum: it shows the checkers what a node's disk says about
//! the voters, whenever that may have changed.

use super::{Inner, MachineInspector, Recorder};
use model::BrokerId;
use runtime::Event;
use sim_checkers::checkers::Audited;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::committed::METADATA;
use sim_checkers::checkers::quorum::voter_sets::Observed;
use sim_runtime::trace::RecordKind;

impl Recorder {
    pub(super) fn read_voter_files(&self, broker: BrokerId, inspector: &MachineInspector) {
        let what = Observation::Voters(Observed::Files(broker, (inspector.voter_files)()));
        self.audited(&Audited { client: "harness", began: self.world.now(), what });
    }
}

impl Inner {
    /// Whether the checkers need the node's files after this record.
    pub(super) fn concerns_voters(&mut self, what: &RecordKind) -> bool {
        let RecordKind::Event(
            Event::Recovered { partition: METADATA, .. }
            | Event::Appended { partition: METADATA, .. }
            | Event::Truncated { partition: METADATA, .. }
            | Event::SnapshotTaken { partition: METADATA, .. }
            | Event::SnapshotInstalled { partition: METADATA, .. }
            | Event::BecameLeader { partition: METADATA, .. },
        ) = what
        else {
            return false;
        };
        !self.checkers.conditions().dynamic_controllers.is_empty()
    }
}
