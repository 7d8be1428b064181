//! File and directory names, identical to Kafka's (`LogFileUtils`, `LocalLog.logDirName`).

use model::{LeaderEpoch, Offset, PartitionIndex, SnapshotId, Uuid};
use std::fmt;
use std::path::{Path, PathBuf};

/// A segment's record batches.
pub(crate) const LOG: &str = ".log";
/// A segment's sparse map from offset to position.
pub(crate) const OFFSET_INDEX: &str = ".index";
/// A segment's sparse map from timestamp to offset.
pub(crate) const TIME_INDEX: &str = ".timeindex";
/// A segment's aborted transactions.
pub(crate) const TRANSACTION_INDEX: &str = ".txnindex";
/// A snapshot of the producer state below an offset.
pub(crate) const PRODUCERS: &str = ".snapshot";
/// A file that recovery or the cleaner is writing. Kafka also deletes such files at startup.
pub(crate) const CLEANED: &str = ".cleaned";
/// A checkpoint being written.
pub(crate) const TEMPORARY: &str = ".tmp";
/// The marker of a pending reset to an empty log at this offset. See `reset`.
pub(crate) const RESET_MARKER: &str = ".start-over";
/// A file that Kafka was about to delete.
pub(crate) const DELETED: &str = ".deleted";
/// A file of a compacted segment that is about to replace other segments.
pub(crate) const SWAP: &str = ".swap";
/// A directory that is to be removed.
pub(crate) const DELETED_DIR: &str = "-delete";
/// A stray directory, which is unused but kept for the operator. Apache Kafka also ignores it.
pub(crate) const STRAY_DIR: &str = "-stray";
/// The unfinished copy of a replica that is moving to this log directory.
const FUTURE_DIR: &str = "-future";

/// Maximum length of a file name in bytes.
const FILE_NAME_MAX: usize = 255;

/// The path of a file of the segment with base offset `base`.
pub(crate) fn segment_file(dir: &Path, base: Offset, suffix: &str) -> PathBuf {
    dir.join(format!("{:020}{suffix}", base.0))
}

/// The kind of a file in a partition's directory, according to its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileName {
    /// The segment with this base offset.
    Log(Offset),
    /// Offset index of the segment at this offset.
    OffsetIndex(Offset),
    /// Time index of the segment at this offset.
    TimeIndex(Offset),
    /// The producer snapshot at this offset.
    Producers(Offset),
    /// The marker of a pending reset to this offset.
    ResetMarker(Offset),
    /// An unreferenced file left by an interrupted operation.
    Leftover,
    /// Any other file.
    Other,
}

impl FileName {
    /// Classifies a name.
    pub(crate) fn parse(name: &str) -> FileName {
        if name == crate::segment_list::FILE {
            return FileName::Other;
        }
        if name.ends_with(CLEANED) || name.ends_with(TEMPORARY) || name.ends_with(DELETED) {
            return FileName::Leftover;
        }
        let base = |suffix| name.strip_suffix(suffix).and_then(base_offset);
        if let Some(base) = base(LOG) {
            return FileName::Log(base);
        }
        if let Some(base) = base(OFFSET_INDEX) {
            return FileName::OffsetIndex(base);
        }
        if let Some(base) = base(TIME_INDEX) {
            return FileName::TimeIndex(base);
        }
        if let Some(end) = base(PRODUCERS) {
            return FileName::Producers(end);
        }
        if let Some(base) = base(RESET_MARKER) {
            return FileName::ResetMarker(base);
        }
        FileName::Other
    }
}

/// The offset that a file's name begins with.
pub(crate) fn first_offset(name: &str) -> Option<Offset> {
    name.get(..20).and_then(base_offset)
}

fn base_offset(digits: &str) -> Option<Offset> {
    if digits.len() != 20 || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    digits.parse().ok().map(Offset)
}

/// The file of a snapshot (Kafka's `Snapshots`).
pub(crate) fn snapshot_file(dir: &Path, id: SnapshotId, suffix: &str) -> PathBuf {
    dir.join(format!("{:020}-{:010}{suffix}", id.end.0, id.epoch.0))
}

