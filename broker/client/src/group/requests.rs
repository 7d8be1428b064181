//! Converts between the membership state machine's types and the protocol's requests and responses.
//!
//! Older versions of these messages use different fields. This module needs Kafka 3.0 or later, which
//! supports several groups per request.

use super::assignor::Assignor;
use super::config::{GroupConfig, Offsets, TopicPartition};
use super::membership::{GroupResponse, Joined, MemberGeneration};
use crate::consumer::Progress;
use bytes::Bytes;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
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
const KEY_TYPE_GROUP: i8 = 0;

pub(super) fn find(config: &GroupConfig) -> FindCoordinatorRequest {
    FindCoordinatorRequest {
        key_type: KEY_TYPE_GROUP,
        coordinator_keys: vec![config.group.clone()],
        ..FindCoordinatorRequest::default()
    }
}

pub(super) fn join(
    config: &GroupConfig,
    identity: MemberGeneration,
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
        member_id: identity.member,
        group_instance_id: config.instance.clone(),
        protocol_type: PROTOCOL_TYPE.to_string(),
        protocols: subscriptions.into_iter().map(protocol).collect(),
        reason: None,
    }
}

pub(super) fn parse_join(response: JoinGroupResponse) -> GroupResponse {
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => {}
        ErrorCode::MemberIdRequired => return GroupResponse::MemberIdRequired(response.member_id),
        code => return GroupResponse::Error(code),
    }
    if response.protocol_type.is_some_and(|kind| kind != PROTOCOL_TYPE) {
        return GroupResponse::Error(ErrorCode::InconsistentGroupProtocol);
    }
    let members = response.members.into_iter();
    let members = members.map(|member| (member.member_id, member.group_instance_id, member.metadata));
    GroupResponse::Joined(Joined {
        members: (response.leader == response.member_id).then(|| members.collect()),
        identity: MemberGeneration { member: response.member_id, generation: response.generation_id },
        assignor: response.protocol_name.unwrap_or_default(),
        skip_assignment: response.skip_assignment,
    })
}

pub(super) fn sync(
    config: &GroupConfig,
    identity: MemberGeneration,
    assignor: Assignor,
    assignments: Vec<(String, Bytes)>,
) -> SyncGroupRequest {
    let assignment = |(member_id, assignment)| SyncGroupRequestAssignment { member_id, assignment };
    SyncGroupRequest {
        group_id: config.group.clone(),
        generation_id: identity.generation,
        member_id: identity.member,
        group_instance_id: config.instance.clone(),
        protocol_type: Some(PROTOCOL_TYPE.to_string()),
        protocol_name: Some(assignor.name().to_string()),
        assignments: assignments.into_iter().map(assignment).collect(),
    }
}

pub(super) fn parse_sync(response: SyncGroupResponse) -> GroupResponse {
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => GroupResponse::Synced(response.assignment),
        code => GroupResponse::Error(code),
    }
}

pub(super) fn heartbeat(config: &GroupConfig, identity: MemberGeneration) -> HeartbeatRequest {
    HeartbeatRequest {
        group_id: config.group.clone(),
        generation_id: identity.generation,
        member_id: identity.member,
        group_instance_id: config.instance.clone(),
    }
}

pub(super) fn parse_heartbeat(response: HeartbeatResponse) -> GroupResponse {
    done(response.error_code)
}

pub(super) fn leave(config: &GroupConfig, identity: MemberGeneration) -> LeaveGroupRequest {
    let member = MemberIdentity { member_id: identity.member, ..MemberIdentity::default() };
    LeaveGroupRequest {
        group_id: config.group.clone(),
        members: vec![member],
        ..LeaveGroupRequest::default()
    }
}

/// The member has left regardless of the error code.
pub(super) fn parse_leave(_: LeaveGroupResponse) -> GroupResponse {
    GroupResponse::Done
}

pub(super) fn commit(
    config: &GroupConfig,
    identity: MemberGeneration,
    offsets: Offsets,
) -> OffsetCommitRequest {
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
        generation_id_or_member_epoch: identity.generation,
        member_id: identity.member,
        group_instance_id: config.instance.clone(),
        topics,
        ..OffsetCommitRequest::default()
    }
}

/// Returns the first partition error, because a retry commits all offsets again. UNKNOWN_TOPIC_OR_PARTITION
/// does not affect other partitions, so it is returned only if there is no other error.
pub(super) fn parse_commit(response: OffsetCommitResponse) -> GroupResponse {
    let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    let errors = partitions.map(|partition| partition.error_code).filter(|code| *code != 0);
    done(errors.min_by_key(|code| *code == ErrorCode::UnknownTopicOrPartition as i16).unwrap_or(0))
}

/// Requires stable offsets: while a transaction has pending offsets for a partition, the coordinator returns
/// UNSTABLE_OFFSET_COMMIT and the member retries (KIP-447).
pub(super) fn fetch(config: &GroupConfig, keys: Vec<TopicPartition>) -> OffsetFetchRequest {
    let mut topics: Vec<OffsetFetchRequestTopics> = Vec::new();
    for (name, partition) in keys {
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

pub(super) fn parse_offset_fetch(response: OffsetFetchResponse) -> GroupResponse {
    let Some(group) = response.groups.into_iter().next() else {
        return GroupResponse::Error(ErrorCode::UnknownServerError);
    };
    let partitions =
        group.topics.iter().flat_map(|topic| topic.partitions.iter().map(|entry| (&topic.name, entry)));
    let mut codes =
        [group.error_code].into_iter().chain(partitions.clone().map(|(_, entry)| entry.error_code));
    if let Some(code) = codes.find(|code| *code != 0) {
        return GroupResponse::Error(ErrorCode::from_code(code));
    }
    let offset =
        |(name, entry): (&String, &protocol::messages::offset_fetch::OffsetFetchResponsePartitions)| {
            let read =
                Progress { offset: entry.committed_offset, leader_epoch: entry.committed_leader_epoch };
            ((name.clone(), entry.partition_index), (read.offset >= 0).then_some(read))
        };
    GroupResponse::Offsets(partitions.map(offset).collect())
}

fn done(code: i16) -> GroupResponse {
    match ErrorCode::from_code(code) {
        ErrorCode::None => GroupResponse::Done,
        code => GroupResponse::Error(code),
    }
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

#[cfg(test)]
#[path = "requests_test.rs"]
mod tests;
