//! DeleteGroups (key 42): deletes empty groups and their committed offsets (KIP-229).
//!
//! Versions 0 to 2. Errors are per group: NON_EMPTY_GROUP if it has members, and GROUP_ID_NOT_FOUND if it
//! does not exist.

use super::error_codes;
use super::routing;
use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode};
use coordinator::{Answer, Question};
use protocol::ErrorCode;
use protocol::messages::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    mut request: DeleteGroupsRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.groups_names.iter().map(|_| 0))?;
    // Otherwise a duplicate would be reported first as deleted and then as not found.
    routing::once(&mut request.groups_names);
    let mut asking = Vec::with_capacity(request.groups_names.len());
    for group in request.groups_names {
        let answer = context.coordinators.send(&group, Question::Delete(group.clone())).await;
        asking.push((group, answer));
    }
    let context = context.clone();
    Ok(Outcome::Later(Box::pin(async move {
        let mut results = Vec::with_capacity(asking.len());
        for (group_id, asking) in asking {
            let code = match routing::answer(&context, asking).await {
                Ok(Answer::Deleted(deleted)) => deleted.map_or_else(error_codes::group, |()| ErrorCode::None),
                Ok(other) => routing::other(&other),
                Err(code) => code,
            };
            results.push(DeletableGroupResult { group_id, error_code: code as i16, error_message: None });
        }
        let response = DeleteGroupsResponse { results, ..DeleteGroupsResponse::default() };
        encode(&asked, &response, Vec::new())
    })))
}
