//! The cluster of one system, and its topics.

use crate::cluster::Cluster;
use crate::workloads::System;
use crate::{Outcome, Programs, device};
use launcher::Signal;
use std::path::PathBuf;

/// The topic of background work and of a sustained load. It is deleted after each run.
pub(super) const TEMPORARY: &str = "temporary";

/// The settings that differ from the defaults, for all systems. None affects the path of a record.
const SETTINGS: [&str; 8] = [
    // A deletion or a compaction starts soon after its request.
    "log.segment.delete.delay.ms=100",
    "log.initial.task.delay.ms=0",
    "log.cleaner.backoff.ms=100",
    "log.retention.check.interval.ms=2000",
    // A broker that was suspended stays unfenced and in its ISRs.
    "broker.session.timeout.ms=3600000",
    "replica.lag.time.max.ms=3600000",
    // Transactions run on one node.
    "transaction.state.log.replication.factor=1",
    "transaction.state.log.min.isr=1",
];

pub(super) struct Subject {
    pub(super) system: System,
    pub(super) cluster: Cluster,
    /// A directory on the disk of each node.
    pub(super) dirs: Vec<PathBuf>,
    /// Whether the brokers have had no warm-up.
    pub(super) is_new: bool,
}

impl Subject {
    /// Starts a node in each directory. Kafka and the baseline do not get `settings`.
    pub(super) fn start(
        system: System,
        dirs: &[PathBuf],
        settings: &[String],
        programs: &Programs,
    ) -> Result<Subject, String> {
        let (implementation, mode) = system.launch();
        let cluster = Cluster::launch_in(dirs, implementation, mode, programs, |node| {
            SETTINGS.iter().for_each(|setting| node.set(setting));
            if matches!(system, System::Tidemark | System::NoFsync) {
                settings.iter().for_each(|setting| node.set(setting));
            }
        })?;
        cluster.ready(0, 1, programs)?;
        Ok(Subject { system, cluster, dirs: dirs.to_vec(), is_new: true })
    }

    pub(super) fn suspend(self, programs: &Programs) -> Result<Subject, String> {
        self.delete_temporary_topic(programs)?;
        self.cluster.signal(Signal::STOP).map(|()| self)
    }

    pub(super) fn resume(self, programs: &Programs) -> Result<Subject, String> {
        self.cluster.resume(programs).map(|()| self)
    }

    /// Returns the name of the measured producer's topic, which it creates on first use.
    pub(super) fn live_topic(&self, partitions: u64, programs: &Programs) -> Result<String, String> {
        let topic = format!("live{partitions}");
        if !self.cluster.has_files_of(&topic) {
            self.cluster.create_indexed(&topic, partitions, programs)?;
        }
        Ok(topic)
    }

    /// Deletes [`TEMPORARY`] if it exists.
    pub(super) fn delete_temporary_topic(&self, programs: &Programs) -> Outcome {
        if self.cluster.has_files_of(TEMPORARY) { self.cluster.delete(TEMPORARY, programs) } else { Ok(()) }
    }

    /// Writes out the dirty pages of each node's disk.
    pub(super) fn write_out(&self) -> Outcome {
        self.dirs.iter().try_for_each(|dir| device::write_out(dir))
    }
}
