//! Updates the directory of replicas when a broker returns with a replaced disk.
//!
//! A replica can lead only from the directory in its partition record (KIP-858). A broker with several
//! directories reports where it placed a replica, but for a broker with one the controller already knows.
//! Without this update, a rebuilt replica would be in sync but could never lead, and a partition that lost
//! its other replicas would stay leaderless.
//!
//! A replica that could be elected for its old data (an ISR or ELR member, or the last leader) keeps its old
//! directory, because the new one lacks that data. Its directory is updated when the leader adds it to the
//! ISR again.

use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::snapshot::directory_ids;
use crate::image::topic::Partition;
use model::{BrokerId, DirectoryId, Offset, PartitionKey};
use records::metadata::{MetadataRecord, PartitionChangeRecord};

/// The records that move a registering broker's replicas out of directories that it no longer has. They
/// follow the records in `before`, which start at `next` and remove the broker from ISRs and ELRs.
pub(crate) fn moves(
    image: &ClusterImage,
    before: &[MetadataRecord],
    next: Offset,
    broker: &Broker,
) -> Vec<MetadataRecord> {
    if image.replicas_on(broker.id) == 0 {
        return Vec::new();
    }
    let mut image = image.clone();
    for (record, at) in before.iter().zip(0..) {
        image.replay(next.plus(at), record).expect("generated records can be replayed");
    }
    let mut records = Vec::new();
    for topic in image.topics() {
        for (index, partition) in &topic.partitions {
            let change = moved(topic.key(*index), partition, broker);
            records.extend(change.map(MetadataRecord::PartitionChange));
        }
    }
    records
}

fn moved(key: PartitionKey, partition: &Partition, broker: &Broker) -> Option<PartitionChangeRecord> {
    let candidate_sets = [&partition.isr, &partition.elr, &partition.last_known_elr];
    if candidate_sets.iter().any(|ids| ids.contains(&broker.id)) {
        return None;
    }
    Some(PartitionChangeRecord {
        topic_id: key.topic.0,
        partition_id: key.index.0,
        directories: Some(directory_ids(&current_directories(partition, |id| {
            (id == broker.id).then_some(broker)
        })?)),
        ..PartitionChangeRecord::default()
    })
}

/// A partition's directories, with each missing one replaced by its broker's default. Only brokers that
/// `broker` returns are considered. Returns `None` if nothing changes.
pub(crate) fn current_directories<'a>(
    partition: &Partition,
    broker: impl Fn(BrokerId) -> Option<&'a Broker>,
) -> Option<Vec<DirectoryId>> {
    let current = |(id, directory): (&BrokerId, &DirectoryId)| match broker(*id) {
        Some(broker) if !broker.has_online(Some(*directory)) => broker.default_directory(),
        _ => *directory,
    };
    let directories: Vec<_> = partition.replicas.iter().zip(&partition.directories).map(current).collect();
    (directories != partition.directories).then_some(directories)
}
