//! The disks of a broker's machine: which of them a fault affects, what the checkers learn of them, and what
//! the operator does after one was replaced or has gone offline.

use super::{Broker, Format, RESTART_MS, files};
use model::time::Duration;
use model::{BrokerId, PartitionKey};
use sim_checkers::checkers::log_dirs::Observed;
use sim_checkers::checkers::quorum::committed::METADATA;
use sim_checkers::checkers::{records, tiers};
use sim_checkers::history::Note;
use sim_checkers::oracle::data_dir::{Files, Replay, checkpointed_starts, replay, scrub};
use sim_checkers::oracle::replica_dirs::{FUTURE, Root, replica_of};
use sim_checkers::oracle::voters::META_PROPERTIES;
use sim_runtime::disk::DiskControl;
use sim_scenario::scenario::{Action, DiskChoice, DiskFault, Fault};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The file that marks a clean shutdown.
const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
/// Interval at which the operator looks for offline directories.
const OPERATOR_INTERVAL: Duration = Duration::from_secs(1);

/// The disks with active faults that only the harness knows.
#[derive(Clone, Default)]
pub(crate) struct FaultyDisks {
    /// Whether a fault would take a directory offline again after a restart.
    pub(crate) has_errors: bool,
    /// The disks that the next process does not find.
    pub(crate) absent: BTreeSet<usize>,
    /// The disks on which a power loss corrupts the journal.
    pub(crate) corrupt_journals: BTreeSet<usize>,
}

impl Broker {
    pub(crate) fn has_several_disks(&self) -> bool {
        self.disks.len() > 1
    }

    pub(crate) fn set_faulty_disks(&self, disks: FaultyDisks) {
        if self.disks[0].is_absent() && !disks.absent.contains(&0) && self.node.is_up() {
            // The operator mounts the volume, and restarts the node.
            self.down(Some(RESTART_MS), None);
            self.node.kill();
        }
        self.lock().faulty = disks;
    }

    /// The files of each disk.
    pub(crate) fn all_files(&self) -> impl Iterator<Item = Files> {
        self.disks.iter().map(used_files)
    }

    /// Replaces the files of each disk. The node must be down.
    pub(crate) fn change_files(&self, change: impl Fn(Files) -> Files) {
        for disk in &self.disks {
            let mut snapshot = disk.live();
            snapshot.set_files(change(used_files(disk)));
            disk.load(&snapshot);
        }
    }

    pub(crate) fn roots(&self) -> Vec<Root> {
        let root = |disk: &DiskControl| {
            let snapshot = disk.live();
            let properties = snapshot.read(Path::new(META_PROPERTIES)).unwrap_or_default();
            let dirs = snapshot.dirs().map(|dir| dir.display().to_string()).collect();
            Root { properties: String::from_utf8_lossy(&properties).into_owned(), dirs }
        };
        self.disks.iter().map(root).collect()
    }

    /// The disks that a fault affects if it begins now.
    pub(crate) fn choose_disks(&self, fault: &Fault) -> Vec<usize> {
        let is_absent = matches!(fault.action, Action::Disk { fault: DiskFault::Absent, .. });
        if is_absent && fault.disk == DiskChoice::Metadata && self.is_only_controller() {
            return vec![0];
        }
        if !self.has_several_disks() {
            return if is_absent { Vec::new() } else { vec![0] };
        }
        let first = usize::from(is_absent || fault.disk == DiskChoice::Other);
        let chosen = match fault.disk {
            DiskChoice::All => return (first..self.disks.len()).collect(),
            DiskChoice::Metadata => Some(0),
            DiskChoice::MoveSource => self.move_in_progress().map(|(source, _)| source),
            DiskChoice::MoveTarget => self.move_in_progress().map(|(_, target)| target),
            DiskChoice::Any | DiskChoice::Other => None,
        };
        let mut stream = self.inner.world.stream(&format!("disk of fault/{}", fault.name));
        let any = first + stream.index(self.disks.len() - first);
        vec![chosen.filter(|disk| *disk >= first).unwrap_or(any)]
    }

    /// Whether this node is the only voter of a static quorum, and no broker. No client then writes to the
    /// cluster that it begins on an empty directory.
    fn is_only_controller(&self) -> bool {
        let config = |key: &str| self.inner.spec.configs.get(key);
        config("process.roles").is_some_and(|roles| roles == "controller")
            && config("controller.quorum.voters").is_some_and(|voters| !voters.contains(','))
    }

    /// The source and the target of a move that is switching, or else of one that has copied a file.
    fn move_in_progress(&self) -> Option<(usize, usize)> {
        let roots = self.roots();
        let holder = |name: &str, except| {
            (0..roots.len()).find(|disk| *disk != except && roots[*disk].dirs.contains(name))
        };
        let dirs = || (0..roots.len()).flat_map(|disk| roots[disk].dirs.iter().map(move |dir| (disk, dir)));
        let switching = dirs().filter(|(_, dir)| dir.ends_with(|it: char| it.is_ascii_digit()));
        let switching = switching.filter_map(|(disk, dir)| {
            let source = holder(dir, disk)?;
            (self.inner.recorder.disk_of_dir(BrokerId(self.id), dir) == Some(source))
                .then_some((source, disk))
        });
        let copying = dirs().filter_map(|(disk, dir)| {
            let source = holder(replica_of(dir, FUTURE)?, disk)?;
            self.disks[disk].live().files().any(|(path, _)| path.starts_with(dir)).then_some((source, disk))
        });
        switching.chain(copying).next()
    }

    /// Replaces disks with empty ones. The node must be down.
    pub(super) fn wipe_disks(&self, disks: &[usize]) {
        for &disk in disks {
            let logs = self.logs_on(disk);
            self.disks[disk].wipe();
            self.lock().wiped.insert(disk);
            self.report_lost(logs, false);
        }
    }

