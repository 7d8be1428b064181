//! The balancer with the controller, while brokers stop, operators interfere and the controller fails over.
//!
//! * A round changes no partition that an operator is moving, and starts no move of an excluded topic but a
//!   drain.
//! * No move takes a replica out of an ISR before its replacement is in it, or puts a partition on fewer
//!   racks unless it is a drain.
//! * The copies into a directory always fit.
//! * After the faults the balancer converges, leaves no record of a move, and then writes nothing.
//!
//! The model does not predict which moves a plan has, partitions that grow, or offline directories.

mod disks;

use super::Node;
use super::partitions::new_topic;
use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use balancer::{DECOMMISSIONED, ENABLE, EXCLUDE, MAINTENANCE, RUN_ONCE, Reason};
use controller::{
    AlterConfigs, AlterPartition, AlterPartitions, AlteredConfig, AlteredResource, BalancerMemory,
    ClusterImage, CreateTopics, LeaderRecovery, Partition, Permits, ReassignPartitions, ReassignedPartition,
    RoundInput, RoundOutcome, Settings, plan_round,
};
use disks::Disks;
use model::time::Duration;
use model::{BrokerId, PartitionKey};
use proptest::prelude::*;
use proptest::{bool::weighted, collection::vec, sample::select};
use std::collections::BTreeSet;
use std::sync::Arc;

const MIB: u64 = 1 << 20;
const BROKERS: std::ops::Range<i32> = 1..8;
/// The rounds in which the balancer must converge.
const ROUNDS_MAX: usize = 500;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    /// For each broker, its rack and the sizes of its disks in MiB.
    brokers: Vec<(u8, Vec<u64>)>,
    has_racks: bool,
    /// The brokers that run from the start.
    first: i32,
    min_isr: u8,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Create {
        partitions: i32,
        replicas: i16,
        mib: u64,
        is_excluded: bool,
    },
    Stop(i32),
    Start(i32),
    /// The rebuild delay passes for the brokers that are stopped.
    Lose,
    /// Plans a round, which commits only with the next `Round`.
    Plan,
    Round,
    /// The copies of about this share of the partitions advance, or complete.
    Copy {
        percent: u8,
        completes: bool,
    },
    Configure(&'static str, String),
    /// An operator replaces the first replica of a partition.
    Reassign {
        partition: usize,
        to: i32,
    },
    Failover,
}

pub(crate) struct BalancedCluster {
    node: Node,
    setup: Setup,
    disks: Disks,
    memory: BalancerMemory,
    lost: Vec<BrokerId>,
    planned: Option<RoundOutcome>,
    /// Whether others have taken disk space since that round was planned.
    is_space_outdated: bool,
    /// The partitions whose last reassignment an operator has started.
    of_operator: BTreeSet<PartitionKey>,
}

impl Machine for BalancedCluster {
    type Setup = Setup;
    type Operation = Step;

    const LENGTH_MAX: usize = 120;

    fn setup() -> BoxedStrategy<Setup> {
        let disks = vec(prop_oneof![300..2_000_u64, Just(100_000)], 1..3);
        let brokers = vec((0..3_u8, disks), BROKERS.len());
        fields!(Setup { brokers, has_racks: any::<bool>(), first: 2..BROKERS.end, min_isr: 1..3_u8 }).boxed()
    }

    fn operations() -> Kinds<Step> {
        let (partitions, replicas, mib) = (1..6, 1..4_i16, prop_oneof![Just(0), 1..20_u64, 20..300_u64]);
        let list =
            vec(BROKERS, 0..3).prop_map(|ids| Vec::from_iter(ids.iter().map(i32::to_string)).join(","));
        let switch = weighted(0.8).prop_map(|is_on| is_on.to_string());
        kinds![
            6 => fields!(Step::Create { partitions, replicas, mib, is_excluded: weighted(0.15) }),
            3 => BROKERS.prop_map(Step::Stop),
            6 => BROKERS.prop_map(Step::Start),
            3 => Just(Step::Lose),
            4 => Just(Step::Plan),
            20 => Just(Step::Round),
            15 => fields!(Step::Copy { percent: 1..=100_u8, completes: weighted(0.7) }),
            3 => (select(vec![DECOMMISSIONED, MAINTENANCE]), list).prop_map(|(name, ids)| Step::Configure(name, ids)),
            2 => (select(vec![ENABLE, RUN_ONCE]), switch).prop_map(|(name, value)| Step::Configure(name, value)),
            2 => fields!(Step::Reassign { partition: 0..40_usize, to: BROKERS }),
            2 => Just(Step::Failover),
        ]
    }

