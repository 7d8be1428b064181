//! Decides whether a broker gives up the partitions of a full or stalled disk.
//!
//! Producers need a leader with space, and a follower without space blocks commits until it leaves the ISR.
//! The broker therefore asks to be fenced, or reports the directory as offline, until it has space again. It
//! does not if it is the only replica with all committed records, because those can still be read, or if
//! offset commits would then fail.

use controller::ClusterImage;
use model::config::{ElectionConfig, Overrides};
use model::{BrokerId, DirectoryId, INTERNAL_TOPICS, PartitionKey, REMOTE_LOG_METADATA_TOPIC};

/// The replicas on one disk.
#[derive(Clone, Copy)]
pub struct DiskReplicas<'a> {
    pub has: &'a dyn Fn(PartitionKey) -> bool,
    /// The directory, unless they are all of the broker's replicas.
    pub directory: Option<DirectoryId>,
}

impl DiskReplicas<'_> {
    pub const ALL: DiskReplicas<'static> = DiskReplicas { has: &|_| true, directory: None };
}

/// Whether a broker should give up the replicas of a full disk, according to its image. It should if they
/// share an ISR with others or are already given up, and no replicated partition depends on them alone.
/// Partitions with one replica are ignored, because no other broker can lead them.
pub fn should_resign(image: &ClusterImage, me: BrokerId, disk: DiskReplicas<'_>) -> bool {
    let Some(broker) = image.broker(me) else { return false };
    let mut shared = false;
    for key in image.partitions_in_sync_on(me).filter(|key| (disk.has)(*key)) {
        let Some(partition) = image.partition(key) else { continue };
        if partition.replicas.len() > 1 && partition.isr == [me] {
            return false;
        }
        shared |= partition.isr.len() > 1;
    }
    let waits_for_me = |key| {
        let Some(partition) = image.partition(key).filter(|_| (disk.has)(key)) else { return false };
        let elected = [&partition.isr, &partition.elr, &partition.last_known_elr];
        partition.replicas.len() > 1 && elected.iter().any(|members| members.contains(&me))
    };
    let has_resigned = broker.fenced || disk.directory.is_some_and(|id| !broker.has_online(Some(id)));
    (shared || has_resigned) && !image.partitions_without_leader().any(waits_for_me)
}

/// Whether a partition of a coordinator has fewer than `min.insync.replicas` without this broker. Disks with
/// the same load fill up together, and the consumers of such a cluster must still commit offsets. Its
/// brokers must also commit their copies to the object store.
pub fn coordinators_need(
    image: &ClusterImage,
    me: BrokerId,
    given: &Overrides,
    disk: DiskReplicas<'_>,
) -> bool {
    let names = INTERNAL_TOPICS.iter().chain([&REMOTE_LOG_METADATA_TOPIC]);
    names.filter_map(|name| image.topic_named(name)).any(|topic| {
        let min = ElectionConfig::resolve(&image.layers(&topic.name, me, given)).min_insync_replicas as usize;
        let on_disk = topic.partitions.iter().filter(|(index, _)| (disk.has)(topic.key(**index)));
        on_disk.map(|(_, partition)| partition).filter(|partition| partition.is_replica(me)).any(
            |partition| {
                partition.isr.iter().filter(|id| **id != me).count() < min.min(partition.min_isr_cap())
                    && partition.replicas.len() > 1
            },
        )
    })
}

#[cfg(test)]
#[path = "disk_fencing_test.rs"]
mod tests;
