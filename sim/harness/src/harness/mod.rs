//! Runs one scenario: the fault phase, healing, and the final checks.
//!
//! ```text
//! start and create the topics → fault phase (clients run, faults are injected) → heal, clients finish
//!   → liveness phase → read back within 30 simulated s → idle → audit → cut power on all brokers → start
//!   → read back → clean shutdown → scrub the disks → start → read back → clean shutdown → scrub
//! ```
//!
//! In each read-back the harness reads every partition, and then each of the scenario's consumer groups does.
//! The topics with transactions have a read-back of their own.

mod administrators;
mod audit;
mod broker;
mod chaos;
mod extremes;
mod groups;
mod heartbeat_groups;
mod liveness;
mod lost_link;
mod node_configs;
mod readback;
mod registry;
mod same_state;
mod security;
mod share_groups;
mod transactions;
mod voters;

pub use crate::recorder::triggers::Triggers;
pub use crate::recorder::{Completions, MachineInspector, Recorder};
pub use broker::{BrokerSpec, Format, Main, SharedMain, Stop};
pub use sim_checkers::oracle::data_dir as replay;
pub use sim_scenario::ports::{CONTROLLER_PORT, FORWARDED_PORT, PORT};

use crate::counts::Effects;
use crate::timeline::Timeline;
use crate::workload::administrators::Targets;
use crate::workload::{self, Batches, CLIENT_GRACE_PERIOD, Client, ClientContext, Created, Session};
use broker::Broker;
use chaos::Chaos;
use model::time::Duration;
use model::{TopicId, Uuid};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::support::conditions::Conditions;
use sim_checkers::checkers::{Audited, Checkers, Expected, Usage, Violation};
use sim_checkers::history::Note;
use sim_checkers::oracle::data_dir;
use sim_runtime::runtime::{Boxed, NodeHandle, World, WorldParams};
use sim_runtime::trace::TraceHash;
use sim_scenario::scenario::transactions::TransactionalClient;
use sim_scenario::scenario::{AdminTask, ClientKind, ClientSpec, Fault, Scenario};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

/// Time limit of a run, in simulated seconds.
const LIMIT_S: u64 = 3_600;
/// Interval between resource usage samples. It grows with each `USAGES` brokers, because a sample walks their
/// disks.
const USAGE_EVERY: Duration = Duration::from_secs(1);
const USAGES: u32 = 10;

/// Time allowed after healing for followers to time out on lost responses.
const SETTLING: Duration = Duration::from_secs(10);
/// Length of the idle phase: several times the timeout after which a leader without a majority resigns.
const IDLE_DURATION: Duration = Duration::from_secs(20);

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
///
/// An `async fn` is compiled in each crate that polls it. The box keeps the harness's code in this crate.
#[inline(never)]
pub fn run(
    world: World,
    scenario: Scenario,
    main: SharedMain,
    timeline: Option<Timeline>,
) -> Boxed<(Outcome, Effects)> {
    Box::pin(run_scenario(world, scenario, main, timeline))
}

async fn run_scenario(
    world: World,
    scenario: Scenario,
    main: SharedMain,
    timeline: Option<Timeline>,
) -> (Outcome, Effects) {
    let (triggers, timed) = Triggers::new(&scenario.faults);
    let mut checkers = Checkers::of_simulation(&Expected {
        budget: scenario.budget,
        voters: scenario.topology.voters().len(),
        calm: scenario.is_calm(),
        sound: scenario.has_sound_disks(),
    });
    if scenario.brokers.configs.get("unclean.leader.election.enable").is_some_and(|value| value == "true") {
        checkers.allow_unclean_elections();
    }
    *checkers.conditions() = Conditions::of(&scenario);
    let recorder = Recorder::new(&world, checkers, triggers, timeline);
    recorder.learn(TopicId(Uuid::METADATA_TOPIC), "__cluster_metadata");
    let run = Run::new(world, recorder, scenario, main);
    run.recorder.watch_errors(&run.scenario.clients, &run.clients, &run.harness);
    if run.play(timed).await.is_err() {
        run.world.note("the run ended early");
    }
    let outcome = Outcome {
        violations: run.recorder.violations(),
        completions: run.recorder.completions(),
        peak: run.recorder.peak(),
        history: run.recorder.hash(),
    };
    (outcome, run.recorder.effects(&run.scenario))
}