    fn create(setup: Setup) -> Checked<BalancedCluster> {
        let fixed = [("min.insync.replicas", setup.min_isr.to_string()), (ENABLE, "true".to_owned())];
        let settings = Settings {
            node: BrokerId(1),
            num_partitions: 1,
            default_replication_factor: Some(1),
            fixed: fixed.into_iter().map(|(name, value)| (name.into(), value.into())).collect(),
            session_timeout: Duration::from_secs(9),
            delete_topics: true,
            leader_balance: None,
        };
        let capacities = setup.brokers.iter().map(|(_, disks)| disks.iter().map(|mib| mib * MIB).collect());
        let (mut disks, first) = (Disks::default(), setup.first);
        disks.capacities = BROKERS.map(BrokerId).zip(capacities).collect();
        let (node, (memory, lost, planned, of_operator)) = (Node::new(settings, 100)?, Default::default());
        let mut cluster = BalancedCluster {
            node,
            setup,
            disks,
            memory,
            lost,
            planned,
            is_space_outdated: false,
            of_operator,
        };
        (1..=first).try_for_each(|id| cluster.start(id))?;
        Ok(cluster)
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Create { partitions, replicas, mib, is_excluded } => {
                self.create_topic((partitions, replicas), mib * MIB, is_excluded)?;
            }
            Step::Stop(id) if self.image().broker(BrokerId(id)).is_some() => {
                let decision = self.node.controller.fence_dead_broker(BrokerId(id), self.node.epoch_of(id));
                self.node.append(decision.required()?)?;
            }
            Step::Stop(_) => {}
            Step::Start(id) => self.start(id)?,
            Step::Lose => self.lost = self.image().brokers().filter(|it| it.fenced).map(|it| it.id).collect(),
            Step::Plan => self.plan(),
            Step::Round => _ = self.round()?,
            Step::Copy { percent, completes } => self.copy(percent, completes)?,
            Step::Configure(name, value) => self.configure(name, &value)?,
            Step::Reassign { partition, to } => self.reassign(partition, BrokerId(to))?,
            Step::Failover => {
                self.node.change_log(LogEvent::Reload { lag: 0 })?;
                (self.memory, self.lost, self.planned) = Default::default();
            }
        }
        self.node.partial_images.clear();
        self.disks.apply(self.node.image());
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        self.image().assert_invariants();
        Ok(())
    }

    fn finish(&mut self) -> Checked {
        BROKERS.into_iter().try_for_each(|id| self.start(id))?;
        self.configure(MAINTENANCE, "")?;
        self.configure(ENABLE, "true")?;
        self.planned = None;
        let mut quiet = 0;
        for _ in 0..ROUNDS_MAX {
            let end = self.node.end();
            self.copy(100, true)?;
            let blocked = self.round()?;
            quiet = if self.node.end() == end && self.disks.futures.is_empty() { quiet + 1 } else { 0 };
            // Longer than the time for which a round counts a deleted replica as free space.
            if quiet > 12 {
                let state = self.image().balancer_state();
                let waits = state.runs_once && !state.maintenance.is_empty();
                ensure_eq!((&state.running, state.runs_once), (&Vec::new(), waits));
                let left = state
                    .decommissioned
                    .iter()
                    .map(|id| self.image().replicas_on(BrokerId(*id)))
                    .sum::<usize>();
                ensure_eq!(left, blocked, "a drain has stopped without a cause");
                return Ok(());
            }
        }
        ensure!(false, "the balancer does not converge: {:?}", self.image().balancer_state());
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.node.log.effects(), (&self.disks.logs, &self.lost, self.planned.is_some()))
    }
}

impl BalancedCluster {
    fn image(&self) -> &ClusterImage {
        self.node.image()
    }

    fn start(&mut self, id: i32) -> Checked {
        if self.image().broker(BrokerId(id)).is_none() {
            let (rack, _) = self.setup.brokers[id as usize - 1];
            self.node.register(id, false, self.setup.has_racks.then_some(rack))?;
        }
        self.lost.retain(|lost| lost.0 != id);
        self.node.heartbeat(self.node.heartbeat_of(id)).map(drop)
    }

