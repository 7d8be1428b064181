//! The phases of a run, and the features that act in them.
//!
//! A feature is a module with a function `hook`, which the harness calls in every phase.

use super::*;
use std::pin::Pin;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// The brokers start. No topic exists.
    Start,
    /// The harness creates the topics. A feature may restart the cluster.
    Prepare,
    BeforeFaults,
    /// The clients run under faults. Then the faults heal and the clients stop.
    Faults,
    /// The cluster may still be recovering.
    AfterHealing,
    /// The harness waits for all brokers and replicas, and reads all records.
    ReadBack(Round),
    /// The cluster has recovered. A feature may change its state.
    Check(Round),
    /// The cluster is idle for a while.
    Idle,
    /// A feature leaves work unfinished.
    BeforePowerLoss,
    /// All brokers lose power and start again.
    PowerLoss,
    /// All brokers shut down and start again.
    CleanRestart,
    /// A feature may delete topics, because no read-back follows.
    BeforeShutdown,
    Shutdown,
    /// The cluster starts again, serves a client in a degraded state, and stops.
    Degraded,
}

const PHASES: &[Phase] = &[
    Phase::Start,
    Phase::Prepare,
    Phase::BeforeFaults,
    Phase::Faults,
    Phase::AfterHealing,
    Phase::ReadBack(Round::Healing),
    Phase::Check(Round::Healing),
    Phase::Idle,
    Phase::BeforePowerLoss,
    Phase::PowerLoss,
    Phase::ReadBack(Round::PowerLoss),
    Phase::Check(Round::PowerLoss),
    Phase::CleanRestart,
    Phase::ReadBack(Round::CleanRestart),
    Phase::Check(Round::CleanRestart),
    Phase::BeforeShutdown,
    Phase::Shutdown,
    Phase::Degraded,
];

/// The phases that a scenario does not omit.
pub(super) fn of(scenario: &Scenario) -> Vec<Phase> {
    let settings = scenario.settings;
    let is_omitted = |phase: &Phase| match phase {
        // The bucket's faults end in that phase.
        Phase::Idle => settings.omit_idle && !scenario.has_bucket(),
        Phase::BeforePowerLoss
        | Phase::PowerLoss
        | Phase::ReadBack(Round::PowerLoss)
        | Phase::Check(Round::PowerLoss) => settings.omit_power_loss,
        Phase::CleanRestart | Phase::ReadBack(Round::CleanRestart) | Phase::Check(Round::CleanRestart) => {
            settings.omit_clean_restart
        }
        _ => false,
    };
    PHASES.iter().copied().filter(|phase| !is_omitted(phase)).collect()
}

/// The hooks, in the order in which they run within a phase.
const FEATURES: &[Hook] = &[
    |run, phase| Box::pin(cluster::hook(run, phase)),
    |run, phase| Box::pin(extremes::hook(run, phase)),
    |run, phase| Box::pin(damage::hook(run, phase)),
    |run, phase| Box::pin(readback::hook(run, phase)),
    |run, phase| Box::pin(voters::hook(run, phase)),
    |run, phase| Box::pin(lost_link::hook(run, phase)),
    |run, phase| Box::pin(balancing::hook(run, phase)),
    |run, phase| Box::pin(administrators::hook(run, phase)),
    |run, phase| Box::pin(log_dirs::hook(run, phase)),
    // No broker is decommissioned any more.
    |run, phase| Box::pin(growth::hook(run, phase)),
    |run, phase| Box::pin(security::hook(run, phase)),
    |run, phase| Box::pin(registry::hook(run, phase)),
    |run, phase| Box::pin(heartbeat_groups::hook(run, phase)),
    |run, phase| Box::pin(share_groups::hook(run, phase)),
    // Its commit must be the last request before the power loss.
    |run, phase| Box::pin(transactions::hook(run, phase)),
    |run, phase| Box::pin(replicas::hook(run, phase)),
    |run, phase| Box::pin(copied_cluster::hook(run, phase)),
    |run, phase| Box::pin(tiering::hook(run, phase)),
    |run, phase| Box::pin(audit::hook(run, phase)),
    |run, phase| Box::pin(leftovers::hook(run, phase)),
    // It compares the committed offsets before the groups change them.
    |run, phase| Box::pin(same_state::hook(run, phase)),
    |run, phase| Box::pin(groups::hook(run, phase)),
    |run, phase| Box::pin(degraded::hook(run, phase)),
    |run, phase| Box::pin(extension::hook(run, phase)),
];

type Hook = for<'a> fn(&'a Run, Phase) -> Pin<Box<dyn Future<Output = PhaseResult> + Send + 'a>>;

/// A phase failed, which ends the run. The reason has been reported to the recorder.
pub(super) struct PhaseFailed;

pub(super) type PhaseResult = Result<(), PhaseFailed>;

impl Run {
    pub(super) async fn play(&self, phases: &[Phase]) -> PhaseResult {
        for phase in phases {
            for hook in FEATURES {
                hook(self, *phase).await?;
            }
        }
        Ok(())
    }
}
