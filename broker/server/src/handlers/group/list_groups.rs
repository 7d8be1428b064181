//! ListGroups (key 16): lists the groups that this broker coordinates.
//!
//! Versions 0 to 5. Version 4 adds a filter by state (KIP-518), and version 5 a filter by type (KIP-848). A
//! client lists all groups of the cluster by querying every broker. While a coordinator is loading, the
//! response has COORDINATOR_LOAD_IN_PROGRESS and the groups of the other coordinators.

use super::routing;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use coordinator::{GroupRequest, GroupResponse, List};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ListGroupsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let list = List { states: request.states_filter, types: request.types_filter };
    let pending = context.coordinators.broadcast(&GroupRequest::List(list)).await;
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = ListGroupsResponse::default();
        for pending in pending {
            match routing::result(&context, pending).await {
                Ok(GroupResponse::Listed(listed)) => {
                    response.groups.extend(listed.into_iter().map(|group| ListedGroup {
                        group_id: group.group,
                        protocol_type: group.protocol_type,
                        group_state: group.state.to_owned(),
                        group_type: group.group_type.to_owned(),
                    }))
                }
                Ok(other) => routing::unexpected_response(&other),
                // Its groups have moved to another broker.
                Err(ErrorCode::NotCoordinator) => {}
                Err(code) => response.error_code = code as i16,
            }
        }
        if !access.allows_cluster(AclOperation::Describe) {
            response
                .groups
                .retain(|group| access.allows(AclOperation::Describe, ResourceType::Group, &group.group_id));
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}
