//! The steps of every run: the harness starts the cluster, injects the faults, and restarts the cluster.

use super::chaos::Chaos;
use super::damage::Injector;
use super::{Broker, Phase, PhaseResult, Run};
use crate::workload::{self, CLIENT_GRACE_PERIOD, Created, Session};
use model::BrokerId;
use model::time::{Duration, Instant};
use sim_checkers::checkers::Usage;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::history::Note;
use sim_checkers::oracle::data_dir;
use sim_runtime::disk::DiskControl;
use sim_runtime::runtime::NodeHandle;
use sim_scenario::scenario::{ClientKind, Scenario, TopicSpec};
use std::sync::Arc;

/// Interval between resource usage samples. It grows with each `USAGES` brokers, because a sample walks their
/// disks.
const USAGE_EVERY: Duration = Duration::from_secs(1);
const USAGES: u32 = 10;
/// The tasks that read and write a connection. The number of connections depends on the peers and the faults,
/// and has its own budget, so these tasks do not count as the broker's.
const TASKS_PER_SOCKET: usize = 2;

/// Time allowed after healing for followers to time out on lost responses.
const SETTLING: Duration = Duration::from_secs(10);
/// Length of the idle phase: several times the timeout after which a leader without a majority resigns.
const IDLE_DURATION: Duration = Duration::from_secs(20);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        Phase::Start => {
            run.brokers[..run.first_nodes()].iter().for_each(Broker::start);
            run.watch_usage();
        }
        Phase::Prepare => run.create_topics().await?,
        Phase::Faults => run.chaos().await,
        Phase::Idle => run.idle().await,
        Phase::PowerLoss => {
            run.cut_power();
            run.start_brokers();
        }
        Phase::CleanRestart => {
            run.expect_controlled_shutdown();
            run.stop_and_scrub().await?;
            run.start_brokers();
        }
        // Scrub again: no later recovery has repaired what the last startup wrote.
        Phase::Shutdown => run.stop_and_scrub().await?,
        _ => {}
    }
    Ok(())
}

impl Run {
    pub(super) fn initial_topics(&self) -> Vec<TopicSpec> {
        let scenario = &self.scenario;
        [
            scenario.topology.topics.clone(),
            scenario.auditor_topics(),
            scenario.transactional_topics(),
            scenario.secured_topics(),
            self.extension.topics.clone(),
        ]
        .concat()
    }

    async fn create_topics(&self) -> PhaseResult {
        self.world.note("creating topics");
        let topics = self.initial_topics();
        let created = self.as_client("admin", |mut client| async move {
            let mut left = topics.iter();
            let mut topic = left.next();
            while let (Some(spec), Some(mut session)) = (topic, Session::open(&mut client).await) {
                match workload::create(&client, &mut session, spec).await {
                    Created::Yes | Created::Exists => topic = left.next(),
                    Created::No | Created::Broken => client.rest_ms(100).await,
                }
                // The next session learns the topic IDs.
            }
            Session::open(&mut client).await.map(drop)
        });
        created.await.ok_or_else(|| self.stuck("the topics could not be created"))
    }

    pub(super) fn start_brokers(&self) {
        self.brokers.iter().for_each(Broker::start);
    }

    async fn chaos(&self) {
        self.world.note("chaos");
        let begin = self.now();
        let end = begin + Duration::from_millis(self.scenario.duration_ms);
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
        let mut clients = self.clients.clone();
        clients.extend(self.extension.clients.iter().map(|client| self.machine_of(client)));
        let Scenario { disk, net, .. } = &self.scenario;
        let chaos = Chaos::new(
            &self.world,
            &self.recorder,
            &self.brokers,
            clients,
            *disk,
            net.link,
            Some(Injector::new(self)),
        );
        let injector = chaos.clone();
        self.world.delay_tasks(true);
        self.recorder.arm(Arc::new(move |fault| injector.due(fault)));
        for (ms, faults) in self.timed.clone() {
            self.world.sleep_until(end.min(begin + Duration::from_millis(ms)).0).await;
            faults.into_iter().for_each(|fault| chaos.due(fault));
        }
        self.world.sleep_until(end.0).await;
        self.recorder.disarm();
        self.world.delay_tasks(false);
        self.world.note("healing all faults");
        chaos.heal();
        let outage = self.begin_outage(&chaos).await;
        self.stop_clients(self.now()).await;
        if let Some(outage) = outage {
            self.check_liveness(outage).await;
        }
        // Restart any broker that was still shutting down at the first `heal`.
        chaos.heal();
    }

    /// Waits for the clients, which stop at `until`, and kills those that exceed the grace period.
    pub(super) async fn stop_clients(&self, until: Instant) {
        let deadline = until + CLIENT_GRACE_PERIOD;
        while self.clients.iter().any(NodeHandle::is_up) && self.now() < deadline {
            self.world.sleep(Duration::from_millis(100)).await;
        }
        self.clients.iter().for_each(NodeHandle::kill);
    }

    /// Runs the idle phase. Skipped with a single broker or with permanent packet loss.
    async fn idle(&self) {
        let Scenario { topology, net, .. } = &self.scenario;
        if topology.brokers.len() > 1 && net.link.loss_ppm == 0 {
            let replacement = self.brokers.iter().map(Broker::replacement_delay).max();
            self.world.sleep(replacement.unwrap_or_default() + SETTLING).await;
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
            self.observe(self.now(), Observation::ShutdownRequested(BrokerId(*first)));
        }
    }

    pub(super) async fn stop_and_scrub(&self) -> PhaseResult {
        // Stop non-voters first, because a controlled shutdown needs an active controller.
        let voters = self.voters();
        let (last, first): (Vec<_>, Vec<_>) =
            self.brokers.iter().partition(|broker| voters.contains(&broker.id));
        for broker in first.into_iter().chain(last) {
            if !broker.stopped().await {
                return Err(self.stuck(format!("broker {} did not shut down", broker.id)));
            }
            for files in broker.all_files() {
                let inconsistent = data_dir::scrub(&files, broker.node.clock().wall_ms());
                self.recorder.scrubbed(BrokerId(broker.id), &inconsistent);
            }
        }
        Ok(())
    }

    fn watch_usage(&self) {
        let (world, recorder, brokers) = (self.world.clone(), self.recorder.clone(), self.brokers.clone());
        let every = USAGE_EVERY * (brokers.len() as u32 / USAGES).max(1);
        self.world.spawn(async move {
            loop {
                world.sleep(every).await;
                if super::copied_cluster::is_running(&world) {
                    continue;
                }
                // Global figures take a full walk, so compute them once for all brokers.
                let tasks = madsim::runtime::Handle::current().metrics().num_tasks_by_node();
                let (memory_bytes, connections) = (crate::memory::in_use(), world.net().connections());
                let sockets = world.net().sockets_by_node();
                for broker in &brokers {
                    let serving = TASKS_PER_SOCKET * sockets.get(&broker.node.id()).unwrap_or(&0);
                    let open_files: usize = broker.disks.iter().map(DiskControl::open_files).sum();
                    let usage = Usage {
                        memory_bytes,
                        descriptors: (open_files + connections) as u64,
                        tasks: tasks.get(&broker.node.name()).unwrap_or(&0).saturating_sub(serving) as u64,
                        // The budget is for each disk, because each has a reserve.
                        disk_bytes: broker.disks.iter().map(DiskControl::used_bytes).max().unwrap_or(0),
                    };
                    recorder.usage(BrokerId(broker.id), &usage);
                }
            }
        });
    }
}
