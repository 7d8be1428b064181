//! The log directories of a node, each on a disk of its own, and the disks that a fault affects.
//!
//! Disk 0 has the metadata log. It is also the first of `log.dirs`, unless `metadata.log.dir` is set.

use super::settings::RunSettings;
use super::{Action, AdminTask, DiskFault, Fault, Scenario};
use serde::{Deserialize, Serialize};

/// The entries of `log.dirs`.
const PATHS: [&str; 3] = ["/data", "/data1", "/data2"];
/// The value of `metadata.log.dir`, if that directory is separate.
pub const METADATA_PATH: &str = "/metadata";

/// The number of a broker's log directories.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "usize")]
pub struct LogDirCount(usize);

impl Default for LogDirCount {
    fn default() -> LogDirCount {
        LogDirCount(1)
    }
}

impl TryFrom<usize> for LogDirCount {
    type Error = String;

    fn try_from(count: usize) -> Result<LogDirCount, String> {
        super::settings::check_range("log_dirs", count as u64, 1..=PATHS.len() as u64)?;
        Ok(LogDirCount(count))
    }
}

/// The disks of its target that a fault affects. On a machine with one disk, each choice means that disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskChoice {
    /// A random one.
    #[default]
    Any,
    /// Every disk.
    All,
    /// The one with the metadata log.
    Metadata,
    /// A random one without the metadata log.
    Other,
    /// The one from which a replica is being moved. Without a move, a random one.
    MoveSource,
    /// The one to which a replica is being moved. Without a move, a random one.
    MoveTarget,
}

impl DiskChoice {
    pub(super) fn is_default(&self) -> bool {
        *self == DiskChoice::Any
    }
}

impl RunSettings {
    /// A broker's `log.dirs`.
    pub fn log_dir_paths(&self) -> &'static [&'static str] {
        &PATHS[..self.log_dirs.0]
    }

    /// The disk of the entry of `log.dirs` at this position.
    pub fn disk_of(&self, directory: usize) -> usize {
        directory + usize::from(self.separate_metadata_dir)
    }

    /// Whether a broker has more than one disk.
    pub fn has_several_disks(&self) -> bool {
        self.disk_of(self.log_dirs.0) > 1
    }
}

impl Scenario {
    /// Whether nothing disturbs the cluster but one fault of a disk, beside which a broker has the metadata
    /// log and another log directory. The leaders in the other directories then have no reason to change.
    pub fn isolates_one_disk(&self) -> bool {
        use DiskFault::{Failed, Full, Hung, HungSync, HungWrite};
        self.only_disk_fault().is_some_and(|it| matches!(it, Failed | Full(_) | Hung | HungSync | HungWrite))
    }

    /// Whether nothing disturbs the cluster but one start without such a disk. Its replicas then have no
    /// reason to be anywhere else.
    pub fn starts_without_one_disk(&self) -> bool {
        matches!(self.only_disk_fault(), Some(DiskFault::Absent))
    }

    fn only_disk_fault(&self) -> Option<DiskFault> {
        let [Fault { disk: DiskChoice::Other, action: Action::Disk { fault, .. }, .. }] = self.faults[..]
        else {
            return None;
        };
        let changes_leaders = |task| !matches!(task, AdminTask::Describe);
        let is_alone = self.settings.log_dirs.0 > 1
            && self.has_tight_limits()
            && self.net.link.loss_ppm == 0
            && self.scheduler.is_none()
            && !self.clients.iter().any(|client| {
                use super::ClientKind::{Auditor, Reassigner, Transactional};
                client.admin_task().is_some_and(changes_leaders)
                    || matches!(client.kind, Auditor { .. } | Reassigner { .. } | Transactional(_))
            });
        is_alone.then_some(fault)
    }
}
