//! The degraded phase: holds one degraded state, and requires what the manual says still works in it.
//!
//! `docs/simulator/overview.md` names the source of each promise.

use super::{Broker, Phase, PhaseFailed, PhaseResult, Run};
use crate::workload::degraded::{NAME, OLD_TOPIC, Operation, Progress, SEGMENT_BYTES};
use model::time::Duration;
use protocol::ErrorCode;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::degraded_service::{
    BELOW_MIN_ISR, FULL_DISK, HUNG_DISK, NO_CONTROLLER, RESUMED,
};
use sim_runtime::random::Stream;
use sim_scenario::scenario::TopicSpec;
use sim_scenario::scenario::settings::Degraded;

const DAY_MS: &str = "86400000";
/// Only a full disk makes a broker check retention, and the transactional ID does not expire.
const CONFIGS: &[(&str, &str)] =
    &[("log.retention.check.interval.ms", DAY_MS), ("transactional.id.expiration.ms", DAY_MS)];
/// The time in which a broker notices a full disk.
const NOTICE_TIME: Duration = Duration::from_secs(2);
/// Longer than the defaults of the broker session and of `replica.lag.time.max.ms`.
const HOLD_TIME: Duration = Duration::from_secs(35);
const REPLICAS_MAX: usize = 3;
const ACKS_ALL: Operation = Operation::Produce { acks: -1, expected: ErrorCode::None };
const ACKS_1: Operation = Operation::Produce { acks: 1, expected: ErrorCode::None };
const FIRST_SEGMENT: &str = "/00000000000000000000.log";
const FAULT: &str = "degraded";

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let state = run.scenario.settings.degraded;
    if phase != Phase::Degraded || state == Degraded::None {
        return Ok(());
    }
    let mut stream = run.world.stream("degraded");
    let faulty = choose_faulty(run, &mut stream);
    if faulty.is_empty() {
        run.world.note(format!("no degraded phase: the manual promises this cluster nothing in {state:?}"));
        return Ok(());
    }
    DegradedPhase { run, state, stream, faulty, rule: None, progress: Progress::default() }.play().await
}

/// The nodes that get the fault. There are none if the state does not apply to the cluster.
fn choose_faulty<'a>(run: &'a Run, stream: &mut Stream) -> Vec<&'a Broker> {
    let (voters, brokers, settings) = (run.voters(), run.scenario.broker_ids(), run.scenario.settings);
    let mut nodes = Vec::from_iter(&run.brokers);
    nodes.rotate_left(stream.index(run.brokers.len()));
    match settings.degraded {
        // A disk without a size has no reserve.
        Degraded::FullDisks | Degraded::OneFullDisk if settings.disk_mib == 0 => nodes.clear(),
        Degraded::FullDisks => {}
        _ if brokers.len() == 1 => nodes.clear(),
        Degraded::NoController => {
            nodes.retain(|it| voters.contains(&it.id));
            nodes.sort_by_key(|it| brokers.contains(&it.id));
            nodes.truncate(voters.len().div_ceil(2));
        }
        state => {
            let keeps_quorum = state == Degraded::OneFullDisk || voters.len() >= 3;
            nodes.retain(|it| brokers.contains(&it.id) && (keeps_quorum || !voters.contains(&it.id)));
            nodes.truncate(1);
        }
    }
    nodes
}

struct DegradedPhase<'a> {
    run: &'a Run,
    state: Degraded,
    stream: Stream,
    faulty: Vec<&'a Broker>,
    /// The rule that a failure violates; `None` before the state begins.
    rule: Option<Rule>,
    progress: Progress,
}

