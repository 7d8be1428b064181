//! Tells the controller which log directory has each replica, with AssignReplicasToDirs (KIP-858).
//!
//! The task compares the placements with the metadata, and keeps no queue of past decisions. So it drops the
//! replicas that have gone, and corrects a request that has arrived late.
//!
//! It leaves a replica alone whose recorded directory this process has not opened, because the replica is
//! then incomplete (`controller`'s `directories`).
//!
//! It also repeats the assignment of a replica that could lead its leaderless partition. Kafka's controller
//! elects no leader when a directory returns, but does so for each partition of this request.

use crate::cluster::controller_channel::{ControllerChannel, ControllerTarget};
use crate::cluster::lifecycle_error::{AttemptError, from_rejection, no_controller};
use crate::cluster::lost_replicas::{self};
use controller::{AssignDirectories, Changes, ClusterImage, Partition};
use model::limits::limits;
use model::time::{Duration, controller_backoff};
use model::{BrokerEpoch, BrokerId, ClusterId, DirectoryId, PartitionKey};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use storage::log_dirs::LogDirs;
use sync::{Locked, Snapshot};
use tokio::sync::Notify;
use tracing::debug;

/// The first backoff after a failed request.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// The replicas whose directory in the metadata may be wrong.
pub struct Unreported {
    me: BrokerId,
    dirs: Arc<LogDirs>,
    /// The image from which the placements follow. It is ahead of the published one.
    pub(super) image: Arc<Snapshot<ClusterImage>>,
    /// Size limit: the partitions that this broker has had since the last request.
    keys: Locked<BTreeSet<PartitionKey>>,
    added: Notify,
}

impl Unreported {
    pub fn new(me: BrokerId, dirs: Arc<LogDirs>, cluster: ClusterId) -> Unreported {
        let image = Arc::new(Snapshot::new(ClusterImage::new(cluster)));
        Unreported { me, dirs, image, keys: Locked::new(BTreeSet::new()), added: Notify::new() }
    }

    pub(super) fn image_changed(&self, image: &ClusterImage, changes: &Changes) {
        self.image.publish(image.clone());
        match changes.brokers.contains(&self.me) {
            // A directory may be online again.
            true => self.add(self.dirs.placements.load().keys()),
            false => self.add(changes.of(self.me).map(|(_, change)| change.key)),
        }
    }

    pub(super) fn add(&self, keys: impl IntoIterator<Item = PartitionKey>) {
        if self.dirs.data.len() > 1 {
            self.keys.with(|known| known.extend(keys));
            self.added.notify_one();
        }
    }

    /// Removes replicas until a request is full, and returns the directories to report.
    fn take(&self) -> BTreeMap<PartitionKey, DirectoryId> {
        let mut taken = BTreeMap::new();
        // The image and the placements are published before a key is added.
        while taken.len() < limits().assignment_partitions
            && let Some(key) = self.keys.with(BTreeSet::pop_first)
        {
            taken.extend(self.directory_to_report(key).map(|id| (key, id)));
        }
        taken
    }

    fn directory_to_report(&self, key: PartitionKey) -> Option<DirectoryId> {
        let (image, actual) = (self.image.load(), self.dirs.data[self.dirs.placements.dir_of(key)?].id()?);
        let (partition, broker) = (image.partition(key)?, image.broker(self.me)?);
        let recorded = partition.directory(self.me);
        let is_needed = match recorded == Some(actual) {
            true => broker.is_active() && broker.has_online(recorded) && awaits_election(partition, self.me),
            false => broker.has_online(recorded) || self.dirs.position(recorded?).is_some(),
        };
        is_needed.then_some(actual)
    }

    /// Whether the recorded directory is offline. The controller then changes it only if it has had a
    /// heartbeat that names that directory.
    fn is_recorded_offline(&self, key: PartitionKey) -> bool {
        let image = self.image.load();
        let recorded = image.partition(key).and_then(|partition| partition.directory(self.me));
        image.broker(self.me).is_some_and(|broker| !broker.has_online(recorded))
    }
}

/// Whether the partition has no leader although the replica of `me` has all committed records.
fn awaits_election(partition: &Partition, me: BrokerId) -> bool {
    partition.leader.is_none() && (partition.isr.contains(&me) || partition.elr.contains(&me))
}

/// Starts the task, which runs until the process ends.
pub fn start<R: Runtime>(
    rt: &R,
    unreported: Arc<Unreported>,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    mut channel: ControllerChannel,
) {
    let rt = rt.clone();
    rt.clone().spawn_detached("assignments", async move {
        let mut failing_since = None;
        loop {
            let directories = unreported.take();
            if directories.is_empty() {
                failing_since = None;
                unreported.added.notified().await;
                continue;
            }
            let mut keys = Vec::from_iter(directories.keys().copied());
            let request = AssignDirectories { broker: unreported.me, epoch: *epoch.load(), directories };
            match send(&mut channel, request).await {
                Ok(()) => keys.retain(|key| unreported.is_recorded_offline(*key)),
                Err(failed) => debug!(why = failed.why(), "AssignReplicasToDirs request failed; will retry"),
            }
            if keys.is_empty() {
                failing_since = None;
                continue;
            }
            unreported.add(keys);
            let since = *failing_since.get_or_insert(rt.now());
            rt.sleep_until(rt.now() + controller_backoff(RETRY_BACKOFF, rt.now().since(since))).await;
        }
    });
}

/// A partition's own error needs no retry: the replica has gone.
async fn send(channel: &mut ControllerChannel, request: AssignDirectories) -> Result<(), AttemptError> {
    if let ControllerTarget::Local(metadata) = channel.controller().ok_or_else(no_controller)? {
        return metadata.assign_directories(request).await.map(drop).map_err(from_rejection);
    }
    let mut by_dir: BTreeMap<DirectoryId, Vec<PartitionKey>> = BTreeMap::new();
    request.directories.into_iter().for_each(|(key, id)| by_dir.entry(id).or_default().push(key));
    let directories = by_dir.iter().map(|(id, keys)| (*id, &keys[..]));
    lost_replicas::assign_remotely(channel, (request.broker, request.epoch), directories).await.map(drop)
}

#[cfg(test)]
#[path = "assignments_test.rs"]
mod tests;
