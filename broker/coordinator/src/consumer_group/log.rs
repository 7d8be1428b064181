//! A consumer group's records: writing its state to the log, and replaying it.
//!
//! Compaction keeps only the last record of each key, so replay accepts records in any order. Kafka's replay
//! is stricter: it needs the tombstones in the order in which they are written here.

use super::group::ConsumerGroup;
use super::member::{Current, Owned};
use super::messages::{Partitions, by_topic, indexes_by_topic};
use crate::kind::GroupKind;
use crate::membership::{FIRST_EPOCH, MemberState};
use crate::step_context::StepContext;
use model::{PartitionIndex, PartitionKey, TopicId, Uuid};
use records::consumer_group::*;

/// Applies a record of the group `id` during loading.
pub(crate) fn replay(kind: &mut GroupKind, id: &str, record: ConsumerRecord) {
    match (&mut *kind, record) {
        (GroupKind::Consumer(_), ConsumerRecord::Group(_, None)) => *kind = GroupKind::Classic,
        (GroupKind::Consumer(group), record) => group.replay(record),
        (_, record) if record.is_tombstone() => {}
        (_, record) => {
            let mut group = Box::new(ConsumerGroup::new(id));
            group.replay(record);
            *kind = GroupKind::Consumer(group);
        }
    }
}

impl ConsumerGroup {
    fn replay(&mut self, record: ConsumerRecord) {
        match record {
            ConsumerRecord::Group(_, value) => {
                let value = value.expect("the caller handles the tombstone");
                (self.epoch, self.metadata_hash) = (value.epoch, value.metadata_hash);
            }
            ConsumerRecord::PartitionMetadata(_, value) => self.has_partition_metadata = value.is_some(),
            ConsumerRecord::Member(key, Some(mut value)) => {
                value.subscribed_topic_names.sort();
                value.subscribed_topic_names.dedup();
                self.members.set_metadata(&key.member_id, value);
            }
            ConsumerRecord::Member(key, None) => drop(self.members.remove(&key.member_id)),
            ConsumerRecord::TargetEpoch(_, value) => {
                (self.assignment_epoch, self.assignment_timestamp) =
                    value.map_or((FIRST_EPOCH, 0), |it| (it.assignment_epoch, it.assignment_timestamp));
            }
            ConsumerRecord::Target(key, None) if self.members.get(&key.member_id).is_none() => {}
            ConsumerRecord::Target(key, value) => {
                let topics = value.iter().flat_map(|value| &value.topic_partitions);
                let target: Partitions = topics.flat_map(|it| keys(it.topic_id, &it.partitions)).collect();
                self.members.set_target(&key.member_id, target);
            }
            ConsumerRecord::Current(key, None) if self.members.get(&key.member_id).is_none() => {}
            ConsumerRecord::Current(key, value) => {
                self.members.set_current(&key.member_id, value.map(current).unwrap_or_default());
            }
            ConsumerRecord::Regex(key, value) => self.regexes.replay(key.regular_expression, value),
        }
    }

    /// Writes a group that is not in the log yet.
    pub(super) fn write_all(&mut self, context: &mut StepContext) {
        self.write_epoch(context);
        for (id, _) in self.members.iter() {
            self.write_member(id, context);
            self.write_target(id, context);
            self.write_current(id, context);
        }
        self.write_assignment_epoch(0, context);
    }

    pub(super) fn write_epoch(&mut self, context: &mut StepContext) {
        let value = ConsumerGroupMetadataValue { epoch: self.epoch, metadata_hash: self.metadata_hash };
        write(
            ConsumerRecord::Group(ConsumerGroupMetadataKey { group_id: self.id.clone() }, Some(value)),
            context,
        );
        self.drop_partition_metadata(context);
    }

