//! Disk space monitor: decides whether the broker should resign its leaderships because its disk is full.
//!
//! ```text
//!          write fails              still full after SHORT_AFTER
//!  enough ────────────▶ suspect ───────────────────────────────────▶ short
//!     ▲                    │                                           │
//!     └────────────────────┴── ENOUGH_BYTES are free, and no write ────┘
//!                              has failed for QUIET_PERIOD
//! ```
//!
//! A temporary file can fill a disk briefly, and producers retry for that long. After that they need a leader
//! with space, and a follower without space blocks commits until it leaves the ISR. The broker therefore asks
//! to be fenced until it has space again. It does not if it is the only replica with all committed records,
//! because those can still be read.

use controller::ClusterImage;
use model::BrokerId;
use model::time::Duration;
use runtime::{Disk, DiskError, Runtime};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc};
use tracing::{info, warn};

/// Time for which the disk must stay full before the broker resigns.
const SHORT_AFTER: Duration = Duration::from_secs(1);
/// Interval between checks of a disk that is or may be full.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Free bytes needed to recover: a few batches more than one request can hold.
const ENOUGH_BYTES: u64 = 16 * 1024 * 1024;
/// Time without a failed write needed to recover. Followers retry once a second.
const QUIET_PERIOD: Duration = Duration::from_millis(1250);

/// Handle to the disk space monitor. Cheap to clone.
#[derive(Clone)]
pub struct DiskSpaceMonitor {
    write_failed: mpsc::Sender<DiskError>,
    short: Arc<Snapshot<bool>>,
    changed: Arc<Notify>,
}

impl DiskSpaceMonitor {
    /// Starts the task, which polls the disk of `rt` after a write fails for lack of space.
    pub fn start<R: Runtime>(rt: &R) -> DiskSpaceMonitor {
        // One pending notification is enough.
        let (write_failed, failures) = mpsc::channel(1);
        let space = DiskSpaceMonitor {
            write_failed,
            short: Arc::new(Snapshot::new(false)),
            changed: Arc::new(Notify::new()),
        };
        let (short, changed) = (space.short.clone(), space.changed.clone());
        rt.spawn_detached("space", watch(rt.clone(), failures, short, changed));
        space
    }

    /// Reports a write that failed for lack of space or of a file descriptor.
    pub fn write_failed(&self, error: &DiskError) {
        // A full channel already holds a notification; a closed one means that the process is ending.
        let _ = self.write_failed.try_send(error.clone());
    }

    /// Whether the disk has been full long enough for the broker to resign.
    pub fn is_short(&self) -> bool {
        *self.short.load()
    }

    /// Waits until [`DiskSpaceMonitor::is_short`] changes. Supports one waiter at a time.
    pub async fn changed(&self) {
        self.changed.notified().await;
    }
}

async fn watch<R: Runtime>(
    rt: R,
    mut failures: mpsc::Receiver<DiskError>,
    short: Arc<Snapshot<bool>>,
    changed: Arc<Notify>,
) {
    while let Some(mut error) = failures.recv().await {
        let since = rt.now();
        let mut latest = since;
        loop {
            rt.sleep_until(rt.now() + POLL_INTERVAL).await;
            if let Ok(next) = failures.try_recv() {
                (error, latest) = (next, rt.now());
            }
            // If the free space is unknown, only failed writes count.
            let free = rt.disk().free().await.unwrap_or(u64::MAX);
            if free >= ENOUGH_BYTES && rt.now() >= latest + QUIET_PERIOD {
                break;
            }
            let still = free < ENOUGH_BYTES || latest > since;
            if still && !*short.load() && rt.now() >= since + SHORT_AFTER {
                if error.lacks_descriptor() && free >= ENOUGH_BYTES {
                    warn!(%error, "too many files have been open for a second; resigning leaderships until writes succeed");
                } else {
                    warn!("the disk has been full for a second; resigning leaderships until it has space");
                }
                short.publish(true);
                changed.notify_one();
            }
        }
        if *short.load() {
            if error.lacks_descriptor() {
                info!("files can be opened again");
            } else {
                info!("the disk has space again");
            }
            short.publish(false);
            changed.notify_one();
        }
    }
}

/// Whether a broker with a full disk should ask to be fenced, according to its image. It should if it shares
/// an ISR with others or is already fenced, and no replicated partition depends on it alone. Partitions with
/// one replica are ignored, because no other broker can lead them.
pub fn should_resign(image: &ClusterImage, me: BrokerId) -> bool {
    let Some(broker) = image.broker(me) else { return false };
    let mut shared = false;
    for key in image.partitions_in_sync_on(me) {
        let Some(partition) = image.partition(key) else { continue };
        if partition.replicas.len() > 1 && partition.isr == [me] {
            return false;
        }
        shared |= partition.isr.len() > 1;
    }
    let waits_for_me = |key| {
        let Some(partition) = image.partition(key) else { return false };
        let elected = [&partition.isr, &partition.elr, &partition.last_known_elr];
        partition.replicas.len() > 1 && elected.iter().any(|members| members.contains(&me))
    };
    (shared || broker.fenced) && !image.partitions_without_leader().any(waits_for_me)
}

#[cfg(test)]
#[path = "disk_space_test.rs"]
mod tests;
