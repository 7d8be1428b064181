//! The harness's read-back of the schema registry.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload;
use sim_scenario::scenario::Audit;

/// Shows the shared subjects to the checkers, if the scenario uses the registry.
pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if let Phase::Check(round @ (Round::Healing | Round::PowerLoss)) = phase
        && run.scenario.audits(Audit::Registry)
        && !run.as_client(&format!("registry-reader-{round}"), workload::read_registry).await
    {
        return Err(run.stuck("the schema registry does not respond"));
    }
    Ok(())
}
