//! A streams group's records: writing its state to the log, and replaying it.
//!
//! Compaction keeps only the last record of each key, so replay accepts records in any order.

use super::group::StreamsGroup;
use super::members::Current;
use super::messages::{Role, TaskId, Tasks, by_subtopology, tasks_of};
use super::topology::Topology;
use crate::kind::GroupKind;
use crate::membership::{FIRST_EPOCH, MemberState};
use crate::step_context::StepContext;
use records::streams_group::*;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The roles, in the order of the records' fields.
const ROLES: [Role; 3] = [Role::Active, Role::Standby, Role::Warmup];

/// The numbers of the member states are greater by this than those in a consumer group's records.
const STATE_OFFSET: i8 = 1;

/// Applies a record of the group `id` during loading.
pub(crate) fn replay(kind: &mut GroupKind, id: &str, record: StreamsRecord) {
    if !record.is_tombstone() && !matches!(kind, GroupKind::Streams(_)) {
        *kind = GroupKind::Streams(Box::new(StreamsGroup::new(id)));
    }
    let GroupKind::Streams(group) = kind else { return };
    let members = &mut group.members;
    match record {
        StreamsRecord::Group(_, None) => *kind = GroupKind::Classic,
        StreamsRecord::Group(_, Some(value)) => group.metadata = value,
        StreamsRecord::Topology(_, value) => group.topology = value.map(|it| Arc::new(Topology::new(it))),
        StreamsRecord::TargetEpoch(_, value) => {
            (group.assignment_epoch, group.assignment_timestamp) =
                value.map_or((FIRST_EPOCH, 0), |it| (it.assignment_epoch, it.assignment_timestamp));
        }
        StreamsRecord::Member(key, Some(value)) => members.update(&key.member_id, |it| it.metadata = value),
        StreamsRecord::Member(key, None) => drop(members.remove(&key.member_id)),
        StreamsRecord::Target(key, None) if !members.contains_key(&key.member_id) => {}
        StreamsRecord::Target(key, value) => {
            members.update(&key.member_id, |it| it.target = value.map(target).unwrap_or_default());
        }
        StreamsRecord::Current(key, None) if !members.contains_key(&key.member_id) => {}
        StreamsRecord::Current(key, value) => {
            members.update(&key.member_id, |it| it.current = value.map(current).unwrap_or_default());
        }
    }
}

impl StreamsGroup {
    pub(super) fn write_epoch(&self, context: &mut StepContext) {
        let key = StreamsGroupMetadataKey { group_id: self.id.clone() };
        write(StreamsRecord::Group(key, Some(self.metadata.clone())), context);
    }

    pub(super) fn write_topology(&self, context: &mut StepContext) {
        let key = StreamsGroupTopologyKey { group_id: self.id.clone() };
        write(StreamsRecord::Topology(key, self.topology.as_ref().map(|it| it.record.clone())), context);
    }

    pub(super) fn write_assignment_epoch(&mut self, context: &mut StepContext) {
        self.assignment_timestamp = context.wall.0;
        let key = StreamsGroupTargetAssignmentMetadataKey { group_id: self.id.clone() };
        let value = StreamsGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.assignment_epoch,
            assignment_timestamp: self.assignment_timestamp,
        };
        write(StreamsRecord::TargetEpoch(key, Some(value)), context);
    }

    /// Writes a member's metadata, or its tombstone if the member does not exist.
    pub(super) fn write_member(&self, id: &str, context: &mut StepContext) {
        let key = StreamsGroupMemberMetadataKey { group_id: self.id.clone(), member_id: id.to_owned() };
        write(StreamsRecord::Member(key, self.members.get(id).map(|it| it.metadata.clone())), context);
    }

    /// As [`StreamsGroup::write_member`], for the target assignment.
    pub(super) fn write_target(&self, id: &str, context: &mut StepContext) {
        let key = StreamsGroupTargetAssignmentMemberKey { group_id: self.id.clone(), member_id: id.into() };
        write(StreamsRecord::Target(key, self.members.get(id).map(|it| target_value(&it.target))), context);
    }

    /// As [`StreamsGroup::write_member`], for the current assignment.
    pub(super) fn write_current(&self, id: &str, context: &mut StepContext) {
        let key = StreamsGroupCurrentMemberAssignmentKey { group_id: self.id.clone(), member_id: id.into() };
        write(
            StreamsRecord::Current(key, self.members.get(id).map(|it| current_value(&it.current))),
            context,
        );
    }

    /// Writes the tombstones of a group without members.
    pub(super) fn write_group_tombstones(&self, context: &mut StepContext) {
        let id = || self.id.clone();
        write(StreamsRecord::Topology(StreamsGroupTopologyKey { group_id: id() }, None), context);
        let key = StreamsGroupTargetAssignmentMetadataKey { group_id: id() };
        write(StreamsRecord::TargetEpoch(key, None), context);
        write(StreamsRecord::Group(StreamsGroupMetadataKey { group_id: id() }, None), context);
    }
}

