//! Tracks offset changes that are not committed in the log yet and may still be lost.
//!
//! New records always build on the latest state. Only an OffsetFetch that does not set `RequireStable` sees
//! the committed state, as in Kafka: the value before the oldest uncommitted change.
//!
//! A new coordinator finds changes at the end of the log without knowing whether they are committed. The
//! previous coordinator may have known and exposed them, so the earlier value would be stale, and a fetch for
//! such a group waits. Kafka returns the stale offset in this case.

use crate::persisted_group::PersistedGroup;
use records::group::{GroupRecord, LegacyOffsetCommitKey, OffsetCommitKey, OffsetCommitValue};
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of tracked changes. Beyond it, fetches wait for the log to commit.
const CHANGES_MAX: usize = 100_000;

/// Capacity that the queue keeps while it is empty.
const IDLE_CAPACITY: usize = 1_000;

/// A group's offsets before its uncommitted changes, by topic and partition.
pub(crate) type PreviousOffsets<'a> = BTreeMap<&'a str, BTreeMap<i32, Option<&'a OffsetCommitValue>>>;

/// The uncommitted offset changes of all groups.
#[derive(Clone, Debug, Default)]
pub(crate) struct Uncommitted {
    /// Number of records after those that were known to be committed at load time.
    appended: usize,
    /// How many of those records are committed. Invariant: at most `appended`.
    committed: usize,
    /// The offset changes of the uncommitted records, oldest first. Size limit: [`CHANGES_MAX`].
    changes: VecDeque<OffsetChange>,
    /// Number of records that must be committed before all remaining changes are tracked again.
    untracked_until: usize,
    /// Number of records inherited from earlier coordinators. They are the oldest ones.
    inherited: usize,
}

/// An uncommitted change of one offset.
#[derive(Clone, Debug)]
struct OffsetChange {
    /// The record count up to and including this change.
    appended: usize,
    key: OffsetCommitKey,
    before: Option<OffsetCommitValue>,
}

impl Uncommitted {
    /// Tracks a new record. `persisted` is the group's state before the record.
    pub(crate) fn track(&mut self, record: &GroupRecord, persisted: &PersistedGroup) {
        self.appended += 1;
        let key = match record {
            GroupRecord::Offset(key, _) => key.clone(),
            GroupRecord::LegacyOffset(LegacyOffsetCommitKey { group, topic, partition }, _) => {
                OffsetCommitKey { group: group.clone(), topic: topic.clone(), partition: *partition }
            }
            GroupRecord::Group(..) | GroupRecord::Other { .. } => return,
        };
        let before = persisted.offset(&key.topic, key.partition).cloned();
        self.push(key, before);
    }

    /// Tracks a record of a transaction: a pending offset, which changes nothing yet, or a marker, which
    /// changes each of these offsets from the given value. An `inherited` record was found during loading.
    pub(crate) fn track_changes(
        &mut self,
        changes: Vec<(OffsetCommitKey, Option<OffsetCommitValue>)>,
        inherited: bool,
    ) {
        self.appended += 1;
        for (key, before) in changes {
            self.push(key, before);
        }
        self.inherited = if inherited { self.appended } else { self.inherited };
    }

    /// Remembers a change that the last record made.
    fn push(&mut self, key: OffsetCommitKey, before: Option<OffsetCommitValue>) {
        if self.changes.len() == CHANGES_MAX {
            self.untracked_until = self.appended;
            return;
        }
        self.changes.push_back(OffsetChange { appended: self.appended, key, before });
    }

    /// Tracks a record from the log that may be uncommitted, like [`Uncommitted::track`]. Valid only before
    /// this coordinator generates records.
    pub(crate) fn inherit(&mut self, record: &GroupRecord, persisted: &PersistedGroup) {
        self.track(record, persisted);
        self.inherited = self.appended;
    }

    /// Marks the oldest `records` uncommitted records as committed.
    pub(crate) fn commit(&mut self, records: usize) {
        self.committed += records;
        assert!(self.committed <= self.appended, "only appended records are committed");
        while self.changes.front().is_some_and(|change| change.appended <= self.committed) {
            self.changes.pop_front();
        }
        if self.changes.is_empty() {
            self.changes.shrink_to(IDLE_CAPACITY);
        }
    }

    /// A group's offsets before its uncommitted changes, or `None` if they are unknown or may be stale.
    pub(crate) fn before(&self, group: &str) -> Option<PreviousOffsets<'_>> {
        if self.committed < self.untracked_until {
            return None;
        }
        let mut before = PreviousOffsets::new();
        // Iterate from newest to oldest, so that the oldest change wins.
        for change in self.changes.iter().rev().filter(|change| change.key.group == group) {
            if change.appended <= self.inherited {
                // A client may already have seen either this change or the value before it.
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
