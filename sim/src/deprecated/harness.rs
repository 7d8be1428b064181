//! Runs one scenario: the fault phase, healing, and the final checks.

pub use sim_checkers::oracle::data_dir as replay;
pub use sim_harness::harness::{Completions, Format, Outcome, Stop};
pub use sim_scenario::ports::{CONTROLLER_PORT, FORWARDED_PORT, PORT};

use super::convert;
use crate::checkers::{Checkers, InconsistentFile, Probed, Usage, Violation};
use crate::history::{Call, Note, Step};
use crate::runtime::{NodeId, SimRuntime, World, WorldParams};
use crate::scenario::{Fault, Scenario};
use crate::timeline::Timeline;
use crate::trace::TraceHash;
use model::{BrokerId, TopicId};
use replay::Replay;
use sim_harness::harness::{self as inner, MachineInspector, Triggers};
use sim_scenario::scenario::old_keys::PREFIX;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

/// The key in [`BrokerSpec::configs`] for the value of `--initial-controllers`.
const INITIAL_CONTROLLERS: &str = "initial-controllers";

#[doc(hidden)]
#[deprecated = "renamed to `Recorder`"]
pub type Hub = Recorder;

/// The system under test: the main function of a broker process, which runs until it is stopped or exits.
pub type Main = fn(SimRuntime, BrokerSpec, Stop) -> Pin<Box<dyn Future<Output = Result<(), String>> + Send>>;

/// The inputs of a broker process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerSpec {
    /// Broker ID.
    pub id: i32,
    /// Listen address.
    pub listen: SocketAddr,
    /// Broker configs, with Kafka's keys.
    pub configs: BTreeMap<String, String>,
    /// How to format an empty data directory before startup; `None` leaves that to the broker.
    pub format: Option<Format>,
    /// The file descriptor limit.
    pub descriptors_max: u64,
}

impl BrokerSpec {
    fn from_inner(spec: inner::BrokerSpec) -> BrokerSpec {
        let inner::BrokerSpec {
            id, listen, mut configs, format, initial_controllers, descriptors_max, ..
        } = spec;
        configs.extend(initial_controllers.map(|list| (INITIAL_CONTROLLERS.into(), list)));
        BrokerSpec { id, listen, configs, format, descriptors_max }
    }

    pub(crate) fn into_inner(self) -> inner::BrokerSpec {
        let BrokerSpec { id, listen, mut configs, format, descriptors_max } = self;
        configs.retain(|key, _| !key.starts_with(PREFIX));
        let initial_controllers = configs.remove(INITIAL_CONTROLLERS);
        inner::BrokerSpec {
            id,
            listen,
            extra_listener: None,
            configs,
            format,
            initial_controllers,
            descriptors_max,
            log_commands: Vec::new(),
        }
    }
}

/// The initial world parameters for a scenario.
pub fn world_params(scenario: &Scenario) -> WorldParams {
    inner::world_params(&scenario.to_inner())
}

#[doc(hidden)]
#[deprecated = "renamed to `world_params`"]
pub fn world_knobs(scenario: &Scenario) -> WorldParams {
    world_params(scenario)
}

/// Runs a scenario in a fresh world.
pub async fn run(world: World, scenario: Scenario, main: Main, timeline: Option<Timeline>) -> Outcome {
    let scenario = scenario.try_to_inner().expect("the scenario has been validated");
    let main = move |runtime, spec: inner::BrokerSpec, stop| match spec.log_commands.is_empty() {
        true => main(runtime, BrokerSpec::from_inner(spec), stop),
        false => crate::system::run_broker(runtime, spec, stop),
    };
    inner::run(world.0, scenario, Arc::new(main), timeline.map(|it| it.0)).await.0
}

/// The history, the checkers and the fault triggers of one run.
pub struct Recorder(pub(super) Arc<inner::Recorder>);

