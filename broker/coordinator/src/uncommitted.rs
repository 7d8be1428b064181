//! What was decided and may still be lost, because the log does not have it for good.
//!
//! Whatever is decided builds on it. Only who asks how far a group is, and does not want to wait, is told what is committed by now, as in
//! Kafka: what there was before the oldest change that may be lost.
//!
//! A coordinator that takes over finds changes at the end of the log of which it does not know whether they are committed. Whoever decided
//! them may have known, and told it: what there was before is no answer then, and whoever asks for such a group waits. In Kafka he is told
//! of a place that the group has long left.

use crate::persisted_group::Recorded;
use records::group::{GroupRecord, LegacyOffsetCommitKey, OffsetCommitKey, OffsetCommitValue};
use std::collections::{BTreeMap, VecDeque};

/// Changes that are remembered at once. If there are more, whoever asks waits with those who have made them.
const CHANGES_MAX: usize = 100_000;

/// Changes for which there is room while there are none.
const CHANGES_KEPT: usize = 1_000;

/// What there was in the place of a group's offsets that may be lost, by topic and partition.
pub(crate) type Before<'a> = BTreeMap<&'a str, BTreeMap<i32, Option<&'a OffsetCommitValue>>>;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct Uncommitted {
    /// How many records were decided behind those that the log had for good when it was read.
    decided: usize,
    /// How many of them are committed. Invariant: they were decided.
    committed: usize,
    /// Offsets that were changed by the others, the oldest first. Bound: [`CHANGES_MAX`].
    changes: VecDeque<Change>,
    /// How many records have to be committed until every change behind them is remembered.
    forgotten: usize,
    /// How many records were decided by earlier coordinators, and read: the oldest ones.
    inherited: usize,
}

/// An offset that was changed.
#[derive(Clone, Debug)]
struct Change {
    /// How many records were decided, with this one.
    decided: usize,
    key: OffsetCommitKey,
    before: Option<OffsetCommitValue>,
}

impl Uncommitted {
    /// Notes a record that is decided, of a group of which the log has said `recorded` so far.
    pub(crate) fn note(&mut self, record: &GroupRecord, recorded: &Recorded) {
        self.decided += 1;
        let key = match record {
            GroupRecord::Offset(key, _) => key.clone(),
            GroupRecord::LegacyOffset(LegacyOffsetCommitKey { group, topic, partition }, _) => {
                OffsetCommitKey { group: group.clone(), topic: topic.clone(), partition: *partition }
            }
            GroupRecord::Group(..) | GroupRecord::Other { .. } => return,
        };
        if self.changes.len() == CHANGES_MAX {
            self.forgotten = self.decided;
            return;
        }
        let before = recorded.offset(&key.topic, key.partition).cloned();
        self.changes.push_back(Change { decided: self.decided, key, before });
    }

    /// Notes a record that is in the log and may be lost, as [`Uncommitted::note`] does. Nothing was decided here before.
    pub(crate) fn inherit(&mut self, record: &GroupRecord, recorded: &Recorded) {
        self.note(record, recorded);
        self.inherited = self.decided;
    }

    /// So many more records are committed: the oldest of those that were not.
    pub(crate) fn commit(&mut self, records: usize) {
        self.committed += records;
        assert!(self.committed <= self.decided, "what is committed was decided");
        while self.changes.front().is_some_and(|change| change.decided <= self.committed) {
            self.changes.pop_front();
        }
        if self.changes.is_empty() {
            self.changes.shrink_to(CHANGES_KEPT);
        }
    }

    /// What there was in a group before anything that may be lost. None if that is not known.
    pub(crate) fn before(&self, group: &str) -> Option<Before<'_>> {
        if self.committed < self.forgotten {
            return None;
        }
        let mut before = Before::new();
        // The oldest one comes last, and counts.
        for change in self.changes.iter().rev().filter(|change| change.key.group == group) {
            if change.decided <= self.inherited {
                // Somebody may have been told of it, or of what there was before.
                return None;
            }
            let partitions = before.entry(change.key.topic.as_str()).or_default();
            partitions.insert(change.key.partition, change.before.as_ref());
        }
        Some(before)
    }
}

#[cfg(test)]
#[path = "uncommitted_test.rs"]
mod tests;
