//! Runs one scenario. The module `phases` lists the phases of a run and the features that act in them.

mod administrators;
mod audit;
mod balancing;
mod broker;
mod chaos;
mod cluster;
mod copied_cluster;
mod damage;
mod degraded;
pub mod extension;
pub mod external;
mod extremes;
mod groups;
mod growth;
mod heartbeat_groups;
mod leftovers;
mod liveness;
mod log_dirs;
mod lost_link;
mod node_configs;
mod phases;
mod readback;
mod registry;
mod replicas;
mod same_state;
mod security;
mod share_groups;
mod tiering;
mod transactions;
mod voters;

pub use crate::recorder::triggers::Triggers;
pub use crate::recorder::{Completions, MachineInspector, Recorder};
pub use broker::{BrokerSpec, Format, LogCommand, Main, SharedMain, Stop};
pub use sim_scenario::ports::{CONTROLLER_PORT, FORWARDED_PORT, PORT};

use crate::counts::{Category, Counts};
use crate::timeline::Timeline;
use crate::workload::administrators::Targets;
use crate::workload::{Batches, Client, ClientContext, Facts};
use broker::Broker;
use extension::Extension;
use model::time::{Duration, Instant};
use model::{TopicId, Uuid};
use phases::{Phase, PhaseFailed, PhaseResult};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::support::conditions::Conditions;
use sim_checkers::checkers::support::round::Round;
use sim_checkers::checkers::{Audited, Checkers, Expected, Usage, Violation};
use sim_checkers::time::NEVER;
use sim_runtime::runtime::{Boxed, NodeHandle, SimRuntime, World, WorldParams};
use sim_runtime::trace::TraceHash;
use sim_scenario::scenario::{ClientSpec, Fault, Scenario};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, OnceLock};

/// Time limit of a run, in simulated seconds.
const LIMIT_S: u64 = 3_600;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The invariant violations.
    pub violations: Vec<Violation>,
    /// Counts of client operations, by outcome.
    pub completions: Completions,
    /// The peak usage of each resource by any broker.
    pub peak: Usage,
    /// The hash of the history. The hash of the events is available when the world ends.
    pub history: TraceHash,
}

/// The initial world parameters for a scenario.
pub fn world_params(scenario: &Scenario) -> WorldParams {
    WorldParams { net: scenario.net, disk: scenario.disk, limit_s: LIMIT_S, ..WorldParams::default() }
}

/// Runs a scenario in a fresh world, and also returns what took effect.
pub fn run(
    world: World,
    scenario: Scenario,
    main: SharedMain,
    timeline: Option<Timeline>,
) -> Boxed<(Outcome, Counts)> {
    run_extended(world, scenario, Extension::default(), main, timeline)
}

/// Like [`run`], with the clients and checks of another program.
///
/// An `async fn` is compiled in each crate that polls it. The box keeps the harness's code in this crate.
#[inline(never)]
pub fn run_extended(
    world: World,
    scenario: Scenario,
    extension: Extension,
    main: SharedMain,
    timeline: Option<Timeline>,
) -> Boxed<(Outcome, Counts)> {
    Box::pin(run_scenario(world, scenario, extension, main, timeline))
}

async fn run_scenario(
    world: World,
    scenario: Scenario,
    extension: Extension,
    main: SharedMain,
    timeline: Option<Timeline>,
) -> (Outcome, Counts) {
    scenario.broker_limits().expect("the scenario is valid").install();
    let (triggers, timed) = Triggers::new(&scenario.faults);
    let mut checkers = Checkers::of_simulation(&Expected {
        budget: scenario.budget,
        voters: scenario.topology.voters().len(),
        calm: scenario.is_calm(),
        sound: scenario.has_sound_disks(),
    });
    *checkers.conditions() = Conditions::of(&scenario);
    checkers.conditions().user_topics.extend(extension.topics.iter().map(|topic| topic.name.clone()));
    let recorder = Recorder::new(&world, checkers, triggers, timeline);
    recorder.learn(TopicId(Uuid::METADATA_TOPIC), "__cluster_metadata");
    let run = Run { extension, ..Run::new(world, recorder, scenario, main, timed) };
    run.recorder.watch_errors(&run.scenario.clients, &run.clients, &run.harness);
    if run.play(&phases::of(&run.scenario)).await.is_err() {
        run.world.note("the run ended early");
    }
    let outcome = Outcome {
        violations: run.recorder.violations(),
        completions: run.recorder.completions(),
        peak: run.recorder.peak(),
        history: run.recorder.hash(),
    };
    let mut counts = run.recorder.counts(&run.scenario);
    let nodes = Vec::from_iter(run.brokers.iter().map(|broker| broker.node.clone()));
    for name in node_configs::overridden(&run.scenario, &nodes) {
        counts.add(Category::OverriddenConfigs, name, 1);
    }
    tiering::count_faults(&run, &mut counts);
    (outcome, counts)
}

