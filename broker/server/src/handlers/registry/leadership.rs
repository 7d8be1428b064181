//! Confirms that no other broker has taken over `_schemas`, before this one responds from its own state.
//!
//! A replaced leader may not know it, and would then miss schemas that its successor has acknowledged. A
//! successor has the new leadership in its own image before it serves a request. So it suffices to ask each
//! possible successor for its view, after the request has arrived. That takes one round trip and no clock. If
//! one of them does not respond, the broker waits until its metadata is known to be current, which is slower.

use crate::context::Context;
use crate::registry::{Failure, Lane, PeerRequest, PeerResponse, TopicView};
use model::time::Duration;
use model::{BrokerId, SCHEMAS_TOPIC};
use std::future::{pending, poll_fn};
use std::task::Poll;

/// How long the other brokers get before this one also asks the controllers.
const PEERS_ALONE: Duration = Duration::from_millis(50);
/// The timeout of a request for a broker's view.
const VIEW_TIMEOUT: Duration = Duration::from_secs(2);

/// Succeeds if `view` was still right at some time after this call began.
pub(super) async fn confirm(context: &Context, view: TopicView) -> Result<(), Failure> {
    let since = context.now();
    let others = TopicView::possible_successors(&context.image(), context.settings.node_id);
    let by_controllers = async {
        context.sleep_until(since + PEERS_ALONE).await;
        context.is_current(since).await
    };
    let is_confirmed = tokio::select! { biased;
        is_confirmed = by_brokers(context, view, &others) => is_confirmed,
        is_current = by_controllers => is_current,
    };
    if is_confirmed && TopicView::of(&context.image()).leadership == view.leadership {
        return Ok(());
    }
    let me = context.settings.node_id;
    Err(Failure::NotApplied(format!(
        "broker {me} cannot confirm that its metadata of {SCHEMAS_TOPIC} is current"
    )))
}

/// Asks all brokers at once. Does not complete while one of them has not responded, unless another objects.
async fn by_brokers(context: &Context, view: TopicView, others: &[BrokerId]) -> bool {
    let deadline = context.now() + VIEW_TIMEOUT;
    let agrees = |broker: BrokerId| async move {
        match context.registry.call(broker, Lane::View, None, &PeerRequest::View, deadline).await {
            Ok(PeerResponse::View(theirs)) => !view.is_outdated_by(&theirs),
            _ => pending().await,
        }
    };
    let mut waiting: Vec<_> = others.iter().map(|broker| Box::pin(agrees(*broker))).collect();
    poll_fn(|cx| {
        let mut is_outdated = false;
        waiting.retain_mut(|response| {
            let polled = response.as_mut().poll(cx);
            is_outdated |= polled == Poll::Ready(false);
            polled.is_pending()
        });
        if is_outdated || waiting.is_empty() { Poll::Ready(!is_outdated) } else { Poll::Pending }
    })
    .await
}
