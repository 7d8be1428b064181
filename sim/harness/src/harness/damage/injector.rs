//! Injects the faults that destroy fsynced data, once the model of the records permits them.

use super::files::{self, Backup, Target};
use super::{Changed, Ledger};
use crate::harness::{Broker, LogCommand, Run};
use crate::recorder::Recorder;
use model::time::Duration;
use model::{BrokerId, PartitionKey};
use sim_checkers::checkers::records::{Harm, Observed};
use sim_runtime::disk::{DiskControl, Snapshot};
use sim_runtime::random::Stream;
use sim_runtime::runtime::World;
use sim_scenario::scenario::damage::{Change, Damage, DamagedFile, Extent};
use sim_scenario::scenario::{Action, Fault};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The longest time before a restore, a rollback or a discard.
const DELAY_MS_MAX: u64 = 8_000;
/// What happens to a log that its broker may give up.
const UNUSABLE: Harm = Harm::Damaged(0..i64::MAX);

/// What the injection needs to know of a run.
#[derive(Clone)]
pub(crate) struct Injector {
    world: World,
    recorder: Arc<Recorder>,
    brokers: Vec<Broker>,
    ledger: Arc<Ledger>,
    has_damage: bool,
    voters: Vec<i32>,
    /// The nodes whose metadata no damage may reach.
    indispensable: BTreeSet<i32>,
    /// The topics that the operator may salvage. A salvage can bring back an older value of a key, or abort a
    /// committed transaction.
    salvageable: BTreeSet<String>,
}

/// A fault that waits for its injection.
pub(crate) struct Pending {
    fault: Fault,
    broker: Broker,
    stream: Stream,
    /// The copy of the disks for a restore or a rollback.
    backup: Option<Vec<Snapshot>>,
}

impl Injector {
    pub(crate) fn new(run: &Run) -> Injector {
        let (scenario, voters) = (&run.scenario, run.scenario.topology.voters().to_vec());
        // The harness does not replace a voter of a dynamic quorum, and a quorum survives one lost disk.
        let (dynamic, wiped) = (scenario.dynamic_controllers(), scenario.wiped());
        let is_needed = |id: &&i32| {
            dynamic.contains(id)
                || voters.contains(id) && (voters.len() < 3 || wiped.iter().any(|it| it != *id))
        };
        let plain = scenario.topology.topics.iter().filter(|it| !scenario.tiered_topics().contains(&it.name));
        Injector {
            world: run.world.clone(),
            recorder: run.recorder.clone(),
            brokers: run.brokers.clone(),
            ledger: run.kept.damage.clone(),
            has_damage: scenario.has_damage(),
            indispensable: scenario.topology.brokers.iter().filter(is_needed).copied().collect(),
            salvageable: plain.map(|it| it.name.clone()).collect(),
            voters,
        }
    }

    /// Whether a wipe of these disks must wait, because it would destroy a last copy that the run needs.
    pub(crate) fn delays_wipe(&self, broker: &Broker, disks: &[usize]) -> bool {
        let is_wiped = |key: &PartitionKey| {
            self.recorder.disk_of(BrokerId(broker.id), *key).is_none_or(|it| disks.contains(&it))
        };
        let mut wiped = self.logs(broker).into_values().filter(is_wiped);
        (disks.contains(&0) && self.quorum_needs(broker))
            || (self.has_damage || self.has_coordinators())
                && !wiped.all(|key| self.survives(broker, key, &Harm::Removed))
    }

    /// Whether the quorum would not survive the loss of this node's metadata: it has no third voter, or one
    /// that has lost its own disk has not caught up.
    fn quorum_needs(&self, broker: &Broker) -> bool {
        let mut others = self.brokers.iter().filter(|it| it.id != broker.id && self.voters.contains(&it.id));
        let lags = |other: &Broker| {
            let has = |last| other.durable_metadata().batches.contains(last);
            other.has_lost_metadata_disk() && !broker.metadata().batches.last().is_none_or(has)
        };
        self.voters.contains(&broker.id) && (self.voters.len() < 3 || others.any(lags))
    }

    /// Takes the backup that the fault needs, and lets it age.
    pub(crate) async fn prepare(&self, fault: Fault, broker: Broker) -> Pending {
        let mut stream = self.world.stream(&format!("damage/{}", fault.name));
        let needs_backup =
            !matches!(fault.action, Action::Damage { damage, .. } if damage.change != Change::Restore);
        let backup = needs_backup.then(|| broker.disks.iter().map(DiskControl::live).collect());
        if needs_backup {
            self.world.sleep(delay(&mut stream)).await;
        }
        Pending { fault, broker, stream, backup }
    }