    /// A partition that would not fit stays empty.
    fn create_topic(&mut self, (partitions, replicas): (i32, i16), bytes: u64, is_excluded: bool) -> Checked {
        let name = format!("t{}", self.node.unique());
        let mut topic = new_topic(&mut self.node, &name);
        (topic.partitions, topic.replication_factor) = (partitions, replicas);
        topic.configs.extend(is_excluded.then(|| (EXCLUDE.to_owned(), Some("true".to_owned()))));
        let request = CreateTopics { topics: vec![topic], validate_only: false };
        self.node
            .append(self.node.controller.create_topics(&request, &mut Permits::unlimited()).required()?)?;
        self.disks.apply(self.node.image());
        let Some(topic) = self.image().topic_named(&name).cloned() else { return Ok(()) };
        for (index, partition) in &topic.partitions {
            let fits = partition.replicas.iter().all(|id| self.disks.room(*id, 0) >= bytes.into());
            let (key, bytes) = (topic.key(*index), if fits { bytes } else { 0 });
            self.disks.sizes.insert(key, bytes);
            for id in &partition.isr {
                self.disks.logs.get_mut(&(*id, key)).required()?.bytes = bytes;
            }
        }
        self.is_space_outdated = true;
        Ok(())
    }

    fn configure(&mut self, name: &str, value: &str) -> Checked {
        let configs = vec![AlteredConfig {
            name: name.into(),
            operation: AlteredConfig::SET,
            value: Some(value.into()),
        }];
        let resources = vec![AlteredResource { kind: 4, name: String::new(), configs }];
        let request = AlterConfigs { resources, replaces: false, validate_only: false };
        self.node.append(self.node.controller.alter_configs(&request).required()?).map(drop)
    }

    fn reassign(&mut self, partition: usize, to: BrokerId) -> Checked {
        let Some(key) = self.disks.sizes.keys().nth(partition).copied() else { return Ok(()) };
        let (topic, old) =
            (self.image().topic(key.topic).required()?, self.image().partition(key).required()?);
        let rest = old.replicas.iter().filter(|id| !old.adding.contains(id)).skip(1);
        if old.is_replica(to) {
            return Ok(());
        }
        let replicas = Some([&to].into_iter().chain(rest).map(|id| id.0).collect());
        let topics =
            vec![(topic.name.to_string(), vec![ReassignedPartition { index: key.index.0, replicas }])];
        let decision = self
            .node
            .controller
            .reassign_partitions(&ReassignPartitions { topics, allow_factor_change: true });
        if self.node.append(decision.required()?)?[0].1[0].1.is_ok() {
            // The balancer cannot tell its own move from the same one that an operator has started again.
            let (image, running) = (self.node.image(), self.node.image().balancer_state().running);
            let new = image.partition(key).required()?;
            let is_repeated = running.iter().any(|it| {
                it.partition == key && new.adding == [BrokerId(it.to)] && new.removing == [BrokerId(it.from)]
            });
            if is_repeated {
                self.of_operator.remove(&key);
            } else {
                self.of_operator.insert(key);
            }
            self.is_space_outdated = true;
        }
        Ok(())
    }

    fn plan(&mut self) {
        self.node.now = self.node.now + Duration::from_secs(1);
        let (image, controller) = (Arc::new(self.image().clone()), Arc::new(self.node.settings.clone()));
        let settings = balancer::Settings::resolve(&image.layers_below(controller.node, &controller.fixed));
        let (reports, lost, now) = (self.disks.reports(&image), self.lost.clone(), self.node.now);
        let removable = lost.clone();
        let input =
            RoundInput { image, controller, settings, lost, removable, is_settled: true, reports, now };
        (self.planned, self.is_space_outdated) = (Some(plan_round(&input, &mut self.memory)), false);
    }

    /// Returns the number of blocked replicas.
    fn round(&mut self) -> Checked<usize> {
        if self.planned.is_none() {
            self.plan();
        }
        let (outcome, before) = (self.planned.take().required()?, self.image().clone());
        outcome.first_requests.iter().for_each(|request| self.disks.request(request));
        let changed = self.node.append(self.node.controller.balance(&outcome.round).required()?)?;
        self.disks.apply(self.node.image());
        let moves = outcome.directory_moves.iter().filter(|request| changed.contains(&request.key));
        moves.for_each(|request| self.disks.request(request));
        changed.into_iter().try_for_each(|key| self.check_change(&before, key))?;
        Ok(outcome.status.blocked_replicas)
    }

