//! Starts a copy of all disks on other machines, beside the running cluster and with the same bucket. The
//! copy's retention would delete every remote segment, and the recorder reports any change that it makes.

use super::{Phase, PhaseResult, Run, node_configs};
use model::time::Duration;
use sim_checkers::checkers::tiers::Observed;
use sim_checkers::checkers::tiers::remote_objects::ONE_OWNER;
use sim_runtime::runtime::{NodeHandle, World};

const PREFIX: &str = "copy-";
/// The time after which a cluster that has just restarted owns its store again.
const SETTLING: Duration = Duration::from_secs(25);
/// The time in which a copy starts, and would take a store that no other cluster uses.
const LIFETIME: Duration = Duration::from_secs(45);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if phase == Phase::Idle && run.scenario.settings.copied_cluster && run.scenario.has_bucket() {
        run.run_copy().await;
    }
    Ok(())
}

/// Whether a copy runs, whose memory and connections belong to no broker of the scenario.
pub(super) fn is_running(world: &World) -> bool {
    world.nodes().iter().any(|node| node.is_up() && node.name().starts_with(PREFIX))
}

impl Run {
    async fn run_copy(&self) {
        // Half of the copies have the latest state, so that only the running original stops them.
        let age = SETTLING * self.world.stream("copied cluster").below(2) as u32;
        self.world.sleep(SETTLING - age).await;
        let others = Vec::from_iter(self.world.nodes().iter().map(NodeHandle::id));
        let nodes =
            Vec::from_iter(self.brokers.iter().map(|it| self.world.node(&format!("{PREFIX}{}", it.id))));
        self.recorder.name_machines();
        self.world.net().partition(&Vec::from_iter(nodes.iter().map(NodeHandle::id)), &others);
        for (broker, node) in self.brokers.iter().zip(&nodes) {
            node_configs::add_disks(&self.scenario, broker.id, node);
            broker.disks.iter().zip(node.disks()).for_each(|(from, to)| to.load(&from.live()));
        }
        self.world.sleep(age).await;
        self.world.note("starting a copy of the cluster");
        for (broker, node) in self.brokers.iter().zip(&nodes) {
            let mut spec = node_configs::spec(&self.scenario, &nodes, broker.id, node.ip());
            spec.configs
                .extend(["log.retention.bytes", "log.retention.ms"].map(|key| (key.into(), "1".into())));
            broker.boot_copy(node, spec);
        }
        self.world.sleep(LIFETIME).await;
        self.recorder.tiers(Observed::Compared(ONE_OWNER, None));
        for node in nodes {
            node.power_loss();
            node.disks().iter().for_each(|disk| disk.wipe());
        }
    }
}
