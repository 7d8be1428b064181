//! The harness's checks of the consumer, share and streams groups: each must become stable after the
//! faults, and must continue a rebalance after a power loss on all machines.

use super::{PhaseFailed, Run};
use crate::workload::membership::{Member, begin_rebalance, converge};
use sim_scenario::scenario::Group;

/// Groups with the members that the harness runs.
pub(super) type Rebalancing = Vec<(Group, Vec<Member>)>;

impl Run {
    /// Lets new members join each group.
    pub(super) async fn begin_rebalances(&self, round: u32) -> Rebalancing {
        let mut groups = Vec::new();
        for group in self.scenario.heartbeat_groups() {
            let join = move |mut client| async move { begin_rebalance(&mut client, group).await };
            groups.push((group, self.as_client(format!("joiner{round}"), join).await));
        }
        groups
    }

    /// Runs the members until each group is stable. Only the first round changes topics.
    pub(super) async fn finish_rebalances(&self, round: u32, groups: Rebalancing) -> Result<(), PhaseFailed> {
        for (group, members) in groups {
            let run =
                move |mut client| async move { converge(&mut client, group, members, round == 1).await };
            if let Err(why) = self.as_client(format!("members{round}"), run).await {
                self.recorder.stuck(&format!("the group {} does not become stable: {why}", group.id()));
                return Err(PhaseFailed);
            }
        }
        Ok(())
    }
}