impl DegradedPhase<'_> {
    async fn play(mut self) -> PhaseResult {
        let run = self.run;
        run.world.note("starting the degraded phase");
        run.recorder.begin_degraded_phase();
        run.brokers.iter().for_each(|broker| broker.override_configs(CONFIGS));
        run.start_brokers();
        self.demand([self.creation(NAME), Operation::AwaitFullIsrs, ACKS_ALL]).await?;
        self.demand([Operation::JoinAndCommit, Operation::BeginTransaction, Operation::AwaitFullIsrs])
            .await?;
        match self.state {
            Degraded::FullDisks | Degraded::OneFullDisk => self.fill_disks().await?,
            Degraded::HungDisk => self.hang_disk().await?,
            Degraded::NoController => self.stop_controllers().await?,
            Degraded::BelowMinIsr => self.shrink_isr().await?,
            Degraded::None => unreachable!("the run has no degraded phase"),
        }
        run.world.note("the degraded state ends");
        self.rule = Some(RESUMED);
        self.faulty.iter().flat_map(|it| &it.disks).for_each(|disk| disk.set_params(run.scenario.disk));
        run.start_brokers();
        // InitProducerId aborts the first transaction if it is still open.
        self.demand([ACKS_ALL, Operation::BeginTransaction, Operation::EndTransaction { commits: true }])
            .await?;
        self.demand([Operation::AwaitFullIsrs, Operation::Fetch]).await?;
        run.stop_and_scrub().await
    }

    /// Creates a topic with one partition. A broker with a faulty disk is its preferred leader.
    fn creation(&self, name: &str) -> Operation {
        let (faulty, mut replicas) = (self.faulty_ids(), self.run.scenario.broker_ids().to_vec());
        replicas.retain(|id| self.state != Degraded::NoController || !faulty.contains(id));
        replicas.sort_by_key(|id| !faulty.contains(id));
        replicas.truncate(REPLICAS_MAX);
        let min_isr = if self.state == Degraded::BelowMinIsr { replicas.len() } else { 1 }.to_string();
        let configs = [
            ("min.insync.replicas", min_isr.as_str()),
            ("internal.segment.bytes", SEGMENT_BYTES),
            ("retention.ms", "-1"),
            ("file.delete.delay.ms", DAY_MS),
            ("message.timestamp.type", "CreateTime"),
        ];
        Operation::CreateTopic(TopicSpec {
            replicas: replicas.len() as i16,
            placed: vec![replicas],
            configs: configs.into_iter().map(|(key, value)| (key.into(), value.into())).collect(),
            ..TopicSpec::plain(name, 1, true)
        })
    }

    async fn fill_disks(&mut self) -> PhaseResult {
        let run = self.run;
        self.demand([self.creation(OLD_TOPIC), Operation::ProduceOldRecord, Operation::ProduceOldRecord])
            .await?;
        self.demand([Operation::AwaitFullIsrs]).await?;
        self.begin(FULL_DISK).await;
        for disk in self.faulty.iter().flat_map(|it| &it.disks) {
            // Another program takes all free space, or all but 1 MiB.
            let capacity = disk.used_bytes() + (self.stream.below(2) << 20);
            disk.adjust(|disk| disk.capacity_bytes = capacity);
        }
        run.world.sleep(NOTICE_TIME).await;
        if self.state == Degraded::FullDisks {
            self.demand([Operation::Produce { acks: -1, expected: ErrorCode::KafkaStorageError }]).await?;
        }
        let restarts_first = self.stream.below(2) == 0;
        if restarts_first {
            self.restart().await?;
        }
        // A partition with one replica is offline while its broker is fenced.
        let has_coordinators = self.progress.coordinator_replicas > 1 || run.brokers.len() == 1;
        self.serve(has_coordinators).await?;
        self.demand([Operation::CreateTopic(TopicSpec::plain("degraded-new", 1, true))]).await?;
        self.free_space().await?;
        if !restarts_first {
            self.restart().await?;
            self.demand([Operation::Fetch]).await?;
            self.demand(has_coordinators.then_some(Operation::JoinAndCommit)).await?;
        }
        Ok(())
    }

    /// Kills or stops a node with a full disk, and starts it again.
    async fn restart(&mut self) -> PhaseResult {
        let (broker, down_ms) = (self.faulty[0], self.stream.between(1, 3_000));
        if self.stream.below(2) == 0 {
            broker.kill(down_ms, FAULT)
        } else {
            broker.stop(down_ms, FAULT)
        }
        broker.node.ended().await;
        let is_broker = self.run.scenario.broker_ids().contains(&broker.id);
        self.demand(is_broker.then(|| Operation::Connect(broker.addr()))).await
    }

    /// Deletes records in one of the manual's ways. Each full broker must then remove their first segment.
    async fn free_space(&mut self) -> PhaseResult {
        let ways = [Operation::DeleteTopic, Operation::DeleteRecords, Operation::LowerRetention];
        let (run, way) = (self.run, &ways[self.stream.index(ways.len())]);
        self.demand([way.clone()]).await?;
        let deadline = run.now() + run.limit();
        for broker in &self.faulty {
            while let Some(path) = first_old_segment(broker) {
                if run.now() > deadline {
                    return self.judge(Err(format!("broker {} keeps {path} after {way:?}", broker.id)));
                }
                run.world.sleep(Duration::from_secs(1)).await;
            }
        }
        self.judge(Ok(()))
    }

    /// The liveness phase has fsyncs that hang, but no writes that do, and no transactions.
    async fn hang_disk(&mut self) -> PhaseResult {
        self.begin(HUNG_DISK).await;
        for disk in &self.faulty[0].disks {
            disk.adjust(|disk| (disk.hung_write, disk.hung_sync) = (true, true));
        }
        self.demand([ACKS_ALL]).await?;
        // With fewer replicas, a coordinator may be below `min.insync.replicas`.
        self.serve(self.progress.coordinator_replicas >= REPLICAS_MAX).await
    }

    async fn stop_controllers(&mut self) -> PhaseResult {
        self.begin(NO_CONTROLLER).await;
        self.faulty.iter().for_each(|broker| broker.power_off());
        self.run.world.sleep(HOLD_TIME).await;
        self.demand([ACKS_1, ACKS_ALL]).await?;
        // No controller can remove a stopped broker from the ISR of a coordinator.
        let has_all_brokers = !self.faulty.iter().any(|it| self.run.scenario.broker_ids().contains(&it.id));
        self.serve(has_all_brokers).await
    }

    async fn shrink_isr(&mut self) -> PhaseResult {
        self.begin(BELOW_MIN_ISR).await;
        self.faulty[0].power_off();
        self.demand([Operation::Produce { acks: -1, expected: ErrorCode::NotEnoughReplicas }, ACKS_1])
            .await?;
        self.demand([Operation::Fetch]).await
    }

    async fn serve(&mut self, has_coordinators: bool) -> PhaseResult {
        self.demand([Operation::Fetch]).await?;
        if has_coordinators {
            let commits = self.stream.below(2) == 0;
            self.demand([Operation::JoinAndCommit, Operation::EndTransaction { commits }]).await?;
        }
        Ok(())
    }

    /// Lets the followers learn the high watermarks before the state begins.
    async fn begin(&mut self, rule: Rule) {
        self.run.world.sleep(Duration::from_secs(2)).await;
        self.run.world.note(format!(
            "the state {:?} begins on the nodes {:?}",
            self.state,
            self.faulty_ids()
        ));
        self.rule = Some(rule);
    }

    fn faulty_ids(&self) -> Vec<i32> {
        self.faulty.iter().map(|broker| broker.id).collect()
    }

    /// Requires that each operation succeeds within the run's time limit.
    async fn demand(&mut self, operations: impl IntoIterator<Item = Operation>) -> PhaseResult {
        for operation in Vec::from_iter(operations) {
            let (mut progress, name) = (std::mem::take(&mut self.progress), format!("{operation:?}"));
            self.run.world.note(format!("the harness requires {name}"));
            let demanded = self.run.as_client(NAME, move |client| async move {
                (progress.demand(client, &operation).await, progress)
            });
            let (result, progress) = demanded.await;
            self.progress = progress;
            self.judge(
                result.map_err(|why| format!("{name} fails for {} s: {why}", self.run.limit().as_secs())),
            )?;
        }
        Ok(())
    }

    fn judge(&self, result: Result<(), String>) -> PhaseResult {
        let Some(rule) = self.rule else {
            return result.map_err(|why| self.run.stuck(format!("before the degraded state, {why}")));
        };
        let (has_failed, when) =
            (result.is_err(), if rule.name() == RESUMED.name() { "after" } else { "in" });
        let describe =
            |why| format!("{when} the state {:?} of the nodes {:?}, {why}", self.state, self.faulty_ids());
        self.run.observe(self.run.now(), Observation::Degraded(rule, result.map_err(describe)));
        if has_failed { Err(PhaseFailed) } else { Ok(()) }
    }
}

/// The path of the first segment of [`OLD_TOPIC`], also if the broker has renamed it for deletion.
fn first_old_segment(broker: &Broker) -> Option<String> {
    let disks = Vec::from_iter(broker.disks.iter().map(|disk| disk.live()));
    let mut paths =
        disks.iter().flat_map(|disk| disk.files()).map(|(path, _)| path.to_string_lossy().into_owned());
    paths.find(|path| path.starts_with(OLD_TOPIC) && path.contains(FIRST_SEGMENT))
}