    fn check_change(&mut self, before: &ClusterImage, key: PartitionKey) -> Checked {
        let after = self.node.image();
        let (old, new) = (before.partition(key).required()?, after.partition(key).required()?);
        ensure!(
            !(self.of_operator.remove(&key) && old.is_moving()),
            "an operator's move has changed: {new:?}"
        );
        let originals =
            |it: &Partition| BTreeSet::from_iter(it.isr.iter().copied().filter(|id| !it.adding.contains(id)));
        ensure!(originals(old).is_subset(&originals(new)), "the ISR has shrunk: {old:?}, {new:?}");
        let is_excluded = after.overrides_of(after.topic(key.topic).required()?).contains_key(EXCLUDE);
        let started =
            Vec::from_iter(after.balancer_state().running.into_iter().filter(|it| it.partition == key));
        ensure_eq!(
            started.iter().filter(|it| it.from != it.to).count(),
            new.adding.len(),
            "a move has no record"
        );
        for running in &started {
            let replica = (BrokerId(running.to), key);
            let copy = self.disks.futures.get(&replica).filter(|_| running.from == running.to);
            let directory = copy.or(self.disks.logs.get(&replica)).required()?.directory;
            // A rebuild or a drain does not wait for a broker that may never return.
            let is_unknown = matches!(running.reason, Reason::Lost | Reason::Drain)
                && self.disks.awaits_offline_source(after, replica.0, directory);
            ensure!(
                self.is_space_outdated || is_unknown || self.disks.room(replica.0, directory) >= 0,
                "{running:?} fills a disk"
            );
            ensure!(!is_excluded || running.reason == Reason::Drain, "an excluded topic moves: {running:?}");
            ensure!(running.reason != Reason::Lost || !old.isr.contains(&BrokerId(running.from)));
        }
        let racks = |ids: &mut dyn Iterator<Item = &BrokerId>| {
            BTreeSet::from_iter(ids.map(|id| self.setup.brokers[id.0 as usize - 1].0)).len()
        };
        let is_forced = started.iter().any(|it| it.reason == Reason::Drain);
        let target = racks(&mut new.replicas.iter().filter(|id| !new.removing.contains(id)));
        ensure!(
            !self.setup.has_racks || is_forced || target >= racks(&mut originals(old).iter()),
            "a partition moves to fewer racks: {old:?}, {new:?}"
        );
        Ok(())
    }

    fn copy(&mut self, percent: u8, completes: bool) -> Checked {
        let chosen =
            self.disks.sizes.clone().into_iter().enumerate().filter(|(at, _)| at * 37 % 100 < percent.into());
        for (_, (key, size)) in chosen {
            let (old, bytes) =
                (self.image().partition(key).required()?.clone(), if completes { size } else { size / 2 });
            let mut online = old.replicas.clone();
            online.retain(|id| self.image().broker(*id).is_some_and(|it| it.is_active()));
            for replica in online.iter().map(|id| (*id, key)) {
                let log = self.disks.logs.get_mut(&replica).required()?;
                log.bytes = log.bytes.max(if old.leader.is_some() { bytes } else { 0 });
                self.disks.futures.entry(replica).and_modify(|future| future.bytes = bytes);
                if let Some(future) = completes.then(|| self.disks.futures.remove(&replica)).flatten() {
                    log.directory = future.directory;
                }
            }
            if let Some(leader) =
                old.leader.filter(|_| completes && online.iter().any(|id| !old.isr.contains(id)))
            {
                self.expand_isr(key, leader, &online)?;
                let new = self.image().partition(key).required()?;
                let originals = old.isr.iter().filter(|id| !old.adding.contains(id)).count();
                ensure!(
                    self.of_operator.contains(&key) || new.isr.len() >= originals,
                    "{old:?} has become {new:?}"
                );
            }
        }
        self.disks.apply(self.node.image());
        Ok(())
    }

    fn expand_isr(&mut self, key: PartitionKey, leader: BrokerId, isr: &[BrokerId]) -> Checked {
        let partition = self.image().partition(key).required()?;
        let requested = AlterPartition {
            key,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: isr.iter().map(|id| (*id, None)).collect(),
            recovery: LeaderRecovery::Recovered,
        };
        let request =
            AlterPartitions { leader, epoch: self.node.epoch_of(leader.0), partitions: vec![requested] };
        self.node.append(self.node.controller.alter_partitions(&request).required()?).map(drop)
    }
}
