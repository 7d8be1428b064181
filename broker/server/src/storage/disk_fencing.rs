//! Decides whether a broker with a full disk asks to be fenced.
//!
//! Producers need a leader with space, and a follower without space blocks commits until it leaves the ISR.
//! The broker therefore asks to be fenced until it has space again. It does not if it is the only replica
//! with all committed records, because those can still be read, or if offset commits would then fail.

use controller::{ClusterImage, INTERNAL_TOPICS};
use model::BrokerId;
use model::config::{ElectionConfig, Overrides};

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

/// Whether a partition of a coordinator has fewer than `min.insync.replicas` without this broker. Disks with
/// the same load fill up together, and the consumers of such a cluster must still commit offsets.
pub fn coordinators_need(image: &ClusterImage, me: BrokerId, given: &Overrides) -> bool {
    INTERNAL_TOPICS.iter().filter_map(|name| image.topic_named(name)).any(|topic| {
        let min = ElectionConfig::resolve(&image.layers(&topic.name, me, given)).min_insync_replicas as usize;
        topic.partitions.values().filter(|partition| partition.is_replica(me)).any(|partition| {
            partition.isr.iter().filter(|id| **id != me).count() < min.min(partition.min_isr_cap())
                && partition.replicas.len() > 1
        })
    })
}

#[cfg(test)]
#[path = "disk_fencing_test.rs"]
mod tests;
