//! The `partition.metadata` file, which holds the topic ID of a partition's directory (KIP-516).
//!
//! It is written before the first record. It distinguishes the leftovers of a deleted topic from a new topic
//! with the same name. A third line, which Kafka ignores, names the partition, so that a directory under
//! another partition's name is noticed.
//!
//! ```text
//! version: 0
//! topic_id: 4KxO0tFoTvGBqnfwlKnXLw
//! partition: orders-3
//! ```

use crate::PartitionName;
use crate::checkpoint::{CheckpointError, malformed, read_text, replace};
use bytes::Bytes;
use model::{TopicId, Uuid};
use runtime::{Disk, DiskError};
use std::path::Path;

/// The file's name in the partition's directory.
pub(crate) const FILE: &str = "partition.metadata";

/// The content of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionMetadata {
    /// The topic's ID.
    pub topic: TopicId,
    /// The partition. `None` if Kafka or an earlier release has written the file, or if the directory did not
    /// have a partition's name then.
    pub partition: Option<PartitionName>,
}

impl PartitionMetadata {
    /// A description for the operator, if the directory named `name` has the files of another partition.
    pub fn mismatch(&self, name: &PartitionName) -> Option<String> {
        let own = self.partition.as_ref().filter(|own| *own != name)?;
        Some(format!(
            "directory {name} has the files of {own}, as its {FILE} says. Stop the node, and give the \
             directory that name"
        ))
    }
}

/// Writes the topic's id and the directory's name into the directory of a partition, durably.
pub async fn write<D: Disk>(disk: &D, dir: &Path, topic: TopicId) -> Result<(), DiskError> {
    assert_ne!(topic.0, Uuid::ZERO, "the topic ID is zero");
    let name = dir.file_name().and_then(|name| PartitionName::from_dir(name.to_str()?));
    let partition = name.map(|name| format!("\npartition: {name}")).unwrap_or_default();
    replace(disk, dir, FILE, Bytes::from(format!("version: 0\ntopic_id: {topic}{partition}"))).await
}

/// Reads the file; `None` when it is missing.
pub async fn read<D: Disk>(disk: &D, dir: &Path) -> Result<Option<PartitionMetadata>, CheckpointError> {
    let path = dir.join(FILE);
    let Some(text) = read_text(disk, &path).await? else { return Ok(None) };
    match decode(&text) {
        Some(found) => Ok(Some(found)),
        None => Err(malformed(&path, format!("expected a version and a topic ID, found {text:?}"))),
    }
}

fn decode(text: &str) -> Option<PartitionMetadata> {
    let mut lines = text.lines();
    // As in Kafka: a later version may add lines, but keeps these.
    let version: i32 = lines.next()?.strip_prefix("version:")?.trim().parse().ok()?;
    let topic: Uuid = lines.next()?.strip_prefix("topic_id:")?.trim().parse().ok()?;
    let partition = lines.find_map(|line| PartitionName::from_dir(line.strip_prefix("partition:")?.trim()));
    (version >= 0 && topic != Uuid::ZERO).then_some(PartitionMetadata { topic: TopicId(topic), partition })
}

#[cfg(test)]
#[path = "partition_metadata_test.rs"]
mod tests;
