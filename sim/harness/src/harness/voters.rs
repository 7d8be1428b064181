//! The harness's part in a run with a dynamic quorum: the checks after the faults.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload;

/// Shows the voters of a dynamic quorum to the checkers. After healing, the quorum must also remove the
/// voters whose disks were replaced, and complete an addition and a removal.
pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if let Phase::Check(round @ Round::Healing) | Phase::ReadBack(round @ Round::PowerLoss) = phase
        && run.scenario.has_dynamic_quorum()
    {
        let settle = move |client| workload::settle_voters(client, round == Round::Healing);
        let voters = run.as_client(&format!("quorum-operator-{round}"), settle).await;
        _ = run.kept.final_voters.set(voters.map_err(|why| run.stuck(why))?);
    }
    Ok(())
}

impl Run {
    /// The node IDs of the voters. Those of a dynamic quorum are known after the first check.
    pub(super) fn voters(&self) -> &[i32] {
        self.kept.final_voters.get().map_or(self.scenario.topology.voters(), Vec::as_slice)
    }
}
