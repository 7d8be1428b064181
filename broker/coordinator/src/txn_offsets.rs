//! Offsets in transactions: TxnOffsetCommit, and the markers that end the transactions.
//!
//! The log may reject a producer's batch or a marker, for example because the producer is fenced. So these
//! records are not applied when they are generated. [`Groups::decide_txn_commit`] changes nothing, and the
//! caller replays the records once the log has them, before it handles any other kind of request.

use crate::classic::group::{Group, State};
use crate::kind::CommitKind;
use crate::offsets::{commit_bytes, is_metadata_too_large, offset_value};
use crate::{Commit, GroupError, Groups, Member, Offsets};
use model::{PartitionIndex, ProducerId, Timestamp};
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use std::collections::{BTreeMap, BTreeSet};

/// Estimated bytes of a pending offset's structures, besides its strings.
const PENDING_OFFSET_BYTES: usize = 512;

/// The result of a TxnOffsetCommit request, provided that the log accepts its records.
#[derive(Clone, Debug, PartialEq)]
pub struct TxnCommitDecision {
    /// One result per offset, in request order.
    pub results: Vec<Result<(), GroupError>>,
    /// Records to append as one transactional batch. The coordinator has not applied them.
    pub records: Vec<GroupRecord>,
}

/// The offsets that a producer has written since its last marker.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenTransaction {
    /// The bytes charged for each group, topic and partition. A tombstone may have removed the offset.
    offsets: BTreeMap<(String, String, i32), usize>,
    /// The sum of `offsets`.
    bytes: usize,
}

impl Groups {
    /// The partitions of `offsets` for which an open transaction has an offset in `group`. A `Fetch` that
    /// requires stable offsets must fail for them (KIP-447). Call this directly after `handle` has returned
    /// `offsets`.
    pub fn unstable(&self, group: &str, offsets: &Offsets) -> BTreeSet<(String, PartitionIndex)> {
        self.by_id.get(group).map_or(BTreeSet::new(), |group| group.persisted.unstable(offsets))
    }

    /// Decides on a TxnOffsetCommit request of `producer`. The caller appends the records, and passes each to
    /// [`Groups::replay_pending`] if the log accepts them.
    pub fn decide_txn_commit(
        &self,
        producer: ProducerId,
        commit: &Commit,
        wall: Timestamp,
    ) -> TxnCommitDecision {
        self.decide_txn_commit_as(CommitKind::Transactional, producer, commit, wall)
    }

    /// As [`Groups::decide_txn_commit`], from version 6 on. An unknown group and a stale member epoch then
    /// have their own errors instead of `IllegalGeneration` (KIP-1319).
    pub fn decide_current_txn_commit(
        &self,
        producer: ProducerId,
        commit: &Commit,
        wall: Timestamp,
    ) -> TxnCommitDecision {
        self.decide_txn_commit_as(CommitKind::CurrentTransactional, producer, commit, wall)
    }

    fn decide_txn_commit_as(
        &self,
        kind: CommitKind,
        producer: ProducerId,
        commit: &Commit,
        wall: Timestamp,
    ) -> TxnCommitDecision {
        let rejected = |error| TxnCommitDecision {
            results: vec![Err(error); commit.offsets.len()],
            records: Vec::new(),
        };
        if let Err(error) = self.check_txn_commit(commit, kind) {
            return rejected(error);
        }
        let (mut results, mut records, mut bytes) = (Vec::new(), Vec::new(), 0);
        for offset in &commit.offsets {
            if is_metadata_too_large(offset, &self.settings) {
                results.push(Err(GroupError::OffsetMetadataTooLarge));
                continue;
            }
            let (group, topic) = (commit.group.clone(), offset.topic.clone());
            let key = OffsetCommitKey { group, topic, partition: offset.partition.0 };
            let value = offset_value(offset, wall, -1);
            bytes += pending_bytes(&key, &value);
            records.push(GroupRecord::Offset(key, Some(value)));
            results.push(Ok(()));
        }
        let held = self.transactions.get(&producer).map_or(0, |transaction| transaction.bytes);
        if !self.memory.admits_pending(held, bytes) {
            return rejected(GroupError::MetadataLimitReached);
        }
        TxnCommitDecision { results, records }
    }

