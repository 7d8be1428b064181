//! The APIs of the share coordinator (keys 83 to 87): InitializeShareGroupState, ReadShareGroupState,
//! WriteShareGroupState, DeleteShareGroupState and ReadShareGroupStateSummary.
//!
//! Only brokers send them, with ClusterAction. Errors are per partition. The first deletion of existing state
//! on a connection gets COORDINATOR_LOAD_IN_PROGRESS, because it could be a late copy
//! (`share/coordinator.rs`).

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, decode, encode};
use crate::handlers::connection_state::ConnectionState;
use crate::share::StateRpc;
use bytes::Bytes;
use coordinator::share_state::SharePartitionKey;
use model::Instant;
use protocol::ErrorCode;
use protocol::messages::delete_share_group_state::DeleteShareGroupStateRequest;
use std::sync::Arc;

pub(crate) async fn apply<Q: StateRpc>(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: Q,
) -> Result<Outcome, RequestError> {
    submit(context, request_ctx, request, None).await
}

pub(crate) async fn delete(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let request: DeleteShareGroupStateRequest = decode(body, request_ctx.version)?;
    // A broker has one of these in flight on a connection, so it has sent this one after the last arrived.
    let sent_after = connection.share_state_deleted.replace(context.now());
    submit(context, request_ctx, request, sent_after).await
}

async fn submit<Q: StateRpc>(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: Q,
    sent_after: Option<Instant>,
) -> Result<Outcome, RequestError> {
    let (group, operations) = request.into_operations();
    check_entry_count(std::iter::once(operations.len()))?;
    let (service, group) = (context.shares.service(&context.settings).await, Arc::<str>::from(group));
    let mut pending = Vec::with_capacity(operations.len());
    for (partition, operation) in operations {
        let key = SharePartitionKey { group: group.clone(), partition };
        pending.push((partition, service.submit(key, operation, sent_after).await));
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut results = Vec::with_capacity(pending.len());
        for (partition, result) in pending {
            results.push(tokio::select! { biased;
                result = result => (partition, result),
                () = context.closing() => (partition, Err(ErrorCode::NotCoordinator)),
            });
        }
        encode(&request_ctx, &Q::response(&results), Vec::new())
    })))
}

/// The response that fails every partition of a request.
pub(crate) fn rejected<Q: StateRpc>(request: Q, code: ErrorCode) -> Q::Response {
    Q::response(&Vec::from_iter(request.into_operations().1.into_iter().map(|(key, _)| (key, Err(code)))))
}