    /// Whether the disk with the metadata log has ever been replaced.
    pub(crate) fn has_lost_metadata_disk(&self) -> bool {
        self.lock().wiped.contains(&0)
    }

    /// The logs on a disk, if the machine has several disks.
    pub(super) fn logs_on(&self, disk: usize) -> Option<BTreeSet<PartitionKey>> {
        self.has_several_disks().then(|| {
            let replay = replay(&used_files(&self.disks[disk]), &self.inner.recorder.topic_ids());
            replay.logs.into_keys().chain((disk == 0).then_some(METADATA)).collect()
        })
    }

    /// Tells the checkers that a disk with these logs was replaced, or has lost fsynced data.
    pub(crate) fn report_lost(&self, logs: Option<BTreeSet<PartitionKey>>, has_lied: bool) {
        let (recorder, broker) = (&self.inner.recorder, self.id);
        match logs {
            Some(logs) => recorder.log_dirs(Observed::DiskLost { broker: BrokerId(broker), has_lied, logs }),
            None if has_lied => recorder.note(Note::DiskLied { broker }),
            None => recorder.note(Note::Wiped { broker }),
        }
    }

    /// How the operator formats the disks before this start. `initial` is how a new node is formatted.
    pub(super) fn format(&self, initial: Option<Format>) -> Option<Format> {
        let state = self.lock();
        if !self.has_several_disks() {
            let is_replacement = !state.wiped.is_empty() && (initial.is_some() || state.formats_replacement);
            return if is_replacement { Some(Format::Replacement) } else { initial };
        }
        let is_empty = |disk: usize| self.disks[disk].live().read(Path::new(META_PROPERTIES)).is_none();
        match state.wiped.iter().copied().find(|disk| is_empty(*disk)) {
            Some(0) => Some(Format::Replacement),
            Some(_) => Some(Format::New),
            None => initial.filter(|_| is_empty(0)),
        }
    }

    /// Decides which disks the next process finds. The operator mounts all others before formatting one.
    pub(super) fn mount_disks(&self, formats: bool) {
        let absent = self.lock().faulty.absent.clone();
        for (index, disk) in self.disks.iter().enumerate() {
            disk.set_absent(absent.contains(&index) && (index == 0 || !formats));
        }
    }

    /// Tells the checkers which disks the new process lacks.
    pub(super) fn report_absent_disks(&self) {
        for disk in (1..self.disks.len()).filter(|disk| self.disks[*disk].is_absent()) {
            self.inner.recorder.log_dirs(Observed::Offline { broker: BrokerId(self.id), disk });
        }
    }

    /// Passes the files of a broker that is down to the checkers.
    pub(crate) fn check_files(&self) {
        let (recorder, broker, mut all) = (&self.inner.recorder, BrokerId(self.id), Replay::default());
        recorder.records(records::Observed::WallClock(self.node.clock().latest_wall_ms()));
        let (mut placed, mut copies) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
        for (disk, files) in self.all_files().enumerate() {
            if files.contains_key(CLEAN_SHUTDOWN) {
                // After a clean shutdown, every file must be consistent.
                recorder.scrubbed(broker, &scrub(&files, self.node.clock().wall_ms()));
            }
            if recorder.conditions(|run| !run.tiered_topics.is_empty()) {
                for (partition, start) in checkpointed_starts(&files) {
                    recorder.tiers(tiers::Observed::Checkpointed(broker, partition, start));
                }
            }
            let replay = replay(&files, &recorder.topic_ids());
            if disk == 0 {
                all.metadata = replay.metadata;
            }
            for (partition, log) in replay.logs {
                let (start, end) = (log.start, log.end);
                let copy = Observed::Duplicate { broker, partition, disk, start, end };
                copies.entry(partition).or_default().push(copy);
                // Of several logs, the one that was open last has what the broker has reported.
                if !placed.contains_key(&partition) || recorder.disk_of(broker, partition) == Some(disk) {
                    placed.insert(partition, disk);
                    all.logs.insert(partition, log);
                }
            }
        }
        for (partition, disk) in placed.into_iter().filter(|_| self.has_several_disks()) {
            recorder.log_dirs(Observed::Placed { broker, partition, disk: Some(disk) });
        }
        recorder.replayed(broker, &all);
        copies.into_values().filter(|logs| logs.len() > 1).flatten().for_each(|log| recorder.log_dirs(log));
    }

    /// Restarts the node whenever it has an offline directory and its disks work again.
    pub(super) async fn restart_when_repaired(&self) {
        let Broker { inner, node, .. } = self;
        let (mut stream, mut restarted) = (inner.world.stream(&format!("operator/b{}", self.id)), 0);
        loop {
            inner.world.sleep(OPERATOR_INTERVAL).await;
            let is_repaired = {
                let state = self.lock();
                !state.faulty.has_errors && state.up_at.is_some() && state.down_ms.is_none()
            };
            let runs = node.is_up() && !node.is_paused() && node.incarnation() != restarted;
            if is_repaired && runs && inner.recorder.has_offline_dir(BrokerId(self.id)) {
                restarted = node.incarnation();
                inner
                    .recorder
                    .remark(format!("the operator restarts b{} for its offline directory", self.id));
                self.lock().needs_operator = true;
                match stream.below(3) {
                    0 => node.kill(),
                    _ => self.request_stop(Some(RESTART_MS), None),
                }
            }
        }
    }
}

/// The files as a process would read them now, without those of the reserve, which are large and unused.
pub(super) fn used_files(disk: &DiskControl) -> Files {
    files(disk, |path| !path.starts_with(".tidemark-reserve-"))
}
