//! ListGroups (key 16): the groups that this broker coordinates.
//!
//! Versions 0 to 5. From 4 on by state (KIP-518), from 5 on by type (KIP-848). Whoever wants all groups of the cluster asks
//! all brokers. While a coordinator here still reads its log: COORDINATOR_LOAD_IN_PROGRESS, and what the others have.

use super::routing;
use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::{Outcome, encode};
use coordinator::{Answer, List, Question};
use protocol::ErrorCode;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: ListGroupsRequest,
) -> Result<Outcome, RequestError> {
    let list = List { states: request.states_filter, types: request.types_filter };
    let asking = context.coordinators.broadcast(&Question::List(list)).await;
    let context = context.clone();
    Ok(Outcome::Later(Box::pin(async move {
        let mut response = ListGroupsResponse::default();
        for asking in asking {
            match routing::answer(&context, asking).await {
                Ok(Answer::Listed(listed)) => {
                    response.groups.extend(listed.into_iter().map(|group| ListedGroup {
                        group_id: group.group,
                        protocol_type: group.protocol_type,
                        group_state: group.state.to_owned(),
                        group_type: group.group_type.to_owned(),
                    }))
                }
                Ok(other) => routing::other(&other),
                // Its groups are another broker's by now.
                Err(ErrorCode::NotCoordinator) => {}
                Err(code) => response.error_code = code as i16,
            }
        }
        encode(&asked, &response, Vec::new())
    })))
}