    fn check_txn_commit(&self, commit: &Commit, kind: CommitKind) -> Result<(), GroupError> {
        if commit.group.is_empty() {
            return Err(GroupError::InvalidGroupId);
        }
        match self.by_id.get(&commit.group) {
            Some(group) => group.check_txn_member(commit, kind)?,
            None if commit.generation < 0 => {}
            None if kind == CommitKind::Transactional => return Err(GroupError::IllegalGeneration),
            None => return Err(GroupError::GroupIdNotFound),
        }
        if commit_bytes(commit, &self.settings) > self.cluster.commit_bytes_max() {
            return Err(GroupError::InvalidCommitOffsetSize);
        }
        Ok(())
    }

    /// Applies an offset from a transactional batch that is in the log, during loading or later. The offset
    /// is pending until [`Groups::replay_marker`]. Unless the record is known to be `committed` in the log,
    /// report it through [`Groups::committed`].
    pub fn replay_pending(
        &mut self,
        producer: ProducerId,
        key: OffsetCommitKey,
        value: OffsetCommitValue,
        committed: bool,
    ) {
        if !committed {
            self.uncommitted.track_changes(Vec::new(), !self.is_loaded());
        }
        let bytes = pending_bytes(&key, &value);
        let group = self.by_id.entry(key.group.clone()).or_insert_with(|| Group::new(&key.group));
        group.persisted.replay_pending(producer, &key, value);
        let transaction = self.transactions.entry(producer).or_default();
        let replaced = transaction.offsets.insert((key.group, key.topic, key.partition), bytes).unwrap_or(0);
        transaction.bytes = transaction.bytes + bytes - replaced;
        self.memory.pending = self.memory.pending + bytes - replaced;
    }

    /// Applies a marker that is in the log, during loading or later. The producer's pending offsets take
    /// effect if it `commits`, and are dropped otherwise. The marker counts as one record for
    /// [`Groups::committed`], unless it is known to be `committed` in the log.
    pub fn replay_marker(&mut self, producer: ProducerId, commits: bool, committed: bool) {
        let transaction = self.transactions.remove(&producer).unwrap_or_default();
        self.memory.pending -= transaction.bytes;
        let is_loaded = self.is_loaded();
        let mut changes = Vec::new();
        for (group, topic, partition) in transaction.offsets.into_keys() {
            let Some(found) = self.by_id.get_mut(&group) else { continue };
            let key = OffsetCommitKey { group, topic, partition };
            let before = found.persisted.offset(&key.topic, partition).cloned();
            let took_effect = found.persisted.replay_marker(producer, &key, commits);
            // After loading the group may have members, so the expiry scan removes it.
            if !is_loaded && found.has_no_records() {
                self.by_id.remove(&key.group);
            }
            if took_effect {
                changes.push((key, before));
            }
        }
        if !committed {
            self.uncommitted.track_changes(changes, !is_loaded);
        }
    }
}

impl Group {
    /// Fences a former member (KIP-447). Unlike OffsetCommit, a request that names no member is accepted in
    /// every state, because versions 0 to 2 cannot name one.
    fn check_txn_member(&self, commit: &Commit, kind: CommitKind) -> Result<(), GroupError> {
        if let Some(group) = self.kind.get() {
            return group.check_commit(commit, kind);
        }
        let names_member = !commit.member.is_empty() || commit.instance.is_some();
        if commit.generation < 0 && (matches!(self.state, State::Empty) || !names_member) {
            return Ok(());
        }
        self.check_member(&Member {
            group: String::new(),
            member: commit.member.clone(),
            instance: commit.instance.clone(),
            generation: commit.generation,
        })
    }
}

/// Estimated bytes of a pending offset. The group and the transaction each hold its key.
fn pending_bytes(key: &OffsetCommitKey, value: &OffsetCommitValue) -> usize {
    PENDING_OFFSET_BYTES + 2 * (key.group.len() + key.topic.len()) + value.metadata.len()
}

#[cfg(test)]
#[path = "txn_offsets_test.rs"]
mod tests;
