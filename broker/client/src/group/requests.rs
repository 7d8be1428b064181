//! Converts between the membership state machine's types and the protocol's requests and responses.
//!
//! Older versions of these messages use different fields. This module needs Kafka 3.0 or later, which
//! supports several groups per request.

use super::assignor::Assignor;
use super::config::{GroupConfig, Offsets, Place};
use super::membership::{Joined, Told, Who};
use crate::consumer::Progress;
use bytes::Bytes;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberIdentity};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic, OffsetCommitResponse,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment, SyncGroupResponse};
use records::consumer_protocol::PROTOCOL_TYPE;

/// The last version of OffsetCommit and OffsetFetch that identifies topics by name, as the core does.
pub(super) const NAMED_VERSION: i16 = 9;
/// The FindCoordinator key type for groups.
const GROUPS: i8 = 0;

pub(super) fn find(config: &GroupConfig) -> FindCoordinatorRequest {
    FindCoordinatorRequest {
        key_type: GROUPS,
        coordinator_keys: vec![config.group.clone()],
        ..FindCoordinatorRequest::default()
    }
}

/// Returns the coordinator's node ID, host and port.
pub(super) fn found(answer: FindCoordinatorResponse) -> Result<(i32, String, i32), ErrorCode> {
    let coordinator = answer.coordinators.into_iter().next().ok_or(ErrorCode::UnknownServerError)?;
    match ErrorCode::from_code(coordinator.error_code) {
        ErrorCode::None => Ok((coordinator.node_id, coordinator.host, coordinator.port)),
        code => Err(code),
    }
}

pub(super) fn join(
    config: &GroupConfig,
    who: Who,
    subscriptions: Vec<(Assignor, Bytes)>,
) -> JoinGroupRequest {
    let protocol = |(assignor, metadata): (Assignor, Bytes)| JoinGroupRequestProtocol {
        name: assignor.name().to_string(),
        metadata,
    };
    JoinGroupRequest {
        group_id: config.group.clone(),
        session_timeout_ms: millis(config.session_timeout),
        rebalance_timeout_ms: millis(config.poll_interval_max),
        member_id: who.member,
        group_instance_id: config.instance.clone(),
        protocol_type: PROTOCOL_TYPE.to_string(),
        protocols: subscriptions.into_iter().map(protocol).collect(),
        reason: None,
    }
}

pub(super) fn joined(answer: JoinGroupResponse) -> Told {
    match ErrorCode::from_code(answer.error_code) {
        ErrorCode::None => {}
        ErrorCode::MemberIdRequired => return Told::Named(answer.member_id),
        code => return Told::Refused(code),
    }
    if answer.protocol_type.is_some_and(|kind| kind != PROTOCOL_TYPE) {
        return Told::Refused(ErrorCode::InconsistentGroupProtocol);
    }
    let members = answer.members.into_iter();
    let members = members.map(|member| (member.member_id, member.group_instance_id, member.metadata));
    Told::Joined(Joined {
        members: (answer.leader == answer.member_id).then(|| members.collect()),
        who: Who { member: answer.member_id, generation: answer.generation_id },
        assignor: answer.protocol_name.unwrap_or_default(),
        skip_assignment: answer.skip_assignment,
    })
}

pub(super) fn sync(
    config: &GroupConfig,
    who: Who,
    assignor: Assignor,
    assignments: Vec<(String, Bytes)>,
) -> SyncGroupRequest {
    let assignment = |(member_id, assignment)| SyncGroupRequestAssignment { member_id, assignment };
    SyncGroupRequest {
        group_id: config.group.clone(),
        generation_id: who.generation,
        member_id: who.member,
        group_instance_id: config.instance.clone(),
        protocol_type: Some(PROTOCOL_TYPE.to_string()),
        protocol_name: Some(assignor.name().to_string()),
        assignments: assignments.into_iter().map(assignment).collect(),
    }
}

pub(super) fn synced(answer: SyncGroupResponse) -> Told {
    match ErrorCode::from_code(answer.error_code) {
        ErrorCode::None => Told::Synced(answer.assignment),
        code => Told::Refused(code),
    }
}

