//! Quotas on the time of threads (KIP-124): `request_percentage` is how long a client's requests may keep them busy, in percents of one.
//!
//! ```text
//! request ─▶ what is owed by now: its answer tells it, and for as long its connection is not read from
//!         ─▶ applied, appended, its answer made and written ─▶ charged with what that took
//! ```
//!
//! Only work counts: a request that waits keeps no thread busy. What reading it took does not, since nobody knows before whose it is; nor
//! does what other tasks do for it, but for the shards' appends. Followers pay nothing, and requests that want no answer neither. Where no
//! such quota limits a client no clock is read for it.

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

/// Serves a request of a client whose use of threads is limited.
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

/// An answer whose writing counts as well.
fn billed(answered: Answered, bill: Bill) -> Answered {
    answered.map(|answer| Answer { bill: Some(Box::new(bill)), ..answer })
}

#[cfg(test)]
#[path = "request_quota_test.rs"]
mod tests;
