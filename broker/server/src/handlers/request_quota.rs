//! Request quotas (KIP-124): `request_percentage` limits the thread time of a client's requests, as a
//! percentage of one thread.
//!
//! ```text
//! request ─▶ current throttle time: reported in the response, and the connection is muted for that long
//!         ─▶ apply, append, build and write the response ─▶ charge the time that this took
//! ```
//!
//! Only busy time counts, not waiting. Reading the request does not count, because the client ID is unknown
//! until then. Work in other tasks does not count either, except the shards' appends. Followers and requests
//! without a response are not charged. For a client without this quota, the clock is not read.

use super::api_spec::ApiSpec;
use super::common::Bill;
use super::common::RequestError;
use super::common::client_quota::Account;
use super::common::measured;
use super::common::{Answer, Answered, Outcome};
use super::connection_state::Conversation;
use super::parsed_request::Request;
use crate::context::Context;
use crate::handlers::common::client_quota::Meter;
use model::time::Duration;
use std::sync::Arc;

/// Serves a request from a client that has a request quota.
pub(super) async fn serve(
    context: &Arc<Context>,
    conversation: &mut Conversation,
    account: Account,
    api: &'static ApiSpec,
    request: Request,
) -> Result<Outcome, RequestError> {
    let owed = account.charge(context, 0).await;
    conversation.mute(context.now(), owed);
    conversation.meter = Some(Meter { owed, ..Meter::default() });
    let mut taken = Duration::ZERO;
    let serving = super::serve_on_broker(context, conversation, api, request);
    let outcome = measured(serving, Some(&mut taken), || context.now()).await?;
    taken += conversation.meter.take().unwrap_or_default().appending;
    if conversation.is_follower {
        return Ok(outcome);
    }
    let mut bill = Bill { account, context: context.clone(), taken };
    Ok(match outcome {
        Outcome::Ready(answered) => Outcome::Ready(billed(answered, bill)),
        Outcome::Later(later) => Outcome::Later(Box::pin(async move {
            let context = bill.context.clone();
            let answered = measured(later, Some(&mut bill.taken), || context.now()).await;
            billed(answered, bill)
        })),
        silent => silent,
    })
}

/// Attaches the charge to a response, so that the time to write it counts too.
fn billed(answered: Answered, bill: Bill) -> Answered {
    answered.map(|answer| Answer { bill: Some(Box::new(bill)), ..answer })
}

#[cfg(test)]
#[path = "request_quota_test.rs"]
mod tests;
