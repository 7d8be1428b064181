//! Offline and cordoned log directories, and the directories of replicas that may be incomplete.
//!
//! A replica counts as a copy only in the directory of its partition record (KIP-858). That directory is
//! offline after the broker's disk was replaced, and LOST or [`OUTDATED`] after the broker's report
//! (`lost_replicas`). It stays so through restarts, until the leader adds the replica to the ISR or a log
//! comparison elects it.
//!
//! A directory is also offline after its broker has reported it as failed, full or hung. Its replicas leave
//! the ISR like those of a fenced broker, and may stay in the ELR. They count as copies again when the broker
//! registers with that directory, in the same incarnation or a later one.

use crate::features;
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::snapshot::directory_ids;
use crate::image::topic::Partition;
use crate::partitions::election::{self, Event};
use crate::settings::Settings;
use model::{BrokerId, DirectoryId, Uuid};
use records::metadata::{BrokerRegistrationChangeRecord, MetadataRecord};
use std::collections::BTreeSet;

/// The directory of a replica that may have been discarded or rolled back. Unlike a corrupt log, its log need
/// not be a prefix of what it had. No broker has this ID, so Kafka and earlier releases see a replaced disk.
pub(crate) const OUTDATED: DirectoryId = DirectoryId(Uuid(*b"tidemark-old-log"));

/// Whether a recorded directory is a mark that has replaced the real one.
pub fn marks_incomplete_replica(directory: DirectoryId) -> bool {
    directory == DirectoryId::LOST || directory == OUTDATED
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

/// The records that take a broker's `offline` directories out of its registration, unless none would remain.
/// The partitions come first, so that no prefix has a leader in an offline directory.
pub(crate) fn take_offline(
    image: &ClusterImage,
    broker: &Broker,
    offline: &[DirectoryId],
    settings: &Settings,
) -> Vec<MetadataRecord> {
    let (removed, online): (Vec<_>, Vec<_>) = broker.directories.iter().partition(|it| offline.contains(it));
    if removed.is_empty() || online.is_empty() {
        return Vec::new();
    }
    let mut records = election::changes(image, Event::DirectoriesOffline(broker.id, &online), settings);
    records.push(
        BrokerRegistrationChangeRecord { log_dirs: directory_ids(&online), ..change_of(broker) }.into(),
    );
    records
}

/// The record that sets a broker's cordoned directories, if they change and `metadata.version` has them.
pub(crate) fn cordon(
    image: &ClusterImage,
    broker: &Broker,
    cordoned: &[DirectoryId],
) -> Option<MetadataRecord> {
    let (mut before, mut after) = (BTreeSet::new(), BTreeSet::new());
    before.extend(broker.cordoned.iter().flatten().map(|directory| directory.0));
    after.extend(cordoned.iter().map(|directory| directory.0));
    (before != after && has_cordons(image)).then(|| {
        let cordoned_log_dirs = Some(after.into_iter().collect());
        BrokerRegistrationChangeRecord { cordoned_log_dirs, ..change_of(broker) }.into()
    })
}

/// Whether the records of the finalized `metadata.version` can hold cordoned directories.
pub(crate) fn has_cordons(image: &ClusterImage) -> bool {
    image.feature_level(features::METADATA_VERSION) >= features::METADATA_VERSION_4_3
}

fn change_of(broker: &Broker) -> BrokerRegistrationChangeRecord {
    BrokerRegistrationChangeRecord {
        broker_id: broker.id.0,
        broker_epoch: broker.epoch.0,
        ..BrokerRegistrationChangeRecord::default()
    }
}

#[cfg(test)]
#[path = "directories_test.rs"]
mod tests;

#[cfg(test)]
#[path = "directories_prop.rs"]
mod properties;