fn write(record: StreamsRecord, context: &mut StepContext) {
    context.append(record.encode().expect("strings from requests and records fit into a record"));
}

fn target(value: StreamsGroupTargetAssignmentMemberValue) -> Tasks {
    let mut tasks = Tasks::new();
    for (role, list) in ROLES.into_iter().zip([value.active_tasks, value.standby_tasks, value.warmup_tasks]) {
        tasks.extend(list.iter().flat_map(|it| tasks_of(role, &it.subtopology_id, &it.partitions)));
    }
    tasks
}

fn target_value(tasks: &Tasks) -> StreamsGroupTargetAssignmentMemberValue {
    let entry = |(subtopology_id, partitions)| TaskIds { subtopology_id, partitions };
    let [active_tasks, standby_tasks, warmup_tasks] =
        ROLES.map(|role| by_subtopology(tasks, role).into_iter().map(entry).collect());
    StreamsGroupTargetAssignmentMemberValue { active_tasks, standby_tasks, warmup_tasks }
}

fn current(value: StreamsGroupCurrentMemberAssignmentValue) -> Current {
    let epoch = value.member_epoch;
    let owned = |lists: [Vec<OwnedTaskIds>; 3]| {
        let mut owned = BTreeMap::new();
        for (role, list) in ROLES.into_iter().zip(lists) {
            // Kafka 4.1 stores no epochs. Its active tasks count as assigned at the member's epoch.
            let fallback = std::iter::repeat(if role == Role::Active { epoch.max(0) } else { 0 });
            for it in list {
                let epochs = it.assignment_epochs.into_iter().flatten().chain(fallback.clone());
                owned.extend(tasks_of(role, &it.subtopology_id, &it.partitions).zip(epochs));
            }
        }
        owned
    };
    Current {
        epoch,
        previous_epoch: value.previous_member_epoch,
        state: MemberState::from_number(value.state.wrapping_sub(STATE_OFFSET)),
        assigned: owned([value.active_tasks, value.standby_tasks, value.warmup_tasks]),
        revoking: owned([
            value.active_tasks_pending_revocation,
            value.standby_tasks_pending_revocation,
            value.warmup_tasks_pending_revocation,
        ]),
    }
}

fn current_value(current: &Current) -> StreamsGroupCurrentMemberAssignmentValue {
    let list = |owned: &BTreeMap<(Role, TaskId), i32>, role| {
        let entry = |(subtopology_id, partitions): (String, Vec<i32>)| {
            let epochs = tasks_of(role, &subtopology_id, &partitions).map(|task| owned[&task]);
            let assignment_epochs = Some(epochs.filter(|_| role == Role::Active).collect());
            OwnedTaskIds { subtopology_id, partitions, assignment_epochs }
        };
        by_subtopology(owned.keys(), role).into_iter().map(entry).collect()
    };
    StreamsGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: current.state as i8 + STATE_OFFSET,
        active_tasks: list(&current.assigned, Role::Active),
        standby_tasks: list(&current.assigned, Role::Standby),
        warmup_tasks: list(&current.assigned, Role::Warmup),
        active_tasks_pending_revocation: list(&current.revoking, Role::Active),
        standby_tasks_pending_revocation: list(&current.revoking, Role::Standby),
        warmup_tasks_pending_revocation: list(&current.revoking, Role::Warmup),
    }
}
