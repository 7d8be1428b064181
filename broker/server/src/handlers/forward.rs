//! Requests of clients that the active controller decides: served here when that is this node, else passed on to it in
//! an envelope (KIP-590).
//!
//! While there is no active controller, or the one asked is it no more, the request waits and is tried again: a client
//! notices a change of controllers by the time that it takes. One that hangs is waited for until another leads. A change
//! that was sent and not answered is not sent again: the first copy may still be on its way, to be carried out after what
//! the client does next. It is refused with NOT_CONTROLLER, which tells clients to try again. What a request has changed
//! shows on this broker when the answer leaves, unless this broker is behind for long.
//!
//! Upon NOT_CONTROLLER the Admin of Kafka 4 repeats changes of topics, partitions, replicas and configs by itself, and leaves those of quotas,
//! elections and unregistered brokers to its user. Only a broken connection would have it repeat them all, and a first copy that comes late could
//! undo what was done in between. Kafka's brokers send a change again themselves, for a minute, and take that risk for everybody.
//!
//! Whoever has changed more than it may is told by the controller to wait (KIP-599), and not read from here meanwhile.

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

/// How long a request may wait for a controller. Then whatever this node has to say about it is answered.
const PATIENCE: Duration = Duration::from_secs(30);
/// How long the answer to a change may wait until this broker shows it.
const SHOW_MAX: Duration = Duration::from_secs(1);
/// Between two tries.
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

/// Asks the active controller for what a client needs, in its name, or in that of this broker itself. Whatever comes of it shows in the
/// image, if it does before the deadline.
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
        // One that is not heard of is not asked: it might carry a change out that nobody waits for any more.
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

/// Waits until this broker shows what is committed below `end`, but not for long: it may be cut off.
async fn show(context: &Context, end: Offset) {
    tokio::select! { biased;
        _ = context.metadata.applied(end) => {}
        () = context.closing() => {}
        () = context.sleep_until(context.now() + SHOW_MAX) => {}
    }
}

/// An answer without its length as a frame.
fn framed(answer: Bytes) -> Answer {
    let length = i32::try_from(answer.len()).expect("it came in a frame");
    let parts = vec![Bytes::from([&length.to_be_bytes()[..], &answer[..]].concat())];
    Answer { parts, events: Vec::new(), not_controller: false, holds: None, bill: None }
}
