//! The fault `damage`, which changes a file after its fsync.

#![allow(missing_docs, reason = "the names of most variants say all")]

use super::{Action, Scenario};
use serde::{Deserialize, Serialize};

/// What happens to the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    FlipBit,
    ZeroEnd,
    Shorten,
    /// Half of the closed segments lose their indexes and their producer snapshot too.
    Delete,
    /// The reads of one sector fail.
    BadSector,
    /// The file returns as it was some seconds earlier, even if the broker has removed it since.
    Restore,
}

/// A kind of file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DamagedFile {
    ClosedSegment,
    ActiveSegment,
    /// An offset index or a time index.
    Index,
    TransactionIndex,
    ProducerSnapshot,
    LeaderEpochs,
    PartitionMetadata,
    SegmentList,
    /// A checkpoint or marker file of the log directory.
    Checkpoint,
    /// Any file in the directory of the metadata log.
    MetadataLog,
}

/// What else happens to the partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Extent {
    #[default]
    OneReplica,
    /// The operator discards the replica during its repair.
    Discarded,
    /// Each other replica gets such damage too, at other offsets.
    EachReplica,
    /// Every replica loses the same batch of a closed segment, so the operator has to salvage the log.
    AllCopies,
}

/// One damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Damage {
    pub change: Change,
    pub file: DamagedFile,
    #[serde(default)]
    pub extent: Extent,
}

impl Scenario {
    /// Whether a fault changes single files, or replaces a node's disks with an earlier copy.
    pub fn has_damage(&self) -> bool {
        self.faults
            .iter()
            .any(|fault| matches!(fault.action, Action::Damage { .. } | Action::RollBack { .. }))
    }
}
