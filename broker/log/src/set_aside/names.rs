//! The names of the directories, which are their only stored state.

use crate::names::{DELETED_DIR, PartitionName, STRAY_DIR, stray_dir_partition};
use model::Offset;
use std::collections::BTreeSet;

/// What a directory holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AsideKind {
    /// Records that the leader lacks, some of which were committed.
    Committed,
    /// Records that the leader lacks, and that this replica did not know to be committed.
    Unconfirmed,
    /// The log of a removed replica, which has not been compared with the leader's yet.
    Removed {
        /// The replica's last known high watermark.
        high_watermark: Offset,
    },
    /// An unfinished copy of records that the replica still has.
    Partial,
}

/// The parts of a directory's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AsideName {
    /// The partition. A long topic name is shortened.
    pub partition: PartitionName,
    /// What the directory holds.
    pub kind: AsideKind,
    /// The wall-clock time of its creation, in milliseconds since the Unix epoch.
    pub time_ms: u64,
}

impl AsideName {
    /// Parses a directory's name. Returns `None` for all other directories, including other strays.
    pub fn parse(dir: &str) -> Option<AsideName> {
        let partition = stray_dir_partition(dir)?;
        let fields = Vec::from_iter(dir[partition.len() + 1..].strip_suffix(STRAY_DIR)?.split('-'));
        let kind = match fields[..] {
            ["committed", _] => AsideKind::Committed,
            ["unconfirmed", _] => AsideKind::Unconfirmed,
            ["removed", _, offset] => AsideKind::Removed { high_watermark: Offset(offset.parse().ok()?) },
            ["partial", _] => AsideKind::Partial,
            _ => return None,
        };
        let name = AsideName {
            partition: PartitionName::from_dir(partition)?,
            kind,
            time_ms: fields[1].parse().ok()?,
        };
        (name.dir() == dir).then_some(name)
    }

    /// The directory's name.
    pub fn dir(&self) -> String {
        self.with_suffix(STRAY_DIR)
    }

    /// The name under which the directory is deleted.
    pub fn deleted_dir(&self) -> String {
        self.with_suffix(DELETED_DIR)
    }

    /// Raises the time until neither name is in `taken`, and adds the directory's name to it.
    pub fn reserve(mut self, taken: &mut BTreeSet<String>) -> AsideName {
        while taken.contains(&self.deleted_dir()) || !taken.insert(self.dir()) {
            self.time_ms += 1;
        }
        self
    }

    fn with_suffix(&self, suffix: &str) -> String {
        let time_ms = self.time_ms;
        let unique = match self.kind {
            AsideKind::Committed => format!("committed-{time_ms}"),
            AsideKind::Unconfirmed => format!("unconfirmed-{time_ms}"),
            AsideKind::Removed { high_watermark } => format!("removed-{time_ms}-{}", high_watermark.0.max(0)),
            AsideKind::Partial => format!("partial-{time_ms}"),
        };
        // Both names must shorten a long topic name alike, so both are derived from the longer suffix.
        let longer = self.partition.dir_with(&unique, DELETED_DIR);
        format!("{}{suffix}", &longer[..longer.len() - DELETED_DIR.len()])
    }
}
