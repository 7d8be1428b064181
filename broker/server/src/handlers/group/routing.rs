//! Helpers for the consumer group APIs: route a request to the group's coordinator on this broker, and wait
//! for its response or for shutdown.

use crate::context::Context;
use crate::coordinator_runtime::PendingResponse;
use crate::groups::{ClientRequest, CoordinatorResponse};
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use coordinator::{GroupRequest, GroupResponse};
use model::security::AclOperation;
use protocol::{ErrorCode, Response};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Removes duplicate groups, keeping the first of each.
pub(crate) fn deduplicate(groups: &mut Vec<String>) {
    let mut named = BTreeSet::new();
    groups.retain(|group| named.insert(group.clone()));
}

/// Requests the description of each group that the client may describe, if the cluster has `feature`.
pub(crate) async fn describe_each(
    context: &Context,
    access: &Access,
    feature: &str,
    mut groups: Vec<String>,
    build: fn(String) -> GroupRequest,
) -> Result<Vec<(String, Result<PendingResponse<CoordinatorResponse>, ErrorCode>)>, RequestError> {
    check_entry_count(groups.iter().map(|_| 0))?;
    // A description can be much longer than the group's name, so describe each group only once.
    deduplicate(&mut groups);
    let is_enabled = context.image().feature_level(feature) > 0;
    let mut pending = Vec::with_capacity(groups.len());
    for group in groups {
        let response = match is_enabled {
            true if group.is_empty() => {
                Err(denial::of_group(access, AclOperation::Describe, "").unwrap_or(ErrorCode::InvalidGroupId))
            }
            true => {
                send_if_allowed(context, access, AclOperation::Describe, &group, build(group.clone())).await
            }
            false => Err(ErrorCode::UnsupportedVersion),
        };
        pending.push((group, response));
    }
    // As in Kafka, denied groups come first.
    pending.sort_by_key(|(_, response)| response.is_ok());
    Ok(pending)
}

/// As [`submit`], if the client has Read on the group. Otherwise `respond` gets GROUP_AUTHORIZATION_FAILED.
pub(crate) async fn submit_as_member<T: Response>(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    group: &str,
    group_request: impl Into<ClientRequest>,
    respond: impl FnOnce(Result<GroupResponse, ErrorCode>) -> T + Send + 'static,
) -> Outcome {
    match denial::of_group(&request_ctx.access(), AclOperation::Read, group) {
        Some(code) => Outcome::Ready(encode(&request_ctx, &respond(Err(code)), Vec::new())),
        None => submit(context, request_ctx, group, group_request, respond).await,
    }
}

/// Sends a request to the coordinator of `group`, if the client may perform `operation` on the group.
pub(crate) async fn send_if_allowed(
    context: &Context,
    access: &Access,
    operation: AclOperation,
    group: &str,
    group_request: GroupRequest,
) -> Result<PendingResponse<CoordinatorResponse>, ErrorCode> {
    match denial::of_group(access, operation, group) {
        Some(code) => Err(code),
        None => Ok(context.coordinators.send(group, group_request).await),
    }
}

/// Submits a request to the coordinator of `group`. `respond` converts the result into the response message.
pub(crate) async fn submit<T: Response>(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    group: &str,
    group_request: impl Into<ClientRequest>,
    respond: impl FnOnce(Result<GroupResponse, ErrorCode>) -> T + Send + 'static,
) -> Outcome {
    let pending = context.coordinators.send(group, group_request).await;
    let context = context.clone();
    Outcome::Delayed(Box::pin(async move {
        encode(&request_ctx, &respond(result(&context, pending).await), Vec::new())
    }))
}

/// As [`response`], but returns only the core's response.
pub(crate) async fn result(
    context: &Context,
    pending: PendingResponse<CoordinatorResponse>,
) -> Result<GroupResponse, ErrorCode> {
    response(context, pending).await.map(|response| response.body)
}

/// Waits for the coordinator's response. On shutdown, members that wait for a rebalance get NOT_COORDINATOR.
pub(crate) async fn response(
    context: &Context,
    pending: PendingResponse<CoordinatorResponse>,
) -> Result<CoordinatorResponse, ErrorCode> {
    tokio::select! { biased;
        result = pending.response() => result,
        () = context.closing() => Err(ErrorCode::NotCoordinator),
    }
}

/// Panics on a response of the wrong type for its request, which a coordinator never sends.
pub(crate) fn unexpected_response(answer: &GroupResponse) -> ! {
    unreachable!("unexpected response type from the coordinator: {answer:?}")
}

#[cfg(test)]
#[path = "routing_test.rs"]
mod tests;
