//! The recorder's part in a secured run: it passes on what the security clients observe, and reads each newly
//! committed security record from the disk of the node that first reports the commit.

use super::{Inner, MachineInspector, Recorder};
use model::{Instant, Offset};
use runtime::internal::Event;
use sim_checkers::checkers::Audited;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::committed::METADATA;
use sim_checkers::checkers::security::observed::Observed;
use sim_checkers::checkers::security::state::SecurityState;
use sim_checkers::checkers::support::conditions::Conditions;
use sim_runtime::trace::RecordKind;
use std::hash::Hash;
use std::ops::Range;

impl Recorder {
    /// Reports an observation about security, whose request began at `began`.
    pub(crate) fn security(&self, client: &str, began: Instant, observed: Observed) {
        let (now, text) = (self.world.now(), observed.to_string());
        {
            let mut inner = self.lock();
            (now, &text).hash(&mut inner.hasher);
            if let Some(timeline) = &mut inner.timeline {
                timeline.security(now, client, text);
            }
        }
        self.audited(&Audited { client, began, what: Observation::Security(observed) });
    }

    /// Reads from the conditions of the run, such as the scenario's broker configs.
    pub(crate) fn conditions<T>(&self, read: impl FnOnce(&Conditions) -> T) -> T {
        read(self.lock().checkers.conditions())
    }

    /// Reads from the latest committed ACLs, credentials and tokens.
    pub(crate) fn committed_security<T>(&self, read: impl FnOnce(&SecurityState) -> T) -> T {
        read(self.lock().checkers.committed_security())
    }

    /// Reports the security records at these offsets of a node's metadata log.
    pub(super) fn read_security_records(&self, inspector: &MachineInspector, offsets: Range<Offset>) {
        let now = self.world.now();
        for (offset, record) in (inspector.metadata_records)(offsets) {
            if SecurityState::depends_on(&record) {
                self.security("harness", now, Observed::Committed(offset, Box::new(record)));
            }
        }
    }
}

impl Inner {
    /// The metadata offsets whose commit this record is the first to report, if the run tracks security.
    pub(super) fn newly_committed(&mut self, what: &RecordKind) -> Option<Range<Offset>> {
        let RecordKind::Event(Event::HighWatermark { partition: METADATA, to }) = what else { return None };
        let is_new = *to > self.metadata_read && self.checkers.conditions().tracks_security;
        is_new.then(|| std::mem::replace(&mut self.metadata_read, *to)..*to)
    }
}
