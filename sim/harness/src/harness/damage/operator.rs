//! The steps of `docs/operate/recovery.md` that the operator takes if the cluster does not heal by itself.

use super::{Changed, files, injector};
use crate::harness::{Broker, LogCommand, Run};
use crate::workload::replica_reader;
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::quorum::committed::METADATA;
use sim_checkers::checkers::records::{Harm, Observed};
use sim_checkers::oracle::metadata;
use sim_scenario::scenario::damage::{Change, DamagedFile};
use std::cmp::Reverse;
use std::path::Path;

/// The time for which the operator lets the cluster recover by itself.
const OPERATOR_DELAY: Duration = Duration::from_secs(30);
/// The checkpoints that keep a node from starting while they are unreadable.
const NEEDED_CHECKPOINTS: [&str; 2] = ["recovery-point-offset-checkpoint", "log-start-offset-checkpoint"];

impl Run {
    /// Takes the next step for a cluster that has not served all replicas for this long.
    pub(in crate::harness) async fn operate(&self, waited: Duration, leaderless: Vec<(String, i32)>) {
        if waited < OPERATOR_DELAY || self.kept.damage.is_empty() {
            return;
        }
        let last_copies = self.kept.damage.lock().last_copies.as_ref().map(|(dir, _)| dir.clone());
        let dirs = Vec::from_iter(leaderless.iter().map(|(topic, index)| format!("{topic}-{index}")));
        if let Some(dir) = last_copies
            && (dirs.contains(&dir)
                || self.as_client("operator", move |it| replica_reader::needs_salvage(it, dir)).await)
        {
            self.salvage().await;
        } else if !leaderless.is_empty() && !self.restore_segments(&dirs).await {
            self.world.note(format!("the operator requests unclean elections for {leaderless:?}"));
            self.as_client("operator", move |it| replica_reader::elect_uncleanly(it, leaderless)).await;
        }
    }

    /// Takes the step of "Choose a copy" that precedes an unclean election. A start that needs a damaged
    /// segment leaves the whole log closed, with records that no other replica may have. Returns whether the
    /// operator had a copy.
    async fn restore_segments(&self, dirs: &[String]) -> bool {
        let backups = Vec::from_iter(
            self.kept.damage.lock().backups.extract_if(.., |(_, it)| dirs.contains(&it.target.dir)),
        );
        for broker in self.brokers.iter().filter(|it| backups.iter().any(|(id, _)| *id == it.id)) {
            self.world.note(format!("the operator restores the segments of {dirs:?} on b{}", broker.id));
            broker.stopped().await;
            // A file may have been damaged twice.
            let own = backups.iter().rev().filter(|(id, _)| *id == broker.id);
            own.for_each(|(_, it)| it.restore(&broker.disks[it.target.disk]));
            broker.start();
        }
        if !backups.is_empty() {
            self.world.sleep(OPERATOR_DELAY).await;
        }
        !backups.is_empty()
    }

    /// Follows the manual's "Salvage".
    async fn salvage(&self) -> Option<()> {
        let (dir, damaged) = self.kept.damage.lock().last_copies.take()?;
        let key_on = |it: &Broker| {
            self.recorder.with_records(|records| {
                records.logs_of(BrokerId(it.id)).find(|it| it.0 == dir).map(|it| it.1)
            })
        };
        let mut replicas = Vec::from_iter(self.brokers.iter().filter_map(|it| Some((it, key_on(it)?))));
        for (broker, _) in &replicas {
            broker.stopped().await;
        }
        // A replica that has left the ISR since the damage lacks later records too.
        let lost =
            |broker: &Broker| damaged.iter().find(|it| it.0 == broker.id).map_or(0..0, |it| it.1.clone());
        replicas.sort_by_cached_key(|(it, _)| (Reverse(files::log_end(&it.disks, &dir)), lost(it).count()));
        for (rank, (broker, key)) in replicas.iter().enumerate() {
            let (command, observed) = match rank {
                0 => (LogCommand::Salvage(dir.clone()), Observed::Salvaged(*key, lost(broker))),
                _ => (
                    LogCommand::Discard(dir.clone()),
                    Observed::Harmed(BrokerId(broker.id), *key, Harm::Removed),
                ),
            };
            self.recorder.records(Observed::FilesChanged(BrokerId(broker.id)));
            self.recorder.records(observed);
            broker.run_before_start(command);
        }
        self.kept
            .damage
            .lock()
            .descriptions
            .push(format!("{dir} was salvaged on b{}", replicas.first()?.0.id));
        let mut stream = self.world.stream("salvage");
        stream.shuffle(&mut replicas);
        for (broker, _) in replicas {
            broker.start();
            self.world.sleep(injector::delay(&mut stream)).await;
        }
        Some(())
    }

    /// Does what the error of each damaged node says that has failed since the last call.
    pub(in crate::harness) async fn restart_damaged_nodes(&self) -> Result<(), String> {
        let mut result = Ok(());
        for broker in &self.brokers {
            let own = Vec::from_iter(
                self.kept.damage.lock().files.iter().filter(|it| it.broker == broker.id).cloned(),
            );
            if own.is_empty() || !broker.take_failure() && broker.node.is_up() {
                continue;
            }
            result = Err(format!("node {} does not run", broker.id));
            if !broker.fails_to_start() {
                continue;
            }
            let is_needed = |path: &Path| NEEDED_CHECKPOINTS.iter().any(|name| path == Path::new(name));
            let is_unreadable = |it: &&Changed| it.change == Change::BadSector && is_needed(&it.path);
            broker.stopped().await;
            for Changed { disk, path, .. } in own.iter().filter(is_unreadable) {
                if broker.disks[*disk].live().read(path).is_some() {
                    self.world.note(format!("the operator removes {} on b{}", path.display(), broker.id));
                    broker.disks[*disk].delete(path);
                }
            }
            if own.iter().any(|it| it.file == DamagedFile::MetadataLog) {
                self.replace_metadata(broker);
            }
            broker.take_failure();
            broker.start();
        }
        result
    }

    /// Follows the manual's "The metadata log".
    fn replace_metadata(&self, broker: &Broker) {
        if self.voters().contains(&broker.id) {
            self.world.note(format!("the operator replaces the disk of b{}", broker.id));
            broker.replace_disk();
        } else {
            broker.report_lost(Some([METADATA].into()), true);
            broker.run_before_start(LogCommand::Discard(format!("{}0", metadata::DIR)));
        }
    }
}
