//! The harness's checks of the consumer, share and streams groups: each must become stable after the
//! faults, and must continue a rebalance after a power loss on all machines.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload::membership::{Member, begin_rebalance, converge};
use sim_scenario::scenario::Group;

/// Groups with the members that the harness runs.
pub(super) type Rebalancing = Vec<(Group, Vec<Member>)>;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let kept = || run.kept.rebalancing.lock().expect("a panic ends the run");
    match phase {
        Phase::Check(round @ Round::Healing) => {
            run.finish_rebalances(round, run.begin_rebalances(round).await).await?
        }
        Phase::BeforePowerLoss => *kept() = run.begin_rebalances(Round::PowerLoss).await,
        Phase::PowerLoss => {
            let groups = std::mem::take(&mut *kept());
            run.finish_rebalances(Round::PowerLoss, groups).await?;
        }
        _ => {}
    }
    Ok(())
}

impl Run {
    /// Lets new members join each group.
    async fn begin_rebalances(&self, round: Round) -> Rebalancing {
        let mut groups = Vec::new();
        for group in self.scenario.heartbeat_groups() {
            let join = move |mut client| async move { begin_rebalance(&mut client, group).await };
            groups.push((group, self.as_client(&format!("joiner{round}"), join).await));
        }
        groups
    }

    /// Runs the members until each group is stable. Only the first round changes topics.
    async fn finish_rebalances(&self, round: Round, groups: Rebalancing) -> PhaseResult {
        for (group, members) in groups {
            let run = move |mut client| async move {
                converge(&mut client, group, members, round == Round::Healing).await
            };
            if let Err(why) = self.as_client(&format!("members{round}"), run).await {
                return Err(self.stuck(format!("the group {} does not become stable: {why}", group.id())));
            }
        }
        Ok(())
    }
}