/// Timed faults, keyed by milliseconds since the fault phase began.
type TimedFaults = BTreeMap<u64, Vec<Fault>>;

struct Run {
    world: World,
    recorder: Arc<Recorder>,
    scenario: Scenario,
    timed: TimedFaults,
    /// All nodes, with the dedicated controllers.
    brokers: Vec<Broker>,
    addrs: Arc<Vec<SocketAddr>>,
    /// The machines of the scenario's clients, and then that of the administrators.
    clients: Vec<NodeHandle>,
    harness: NodeHandle,
    batches: Arc<Batches>,
    kept: Kept,
    extension: Extension,
}

/// What the features keep from one phase to a later one.
#[derive(Default)]
struct Kept {
    /// The description of the cluster before the power loss.
    facts: OnceLock<Facts>,
    /// The rebalances that the power loss interrupts.
    rebalancing: Mutex<heartbeat_groups::Rebalancing>,
    /// The voters of a dynamic quorum after its last change.
    final_voters: OnceLock<Vec<i32>>,
    damage: Arc<damage::Ledger>,
}

impl Run {
    fn new(
        world: World,
        recorder: Arc<Recorder>,
        scenario: Scenario,
        main: SharedMain,
        timed: TimedFaults,
    ) -> Run {
        let ids = &scenario.topology.brokers;
        let nodes: Vec<NodeHandle> = ids.iter().map(|id| world.node(&format!("b{id}"))).collect();
        let broker = |(id, node): (&i32, &NodeHandle)| {
            node.set_scheduler(scenario.scheduler);
            node_configs::add_disks(&scenario, *id, node);
            let spec = node_configs::spec(&scenario, &nodes, *id, node.ip());
            Broker::new(&world, &recorder, node.clone(), spec, main.clone())
        };
        let brokers: Vec<Broker> = ids.iter().zip(&nodes).map(broker).collect();
        let addrs =
            Arc::new(brokers[scenario.settings.dedicated_controllers..].iter().map(Broker::addr).collect());
        let names = scenario.clients.iter().filter(|it| it.admin_task().is_none()).map(|it| it.name.as_str());
        let clients = names.chain(administrators::machine(&scenario)).map(|name| world.node(name)).collect();
        let harness = world.node("harness");
        recorder.name_machines();
        let (batches, kept, extension) = Default::default();
        Run { world, recorder, scenario, timed, brokers, addrs, clients, harness, batches, kept, extension }
    }

    /// Each client that has a machine of its own. The administrators share one.
    fn client_machines(&self) -> impl Iterator<Item = (&ClientSpec, &NodeHandle)> {
        self.scenario.clients.iter().filter(|client| client.admin_task().is_none()).zip(&self.clients)
    }

    /// The context for clients that run until `until`.
    fn client_context(&self, until: Instant) -> ClientContext {
        ClientContext {
            world: self.world.clone(),
            recorder: self.recorder.clone(),
            brokers: self.addrs.clone(),
            ids: Arc::new(self.scenario.broker_ids().to_vec()),
            topics: Arc::new(self.scenario.topology.topics.clone()),
            targets: Arc::new(Targets::of(&self.scenario)),
            batches: self.batches.clone(),
            wiped: Arc::new(self.scenario.wiped()),
            until,
        }
    }

    fn now(&self) -> Instant {
        self.world.now()
    }

    /// The time limit of each wait for progress.
    fn limit(&self) -> Duration {
        Duration::from_millis(self.scenario.quiesce_ms)
    }

    /// Reports that a wait for progress has timed out.
    fn stuck(&self, why: impl AsRef<str>) -> PhaseFailed {
        self.recorder.stuck(why.as_ref());
        PhaseFailed
    }

    fn observe(&self, began: Instant, what: Observation) {
        self.recorder.audited(&Audited { client: "harness", began, what });
    }

    /// Runs a process on the harness's machine, with the scenario's time limit, and returns its result.
    async fn as_process<F: Future<Output: Send> + Send + 'static>(
        &self,
        main: impl FnOnce(ClientContext, SimRuntime) -> F + Send + 'static,
    ) -> F::Output {
        let context = self.client_context(self.now() + self.limit());
        let (sender, result) = tokio::sync::oneshot::channel();
        self.harness.boot(move |runtime| async move {
            let _ = sender.send(main(context, runtime).await);
        });
        self.harness.ended().await;
        result.await.expect("no fault ends a process of the harness")
    }

    /// Like [`Run::as_process`], for a single client.
    async fn as_client<F: Future<Output: Send> + Send + 'static>(
        &self,
        name: &str,
        main: impl FnOnce(Client) -> F + Send + 'static,
    ) -> F::Output {
        let name = name.to_owned();
        self.as_process(move |context, runtime| main(Client::of_harness(&name, context, runtime))).await
    }
}
