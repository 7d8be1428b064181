//! The simulated side of a run. All of it is deterministic.

mod brokers;
mod catch_up;
mod configs;
mod connection;
mod control;
mod groups;
mod inject;
mod instances;
mod leaders;
mod occasion;
mod operator;
mod outages;
mod processes;
mod registry;
mod relay;
mod result;
mod schedule;
mod security;
mod shared;
mod suite;
mod topics;
mod visitor;

pub use suite::TestRun;

use crate::bridge::{Input, Inputs, Notice, Output, Outputs, Phase, Step, TICK};
use crate::fault::Fault;
use crate::findings::{Analysis, Finding, Log};
use crate::plan::Profile;
use crate::setup::Setup;
use connection::Connections;
use model::Uuid;
use operator::Operator;
use processes::Processes;
use schedule::Schedule;
use serde::{Deserialize, Serialize};
use shared::Shared;
use sim_checkers::checkers::Violation;
use sim_harness::harness::external::Nodes;
use sim_harness::harness::{Main, world_params};
use sim_harness::timeline::Timeline;
use sim_runtime::runtime::{SimRuntime, World, WorldParams, run_seed};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, MutexGuard};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore, oneshot};

/// The brokers start without pacing. So their clocks begin this early, and jump to real time once they serve.
const START_MS_MAX: i64 = 120_000;

/// In the text of a failure, this precedes the output of each process other than the one that has failed.
pub const OTHER_OUTPUT: &str = "\n\nThe last output of ";

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// When and why the application failed.
    pub failure: Option<(u64, String)>,
    pub is_disk_full: bool,
    pub findings: Vec<Finding>,
    /// What is normal in Kafka but can explain a failure, such as a redelivery.
    pub hints: Vec<Finding>,
    pub profile: Profile,
    /// The faults that a test had ordered over HTTP, and that found no request or no target.
    pub unmet: Vec<Fault>,
    /// The broker's invariants that were violated.
    pub violations: Vec<Violation>,
    /// The faults of the setup that were injected, in order.
    pub injected: Vec<Fault>,
    /// The names of all injected faults, also of the ordered ones.
    pub fault_names: Vec<String>,
    /// The number of injected faults that a test had ordered over HTTP.
    pub ordered: usize,
    /// The number of connections to brokers in [`Phase::Faults`].
    pub connections: u32,
    /// The hash of all events, and of all bytes that were sent to the application.
    pub hash: String,
    pub tests: Vec<TestRun>,
    /// Whether the run has services, and none of them has sent or got a record.
    pub has_idle_services: bool,
    /// What could not be checked.
    pub warnings: Vec<String>,
    /// With the brokers' invariants: the invariant, the name and the evaluations of each rule.
    pub rules: Vec<(String, String, u64)>,
    /// After a replay, the data of the application's report.
    pub report: Option<serde_json::Value>,
}

impl Outcome {
    /// The last output of the process that has failed.
    pub fn output(&self) -> &str {
        let text = self.failure.as_ref().and_then(|(_, text)| text.split(OTHER_OUTPUT).next());
        text.and_then(|text| text.split_once('\n')).map_or("", |(_, output)| output)
    }

    /// The first test that has failed, or else the one in which the run has ended.
    pub fn failed_test(&self) -> Option<&TestRun> {
        self.failure.as_ref()?;
        self.tests.iter().find(|test| test.failure.is_some() || test.ended.is_none())
    }

    /// The findings, and then the hints.
    pub fn causes(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().chain(&self.hints)
    }
}

/// What the tasks of a run share.
struct Cluster {
    setup: Setup,
    world: World,
    nodes: Nodes,
    /// The machine from which the application's connections come.
    application: SimRuntime,
    operator: Operator,
    outputs: Outputs,
    /// A triggered fault that takes a broker away holds the one permit until the cluster has recovered.
    outage: Arc<Semaphore>,
    /// Ends the faults that wait for their time.
    healing: Notify,
    /// A fault that kills or pauses the application holds the one permit.
    process: Arc<Semaphore>,
    state: Shared<State>,
}

