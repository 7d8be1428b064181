//! The harness's part in a run with a dynamic quorum: the nodes' settings, and the checks after the faults.

use super::{PhaseFailed, Run};
use crate::workload;
use model::Uuid;
use sim_runtime::runtime::NodeHandle;
use sim_scenario::ports::CONTROLLER_PORT;
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::dynamic_quorum::INITIAL_CONTROLLERS;

/// The configs with which the nodes of a cluster find the quorum.
pub(super) fn quorum_configs(scenario: &Scenario, nodes: &[NodeHandle]) -> Vec<(String, String)> {
    let list = |count: usize, entry: &dyn Fn(i32, String) -> String| {
        let nodes = scenario.topology.brokers.iter().zip(nodes).take(count);
        let entries = nodes.map(|(id, node)| entry(*id, format!("{}:{CONTROLLER_PORT}", node.ip())));
        entries.collect::<Vec<_>>().join(",")
    };
    let voters = scenario.topology.voters().len();
    if !scenario.has_dynamic_quorum() {
        return vec![("controller.quorum.voters".into(), list(voters, &|id, at| format!("{id}@{at}")))];
    }
    vec![
        (
            "controller.quorum.bootstrap.servers".into(),
            list(scenario.dynamic_controllers().len(), &|_, at| at),
        ),
        (INITIAL_CONTROLLERS.into(), list(voters, &|id, at| format!("{id}@{at}:{}", Uuid([id as u8; 16])))),
    ]
}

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
