//! The `.tidemark-incomplete` file: the replicas that were discarded or rolled back, and that the controller
//! may still count as complete. The broker reports them before it is unfenced, and then removes the file.
//!
//! It has one partition directory's name in each line. An empty file, which needs no disk space, stands for
//! all replicas, and so does a corrupt one.

use super::Directory;
use crate::PartitionName;
use crate::checkpoint::{CheckpointError, non_retriable, read_text, replace};
use bytes::Bytes;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeSet;
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".tidemark-incomplete";

/// The replicas that the broker has to report as incomplete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncompleteReplicas {
    /// All replicas of the broker, including those that have no directory.
    All,
    /// The replicas of these partitions.
    Listed(BTreeSet<PartitionName>),
}

impl IncompleteReplicas {
    /// Whether the replica of a partition is incomplete.
    pub fn contains(&self, name: &PartitionName) -> bool {
        match self {
            IncompleteReplicas::All => true,
            IncompleteReplicas::Listed(names) => names.contains(name),
        }
    }
}

async fn read<D: Disk>(disk: &D) -> Result<Option<IncompleteReplicas>, DiskError> {
    let names: Option<BTreeSet<PartitionName>> = match read_text(disk, Path::new(FILE)).await {
        Ok(None) => return Ok(None),
        Ok(Some(text)) if text.ends_with('\n') => text.lines().map(PartitionName::from_dir).collect(),
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => return Err(error),
        Ok(Some(_)) | Err(_) => None,
    };
    Ok(Some(names.map_or(IncompleteReplicas::All, IncompleteReplicas::Listed)))
}

/// Durably adds a partition.
pub(crate) async fn add<D: Disk>(disk: &D, name: &PartitionName) -> Result<(), DiskError> {
    record_incomplete(disk, std::slice::from_ref(name)).await
}

/// Durably adds partitions to the incomplete replicas of the log directory `disk`.
pub async fn record_incomplete<D: Disk>(disk: &D, added: &[PartitionName]) -> Result<(), DiskError> {
    let mut names = match read(disk).await? {
        Some(IncompleteReplicas::All) => return Ok(()),
        Some(IncompleteReplicas::Listed(names)) => names,
        None => BTreeSet::new(),
    };
    names.extend(added.iter().cloned());
    let content: String = names.iter().map(|name| name.to_string() + "\n").collect();
    replace(disk, Path::new(""), FILE, Bytes::from(content)).await
}

impl<D: Disk> Directory<D> {
    /// The replicas that the broker has yet to report, if there are any.
    pub async fn incomplete_replicas(&self) -> Result<Option<IncompleteReplicas>, DiskError> {
        read(&self.disk).await
    }

    /// Durably records that all replicas are incomplete.
    pub async fn record_rollback(&self) -> Result<(), DiskError> {
        let file = self.disk.open(Path::new(FILE), OpenMode::Truncate).await?;
        file.sync().await.map_err(non_retriable)?;
        self.disk.sync_dir(Path::new("")).await.map_err(non_retriable)
    }

    /// Durably records that the broker has reported the incomplete replicas.
    pub async fn record_reported(&self) -> Result<(), DiskError> {
        match self.disk.remove_file(Path::new(FILE)).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
            Ok(()) => self.disk.sync_dir(Path::new("")).await.map_err(non_retriable),
        }
    }
}

#[cfg(test)]
#[path = "incomplete_test.rs"]
mod tests;