/// Parses a snapshot's file name without its suffix.
pub(crate) fn snapshot_id(name: &str) -> Option<SnapshotId> {
    let (end, epoch) = name.split_once('-')?;
    let digits = epoch.len() == 10 && epoch.bytes().all(|b| b.is_ascii_digit());
    let epoch = digits.then(|| epoch.parse().ok()).flatten()?;
    Some(SnapshotId { end: base_offset(end)?, epoch: LeaderEpoch(epoch) })
}

/// The reason why a partition's directory is renamed and taken out of use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenameReason {
    /// Its topic or this replica was deleted. The directory will be removed.
    Deleted,
    /// It belongs to no known topic. The directory is kept for the operator.
    Stray,
    /// Its log is corrupt, and other replicas have all of its records. The directory is kept.
    Damaged,
}

/// Whether `name` is a partition directory that was renamed for deletion.
pub fn is_deleted_dir(name: &str) -> bool {
    name.ends_with(DELETED_DIR)
}

/// The original name of a stray partition directory. A long topic name may be shortened.
pub fn stray_dir_partition(name: &str) -> Option<&str> {
    let (partition, _) = name.strip_suffix(STRAY_DIR)?.rsplit_once('.')?;
    Some(partition)
}

/// A topic name and partition index, which identify a partition in directory names and checkpoint files.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionName {
    /// The topic's name.
    pub topic: String,
    /// The partition's number.
    pub index: PartitionIndex,
}

impl PartitionName {
    /// The name of the metadata log.
    pub fn metadata() -> PartitionName {
        PartitionName::new(crate::offline::METADATA_TOPIC, PartitionIndex(0))
    }

    /// Creates a partition name.
    pub fn new(topic: impl Into<String>, index: PartitionIndex) -> PartitionName {
        PartitionName { topic: topic.into(), index }
    }

    /// Its directory within the data directory: `topic-0`.
    pub fn dir(&self) -> PathBuf {
        PathBuf::from(self.to_string())
    }

    /// The directory's name after it is taken out of use: `topic-0.<32 hexadecimal digits>-delete`, or
    /// `-stray`. `unique` distinguishes directories of the same partition. A long topic name is shortened to
    /// fit the file name limit.
    pub fn renamed_dir(&self, unique: Uuid, reason: RenameReason) -> PathBuf {
        let suffix = match reason {
            RenameReason::Deleted => DELETED_DIR,
            RenameReason::Stray | RenameReason::Damaged => STRAY_DIR,
        };
        PathBuf::from(self.dir_with(&format!("{:032x}", u128::from_be_bytes(unique.0)), suffix))
    }

    /// The directory of its copy while it moves to another log directory:
    /// `topic-0.<32 hexadecimal digits>-future`.
    pub fn future_dir(&self, unique: Uuid) -> PathBuf {
        PathBuf::from(self.dir_with(&format!("{:032x}", u128::from_be_bytes(unique.0)), FUTURE_DIR))
    }

    /// Parses the name that [`PartitionName::future_dir`] returns.
    pub fn from_future_dir(name: &str) -> Option<PartitionName> {
        PartitionName::from_dir(name.strip_suffix(FUTURE_DIR)?.rsplit_once('.')?.0)
    }

    /// The name `topic-0.<unique><suffix>`, with the topic's name shortened as necessary.
    pub(crate) fn dir_with(&self, unique: &str, suffix: &str) -> String {
        let rest = format!("-{}.{unique}{suffix}", self.index);
        // A topic's name is ASCII.
        let topic = self.topic.get(..self.topic.len().min(FILE_NAME_MAX - rest.len())).unwrap_or_default();
        format!("{topic}{rest}")
    }

    /// Parses a partition's directory name. Returns `None` for other directories, including deleted, future
    /// and stray ones.
    pub fn from_dir(name: &str) -> Option<PartitionName> {
        if is_deleted_dir(name) || name.ends_with(FUTURE_DIR) || name.ends_with(STRAY_DIR) {
            return None;
        }
        let (topic, index) = name.rsplit_once('-')?;
        if topic.is_empty() || index.is_empty() || !index.bytes().all(|b| b.is_ascii_digit()) {
            return None;
        }
        Some(PartitionName::new(topic, PartitionIndex(index.parse().ok()?)))
    }
}

impl fmt::Display for PartitionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

#[cfg(test)]
#[path = "names_test.rs"]
mod tests;
