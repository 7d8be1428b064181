//! The persisted state of a group: its last generation, and its committed and pending offsets.
//!
//! Only the `replay` methods change it, with records that are in the log or about to be. All other group
//! state is lost when the coordinator changes.

use crate::classic::group::record_size;
use crate::pending_offsets::PendingOffsets;
use model::{ProducerId, Uuid};
use records::group::{GroupMetadataValue, GroupRecord, MemberMetadata, OffsetCommitKey, OffsetCommitValue};
use std::collections::{BTreeMap, BTreeSet};

/// A group's committed offsets for one topic, by partition.
pub(crate) type Partitions = BTreeMap<i32, OffsetCommitValue>;

/// The state of a group according to the log.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PersistedGroup {
    /// The last generation, or `None` for a group that only commits offsets. Invariant: members are sorted by
    /// ID.
    generation: Option<GroupMetadataValue>,
    /// The size of `generation` as a record.
    generation_bytes: usize,
    /// Committed offsets by topic. Invariant: no topic is empty.
    offsets: BTreeMap<String, Partitions>,
    /// The offsets of open transactions.
    pending_offsets: PendingOffsets,
}

impl PersistedGroup {
    /// Applies a record of this group.
    pub(crate) fn replay(&mut self, record: &GroupRecord) {
        match record {
            GroupRecord::Group(_, value) => {
                self.generation = value.clone();
                self.generation_bytes = value.as_ref().map_or(0, record_size);
                if let Some(value) = &mut self.generation {
                    value.members.sort_by(|a, b| a.member_id.cmp(&b.member_id));
                }
            }
            GroupRecord::Offset(key, Some(value)) => self.commit(&key.topic, key.partition, value.clone()),
            GroupRecord::Offset(key, None) => self.remove_offset(&key.topic, key.partition),
            GroupRecord::LegacyOffset(key, Some(value)) => {
                let value = OffsetCommitValue {
                    offset: value.offset,
                    leader_epoch: -1,
                    metadata: value.metadata.clone(),
                    commit_timestamp: value.commit_timestamp,
                    expire_timestamp: -1,
                    topic_id: Uuid::ZERO,
                };
                self.commit(&key.topic, key.partition, value);
            }
            GroupRecord::LegacyOffset(key, None) => self.remove_offset(&key.topic, key.partition),
            GroupRecord::Other { .. } => {}
        }
    }

    /// Applies an offset record of an open transaction.
    pub(crate) fn replay_pending(
        &mut self,
        producer: ProducerId,
        key: &OffsetCommitKey,
        value: OffsetCommitValue,
    ) {
        self.pending_offsets.add(producer, &key.topic, key.partition, value);
    }

    /// Applies a marker to one of its transaction's offsets. Returns true if the offset takes effect.
    pub(crate) fn replay_marker(
        &mut self,
        producer: ProducerId,
        key: &OffsetCommitKey,
        commits: bool,
    ) -> bool {
        let Some(value) = self.pending_offsets.end(producer, &key.topic, key.partition, commits) else {
            return false;
        };
        self.set_offset(&key.topic, key.partition, value);
        true
    }

    fn commit(&mut self, topic: &str, partition: i32, value: OffsetCommitValue) {
        self.pending_offsets.supersede(topic, partition);
        self.set_offset(topic, partition, value);
    }

    fn set_offset(&mut self, topic: &str, partition: i32, value: OffsetCommitValue) {
        match self.offsets.get_mut(topic) {
            Some(partitions) => partitions.insert(partition, value),
            None => self.offsets.entry(topic.to_owned()).or_default().insert(partition, value),
        };
    }

    /// Applies a tombstone. It removes pending offsets too, because compaction removes their records.
    fn remove_offset(&mut self, topic: &str, partition: i32) {
        self.pending_offsets.remove(topic, partition);
        let Some(partitions) = self.offsets.get_mut(topic) else { return };
        partitions.remove(&partition);
        if partitions.is_empty() {
            self.offsets.remove(topic);
        }
    }

    /// Whether the log holds nothing for this group.
    pub(crate) fn is_empty(&self) -> bool {
        self.generation.is_none() && !self.has_offsets()
    }

    /// Whether the group has a committed or a pending offset.
    pub(crate) fn has_offsets(&self) -> bool {
        !self.offsets.is_empty() || !self.pending_offsets.is_empty()
    }

    /// The offsets of open transactions.
    pub(crate) fn pending_offsets(&self) -> &PendingOffsets {
        &self.pending_offsets
    }

    /// The partitions that have a committed or a pending offset.
    pub(crate) fn partitions(&self) -> BTreeSet<(&str, i32)> {
        let mut all: BTreeSet<(&str, i32)> = self.pending_offsets.partitions().collect();
        for (topic, partitions) in &self.offsets {
            all.extend(partitions.keys().map(|partition| (topic.as_str(), *partition)));
        }
        all
    }

    /// The committed and the pending offsets of a partition.
    pub(crate) fn values(&self, topic: &str, partition: i32) -> impl Iterator<Item = &OffsetCommitValue> {
        self.offset(topic, partition).into_iter().chain(self.pending_offsets.of(topic, partition))
    }

    /// The last generation that was written.
    pub(crate) fn generation(&self) -> Option<&GroupMetadataValue> {
        self.generation.as_ref()
    }

    /// The size of the last generation as a record, in bytes.
    pub(crate) fn generation_bytes(&self) -> usize {
        self.generation_bytes
    }

    /// A member of the last generation.
    pub(crate) fn member(&self, id: &str) -> Option<&MemberMetadata> {
        let members = &self.generation.as_ref()?.members;
        let at = members.binary_search_by(|member| member.member_id.as_str().cmp(id)).ok()?;
        Some(&members[at])
    }

    /// All committed offsets, by topic.
    pub(crate) fn offsets(&self) -> &BTreeMap<String, Partitions> {
        &self.offsets
    }

    /// The committed offset of a partition.
    pub(crate) fn offset(&self, topic: &str, partition: i32) -> Option<&OffsetCommitValue> {
        self.offsets.get(topic)?.get(&partition)
    }
}
