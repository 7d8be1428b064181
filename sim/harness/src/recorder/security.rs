//! The recorder's part in a secured run: it passes on what the security clients observe.

use super::Recorder;
use model::Instant;
use sim_checkers::checkers::Audited;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::security::observed::Observed;
use sim_checkers::checkers::security::state::SecurityState;
use sim_checkers::checkers::support::conditions::Conditions;
use std::hash::Hash;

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
}