#[derive(Default)]
struct State {
    outcome: Outcome,
    connections: Connections,
    processes: Processes,
    /// Whether the run has failed in a way that ends it at once.
    is_over: bool,
    /// The faults that keep the registry down.
    registry_outages: u32,
    /// The brokers whose ports are open.
    listening: BTreeSet<i32>,
    /// The brokers that a fault keeps from the application.
    unreachable: BTreeSet<i32>,
    /// The highest offset of each partition in a response that can trigger a fault, and their sum.
    highest_offsets: BTreeMap<(String, i32), i64>,
    progress: u64,
    /// The start of [`Phase::Faults`].
    started_at: u64,
    /// The requests of the running test, and the length of the schedule at its start.
    test: Option<(Profile, usize)>,
    schedule: Schedule,
    analysis: Analysis,
    topics: BTreeMap<Uuid, String>,
    /// The logs of the topics that the application has deleted, and the bytes of all that it has deleted.
    deleted_logs: BTreeMap<(String, i32), Log>,
    deleted_bytes: usize,
    /// The number of the outcome's findings that the end of a test has listed.
    listed_findings: usize,
    /// The faults that wait for [`Step::Signalled`]. `None` once no further input comes.
    signals: Option<VecDeque<oneshot::Sender<bool>>>,
    phase: Option<Phase>,
    /// The CRC of all bytes that were sent to the application.
    sent_crc: u32,
}

/// Runs the cluster until [`Step::Finish`] or a fatal failure. An error means that it could not start.
pub(crate) fn run(
    setup: Setup,
    broker: Main,
    mut inputs: Box<dyn Inputs>,
    outputs: Outputs,
    timeline: Option<Timeline>,
) -> Result<Outcome, String> {
    let scenario = configs::scenario(&setup);
    let params =
        WorldParams { wall_start_ms: setup.wall_ms - START_MS_MAX, limit_s: 0, ..world_params(&scenario) };
    let finished = run_seed(setup.seed, params, move |world| async move {
        let (main, exit_error) = brokers::main(broker, &setup);
        let has_report = timeline.is_some();
        let nodes = Nodes::new(&world, scenario, main, setup.checks_invariants, timeline);
        let analysis =
            if setup.checks_invariants { Analysis::checking_broker() } else { Analysis::default() };
        let cluster = Arc::new(Cluster {
            application: nodes.application.boot_idle(),
            operator: Operator::new(&nodes),
            outage: Arc::new(Semaphore::new(1)),
            healing: Notify::new(),
            process: Arc::new(Semaphore::new(1)),
            state: Shared::new(State { analysis, signals: Some(VecDeque::new()), ..State::default() }),
            setup,
            world,
            nodes,
            outputs,
        });
        cluster.start(exit_error).await?;
        cluster.serve(&mut *inputs).await;
        Ok(cluster.finish(has_report).await)
    });
    finished.map_err(|panic| panic.message)?.value
}

impl Cluster {
    async fn serve(self: &Arc<Self>, inputs: &mut dyn Inputs) {
        let (clock, mut next) = (self.nodes.application.clock(), self.world.now());
        self.output(Output::Notice(Notice::Ready(self.setup.ports)));
        while !self.state().is_over {
            for input in inputs.tick(clock.wall_ms()) {
                match input {
                    Input::Owner(connection, owner) => self.identify(connection, owner),
                    Input::Step(Step::Await(state)) => self.await_services(state),
                    Input::Step(Step::Exited(instance, how)) => self.instance_exited(instance, &how),
                    Input::Step(Step::Output(name, lines)) => {
                        self.state().processes.printed(name, lines, self.world.now_nanos());
                    }
                    Input::Accepted(connection, service) => self.accept(connection, service),
                    Input::Data { connection, bytes } => self.state().connections.received(connection, bytes),
                    Input::Written(connection) => self.state().connections.written(connection),
                    Input::Closed(connection) => self.state().connections.closed(connection),
                    Input::Control(request, control) => self.control(request, control),
                    Input::ClockJump(ms) => {
                        self.world.nodes().iter().for_each(|node| node.clock().jump_wall_ms(ms));
                    }
                    Input::Step(Step::Enter(phase)) => self.enter(phase),
                    Input::Step(Step::Signalled(was_running)) => self.signalled(was_running),
                    Input::Step(Step::Finish(failure)) => return failure.map_or((), |why| self.fail(why)),
                }
            }
            next = next + TICK;
            self.world.sleep_until(next.0).await;
        }
    }

    /// Records why the run fails, unless it has failed already.
    fn fail(&self, why: String) {
        let now = self.world.now_nanos();
        self.state().outcome.failure.get_or_insert((now, why));
    }

    fn output(&self, output: Output) {
        (self.outputs)(output);
    }

    /// Runs a task until it or the run ends.
    fn spawn<F>(self: &Arc<Self>, task: impl FnOnce(Arc<Cluster>) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.world.spawn(task(self.clone()));
    }

    async fn sleep_ms(&self, ms: u64) {
        self.world.sleep(Duration::from_millis(ms)).await;
    }

    /// The world calls the cluster with each event, so the holder must not cause one.
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}
