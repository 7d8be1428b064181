//! Passes a broker's replay checks to the checkers, and the logs that would survive a power loss after each
//! of its file removals.

use super::Recorder;
use runtime::ReplayCheck;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::{Audited, Seen};
use sim_checkers::oracle::data_dir::power_loss::{self, FileKind};
use sim_runtime::disk::Removal;
use sim_runtime::runtime::{MachineObserver, NodeHandle};
use std::sync::{Arc, Weak};

struct BrokerObserver {
    broker: i32,
    /// Weak, because the world owns the observer.
    recorder: Weak<Recorder>,
}

impl Recorder {
    /// Starts to observe a broker's machine, before its first process.
    pub(crate) fn observe_broker(self: &Arc<Recorder>, node: &NodeHandle, broker: i32) {
        node.set_observer(BrokerObserver { broker, recorder: Arc::downgrade(self) });
    }
}

impl BrokerObserver {
    /// As [`Recorder::audited`], which would lock the world to read the time.
    fn report(&self, now: u64, what: Observation) {
        let Some(recorder) = self.recorder.upgrade() else { return };
        let mut inner = recorder.lock();
        inner.checkers.observe(now, &Seen::Audited(&Audited { client: "harness", began: now, what }));
        inner.show_violations();
    }
}

impl MachineObserver for BrokerObserver {
    fn replay_checked(&mut self, now: u64, check: ReplayCheck) {
        self.report(now, Observation::Replay(self.broker, check));
    }

    fn removed(&mut self, now: u64, removal: &Removal<'_>) {
        let Some(kind) = FileKind::of(removal) else { return };
        for log in power_loss::read(removal) {
            let operation = format!("{} {}", removal.verb, removal.path.display());
            self.report(now, Observation::Removal { broker: self.broker, operation, kind, log });
        }
    }
}
