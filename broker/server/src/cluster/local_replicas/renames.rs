//! Renames the directories of removed replicas and of unknown topics, also on a full disk.

use super::{LocalReplicas, RemovedDir, ShardStopped, key_of};
use controller::{ClusterImage, METADATA_TOPIC};
use log::PartitionName;
use model::PartitionKey;
use runtime::{DiskError, Event, Runtime};
use std::collections::BTreeMap;
use storage::dir_rename::{self, DirOwner, RenameTo};
use storage::placements::Placed;
use tracing::{error, warn};

impl<R: Runtime> LocalReplicas<R> {
    /// Whether a full disk has prevented a rename.
    pub(crate) fn has_pending_renames(&self) -> bool {
        !self.pending_deletion.is_empty() || !self.added.outdated.is_empty()
    }

    /// Repeats the renames that a full disk has prevented.
    pub(crate) async fn retry_renames(&mut self) -> Result<(), ShardStopped> {
        self.delete_pending().await?;
        let Some(image) = self.applied_image.clone() else { return Ok(()) };
        self.replace_outdated(&image).await
    }

    /// Renames the directories of removed replicas for deletion, if there are any.
    pub(super) async fn delete_pending(&mut self) -> Result<(), ShardStopped> {
        if self.pending_deletion.is_empty() {
            return Ok(());
        }
        let renamed = self.delete_removed().await;
        self.handle_rename_result(renamed)
    }

    async fn delete_removed(&mut self) -> Result<(), DiskError> {
        let (mut deleted, mut compared) = (BTreeMap::<u64, Vec<_>>::new(), Vec::new());
        for (name, RemovedDir { topic, may_be_needed, delay_ms, .. }) in &self.pending_deletion {
            // The directory now belongs to another topic.
            if matches!(dir_rename::owner(&self.dir.disk, name).await?, DirOwner::Topic(owner) if owner != *topic)
            {
                continue;
            }
            if *may_be_needed { &mut compared } else { deleted.entry(*delay_ms).or_default() }
                .push(name.clone());
        }
        for (delay_ms, names) in deleted {
            self.rename_with_reserve(names, RenameTo::Deleted { delay_ms }).await?;
            self.dir.deleter.wake();
        }
        if !compared.is_empty() {
            let renamed =
                self.rename_with_reserve(compared, RenameTo::Removed { wall_ms: self.rt.wall_ms() }).await;
            self.dir.set_aside.wake();
            renamed?;
        }
        for (name, RemovedDir { topic, is_duplicate, .. }) in std::mem::take(&mut self.pending_deletion) {
            if !is_duplicate {
                self.rt.report(Event::Left { partition: PartitionKey { topic, index: name.index } });
            }
        }
        Ok(())
    }

    async fn rename_with_reserve(
        &self,
        names: Vec<PartitionName>,
        target: RenameTo,
    ) -> Result<(), DiskError> {
        loop {
            match dir_rename::rename_dirs(&self.dir.disk, &self.dir.checkpoints, names.clone(), target).await
            {
                Err(error) if self.dir.space.release_for(&error).await => {}
                renamed => return renamed,
            }
        }
    }

    /// Renames the directories of partitions that are not assigned to this log directory. A directory whose
    /// name is assigned is checked when its log is opened.
    pub(super) async fn rename_strays(
        &mut self,
        image: &ClusterImage,
        placed: &Placed,
    ) -> Result<(), ShardStopped> {
        let renamed = async {
            let strays = self.strays(image, placed).await?;
            dir_rename::rename_dirs(&self.dir.disk, &self.dir.checkpoints, strays, RenameTo::Stray).await?;
            if self.pending_deletion.is_empty() { Ok(()) } else { self.delete_removed().await }
        };
        let renamed = renamed.await;
        self.handle_rename_result(renamed)
    }

    /// Returns the directories of unknown topics. Those of existing topics without a replica here are queued
    /// for deletion.
    async fn strays(
        &mut self,
        image: &ClusterImage,
        placed: &Placed,
    ) -> Result<Vec<PartitionName>, DiskError> {
        let me = self.settings.node_id;
        let disk = &self.dir.disk;
        let mut strays = Vec::new();
        for dir in dir_rename::dirs(disk).await? {
            let Some(name) = PartitionName::from_dir(&dir).filter(|name| name.topic != METADATA_TOPIC) else {
                continue;
            };
            let own =
                key_of(image, &name).filter(|key| image.partition(*key).is_some_and(|it| it.is_replica(me)));
            if own.is_some_and(|key| placed.dir_of(key).is_none_or(|dir| dir == self.index)) {
                continue;
            }
            match dir_rename::owner(disk, &name).await? {
                DirOwner::Topic(topic) if image.topic(topic).is_some() => {
                    let is_duplicate = own.is_some();
                    self.pending_deletion
                        .insert(name, RemovedDir { topic, may_be_needed: true, is_duplicate, delay_ms: 0 });
                }
                _ => strays.push(name),
            }
        }
        Ok(strays)
    }

    /// Handles the result of a rename. A full disk is tolerated; any other error fails the log directory.
    pub(super) fn handle_rename_result(
        &mut self,
        renamed: Result<(), DiskError>,
    ) -> Result<(), ShardStopped> {
        match renamed {
            Ok(()) => Ok(()),
            Err(error) if error.is_shortage() => {
                if self.full.record(self.rt.now(), &error) {
                    warn!(%error, "cannot rename partition directories: {}; will retry", error.shortage());
                }
                Ok(())
            }
            Err(error) => {
                error!(%error, "cannot rename partition directories");
                Err(self.fail_dir())
            }
        }
    }
}
