//! The state of all of a node's log directories, for the tasks that are not generic over the disk.

use super::checkpoints::Checkpoints;
use super::dir_failure::LogDirFailure;
use super::disk_space::DiskSpaceMonitor;
use super::disk_stall::DiskStall;
use super::journal::Journal;
use super::log_dir::LogDir;
use super::moves::Moves;
use super::placements::Placements;
use super::set_aside::SetAside;
use super::unopened_logs::UnopenedLogs;
use balancer::DiskState;
use model::config::Layers;
use model::{DirectoryId, Instant, PartitionKey};
use runtime::Disk;
use std::collections::BTreeSet;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use sync::Locked;
use tokio::sync::{Notify, SetOnce};

/// The total and the free bytes of a disk; `u64::MAX` if they are unknown.
type DiskBytes = Pin<Box<dyn Future<Output = (u64, u64)> + Send>>;

/// The handles of a directory that was opened at the start. It may have failed since.
#[derive(Clone)]
pub struct DirHandles {
    /// `None` only if it is the node's sole directory, and Kafka has formatted it before 3.7.
    pub id: Option<DirectoryId>,
    /// The kernel's boot ID, as far as it concerns this directory.
    pub boot: Option<String>,
    /// The type of its file system.
    pub file_system: Option<&'static str>,
    pub failure: LogDirFailure,
    pub space: DiskSpaceMonitor,
    pub stall: DiskStall,
    pub checkpoints: Checkpoints,
    pub journal: Journal,
    pub set_aside: SetAside,
    pub unopened: UnopenedLogs,
    measure: Arc<dyn Fn() -> DiskBytes + Send + Sync>,
}

impl DirHandles {
    pub fn new<D: Disk>(dir: &LogDir<D>, id: Option<DirectoryId>, boot: Option<String>) -> DirHandles {
        let disk = dir.disk.clone();
        let measure = move || -> DiskBytes {
            let disk = disk.clone();
            Box::pin(
                async move { (disk.size().await.unwrap_or(u64::MAX), disk.free().await.unwrap_or(u64::MAX)) },
            )
        };
        DirHandles {
            file_system: dir.disk.file_system(),
            id,
            boot,
            failure: dir.failure.clone(),
            space: dir.space.clone(),
            stall: dir.stall.state(),
            checkpoints: dir.checkpoints.clone(),
            journal: dir.journal.clone(),
            set_aside: dir.set_aside.clone(),
            unopened: dir.unopened.clone(),
            measure: Arc::new(measure),
        }
    }

    /// Measures the disk, which may hang.
    pub fn measure(&self) -> DiskBytes {
        (self.measure)()
    }

    /// Whether the directory is neither full nor stalled.
    pub fn takes_records(&self, now: Instant) -> bool {
        !self.space.rejects_records() && !self.space.is_short() && !self.stall.is_stalled(now)
    }
}

/// One entry of `log.dirs`.
pub struct DataDir {
    /// The absolute path, which does not depend on where a tool runs.
    pub path: String,
    /// `None` if the directory was offline at the start.
    pub opened: Option<DirHandles>,
}

impl DataDir {
    /// The handles, unless the directory is offline.
    pub fn online(&self) -> Option<&DirHandles> {
        self.opened.as_ref().filter(|dir| !dir.failure.has_failed())
    }

    /// The directory's ID, if it was opened.
    pub fn id(&self) -> Option<DirectoryId> {
        self.opened.as_ref()?.id
    }
}

/// A node's directories.
pub struct LogDirs {
    /// In the order of `log.dirs`. A node that is only a controller has its metadata directory here.
    pub data: Vec<DataDir>,
    /// The directory with the metadata log, which is usually also one of `data`.
    pub metadata: DirHandles,
    pub placements: Placements,
    pub moves: Moves,
    /// With several directories, notified when one fails, becomes full or has space again.
    pub health_changed: Notify,
    /// The replicas that the start has created again, although they may have had records in a directory that
    /// is offline or was replaced. Size limit: the broker's replicas.
    pub recreated: Locked<BTreeSet<PartitionKey>>,
    /// Why the start is refused, if only the cluster's metadata has shown the reason.
    pub refusal: SetOnce<String>,
}

impl LogDirs {
    pub fn new(data: Vec<DataDir>, metadata: DirHandles) -> LogDirs {
        let (placements, moves) = (Placements::new(data.len()), Moves::new(data.len()));
        let (health_changed, recreated) = (Notify::new(), Locked::new(BTreeSet::new()));
        LogDirs { data, metadata, placements, moves, health_changed, recreated, refusal: SetOnce::new() }
    }

    /// Whether a directory can fail without ending the process, or replicas have a choice of directories.
    pub fn are_several(&self) -> bool {
        self.data.len() > 1 || self.has_separate_metadata()
    }

    fn has_separate_metadata(&self) -> bool {
        !self.data.iter().filter_map(|dir| dir.opened.as_ref()).any(|dir| dir.failure.ends_process())
    }

    /// The data directories that are online, each with its position.
    pub fn online(&self) -> impl Iterator<Item = (usize, &DirHandles)> {
        self.data.iter().enumerate().filter_map(|(index, dir)| Some((index, dir.online()?)))
    }

    /// The handles of a directory that clients should use: it is online and, if there are others, not
    /// stalled.
    pub fn responsive(&self, index: usize, now: Instant) -> Option<&DirHandles> {
        self.data[index].online().filter(|dir| self.data.len() == 1 || !dir.stall.is_stalled(now))
    }

    /// The directories that have not failed, including the metadata directory.
    pub fn all_online(&self) -> impl Iterator<Item = &DirHandles> {
        let separate = self.has_separate_metadata().then_some(&self.metadata);
        self.online().map(|(_, dir)| dir).chain(separate)
    }

    /// The position of the data directory with this ID.
    pub fn position(&self, id: DirectoryId) -> Option<usize> {
        self.data.iter().position(|dir| dir.id() == Some(id))
    }

    /// The position of the data directory with this absolute path.
    pub fn position_of_path(&self, path: &str) -> Option<usize> {
        self.data.iter().position(|dir| Path::new(&dir.path) == Path::new(path))
    }

    /// Waits until a heartbeat may have something new to report. Supports one waiter at a time.
    pub async fn changed(&self) {
        match self.are_several() {
            true => self.health_changed.notified().await,
            false => self.metadata.space.changed().await,
        }
    }

    /// The replicas without an open log in the directories that are online.
    pub fn unopened(&self) -> impl Iterator<Item = PartitionKey> {
        self.online().flat_map(|(_, dir)| dir.unopened.keys())
    }

    /// The state of the fullest directory.
    pub fn disk_state(&self) -> DiskState {
        let has = |state| self.all_online().any(|dir| dir.space.state().disk_state() == state);
        [DiskState::Full, DiskState::Low].into_iter().find(|state| has(*state)).unwrap_or(DiskState::Ok)
    }

    /// For each data directory, whether `cordoned.log.dirs` names it (KIP-1066).
    pub fn cordons(&self, layers: &Layers<'_>) -> Vec<bool> {
        let value = layers.broker_value("cordoned.log.dirs");
        let listed = value.map(|value| value.list()).unwrap_or_default();
        let names = |dir: &DataDir, entry: &str| {
            entry == "*" || Path::new(&absolute(Path::new(entry))) == Path::new(&dir.path)
        };
        self.data.iter().map(|dir| listed.iter().any(|entry| names(dir, entry))).collect()
    }
}

/// The absolute path of a directory.
pub fn absolute(dir: &Path) -> String {
    std::path::absolute(dir).as_deref().unwrap_or(dir).display().to_string()
}
