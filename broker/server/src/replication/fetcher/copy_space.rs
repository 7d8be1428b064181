//! Pauses the replicas that a reassignment is adding before they fill the disk.
//!
//! A full disk takes all of a broker's partitions offline, and no client waits for a new replica. So such a
//! replica leaves some headroom (`SpaceState::admits_copy`). The fetcher drops the records that do not fit,
//! and fetches no new replica until they would. A replica that has joined the ISR is never paused.

use super::Cluster;
use super::session::FollowerSession;
use controller::ClusterImage;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionKey};
use shard::messages::replica::{FetchPosition, ReplicatedPart, ReplicatedPayload};
use storage::disk_space::DiskSpaceMonitor;
use tracing::{info, warn};

/// Interval between checks of the space while the copies are paused.
const RECHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The partitions whose replicas on `me` are being added and have not joined the ISR.
pub fn copying(image: &ClusterImage, me: BrokerId) -> impl Iterator<Item = PartitionKey> + '_ {
    image.partitions_moving().filter(move |key| is_copying(image, me, *key))
}

fn is_copying(image: &ClusterImage, me: BrokerId, key: PartitionKey) -> bool {
    image.partition(key).is_some_and(|it| it.adding.contains(&me) && !it.isr.contains(&me))
}

/// Whether the copies of one replica fetcher are paused.
pub(super) struct CopySpace {
    space: DiskSpaceMonitor,
    /// While they are paused, the size of the records that did not fit.
    needed: Option<u64>,
    /// Whether the pause has been logged. One that only waits for the next measurement is not.
    is_logged: bool,
}

impl CopySpace {
    pub(super) fn new(space: DiskSpaceMonitor) -> CopySpace {
        CopySpace { space, needed: None, is_logged: false }
    }

    /// Removes the records of new replicas that do not fit from a response, and delays their partitions.
    pub(super) fn admit(
        &mut self,
        cluster: &Cluster,
        session: &mut FollowerSession,
        parts: &mut Vec<(ReplicatedPart, FetchPosition)>,
        now: Instant,
    ) {
        let image = cluster.image.load();
        if image.partitions_moving().next().is_none() {
            return;
        }
        parts.retain(|(part, requested)| {
            let ReplicatedPayload::Records(records) = &part.found else { return true };
            let bytes = records.len() as u64;
            let is_admitted = bytes == 0
                || !is_copying(&image, cluster.settings.node_id, part.partition)
                || self.space.admit_copy(bytes);
            if !is_admitted {
                self.needed = Some(bytes);
                session.delay(part.partition, *requested, now + RECHECK_INTERVAL);
            }
            is_admitted
        });
    }

    /// Keeps the new replicas out of the next fetch while the copies are paused.
    pub(super) fn delay_paused(&mut self, cluster: &Cluster, session: &mut FollowerSession, now: Instant) {
        let Some(needed) = self.needed else { return };
        let (image, me) = (cluster.image.load(), cluster.settings.node_id);
        if self.space.has_room_for_copy(needed) || copying(&image, me).next().is_none() {
            self.needed = None;
            if std::mem::take(&mut self.is_logged) {
                info!("no new replica waits for disk space any more");
            }
            return;
        }
        if !self.is_logged && !self.space.state().admits_copy(0, needed) {
            self.is_logged = true;
            let usable_bytes = self.space.usable_bytes();
            warn!(
                usable_bytes,
                "pausing new replicas before they fill the disk; add space or cancel the reassignment"
            );
        }
        let paused: Vec<_> = session.assigned().filter(|(key, _)| is_copying(&image, me, *key)).collect();
        for (key, position) in paused {
            session.delay(key, position, now + RECHECK_INTERVAL);
        }
    }
}
