//! A log directory: the unit of I/O and of failure.

use super::checkpoints::Checkpoints;
use super::dir_deletion::DirDeleter;
use super::dir_failure::LogDirFailure;
use super::disk_space::DiskSpaceMonitor;
use super::disk_stall::{DiskStall, StallWatch};
use super::journal::{DiskHealth, Journal};
use super::set_aside::accepted_losses::AcceptedLosses;
use super::set_aside::{SetAside, SetAsideHandles};
use super::unopened_logs::UnopenedLogs;
use crate::fd_permits::FdPermits;
use log::Directory;
use model::config::BrokerSettings;
use model::time::Duration;
use runtime::{Disk, Runtime};

/// The open log directory, before a task owns it.
pub struct OpenDirectory<D: Disk> {
    pub disk: D,
    pub directory: Directory<D>,
    pub failure: LogDirFailure,
    pub space: DiskSpaceMonitor,
}

/// A log directory's disk, its health, and the tasks that all of its shards use.
pub struct LogDir<D: Disk> {
    /// The position in `log.dirs`. A separate metadata directory comes after those.
    pub index: usize,
    pub disk: D,
    pub journal: Journal,
    pub checkpoints: Checkpoints,
    pub space: DiskSpaceMonitor,
    pub failure: LogDirFailure,
    pub stall: StallWatch,
    pub deleter: DirDeleter,
    /// Keeps the records that followers truncate.
    pub set_aside: SetAside,
    /// The replicas without an open log.
    pub unopened: UnopenedLogs,
    /// The limit on the descriptors of opens, closes, jobs and group commits.
    pub fd_permits: FdPermits,
}

impl<D: Disk> LogDir<D> {
    /// Starts the tasks. `settings` must have the size of the journal for this directory.
    pub fn start<R: Runtime<Disk = D>>(
        rt: &R,
        settings: &BrokerSettings,
        index: usize,
        OpenDirectory { disk, directory, failure, space }: OpenDirectory<D>,
        fd_permits: FdPermits,
        accepted_losses: AcceptedLosses,
    ) -> LogDir<D> {
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let first_journal_file = directory.journal().next_number();
        let checkpoints = Checkpoints::start(rt, directory, failure.clone(), every);

        // An fsync is overdue when it takes longer than an in-sync follower may lag.
        let stall =
            StallWatch::new(DiskStall::default(), Duration::from_millis(settings.replication.lag_ms_max));
        let health = DiskHealth { failure: failure.clone(), space: space.clone(), stall: stall.clone() };
        let journal = Journal::start(rt, disk.clone(), first_journal_file, settings, health);

        let deleter = DirDeleter::start(rt, disk.clone(), failure.clone(), space.clone());
        let for_set_aside = SetAsideHandles {
            dir_failure: failure.clone(),
            space: space.clone(),
            dir_deleter: deleter.clone(),
            fd_permits: fd_permits.clone(),
        };
        let (set_aside, unopened) = (
            SetAside::start(rt, disk.clone(), settings, for_set_aside, accepted_losses),
            UnopenedLogs::default(),
        );
        LogDir {
            index,
            disk,
            journal,
            checkpoints,
            space,
            failure,
            stall,
            deleter,
            set_aside,
            unopened,
            fd_permits,
        }
    }
}
