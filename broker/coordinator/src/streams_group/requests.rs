//! Validates the requests for streams groups, routes them, and creates the group for its first member.

use super::group::StreamsGroup;
use super::messages::{Heartbeat, HeartbeatReply, StreamsRequest, StreamsResponse};
use super::topology::{self, ID_BYTES_MAX, Topology};
use crate::classic::group::{Group, State};
use crate::consumer_group::{JOIN_EPOCH, STATIC_LEAVE_EPOCH};
use crate::groups::GroupMap;
use crate::kind::{GroupKind, HeartbeatGroup};
use crate::memory::GROUP_BYTES;
use crate::step_context::StepContext;
use crate::{GroupError, GroupResponse, Rejection, Token};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Handles a request of the streams protocol.
pub(crate) fn handle(by_id: &mut GroupMap, token: Token, request: StreamsRequest, context: &mut StepContext) {
    match request {
        StreamsRequest::Describe(id) => {
            // Respond immediately, so that an operator can inspect groups while the log cannot commit.
            let described = find(by_id, &id).map(|group| group.describe());
            context.respond(token, GroupResponse::Streams(StreamsResponse::Described(described)));
        }
        StreamsRequest::Heartbeat(mut request) => {
            let reply = heartbeat(by_id, &mut request, context);
            if let Some(group) = by_id.get_mut(&request.group) {
                context.memory.recount(group);
                group.assert_invariants();
            }
            context.respond_after_commit(token, GroupResponse::Streams(StreamsResponse::Heartbeat(reply)));
        }
    }
}

fn heartbeat(
    by_id: &mut GroupMap,
    request: &mut Heartbeat,
    context: &mut StepContext,
) -> Result<HeartbeatReply, Rejection> {
    validate(request, context)?;
    let id = request.group.clone();
    if request.epoch < JOIN_EPOCH {
        return find(by_id, &id)?.leave(request, context);
    }
    let update = if request.epoch == JOIN_EPOCH && by_id.get(&id).is_none_or(is_replaceable) {
        let mut group = Box::new(StreamsGroup::new(&id));
        group.topology = request.topology.clone().map(|record| Arc::new(Topology::new(record)));
        group.refresh(context);
        let update =
            group.check_heartbeat(request, GROUP_BYTES + 2 * id.len() + group.metadata_bytes(), context)?;
        let new = || Group { creator: request.client.clone(), ..Group::new(&id) };
        let entry = by_id.entry(id.clone()).or_insert_with(new);
        entry.reset_kind(context);
        group.write_topology(context);
        entry.kind = GroupKind::Streams(group);
        update
    } else {
        let group = find(by_id, &id)?;
        group.refresh(context);
        group.check_heartbeat(request, 0, context)?
    };
    Ok(find(by_id, &id)?.heartbeat(request, update, context))
}

/// Whether a new streams group may take over a group's ID and offsets.
fn is_replaceable(group: &Group) -> bool {
    match &group.kind {
        GroupKind::Classic => matches!(group.state, State::Empty),
        // A failover has interrupted its deletion.
        GroupKind::Streams(group) => group.topology.is_none() && group.members.is_empty(),
        GroupKind::Consumer(_) | GroupKind::Share(_) => false,
    }
}

/// Checks the fields of a request.
fn validate(request: &Heartbeat, context: &StepContext) -> Result<(), Rejection> {
    let invalid = |message: &str| Err(GroupError::InvalidRequest.because(message));
    let ids = [
        ("MemberId", Some(&request.member)),
        ("GroupId", Some(&request.group)),
        ("InstanceId", request.instance.as_ref()),
        ("RackId", request.rack.as_ref()),
    ];
    let mut tags = BTreeSet::new();
    if let Some((name, _)) = ids.iter().find(|(_, id)| id.is_some_and(|id| id.trim().is_empty())) {
        return invalid(&format!("{name} can't be empty."));
    } else if request.process.as_ref().is_some_and(|id| id.len() > ID_BYTES_MAX) {
        return invalid(&format!("ProcessId is longer than {ID_BYTES_MAX} bytes."));
    } else if !request.tags.iter().flatten().all(|tag| tags.insert(&tag.key)) {
        // Kafka could not load the member's record.
        return invalid("Two client tags have the same key.");
    } else if request.epoch < STATIC_LEAVE_EPOCH {
        return invalid("MemberEpoch is invalid.");
    } else if request.epoch == STATIC_LEAVE_EPOCH && request.instance.is_none() {
        return invalid("InstanceId can't be null.");
    } else if request.topology.is_some() != (request.epoch == JOIN_EPOCH) {
        return invalid("A join must have a Topology, and other heartbeats must not.");
    }
    let Some(topology) = &request.topology else { return Ok(()) };
    let limit = context.settings.record_bytes_max;
    if request.rebalance_timeout_ms.is_none() {
        invalid("A join must have a RebalanceTimeoutMs.")
    } else if request.owned.as_ref().is_none_or(|tasks| !tasks.is_empty()) {
        invalid("A join must have empty lists of tasks.")
    } else if topology.subtopologies.iter().any(|it| !it.source_topic_regex.is_empty()) {
        invalid("A streams group cannot subscribe to a regular expression. Use group.protocol=classic.")
    } else if topology::record_bytes(topology) + request.group.len() > limit {
        Err(GroupError::InvalidTopology.because(format!("The topology is larger than {limit} bytes.")))
    } else {
        topology::validate(topology).map_err(|message| GroupError::InvalidTopology.because(message))
    }
}

/// The streams group `id`.
fn find<'a>(by_id: &'a mut GroupMap, id: &str) -> Result<&'a mut StreamsGroup, Rejection> {
    let problem = match by_id.get_mut(id).map(|group| &mut group.kind) {
        Some(GroupKind::Streams(group)) => return Ok(group),
        Some(_) => "is not a streams group",
        None => "not found",
    };
    Err(GroupError::GroupIdNotFound.because(format!("Group {id} {problem}.")))
}
