//! What one directory of a node holds, for the checks that span the node's directories.

use super::metadata::{self, METADATA_TOPIC, Replicas};
use crate::{MetaProperties, PartitionName};
use runtime::{Disk, DiskError, EntryKind};
use std::collections::BTreeSet;
use std::path::Path;

/// The identity and the logs of a formatted directory.
#[derive(Debug)]
pub struct Contents {
    /// Its `meta.properties`.
    pub meta: MetaProperties,
    /// The partitions that have a directory in it.
    pub logs: BTreeSet<PartitionName>,
    /// What its metadata log says, if it has one that can be read.
    pub replicas: Option<Replicas>,
}

impl Contents {
    /// `None` if the directory is unreadable or has no valid identity. A verification reports the cause.
    pub async fn read<D: Disk>(disk: &D) -> Option<Contents> {
        let meta = MetaProperties::read(disk).await.ok()??;
        let names = subdirectories(disk).await.ok()?;
        let logs: BTreeSet<_> = names.iter().filter_map(|name| PartitionName::from_dir(name)).collect();
        let replicas = match logs.iter().any(|name| name.topic == METADATA_TOPIC) {
            true => metadata::read_replicas(disk, Some(meta.node)).await.ok(),
            false => None,
        };
        Some(Contents { meta, logs, replicas })
    }

    /// Whether `other` is another directory of the same node. A copy of this directory is not.
    pub fn is_beside(&self, other: &Contents) -> bool {
        let (own, other) = (&self.meta, &other.meta);
        own.cluster == other.cluster && own.node == other.node && own.directory != other.directory
    }
}

pub(super) async fn subdirectories<D: Disk>(disk: &D) -> Result<Vec<String>, DiskError> {
    let listing = disk.list(Path::new("")).await?;
    Ok(listing.into_iter().filter(|entry| entry.kind == EntryKind::Dir).map(|entry| entry.name).collect())
}

/// The partition of a directory named `topic-0.<unique>-future`: the unfinished copy of a move.
pub fn future_partition(name: &Path) -> Option<PartitionName> {
    PartitionName::from_dir(name.to_str()?.strip_suffix("-future")?.rsplit_once('.')?.0)
}
