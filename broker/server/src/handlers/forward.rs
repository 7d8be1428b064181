//! Routes client requests to the active controller: served locally if that is this node, and otherwise
//! forwarded in an envelope (KIP-590).
//!
//! While there is no active controller, or the target is no longer active, the request waits and is retried,
//! so a client sees a controller failover only as latency. A request to an unresponsive controller waits
//! until another one is elected. A change that was sent and got no response is not sent again, because the
//! first copy could still be executed after the client's next request. It fails with the retriable
//! NOT_CONTROLLER. A change is visible on this broker when the response is sent, unless the broker lags for
//! long.
//!
//! On NOT_CONTROLLER, Kafka 4's Admin client retries changes of topics, partitions, replicas and configs, and
//! returns the error for quotas, elections and UnregisterBroker. Only a closed connection would make it retry
//! all of them, and a late first copy could then undo a change made in between. Kafka's brokers accept that
//! risk, and resend a change themselves for up to a minute.
//!
//! If a client exceeds its mutation quota, the controller returns a throttle time (KIP-599), and this broker
//! mutes the connection for that long.

use super::api_spec::{ApiSpec, ControllerRoute};
use super::common::RequestError;
use super::common::response::LENGTH_LEN;
use super::common::throttle_time;
use super::common::{Answer, Outcome};
use super::common::{RequestContext, Side};
use super::connection_state::Conversation;
use super::parsed_request::parse;
use super::parsed_request::{Origin, Request};
use super::{api_table, serve_on_controller};
use crate::cluster::forwarding::{Forwarded, envelope};
use crate::context::Context;
use crate::support::principal::Principal;
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, Offset};
use protocol::Frame;
use std::net::Ipv4Addr;
use std::sync::Arc;

/// How long a request waits for an active controller. After that, this node responds itself.
const PATIENCE: Duration = Duration::from_secs(30);
/// How long the response to a change waits for this broker to apply the change.
const SHOW_MAX: Duration = Duration::from_secs(1);
/// The backoff between attempts.
const PAUSE: Duration = Duration::from_millis(20);

pub(super) async fn apply(
    context: &Arc<Context>,
    conversation: &mut Conversation,
    api: &ApiSpec,
    request: Request,
) -> Result<Outcome, RequestError> {
    let (version, deadline) = (request.context.version, request.context.arrived + PATIENCE);
    let mut outcome = carry(context, api, request, deadline).await?;
    if let Outcome::Ready(Ok(answer)) = &mut outcome
        && api.is_metadata_write()
    {
        let throttle = throttle_time::tell(&mut answer.parts, api.key, version, conversation.owed());
        conversation.mute(context.now(), throttle);
    }
    Ok(outcome)
}

/// Sends a request to the active controller on behalf of a client or of this broker. If it succeeds before
/// the deadline, its effect is in the image on return.
pub(super) async fn ask<Q: protocol::Request>(
    context: &Arc<Context>,
    client: Option<&RequestContext>,
    version: i16,
    request: &Q,
    deadline: Instant,
) -> Result<(), RequestError> {
    let client_id = client.and_then(|client| client.client_id.as_deref());
    let frame = Frame::request(0, client_id, version, request)?;
    let parsed = parse(Bytes::from(frame.concat()).slice(LENGTH_LEN..))?;
    let origin = Origin {
        principal: client.map_or(Principal::Anonymous, |client| client.principal.clone()),
        peer: client.map_or(Ipv4Addr::UNSPECIFIED.into(), |client| client.peer),
        listener_type: Side::Broker,
        listener: 0,
    };
    let api = api_table::find(parsed.api).expect("the broker forwards only APIs that have a row");
    carry(context, api, parsed.into_request(origin, context.now()), deadline).await.map(drop)
}

async fn carry(
    context: &Arc<Context>,
    api: &ApiSpec,
    request: Request,
    deadline: Instant,
) -> Result<Outcome, RequestError> {
    loop {
        // Do not send to a controller that has been silent: it might execute the change after the client has
        // stopped waiting.
        let leader = context.metadata.decider();
        let patient = context.now() < deadline;
        match leader {
            Some(leader) if leader != context.settings.node_id && patient => {
                let wrapped =
                    envelope(request.frame.clone(), &request.context.principal, request.context.peer);
                let passed = context.forwarder.pass_on(leader, wrapped, api.is_metadata_write(), deadline);
                match passed.await {
                    Forwarded::Answer { answer, committed } => {
                        if let Some(end) = committed {
                            show(context, end).await;
                        }
                        return Ok(Outcome::Ready(Ok(framed(answer))));
                    }
                    Forwarded::Refused(code) => {
                        return Err(RequestError::EnvelopeRejected { api: api.key, code });
                    }
                    Forwarded::Unanswered => {
                        if let ControllerRoute::Write(handler) = api.controller {
                            // The handler builds the NOT_CONTROLLER response, because this handle rejects every write.
                            return handler(&context.metadata.refusing(), request.context, request.body)
                                .await;
                        }
                    }
                    Forwarded::Elsewhere => {}
                }
            }
            None if patient => {}
            _ => {
                let outcome = serve_on_controller(context, api, request.clone()).await?;
                let elsewhere = matches!(&outcome, Outcome::Ready(Ok(Answer { not_controller: true, .. })));
                if !elsewhere || !patient {
                    return Ok(outcome);
                }
            }
        }
        let again = context.now() + PAUSE;
        tokio::select! { biased;
            () = context.closing() => return Err(RequestError::ShuttingDown),
            () = context.sleep_until(again) => {}
        }
    }
}

/// Waits until this broker has applied the metadata below `end`. The wait is short, because the broker may be
/// partitioned from the quorum.
async fn show(context: &Context, end: Offset) {
    tokio::select! { biased;
        _ = context.metadata.applied(end) => {}
        () = context.closing() => {}
        () = context.sleep_until(context.now() + SHOW_MAX) => {}
    }
}

/// Adds the length prefix to a forwarded response.
fn framed(answer: Bytes) -> Answer {
    let length = i32::try_from(answer.len()).expect("it came in a frame");
    let parts = vec![Bytes::from([&length.to_be_bytes()[..], &answer[..]].concat())];
    Answer { parts, events: Vec::new(), not_controller: false, holds: None, bill: None }
}