pub(super) fn heartbeat(config: &GroupConfig, who: Who) -> HeartbeatRequest {
    HeartbeatRequest {
        group_id: config.group.clone(),
        generation_id: who.generation,
        member_id: who.member,
        group_instance_id: config.instance.clone(),
    }
}

pub(super) fn beaten(answer: HeartbeatResponse) -> Told {
    done(answer.error_code)
}

pub(super) fn leave(config: &GroupConfig, who: Who) -> LeaveGroupRequest {
    let member = MemberIdentity { member_id: who.member, ..MemberIdentity::default() };
    LeaveGroupRequest {
        group_id: config.group.clone(),
        members: vec![member],
        ..LeaveGroupRequest::default()
    }
}

/// The member has left regardless of the error code.
pub(super) fn left(_: LeaveGroupResponse) -> Told {
    Told::Done
}

pub(super) fn commit(config: &GroupConfig, who: Who, offsets: Offsets) -> OffsetCommitRequest {
    let mut topics: Vec<OffsetCommitRequestTopic> = Vec::new();
    for ((name, partition_index), read) in offsets {
        let partition = OffsetCommitRequestPartition {
            partition_index,
            committed_offset: read.offset,
            committed_leader_epoch: read.leader_epoch,
            committed_metadata: Some(String::new()),
        };
        match topics.last_mut().filter(|last| last.name == name) {
            Some(last) => last.partitions.push(partition),
            None => topics.push(OffsetCommitRequestTopic {
                name,
                partitions: vec![partition],
                ..OffsetCommitRequestTopic::default()
            }),
        }
    }
    OffsetCommitRequest {
        group_id: config.group.clone(),
        generation_id_or_member_epoch: who.generation,
        member_id: who.member,
        group_instance_id: config.instance.clone(),
        topics,
        ..OffsetCommitRequest::default()
    }
}

/// Returns the first partition error, because a retry commits all offsets again. UNKNOWN_TOPIC_OR_PARTITION
/// does not affect other partitions, so it is returned only if there is no other error.
pub(super) fn committed(answer: OffsetCommitResponse) -> Told {
    let partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
    let refusals = partitions.map(|partition| partition.error_code).filter(|code| *code != 0);
    done(refusals.min_by_key(|code| *code == ErrorCode::UnknownTopicOrPartition as i16).unwrap_or(0))
}

pub(super) fn fetch(config: &GroupConfig, places: Vec<Place>) -> OffsetFetchRequest {
    let mut topics: Vec<OffsetFetchRequestTopics> = Vec::new();
    for (name, partition) in places {
        match topics.last_mut().filter(|last| last.name == name) {
            Some(last) => last.partition_indexes.push(partition),
            None => topics.push(OffsetFetchRequestTopics {
                name,
                partition_indexes: vec![partition],
                ..OffsetFetchRequestTopics::default()
            }),
        }
    }
    let group = OffsetFetchRequestGroup {
        group_id: config.group.clone(),
        topics: Some(topics),
        ..OffsetFetchRequestGroup::default()
    };
    OffsetFetchRequest { groups: vec![group], require_stable: true, ..OffsetFetchRequest::default() }
}

pub(super) fn fetched(answer: OffsetFetchResponse) -> Told {
    let Some(group) = answer.groups.into_iter().next() else {
        return Told::Refused(ErrorCode::UnknownServerError);
    };
    let partitions =
        group.topics.iter().flat_map(|topic| topic.partitions.iter().map(|told| (&topic.name, told)));
    let mut codes = [group.error_code].into_iter().chain(partitions.clone().map(|(_, told)| told.error_code));
    if let Some(code) = codes.find(|code| *code != 0) {
        return Told::Refused(ErrorCode::from_code(code));
    }
    let offset =
        |(name, told): (&String, &protocol::messages::offset_fetch::OffsetFetchResponsePartitions)| {
            let read = Progress { offset: told.committed_offset, leader_epoch: told.committed_leader_epoch };
            ((name.clone(), told.partition_index), (read.offset >= 0).then_some(read))
        };
    Told::Offsets(partitions.map(offset).collect())
}

fn done(code: i16) -> Told {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Told::Done,
        code => Told::Refused(code),
    }
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

#[cfg(test)]
#[path = "requests_test.rs"]
mod tests;