    /// Whether the fault has something to destroy that another node has too.
    pub(crate) fn is_ready(&self, Pending { fault, broker, backup, .. }: &Pending) -> bool {
        match fault.action {
            Action::Damage { damage, .. } => !self.targets(broker, damage, backup.as_deref()).is_empty(),
            _ => self.may_lose_node(broker, &Harm::RolledBack),
        }
    }

    /// Stops the node if the fault has a downtime, and then destroys the data unless it has become the last
    /// copy.
    pub(crate) async fn inject(&self, mut pending: Pending) {
        let (Action::Damage { down_ms, .. } | Action::RollBack { down_ms }) = pending.fault.action else {
            return;
        };
        match pending.fault.action {
            // A node that keeps running would get replicas that its later replacement destroys.
            Action::Damage { damage, down_ms: 0 } if damage.file != DamagedFile::MetadataLog => {
                self.recorder.healed(&pending.fault.name);
            }
            _ => pending.interrupt(down_ms.max(1)).await,
        }
        match pending.fault.action {
            _ if !self.recorder.is_armed() => {}
            Action::Damage { damage, .. } => _ = self.damage(&mut pending, damage).await,
            _ if !pending.broker.node.is_up() && self.is_ready(&pending) => self.roll_back(pending),
            _ => {}
        }
    }

    fn logs(&self, broker: &Broker) -> BTreeMap<String, PartitionKey> {
        self.recorder.with_records(|it| {
            it.logs_of(BrokerId(broker.id)).map(|(dir, key)| (dir.to_owned(), key)).collect()
        })
    }

    /// The checkers of groups, transactions and the registry permit no loss of a committed record.
    fn has_coordinators(&self) -> bool {
        self.recorder.with_records(|records| records.has_internal_topics())
    }

    fn survives(&self, broker: &Broker, key: PartitionKey, harm: &Harm) -> bool {
        let also_later = self.has_coordinators();
        self.recorder.with_records(|records| records.survives(BrokerId(broker.id), key, harm, also_later))
    }

    fn report(&self, broker: &Broker, keys: impl IntoIterator<Item = PartitionKey>, harm: &Harm) {
        self.recorder.records(Observed::FilesChanged(BrokerId(broker.id)));
        keys.into_iter()
            .for_each(|key| self.recorder.records(Observed::Harmed(BrokerId(broker.id), key, harm.clone())));
    }

    fn note(&self, what: String) {
        self.world.note(what.clone());
        self.ledger.lock().descriptions.push(what);
    }

    /// Whether the other nodes have all records and all metadata of this one.
    fn may_lose_node(&self, broker: &Broker, harm: &Harm) -> bool {
        let has_metadata = || {
            let own = broker.metadata();
            let last = own.batches.last();
            // A voter must not forget a vote in an epoch that has no leader yet.
            let mut others =
                self.brokers.iter().filter(|it| it.id != broker.id && self.voters.contains(&it.id));
            last.is_some_and(|last| {
                own.epoch == Some(last.epoch) && others.all(|it| it.durable_metadata().batches.contains(last))
            })
        };
        !self.indispensable.contains(&broker.id)
            && self.ledger.lock().dispensable.is_none_or(|id| id == broker.id)
            && self.logs(broker).into_values().all(|key| self.survives(broker, key, harm))
            && (!self.voters.contains(&broker.id) || has_metadata())
    }

    /// Tells the checkers that a node may have lost any of its records and metadata.
    fn report_node(&self, broker: &Broker) {
        self.ledger.lock().dispensable = Some(broker.id);
        self.report(broker, [], &UNUSABLE);
        broker.report_lost(None, true);
    }

    fn roll_back(&self, Pending { broker, backup, mut stream, .. }: Pending) {
        let (backup, always_discards) = (backup.expect("a rollback has a backup"), stream.below(2) == 0);
        self.report_node(&broker);
        broker.disks.iter().zip(&backup).for_each(|(disk, copy)| disk.load(copy));
        self.note(format!("b{} was rolled back", broker.id));
        // As the manual says, the operator discards the logs that may miss a tombstone or a marker.
        for (dir, key) in self.logs(&broker) {
            let retention = self.recorder.with_records(|records| records.tombstone_retention(key));
            if retention.is_some_and(|it| always_discards || it < Duration::from_secs(3_600))
                && backup.iter().flat_map(Snapshot::dirs).any(|it| it.as_os_str() == dir.as_str())
            {
                broker.run_before_start(LogCommand::Discard(dir));
            }
        }
    }

