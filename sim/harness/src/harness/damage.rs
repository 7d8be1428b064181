//! The damage phase: damages the files that a run has left, and requires that the cluster loses nothing.
//!
//! No record that keeps an intact copy may be lost. The cluster must heal by itself, or after the steps of
//! `docs/operate/recovery.md`, which the harness takes.

mod files;
mod operator;

use super::{Broker, LogCommand, Phase, PhaseFailed, PhaseResult, Run};
use crate::workload::replica_reader::{self, Failure, Logs};
use files::Target;
use model::time::Duration;
use operator::LastCopies;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::durability::damage::{FILES, HEALED, SERVED};
use sim_checkers::oracle::{data_dir, metadata};
use sim_runtime::disk::{DiskControl, Snapshot};
use sim_runtime::random::Stream;
use sim_scenario::scenario::settings::{Damage, DamagedFile};
use std::path::{Path, PathBuf};

/// The scrub runs within the phase, and retention does not, so that no log start may move.
const CONFIGS: &[(&str, &str)] = &[
    ("tidemark.scrub.interval.ms", "5000"),
    ("log.initial.task.delay.ms", "86400000"),
    ("log.retention.check.interval.ms", "86400000"),
];
/// The time for which the operator lets the cluster recover by itself.
const OPERATOR_DELAY: Duration = Duration::from_secs(30);
/// The time for a pass of the scrub and its repairs.
const SCRUB_TIME: Duration = Duration::from_secs(30);
/// The longest downtime of a node, and the longest time between two steps.
const PAUSE_MS_MAX: u64 = 12_000;
const FAULT: &str = "damage";

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let damage = run.scenario.settings.damage;
    if phase == Phase::BeforeFaults && matches!(damage, Damage::Restore | Damage::RollBack) {
        let (world, brokers, backups) = (run.world.clone(), run.brokers.clone(), run.kept.backups.clone());
        let delay = Duration::from_millis(world.stream("backups").between(0, run.scenario.duration_ms));
        run.world.spawn(async move {
            world.sleep(delay).await;
            backups.get_or_init(|| copy_disks(&brokers));
        });
    }
    if phase == Phase::Damage && damage != Damage::None {
        let stream = run.world.stream("damage");
        let (logs, done, unread) = (Logs::new(), Vec::new(), Vec::new());
        DamagePhase { run, stream, logs, done, last_copies: None, unreadable: None, unread }.play().await?;
    }
    Ok(())
}

fn copy_disks(brokers: &[Broker]) -> Vec<Vec<Snapshot>> {
    brokers.iter().map(copy).collect()
}

fn copy(broker: &Broker) -> Vec<Snapshot> {
    broker.disks.iter().map(DiskControl::live).collect()
}

struct DamagePhase<'a> {
    run: &'a Run,
    stream: Stream,
    logs: Logs,
    /// A description of each damage so far.
    done: Vec<String>,
    /// Set from the damage to all copies of a batch until the salvage.
    last_copies: Option<LastCopies>,
    /// The ID of the broker that has last got a bad sector, the disk and the file.
    unreadable: Option<(i32, usize, PathBuf)>,
    /// The broker and the path of each active segment with a flipped bit below the log start offset. No
    /// fetch reads that bit, and the scrub skips the segment until it rolls.
    unread: Vec<(i32, PathBuf)>,
}

