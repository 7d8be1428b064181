//! Records that a replica gives up because the leader lacks them. The broker keeps them in stray directories
//! (`log::set_aside`), in case the leader is the one that has lost data.
//!
//! ```text
//! a follower's divergent records ─▶ partial ─┬─ below its high watermark ─▶ committed
//!                                            └─ otherwise ────────────────▶ unconfirmed ─▶ deleted
//! a removed replica's log ─▶ removed ─┬─ the leader has all records ──────────────────────▶ deleted
//!                                     └─ otherwise ─▶ committed or unconfirmed
//! ```
//!
//! A replica's high watermark lags, after a kill by seconds. So unconfirmed records may have been committed
//! too. But every failover can leave some, so they raise no alarm and they expire (`inventory`). Only the
//! operator removes committed ones. If those do not fit, the follower does not truncate, unless an unclean
//! election has accepted the loss (`accepted_losses`).

pub mod accepted_losses;
pub mod inventory;
mod task;

use super::dir_deletion::DirDeleter;
use super::dir_failure::LogDirFailure;
use super::disk_space::DiskSpaceMonitor;
use crate::fd_permits::FdPermits;
use accepted_losses::AcceptedLosses;
use inventory::Inventory;
use log::PartitionName;
use log::set_aside::{AsideName, LogSuffix};
use model::config::BrokerSettings;
use model::{Offset, PartitionKey};
use runtime::Runtime;
use std::ops::Range;
use std::sync::Arc;
use sync::Snapshot;
use task::SetAsideTask;
use tokio::sync::{Notify, mpsc, oneshot};

/// The limit on a disk of unknown size, unless one is configured.
const UNKNOWN_DISK_LIMIT: u64 = 10 << 30;

/// A handle to the task that owns the directories. Cheap to clone.
#[derive(Clone)]
pub struct SetAside {
    /// Size limit: one message for each replica.
    messages: mpsc::UnboundedSender<Message>,
    published: Arc<Published>,
    /// The unclean elections that have accepted a loss.
    pub accepted_losses: AcceptedLosses,
}

/// What the task publishes.
#[derive(Default)]
struct Published {
    inventory: Snapshot<Inventory>,
    /// The number of followers that wait for space.
    waiting: Snapshot<usize>,
    /// Notified when there are new directories.
    found: Notify,
}

/// The parts of the log directory that the task uses.
pub struct SetAsideHandles {
    pub dir_failure: LogDirFailure,
    pub space: DiskSpaceMonitor,
    pub dir_deleter: DirDeleter,
    pub fd_permits: FdPermits,
}

/// Records of a replica that the leader lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostRecords {
    pub partition: PartitionKey,
    pub offsets: Range<Offset>,
    /// The replica's high watermark, if some of the records are below it.
    pub committed_to: Option<Offset>,
    /// Whether an unclean election has accepted the loss.
    pub is_accepted: bool,
}

/// A follower's request before a truncation.
#[derive(Debug)]
pub struct CopyRequest {
    pub name: PartitionName,
    pub records: LostRecords,
    pub suffix: LogSuffix,
}

/// The result of each request: whether the follower may truncate. If not, it asks again later.
pub type CopyResults = Vec<(PartitionKey, bool)>;

enum Message {
    Copy(Vec<CopyRequest>, mpsc::UnboundedSender<CopyResults>),
    Resolve(Vec<(AsideName, Option<LostRecords>)>, oneshot::Sender<()>),
    List,
}

impl SetAside {
    /// Starts the task.
    pub fn start<R: Runtime>(
        rt: &R,
        disk: R::Disk,
        settings: &BrokerSettings,
        handles: SetAsideHandles,
        accepted_losses: AcceptedLosses,
    ) -> SetAside {
        let (messages, inbox) = mpsc::unbounded_channel();
        let published = Arc::<Published>::default();
        let task =
            SetAsideTask::new(rt.clone(), disk, settings.set_aside_bytes(), handles, published.clone());
        rt.spawn_detached("set-aside", task.run(inbox));
        SetAside { messages, published, accepted_losses }
    }

    /// Copies the records, and sends all results together. There is no reply after a log directory failure.
    pub fn copy(&self, requests: Vec<CopyRequest>, reply: mpsc::UnboundedSender<CopyResults>) {
        let _ = self.messages.send(Message::Copy(requests, reply));
    }

    /// Keeps the given records of each directory, or deletes it if there are none. A directory that still
    /// exists afterwards must be passed again.
    pub async fn resolve(&self, dirs: Vec<(AsideName, Option<LostRecords>)>) {
        let (reply, done) = oneshot::channel();
        let _ = self.messages.send(Message::Resolve(dirs, reply));
        let _ = done.await;
    }

    /// Notifies the task that logs were renamed as removed.
    pub fn wake(&self) {
        let _ = self.messages.send(Message::List);
    }

    /// The directories, as of the latest listing.
    pub fn inventory(&self) -> Arc<Inventory> {
        self.published.inventory.load()
    }

    /// The number of followers that do not truncate because their committed records do not fit.
    pub fn waiting_replicas(&self) -> usize {
        *self.published.waiting.load()
    }

    /// Waits until the inventory has new directories. Supports one waiter at a time.
    pub async fn found_dirs(&self) {
        self.published.found.notified().await;
    }
}

/// `tidemark.set.aside.bytes` on a disk of `size` bytes, which is `u64::MAX` if it is unknown.
fn limit(configured: Option<u64>, size: u64) -> u64 {
    configured.unwrap_or(if size == u64::MAX { UNKNOWN_DISK_LIMIT } else { size / 10 })
}