/// Timed faults, keyed by milliseconds since the fault phase began.
type TimedFaults = BTreeMap<u64, Vec<Fault>>;

/// A phase failed. The reason has been reported to the recorder.
struct PhaseFailed;

struct Run {
    world: World,
    recorder: Arc<Recorder>,
    scenario: Scenario,
    /// All nodes, with the dedicated controllers.
    brokers: Vec<Broker>,
    addrs: Arc<Vec<SocketAddr>>,
    /// The machines of the scenario's clients, and then that of the administrators.
    clients: Vec<NodeHandle>,
    harness: NodeHandle,
    batches: Arc<Batches>,
    /// The voters of a dynamic quorum after its last change.
    final_voters: OnceLock<Vec<i32>>,
}

impl Run {
    fn new(world: World, recorder: Arc<Recorder>, scenario: Scenario, main: SharedMain) -> Run {
        let ids = &scenario.topology.brokers;
        let nodes: Vec<NodeHandle> = ids.iter().map(|id| world.node(&format!("b{id}"))).collect();
        let broker = |(id, node): (&i32, &NodeHandle)| {
            node.set_scheduler(scenario.scheduler);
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
        let (batches, final_voters) = Default::default();
        Run { world, recorder, scenario, brokers, addrs, clients, harness, batches, final_voters }
    }

    async fn play(&self, timed: TimedFaults) -> Result<(), PhaseFailed> {
        self.start_brokers();
        self.watch_usage();
        self.configure_share_group().await?;
        self.create_topics().await?;
        self.move_logs().await?;
        self.prepare_security().await?;
        self.prepare_transactions().await?;
        self.start_share_group().await?;
        self.chaos(timed).await;
        self.wait_for_throttled_requests().await;
        self.wait_for_slow_replication().await;
        self.run_unclean_elections().await;
        self.read_all(1).await?;
        self.check_voters(1).await?;
        self.wait_for_reassignments().await?;
        self.check_racks().await?;
        self.check_security(1).await;
        self.read_registry(1).await?;
        self.finish_rebalances(1, self.begin_rebalances(1).await).await?;
        self.drain_share_group(1).await?;
        self.idle().await;
        self.audit().await;
        let before = self.describe_cluster().await;
        let rebalancing = self.begin_rebalances(2).await;
        self.leave_records_in_flight().await;
        self.leave_transactions_unfinished().await;
        self.cut_power();
        self.start_brokers();
        self.finish_rebalances(2, rebalancing).await?;
        self.read_records(2).await?;
        self.drain_share_group(2).await?;
        self.check_voters(2).await?;
        self.read_transactions(2).await?;
        self.compare_cluster(before, &readback::marker_name(2)).await;
        self.read_in_groups(2).await?;
        self.check_security(2).await;
        self.read_registry(2).await?;
        self.expect_controlled_shutdown();
        self.stop_and_scrub().await?;
        self.start_brokers();
        self.read_all(3).await?;
        self.cut_one_voter().await;
        self.unregister_broker().await?;
        self.check_conformance().await;
        // Scrub again: no later recovery has repaired what the last startup wrote.
        self.stop_and_scrub().await
    }

    /// Each client that has a machine of its own. The administrators share one.
    fn client_machines(&self) -> impl Iterator<Item = (&ClientSpec, &NodeHandle)> {
        self.scenario.clients.iter().filter(|client| client.admin_task().is_none()).zip(&self.clients)
    }

    fn start_brokers(&self) {
        self.brokers.iter().for_each(Broker::start);
    }

    /// The context for clients that run until `until`.
    fn client_context(&self, until: u64) -> ClientContext {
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

    fn quiesce_context(&self) -> ClientContext {
        self.client_context(self.world.now_nanos() + self.scenario.quiesce_ms * 1_000_000)
    }

    /// Runs a client on the harness's machine, with the scenario's time limit, and returns its result.
    async fn as_client<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        name: String,
        main: impl FnOnce(Client) -> F + Send + 'static,
    ) -> T {
        let (context, (sender, result)) = (self.quiesce_context(), tokio::sync::oneshot::channel());
        self.harness.boot(move |runtime| async move {
            let _ = sender.send(main(Client::of_harness(&name, context, runtime)).await);
        });
        self.harness.ended().await;
        result.await.expect("no fault ends a process of the harness")
    }

    async fn create_topics(&self) -> Result<(), PhaseFailed> {
        self.world.note("creating topics");
        let context = self.quiesce_context();
        let until = context.until;
        let scenario = &self.scenario;
        let topics = [
            scenario.topology.topics.clone(),
            scenario.auditor_topics(),
            scenario.transactional_topics(),
            scenario.secured_topics(),
        ]
        .concat();
        self.harness.boot(move |runtime| async move {
            let mut client = Client::of_harness("admin", context, runtime);
            let mut left = topics.iter();
            let mut topic = left.next();
            while let (Some(spec), Some(mut session)) = (topic, Session::open(&mut client).await) {
                match workload::create(&client, &mut session, spec).await {
                    Created::Yes | Created::Exists => topic = left.next(),
                    Created::No | Created::Broken => client.rest_ms(100).await,
                }
                // The next session learns the topic IDs.
            }
            let _ = Session::open(&mut client).await;
        });
        self.harness.ended().await;
        if self.world.now_nanos() >= until {
            self.recorder.stuck("the topics could not be created");
            return Err(PhaseFailed);
        }
        Ok(())
    }

    async fn chaos(&self, timed: TimedFaults) {
        self.world.note("chaos");
        let begin = self.world.now_nanos();
        let end = begin + self.scenario.duration_ms * 1_000_000;
        let context = self.client_context(end);
        let quiet = self.quiet_period(begin);
        self.start_administrators(&context, quiet);
        for (spec, node) in self.client_machines() {
            let (spec, context) = match spec.kind {
                ClientKind::Transactional(_) => (spec.clone(), self.transactional(&context)),
                _ => (spec.clone(), context.clone()),
            };
            node.boot(move |runtime| workload::run(spec, context, runtime, quiet));
        }
        let clients = self.clients.clone();
        let Scenario { disk, net, .. } = &self.scenario;
        let chaos = Chaos::new(&self.world, &self.recorder, &self.brokers, clients, *disk, net.link);
        let injector = chaos.clone();
        self.world.delay_tasks(true);
        self.recorder.arm(Arc::new(move |fault| injector.due(fault)));
        for (ms, faults) in timed {
            self.world.sleep_until(end.min(begin + ms * 1_000_000)).await;
            faults.into_iter().for_each(|fault| chaos.due(fault));
        }
        self.world.sleep_until(end).await;
        self.recorder.disarm();
        self.world.delay_tasks(false);
        self.world.note("healing all faults");
        chaos.heal();
        let outage = self.begin_outage(&chaos).await;
        self.stop_clients(self.world.now_nanos()).await;
        if let Some(outage) = outage {
            self.check_liveness(outage).await;
        }
        // Restart any broker that was still shutting down at the first `heal`.
        chaos.heal();
    }

    /// Waits for the clients, which stop at `until`, and kills those that exceed the grace period.
    async fn stop_clients(&self, until: u64) {
        let deadline = until + CLIENT_GRACE_PERIOD.as_nanos() as u64;
        while self.clients.iter().any(NodeHandle::is_up) && self.world.now_nanos() < deadline {
            self.world.sleep(Duration::from_millis(100)).await;
        }
        self.clients.iter().for_each(NodeHandle::kill);
    }

    /// Lets followers with small fetches on a slow network catch up before the time limit for recovery.
    async fn wait_for_slow_replication(&self) {
        const WAIT_S_MAX: u32 = 1_800;
        for _ in 0..WAIT_S_MAX {
            let now = self.world.now_nanos();
            if !self.recorder.conditions(|run| run.is_replicating_slowly(now)) {
                return;
            }
            self.world.sleep(Duration::from_secs(1)).await;
        }
    }

    /// Runs unclean leader elections, if the scenario has an operator.
    async fn run_unclean_elections(&self) {
        if self.scenario.brokers.operated {
            let context = self.quiesce_context();
            let operator = move |runtime| Client::of_harness("operator", context, runtime);
            self.harness.boot(move |runtime| workload::run_unclean_elections(operator(runtime)));
            self.harness.ended().await;
        }
    }

    async fn read_all(&self, round: u32) -> Result<(), PhaseFailed> {
        self.read_records(round).await?;
        self.read_transactions(round).await?;
        self.read_in_groups(round).await
    }

    async fn read_records(&self, round: u32) -> Result<(), PhaseFailed> {
        self.world.note(format!("starting read-back {round}"));
        let read = readback::read_all(&self.harness, &self.quiesce_context(), round).await;
        read.map_err(|why| self.read_back_failed(round, &why))
    }

    async fn read_in_groups(&self, round: u32) -> Result<(), PhaseFailed> {
        let (groups, deletes_records) = (groups::of(&self.scenario), groups::deletes_records(&self.scenario));
        let read =
            groups::settle(&self.harness, &self.quiesce_context(), groups, round, deletes_records).await;
        read.map_err(|why| self.read_back_failed(round, &why))
    }

    fn read_back_failed(&self, round: u32, why: &str) -> PhaseFailed {
        let limit_s = self.scenario.quiesce_ms / 1000;
        self.recorder.stuck(&format!("read-back {round} did not finish within {limit_s} s: {why}"));
        PhaseFailed
    }

    /// Waits until all reassignments have completed.
    async fn wait_for_reassignments(&self) -> Result<(), PhaseFailed> {
        let moves = |client: &ClientSpec| {
            matches!(
                client.kind,
                ClientKind::Reassigner { .. } | ClientKind::Transactional(TransactionalClient::Reassigner)
            )
        };
        let has_administrator = self.scenario.has_administrator(AdminTask::Reassign);
        if !has_administrator && !self.scenario.clients.iter().any(moves) {
            return Ok(());
        }
        let (context, recorder) = (self.quiesce_context(), self.recorder.clone());
        let arrived = Arc::new(AtomicBool::new(false));
        let result = arrived.clone();
        self.harness.boot(move |runtime| async move {
            let client = Client::of_harness("mover", context, runtime);
            result.store(workload::wait_for_reassignments(client, &recorder).await, Ordering::Relaxed);
        });
        self.harness.ended().await;
        if arrived.load(Ordering::Relaxed) { Ok(()) } else { Err(PhaseFailed) }
    }

    /// Runs the idle phase. Skipped with a single broker or with permanent packet loss.
    async fn idle(&self) {
        let Scenario { topology, net, .. } = &self.scenario;
        if topology.brokers.len() > 1 && net.link.loss_ppm == 0 {
            self.world.sleep(SETTLING).await;
            self.recorder.note(Note::RestBegins);
            self.world.sleep(IDLE_DURATION).await;
            self.recorder.note(Note::RestEnds);
        }
    }

    /// Tells the checkers which broker `stop_and_scrub` stops while all others are running.
    fn expect_controlled_shutdown(&self) {
        let Scenario { topology, net, .. } = &self.scenario;
        if net.link.loss_ppm == 0 {
            let first = topology
                .brokers
                .iter()
                .find(|id| !self.voters().contains(id))
                .unwrap_or(&topology.brokers[0]);
            let (began, what) = (self.world.now_nanos(), Observation::ShutdownRequested(*first));
            self.recorder.audited(&Audited { client: "harness", began, what });
        }
    }

    async fn stop_and_scrub(&self) -> Result<(), PhaseFailed> {
        // Stop non-voters first, because a controlled shutdown needs an active controller.
        let voters = self.voters();
        let (last, first): (Vec<_>, Vec<_>) =
            self.brokers.iter().partition(|broker| voters.contains(&broker.id));
        for broker in first.into_iter().chain(last) {
            if !broker.stopped().await {
                self.recorder.stuck(&format!("broker {} did not shut down", broker.id));
                return Err(PhaseFailed);
            }
            self.recorder
                .scrubbed(broker.id, &data_dir::scrub_at(&broker.files(), broker.node.clock().wall_ms()));
        }
        Ok(())
    }

    fn watch_usage(&self) {
        let (world, recorder, brokers) = (self.world.clone(), self.recorder.clone(), self.brokers.clone());
        let every = USAGE_EVERY * (brokers.len() as u32 / USAGES).max(1);
        self.world.spawn(async move {
            loop {
                world.sleep(every).await;
                // Global figures take a full walk, so compute them once for all brokers.
                let tasks = madsim::runtime::Handle::current().metrics().num_tasks_by_node();
                let (memory_bytes, connections) = (crate::memory::in_use(), world.net().connections());
                for broker in &brokers {
                    let disk = broker.node.disk();
                    let usage = Usage {
                        memory_bytes,
                        descriptors: (disk.open_files() + connections) as u64,
                        tasks: tasks.get(&broker.node.name()).copied().unwrap_or(0) as u64,
                        disk_bytes: disk.used_bytes(),
                    };
                    recorder.usage(broker.id, &usage);
                }
            }
        });
    }
}