    /// The files of a node that may suffer this damage now.
    fn targets(&self, broker: &Broker, damage: Damage, backup: Option<&[Snapshot]>) -> Vec<Target> {
        let (mut targets, logs) = (files::list(&broker.disks, backup, damage.file), self.logs(broker));
        match damage.file {
            DamagedFile::Checkpoint => {}
            DamagedFile::MetadataLog if self.may_lose_node(broker, &UNUSABLE) => {}
            _ => targets
                .retain(|it| logs.get(&it.dir).is_some_and(|key| self.survives(broker, *key, &it.harm()))),
        }
        if damage.extent == Extent::AllCopies {
            let is_first = self.ledger.lock().descriptions.is_empty() && !self.has_coordinators();
            let is_plain =
                |dir: &str| dir.rsplit_once('-').is_some_and(|(topic, _)| self.salvageable.contains(topic));
            let is_compacted = |dir: &str| {
                self.recorder.with_records(|records| records.tombstone_retention(logs[dir]).is_some())
            };
            targets.retain(|it| {
                is_first
                    && it.file == DamagedFile::ClosedSegment
                    && is_plain(&it.dir)
                    && !is_compacted(&it.dir)
            });
        }
        targets
    }

    async fn damage(&self, pending: &mut Pending, damage: Damage) -> Option<()> {
        let (broker, stream) = (&pending.broker.clone(), &mut pending.stream);
        let target = files::choose(self.targets(broker, damage, pending.backup.as_deref()), stream)?;
        if damage.extent == Extent::AllCopies {
            return self.damage_all_copies(&target, damage.change, stream);
        }
        self.damage_file(broker, &target, damage.change, stream);
        if damage.extent == Extent::EachReplica && damage.change != Change::Restore && !target.dir.is_empty()
        {
            for other in self.brokers.iter().filter(|it| it.id != broker.id) {
                let mut targets = self.targets(other, damage, None);
                targets.retain(|it| it.dir == target.dir);
                files::choose(targets, stream)
                    .iter()
                    .for_each(|it| self.damage_file(other, it, damage.change, stream));
            }
        }
        let key = *self.logs(broker).get(&target.dir).filter(|_| damage.extent == Extent::Discarded)?;
        self.world.sleep(delay(stream)).await;
        if self.recorder.is_armed() && self.survives(broker, key, &Harm::Removed) {
            broker.kill(delay(stream).as_millis() as u64, "discard");
            self.report(broker, [key], &Harm::Removed);
            broker.run_before_start(LogCommand::Discard(target.dir));
        }
        Some(())
    }

    fn damage_file(&self, broker: &Broker, target: &Target, change: Change, stream: &mut Stream) {
        let mut logs = self.logs(broker);
        logs.retain(|dir, _| {
            *dir == target.dir || matches!(target.file, DamagedFile::Checkpoint | DamagedFile::MetadataLog)
        });
        self.report(broker, logs.into_values(), &target.harm());
        if target.file == DamagedFile::MetadataLog {
            self.report_node(broker);
        }
        let what = target.damage(&broker.disks[target.disk], change, stream);
        self.record(broker, target, change, what);
        if target.file == DamagedFile::ClosedSegment && change != Change::Restore {
            let backup = Backup::of(target.clone(), &broker.disks[target.disk]);
            self.ledger.lock().backups.push((broker.id, backup));
        }
    }

    fn record(&self, broker: &Broker, target: &Target, change: Change, what: String) {
        let state = if broker.node.is_up() { "running" } else { "stopped" };
        self.note(format!("{what} on the {state} b{}", broker.id));
        let (disk, dir, path, file) = (target.disk, target.dir.clone(), target.path.clone(), target.file);
        self.ledger.lock().files.push(Changed { broker: broker.id, disk, dir, path, file, change });
    }

    /// Damages one batch on each replica that has it in a closed segment.
    fn damage_all_copies(&self, chosen: &Target, change: Change, stream: &mut Stream) -> Option<()> {
        let (offset, mut damaged) = (stream.pick(&chosen.batches())?.0.start, Vec::new());
        for broker in &self.brokers {
            let Some(&key) = self.logs(broker).get(&chosen.dir) else { continue };
            for target in files::list(&broker.disks, None, DamagedFile::ClosedSegment)
                .iter()
                .filter(|it| it.dir == chosen.dir)
            {
                if let Some((what, lost)) =
                    target.damage_batch(offset, (&broker.disks[target.disk], change), stream)
                {
                    self.report(broker, [key], &Harm::Damaged(lost.clone()));
                    self.record(broker, target, change, what);
                    damaged.push((broker.id, lost));
                }
            }
        }
        self.ledger.lock().last_copies = Some((chosen.dir.clone(), damaged));
        Some(())
    }
}

impl Pending {
    /// Kills or stops the node, and returns while it is down. It starts again by itself.
    async fn interrupt(&mut self, down_ms: u64) {
        match self.stream.below(2) {
            0 => self.broker.kill(down_ms, &self.fault.name),
            _ => self.broker.stop(down_ms, &self.fault.name),
        }
        self.broker.node.ended().await;
    }
}

pub(super) fn delay(stream: &mut Stream) -> Duration {
    let max = DELAY_MS_MAX >> stream.below(6);
    Duration::from_millis(stream.between(1, max))
}