impl Recorder {
    /// Creates a recorder and subscribes it to the world's records.
    pub fn new(
        world: &World,
        checkers: Checkers,
        triggers: Triggers,
        timeline: Option<Timeline>,
    ) -> Arc<Recorder> {
        Arc::new(Recorder(inner::Recorder::new(&world.0, checkers.0, triggers, timeline.map(|it| it.0))))
    }

    /// Starts the fault phase. Triggered faults are passed to `inject`.
    pub fn arm(&self, inject: Arc<dyn Fn(Fault) + Send + Sync>) {
        self.0.arm(Arc::new(move |fault| inject(convert(&fault))));
    }

    /// Stops triggering faults.
    pub fn disarm(&self) {
        self.0.disarm()
    }

    /// Registers a broker's machine and the callbacks that inspect it.
    pub fn name_broker(&self, node: NodeId, broker: i32, inspector: MachineInspector) {
        self.0.name_broker(node, BrokerId(broker), inspector)
    }

    /// Passes the machines' names to the counts and the timeline.
    pub fn name_machines(&self) {
        self.0.name_machines()
    }

    /// Records that a fault was injected into `broker`, which arms the faults that wait for that.
    pub fn injected(&self, fault: &str, broker: i32) {
        self.0.injected(fault, BrokerId(broker))
    }

    /// Records that a fault has healed, which arms the faults that wait for that.
    pub fn healed(&self, fault: &str) {
        self.0.healed(fault)
    }

    /// Records the start of a client operation and returns its ID.
    pub fn invoke(&self, client: &str, call: Call) -> u64 {
        self.0.invoke(client, call)
    }

    /// Records the completion of an operation.
    pub fn finish(&self, client: &str, op: u64, step: Step) {
        self.0.finish(client, op, step)
    }

    /// Whether a requested deletion of the topic may still take effect.
    pub fn may_vanish(&self, topic: &str) -> bool {
        self.0.may_vanish(topic)
    }

    /// The topics whose configs a client has changed or tried to change.
    pub fn tuned(&self) -> Vec<String> {
        self.0.reconfigured_topics()
    }

    /// Adds a note to the history, for the checkers.
    pub fn note(&self, note: Note) {
        self.0.note(note)
    }

    /// Adds a free-form note to the timeline and the trace hash.
    pub fn remark(&self, text: impl Into<String>) {
        self.0.remark(text)
    }

    /// Registers the name of a topic ID.
    pub fn learn(&self, id: TopicId, name: &str) {
        self.0.learn(id, name)
    }

    /// Reports the contents of a broker's disk just before it starts.
    pub fn replayed(&self, broker: i32, replay: &Replay) {
        self.0.replayed(BrokerId(broker), replay)
    }

    /// Reports a broker's inconsistent files.
    pub fn scrubbed(&self, broker: i32, inconsistent: &[InconsistentFile]) {
        self.0.scrubbed(BrokerId(broker), inconsistent)
    }

    /// Reports a sample of a broker's resource usage.
    pub fn usage(&self, broker: i32, usage: &Usage) {
        self.0.usage(BrokerId(broker), usage)
    }

    /// Reports that a phase failed or timed out.
    pub fn stuck(&self, what: &str) {
        self.0.stuck(what)
    }

    /// A probe's request has ended.
    pub fn probed(&self, probed: &Probed<'_>) {
        self.0.probed(probed)
    }

    /// Violations found so far.
    pub fn violations(&self) -> Vec<Violation> {
        self.0.violations()
    }

    /// Counts of the operations completed so far.
    pub fn completions(&self) -> Completions {
        self.0.completions()
    }

    /// The peak usage of each resource by any broker so far.
    pub fn peak(&self) -> Usage {
        self.0.peak()
    }

    /// The hash of the history. The world has a separate hash of the events.
    pub fn hash(&self) -> TraceHash {
        self.0.hash()
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `injected`"]
    pub fn struck(&self, fault: &str, broker: i32) {
        self.injected(fault, broker)
    }
}
