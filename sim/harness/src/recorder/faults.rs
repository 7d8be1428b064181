//! Tells the checkers when faults begin and heal.

use super::Recorder;
use model::Instant;
use sim_checkers::checkers::support::faults::Faults;

impl Recorder {
    /// Changes the checkers' list of faults. `change` also gets the time.
    pub(crate) fn faults(&self, change: impl FnOnce(&mut Faults, Instant)) {
        let now = self.world.now();
        change(&mut self.lock().checkers.conditions().faults, now);
    }

    /// Stops the checks that do not apply to the damage phase.
    pub(crate) fn begin_damage_phase(&self) {
        let mut inner = self.lock();
        inner.checkers.begin_damage_phase();
        inner.inspectors.clear();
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
