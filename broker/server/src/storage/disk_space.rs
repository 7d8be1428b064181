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
use runtime::{Disk, Runtime};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc};
use tracing::{info, warn};

/// Time for which the disk must stay full before the broker resigns.
const SHORT_AFTER: Duration = Duration::from_secs(1);
/// Interval between checks of a disk that is or may be full.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Free bytes needed to recover: a few batches more than one request can hold.
const ENOUGH_BYTES: u64 = 16 * 1024 * 1024;
/// Time without a failed write needed to recover. Followers retry once a second.
const CALM: Duration = Duration::from_millis(1250);

/// Handle to the disk space monitor. Cheap to clone.
#[derive(Clone)]
pub struct Space {
    refused: mpsc::Sender<()>,
    short: Arc<Snapshot<bool>>,
    turned: Arc<Notify>,
}

impl Space {
    /// Starts the task, which polls the disk of `rt` after a write fails for lack of space.
    pub fn start<R: Runtime>(rt: &R) -> Space {
        // One pending notification is enough.
        let (refused, refusals) = mpsc::channel(1);
        let space = Space { refused, short: Arc::new(Snapshot::new(false)), turned: Arc::new(Notify::new()) };
        let (short, turned) = (space.short.clone(), space.turned.clone());
        rt.spawn_detached("space", watch(rt.clone(), refusals, short, turned));
        space
    }

    /// Reports a write that failed for lack of space.
    pub fn refused(&self) {
        // A full channel already holds a notification; a closed one means that the process is ending.
        let _ = self.refused.try_send(());
    }

    /// Whether the disk has been full long enough for the broker to resign.
    pub fn is_short(&self) -> bool {
        *self.short.load()
    }

    /// Waits until [`DiskSpaceMonitor::is_short`] changes. Supports one waiter at a time.
    pub async fn turned(&self) {
        self.turned.notified().await;
    }
}

async fn watch<R: Runtime>(
    rt: R,
    mut refusals: mpsc::Receiver<()>,
    short: Arc<Snapshot<bool>>,
    turned: Arc<Notify>,
) {
    while refusals.recv().await.is_some() {
        let since = rt.now();
        let mut latest = since;
        loop {
            rt.sleep_until(rt.now() + LOOK_EVERY).await;
            if refusals.try_recv().is_ok() {
                latest = rt.now();
            }
            // If the free space is unknown, only failed writes count.
            let free = rt.disk().free().await.unwrap_or(u64::MAX);
            if free >= ENOUGH_BYTES && rt.now() >= latest + CALM {
                break;
            }
            let still = free < ENOUGH_BYTES || latest > since;
            if still && !*short.load() && rt.now() >= since + SHORT_AFTER {
                warn!("the disk has been full for a second: others are to lead until it has space");
                short.publish(true);
                turned.notify_one();
            }
        }
        if *short.load() {
            info!("the disk has space again");
            short.publish(false);
            turned.notify_one();
        }
    }
}

/// Whether a broker with a full disk should ask to be fenced, according to its image. It should if it shares
/// an ISR with others or is already fenced, and no replicated partition depends on it alone. Partitions with
/// one replica are ignored, because no other broker can lead them.
pub fn gives_way(image: &ClusterImage, me: BrokerId) -> bool {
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
