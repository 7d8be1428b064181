//! Writes the parts of a share group as records, and replays them.

use super::state_partitions::TopicState;
use super::{Assignment, ShareGroup};
use crate::Client;
use crate::kind::GroupKind;
use crate::step_context::StepContext;
use model::{TopicId, Uuid};
use records::group::{GroupRecord, GroupRecordError};
use records::share_group::*;
use std::collections::BTreeSet;

/// Applies a record during loading, if it is a share group's. Compaction may have removed any earlier record.
pub(crate) fn replay(kind: &mut GroupKind, record: &GroupRecord) -> Result<(), GroupRecordError> {
    let Some(decoded) = ShareRecord::decode(record)? else { return Ok(()) };
    if matches!(record, GroupRecord::Other { value: Some(_), .. }) && !matches!(kind, GroupKind::Share(_)) {
        *kind = GroupKind::Share(Box::new(ShareGroup::new(record.other_group().unwrap_or_default())));
    }
    let GroupKind::Share(group) = kind else { return Ok(()) };
    match decoded {
        ShareRecord::Epoch(_, None) => *kind = GroupKind::Classic,
        ShareRecord::Epoch(_, Some(value)) => {
            (group.epoch, group.metadata_hash) = (value.epoch, value.metadata_hash)
        }
        ShareRecord::TargetEpoch(_, value) => {
            group.assignment_epoch = value.map_or(0, |it| it.assignment_epoch)
        }
        ShareRecord::Member(key, None) => drop(group.members.remove(&key.member_id)),
        ShareRecord::Member(key, Some(value)) => {
            let member = group.members.entry(key.member_id).or_default();
            member.rack = value.rack_id;
            member.client = Client { id: value.client_id, host: value.client_host };
            member.topics = value.subscribed_topic_names.into_iter().collect();
        }
        ShareRecord::Target(key, Some(value)) => {
            let topics = value.topic_partitions.into_iter().map(|it| (it.topic_id, it.partitions));
            group.members.entry(key.member_id).or_default().target = from_stored(topics);
        }
        ShareRecord::Current(key, Some(value)) => {
            let member = group.members.entry(key.member_id).or_default();
            (member.epoch, member.previous_epoch) = (value.member_epoch, value.previous_member_epoch);
            let topics = value.assigned_partitions.into_iter().map(|it| (it.topic_id, it.partitions));
            member.assigned = from_stored(topics);
        }
        // The tombstone of the member follows.
        ShareRecord::Target(_, None) | ShareRecord::Current(_, None) => {}
        ShareRecord::StatePartitions(_, value) => group.replay_states(value.unwrap_or_default()),
    }
    Ok(())
}

impl ShareGroup {
    fn replay_states(&mut self, value: ShareGroupStatePartitionMetadataValue) {
        let topics = &mut self.states.topics;
        topics.clear();
        for topic in value.initialized_topics {
            let state = topics.entry(TopicId(topic.topic_id)).or_default();
            (state.name, state.initialized) = (topic.topic_name, topic.partitions.into_iter().collect());
        }
        for topic in value.initializing_topics {
            let state = topics.entry(TopicId(topic.topic_id)).or_default();
            state.name = topic.topic_name;
            state.initializing =
                topic.partitions.into_iter().filter(|at| !state.initialized.contains(at)).collect();
        }
        for topic in value.deleting_topics {
            let deleting = TopicState { name: topic.topic_name, is_deleting: true, ..TopicState::default() };
            topics.entry(TopicId(topic.topic_id)).or_insert(deleting);
        }
    }

    pub(super) fn write_epoch(&self, context: &mut StepContext) {
        let value = ShareGroupMetadataValue { epoch: self.epoch, metadata_hash: self.metadata_hash };
        append(ShareRecord::Epoch(ShareGroupMetadataKey { group_id: self.id.clone() }, Some(value)), context);
    }

