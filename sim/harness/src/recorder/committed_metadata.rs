//! Reads each newly committed metadata record from the disk of the node that first reports the commit, for
//! the checkers of security and of the balancer.

use super::{Inner, MachineInspector, Recorder};
use model::Offset;
use runtime::Event;
use sim_checkers::checkers::Audited;
use sim_checkers::checkers::admin::balancing;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::committed::METADATA;
use sim_checkers::checkers::security::observed::Observed;
use sim_checkers::checkers::security::state::SecurityState;
use sim_checkers::checkers::support::conditions::Conditions;
use sim_runtime::trace::RecordKind;
use sim_scenario::scenario::AdminTask;
use std::ops::Range;

impl Recorder {
    /// Reports the records at these offsets of a node's metadata log.
    pub(super) fn read_metadata_records(&self, inspector: &MachineInspector, offsets: Range<Offset>) {
        let (has_security, has_balancer) = self.conditions(|run| (run.tracks_security, tracks_balancer(run)));
        for (offset, record) in (inspector.metadata_records)(offsets) {
            if has_balancer {
                self.balancer(balancing::Observed::Committed(offset, Box::new(record.clone())));
            }
            if has_security && SecurityState::depends_on(&record) {
                self.security("harness", self.world.now(), Observed::Committed(offset, Box::new(record)));
            }
        }
    }

    /// Reports an observation about the balancer.
    pub(crate) fn balancer(&self, observed: balancing::Observed) {
        self.audited(&Audited {
            client: "harness",
            began: self.world.now(),
            what: Observation::Balancer(observed),
        });
    }
}

impl Inner {
    /// The metadata offsets whose commit this record is the first to report, if a checker needs them.
    pub(super) fn newly_committed(&mut self, what: &RecordKind) -> Option<Range<Offset>> {
        let RecordKind::Event(Event::HighWatermark { partition: METADATA, to }) = what else { return None };
        let run = self.checkers.conditions();
        let is_new = *to > self.metadata_read && (run.tracks_security || tracks_balancer(run));
        is_new.then(|| std::mem::replace(&mut self.metadata_read, *to)..*to)
    }
}

fn tracks_balancer(run: &Conditions) -> bool {
    run.administrators.contains(&AdminTask::Balance)
}
