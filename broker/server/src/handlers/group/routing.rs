//! Helpers for the consumer group APIs: route a request to the group's coordinator on this broker, and wait
//! for its response or for shutdown.

use crate::context::Context;
use crate::coordinator_runtime::PendingResponse;
use crate::handlers::common::RequestContext;
use crate::handlers::common::{Outcome, encode};
use coordinator::{Answer, Question};
use protocol::{ErrorCode, Response};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Removes duplicate groups, keeping the first of each.
pub(crate) fn once(groups: &mut Vec<String>) {
    let mut named = BTreeSet::new();
    groups.retain(|group| named.insert(group.clone()));
}

/// Submits a request to the coordinator of `group`. `respond` converts the result into the response message.
pub(crate) async fn ask<T: Response>(
    context: &Arc<Context>,
    asked: RequestContext,
    group: &str,
    question: Question,
    respond: impl FnOnce(Result<Answer, ErrorCode>) -> T + Send + 'static,
) -> Outcome {
    let asking = context.coordinators.send(group, question).await;
    let context = context.clone();
    Outcome::Later(Box::pin(
        async move { encode(&asked, &respond(answer(&context, asking).await), Vec::new()) },
    ))
}

/// Waits for the coordinator's response. On shutdown, members that wait for a rebalance get NOT_COORDINATOR.
pub(crate) async fn answer(
    context: &Context,
    asking: PendingResponse<coordinator::Answer>,
) -> Result<Answer, ErrorCode> {
    tokio::select! { biased;
        answer = asking.response() => answer,
        () = context.closing() => Err(ErrorCode::NotCoordinator),
    }
}

/// Panics on a response of the wrong type for its request, which a coordinator never sends.
pub(crate) fn other(answer: &Answer) -> ! {
    unreachable!("a coordinator answers another question: {answer:?}")
}

#[cfg(test)]
#[path = "routing_test.rs"]
mod tests;
