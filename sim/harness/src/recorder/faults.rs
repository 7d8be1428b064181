//! Arms the faults' triggers, and tells the checkers when faults begin and heal.

use super::Recorder;
use model::{BrokerId, Instant};
use sim_checkers::checkers::support::faults::Faults;
use sim_scenario::scenario::Fault;
use std::sync::Arc;

/// A callback that injects a triggered fault.
pub type InjectFault = Arc<dyn Fn(Fault) + Send + Sync>;

impl Recorder {
    /// Starts the fault phase. Triggered faults are passed to `inject`.
    pub fn arm(&self, inject: InjectFault) {
        let now = self.world.now();
        let mut inner = self.lock();
        inner.inject = Some(inject);
        inner.chaos_began = now;
    }

    /// Whether the fault phase is running.
    pub(crate) fn is_armed(&self) -> bool {
        self.lock().inject.is_some()
    }

    /// Stops triggering faults.
    pub fn disarm(&self) {
        self.lock().inject = None;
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

    /// Records that the cluster has recovered from all faults, so that time limits apply again.
    pub(crate) fn recovered(&self) {
        let now = self.world.now();
        self.lock().checkers.conditions().recovered(now);
    }

    /// Changes the checkers' list of faults. `change` also gets the time.
    pub(crate) fn faults(&self, change: impl FnOnce(&mut Faults, Instant)) {
        let now = self.world.now();
        change(&mut self.lock().checkers.conditions().faults, now);
    }

    /// Stops the checks that do not apply to the degraded phase.
    pub(crate) fn begin_degraded_phase(&self) {
        let mut inner = self.lock();
        inner.checkers.begin_degraded_phase();
        inner.inspectors.clear();
    }

    /// Reports the latest packet that the network has lost since the last call.
    pub(super) fn report_packet_loss(&self) {
        if let Some(at) = self.world.net().take_last_loss() {
            self.faults(|faults, _| faults.packet_lost(Instant(at)));
        }
    }
}
