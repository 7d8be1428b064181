//! The voter sets in the metadata log, from `kraft.version` 1 on (KIP-853). A VotersRecord takes effect when
//! it is appended, and a truncation brings the previous one back.

use crate::voters::{ReplicaKey, Voters};
use bytes::Bytes;
use model::{BrokerId, DirectoryId, Offset, Uuid};
use records::batch::{BatchHeader, records, split};
use records::control::{ControlRecord, Voter, VotersRecord};
use std::collections::{BTreeMap, BTreeSet};

/// The VotersRecords of a log and of its snapshot, by offset. Empty at `kraft.version` 0.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct VoterHistory {
    records: BTreeMap<Offset, VotersRecord>,
}

/// A control batch cannot be decoded, or its voter set is empty or has a negative or repeated node ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the metadata has an invalid voter set or control record")]
pub struct InvalidVoters;

impl VoterHistory {
    /// The history in a snapshot that ends at `end`. The snapshot of a formatted directory ends at 0.
    pub fn of_snapshot(end: Offset, record: Option<VotersRecord>) -> Result<VoterHistory, InvalidVoters> {
        let mut history = VoterHistory::default();
        record.map_or(Ok(()), |record| history.insert(Offset(end.0 - 1), record))?;
        Ok(history)
    }

    /// Adds the voter sets in consecutive batches of the log.
    pub fn read(&mut self, batches: &Bytes) -> Result<(), InvalidVoters> {
        for batch in split(batches.clone()) {
            let batch = batch.map_err(|_| InvalidVoters)?;
            if !BatchHeader::parse(&batch).map_err(|_| InvalidVoters)?.is_control() {
                continue;
            }
            for record in records(&batch) {
                let record = record.map_err(|_| InvalidVoters)?;
                if let ControlRecord::Voters(voters) =
                    ControlRecord::decode(&record).map_err(|_| InvalidVoters)?
                {
                    self.insert(record.offset, voters)?;
                }
            }
        }
        Ok(())
    }

    /// The voter set that is in effect, with its offset. The offset is -1 until the log has a voter set.
    pub fn latest(&self) -> Option<(Offset, &VotersRecord)> {
        self.records.last_key_value().map(|(offset, record)| (*offset, record))
    }

    /// The last voter set below `end`, which a snapshot that ends there contains.
    pub fn below(&self, end: Offset) -> Option<&VotersRecord> {
        self.records.range(..end).next_back().map(|(_, record)| record)
    }

    pub(crate) fn insert(&mut self, offset: Offset, record: VotersRecord) -> Result<(), InvalidVoters> {
        let ids: BTreeSet<i32> = record.voters.iter().map(|voter| voter.voter_id).collect();
        if ids.len() != record.voters.len() || ids.first().is_none_or(|lowest| *lowest < 0) {
            return Err(InvalidVoters);
        }
        self.records.insert(offset, record);
        Ok(())
    }

    /// Moves the sets below `end` from `other` to this history. Returns whether there were any.
    pub(crate) fn take_below(&mut self, other: &mut VoterHistory, end: Offset) -> bool {
        let later = other.records.split_off(&end);
        let mut taken = std::mem::replace(&mut other.records, later);
        let has_any = !taken.is_empty();
        self.records.append(&mut taken);
        has_any
    }

    /// Removes the sets at and after `to`.
    pub(crate) fn truncate(&mut self, to: Offset) {
        self.records.split_off(&to);
    }

    /// Removes the sets that were replaced below the log start offset.
    pub(crate) fn advance_start(&mut self, start: Offset) {
        if let Some((&kept, _)) = self.records.range(..start).next_back() {
            self.records = self.records.split_off(&kept);
        }
    }
}

/// The node and directory of a voter in a VotersRecord.
pub fn voter_key(voter: &Voter) -> ReplicaKey {
    let directory = (voter.voter_directory_id != Uuid::ZERO).then_some(DirectoryId(voter.voter_directory_id));
    ReplicaKey { id: BrokerId(voter.voter_id), directory }
}

/// The voters of a record that is in a history.
pub(crate) fn voters_of(record: &VotersRecord) -> Voters {
    Voters::new(record.voters.iter().map(voter_key))
}
