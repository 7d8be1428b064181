//! The brokers, the faults and the checkers of a run whose clients are outside the simulation.

use super::chaos::Chaos;
use super::{Broker, Recorder, Run, SharedMain, Triggers};
use crate::timeline::Timeline;
use model::{TopicId, Uuid};
use sim_checkers::checkers::Checkers;
use sim_checkers::checkers::support::conditions::Conditions;
use sim_runtime::runtime::{NodeHandle, World};
use sim_scenario::scenario::{Action, Fault, Scenario, Trigger};
use std::sync::Arc;

/// The machines of such a run.
pub struct Nodes {
    /// The machine that stands for the clients.
    pub application: NodeHandle,
    run: Run,
    chaos: Arc<Chaos>,
}

impl Nodes {
    /// Takes the brokers, the network and the disks from the scenario. The checkers read whole disks and keep
    /// every append, so a run may go without them.
    pub fn new(
        world: &World,
        scenario: Scenario,
        main: SharedMain,
        has_checkers: bool,
        timeline: Option<Timeline>,
    ) -> Nodes {
        let mut checkers = match has_checkers {
            true => Checkers::of_unknown_clients(scenario.topology.voters().len()),
            false => Checkers::none(),
        };
        *checkers.conditions() = Conditions::of(&scenario);
        let recorder = Recorder::new(world, checkers, Triggers::default(), timeline);
        recorder.learn(TopicId(Uuid::METADATA_TOPIC), "__cluster_metadata");
        let (disk, link) = (scenario.disk, scenario.net.link);
        let run = Run::new(world.clone(), recorder, scenario, main, Default::default());
        let application = world.node("application");
        run.recorder.name_machines();
        let chaos =
            Chaos::new(world, &run.recorder, &run.brokers, vec![application.clone()], disk, link, None);
        Nodes { application, run, chaos }
    }

    /// Starts the brokers.
    pub fn start(&self) {
        self.run.start_brokers();
    }

    /// The recorder of the run.
    pub fn recorder(&self) -> &Recorder {
        &self.run.recorder
    }

    /// A machine that no fault affects.
    pub fn operator(&self) -> &NodeHandle {
        &self.run.harness
    }

    /// The machine of a broker.
    pub fn broker(&self, id: i32) -> Option<&NodeHandle> {
        self.run.brokers.iter().find(|broker| broker.id == id).map(|broker| &broker.node)
    }

    /// Injects a fault now.
    pub fn inject(&self, name: String, broker: i32, action: Action) {
        self.chaos.apply(&Fault { name, broker, trigger: Trigger::At(0), action, disk: Default::default() });
    }

    /// Resets all connections of a broker.
    pub fn reset_connections(&self, id: i32) {
        let (world, Some(broker)) = (&self.run.world, self.broker(id)) else { return };
        for other in world.nodes() {
            world.net().reset(broker.id(), other.id());
        }
    }

    /// Ends all faults. Later ones are still injected.
    pub fn heal(&self) {
        self.run.world.note("healing all faults");
        self.chaos.heal();
    }

    /// If the run has checkers, stops the brokers and passes their files to the checkers.
    pub async fn check_disks(&self) {
        if self.recorder().has_checkers() && self.run.stop_and_scrub().await.is_ok() {
            self.run.brokers.iter().for_each(Broker::check_files);
        }
    }
}