    pub(super) fn write_assignment_epoch(&mut self, assignment_timestamp: i64, context: &mut StepContext) {
        self.assignment_timestamp = assignment_timestamp;
        let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: self.id.clone() };
        let assignment_epoch = self.assignment_epoch;
        let value = ConsumerGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp };
        write(ConsumerRecord::TargetEpoch(key, Some(value)), context);
    }

    /// Writes a member's metadata, or its tombstone if the member does not exist.
    pub(super) fn write_member(&self, id: &str, context: &mut StepContext) {
        let key = ConsumerGroupMemberMetadataKey { group_id: self.id.clone(), member_id: id.to_owned() };
        write(
            ConsumerRecord::Member(key, self.members.get(id).map(|member| member.metadata.clone())),
            context,
        );
    }

    /// As [`ConsumerGroup::write_member`], for the target assignment.
    pub(super) fn write_target(&self, id: &str, context: &mut StepContext) {
        let key =
            ConsumerGroupTargetAssignmentMemberKey { group_id: self.id.clone(), member_id: id.to_owned() };
        let value = self.members.get(id).map(|member| {
            let topics = indexes_by_topic(&member.target).into_iter();
            let topics = topics.map(|(topic, partitions)| TopicPartition { topic_id: topic.0, partitions });
            ConsumerGroupTargetAssignmentMemberValue { topic_partitions: topics.collect() }
        });
        write(ConsumerRecord::Target(key, value), context);
    }

    /// As [`ConsumerGroup::write_member`], for the current assignment.
    pub(super) fn write_current(&self, id: &str, context: &mut StepContext) {
        let key =
            ConsumerGroupCurrentMemberAssignmentKey { group_id: self.id.clone(), member_id: id.to_owned() };
        write(
            ConsumerRecord::Current(key, self.members.get(id).map(|it| current_value(&it.current))),
            context,
        );
    }

    /// Writes the tombstones of a member that was removed.
    pub(super) fn write_member_tombstones(&self, id: &str, context: &mut StepContext) {
        assert!(self.members.get(id).is_none(), "{id:?} was removed");
        self.write_current(id, context);
        self.write_target(id, context);
        self.write_member(id, context);
    }

    /// Writes the tombstones of a group whose members and regular expressions were removed.
    pub(super) fn write_group_tombstones(&mut self, context: &mut StepContext) {
        let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: self.id.clone() };
        write(ConsumerRecord::TargetEpoch(key, None), context);
        self.drop_partition_metadata(context);
        write(ConsumerRecord::Group(ConsumerGroupMetadataKey { group_id: self.id.clone() }, None), context);
    }

    fn drop_partition_metadata(&mut self, context: &mut StepContext) {
        if std::mem::take(&mut self.has_partition_metadata) {
            let key = ConsumerGroupPartitionMetadataKey { group_id: self.id.clone() };
            write(ConsumerRecord::PartitionMetadata(key, None), context);
        }
    }
}

pub(super) fn write(record: ConsumerRecord, context: &mut StepContext) {
    context.append(record.encode().expect("strings from requests and records fit into a record"));
}

/// The partitions of one topic.
pub(super) fn keys(topic: Uuid, indexes: &[i32]) -> impl Iterator<Item = PartitionKey> {
    indexes.iter().map(move |index| PartitionKey { topic: TopicId(topic), index: PartitionIndex(*index) })
}

fn current(value: ConsumerGroupCurrentMemberAssignmentValue) -> Current {
    let owned = |topics: &[TopicPartitions]| {
        let mut owned = Owned::new();
        for topic in topics {
            // Before Kafka 4.3, all partitions count as assigned at the member's epoch.
            let epochs = topic.assignment_epochs.iter().flatten().copied();
            let epochs = epochs.chain(std::iter::repeat(value.member_epoch.max(0)));
            owned.extend(keys(topic.topic_id, &topic.partitions).zip(epochs));
        }
        owned
    };
    Current {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: MemberState::from_number(value.state),
        assigned: owned(&value.assigned_partitions),
        revoking: owned(&value.partitions_pending_revocation),
    }
}

fn current_value(current: &Current) -> ConsumerGroupCurrentMemberAssignmentValue {
    let topics = |owned: &Owned| {
        let topics = by_topic(owned.iter().map(|(key, epoch)| (*key, (key.index.0, *epoch)))).into_iter();
        let topics = topics.map(|(topic, entries)| {
            let (partitions, epochs) = entries.into_iter().unzip();
            TopicPartitions { topic_id: topic.0, partitions, assignment_epochs: Some(epochs) }
        });
        topics.collect()
    };
    ConsumerGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: current.state as i8,
        assigned_partitions: topics(&current.assigned),
        partitions_pending_revocation: topics(&current.revoking),
    }
}
