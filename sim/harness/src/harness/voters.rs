//! The harness's part in a run with a dynamic quorum: the checks after the faults.

use super::{PhaseFailed, Run};
use crate::workload;

impl Run {
    /// The node IDs of the voters. Those of a dynamic quorum are known after [`Run::check_voters`].
    pub(super) fn voters(&self) -> &[i32] {
        self.final_voters.get().map_or(self.scenario.topology.voters(), Vec::as_slice)
    }

    /// Shows the voters of a dynamic quorum to the checkers. In the first round, the quorum must also remove
    /// the voters whose disks were replaced, and complete an addition and a removal.
    pub(super) async fn check_voters(&self, round: u32) -> Result<(), PhaseFailed> {
        if !self.scenario.has_dynamic_quorum() {
            return Ok(());
        }
        let settle = move |client| workload::settle_voters(client, round == 1);
        match self.as_client(format!("quorum-operator-{round}"), settle).await {
            Ok(voters) => _ = self.final_voters.set(voters),
            Err(why) => {
                self.recorder.stuck(&why);
                return Err(PhaseFailed);
            }
        }
        Ok(())
    }
}
