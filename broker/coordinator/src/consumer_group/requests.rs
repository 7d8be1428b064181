//! Routes requests to consumer groups, and creates or converts the group for a member that joins.

use super::group::ConsumerGroup;
use super::heartbeat::validate;
use super::messages::{ConsumerRequest, ConsumerResponse, Heartbeat, HeartbeatReply, JOIN_EPOCH};
use crate::classic::group::Group;
use crate::groups::GroupMap;
use crate::kind::GroupKind;
use crate::step_context::StepContext;
use crate::{GroupError, GroupRequest, GroupResponse, Rejection, Token};
use model::Uuid;

/// Handles a request of the consumer protocol.
pub(crate) fn handle(
    by_id: &mut GroupMap,
    token: Token,
    request: ConsumerRequest,
    random_uuid: Uuid,
    context: &mut StepContext,
) {
    let (id, response) = match request {
        ConsumerRequest::Describe(id) => {
            // Respond immediately, so that an operator can inspect groups while the log cannot commit.
            let described = find(by_id, &id).map(|group| group.describe(context.cluster));
            return context.respond(token, GroupResponse::Consumer(ConsumerResponse::Described(described)));
        }
        ConsumerRequest::Heartbeat(mut request) => {
            let reply = heartbeat(by_id, &mut request, random_uuid, context);
            (request.group, ConsumerResponse::Heartbeat(reply))
        }
        ConsumerRequest::Matched { group, member, matches } => {
            let result = find(by_id, &group).map_or(Ok(()), |group| group.matched(&member, matches, context));
            (group, ConsumerResponse::Matched(result))
        }
    };
    if let Some(group) = by_id.get_mut(&id) {
        group.downgrade_if_classic(context);
        context.memory.recount(group);
        group.assert_invariants();
    }
    context.respond_after_commit(token, GroupResponse::Consumer(response));
}

/// Handles a request of the classic protocol if it is for a consumer group with members. Returns whether it
/// was.
pub(crate) fn handle_classic(
    by_id: &mut GroupMap,
    token: Token,
    request: &GroupRequest,
    random_uuid: Uuid,
    context: &mut StepContext,
) -> bool {
    let timeouts = context.settings.session_timeout_min_ms..=context.settings.session_timeout_max_ms;
    let id = match request {
        // The classic group rejects a join with another timeout.
        GroupRequest::Join(join) if timeouts.contains(&join.session_timeout_ms) => &join.group,
        GroupRequest::Sync(sync) => &sync.who.group,
        GroupRequest::Heartbeat(who) => &who.group,
        GroupRequest::Leave(leave) => &leave.group,
        _ => return false,
    };
    let Some(entry) = by_id.get_mut(id).filter(|group| group.member_count() > 0) else { return false };
    let GroupKind::Consumer(group) = &mut entry.kind else { return false };
    let response = match request {
        GroupRequest::Heartbeat(who) => {
            let alive = group.classic_heartbeat(who, context);
            context.respond(token, GroupResponse::Alive(alive));
            return true;
        }
        GroupRequest::Join(join) => GroupResponse::Joined(group.classic_join(join, random_uuid, context)),
        GroupRequest::Sync(sync) => GroupResponse::Synced(group.classic_sync(sync, context)),
        GroupRequest::Leave(leave) => GroupResponse::Left(Ok(group.classic_leave(leave, context))),
        _ => unreachable!("other requests have no group ID above"),
    };
    entry.downgrade_if_classic(context);
    entry.assert_invariants();
    context.respond_after_commit(token, response);
    true
}

fn heartbeat(
    by_id: &mut GroupMap,
    request: &mut Heartbeat,
    random_uuid: Uuid,
    context: &mut StepContext,
) -> Result<HeartbeatReply, Rejection> {
    validate(request, context)?;
    if request.epoch < JOIN_EPOCH {
        return find(by_id, &request.group)?.leave(request, context);
    }
    if request.member.is_empty() {
        request.member = random_uuid.to_string();
    }
    let subscribes = request.topics.is_some() || request.regex.is_some();
    let is_full = subscribes && request.rebalance_timeout_ms.is_some() && request.owned.is_some();
    let known = by_id.get(&request.group);
    let update = if request.epoch == JOIN_EPOCH && known.is_none_or(|group| group.kind.get().is_none()) {
        let id = request.group.clone();
        let group =
            known.map_or_else(|| Ok(ConsumerGroup::new(&id)), |group| group.upgraded(context.cluster))?;
        let update = group.check_heartbeat(request, context)?;
        let new = || Group { creator: request.client.clone(), ..Group::new(&request.group) };
        by_id.entry(id).or_insert_with(new).upgrade(group, context);
        update
    } else {
        if known.is_none() {
            return Err(
                GroupError::GroupIdNotFound.because(format!("Consumer group {} not found.", request.group))
            );
        }
        find(by_id, &request.group)?.check_heartbeat(request, context)?
    };
    Ok(find(by_id, &request.group)?.heartbeat(request, update, is_full, context))
}

/// The consumer group `id`.
fn find<'a>(by_id: &'a mut GroupMap, id: &str) -> Result<&'a mut ConsumerGroup, Rejection> {
    match by_id.get_mut(id).map(|group| &mut group.kind) {
        Some(GroupKind::Consumer(group)) => Ok(group),
        Some(_) => Err(GroupError::GroupIdNotFound.because(format!("Group {id} is not a consumer group."))),
        None => Err(GroupError::GroupIdNotFound.because(format!("Group {id} not found."))),
    }
}