impl DamagePhase<'_> {
    async fn play(mut self) -> PhaseResult {
        let run = self.run;
        run.world.note("starting the damage phase");
        run.recorder.begin_damage_phase();
        for broker in &run.brokers {
            broker.override_configs(CONFIGS);
            broker.take_failure();
            broker.start();
        }
        self.wait_until_healed(None).await?;
        let dir = match run.scenario.settings.damage {
            Damage::RollBack => self.roll_back().await.map(|()| None)?,
            _ if run.scenario.settings.damage_all_copies => self.damage_all_copies().await,
            _ => self.damage_files().await,
        };
        if self.done.is_empty() {
            run.world.note("the run has left nothing of this kind to damage");
            return Ok(());
        }
        self.wait_until_healed(dir).await?;
        // A broker may have served the records from memory, or from a file that it had open.
        run.stop_and_scrub().await?;
        run.start_brokers();
        self.wait_until_healed(None).await?;
        run.stop_and_scrub().await?;
        if run.brokers.iter().any(|broker| self.check_files(broker).is_err()) {
            // Only the scrub finds damage that no read has needed.
            run.start_brokers();
            run.world.sleep(SCRUB_TIME).await;
            run.stop_and_scrub().await?;
        }
        run.brokers.iter().try_for_each(|broker| self.judge(FILES, self.check_files(broker)))
    }

    /// Whether the quorum keeps its metadata without the node with this index.
    fn is_dispensable(&self, node: usize) -> bool {
        let voters = self.run.voters();
        voters.len() >= 3 || !voters.contains(&self.run.brokers[node].id)
    }

    /// Replaces one node's disks with a copy, while the other nodes are intact and running.
    async fn roll_back(&mut self) -> PhaseResult {
        let run = self.run;
        let nodes = Vec::from_iter((0..run.brokers.len()).filter(|node| self.is_dispensable(*node)));
        let Some(&node) = self.stream.pick(&nodes) else { return Ok(()) };
        let broker = &run.brokers[node];
        let (copy, age) = match run.kept.backups.get().filter(|_| self.stream.below(2) == 0) {
            Some(backups) => (backups[node].clone(), "the fault phase"),
            None => (copy(broker), "its last process"),
        };
        // This appends records that the copy lacks.
        self.wait_until_healed(None).await?;
        self.interrupt(broker).await;
        broker.disks.iter().zip(&copy).for_each(|(disk, copy)| disk.load(copy));
        self.note(format!("b{} was rolled back to a copy from {age}", broker.id));
        if run.scenario.settings.discard_after_damage {
            let compacted = self.logs.iter().filter(|(_, log)| log.is_compacted()).map(|(dir, _)| dir);
            for dir in compacted
                .filter(|dir| copy.iter().flat_map(Snapshot::dirs).any(|it| it.as_os_str() == dir.as_str()))
            {
                broker.run_before_start(LogCommand::Discard(dir.clone()));
            }
        }
        Ok(())
    }

    /// Returns the directory of the damaged partition, if the file belongs to one.
    async fn damage_files(&mut self) -> Option<String> {
        let (run, settings) = (self.run, self.run.scenario.settings);
        let nodes = Vec::from_iter((0..run.brokers.len()).filter(|node| !self.targets(*node).is_empty()));
        let first = *self.stream.pick(&nodes)?;
        if self.stream.below(3) > 0 {
            self.interrupt(&run.brokers[first]).await;
        }
        let mut damaged = vec![self.damage_one_of(first, self.targets(first))?];
        let dir = damaged[0].dir.clone();
        // The repair of a compacted log needs one replica whose cleaned segments are all intact.
        if settings.damage_all_replicas && self.logs.get(&dir).is_some_and(|log| !log.is_compacted()) {
            for node in nodes.into_iter().filter(|node| *node != first) {
                let mut targets = self.targets(node);
                targets.retain(|it| it.dir == dir && !damaged.iter().any(|other| it.overlaps(other)));
                damaged.extend(self.damage_one_of(node, targets));
            }
        }
        if settings.discard_after_damage && damaged.len() == 1 && self.logs.contains_key(&dir) {
            run.world.sleep(Duration::from_millis(self.pause_ms())).await;
            self.interrupt(&run.brokers[first]).await;
            run.brokers[first].run_before_start(LogCommand::Discard(dir.clone()));
        }
        // A voter that may have forgotten a vote needs the others running.
        if settings.damaged_file != DamagedFile::MetadataLog {
            self.restart_some().await;
        }
        Some(dir).filter(|dir| self.logs.contains_key(dir))
    }

    /// Damages one batch on each replica that has it in a closed segment, and returns the directory. The
    /// topic has no transactions, whose outcome a salvage can change.
    async fn damage_all_copies(&mut self) -> Option<String> {
        let run = self.run;
        let is_plain = |dir: &str| {
            let topic = dir.rsplit_once('-').map_or(dir, |(topic, _)| topic);
            self.logs.get(dir).is_some_and(|log| !log.is_compacted())
                && run.scenario.topology.topics.iter().any(|it| it.name == topic)
        };
        let segments = |it: &Broker| files::list(&it.disks, None, DamagedFile::ClosedSegment);
        let all = run.brokers.iter().flat_map(segments).filter(|it| is_plain(&it.dir)).collect();
        let chosen = files::choose(all, &mut self.stream)?;
        let (offset, mut damaged) = (self.stream.pick(&chosen.batches())?.0.start, Vec::new());
        for (node, broker) in run.brokers.iter().enumerate() {
            let how = |it: &Target| (&broker.disks[it.disk], run.scenario.settings.damage);
            let mut own = segments(broker).into_iter().filter(|it| it.dir == chosen.dir);
            if let Some((what, lost)) = own.find_map(|it| it.damage_batch(offset, how(&it), &mut self.stream))
            {
                self.note(format!("{what} on b{}", broker.id));
                damaged.push((node, lost));
            }
        }
        self.last_copies = LastCopies::of(&chosen.dir, damaged, &run.brokers);
        self.restart_some().await;
        Some(chosen.dir)
    }

    /// A restart interrupts the repair, or makes a damaged replica the leader.
    async fn restart_some(&mut self) {
        let run = self.run;
        for _ in 0..self.stream.below(3) {
            run.world.sleep(Duration::from_millis(self.pause_ms())).await;
            let broker = &run.brokers[self.stream.index(run.brokers.len())];
            self.interrupt(broker).await;
        }
    }

    /// The files of a node that may be damaged.
    fn targets(&self, node: usize) -> Vec<Target> {
        let (run, settings) = (self.run, self.run.scenario.settings);
        let backup = run.kept.backups.get().map(|backups| &backups[node][..]);
        let mut targets = files::list(&run.brokers[node].disks, backup, settings.damaged_file);
        targets.retain(|target| match settings.damaged_file {
            DamagedFile::Checkpoint => true,
            // The harness does not replace a voter of a dynamic quorum.
            DamagedFile::MetadataLog => self.is_dispensable(node) && !run.scenario.has_dynamic_quorum(),
            _ => self.logs.contains_key(&target.dir),
        });
        targets
    }

    fn damage_one_of(&mut self, node: usize, targets: Vec<Target>) -> Option<Target> {
        let (broker, target) = (&self.run.brokers[node], files::choose(targets, &mut self.stream)?);
        let settings = self.run.scenario.settings;
        let (what, at) = target.damage(&broker.disks[target.disk], settings.damage, &mut self.stream);
        let start = self.logs.get(&target.dir).and_then(|log| log.start());
        if settings.damage == Damage::BadSector {
            self.unreadable = Some((broker.id, target.disk, target.path.clone()));
        } else if (settings.damage, settings.damaged_file) == (Damage::FlipBit, DamagedFile::ActiveSegment)
            && start.is_some_and(|start| target.is_below(at, start))
        {
            self.unread.push((broker.id, target.path.clone()));
        }
        let state = if broker.node.is_up() { "running" } else { "stopped" };
        self.note(format!("{what} on the {state} b{}", broker.id));
        Some(target)
    }

    /// Kills or stops a node, and returns while it is down. It starts again by itself.
    async fn interrupt(&mut self, broker: &Broker) {
        let down_ms = self.pause_ms();
        if self.stream.below(2) == 0 {
            broker.kill(down_ms, FAULT)
        } else {
            broker.stop(down_ms, FAULT)
        }
        broker.node.ended().await;
    }

    fn pause_ms(&mut self) -> u64 {
        let max = PAUSE_MS_MAX >> self.stream.below(6);
        self.stream.between(1, max)
    }

    /// Repeats the check of one partition, or of all, until it passes.
    async fn wait_until_healed(&mut self, only: Option<String>) -> PhaseResult {
        let (run, began) = (self.run, self.run.now());
        loop {
            let failure = self.check(only.clone()).await.err();
            let waited = run.now() - began;
            let (why, leaderless) = match failure {
                None => return self.judge(SERVED, Ok(())).and_then(|()| self.judge(HEALED, Ok(()))),
                Some(Failure::Wrong(what)) => return self.judge(SERVED, Err(what)),
                Some(Failure::Unavailable(why)) => (why, None),
                Some(Failure::NoLeader(topic, index)) => {
                    (format!("{topic}-{index} has no leader"), Some((topic, index)))
                }
            };
            if waited > OPERATOR_DELAY && !self.done.is_empty() {
                self.take_next_step(leaderless).await;
            }
            if waited > run.limit() {
                return self.judge(HEALED, Err(format!("{why} for {} s", run.limit().as_secs())));
            }
            run.world.sleep(Duration::from_millis(500) + waited / 4).await;
        }
    }

    async fn check(&mut self, only: Option<String>) -> Result<(), Failure> {
        let run = self.run;
        for broker in &run.brokers {
            let has_failed = broker.take_failure();
            if has_failed && run.scenario.settings.damaged_file == DamagedFile::MetadataLog {
                self.replace_metadata(broker).await;
            } else if has_failed {
                self.remove_unreadable_checkpoint(broker).await;
            }
            if has_failed || !broker.node.is_up() {
                return Err(Failure::Unavailable(format!("node {} does not run", broker.id)));
            }
        }
        let mut logs = std::mem::take(&mut self.logs);
        let checked = run.as_client("replica-reader", |mut client| async move {
            (replica_reader::check(&mut client, &mut logs, only.as_deref()).await, logs)
        });
        let (result, logs) = checked.await;
        self.logs = logs;
        result
    }

    fn check_files(&self, broker: &Broker) -> Result<(), String> {
        let found = Vec::from_iter(
            broker.all_files().flat_map(|files| data_dir::scrub(&files, broker.node.clock().wall_ms())),
        );
        let active = files::list(&broker.disks, None, DamagedFile::ActiveSegment);
        // The manual lists the files that the scrub skips.
        let is_skipped = |path: &str| match self.run.scenario.settings.damaged_file {
            DamagedFile::ProducerSnapshot => path.ends_with(".snapshot"),
            DamagedFile::MetadataLog => path.starts_with(metadata::DIR),
            DamagedFile::Index => {
                active.iter().any(|it| it.path.with_extension("timeindex") == Path::new(path))
            }
            // A salvage keeps the sequence numbers of lost batches, so that their producers can continue.
            _ => path.split_once('/').is_some_and(|(dir, name)| {
                name.ends_with(".snapshot") && self.logs.get(dir).is_some_and(|log| log.is_salvaged())
            }),
        };
        let unread = active.iter().filter(|it| self.unread.contains(&(broker.id, it.path.clone())));
        let unread = Vec::from_iter(unread.map(|it| it.dir.as_str()));
        // The oracle stops at that bit, and then also rejects the log's other files and its checkpoints.
        let is_unread = |text: &str| text.split(['/', ' ']).any(|word| unread.contains(&word));
        let is_harmless = |path: &str, why: &str| match self.run.scenario.settings.damaged_file {
            // Lookups through such an entry succeed, so only the scrub notices it, after the roll.
            DamagedFile::Index => {
                why.starts_with(data_dir::EARLY_INDEX_ENTRY)
                    && active.iter().any(|it| it.path.with_extension("index") == Path::new(path))
            }
            // The file has no checksum, so a changed name is an entry that no log uses.
            DamagedFile::Checkpoint => {
                path == "replication-offset-checkpoint" && why.ends_with("has a checkpoint but no log")
            }
            _ => false,
        };
        let mut found = found.iter().filter(|it| !is_harmless(&it.path, &it.why));
        let wrong = found.find(|it| !is_skipped(&it.path) && !is_unread(&it.path) && !is_unread(&it.why));
        wrong.map_or(Ok(()), |it| Err(format!("node {}: {}: {}", broker.id, it.path, it.why)))
    }

    fn note(&mut self, damage: String) {
        self.run.world.note(damage.clone());
        self.done.push(damage);
    }

    /// Reports the result of a rule. A success counts only after some damage.
    fn judge(&self, rule: Rule, result: Result<(), String>) -> PhaseResult {
        let has_failed = result.is_err();
        if has_failed || !self.done.is_empty() {
            let cause = if self.done.is_empty() { "no damage".to_owned() } else { self.done.join(" and ") };
            let result = result.map_err(|what| format!("{what}, after {cause}"));
            self.run.observe(self.run.now(), Observation::Damage(rule, result));
        }
        if has_failed { Err(PhaseFailed) } else { Ok(()) }
    }
}
