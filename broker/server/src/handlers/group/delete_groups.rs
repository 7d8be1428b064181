//! DeleteGroups (key 42): deletes empty groups and their committed offsets (KIP-229).
//!
//! Versions 0 to 3. Errors are per group: NON_EMPTY_GROUP if it has members, and GROUP_ID_NOT_FOUND if it
//! does not exist. A share group's state is deleted at the share coordinators first.
//!
//! The error message of version 3 is null for all of these errors, as in Kafka. Kafka sets it, with
//! GROUP_DELETION_FAILED, when a plugin fails to delete the topology description of a streams group.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use crate::handlers::share::routing::delete_all_state;
use crate::security::audit::Quoted;
use crate::share::SHARE_STATE_TOPIC;
use coordinator::{GroupRequest, GroupResponse};
use model::security::{AclOperation, ResourceType};
use protocol::messages::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};
use protocol::{ApiKey, ErrorCode};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: DeleteGroupsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.groups_names.iter().map(|_| 0))?;
    // Otherwise a duplicate would be reported first as deleted and then as not found.
    routing::deduplicate(&mut request.groups_names);
    let mut pending = Vec::with_capacity(request.groups_names.len());
    let may_have_share_state = context.image().topic_named(SHARE_STATE_TOPIC).is_some();
    let requester = request_ctx.requester(ApiKey::DeleteGroups);
    for group in request.groups_names {
        let is_allowed = access.allows(AclOperation::Delete, ResourceType::Group, &group);
        let change =
            is_allowed.then(|| requester.begin("deleted group", format_args!("group={}", Quoted(&group))));
        if may_have_share_state
            && is_allowed
            && let Err(code) = delete_all_state(context, &group).await
        {
            pending.push((group, change, Err(code)));
            continue;
        }
        let response = routing::send_if_allowed(
            context,
            &access,
            AclOperation::Delete,
            &group,
            GroupRequest::Delete(group.clone()),
        )
        .await;
        pending.push((group, change, response));
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut results = Vec::with_capacity(pending.len());
        for (group_id, change, pending) in pending {
            let code = match async { routing::result(&context, pending?).await }.await {
                Ok(GroupResponse::Deleted(deleted)) => {
                    deleted.map_or_else(error_codes::group, |()| ErrorCode::None)
                }
                Ok(other) => routing::unexpected_response(&other),
                Err(code) => code,
            };
            change.into_iter().for_each(|change| change.end(code));
            results.push(DeletableGroupResult { group_id, error_code: code as i16, error_message: None });
        }
        let response = DeleteGroupsResponse { results, ..DeleteGroupsResponse::default() };
        encode(&request_ctx, &response, Vec::new())
    })))
}
