//! What all APIs of consumer groups share: a question put to the group's coordinator, if that is here, and the answer when it
//! has come, or when the broker stops.

use crate::context::Context;
use crate::coordinator_runtime::PendingResponse;
use crate::handlers::common::RequestContext;
use crate::handlers::common::{Outcome, encode};
use coordinator::{Answer, Question};
use protocol::{ErrorCode, Response};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Leaves one mention of each group.
pub(crate) fn once(groups: &mut Vec<String>) {
    let mut named = BTreeSet::new();
    groups.retain(|group| named.insert(group.clone()));
}

/// Puts a question to the coordinator of `group`. `respond` makes the answer of what comes of it.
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

/// What comes of a question. Members that wait for others are sent elsewhere when the broker stops.
pub(crate) async fn answer(
    context: &Context,
    asking: PendingResponse<coordinator::Answer>,
) -> Result<Answer, ErrorCode> {
    tokio::select! { biased;
        answer = asking.response() => answer,
        () = context.closing() => Err(ErrorCode::NotCoordinator),
    }
}

/// An answer that is not the question's: nobody gives one.
pub(crate) fn other(answer: &Answer) -> ! {
    unreachable!("a coordinator answers another question: {answer:?}")
}

#[cfg(test)]
#[path = "routing_test.rs"]
mod tests;
