//! The table from evidence to action. The start, reads, the scrub, the repair and `log verify` each find
//! defects in their own way, and [`action`] alone decides what follows from one.
//!
//! | defect | in fsynced data | after a kill | after a power loss |
//! |---|---|---|---|
//! | the file is missing, or differs from the list | replace the segment | replace the suffix | truncate |
//! | an invalid or unreadable batch | replace the batches | replace the suffix | truncate |
//! | the log ends with part of a batch | replace the batches | truncate | truncate |
//! | a gap or another epoch, without a digest | compare with the replicas | replace the suffix | truncate |
//! | an invalid index | rebuild it | rebuild it | rebuild it |
//! | another segment covers its offsets | set it aside | set it aside | set it aside |
//!
//! A defect below the log start offset is ignored. If a start needs the damaged batches to open the log, the
//! replica replaces the suffix instead.

use crate::Recovery;
use model::Offset;

/// What is wrong with a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// The segment list has it, but its file is missing.
    Missing,
    /// Its size or the checksum of its batch headers differs from the segment list.
    OtherContent,
    /// A batch is unreadable, malformed or out of order, or its checksum does not match.
    InvalidBatch,
    /// The last segment ends with a prefix of one batch.
    PartialWrite,
    /// Its batches end before the next segment, and neither compaction nor a listed checksum explains that.
    Gap,
    /// A batch's leader epoch differs from the checkpoint, and no listed checksum shows which is right.
    OtherEpoch,
    /// Its offset index or time index is missing or unreadable, or does not match its batches.
    InvalidIndex,
    /// Another segment has replaced it, and covers its offsets.
    Overlap,
}

/// What is known about the writes of the records that have a defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// They are below the log start offset.
    Deleted,
    /// They were fsynced.
    Fsynced,
    /// The process was killed before their fsync, and the page cache has kept every completed write.
    AfterKill,
    /// A power loss may have torn, reordered or dropped them.
    AfterPowerLoss,
}

/// What follows from a defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Nothing, because retention removes the files.
    Ignore,
    /// The crash explains it, and recovery ends the log there.
    Truncate,
    /// The file is renamed to `*.corrupt`.
    SetAside,
    /// The indexes are rebuilt from the batches.
    RebuildIndexes,
    /// It may be harmless, so the other replicas decide. Meanwhile consumers get only the batches around it.
    Compare,
    /// Reads return only batches that they have verified. The others come from another replica.
    ReplaceBatches,
    /// Even valid batches may be the wrong ones, so all reads fail until the segment is replaced.
    ReplaceSegment,
    /// The log's end is unknown, so it stays closed until it may continue from its valid prefix.
    ReplaceSuffix,
}

/// The table.
pub fn action(defect: Defect, place: Place) -> Action {
    use {Defect::*, Place::*};
    match (defect, place) {
        (_, Deleted) => Action::Ignore,
        (Overlap, _) => Action::SetAside,
        (InvalidIndex, _) => Action::RebuildIndexes,
        (Gap | OtherEpoch, Fsynced) => Action::Compare,
        (InvalidBatch | PartialWrite, Fsynced) => Action::ReplaceBatches,
        (Missing | OtherContent, Fsynced) => Action::ReplaceSegment,
        (PartialWrite, AfterKill) | (_, AfterPowerLoss) => Action::Truncate,
        (_, AfterKill) => Action::ReplaceSuffix,
    }
}

/// Whether a log that begins after its checkpointed start offset has lost segments. Apache Kafka omits most
/// entries. It also deletes segments before it writes the checkpoint, as does a broker on a full disk. A
/// clean shutdown makes up for that, and no broker deletes `partition.metadata`.
pub fn is_log_start_exact(has_entry: bool, is_clean: bool, has_topic_id: bool) -> bool {
    has_entry && (is_clean || !has_topic_id)
}

impl Place {
    /// The place of the records from `offset` on, in a log that is about to be opened.
    pub(crate) fn of(offset: Offset, recovery: &Recovery) -> Place {
        match recovery {
            _ if offset < recovery.recovery_point => Place::Fsynced,
            Recovery { killed: true, .. } => Place::AfterKill,
            _ => Place::AfterPowerLoss,
        }
    }

    /// The place of an fsynced segment that ends at `end`.
    pub(crate) fn of_segment(end: Offset, log_start: Offset) -> Place {
        if end <= log_start { Place::Deleted } else { Place::Fsynced }
    }
}

impl Defect {
    pub(crate) const ALL: [Defect; 8] = [
        Defect::Missing,
        Defect::OtherContent,
        Defect::InvalidBatch,
        Defect::PartialWrite,
        Defect::Gap,
        Defect::OtherEpoch,
        Defect::InvalidIndex,
        Defect::Overlap,
    ];

    /// Its name in the segment list and in log messages.
    pub fn name(self) -> &'static str {
        match self {
            Defect::Missing => "missing",
            Defect::OtherContent => "other-content",
            Defect::InvalidBatch => "invalid-batch",
            Defect::PartialWrite => "partial-write",
            Defect::Gap => "gap",
            Defect::OtherEpoch => "other-epoch",
            Defect::InvalidIndex => "invalid-index",
            Defect::Overlap => "overlap",
        }
    }
}

#[cfg(test)]
#[path = "evidence_test.rs"]
mod tests;