    pub(super) fn write_assignment_epoch(&self, context: &mut StepContext) {
        let key = ShareGroupTargetAssignmentMetadataKey { group_id: self.id.clone() };
        let value = ShareGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.assignment_epoch,
            assignment_timestamp: context.wall.0,
        };
        append(ShareRecord::TargetEpoch(key, Some(value)), context);
    }

    pub(super) fn write_member(&self, id: &str, context: &mut StepContext) {
        let member = &self.members[id];
        let key = ShareGroupMemberMetadataKey { group_id: self.id.clone(), member_id: id.to_owned() };
        let value = ShareGroupMemberMetadataValue {
            rack_id: member.rack.clone(),
            client_id: member.client.id.clone(),
            client_host: member.client.host.clone(),
            subscribed_topic_names: member.topics.iter().cloned().collect(),
        };
        append(ShareRecord::Member(key, Some(value)), context);
    }

    pub(super) fn write_target(&self, id: &str, context: &mut StepContext) {
        let key = ShareGroupTargetAssignmentMemberKey { group_id: self.id.clone(), member_id: id.to_owned() };
        let value = ShareGroupTargetAssignmentMemberValue {
            topic_partitions: to_stored(&self.members[id].target, |topic_id, partitions| TopicPartition {
                topic_id,
                partitions,
            }),
        };
        append(ShareRecord::Target(key, Some(value)), context);
    }

    pub(super) fn write_current(&self, id: &str, context: &mut StepContext) {
        let member = &self.members[id];
        let key =
            ShareGroupCurrentMemberAssignmentKey { group_id: self.id.clone(), member_id: id.to_owned() };
        let value = ShareGroupCurrentMemberAssignmentValue {
            member_epoch: member.epoch,
            previous_member_epoch: member.previous_epoch,
            state: 0,
            assigned_partitions: to_stored(&member.assigned, |topic_id, partitions| TopicPartitions {
                topic_id,
                partitions,
            }),
        };
        append(ShareRecord::Current(key, Some(value)), context);
    }

    pub(super) fn write_states(&self, context: &mut StepContext) {
        let mut value = ShareGroupStatePartitionMetadataValue::default();
        for (id, state) in &self.states.topics {
            let info = |partitions: &BTreeSet<i32>| {
                (!partitions.is_empty()).then(|| TopicPartitionsInfo {
                    topic_id: id.0,
                    topic_name: state.name.clone(),
                    partitions: partitions.iter().copied().collect(),
                })
            };
            value.initializing_topics.extend(info(&state.initializing));
            value.initialized_topics.extend(info(&state.initialized));
            if state.is_deleting {
                value.deleting_topics.push(TopicInfo { topic_id: id.0, topic_name: state.name.clone() });
            }
        }
        let key = ShareGroupStatePartitionMetadataKey { group_id: self.id.clone() };
        append(ShareRecord::StatePartitions(key, Some(value)), context);
    }

    /// Writes a member's tombstones, in the order that Kafka's replay requires.
    pub(super) fn write_member_tombstones(&self, id: &str, context: &mut StepContext) {
        let ids = || (self.id.clone(), id.to_owned());
        let (group_id, member_id) = ids();
        append(
            ShareRecord::Current(ShareGroupCurrentMemberAssignmentKey { group_id, member_id }, None),
            context,
        );
        let (group_id, member_id) = ids();
        append(
            ShareRecord::Target(ShareGroupTargetAssignmentMemberKey { group_id, member_id }, None),
            context,
        );
        let (group_id, member_id) = ids();
        append(ShareRecord::Member(ShareGroupMemberMetadataKey { group_id, member_id }, None), context);
    }

    /// Writes the tombstones of a group without members.
    pub(super) fn write_tombstones(&self, context: &mut StepContext) {
        let id = || self.id.clone();
        append(
            ShareRecord::TargetEpoch(ShareGroupTargetAssignmentMetadataKey { group_id: id() }, None),
            context,
        );
        append(
            ShareRecord::StatePartitions(ShareGroupStatePartitionMetadataKey { group_id: id() }, None),
            context,
        );
        append(ShareRecord::Epoch(ShareGroupMetadataKey { group_id: id() }, None), context);
    }
}

fn append(record: ShareRecord, context: &mut StepContext) {
    context.append(record.encode().expect("the lengths of IDs are checked"));
}

fn to_stored<T>(assignment: &Assignment, topic: fn(Uuid, Vec<i32>) -> T) -> Vec<T> {
    assignment.iter().map(|(id, indexes)| topic(id.0, indexes.iter().copied().collect())).collect()
}

fn from_stored(topics: impl Iterator<Item = (Uuid, Vec<i32>)>) -> Assignment {
    topics.map(|(id, indexes)| (TopicId(id), indexes.into_iter().collect())).collect()
}
