//! The cluster metadata on a broker's disk, as the simulator reads it before a process starts.

use crate::checkers::Batch;
use model::{LeaderEpoch, Offset};
use records::metadata::MetadataRecord;

/// One node's metadata log and snapshots, as read from its disk.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Metadata {
    /// The epoch in `quorum-state`; `None` if the file does not exist.
    pub epoch: Option<LeaderEpoch>,
    /// The log start offset.
    pub start: Offset,
    /// The log's batches, from its start.
    pub batches: Vec<Batch>,
    /// The records of each batch; empty for a control batch.
    pub records: Vec<Vec<MetadataRecord>>,
    /// Complete snapshots, ordered by end offset.
    pub snapshots: Vec<Snapshot>,
}

/// A snapshot.
#[derive(Clone, Debug, PartialEq)]
pub struct Snapshot {
    /// One past the offset of the last record that the snapshot covers.
    pub end: Offset,
    /// That record's epoch.
    pub epoch: LeaderEpoch,
    /// The snapshot's records.
    pub records: Vec<MetadataRecord>,
}

impl Metadata {
    /// The records between two offsets, each with its offset; `None` if the log lacks any of them.
    pub fn between(&self, from: Offset, to: Offset) -> Option<Vec<(Offset, &MetadataRecord)>> {
        let mut next = from;
        let mut found = Vec::new();
        for (batch, records) in self.batches.iter().zip(&self.records) {
            if batch.base < from || batch.end > to {
                continue;
            }
            if batch.base != next {
                return None;
            }
            next = batch.end;
            found.extend((batch.base.0..).map(Offset).zip(records));
        }
        (next == to).then_some(found)
    }
}
