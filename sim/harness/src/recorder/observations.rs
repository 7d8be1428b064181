//! Passes to the checkers what the harness and the auditors observe outside the history.

use super::Recorder;
use model::{BrokerId, Instant};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::records::{self, Records};
use sim_checkers::checkers::transactions::Observed;
use sim_checkers::checkers::{Attempt, Audited, Finding, InconsistentFile, Probed, Seen, Usage, registry};
use sim_checkers::oracle::data_dir::Replay;
use std::hash::Hash;

impl Recorder {
    /// Reports the contents of a broker's disk just before it starts.
    pub fn replayed(&self, broker: BrokerId, Replay { logs, metadata }: &Replay) {
        self.observe(&Seen::Replayed { broker, logs, metadata });
    }

    /// Reports a broker's inconsistent files.
    pub fn scrubbed(&self, broker: BrokerId, inconsistent: &[InconsistentFile]) {
        self.observe(&Seen::Scrubbed { broker, inconsistent });
    }

    /// Reports the result of `tidemark log verify`.
    pub(crate) fn verified(&self, broker: BrokerId, error: Option<&str>) {
        self.observe(&Seen::Verified { broker, error });
    }

    /// Reports a sample of a broker's resource usage.
    pub fn usage(&self, broker: BrokerId, usage: &Usage) {
        {
            let peak = &mut self.lock().peak;
            *peak = peak.max(usage);
        }
        self.observe(&Seen::Usage { broker, usage });
    }

    /// The peak usage of each resource by any broker so far.
    pub fn peak(&self) -> Usage {
        self.lock().peak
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

    /// Tells the model of the records what it cannot see.
    pub(crate) fn records(&self, observed: records::Observed) {
        self.audited(&Audited {
            client: "harness",
            began: self.world.now(),
            what: Observation::Records(observed),
        });
    }

    /// Gives access to that model.
    pub fn with_records<T>(&self, ask: impl FnOnce(&mut Records) -> T) -> T {
        ask(self.lock().checkers.records())
    }

    /// Reports a response of the schema registry to a request that began at `began`.
    pub(crate) fn registry(&self, client: &str, began: Instant, observed: registry::Observed) {
        (self.world.now(), &observed).hash(&mut self.lock().hasher);
        self.audited(&Audited { client, began, what: Observation::Registry(observed) });
    }

    pub(crate) fn user_violation(&self, name: &str, what: String) {
        let now = self.world.now();
        let mut inner = self.lock();
        inner.checkers.user_violation(now, name, what);
        inner.show_violations();
    }

    pub(super) fn observe(&self, seen: &Seen<'_>) {
        self.report_packet_loss();
        let now = self.world.now();
        let mut inner = self.lock();
        inner.checkers.observe(now, seen);
        inner.show_violations();
    }
}
