//! The directories of replicas that may be incomplete.
//!
//! A replica counts as a copy only in the directory of its partition record (KIP-858). That directory is
//! offline after the broker's disk was replaced, and LOST or [`OUTDATED`] after the broker's report
//! (`lost_replicas`). It stays so through restarts, until the leader adds the replica to the ISR or a log
//! comparison elects it.

use crate::image::broker::Broker;
use crate::image::topic::Partition;
use model::{BrokerId, DirectoryId, Uuid};

/// The directory of a replica that may have been discarded or rolled back. Unlike a corrupt log, its log need
/// not be a prefix of what it had. No broker has this ID, so Kafka and earlier releases see a replaced disk.
pub(crate) const OUTDATED: DirectoryId = DirectoryId(Uuid(*b"tidemark-old-log"));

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
