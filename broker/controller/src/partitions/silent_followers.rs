//! Removes a silent broker from the ISRs in which it is a follower, before its session expires.
//!
//! Its leaders can then commit without it. The broker is not fenced: it keeps its leaderships, and its
//! leaders add it to the ISRs again when it fetches. It stays in an ISR in two cases:
//!
//! - Fewer than `min.insync.replicas` members would remain. The leader could still not commit, and would
//!   reject the requests that now only wait. Replicas that are being added do not count.
//! - The leader is silent too. The follower may return first, and must then be able to lead.

use super::election::ElectionRulesCache;
use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::snapshot::broker_ids;
use crate::settings::Settings;
use model::BrokerId;
use records::metadata::{MetadataRecord, PartitionChangeRecord};

/// Shrinks the ISRs. `is_silent` returns whether another broker is silent. The reply is their number.
pub(crate) fn remove(
    image: &ClusterImage,
    follower: BrokerId,
    is_silent: &dyn Fn(BrokerId) -> bool,
    settings: &Settings,
) -> Decision<usize> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let mut records = Vec::new();
    for key in image.partitions_in_sync_on(follower) {
        let topic = image.topic(key.topic).expect("indexed partitions exist");
        let partition = topic.partition(key.index).expect("indexed partitions exist");
        let isr: Vec<BrokerId> = partition.isr.iter().copied().filter(|id| *id != follower).collect();
        let remaining = isr.iter().filter(|id| !partition.adding.contains(id)).count();
        let has_live_leader = partition.leader.is_some_and(|leader| leader != follower && !is_silent(leader));
        if has_live_leader && remaining >= rules.for_topic(topic).min_isr {
            records.push(MetadataRecord::PartitionChange(PartitionChangeRecord {
                topic_id: key.topic.0,
                partition_id: key.index.0,
                isr: Some(broker_ids(&isr)),
                ..PartitionChangeRecord::default()
            }));
        }
    }
    let shrunk = records.len();
    Decision::prefixes(records, shrunk)
}

#[cfg(test)]
#[path = "silent_followers_test.rs"]
mod tests;
