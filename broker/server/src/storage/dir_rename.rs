//! Durable renames of partition directories for deletion or quarantine, which free the partition's directory
//! name.
//!
//! The partition's checkpoint entries are removed first, because they would otherwise apply to the next log
//! of that name. Every operation can be interrupted and repeated.

use super::checkpoints::Checkpoints;
use log::{Aside, CheckpointError, PartitionName, kept_of, partition_metadata};
use model::{TopicId, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind};
use std::collections::BTreeSet;
use std::path::Path;
use tracing::{info, warn};

/// The topic that a partition directory belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The directory or its `partition.metadata` does not exist, so nothing was ever written to the log.
    Nobody,
    /// The topic with this ID.
    Topic(TopicId),
    /// `partition.metadata` is unreadable or malformed.
    Unknown(CheckpointError),
}

/// Reads which topic the directory of `name` belongs to.
pub async fn owner<D: Disk>(disk: &D, name: &PartitionName) -> Result<Owner, DiskError> {
    match partition_metadata::read(disk, &name.dir()).await {
        Ok(Some(topic)) => Ok(Owner::Topic(topic)),
        Ok(None) => Ok(Owner::Nobody),
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        Err(why) => {
            warn!(%why, "nobody can tell whose a directory is");
            Ok(Owner::Unknown(why))
        }
    }
}

/// Renames the directories of the partitions `names` that exist. Their logs must be closed. The renames are
/// durable when this returns.
pub async fn set_aside<D: Disk>(
    disk: &D,
    checkpoints: &Checkpoints,
    names: Vec<PartitionName>,
    why: Aside,
) -> Result<(), DiskError> {
    if names.is_empty() {
        return Ok(());
    }
    let mut dirs = dirs(disk).await?;
    let names: Vec<PartitionName> =
        names.into_iter().filter(|name| dirs.contains(&name.to_string())).collect();
    if names.is_empty() {
        return Ok(());
    }
    checkpoints.forget(names.clone()).await?;
    for name in names {
        let aside = free_name(&dirs, &name, why);
        match why {
            Aside::Deleted => info!(dir = %name, aside, "a partition's directory is to be removed"),
            Aside::Stray => warn!(dir = %name, aside, "a directory of no known topic is set aside"),
            Aside::Damaged => warn!(dir = %name, aside, "a damaged log is set aside, to be copied anew"),
        }
        match disk.rename(&name.dir(), Path::new(&aside)).await {
            Err(error) if error.kind != DiskErrorKind::NotFound => return Err(error),
            _ => drop(dirs.insert(aside)),
        }
    }
    disk.sync_dir(Path::new("")).await
}

/// Whether the log of `name` may be quarantined: the disk has space for a second copy, and the partition has
/// no quarantined log yet. Otherwise a disk that corrupts every copy would fill up with them.
pub async fn may_keep<D: Disk>(disk: &D, name: &PartitionName) -> Result<bool, DiskError> {
    if dirs(disk).await?.contains(&aside_name(name, 1, Aside::Damaged)) {
        return Ok(false);
    }
    let len = |entry: &Entry| match entry.kind {
        EntryKind::File { len } => len,
        EntryKind::Dir => 0,
    };
    let bytes: u64 = disk.list(&name.dir()).await?.iter().map(len).sum();
    Ok(disk.free().await? > bytes)
}

/// Number of quarantined logs whose partition has a new directory.
pub async fn kept<D: Disk>(disk: &D) -> Result<usize, DiskError> {
    let dirs = dirs(disk).await?;
    let is_copied = |dir: &&String| kept_of(dir).is_some_and(|partition| dirs.contains(partition));
    Ok(dirs.iter().filter(is_copied).count())
}

/// The names of all directories in the data directory.
pub async fn dirs<D: Disk>(disk: &D) -> Result<BTreeSet<String>, DiskError> {
    let entries = disk.list(Path::new("")).await?;
    Ok(entries.into_iter().filter(|entry| entry.kind == EntryKind::Dir).map(|entry| entry.name).collect())
}

/// An unused directory name. An earlier renamed directory of the same partition may still exist.
fn free_name(taken: &BTreeSet<String>, name: &PartitionName, why: Aside) -> String {
    let mut candidates = (1..).map(|number| aside_name(name, number, why));
    candidates.find(|aside| !taken.contains(aside)).expect("more numbers than directories")
}

fn aside_name(name: &PartitionName, number: u128, why: Aside) -> String {
    name.aside_dir(Uuid(number.to_be_bytes()), why).to_string_lossy().into_owned()
}
